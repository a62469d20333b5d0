// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "plan/layers/layer.h"
#include "plan/layers/thin/layout.h"

/// The RAID layer: dm-raid over the members of a leg.
namespace dnvme::plan {

inline constexpr DeviceKind kRaidKind{.name = "raid", .has_status = true, .can_drop_base = true};

std::unique_ptr<Layer> make_raid_layer(const Layer* lower);

/// Space for the dm-raid superblock and write-intent bitmap at the start of each RAID member.
inline constexpr std::uint64_t kRaidMetadata = 4 * model::kMiB;
/// Maximum number of regions per leg in md's write-intent bitmap.
inline constexpr std::uint64_t kMaxRegions = 1ULL << 21;

/// Returns the usable capacity of a RAID array whose members have disk gates of this size.
std::uint64_t raid_bytes(std::uint64_t gate_bytes, const model::Shape& shape);
/// Returns the region size of the write-intent bitmap for a new leg, in bytes.
std::uint64_t raid_region(const LegLayout& leg, const model::Shape& shape);
/// The largest model::data_bytes() of a member that the bitmap of @p leg covers.
std::uint64_t largest_member(const v1::Leg& leg, const model::Shape& shape);
/// Checks that the bitmaps of @p volume cover legs that have grown to @p leg. Errors: invalid.
Status check_regions(const v1::Volume& volume, const LegLayout& leg);

DmDevice raid_device(const LegSpec& spec);
/// Returns @p raid with @p member omitted.
DmDevice without_member(DmDevice raid, const v1::LogicalDisk& member);
/// Returns @p raid with the options that rebuild the members @p indices from the others.
DmDevice with_rebuild(DmDevice raid, const std::set<int>& indices);
/// Returns @p raid as loaded for its first assembly; never use it for a later one.
///
/// Mirrors need no initial sync, because their metadata is wiped and dm-thin zeroes every block
/// that it allocates. Parity must match the existing contents of the members, so a parity table is
/// unchanged and md computes all parity. Blocks written in the meantime get their parity
/// immediately. New sparse members read as zeroes, so their parity needs no sync either.
DmDevice for_first_assembly(DmDevice raid, v1::Redundancy redundancy);

/// Removes the options that affect only the first sync: sync, nosync and rebuild <i>.
std::vector<std::string> normalise_raid(const std::vector<std::string>& words);
/// Whether the device has a dm-raid table.
bool is_array(const DmDevice& device);
/// Returns the dm uuids of an array's metadata devices by member position, with "" for an omitted
/// member. Precondition: dnvme built the table.
std::vector<std::string> raid_metadata(const DmTarget& raid);
/// The sectors that the array uses on each data device.
std::uint64_t raid_member_sectors(const DmTarget& raid);
/// For a desired array on sparse members: the sectors of each data device beyond which nothing was
/// ever written. Otherwise nullopt.
std::optional<std::uint64_t> raid_span(const DmDevice& array);
/// The size that each data device of the array must have.
std::vector<SizeRequirement> raid_requirements(const DmTarget& target);

/// "<raid type> <#devs> <health> <done>/<total> <sync action> <mismatches> ..."
struct RaidStatus {
    std::string level;
    std::string health;  ///< one letter per member: A, a, D or -
    std::uint64_t synced_sectors = 0;
    std::uint64_t total_sectors = 0;
    std::string sync_action;  ///< "idle", "resync", "recover", ...
    std::uint64_t mismatches = 0;
};
Result<RaidStatus> parse_raid_status(std::string_view params);

/// Returns the health of the array of @p leg. Null if there is no array, or if it has reported
/// none.
const RaidHealth* raid_health(const KernelState& actual, const v1::Leg& leg);

}  // namespace dnvme::plan
