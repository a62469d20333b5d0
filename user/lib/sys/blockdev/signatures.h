// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "base/result.h"

/// The only interface to libblkid.
namespace dnvme::sys {

/// Returns the signature on the open device, such as "ext4", "LVM2_member" or "gpt". Empty if none.
Result<std::string> find_signature(int fd, const std::string& path);

/// Erases all signatures, including those at the end of the device.
Status wipe_signatures(int fd, const std::string& path);

}  // namespace dnvme::sys
