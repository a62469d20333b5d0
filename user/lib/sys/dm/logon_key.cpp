// SPDX-License-Identifier: Apache-2.0
#include "sys/dm/logon_key.h"

#include <cerrno>

#include <keyutils.h>

#include "sys/os/kernel_error.h"

namespace dnvme::sys {

Status with_logon_key(const std::string& description, const keys::Secret& key,
                      const std::function<Status()>& step) {
    const key_serial_t serial = ::add_key("logon", description.c_str(), key.reveal().data(),
                                          key.reveal().size(), KEY_SPEC_THREAD_KEYRING);
    if (serial < 0)
        return refused(errno, "add the key to the kernel keyring");
    Status done = step();
    // A key that is only unlinked keeps its payload until the kernel collects it.
    ::keyctl_revoke(serial);
    ::keyctl_unlink(serial, KEY_SPEC_THREAD_KEYRING);
    return done;
}

}  // namespace dnvme::sys
