// SPDX-License-Identifier: Apache-2.0
#include "health/volume_health.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "agent/failure_scopes.h"
#include "base/size.h"
#include "base/unix_time.h"
#include "health/node_status.h"
#include "model/controllers.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/names.h"
#include "model/pool_repair.h"
#include "model/redundancy.h"
#include "model/slices.h"
#include "model/sparse.h"
#include "model/topology.h"
#include "model/validity.h"
#include "plan/layers/gate/status.h"
#include "plan/layers/stack.h"
#include "plan/policy/leg_paths.h"

namespace dnvme::daemon {

namespace {

/// Whether the member's gate holds I/O until the member returns or is marked stale.
bool is_held(const Observation& seen, const v1::LogicalDisk& member) {
    const plan::DmDevice* gate = plan::kRdataKind.find(seen.kernel, model::gate_uuid(member));
    return gate != nullptr && gate->leg == DNVME_STATE_HELD;
}

bool is_absent(const Observation& seen, const v1::Volume& volume, const v1::Leg& leg) {
    const plan::DmDevice* thin = plan::kThinKind.find(seen.kernel, plan::thin_uuid(volume, leg));
    return thin != nullptr && plan::is_absent_thin(*thin);
}

/// Why a thin device of the volume fails all I/O.
std::optional<std::string> why_absent(const Observation& seen, const v1::Volume& volume) {
    for (const v1::Leg& leg : volume.legs()) {
        if (leg.repair().active() && leg.repair().result().verdict() == v1::PoolCheck::INCOMPLETE) {
            return "the repair of a thin pool is incomplete: " + leg.repair().result().findings();
        }
    }
    if (model::is_in_repair(volume)) {
        return "its thin pools are being repaired";
    }
    if (std::ranges::any_of(volume.legs(),
                            [&](const v1::Leg& leg) { return is_absent(seen, volume, leg); })) {
        return "its data is missing from a thin pool, so hosts get I/O errors: revert it to a "
               "snapshot, or delete it";
    }
    return std::nullopt;
}

/// Whether the devices of a formatted leg end below its thin device.
bool has_unopened_pool(const Observation& seen, const v1::Volume& volume) {
    return std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
        return leg.formatted() && plan::kTdataKind.find(seen.kernel, leg.uuid()) != nullptr &&
               plan::kThinKind.find(seen.kernel, plan::thin_uuid(volume, leg)) == nullptr;
    });
}

bool is_there(const Observation& seen, const v1::LogicalDisk& member) {
    const auto remote = seen.kernel.connections.find(model::logical_disk_nqn(member.uuid()));
    if (remote != seen.kernel.connections.end()) {
        return remote->second.live;
    }
    if (const auto* above = plan::kRdataKind.find(seen.kernel, model::gate_uuid(member))) {
        if (const auto* path = plan::connection_below(*above, seen.kernel)) {
            return path->live;
        }
    }
    const plan::DmDevice* gate = plan::kGateKind.find(seen.kernel, member.uuid());
    if (gate != nullptr && plan::is_gate_over_frontend(*gate)) {
        return gate->leg != DNVME_STATE_DEAD;
    }
    return model::all_disks(member,
                            [&](const std::string& uuid) { return seen.disks.is_sound(uuid); });
}

/// The location and the fault reason of the first local disk of the member that is not sound. If
/// there is none, the location of the member.
std::pair<std::string, std::string> faulty_disk_of(const Observation& seen,
                                                   const v1::LogicalDisk& member) {
    const model::Topology topology(seen.cluster);
    for (const std::string& uuid : model::disks_of(member)) {
        if (topology.node_of(member) == seen.node && !seen.disks.is_sound(uuid)) {
            return {topology.where(member, uuid), seen.disks.fault_reason_of(uuid)};
        }
    }
    return {topology.where(member), ""};
}

bool has_lapsed(const Observation& seen, const v1::Volume& volume) {
    return std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
        return seen.lapsed.contains(plan::kLegKind.dm_uuid(plan::thin_uuid(volume, leg)));
    });
}

/// Whether the usable members of a running leg still hold all data.
bool survives(const Observation& seen, const v1::Volume& volume, const v1::Leg& leg) {
    std::vector<bool> there;
    for (const auto& member : leg.members()) {
        there.push_back(member.sync() == v1::LogicalDisk::IN_SYNC && is_there(seen, member) &&
                        !is_held(seen, member));
    }
    return model::survives(volume.redundancy(), there);
}

bool is_live(const plan::KernelState& kernel, const plan::DeviceKind& kind,
             const std::string& uuid) {
    const plan::DmDevice* device = kind.find(kernel, uuid);
    return device != nullptr && !device->suspended;
}

/// Whether the device that the frontend uses for this leg is live.
bool is_leg_live(const Observation& seen, const v1::Volume& volume, const v1::Leg& leg) {
    return model::is_multi_active(volume)
               ? is_live(seen.kernel, plan::kRdataKind, model::gate_uuid(leg.members(0)))
               : is_live(seen.kernel, plan::kThinKind, plan::thin_uuid(volume, leg));
}

/// A frontend without legs is a standby and holds I/O. One whose epoch differs from the record is
/// fenced or about to be, because an owner change is in progress.
bool serves(const plan::DmDevice& frontend, const v1::Volume& volume) {
    const auto table =
        plan::parse_dnvme_table(frontend.table.empty() ? "" : frontend.table[0].params);
    return table && !table->legs.empty() &&
           (volume.standbys().empty() || table->epoch == volume.epoch());
}

bool frontend_serves(const plan::KernelState& kernel, const v1::Volume& volume) {
    if (!model::has_controller(volume, volume.owner())) {
        return false;
    }
    const std::string owner = model::owner_of(volume).uuid();
    return is_live(kernel, plan::kFrontendKind, owner) &&
           serves(kernel.dm.at(plan::kFrontendKind.dm_uuid(owner)), volume);
}

bool runs(const Observation& seen, const v1::Volume& volume) {
    if (volume.has_origin() && seen.down.contains(volume.uuid())) {
        return false;
    }
    return frontend_serves(seen.kernel, volume) && !has_lapsed(seen, volume) &&
           std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
               return is_leg_live(seen, volume, leg) && !is_absent(seen, volume, leg) &&
                      survives(seen, volume, leg);
           });
}

/// The most informative reason why the volume is down.
std::string why_down(const Observation& seen, const v1::Volume& volume,
                     const plan::LayerHealth& layers) {
    if (const auto waits = seen.down.find(volume.uuid()); waits != seen.down.end()) {
        return waits->second;
    }
    if (auto why = why_absent(seen, volume)) {
        return *why;
    }
    if (volume.fenced()) {
        return "is fenced: its in-flight writes cannot reach the disks, and the other controllers "
               "continue to serve";
    }
    for (const auto& leg : volume.legs()) {
        for (const auto& member : leg.members()) {
            if (!is_there(seen, member) || is_held(seen, member)) {
                const auto [where, fault_reason] = faulty_disk_of(seen, member);
                return fmt::format("waits for {}{}{}", where, fault_reason.empty() ? "" : ": ",
                                   fault_reason);
            }
        }
    }
    if (has_lapsed(seen, volume)) {
        return "holds all I/O: a member has not answered for longer than the lease";
    }
    if (layers.health == v1::HEALTH_DOWN) {
        return layers.reason;
    }
    if (auto failed = seen.last.of({volume.uuid()}); !failed) {
        return has_unopened_pool(seen, volume)
                   ? fmt::format("{}; to check its thin pool, run '{}'", failed.error().message(),
                                 plan::check_pool_command(volume))
                   : failed.error().message();
    }
    return "some of its devices are missing: see the log of dnvmed";
}

std::string stale_words(const v1::LogicalDisk& member, bool there) {
    const std::string since =
        member.sync_since_unix_s() == 0 ? "" : " since " + time_words(member.sync_since_unix_s());
    if (const std::uint64_t lacking = model::bytes_on(member, model::kUnallocated); lacking != 0) {
        return fmt::format("is stale{}: it needs {} more, so free space or add a disk on that node",
                           since, format_size(lacking));
    }
    if (member.fault_reason() == v1::LogicalDisk::ERRORS) {
        return fmt::format("is stale{}: it returned I/O errors", since);
    }
    if (there && member.partial() && member.fault_reason() == v1::LogicalDisk::ABSENT) {
        return fmt::format(
            "is stale{}: it was lost during a rebuild, which is retried within member.retry_s",
            since);
    }
    const char* why = member.fault_reason() == v1::LogicalDisk::ABSENT
                          ? "it was unavailable, and is about to be rebuilt"
                          : "it is new, and is about to be rebuilt";
    return fmt::format("is stale{}: {}", since, there ? why : "it is missing");
}

std::optional<std::string> sync_problem(const Observation& seen, const v1::LogicalDisk& member) {
    const std::string disk = model::Topology(seen.cluster).where(member);
    switch (member.sync()) {
        case v1::LogicalDisk::STALE:
            return fmt::format("the member on {} {}", disk,
                               stale_words(member, is_there(seen, member)));
        case v1::LogicalDisk::REBUILDING:
            return fmt::format("the member on {} is being rebuilt", disk);
        default:
            return std::nullopt;
    }
}

std::optional<std::string> member_problem(const Observation& seen, const v1::LogicalDisk& member,
                                          char letter) {
    if (auto sync = sync_problem(seen, member)) {
        return sync;
    }
    if (!is_there(seen, member)) {
        const auto [where, fault_reason] = faulty_disk_of(seen, member);
        return lack_words(where, fault_reason);
    }
    if (letter == plan::RaidHealth::kFailed) {
        return model::Topology(seen.cluster).where(member) + " failed";
    }
    if (letter == plan::RaidHealth::kNotInSync) {
        return model::Topology(seen.cluster).where(member) + " is being synchronized";
    }
    return std::nullopt;
}

/// After a crash, dm-raid reports all members as out of sync while it resynchronizes the dirty
/// regions. No data is missing in that state: every acknowledged block is on every member.
std::string settled_letters(std::string letters) {
    if (letters.find_first_not_of(plan::RaidHealth::kNotInSync) == std::string::npos) {
        std::ranges::fill(letters, plan::RaidHealth::kInSync);
    }
    return letters;
}

/// A move that is making progress is not a problem, because the leg has its requested redundancy.
std::optional<std::string> move_problem(const Observation& seen, const v1::LogicalDisk& member) {
    const v1::LogicalDisk& successor = member.successor();
    if (successor.sync() != v1::LogicalDisk::STALE ||
        successor.fault_reason() == v1::LogicalDisk::FAULT_REASON_UNSPECIFIED) {
        return std::nullopt;
    }
    return fmt::format("the copy from {} to {} has stopped, and will restart: {}",
                       model::Topology(seen.cluster).where(member),
                       model::Topology(seen.cluster).where(successor),
                       successor.fault_reason() == v1::LogicalDisk::ERRORS
                           ? "one of the two disks returned I/O errors"
                           : "the destination was unavailable");
}

std::optional<std::string> leg_problem(const Observation& seen, const v1::Leg& leg) {
    const plan::RaidHealth* raid = plan::raid_health(seen.kernel, leg);
    const std::string letters = raid == nullptr ? "" : settled_letters(raid->letters);
    for (int i = 0; i < leg.members_size(); ++i) {
        const auto at = static_cast<std::size_t>(i);
        const char letter = at < letters.size() ? letters[at] : plan::RaidHealth::kInSync;
        if (auto problem = member_problem(seen, leg.members(i), letter)) {
            return problem;
        }
        if (auto problem = move_problem(seen, leg.members(i))) {
            return problem;
        }
    }
    return std::nullopt;
}

/// The problem of a volume that serves I/O, but that the last run of the agent could not complete.
std::optional<std::string> unfinished(const Observation& seen, const v1::Volume& volume) {
    if (auto failed = seen.last.of({volume.uuid(), model::namespace_of(volume),
                                    FailureScopes::of_pool_growth(model::leg_set_of(volume))});
        !failed) {
        return failed.error().message();
    }
    if (const auto why = seen.growing.find(volume.uuid()); why != seen.growing.end()) {
        const std::uint64_t served = served_bytes(seen, volume);
        return served < volume.size_bytes()
                   ? fmt::format("has only {} of its {} so far: it {}", format_size(served),
                                 format_size(volume.size_bytes()), why->second)
                   : why->second;
    }
    return std::nullopt;
}

}  // namespace

std::vector<v1::MemberProgress> rebuilds_of(const Observation& seen, const v1::Volume& volume) {
    std::vector<v1::MemberProgress> rebuilds;
    for (const auto& leg : volume.legs()) {
        // The part of a sparse member beyond its span takes no time.
        const auto add = [&](const std::string& uuid, std::uint64_t done, std::uint64_t total) {
            const double scale = leg.has_sparse() && !leg.members().empty()
                                     ? static_cast<double>(leg.members(0).virtual_bytes()) /
                                           static_cast<double>(model::span_bytes(leg) + 1)
                                     : 1;
            v1::MemberProgress& added = rebuilds.emplace_back();
            added.set_uuid(uuid);
            added.set_percent(static_cast<std::uint32_t>(
                std::min(static_cast<double>(done) * 100 / static_cast<double>(total) * scale,
                         done < total ? 99.0 : 100.0)));
        };
        const plan::RaidHealth* raid = plan::raid_health(seen.kernel, leg);
        const bool is_busy = raid != nullptr && !raid->idle && raid->total_sectors != 0;
        if (is_busy && raid->resyncs) {
            add(leg.uuid(), raid->synced_sectors, raid->total_sectors);
        }
        for (const auto& member : leg.members()) {
            if (is_busy && member.sync() == v1::LogicalDisk::REBUILDING) {
                add(member.uuid(), raid->synced_sectors, raid->total_sectors);
            }
            const plan::DmDevice* copy = model::is_copying(member)
                                             ? plan::find_copy_to(seen.kernel, member.successor())
                                             : nullptr;
            if (copy != nullptr && copy->sectors() != 0) {
                add(member.successor().uuid(), copy->copy.copied_sectors, copy->sectors());
            }
        }
    }
    return rebuilds;
}

std::vector<std::string> unreached_of(const Observation& seen, const v1::Volume& volume) {
    std::vector<std::string> uuids;
    for (const auto& leg : volume.legs()) {
        for (const auto& member : leg.members()) {
            if (member.sync() == v1::LogicalDisk::IN_SYNC && !is_there(seen, member) &&
                (is_held(seen, member) || seen.spared.contains(member.uuid()))) {
                uuids.push_back(member.uuid());
            }
        }
    }
    return uuids;
}

VolumeHealth volume_health(const Observation& seen, const v1::Volume& volume) {
    if (volume.deleting()) {
        auto failed = seen.last.of({volume.uuid()});
        return {v1::HEALTH_DOWN,
                failed ? kBeingDeleted
                       : fmt::format("{}: {}", kBeingDeleted, failed.error().message())};
    }
    const plan::LayerHealth layers = plan::health_of_layers(seen.kernel, volume, seen.node);
    if (seen.down.contains(volume.uuid()) &&
        model::is_invalid(model::Topology(seen.cluster), volume)) {
        return {v1::HEALTH_UNKNOWN, why_down(seen, volume, layers)};
    }
    if (layers.health == v1::HEALTH_DOWN || !runs(seen, volume)) {
        return {v1::HEALTH_DOWN, why_down(seen, volume, layers)};
    }
    for (const auto& leg : volume.legs()) {
        if (auto problem = leg_problem(seen, leg)) {
            return {v1::HEALTH_DEGRADED, *problem};
        }
    }
    if (auto problem = unfinished(seen, volume)) {
        return {v1::HEALTH_DEGRADED, *problem};
    }
    return {layers.health, layers.reason};
}

std::uint64_t served_bytes(const Observation& seen, const v1::Volume& volume) {
    if (!model::has_controller(volume, volume.owner())) {
        return 0;
    }
    const auto subsystem =
        seen.kernel.subsystems.find(model::exported_nqn(volume, model::owner_of(volume)));
    if (subsystem == seen.kernel.subsystems.end()) {
        return 0;
    }
    const auto& namespaces = subsystem->second.namespaces;
    return namespaces.empty() ? 0 : namespaces.begin()->second.size_bytes;
}

}  // namespace dnvme::daemon
