// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "plan/layers/layer.h"

/// The crypt layer: dm-crypt between the array and the pool of an encrypted leg. See
/// Documentation/internals/encryption.md.
namespace dnvme::plan {

inline constexpr DeviceKind kCryptKind{.name = "crypt", .can_wipe = true, .can_bypass_base = true};

std::unique_ptr<Layer> make_crypt_layer(const Layer* lower);

/// The dm uuids of the devices that are stacked directly on the array of @p leg, or on its only
/// member.
std::vector<std::string> array_holders(const v1::Leg& leg);

/// The description of the logon key that the table of this crypt device names.
std::string key_description(std::string_view dm_uuid);

/// Checks that @p device has a key if its table needs one. Errors: precondition.
Status check_key(const DmDevice& device);

}  // namespace dnvme::plan
