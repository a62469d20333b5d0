// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "keys/secret.h"

namespace dnvme::repair {

enum class Direction : std::uint8_t { decrypt, encrypt };

/// Converts whole sectors in place, as the table in plan/layers/crypt does. @p offset is their
/// position on the crypt device, in bytes. Errors: internal.
Status crypt_sectors(Direction direction, const keys::Secret& key, std::uint32_t sector_bytes,
                     std::uint64_t offset, std::string& bytes);

}  // namespace dnvme::repair
