// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "plan/layers/layer.h"

/// The checksums and the allocation of a member (dnvme-member), directly below its disk gate. The
/// layer's space depends on the member and not on the leg, so model/checksums.h accounts for it.
namespace dnvme::plan {

/// It maps the disk itself if the member has one slice.
inline constexpr DeviceKind kSumsKind{.name = "sums", .maps_disks = true};

std::unique_ptr<Layer> make_checksum_layer(const Layer* lower);

/// The table and the status of a sparse member. Sizes are in bytes of data.
struct MemberSpace {
    std::uint64_t room = 0;     ///< what the mapped part of the slices holds
    std::uint64_t limit = 0;    ///< see v1::LogicalDisk.limit_bytes
    std::uint64_t growths = 0;  ///< see v1::SparseLeg
    std::uint64_t needed = 0;   ///< the least room that the next table may have
};
/// Returns nullopt unless @p device is that of a sparse member.
std::optional<MemberSpace> member_space(const DmDevice& device);
/// Lowers the room in the table of a sparse member to its limit.
void drop_excess_room(DmDevice& device);
/// Gives @p device the status that it has when its member has shrunk. For the simulator.
void finish_shrinking(DmDevice& device);

}  // namespace dnvme::plan
