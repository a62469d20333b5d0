// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "plan/members.h"

namespace dnvme::daemon {

/// Time that only goes forward.
using Clock = std::function<std::chrono::steady_clock::time_point()>;

/// Remembers from run to run since when something is so with members. What it forgets when the
/// daemon ends costs time only: whatever must have lasted for some time has to last anew.
class MemberWatch {
  public:
    /// @p patience: how long a leg that does not run waits for a member that others could replace.
    /// @p longest_pause: of a member that flaps.
    MemberWatch(std::chrono::milliseconds patience, std::chrono::milliseconds longest_pause,
                Clock clock)
        : patience_(patience), longest_pause_(longest_pause), clock_(std::move(clock)) {}

    [[nodiscard]] plan::MemberHistory history() const;
    /// What a run has found and is about to do.
    void note(const plan::MemberDecisions& decisions);
    /// After how long the first thing that did not count yet at @p judged will have lasted for long
    /// enough; 0 if it has meanwhile, nothing if there is nothing to come.
    [[nodiscard]] std::optional<std::chrono::milliseconds> due(
        std::chrono::steady_clock::time_point judged) const;
    /// Whenever gates have been looked at.
    void note_leases(const plan::KernelState& actual);
    /// Dm uuids of the gates that have been without their lease for kLapse.
    [[nodiscard]] std::set<std::string> lapsed() const { return older(expired_, kLapse); }
    /// Uuids of the members that would be stale by now, but for their head start.
    [[nodiscard]] std::set<std::string> spared() const;
    /// The status of this node tells of these spared members. Their head start counts from the
    /// first time: the leader cannot act before, and the run that found them may wait in a connect.
    void note_told(const std::set<std::string>& spared);

    /// Each new table of a gate is without its lease for a moment, until the members have answered.
    static constexpr std::chrono::milliseconds kLapse{10000};
    /// Gates that hold again within this time after they were released have not got over it.
    static constexpr std::chrono::milliseconds kReleased{10000};
    /// What dm-raid writes when it is through with a rebuild is written by then.
    static constexpr std::chrono::milliseconds kSynced{1000};
    /// Hosts wait for a member that is being rebuilt as for any other. So one that is lost in two
    /// rebuilds in a row is left alone for so long, and for twice as long after each further one.
    static constexpr std::chrono::milliseconds kFirstPause{30000};
    /// For so long after the last pause. The member may have been deleted by then.
    static constexpr std::chrono::hours kFlapsCount{24};

  private:
    using Times = std::map<std::string, std::chrono::steady_clock::time_point>;
    struct HeadStart {
        std::optional<std::chrono::steady_clock::time_point> told;
        std::chrono::milliseconds length{};
    };

    /// Of a member that was lost in a rebuild, until it is in sync.
    struct Flaps {
        std::chrono::steady_clock::time_point until;  ///< the end of its pause
        std::chrono::milliseconds next_pause{};
        bool is_tried = true;  ///< since its last loss, whose record may be asked for many times
    };

    void note_record(const plan::RecordMember& record);
    /// Keeps the times of those that are in @p now, and begins those of the others.
    void follow(Times& since, const std::set<std::string>& now) const;
    [[nodiscard]] std::set<std::string> older(const Times& since,
                                              std::chrono::milliseconds than) const;
    [[nodiscard]] std::set<std::string> outwaited() const;

    const std::chrono::milliseconds patience_;
    const std::chrono::milliseconds longest_pause_;
    const Clock clock_;
    Times absent_;
    std::map<std::string, HeadStart> head_starts_;
    std::map<std::string, Flaps> flaps_;
    Times synced_;
    Times unreceipted_;  ///< when the lease is over, at the latest
    Times released_;     ///< the last time
    Times expired_;      ///< by dm uuid of the gate
};

}  // namespace dnvme::daemon
