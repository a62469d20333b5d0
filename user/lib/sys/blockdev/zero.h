// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"

namespace dnvme::sys {

/// Zeroes a range of an open block device or file and waits until the data is on stable media. @p
/// path is only used in error messages.
Status write_zeroes(int fd, const std::string& path, std::uint64_t offset_bytes,
                    std::uint64_t length_bytes);

/// Opens the device at @p path exclusively and zeroes a range. Fails with EBUSY if it is in use.
Status zero_device(const std::string& path, std::uint64_t offset_bytes, std::uint64_t length_bytes);

}  // namespace dnvme::sys
