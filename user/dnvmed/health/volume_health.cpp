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
#include "model/topology.h"
#include "model/validity.h"
#include "plan/layers/copy/copy.h"
#include "plan/layers/layer.h"
#include "plan/policy/leg_paths.h"
#include "plan/state/references.h"
#include "sys/dm/dm_text.h"

namespace dnvme::daemon {

namespace {

using model::DmKind;

/// Whether @p gate is above a leg volume that this node serves.
bool stands_on_frontend(const plan::DmDevice& gate) {
    const auto below = plan::dm_devices_below(gate);
    return std::ranges::any_of(
        below, [](const std::string& uuid) { return model::is_kind(uuid, {DmKind::frontend}); });
}

/// Whether the member's gate holds I/O until the member returns or is marked stale.
bool is_held(const Observation& seen, const v1::LogicalDisk& member) {
    const auto gate = seen.kernel.dm.find(model::dm_uuid(DmKind::rdata, model::gate_uuid(member)));
    return gate != seen.kernel.dm.end() && gate->second.leg == DNVME_STATE_HELD;
}

bool is_damaged(const Observation& seen, const v1::Leg& leg) {
    const auto pool = seen.kernel.dm.find(model::dm_uuid(DmKind::pool, leg.uuid()));
    return pool != seen.kernel.dm.end() && pool->second.is_damaged;
}

bool is_absent(const Observation& seen, const v1::Volume& volume, const v1::Leg& leg) {
    const auto thin =
        seen.kernel.dm.find(model::dm_uuid(DmKind::thin, plan::thin_uuid(volume, leg)));
    return thin != seen.kernel.dm.end() && plan::is_absent_thin(thin->second);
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

std::optional<std::string> pool_problem(const Observation& seen, const v1::Volume& volume) {
    const std::string command = "dnvmectl volume check-pool " + model::name_of_whole(volume);
    const Status built = seen.last.of({volume.uuid()});
    for (const v1::Leg& leg : volume.legs()) {
        if (is_damaged(seen, leg)) {
            return fmt::format(
                "a thin pool has failed or is read-only, so hosts get I/O errors: see the kernel "
                "log on node {}, and run '{}'",
                seen.node, command);
        }
        if (!built && leg.formatted() &&
            seen.kernel.dm.contains(model::dm_uuid(DmKind::tdata, leg.uuid())) &&
            !seen.kernel.dm.contains(model::dm_uuid(DmKind::thin, plan::thin_uuid(volume, leg)))) {
            return fmt::format("{}; to check its thin pool, run '{}'", built.error().message(),
                               command);
        }
    }
    return std::nullopt;
}

bool is_there(const Observation& seen, const v1::LogicalDisk& member) {
    const auto remote = seen.kernel.connections.find(model::logical_disk_nqn(member.uuid()));
    if (remote != seen.kernel.connections.end()) {
        return remote->second.live;
    }
    const auto above = seen.kernel.dm.find(model::dm_uuid(DmKind::rdata, model::gate_uuid(member)));
    if (above != seen.kernel.dm.end()) {
        if (const auto* path = plan::connection_below(above->second, seen.kernel)) {
            return path->live;
        }
    }
    const auto gate = seen.kernel.dm.find(model::dm_uuid(DmKind::gate, member.uuid()));
    if (gate != seen.kernel.dm.end() && stands_on_frontend(gate->second)) {
        return gate->second.leg != DNVME_STATE_DEAD;
    }
    return model::all_disks(member,
                            [&](const std::string& uuid) { return seen.disks.is_sound(uuid); });
}

/// The location and the fault reason of the first local disk of the member that is not sound. If
/// there is none, the location of the member.
std::pair<std::string, std::string> culprit_of(const Observation& seen,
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
        return seen.lapsed.contains(model::dm_uuid(DmKind::leg, plan::thin_uuid(volume, leg)));
    });
}

/// Whether an array is suspended or stuck while suspending. Its member states are then meaningless.
bool has_stopped_array(const Observation& seen, const v1::Volume& volume) {
    return std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
        const auto array = seen.kernel.dm.find(model::dm_uuid(DmKind::raid, leg.uuid()));
        return array != seen.kernel.dm.end() && (array->second.suspended || array->second.is_busy);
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

bool is_live(const plan::KernelState& kernel, DmKind kind, const std::string& uuid) {
    const auto device = kernel.dm.find(model::dm_uuid(kind, uuid));
    return device != kernel.dm.end() && !device->second.suspended;
}

/// Whether the device that the frontend uses for this leg is live.
bool is_leg_live(const Observation& seen, const v1::Volume& volume, const v1::Leg& leg) {
    return model::is_multi_active(volume)
               ? is_live(seen.kernel, DmKind::rdata, model::gate_uuid(leg.members(0)))
               : is_live(seen.kernel, DmKind::thin, plan::thin_uuid(volume, leg));
}

/// A frontend without legs is a standby and holds I/O. One whose epoch differs from the record is
/// fenced or about to be, because an owner change is in progress.
bool serves(const plan::DmDevice& frontend, const v1::Volume& volume) {
    const auto table =
        sys::parse_dnvme_table(frontend.table.empty() ? "" : frontend.table[0].params);
    return table && !table->legs.empty() &&
           (volume.standbys().empty() || table->epoch == volume.epoch());
}

bool frontend_serves(const plan::KernelState& kernel, const v1::Volume& volume) {
    if (!model::has_controller(volume, volume.owner())) {
        return false;
    }
    const std::string owner = model::owner_of(volume).uuid();
    return is_live(kernel, DmKind::frontend, owner) &&
           serves(kernel.dm.at(model::dm_uuid(DmKind::frontend, owner)), volume);
}

bool runs(const Observation& seen, const v1::Volume& volume) {
    if (volume.has_origin() && seen.down.contains(volume.uuid())) {
        return false;
    }
    return frontend_serves(seen.kernel, volume) && !has_lapsed(seen, volume) &&
           !has_stopped_array(seen, volume) &&
           std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
               return is_leg_live(seen, volume, leg) && !is_damaged(seen, leg) &&
                      !is_absent(seen, volume, leg) && survives(seen, volume, leg);
           });
}

/// The most informative reason why the volume is down.
std::string why_down(const Observation& seen, const v1::Volume& volume) {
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
                const auto [where, fault_reason] = culprit_of(seen, member);
                return fmt::format("waits for {}{}{}", where, fault_reason.empty() ? "" : ": ",
                                   fault_reason);
            }
        }
    }
    if (has_lapsed(seen, volume)) {
        return "holds all I/O: a member has not answered for longer than the lease";
    }
    if (has_stopped_array(seen, volume)) {
        return "holds I/O: a RAID array is stuck in a reconfiguration, probably because a member "
               "does not answer; if this persists although all members answer, see the kernel log "
               "on node " +
               seen.node;
    }
    if (auto problem = pool_problem(seen, volume)) {
        return *problem;
    }
    if (auto failed = seen.last.of({volume.uuid()}); !failed) {
        return failed.error().message();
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
        const auto [where, fault_reason] = culprit_of(seen, member);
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

/// Null if there is no array, or if it reports no health.
const plan::RaidHealth* raid_of(const Observation& seen, const v1::Leg& leg) {
    const auto raid = seen.kernel.dm.find(model::dm_uuid(DmKind::raid, leg.uuid()));
    return raid == seen.kernel.dm.end() || !raid->second.raid ? nullptr : &*raid->second.raid;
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
    const plan::RaidHealth* raid = raid_of(seen, leg);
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
    const auto add = [&](const std::string& uuid, std::uint64_t done, std::uint64_t total) {
        v1::MemberProgress& added = rebuilds.emplace_back();
        added.set_uuid(uuid);
        added.set_percent(static_cast<std::uint32_t>(done * 100 / total));
    };
    for (const auto& leg : volume.legs()) {
        const plan::RaidHealth* raid = raid_of(seen, leg);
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
    if (seen.down.contains(volume.uuid()) &&
        model::is_invalid(model::Topology(seen.cluster), volume)) {
        return {v1::HEALTH_UNKNOWN, why_down(seen, volume)};
    }
    if (!runs(seen, volume)) {
        return {v1::HEALTH_DOWN, why_down(seen, volume)};
    }
    for (const auto& leg : volume.legs()) {
        if (auto problem = leg_problem(seen, leg)) {
            return {v1::HEALTH_DEGRADED, *problem};
        }
    }
    if (auto problem = unfinished(seen, volume)) {
        return {v1::HEALTH_DEGRADED, *problem};
    }
    return {v1::HEALTH_OK, ""};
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
