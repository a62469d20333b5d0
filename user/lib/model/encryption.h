// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>

#include "dnvme/v1/records.pb.h"

/// Encrypted pools. See Documentation/internals/encryption.md. Pure.
namespace dnvme::model {

/// The size of v1::Leg.key when it is unwrapped: two AES-256 keys, for XTS.
inline constexpr std::size_t kPoolKeyBytes = 64;

/// False for a multi-active volume, whose leg volumes have the keys.
inline bool is_encrypted(const v1::Volume& volume) {
    return std::ranges::any_of(volume.legs(), &v1::Leg::has_key);
}

}  // namespace dnvme::model
