// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include <sys/types.h>

#include "base/result.h"

namespace dnvme::sys {

/// What the kernel's list says of a device-mapper device.
struct DmName {
    std::string name;
    dev_t number = 0;
    bool has_had_event = false;  ///< since it was made
};

/// All devices, whoever made them: one question, however many there are. For any thread.
///
/// Not by libdevmapper: once an answer has needed a larger buffer it clears, sends and wipes one as
/// large with every ioctl of the process, so that each would cost as much as there are devices.
Result<std::vector<DmName>> list_dm_names();

/// The dm uuid of a device with a name as ours have it; empty for any other name. Pure.
std::string uuid_of_name(const std::string& name);

}  // namespace dnvme::sys
