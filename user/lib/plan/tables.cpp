// SPDX-License-Identifier: Apache-2.0
#include "plan/tables.h"

#include <algorithm>
#include <initializer_list>
#include <iterator>
#include <utility>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "base/words.h"
#include "model/controllers.h"
#include "model/growth.h"
#include "model/handover.h"
#include "model/layout.h"
#include "model/moves.h"
#include "model/names.h"
#include "model/redundancy.h"
#include "model/sectors.h"
#include "plan/references.h"

namespace dnvme::plan {

using model::DmKind;
using model::kSector;

namespace {

/// A gate has one leg, so its chunk only has to be legal.
constexpr std::uint64_t kGateChunkSectors = 8;

DmDevice device(DmKind kind, const std::string& uuid, std::uint64_t bytes, std::string type,
                std::string params) {
    return {.uuid = model::dm_uuid(kind, uuid),
            .name = model::dm_name(kind, uuid),
            .table = {{.start_sectors = 0,
                       .length_sectors = bytes / kSector,
                       .type = std::move(type),
                       .params = std::move(params)}}};
}

std::string reference(DmKind kind, const std::string& uuid) {
    return dm_reference(model::dm_uuid(kind, uuid));
}

std::string linear(const std::string& below, std::uint64_t offset_bytes) {
    return fmt::format("{} {}", below, offset_bytes / kSector);
}

/// One piece of @p below after the other.
DmDevice linear_device(DmKind kind, const std::string& uuid, const std::string& below,
                       const std::vector<model::Piece>& pieces) {
    DmDevice made{
        .uuid = model::dm_uuid(kind, uuid), .name = model::dm_name(kind, uuid), .table = {}};
    std::uint64_t start = 0;
    for (const model::Piece& piece : pieces) {
        made.table.push_back({.start_sectors = start / kSector,
                              .length_sectors = piece.size / kSector,
                              .type = "linear",
                              .params = linear(below, piece.offset)});
        start += piece.size;
    }
    return made;
}

/// What the members together hold of data, in whole chunks each.
std::uint64_t raid_bytes(const v1::Leg& leg, v1::Redundancy redundancy) {
    return model::raid_bytes(
        leg.members(0).size_bytes(),
        {.redundancy = redundancy, .members = static_cast<std::uint32_t>(leg.members_size())});
}

/// dm-raid's name of the layout. Parity rotates over the members, so that all share its writes.
const char* raid_type(v1::Redundancy redundancy) {
    switch (redundancy) {
        case v1::REDUNDANCY_RAID5:
            return "raid5_ls";
        case v1::REDUNDANCY_RAID6:
            return "raid6_zr";
        case v1::REDUNDANCY_RAID10:
            return "raid10";
        default:
            return "raid1";
    }
}

/// <#params> <chunk> [max_recovery_rate <KiB/s>] and @p more, in the order in which dm-raid prints
/// them.
std::string raid_params(const v1::Leg& leg, std::uint64_t chunk_bytes, const std::string& more) {
    std::string params = std::to_string(chunk_bytes / kSector);
    if (leg.rebuild_bytes_per_s() != 0)
        params += fmt::format(" max_recovery_rate {}", leg.rebuild_bytes_per_s() / model::kKiB);
    params += more;
    return fmt::format("{} {}", split_words(params).size(), params);
}

/// <type>, and raid_params() with region_size <sectors> [raid10_copies 2 raid10_format near].
std::string raid_head(const v1::Leg& leg, v1::Redundancy redundancy) {
    std::string more =
        fmt::format(" region_size {}", model::raid_region(leg, redundancy) / kSector);
    if (redundancy == v1::REDUNDANCY_RAID10)
        more += " raid10_copies 2 raid10_format near";
    const std::uint64_t chunk = model::has_stripes(redundancy) ? model::kRaidChunk : 0;
    return fmt::format("{} {}", raid_type(redundancy), raid_params(leg, chunk, more));
}

/// @p raid with words behind the chunk that normalise_params() leaves out.
DmDevice with_steering(DmDevice raid, const std::vector<std::string>& steering) {
    for (DmTarget& target : raid.table) {
        std::vector<std::string> words = split_words(target.params);
        words[1] = std::to_string(std::stoul(words[1]) + steering.size());
        words.insert(words.begin() + 3, steering.begin(), steering.end());
        target.params = join_words(words);
    }
    return raid;
}

/// <epoch> <chunk> 1 <device> <offset> <#opts> <opt>...
std::string member_gate(const v1::Leg& leg, const std::string& below, std::uint64_t offset_bytes,
                        std::initializer_list<const char*> options = {DNVME_OPT_HOLD_ON_ERROR,
                                                                      DNVME_OPT_WRITE_THROUGH}) {
    return fmt::format("{} {} 1 {} {} {} {}", leg.epoch(), kGateChunkSectors, below,
                       offset_bytes / kSector, options.size(), fmt::join(options, " "));
}

/// @p now instead of @p before.
DmDevice with_option(DmDevice gate, const std::string& before, const std::string& now) {
    for (DmTarget& target : gate.table) {
        std::vector<std::string> words = split_words(target.params);
        std::replace(words.begin(), words.end(), before, now);
        target.params = join_words(words);
    }
    return gate;
}

/// <#opts> <opt>... of a gate that others see, whatever is below it: a disk with smaller sectors,
/// or nothing.
std::string with_block_size(std::string options, std::uint32_t sector_bytes) {
    if (sector_bytes != model::kSmallSector)
        options += fmt::format(" {} {}", DNVME_OPT_BLOCK_SIZE, sector_bytes);
    return fmt::format("{} {}", split_words(options).size(), options);
}

/// It writes through, whatever stands on it (L2). A flush that is sent again may come to a disk
/// that has lost its cache since; and a device that got its table over one without a cache drops
/// FUA and flushes, also when its leg has moved.
DmDevice client_gate(const v1::Leg& leg, const v1::LogicalDisk& member, const std::string& below,
                     std::uint32_t drain_ms) {
    const std::string legs = below.empty() ? "0" : fmt::format("1 {} 0", below);
    const std::string options =
        fmt::format("{} drain_ms {} {}", DNVME_OPT_WRITE_THROUGH, drain_ms, DNVME_OPT_IDLE_TIME);
    return device(DmKind::gate, member.uuid(), member.size_bytes(), "dnvme",
                  fmt::format("{} {} {} {}", leg.epoch(), kGateChunkSectors, legs,
                              with_block_size(options, model::sector_of(leg))));
}

/// What the front of a volume stands on, one for each leg.
std::string below_front(const v1::Volume& volume, const v1::Leg& leg) {
    if (model::is_spread(volume))
        return reference(DmKind::rdata, leg.members(0).uuid());
    return reference(model::has_lease(volume) ? DmKind::leg : DmKind::thin, leg.uuid());
}

/// In blocks: no more is free of a thin volume's pool when it wants more of the disks. 0: never.
std::uint64_t low_water_mark(const v1::Leg& leg) {
    const std::uint64_t block = leg.pool_block_bytes();
    return model::has_all_blocks(leg) ? 0 : model::pool_share(leg.size_bytes(), block) / block;
}

/// Without redundancy only where the member or the volume may come to be out of reach (L7), and
/// while the leg moves.
bool has_only_member_gate(const v1::Volume& volume, const v1::Leg& leg,
                          const v1::LogicalDisk& member, const RemoteMembers& remote) {
    return !model::has_raid(volume.redundancy()) &&
           (remote.contains(member.uuid()) || model::has_lease(volume) ||
            model::is_moving(volume, leg));
}

/// Below the mirror of a leg that moves. No error passes, since dm-raid would go on without that
/// member (L2).
DmDevice gate_for_copy(const v1::Leg& leg, const v1::LogicalDisk& member,
                       const RemoteMembers& remote) {
    return device(DmKind::rdata, member.uuid(), member.size_bytes(), "dnvme",
                  member_gate(leg, member_reference(member, remote), 0));
}

/// Of a leg that moves, with what it stands on beside the gates. It keeps no superblocks, so
/// whenever it is loaded with the successor it copies everything. But it has to be able to write
/// them, to nowhere: an array without waits for ever when it has failed a member.
std::vector<DmDevice> copy_devices(const v1::Leg& leg, const LeftOut& left_out) {
    const auto mirror = [&](const std::string& members) {
        return device(DmKind::raid, leg.uuid(), leg.members(0).size_bytes(), "raid",
                      fmt::format("raid1 {} 2 {}", raid_params(leg, 0, ""), members));
    };
    const std::string member = reference(DmKind::rdata, leg.members(0).uuid());
    const std::string& successor = leg.members(model::kSuccessor).uuid();
    if (left_out.contains(successor))
        return {mirror(fmt::format("- {} - -", member))};
    const std::string both = fmt::format("{0} {1} {0} {2}", reference(DmKind::zero, leg.uuid()),
                                         member, reference(DmKind::rdata, successor));
    return {device(DmKind::zero, leg.uuid(), model::kRaidMetadata, "zero", ""),
            with_rebuild(mirror(both), {model::kSuccessor})};
}

std::string base_reference(const v1::Volume& volume, const v1::Leg& leg,
                           const RemoteMembers& remote) {
    if (model::has_raid(volume.redundancy()) || model::is_copying(volume, leg))
        return reference(DmKind::raid, leg.uuid());
    const v1::LogicalDisk& member = leg.members(0);
    return has_only_member_gate(volume, leg, member, remote)
               ? reference(DmKind::rdata, member.uuid())
               : member_reference(member, remote);
}

}  // namespace

std::string member_reference(const v1::LogicalDisk& member, const RemoteMembers& remote) {
    return remote.contains(member.uuid()) ? nvme_reference(member.uuid())
                                          : reference(DmKind::gate, member.uuid());
}

DmDevice ld_device(const v1::LogicalDisk& member) {
    return linear_device(DmKind::ld, member.uuid(), disk_reference(member.disk_uuid()),
                         model::slices_of(member));
}

DmDevice gate_device(const v1::Leg& leg, const v1::LogicalDisk& member, std::uint32_t drain_ms) {
    return client_gate(leg, member, reference(DmKind::ld, member.uuid()), drain_ms);
}

DmDevice gate_over_front(const v1::Leg& leg, const v1::LogicalDisk& member,
                         const std::string& front, std::uint32_t drain_ms) {
    return client_gate(leg, member, dm_reference(front), drain_ms);
}

DmDevice standby_gate(const v1::Leg& leg, const v1::LogicalDisk& member, std::uint32_t drain_ms) {
    return client_gate(leg, member, "", drain_ms);
}

DmDevice only_member_gate(const v1::Leg& leg, const v1::LogicalDisk& member,
                          const std::string& below) {
    return device(
        DmKind::rdata, member.uuid(), member.size_bytes(), "dnvme",
        member_gate(leg, below, 0, {DNVME_OPT_HOLD_ON_ERROR, DNVME_OPT_PASS_MEDIUM_ERRORS}));
}

DmDevice rmeta_device(const v1::Leg& leg, const v1::LogicalDisk& member,
                      const RemoteMembers& remote) {
    return device(DmKind::rmeta, member.uuid(), model::kRaidMetadata, "dnvme",
                  member_gate(leg, member_reference(member, remote), 0));
}

DmDevice rdata_device(const v1::Leg& leg, const v1::LogicalDisk& member,
                      const RemoteMembers& remote) {
    return device(DmKind::rdata, member.uuid(), member.size_bytes() - model::kRaidMetadata, "dnvme",
                  member_gate(leg, member_reference(member, remote), model::kRaidMetadata));
}

DmDevice for_assembly(DmDevice gate) {
    return with_option(std::move(gate), DNVME_OPT_HOLD_ON_ERROR, DNVME_OPT_HOLD_ON_ERROR_LATER);
}

DmDevice as_assembled(DmDevice gate) {
    return with_option(std::move(gate), DNVME_OPT_HOLD_ON_ERROR_LATER, DNVME_OPT_HOLD_ON_ERROR);
}

DmDevice cut_to(DmDevice device, std::uint64_t sectors) {
    std::erase_if(device.table, [&](const DmTarget& one) { return one.start_sectors >= sectors; });
    for (DmTarget& target : device.table)
        target.length_sectors = std::min(target.length_sectors, sectors - target.start_sectors);
    return device;
}

DmDevice raid_device(const v1::Leg& leg, v1::Redundancy redundancy, const LeftOut& left_out) {
    std::string members;
    for (const v1::LogicalDisk& member : leg.members())
        members += left_out.contains(member.uuid())
                       ? " - -"
                       : fmt::format(" {} {}", reference(DmKind::rmeta, member.uuid()),
                                     reference(DmKind::rdata, member.uuid()));
    return device(DmKind::raid, leg.uuid(), raid_bytes(leg, redundancy), "raid",
                  fmt::format("{} {}{}", raid_head(leg, redundancy), leg.members_size(), members));
}

DmDevice without_member(DmDevice raid, const v1::LogicalDisk& member) {
    const std::set<std::string> parts = {reference(DmKind::rmeta, member.uuid()),
                                         reference(DmKind::rdata, member.uuid())};
    for (DmTarget& target : raid.table) {
        std::vector<std::string> words = split_words(target.params);
        for (std::string& word : words)
            word = parts.contains(word) ? "-" : word;
        target.params = join_words(words);
    }
    return raid;
}

DmDevice with_rebuild(DmDevice raid, const std::set<int>& indices) {
    std::vector<std::string> steering;
    for (const int index : indices) {
        steering.emplace_back("rebuild");
        steering.push_back(std::to_string(index));
    }
    return with_steering(std::move(raid), steering);
}

DmDevice for_first_assembly(DmDevice raid, v1::Redundancy redundancy) {
    return model::has_parity(redundancy) ? raid : with_steering(std::move(raid), {"nosync"});
}

DmDevice tmeta_device(const v1::Volume& volume, const v1::Leg& leg, const RemoteMembers& remote) {
    return linear_device(DmKind::tmeta, leg.uuid(), base_reference(volume, leg, remote),
                         model::pool_areas(leg).metadata);
}

DmDevice tdata_device(const v1::Volume& volume, const v1::Leg& leg, const RemoteMembers& remote) {
    return linear_device(DmKind::tdata, leg.uuid(), base_reference(volume, leg, remote),
                         model::pool_areas(leg).data);
}

/// While it passes a discard down, dm-thin has its blocks as used by nobody, and it does not commit
/// that they are free: a crash at any time before the next new mapping would cost all of them.
DmDevice pool_device(const v1::Leg& leg) {
    return device(
        DmKind::pool, leg.uuid(), model::pool_data_bytes(leg), "thin-pool",
        fmt::format("{} {} {} {} 1 no_discard_passdown", reference(DmKind::tmeta, leg.uuid()),
                    reference(DmKind::tdata, leg.uuid()), leg.pool_block_bytes() / kSector,
                    low_water_mark(leg)));
}

DmDevice thin_device(const v1::Leg& leg) {
    return device(DmKind::thin, leg.uuid(), leg.size_bytes(), "thin",
                  fmt::format("{} {}", reference(DmKind::pool, leg.uuid()), model::kThinId));
}

DmDevice lease_device(const v1::Leg& leg, const LeftOut& left_out, bool confirm_reads) {
    std::string probed;
    int count = 0;
    for (const v1::LogicalDisk& member : leg.members()) {
        if (left_out.contains(member.uuid()))
            continue;
        probed += " " + reference(DmKind::rdata, member.uuid());
        count++;
    }
    const std::string options = fmt::format(
        "{} {}{} {} {}{}", DNVME_OPT_LEASE_MS, model::lease_of(leg).count(),
        confirm_reads ? " " DNVME_OPT_CONFIRM_READS : "", DNVME_OPT_PROBE, count, probed);
    return device(
        DmKind::leg, leg.uuid(), leg.size_bytes(), "dnvme",
        fmt::format("{} {} 1 {} 0 {} {}", leg.epoch(), kGateChunkSectors,
                    reference(DmKind::thin, leg.uuid()), split_words(options).size(), options));
}

DmDevice front_device(const v1::Volume& volume, std::uint32_t controller, std::uint32_t drain_ms) {
    const bool owner = controller == volume.owner() && !volume.shut();
    std::string legs = fmt::format("{}", owner ? volume.legs_size() : 0);
    for (int i = 0; owner && i < volume.legs_size(); i++)
        legs += fmt::format(" {} 0", below_front(volume, volume.legs(i)));
    const std::string uuid = model::controllers_of(volume).at(controller).uuid();
    // Only a thin device in this kernel commits a discard when it is flushed.
    const std::string options =
        fmt::format("write_through drain_ms {}{}", drain_ms,
                    owner && !model::is_spread(volume) ? " " DNVME_OPT_UNMAP_ZEROES : "");
    return device(DmKind::front, uuid, volume.size_bytes(), "dnvme",
                  fmt::format("{} {} {} {}", volume.epoch(), volume.chunk_bytes() / kSector, legs,
                              with_block_size(options, model::sector_of(volume))));
}

const char* raid_module(v1::Redundancy redundancy) {
    if (model::has_parity(redundancy))
        return "raid456";
    return redundancy == v1::REDUNDANCY_RAID10 ? "raid10" : "raid1";
}

std::vector<DmDevice> member_devices(const v1::Volume& volume, const v1::Leg& leg,
                                     const v1::LogicalDisk& member, const RemoteMembers& remote,
                                     std::uint32_t drain_ms) {
    std::vector<DmDevice> devices;
    if (!remote.contains(member.uuid())) {
        devices.push_back(ld_device(member));
        devices.push_back(gate_device(leg, member, drain_ms));
    }
    if (model::is_copying(volume, leg))
        devices.push_back(gate_for_copy(leg, member, remote));
    else if (has_only_member_gate(volume, leg, member, remote))
        devices.push_back(only_member_gate(leg, member, member_reference(member, remote)));
    if (model::has_raid(volume.redundancy())) {
        devices.push_back(rmeta_device(leg, member, remote));
        devices.push_back(rdata_device(leg, member, remote));
    }
    return devices;
}

std::vector<DmDevice> leg_devices(const v1::Volume& volume, const v1::Leg& leg,
                                  const RemoteMembers& remote, const LeftOut& left_out,
                                  std::uint32_t drain_ms) {
    std::vector<DmDevice> devices;
    for (const v1::LogicalDisk& member : leg.members()) {
        if (left_out.contains(member.uuid()))
            continue;
        for (DmDevice& part : member_devices(volume, leg, member, remote, drain_ms))
            devices.push_back(std::move(part));
    }
    if (model::has_raid(volume.redundancy()))
        devices.push_back(raid_device(leg, volume.redundancy(), left_out));
    if (model::is_copying(volume, leg))
        std::ranges::move(copy_devices(leg, left_out), std::back_inserter(devices));
    devices.push_back(tmeta_device(volume, leg, remote));
    devices.push_back(tdata_device(volume, leg, remote));
    devices.push_back(pool_device(leg));
    devices.push_back(thin_device(leg));
    return devices;
}

std::uint64_t wiped_bytes(v1::Redundancy redundancy) {
    return (model::has_raid(redundancy) ? model::kRaidMetadata : 0) + model::kMiB;
}

}  // namespace dnvme::plan
