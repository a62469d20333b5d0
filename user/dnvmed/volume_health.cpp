// SPDX-License-Identifier: Apache-2.0
#include "volume_health.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "base/size.h"
#include "base/unix_time.h"
#include "model/controllers.h"
#include "model/moves.h"
#include "model/names.h"
#include "model/places.h"
#include "model/redundancy.h"
#include "model/sense.h"
#include "node_status.h"
#include "plan/leg_paths.h"
#include "plan/references.h"
#include "sys/dm_text.h"

namespace dnvme::daemon {

namespace {

using model::DmKind;

/// The gate of a leg that is a volume, served here.
bool stands_on_front(const plan::DmDevice& gate) {
    const auto below = plan::dm_devices_below(gate);
    return std::ranges::any_of(
        below, [](const std::string& uuid) { return model::is_kind(uuid, {DmKind::front}); });
}

/// Its gate waits for it, or for a decision about it.
bool is_held(const Observation& seen, const v1::LogicalDisk& member) {
    const auto gate = seen.kernel.dm.find(model::dm_uuid(DmKind::rdata, member.uuid()));
    return gate != seen.kernel.dm.end() && gate->second.leg == DNVME_STATE_HELD;
}

bool is_damaged(const Observation& seen, const v1::Leg& leg) {
    const auto pool = seen.kernel.dm.find(model::dm_uuid(DmKind::pool, leg.uuid()));
    return pool != seen.kernel.dm.end() && pool->second.is_damaged;
}

bool is_there(const Observation& seen, const v1::LogicalDisk& member) {
    const auto remote = seen.kernel.connections.find(model::logical_disk_nqn(member.uuid()));
    if (remote != seen.kernel.connections.end()) {
        return remote->second.live;
    }
    const auto above = seen.kernel.dm.find(model::dm_uuid(DmKind::rdata, member.uuid()));
    if (above != seen.kernel.dm.end()) {
        if (const auto* path = plan::connection_below(above->second, seen.kernel)) {
            return path->live;
        }
    }
    const auto gate = seen.kernel.dm.find(model::dm_uuid(DmKind::gate, member.uuid()));
    if (gate != seen.kernel.dm.end() && stands_on_front(gate->second)) {
        return gate->second.leg != DNVME_STATE_DEAD;
    }
    return seen.disks.is_sound(member.disk_uuid());
}

bool has_lapsed(const Observation& seen, const v1::Volume& volume) {
    return std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
        return seen.lapsed.contains(model::dm_uuid(DmKind::leg, leg.uuid()));
    });
}

/// Some array is suspended, or stuck on the way there. What it says of its members is void then.
bool has_stopped_array(const Observation& seen, const v1::Volume& volume) {
    return std::ranges::any_of(volume.legs(), [&](const v1::Leg& leg) {
        const auto array = seen.kernel.dm.find(model::dm_uuid(DmKind::raid, leg.uuid()));
        return array != seen.kernel.dm.end() && (array->second.suspended || array->second.is_busy);
    });
}

/// A leg that runs goes on without members as long as all data is on those that are left.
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

/// The device that the front has of a leg.
bool is_leg_live(const Observation& seen, const v1::Volume& volume, const v1::Leg& leg) {
    return model::is_spread(volume) ? is_live(seen.kernel, DmKind::rdata, leg.members(0).uuid())
                                    : is_live(seen.kernel, DmKind::thin, leg.uuid());
}

/// A front without legs holds: it is a standby. One that has them under another epoch than the
/// record's is fenced, or will be: its volume is between two owners.
bool serves(const plan::DmDevice& front, const v1::Volume& volume) {
    const auto table = sys::parse_dnvme_table(front.table.empty() ? "" : front.table[0].params);
    return table && !table->legs.empty() &&
           (volume.standbys().empty() || table->epoch == volume.epoch());
}

bool front_serves(const plan::KernelState& kernel, const v1::Volume& volume) {
    if (!model::has_controller(volume, volume.owner())) {
        return false;
    }
    const std::string owner = model::owner_of(volume).uuid();
    return is_live(kernel, DmKind::front, owner) &&
           serves(kernel.dm.at(model::dm_uuid(DmKind::front, owner)), volume);
}

bool runs(const Observation& seen, const v1::Volume& volume) {
    return front_serves(seen.kernel, volume) && !has_lapsed(seen, volume) &&
           !has_stopped_array(seen, volume) &&
           std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
               return is_leg_live(seen, volume, leg) && !is_damaged(seen, leg) &&
                      survives(seen, volume, leg);
           });
}

/// Why it does not run, the best reason first.
std::string why_down(const Observation& seen, const v1::Volume& volume) {
    if (const auto waits = seen.down.find(volume.uuid()); waits != seen.down.end()) {
        return waits->second;
    }
    if (volume.shut()) {
        return "is shut: what it had on its way is fenced off, and its other controllers go on";
    }
    for (const auto& leg : volume.legs()) {
        for (const auto& member : leg.members()) {
            if (!is_there(seen, member) || is_held(seen, member)) {
                const std::string trouble = seen.disks.trouble_of(member.disk_uuid());
                return fmt::format("waits for {}{}{}", model::Places(seen.cluster).where(member),
                                   trouble.empty() ? "" : ": ", trouble);
            }
        }
    }
    if (has_lapsed(seen, volume)) {
        return "holds all I/O: some member has not answered for longer than its lease";
    }
    if (has_stopped_array(seen, volume)) {
        return "holds I/O: an array of it is stuck in a change, as behind a member that does not "
               "answer. If all do and it lasts, see the kernel's log on node " +
               seen.node;
    }
    if (std::ranges::any_of(volume.legs(),
                            [&](const auto& leg) { return is_damaged(seen, leg); })) {
        return "a thin pool of it has failed or is read-only, so that hosts get errors: see the "
               "kernel's log on node " +
               seen.node;
    }
    if (auto failed = seen.last.of({volume.uuid()}); !failed) {
        return failed.error().message();
    }
    return "its devices are not all there: see the log of dnvmed";
}

std::string stale_words(const v1::LogicalDisk& member, bool there) {
    const std::string since =
        member.sync_since_unix_s() == 0 ? "" : " since " + time_words(member.sync_since_unix_s());
    if (member.trouble() == v1::LogicalDisk::ERRORS) {
        return fmt::format("is stale{}: it answered with errors", since);
    }
    if (there && member.partial() && member.trouble() == v1::LogicalDisk::ABSENT) {
        return fmt::format(
            "is stale{}: it was lost in a rebuild, and is tried again within member.retry_s",
            since);
    }
    const char* why = member.trouble() == v1::LogicalDisk::ABSENT
                          ? "it was away, and is about to be rebuilt"
                          : "it is new, and is about to be rebuilt";
    return fmt::format("is stale{}: {}", since, there ? why : "it is not there");
}

std::optional<std::string> sync_problem(const Observation& seen, const v1::LogicalDisk& member) {
    const std::string disk = model::Places(seen.cluster).where(member);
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
        return lack_words(model::Places(seen.cluster).where(member),
                          seen.disks.trouble_of(member.disk_uuid()));
    }
    if (letter == plan::RaidHealth::kFailed) {
        return model::Places(seen.cluster).where(member) + " failed";
    }
    if (letter == plan::RaidHealth::kNotInSync) {
        return model::Places(seen.cluster).where(member) + " is being brought up to date";
    }
    return std::nullopt;
}

/// After a crash dm-raid calls all members out of sync while it compares what was being written.
/// Nothing is missing then: every block that was acknowledged is on every member.
std::string settled_letters(std::string letters) {
    if (letters.find_first_not_of(plan::RaidHealth::kNotInSync) == std::string::npos) {
        std::ranges::fill(letters, plan::RaidHealth::kInSync);
    }
    return letters;
}

/// Null if there is no array, or none that says anything.
const plan::RaidHealth* raid_of(const Observation& seen, const v1::Leg& leg) {
    const auto raid = seen.kernel.dm.find(model::dm_uuid(DmKind::raid, leg.uuid()));
    return raid == seen.kernel.dm.end() || !raid->second.raid ? nullptr : &*raid->second.raid;
}

/// A copy that goes its way is none: the leg has all that was asked for.
std::optional<std::string> move_problem(const Observation& seen, const v1::Leg& leg) {
    const v1::LogicalDisk& successor = leg.members(model::kSuccessor);
    if (successor.sync() != v1::LogicalDisk::STALE ||
        successor.trouble() == v1::LogicalDisk::TROUBLE_UNSPECIFIED) {
        return std::nullopt;
    }
    return fmt::format("the copy from {} to {} has stopped, and will begin anew: {}",
                       model::Places(seen.cluster).where(leg.members(0)),
                       model::Places(seen.cluster).where(successor),
                       successor.trouble() == v1::LogicalDisk::ERRORS
                           ? "one of the two answered with errors"
                           : "the second was away");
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
    }
    return std::nullopt;
}

/// It serves, but not as it should: the last run of the agent could not finish it.
std::optional<std::string> unfinished(const Observation& seen, const v1::Volume& volume) {
    if (auto failed = seen.last.of({volume.uuid(), model::namespace_of(volume)}); !failed) {
        return failed.error().message();
    }
    if (const auto why = seen.growing.find(volume.uuid()); why != seen.growing.end()) {
        const std::uint64_t served = served_bytes(seen, volume);
        return served < volume.size_bytes()
                   ? fmt::format("has {} of its {} yet: it {}", format_size(served),
                                 format_size(volume.size_bytes()), why->second)
                   : why->second;
    }
    return std::nullopt;
}

}  // namespace

std::vector<v1::MemberProgress> rebuilds_of(const Observation& seen, const v1::Volume& volume) {
    std::vector<v1::MemberProgress> rebuilds;
    for (const auto& leg : volume.legs()) {
        const plan::RaidHealth* raid = raid_of(seen, leg);
        if (raid == nullptr || raid->idle || raid->total_sectors == 0) {
            continue;
        }
        const auto add = [&](const std::string& uuid) {
            v1::MemberProgress& added = rebuilds.emplace_back();
            added.set_uuid(uuid);
            added.set_percent(
                static_cast<std::uint32_t>(raid->synced_sectors * 100 / raid->total_sectors));
        };
        if (raid->resyncs) {
            add(leg.uuid());
        }
        for (const auto& member : leg.members()) {
            if (member.sync() == v1::LogicalDisk::REBUILDING) {
                add(member.uuid());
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
        model::is_senseless(model::Places(seen.cluster), volume)) {
        return {v1::HEALTH_UNKNOWN, why_down(seen, volume)};
    }
    if (!runs(seen, volume)) {
        return {v1::HEALTH_DOWN, why_down(seen, volume)};
    }
    for (const auto& leg : volume.legs()) {
        if (auto problem =
                model::is_moving(volume, leg) ? move_problem(seen, leg) : leg_problem(seen, leg)) {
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
    const auto exported = subsystem->second.namespaces.find(model::exported_nsid);
    return exported == subsystem->second.namespaces.end() ? 0 : exported->second.size_bytes;
}

}  // namespace dnvme::daemon
