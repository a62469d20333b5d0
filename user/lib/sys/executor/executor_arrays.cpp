// SPDX-License-Identifier: Apache-2.0
// Prepares the superblocks of an array before it gets a table. See sys/dm/raid_superblock.h.
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "plan/layers/raid/raid.h"
#include "repair/kernel_leg.h"
#include "sys/dm/raid_failures.h"
#include "sys/dm/raid_superblock.h"
#include "sys/executor/executor.h"

namespace dnvme::sys {
namespace {

/// The timeout for the test read and write on a joining member.
constexpr std::chrono::seconds kTrial{5};

/// The paths of the metadata devices of an array's members, by position.
using MetadataPaths = std::map<int, std::string>;

bool has_level(const plan::DmDevice& device, std::string_view level) {
    return plan::is_array(device) && device.table[0].params.starts_with(level);
}

bool has_parity(const plan::DmDevice& device) {
    return has_level(device, "raid5") || has_level(device, "raid6");
}

/// Whether this is an array other than a new mirror or the array of a leg that moves.
bool has_superblocks(const plan::DmDevice& device) {
    return plan::is_array(device) &&
           device.table[0].params.find(" region_size ") != std::string::npos &&
           device.table[0].params.find(" nosync ") == std::string::npos;
}

Result<MetadataPaths> metadata_paths(DmClient& dm, const plan::DmDevice& array) {
    MetadataPaths paths;
    const std::vector<std::string> metadata = plan::raid_metadata(array.table[0]);
    for (std::size_t i = 0; i < metadata.size(); i++) {
        if (metadata[i].empty())
            continue;
        const auto found = dm.info(metadata[i]);
        if (!found)
            return pass(found.error());
        paths.emplace(static_cast<int>(i), dm_path(found->name));
    }
    return paths;
}

RaidSizes sizes_of(const plan::DmDevice& array) {
    return {.array = array.table[0].length_sectors,
            .member = plan::raid_member_sectors(array.table[0])};
}

bool lacks_member(const plan::DmDevice& array) {
    return std::ranges::count(plan::raid_metadata(array.table[0]), "") != 0;
}

/// Whether a mirror continues without some member, and adds none.
bool stays_degraded(const plan::ReloadDm& a) {
    return has_superblocks(a.device) && !has_parity(a.device) && lacks_member(a.device) &&
           a.returning.empty() && a.device.table[0].params.find(" rebuild ") == std::string::npos;
}

std::vector<std::string> all_of(const MetadataPaths& paths) {
    std::vector<std::string> all;
    for (const auto& [position, path] : paths)
        all.push_back(path);
    return all;
}

/// For RAID10: clears the failure flags of the members whose mirror partner is missing.
Status readmit_lone_members(const MetadataPaths& paths) {
    std::uint64_t lone = 0;
    for (const auto& [position, path] : paths)
        lone |= paths.contains(position ^ 1) ? 0 : std::uint64_t{1} << position;
    return lone == 0 ? Status() : forget_failures_on(all_of(paths), lone);
}

/// Whether md must compute the parity of the part by which the array grows. On sparse members,
/// that part reads as zeroes.
bool syncs_new_part(const plan::DmDevice& array) {
    return has_parity(array) && !plan::raid_span(array);
}

/// For an array on sparse members: marks the @p allocated ranges of the members, and clears the
/// marks beyond its span, which would make md copy the whole virtual size.
Status fit_marks(const plan::DmDevice& array, const MetadataPaths& paths,
                 const std::vector<model::Piece>& allocated = {}) {
    const auto span = plan::raid_span(array);
    if (!span)
        return {};
    const std::uint64_t factor =
        has_level(array, "raid10") ? plan::raid_metadata(array.table[0]).size() / 2 : 1;
    RaidMarks marks{.size = sizes_of(array).member * model::kSector * factor,
                    .span = *span * model::kSector * factor};
    for (const model::Piece& range : allocated) {
        const std::uint64_t begin = std::max(range.offset, plan::kRaidMetadata);
        if (const std::uint64_t end = range.offset + range.size; begin < end)
            marks.dirty.push_back(
                {.offset = (begin - plan::kRaidMetadata) * factor, .size = (end - begin) * factor});
    }
    Status done;
    for (const auto& [position, path] : paths)
        done = done.and_then([&, &path = path] { return edit_marks_on(path, marks); });
    return done;
}

Status prepare_start(const plan::DmDevice& array, const MetadataPaths& paths) {
    if (syncs_new_part(array) && !lacks_member(array))
        return grow_unsynced_on(all_of(paths), sizes_of(array));
    for (const auto& [position, path] : paths) {
        if (Status reported = set_sizes_on(path, sizes_of(array)); !reported)
            return reported;
    }
    return (has_level(array, "raid10") ? readmit_lone_members(paths) : Status()).and_then([&] {
        return fit_marks(array, paths);
    });
}

Status prepare_reload(const plan::DmDevice& array, const MetadataPaths& paths,
                      const std::set<int>& returning, const std::vector<model::Piece>& allocated) {
    MetadataPaths in_sync = paths;
    std::erase_if(in_sync, [&](const auto& member) { return returning.contains(member.first); });
    if (in_sync.empty())
        return fail(Code::internal,
                    "all members of the array are returning, so none is a source for the resync");
    Status done = syncs_new_part(array) ? grow_unsynced_on(all_of(in_sync), sizes_of(array))
                                        : fit_marks(array, in_sync, allocated);
    for (const std::string& path : all_of(in_sync)) {
        if (done && !syncs_new_part(array))
            done = set_sizes_on(path, sizes_of(array));
        if (done && plan::raid_span(array))
            done = restart_resync_on(path);
        if (done)
            done = count_event_on(path);
    }
    for (const int position : returning) {
        if (done)
            done = make_returning_on(paths.at(position), in_sync.rbegin()->second, position);
    }
    return done;
}

}  // namespace

/// An unresponsive member would block the daemon during the wipe, and hosts while the array is
/// suspended. An error counts as a response: the next step gets it again or repairs the sector.
Status LinuxKernel::try_member(const std::string& path) {
    const auto trial = [path] {
        (void)rewrite_on(path);
        return Status();
    };
    const auto end = std::chrono::steady_clock::now() + kTrial;
    if (superblocks_.run(path, trial, [end] { return std::chrono::steady_clock::now() >= end; }))
        return {};
    return fail(
        Code::unavailable,
        fmt::format("it has not completed a write within {} s: the leg continues without it",
                    kTrial.count()));
}

Status LinuxKernel::edit_superblock(const std::string& rmeta_uuid,
                                    Status (*edit)(const std::string& path)) {
    const auto device = dm_.info(rmeta_uuid);
    if (!device)
        return pass(device.error());
    const std::string path = dm_path(device->name);
    const auto began = DmClient::Clock::now();
    return superblocks_.run(
        path, [path, edit] { return edit(path); }, [&] { return dm_.is_stuck(rmeta_uuid, began); });
}

Result<SlowSteps::Step> LinuxKernel::preparing(const plan::CreateDm& a) {
    if (!has_superblocks(a.device))
        return [] { return Status(); };
    auto paths = metadata_paths(dm_, a.device);
    if (!paths)
        return pass(paths.error());
    return [a, paths = *std::move(paths)] { return prepare_start(a.device, paths); };
}

Result<SlowSteps::Step> LinuxKernel::preparing(const plan::ReloadDm& a) {
    if (!has_superblocks(a.device))
        return [] { return Status(); };
    auto paths = metadata_paths(dm_, a.device);
    if (!paths)
        return pass(paths.error());
    if (has_parity(a.device) && lacks_member(a.device)) {
        plan::DmDevice live = a.device;
        if (read_status(live, /*has_had_event=*/false) && live.raid && live.raid->resyncs)
            return fail(Code::unavailable,
                        "md rejects this table until its resync is complete, and each attempt "
                        "would restart the resync");
    }
    for (const auto& [position, path] : *paths) {
        if (Status tried = try_member(path); !tried)
            return pass(tried.error(), fmt::format("member {}", position));
    }
    auto allocated = a.marks_allocated ? allocated_in(a.device) : std::vector<model::Piece>();
    if (!allocated)
        return pass(allocated.error());
    return [a, paths = *std::move(paths), allocated = *std::move(allocated)] {
        return prepare_reload(a.device, paths, a.returning, allocated);
    };
}

/// The array keeps running. It is degraded, so its bitmap records all that is written from now on.
Result<std::vector<model::Piece>> LinuxKernel::allocated_in(const plan::DmDevice& array) {
    const std::uint64_t bytes =
        plan::kRaidMetadata +
        std::min(plan::raid_span(array).value(), sizes_of(array).member) * model::kSector;
    const auto all = std::make_shared<std::vector<model::Piece>>();
    for (const std::string& gate : plan::raid_metadata(array.table[0])) {
        const auto ask = [gate, bytes, all] {
            return repair::allocated_below(gate, bytes).map([&](const auto& ranges) {
                all->insert(all->end(), ranges.begin(), ranges.end());
            });
        };
        const auto began = DmClient::Clock::now();
        const auto is_stuck = [&] { return dm_.is_stuck(gate, began); };
        if (Status asked = gate.empty() ? Status() : superblocks_.run(gate, ask, is_stuck); !asked)
            return pass(asked.error(), "read the allocation of a member");
    }
    return *all;
}

/// A first instance of the array writes the superblocks, which are then marked as in sync.
Status LinuxKernel::create_synced_raid6(const plan::DmDevice& array) {
    plan::DmDevice plain = array;
    plain.table[0].params = plan::normalise_params("raid", array.table[0].params);
    const auto device = with_numbers(plain);
    const auto paths = metadata_paths(dm_, plain);
    if (!device || !paths)
        return pass(device ? paths.error() : device.error());
    Status done = dm_.create(*device).and_then([&] { return dm_.remove(array.uuid); });
    const RaidMarks none{.size = sizes_of(array).member * model::kSector, .span = 0};
    for (const std::string& path : all_of(*paths)) {
        done = done.and_then([&] { return trust_sync_on(path); }).and_then([&] {
            return edit_marks_on(path, none);
        });
    }
    return done.and_then([&] { return dm_.create(*device); });
}

/// A stopping array records the regions that its members have missed. The new array reads the
/// bitmap while its table is loaded, and discards the marks if the bitmap looks outdated.
Status LinuxKernel::reload_array(const plan::ReloadDm& a, const plan::DmDevice& device) {
    auto prepare = preparing(a);
    if (!prepare)
        return pass(prepare.error());
    const auto before = [array = a.device] {
        if (has_parity(array) && lacks_member(array))
            show_failures_to(array);
    };
    if (Status loaded = dm_.reload_stopped(device, *std::move(prepare), before); !loaded)
        return loaded;
    // The old array ends last, and leaves its own bitmap on the members. The new one clears no mark
    // and may have no reason to write its own for hours: a crash would then cost a whole copy.
    return stays_degraded(a) ? dm_.refresh(device) : Status();
}

}  // namespace dnvme::sys
