// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "model/cluster.h"
#include "plan/action.h"
#include "plan/reach.h"

/// Who of a leg's members is in sync. Pure.
///
/// A member that a write has missed is first recorded stale, and only then is the write
/// acknowledged (L2): member gates hold what came back with an error, decide_members() says whether
/// the leg can go on without that member, and after its record is written the plan fails what the
/// gates hold. The last member of a leg never becomes stale: its gates go on holding. An owner that
/// is to let go does the same: it has to have its writes done first.
///
/// After a handover that was forced, the new owner does without members whose receipts nobody can
/// give, if the others have theirs and are enough. It records them stale when the lease of the
/// owner before has run out, since that one may still have read from them until then (L5): a
/// receipt says so, or the lease is waited for. So it is before the volume is served with all of
/// them.
namespace dnvme::plan {

/// How long the next owner waits for the receipt of a node that is online, though the others would
/// do: it may have a hundred gates to fence, and its copies are worth as much as any.
inline constexpr std::chrono::milliseconds kReceiptPatience{10000};

/// How long an owner outside the model::WinningSide waits before it does without a member in there
/// whose node is online: the leader may give the volume to that side meanwhile.
inline constexpr std::chrono::milliseconds kHeadStart{15000};

/// The same of an owner from which no host and no node is heard any more, for any member elsewhere:
/// it may be the one that has lost the network.
inline constexpr std::chrono::milliseconds kHeadStartOfOthers{30000};

/// How long the winning side waits for a member elsewhere, at most, before it starts a leg that it
/// got by force: as a rule it got it because the two are apart.
inline constexpr std::chrono::milliseconds kPatienceOfWinner{5000};

/// What the agent knows of members from earlier runs. By uuid of the member.
struct MemberHistory {
    /// Their legs wait for them, and have for longer than the patience of the settings.
    std::set<std::string> given_up;
    /// Their gates were released a short while ago.
    std::set<std::string> released;
    /// Were in sync in the run before already: what dm-raid wrote last is on stable media.
    std::set<std::string> synced;
    /// Of `unreceipted` and `leases` below, those whose time is over.
    std::set<std::string> expired;
    /// As `given_up`, for kPatienceOfWinner.
    std::set<std::string> late{};
    /// Have had their head start.
    std::set<std::string> outwaited{};
    /// Were lost in one rebuild after the other, and are not to be taken back yet.
    std::set<std::string> flapping{};
    /// Names of the nodes whose daemons run now.
    std::set<std::string> online{};
    /// Those that are stale for their errors since then or longer have rested: as
    /// v1::LogicalDisk's times.
    std::int64_t rested_unix_s = 0;
};

/// By uuid of the member, but for the records.
struct MemberDecisions {
    std::vector<RecordMember> records;
    /// Have answered with an error, and are there: what is held, or has failed, is sent once more.
    std::set<std::string> release;
    /// Their legs wait for them; others would do after a while.
    std::set<std::string> absent;
    /// Would be stale by now, but for their head start, which is so long.
    std::map<std::string, std::chrono::milliseconds> head_starts;
    /// Are in sync, and not recorded so yet.
    std::set<std::string> synced;
    /// "<member uuid> <epoch of the volume>". Have no receipt, and are not waited for once the
    /// lease of the owner before has run out: it cannot be renewed any more, since another member
    /// of their leg has its receipt. With how much of it may be left.
    std::map<std::string, std::chrono::milliseconds> unreceipted;
    /// The same by "<leg uuid> <epoch of the volume>", of each leg of which an owner before has not
    /// let go and that has enough receipts.
    std::map<std::string, std::chrono::milliseconds> leases;
    /// Uuids of the volumes of which one may still run: they are not to be served yet.
    std::set<std::string> leased;
    /// A gate holds, and its member was there and could not be done without.
    bool holds = false;
    /// Some leg is without a member, which is not there, or is not in sync.
    bool degraded = false;

    /// Something is to be looked at again soon.
    [[nodiscard]] bool pending() const {
        return holds || !release.empty() || !absent.empty() || !head_starts.empty() ||
               !synced.empty() || !unreceipted.empty() || !leased.empty();
    }
};

/// Of the volumes whose legs are those of @p node.
MemberDecisions decide_members(const model::Cluster& cluster, const std::string& node,
                               const Reach& reach, const MemberHistory& history);

/// Where gates and arrays show that not all is well with their members, by dm uuid; and which thin
/// pools run full.
using MemberSigns = std::map<std::string, std::string>;
MemberSigns member_signs(const KernelState& actual);

/// Whether the record may be made: the owner and the member still are what they were, and on the
/// way to stale the leg has all its data on members that are in-sync.
bool may_record(const v1::Volume& volume, const RecordMember& change);
/// The record as it is then: a successor that is in-sync is the only member. Precondition:
/// may_record().
void record_member(v1::Volume& volume, const RecordMember& change, std::int64_t now_unix_s);
/// @p cluster with these records. Of those that may not be made, none.
model::Cluster with_records(model::Cluster cluster, const std::vector<RecordMember>& records,
                            std::int64_t now_unix_s);

}  // namespace dnvme::plan
