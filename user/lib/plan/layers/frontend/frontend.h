// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

#include "plan/layers/layer.h"

/// The frontend layer: the dm-dnvme stripe over the legs that a controller exports.
namespace dnvme::plan {

/// The uuid of controller 0 is that of its volume.
inline constexpr DeviceKind kFrontendKind{
    .name = "frontend", .can_fence = true, .can_release = true};

std::unique_ptr<Layer> make_frontend_layer(const Layer* lower);

/// The frontends of all controllers. The owner's is last, because it gets the legs only after the
/// others have released them.
std::vector<std::string> frontend_parts(const v1::Volume& volume);
/// The table of frontend_device(). @p reference_of gives the top of the stack of a leg.
DmDevice stripe_device(const v1::Volume& volume, std::uint32_t controller, std::uint32_t drain_ms,
                       const std::function<std::string(const v1::Leg&)>& reference_of);

}  // namespace dnvme::plan
