// SPDX-License-Identifier: Apache-2.0
#include "plan/policy/members.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "model/controllers.h"
#include "model/failover_timers.h"
#include "model/layout.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/parity.h"
#include "model/redundancy.h"
#include "model/tie_breaker.h"
#include "model/validity.h"
#include "plan/layers/stack.h"
#include "plan/policy/preallocation.h"
#include "plan/state/portals.h"

namespace dnvme::plan {
namespace {

using v1::LogicalDisk;

/// Decides the states of the members of one leg that this node serves.
class LegJudge {
  public:
    LegJudge(const v1::Volume& volume, const v1::Leg& leg, const Reach& reach,
             const MemberHistory& history, MemberDecisions& decisions)
        : volume_(volume),
          leg_(leg),
          reach_(reach),
          history_(history),
          decisions_(decisions),
          sound_(static_cast<std::size_t>(leg.members_size())) {}

    void judge() {
        for (int i = 0; i < leg_.members_size(); i++)
            sound_[static_cast<std::size_t>(i)] = is_sound(i);
        for (int i = 0; i < leg_.members_size(); i++) {
            const bool is_decided = leg_.members(i).has_successor() && judge_move(i);
            if (!is_decided && model::has_raid(volume_.redundancy()))
                judge(i);
        }
    }

  private:
    [[nodiscard]] bool judge_move(int index);
    [[nodiscard]] bool judge_copy(int index);
    void judge(int index);
    void judge_in_sync(int index);
    void judge_rebuilding(int index);
    void judge_stale(int index);
    void retry_once(const LogicalDisk& member);
    [[nodiscard]] bool is_sound(int index) const;
    [[nodiscard]] bool is_failed(int index) const;
    [[nodiscard]] bool has_failed_to_join(const LogicalDisk& member) const;
    [[nodiscard]] bool is_lost(int index) const;
    [[nodiscard]] bool is_with_loser(const LogicalDisk& member) const;
    [[nodiscard]] std::optional<std::chrono::milliseconds> fencing_delay(int index) const;
    [[nodiscard]] bool waits_for(const LogicalDisk& member) const;
    [[nodiscard]] bool survives_without(int index) const;
    [[nodiscard]] bool may_rejoin(const LogicalDisk& member) const;
    [[nodiscard]] char letter(int index) const;
    [[nodiscard]] LogicalDisk::FaultReason fault_reason_of(const LogicalDisk& member) const {
        return reach_.is_there(member) && !reach_.is_incomplete(member) ? LogicalDisk::ERRORS
                                                                        : LogicalDisk::ABSENT;
    }
    [[nodiscard]] bool holds(const LogicalDisk& member) const {
        return reach_.has_gate(member, DNVME_STATE_HELD);
    }
    [[nodiscard]] bool is_dead(const LogicalDisk& member) const {
        return reach_.has_gate(member, DNVME_STATE_DEAD);
    }
    void record(const LogicalDisk& member, LogicalDisk::Sync to,
                LogicalDisk::FaultReason fault_reason);

    const v1::Volume& volume_;
    const v1::Leg& leg_;
    const Reach& reach_;
    const MemberHistory& history_;
    MemberDecisions& decisions_;
    std::vector<bool> sound_;  ///< members that the leg can go on with
};

char LegJudge::letter(int index) const {
    const RaidHealth* raid = reach_.raid(leg_);
    const auto at = static_cast<std::size_t>(index);
    return raid == nullptr || at >= raid->letters.size() ? 0 : raid->letters[at];
}

/// Whether dm-raid has dropped the member, or would if its gates passed the errors up.
bool LegJudge::is_failed(int index) const {
    const LogicalDisk& member = leg_.members(index);
    if (reach_.runs(leg_) && reach_.has_array(leg_) && !reach_.is_in_array(leg_, member))
        return true;
    return reach_.has_failed(leg_, index) || is_dead(member);
}

/// Whether an I/O error kept the member from joining the array. Gates do not hold such errors.
bool LegJudge::has_failed_to_join(const LogicalDisk& member) const {
    return reach_.has_passed_error(member) && reach_.is_there(member) &&
           !reach_.is_in_array(leg_, member);
}

bool LegJudge::is_sound(int index) const {
    const LogicalDisk& member = leg_.members(index);
    return member.sync() == LogicalDisk::IN_SYNC && reach_.is_there(member) && !holds(member) &&
           !is_failed(index) && !has_failed_to_join(member) && !reach_.is_incomplete(member);
}

bool LegJudge::survives_without(int index) const {
    std::vector<bool> rest = sound_;
    rest[static_cast<std::size_t>(index)] = false;
    return model::survives(volume_.redundancy(), rest);
}

void LegJudge::record(const LogicalDisk& member, LogicalDisk::Sync to,
                      LogicalDisk::FaultReason fault_reason) {
    const RaidHealth* raid = reach_.raid(leg_);
    const bool is_busy =
        (raid != nullptr && !raid->idle) || member.sync() == LogicalDisk::REBUILDING;
    const bool is_race = member.sync() == LogicalDisk::IN_SYNC &&
                         model::TieBreaker(reach_.topology(), volume_).is_undecided();
    decisions_.records.push_back({.volume_uuid = volume_.uuid(),
                                  .epoch = volume_.epoch(),
                                  .leg_epoch = leg_.epoch(),
                                  .leg_uuid = leg_.uuid(),
                                  .member_uuid = member.uuid(),
                                  .from = member.sync(),
                                  .to = to,
                                  .fault_reason = fault_reason,
                                  .where = reach_.where(member),
                                  .interrupts_resync = model::has_stripes(volume_.redundancy()) &&
                                                       is_busy && to == LogicalDisk::STALE,
                                  .rival = is_race ? reach_.topology().node_of(member) : ""});
}

void LegJudge::judge(int index) {
    const LogicalDisk& member = leg_.members(index);
    decisions_.degraded |= !sound_[static_cast<std::size_t>(index)];
    switch (member.sync()) {
        case LogicalDisk::IN_SYNC:
            return judge_in_sync(index);
        case LogicalDisk::REBUILDING:
            return judge_rebuilding(index);
        case LogicalDisk::STALE:
            if (model::is_release_settled(volume_))
                judge_stale(index);
            return;
        default:
            return;
    }
}

void LegJudge::judge_in_sync(int index) {
    const LogicalDisk& member = leg_.members(index);
    if (waits_for(member))
        decisions_.absent.insert(member.uuid());
    if (is_lost(index) && survives_without(index)) {
        const auto start = fencing_delay(index);
        if (start)
            decisions_.fencing_delays.emplace(member.uuid(), *start);
        if (!start || history_.outwaited.contains(member.uuid()))
            record(member, LogicalDisk::STALE, fault_reason_of(member));
        return;
    }
    if (reach_.is_there(member) && (holds(member) || is_dead(member) || has_failed_to_join(member)))
        retry_once(member);
}

/// The member has missed no write yet, so another owner could continue with it. An owner that got
/// the volume by force has no delay: two isolated nodes would otherwise pass the volume back and
/// forth forever.
std::optional<std::chrono::milliseconds> LegJudge::fencing_delay(int index) const {
    const LogicalDisk& member = leg_.members(index);
    const model::Topology& topology = reach_.topology();
    const auto is_reached = [&](const LogicalDisk& other) { return reach_.is_there(other); };
    const auto is_online = [&](const LogicalDisk& other) {
        return history_.online.contains(topology.node_of(other));
    };
    const bool is_needed = holds(member) || (waits_for(member) && !volume_.owner_change().forced());
    if (!model::is_multi_node(volume_) || !is_online(member) || !is_needed || is_failed(index))
        return std::nullopt;
    const bool is_used = topology.has_hosts(volume_) || volume_.has_leg_of();
    if (is_used && !is_reached(member) &&
        !topology.has_legs_on(volume_, topology.node_of(member)) &&
        are_all_peers_silent(reach_.actual()))
        return timers::kIsolatedFencingDelay;
    const model::TieBreaker winner(topology, volume_);
    if (winner.has(topology.node_of(member)) && winner.is_out_of_reach(is_reached) &&
        winner.has_all_data(is_online))
        return timers::kFencingDelay;
    return std::nullopt;
}

/// The member may have been missing only briefly and be back by now.
void LegJudge::retry_once(const LogicalDisk& member) {
    decisions_.holds = true;
    if (!history_.released.contains(member.uuid()))
        decisions_.release.insert(member.uuid());
}

/// Whether the leg waits for the member with a timeout. Only a leg that may start degraded does.
bool LegJudge::waits_for(const LogicalDisk& member) const {
    return !reach_.runs(leg_) && !reach_.is_there(member) && model::may_start_degraded(volume_);
}

/// Whether the leg must drop the member, provided that the other members suffice.
bool LegJudge::is_lost(int index) const {
    const LogicalDisk& member = leg_.members(index);
    if (is_failed(index) || (reach_.runs(leg_) && reach_.is_incomplete(member)))
        return true;
    if (holds(member))
        return !reach_.is_there(member) || history_.released.contains(member.uuid());
    if (has_failed_to_join(member))
        return model::may_start_degraded(volume_) && history_.released.contains(member.uuid());
    return waits_for(member) && (history_.given_up.contains(member.uuid()) ||
                                 (history_.late.contains(member.uuid()) && is_with_loser(member)));
}

bool LegJudge::is_with_loser(const LogicalDisk& member) const {
    const model::Topology& topology = reach_.topology();
    const model::TieBreaker winner(topology, volume_);
    return volume_.owner_change().forced() && model::lacks_served(volume_) &&
           winner.has(topology.node_of(volume_)) && !winner.has(topology.node_of(member));
}

/// If a rebuild was started and the leg has stopped since, its progress is unknown.
void LegJudge::judge_rebuilding(int index) {
    const LogicalDisk& member = leg_.members(index);
    const bool begun = reach_.is_in_array(leg_, member);
    const bool fails =
        begun ? is_lost(index)
              : has_failed_to_join(member) && history_.released.contains(member.uuid());
    const bool gone = !begun && !reach_.is_there(member);
    if (!reach_.runs(leg_) || fails || gone) {
        record(member, LogicalDisk::STALE,
               fails || gone ? fault_reason_of(member) : LogicalDisk::FAULT_REASON_UNSPECIFIED);
        return;
    }
    if ((begun && holds(member)) || has_failed_to_join(member))
        return retry_once(member);
    const RaidHealth* raid = reach_.raid(leg_);
    if (!begun || raid == nullptr)
        return;
    if (!raid->idle || letter(index) != RaidHealth::kInSync) {
        // The bitmap then holds the progress. md does not keep that reliably in a striped array.
        if (leg_.has_sparse() && !member.bitmap_covers() &&
            !model::has_stripes(volume_.redundancy())) {
            record(member, LogicalDisk::REBUILDING, member.fault_reason());
            decisions_.records.back().is_marked = true;
        }
        return;
    }
    if (reach_.passes_errors(member) ||
        (model::has_lease(volume_) && !reach_.is_probed(leg_, member)))
        return;
    decisions_.synced.insert(member.uuid());
    if (history_.synced.contains(member.uuid()))
        record(member, LogicalDisk::IN_SYNC, LogicalDisk::FAULT_REASON_UNSPECIFIED);
}

bool LegJudge::may_rejoin(const LogicalDisk& member) const {
    const bool rested = member.fault_reason() != LogicalDisk::ERRORS ||
                        member.sync_since_unix_s() <= history_.rested_unix_s ||
                        member.sync_since_unix_s() > history_.implausible_unix_s;
    return rested && !history_.flapping.contains(member.uuid()) && reach_.runs(leg_) &&
           reach_.is_there(member) && !reach_.is_incomplete(member) &&
           reach_.has_grown(volume_, member) && !reach_.is_in_array(leg_, member) &&
           find_copy_to(reach_.actual(), member) == nullptr;
}

/// Stale members are rebuilt one at a time, and only after the array's own resync has finished: a
/// rebuild would make dm-raid lose track of that resync.
void LegJudge::judge_stale(int index) {
    const LogicalDisk& member = leg_.members(index);
    // A disk that is being unplugged fails its last requests before it disappears.
    if (member.fault_reason() == LogicalDisk::ERRORS && reach_.is_unplugged(member))
        return record(member, LogicalDisk::STALE, LogicalDisk::ABSENT);
    const RaidHealth* raid = reach_.raid(leg_);
    const bool quiet =
        raid != nullptr && raid->idle && raid->letters.find_first_not_of("A-") == std::string::npos;
    const bool busy =
        std::any_of(decisions_.records.begin(), decisions_.records.end(),
                    [&](const RecordMember& change) { return change.leg_uuid == leg_.uuid(); });
    const bool rebuilds = std::any_of(
        leg_.members().begin(), leg_.members().end(),
        [](const LogicalDisk& other) { return other.sync() == LogicalDisk::REBUILDING; });
    if (quiet && !busy && !rebuilds && model::survives(volume_.redundancy(), sound_) &&
        may_rejoin(member))
        record(member, LogicalDisk::REBUILDING, member.fault_reason());
}

/// Starts the copy of a member to its successor, or lets judge_copy() end it. Returns whether the
/// member must not be judged in this run.
bool LegJudge::judge_move(int index) {
    const LogicalDisk& member = leg_.members(index);
    decisions_.degraded = true;
    if (model::is_copying(member))
        return judge_copy(index);
    // The gates cannot go directly from one copy device to the next.
    const bool has_old_copy = std::ranges::any_of(member_gates(member), [this](const auto& uuid) {
        const auto gate = reach_.actual().dm.find(uuid);
        return gate != reach_.actual().dm.end() && stands_on_copy(gate->second);
    });
    if (model::is_release_settled(volume_) && sound_[static_cast<std::size_t>(index)] &&
        !has_old_copy && reach_.has_grown(volume_, member) && !reach_.passes_errors(member) &&
        may_rejoin(member.successor()))
        record(member.successor(), LogicalDisk::REBUILDING, member.successor().fault_reason());
    return false;
}

/// A copy device fails all writes after an error, so the gates above it then hold I/O whichever
/// side is at fault. Once the pass has ended, the successor has every acknowledged write even if
/// the member fails.
///
/// A leg that does not run records the end of the copy before it starts. A delayed request to
/// replace the member therefore cannot succeed after writes to one side only.
bool LegJudge::judge_copy(int index) {
    const LogicalDisk& member = leg_.members(index);
    const LogicalDisk& successor = member.successor();
    const DmDevice* device = find_copy_to(reach_.actual(), successor);
    const CopyStatus copy = device == nullptr ? CopyStatus() : device->copy;
    const bool is_usable = reach_.is_there(successor) && !reach_.is_incomplete(successor);
    const bool has_failed = copy.state == DNVME_COPY_FAILED;
    if (!reach_.runs(leg_) || member.sync() != LogicalDisk::IN_SYNC || is_failed(index)) {
        record(successor, LogicalDisk::STALE, LogicalDisk::FAULT_REASON_UNSPECIFIED);
        return false;
    }
    if (!is_usable || (has_failed && !copy.has_source_failed)) {
        record(successor, LogicalDisk::STALE, fault_reason_of(successor));
    } else if (copy.copied_sectors * model::kSector == gate_bytes(volume_, member) &&
               reach_.is_mirrored(leg_, member)) {
        record(successor, LogicalDisk::IN_SYNC, LogicalDisk::FAULT_REASON_UNSPECIFIED);
    } else if (has_failed && reach_.is_there(member) && survives_without(index)) {
        record(member, LogicalDisk::STALE, LogicalDisk::ERRORS);
        sound_[static_cast<std::size_t>(index)] = false;
    } else if (has_failed || !reach_.is_there(member)) {
        record(
            successor, LogicalDisk::STALE,
            reach_.is_there(member) ? LogicalDisk::ERRORS : LogicalDisk::FAULT_REASON_UNSPECIFIED);
    } else {
        return false;
    }
    decisions_.holds = true;
    return true;
}

v1::Leg* leg_of(v1::Volume& volume, const std::string& uuid) {
    auto& legs = *volume.mutable_legs();
    const auto leg =
        std::find_if(legs.begin(), legs.end(), [&](const auto& l) { return l.uuid() == uuid; });
    return leg == legs.end() ? nullptr : &*leg;
}

void record_successor(LogicalDisk& member, const RecordMember& change, std::int64_t now_unix_s) {
    LogicalDisk& successor = *member.mutable_successor();
    successor.set_sync(change.to);
    successor.set_fault_reason(change.fault_reason);
    successor.set_sync_since_unix_s(now_unix_s);
    if (change.to == LogicalDisk::IN_SYNC)
        model::end_move(member);
}

/// Whether some member is rebuilt completely, regardless of the bitmap.
bool is_rebuilding_all(const v1::Leg& leg) {
    return std::ranges::any_of(leg.members(), [](const LogicalDisk& member) {
        return member.sync() == LogicalDisk::REBUILDING && !member.bitmap_covers();
    });
}

bool has_shrunk(const DmDevice& device) {
    const auto space = member_space(device);
    return space && space->needed <= space->limit;
}

/// No member is dropped while a previous owner that was replaced by force may still serve reads
/// from it.
bool may_judge(const v1::Volume& volume) {
    return model::is_taken_over(volume) ||
           (volume.owner_change().released() && volume.unreleased().empty());
}

bool do_receipts_suffice(const v1::Volume& volume, const v1::Leg& leg) {
    std::vector<bool> members;
    for (const LogicalDisk& member : leg.members())
        members.push_back(model::is_fenced_off(volume, member));
    return model::is_enough(volume, leg, members);
}

/// Completes a forced owner change in which some node provides no receipts.
void judge_unreceipted(const v1::Volume& volume, const Reach& reach, const MemberHistory& history,
                       MemberDecisions& decisions) {
    for (const v1::Leg& leg : volume.legs()) {
        if (!do_receipts_suffice(volume, leg))
            continue;
        const std::chrono::milliseconds lease = model::lease_left(volume, leg);
        for (const LogicalDisk& member : leg.members()) {
            if (member.sync() != LogicalDisk::IN_SYNC || model::is_fenced_off(volume, member))
                continue;
            const bool may_come = history.online.contains(reach.topology().node_of(member));
            const auto left = may_come ? std::max(lease, timers::kReceiptTimeout) : lease;
            const std::string wait = fmt::format("{} {}", member.uuid(), volume.epoch());
            decisions.unreceipted.emplace(wait, left);
            if (left.count() == 0 || history.expired.contains(wait))
                decisions.records.push_back({.volume_uuid = volume.uuid(),
                                             .epoch = volume.epoch(),
                                             .leg_epoch = leg.epoch(),
                                             .leg_uuid = leg.uuid(),
                                             .member_uuid = member.uuid(),
                                             .from = member.sync(),
                                             .to = LogicalDisk::STALE,
                                             .fault_reason = LogicalDisk::ABSENT,
                                             .where = reach.where(member)});
        }
    }
}

/// The lease is waited out even with all receipts, because dm-thin answers reads of unmapped blocks
/// without I/O to any member.
void judge_leases(const v1::Volume& volume, const Reach& reach, const MemberHistory& history,
                  MemberDecisions& decisions) {
    const bool have_all_released = model::is_released(volume) && volume.unreleased().empty();
    if (have_all_released || !model::has_lease(volume) || !volume.has_owner_change() ||
        volume.owner_change().served_unix_ms() != 0)
        return;
    for (const v1::Leg& leg : volume.legs()) {
        if (reach.runs(leg) || !do_receipts_suffice(volume, leg))
            continue;
        const std::chrono::milliseconds left = model::lease_left(volume, leg);
        const std::string wait = fmt::format("{} {}", leg.uuid(), volume.epoch());
        decisions.leases.emplace(wait, left);
        if (left.count() != 0 && !history.expired.contains(wait))
            decisions.leased.insert(volume.uuid());
    }
}

/// Handles legs without redundancy and leg volumes, whose only member can never be dropped. Its
/// gate may have been failed for an owner change that was then reverted.
void judge_only_members(const v1::Volume& volume, const Reach& reach, const MemberHistory& history,
                        MemberDecisions& decisions) {
    for (const v1::Leg& leg : volume.legs()) {
        const LogicalDisk& member = leg.members(0);
        const bool is_kept = model::is_release_settled(volume) && !volume.fenced();
        if (!reach.has_gate(member, DNVME_STATE_HELD) &&
            !(is_kept && reach.has_gate(member, DNVME_STATE_DEAD)))
            continue;
        decisions.degraded = true;
        if (!reach.is_there(member))
            continue;
        decisions.holds = true;
        if (!history.released.contains(member.uuid()))
            decisions.release.insert(member.uuid());
    }
}

/// An origin is retried like an only member. No event reports that its connection is live again.
void judge_origin(const v1::Volume& volume, const Reach& reach, const MemberHistory& history,
                  MemberDecisions& decisions) {
    decisions.holds |= !reach.has_origin(volume) || reach.holds_origin(volume);
    if (reach.has_origin(volume) && reach.holds_origin(volume) &&
        !history.released.contains(volume.origin().uuid()))
        decisions.release.insert(volume.origin().uuid());
}

/// The times of the stale members decide which of them has the newest data (model/old_copies.h), so
/// they must keep their order when the clock is set back.
std::int64_t after_other_failures(const v1::Leg& leg, const LogicalDisk& member,
                                  std::int64_t now_unix_s) {
    std::int64_t latest = 0;
    for (const LogicalDisk& other : leg.members()) {
        if (&other != &member && other.sync() == LogicalDisk::STALE)
            latest = std::max(latest, other.sync_since_unix_s());
    }
    return member.sync() == LogicalDisk::STALE && latest > now_unix_s ? latest + 1 : now_unix_s;
}

}  // namespace

MemberDecisions decide_members(const model::Cluster& cluster, const std::string& node,
                               const Reach& reach, const MemberHistory& history) {
    MemberDecisions decisions;
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        if (volume.deleting() || !reach.topology().has_legs_on(volume, node) ||
            model::is_invalid(reach.topology(), volume))
            continue;
        const bool has_raid = model::has_raid(volume.redundancy());
        if (!has_raid)
            judge_only_members(volume, reach, history, decisions);
        if (volume.has_origin())
            judge_origin(volume, reach, history, decisions);
        judge_leases(volume, reach, history, decisions);
        const bool is_releasing = !model::is_release_settled(volume);
        if (!is_releasing && !may_judge(volume)) {
            judge_unreceipted(volume, reach, history, decisions);
            continue;
        }
        for (const v1::Leg& leg : volume.legs()) {
            if (!leg.formatted() || (is_releasing && !reach.runs(leg)))
                continue;
            if (has_raid || model::is_moving(leg))
                LegJudge(volume, leg, reach, history, decisions).judge();
        }
    }
    return decisions;
}

MemberSigns member_signs(const KernelState& actual) {
    MemberSigns signs;
    for (const auto& [uuid, device] : actual.dm) {
        const bool is_whole =
            device.raid && device.raid->idle &&
            device.raid->letters.find_first_not_of(RaidHealth::kInSync) == std::string::npos;
        if (device.raid && !is_whole)
            signs[uuid] = device.raid->letters + (device.raid->idle ? " idle" : "");
        else if (device.leg != 0 && device.leg != DNVME_STATE_LIVE)
            signs[uuid] = device.leg;
        else if (device.copy.state != 0)
            signs[uuid] = device.copy.state;
        else if (device.is_exhausted)
            signs[uuid] = "exhausted";
        else if (device.is_low)
            signs[uuid] = "low";
        else if (balloon_state(device) != 0)
            signs[uuid] = balloon_state(device);
        else if (!device.counters.empty() && has_shrunk(device))
            signs[uuid] = "shrunk";
        else if (!preallocation_steps(actual, device).empty())
            signs[uuid] = device.preallocation;
    }
    return signs;
}

bool may_record(const v1::Volume& volume, const RecordMember& change) {
    if (volume.epoch() != change.epoch)
        return false;
    for (const v1::Leg& leg : volume.legs()) {
        if (leg.uuid() != change.leg_uuid)
            continue;
        if (leg.epoch() != change.leg_epoch)
            return false;
        bool found = false;
        std::vector<bool> rest;
        for (const LogicalDisk& member : leg.members()) {
            if (member.has_successor() && member.successor().uuid() == change.member_uuid)
                return member.successor().sync() == change.from &&
                       (change.to == LogicalDisk::STALE || member.sync() == LogicalDisk::IN_SYNC);
            const bool self = member.uuid() == change.member_uuid;
            found |= self && member.sync() == change.from;
            rest.push_back(!self && member.sync() == LogicalDisk::IN_SYNC);
        }
        return found &&
               (change.from != LogicalDisk::IN_SYNC || model::survives(volume.redundancy(), rest));
    }
    return false;
}

void record_member(v1::Volume& volume, const RecordMember& change, std::int64_t now_unix_s) {
    v1::Leg& leg = *leg_of(volume, change.leg_uuid);
    for (LogicalDisk& member : *leg.mutable_members()) {
        if (member.has_successor() && member.successor().uuid() == change.member_uuid) {
            record_successor(member, change, now_unix_s);
            continue;
        }
        if (member.uuid() != change.member_uuid)
            continue;
        if (change.from == change.to) {  // the time of the failure still orders the old copies
            member.set_fault_reason(change.fault_reason);
            member.set_bitmap_covers((member.bitmap_covers() || change.is_marked) &&
                                     !change.is_outdated);
            continue;
        }
        // The bitmap does not mark unreadable sectors, and only a rewrite repairs them.
        member.set_bitmap_covers(
            change.to != LogicalDisk::IN_SYNC && change.fault_reason != LogicalDisk::ERRORS &&
            !model::trusts_parity(volume) && !change.interrupts_resync && !change.is_outdated &&
            (member.bitmap_covers() || change.from == LogicalDisk::IN_SYNC));
        member.set_sync(change.to);
        member.set_fault_reason(change.fault_reason);
        member.set_partial(change.to != LogicalDisk::IN_SYNC &&
                           (member.partial() || change.to == LogicalDisk::REBUILDING));
        if (change.to == LogicalDisk::STALE)
            model::end_move_of_stale(member);
        member.set_sync_since_unix_s(after_other_failures(leg, member, now_unix_s));
    }
    // dm-raid erases the bitmap when it loads the table for a full rebuild, which may be pending.
    if (is_rebuilding_all(leg))
        model::forget_bitmaps(leg);
}

model::Cluster with_records(model::Cluster cluster, const std::vector<RecordMember>& records,
                            std::int64_t now_unix_s) {
    for (const RecordMember& change : records) {
        for (auto& [name, volume] : cluster.volumes) {
            if (model::leg_set_of(volume) == change.volume_uuid && may_record(volume, change))
                record_member(volume, change, now_unix_s);
        }
    }
    return cluster;
}

}  // namespace dnvme::plan
