// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include "base/result.h"
#include "keys/secret.h"

namespace dnvme::sys {

/// Runs @p step while the keyring of the calling thread has @p key, and then destroys the kernel's
/// copy. Only kernel code that runs in this thread can read a logon key there, and the keyring ends
/// with the thread, so a crash leaves no key behind. Thread-safe.
Status with_logon_key(const std::string& description, const keys::Secret& key,
                      const std::function<Status()>& step);

}  // namespace dnvme::sys
