// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include <sys/types.h>

#include "base/result.h"

namespace dnvme::sys {

/// One entry in the kernel's list of device-mapper devices.
struct DmName {
    std::string name;
    dev_t number = 0;
    bool has_had_event = false;  ///< since the device was created
};

/// Lists all devices, including those of other software, with a single query. Thread-safe.
///
/// This bypasses libdevmapper. After one response has needed a larger buffer, that library clears,
/// sends and wipes a buffer of this size in every later ioctl, so each call would cost O(devices).
Result<std::vector<DmName>> list_dm_names();

/// Returns the dm uuid for a dnvme device name, or an empty string for any other name. Pure.
std::string uuid_of_name(const std::string& name);

}  // namespace dnvme::sys
