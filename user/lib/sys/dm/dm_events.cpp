// SPDX-License-Identifier: Apache-2.0
#include "sys/dm/dm_events.h"

#include <cerrno>

#include <sys/ioctl.h>

#include "sys/dm/dm_control.h"
#include "sys/os/kernel_error.h"

namespace dnvme::sys {

Result<DmEvents> DmEvents::open() {
    auto control = open_dm_control();
    if (!control)
        return pass(control.error());
    DmEvents events(*std::move(control));
    if (Status armed = events.arm(); !armed)
        return pass(armed.error());
    return events;
}

Status DmEvents::arm() {
    dm_ioctl question = dm_question();
    if (::ioctl(control_.get(), DM_DEV_ARM_POLL, &question) != 0)
        return refused(errno, "wait for events of device-mapper");
    return {};
}

}  // namespace dnvme::sys
