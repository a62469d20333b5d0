// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "plan/layers/layer.h"

/// The balloon of a pool (model/sparse.h). Its devices exist only while it changes its size.
namespace dnvme::plan {

/// The thin device, and the target that fills it with zeroes and discards from it.
inline constexpr DeviceKind kBalloonThinKind{.name = "bthin", .is_slow = true};
inline constexpr DeviceKind kBalloonKind{.name = "balloon", .has_status = true};

std::unique_ptr<Layer> make_balloon_layer(const Layer* lower);

/// The dm uuids of both devices.
std::vector<std::string> balloon_parts(const v1::Leg& leg);
/// The DNVME_BALLOON_* letter of @p device. 0 if it is not a balloon, or its status is unknown.
char balloon_state(const DmDevice& device);
/// Gives @p device the status that it has when its work is done. For the simulator.
void finish_balloon(DmDevice& device);

/// The data of volumes and snapshots in the pool of @p leg, which has @p pool_bytes in use. It can
/// be too high while the balloon changes.
std::uint64_t without_balloon(const KernelState& actual, const v1::Leg& leg,
                              std::uint64_t pool_bytes);

}  // namespace dnvme::plan
