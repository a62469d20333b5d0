// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "plan/policy/members.h"
#include "sys/backend/kernel_part.h"

namespace dnvme::daemon {

/// A monotonic clock.
using Clock = std::function<std::chrono::steady_clock::time_point()>;

/// Tracks across runs how long each member has been in its current condition. The state is kept in
/// memory only. A restart of the daemon restarts all timers, which delays decisions but is safe.
class MemberWatch {
  public:
    /// @p timeout is how long a stopped leg waits for a member that it could start without. @p
    /// longest_pause limits the rebuild backoff of a flapping member.
    MemberWatch(std::chrono::milliseconds timeout, std::chrono::milliseconds longest_pause,
                Clock clock)
        : timeout_(timeout), longest_pause_(longest_pause), clock_(std::move(clock)) {}

    [[nodiscard]] plan::MemberHistory history() const;
    /// Updates the timers from the decisions of a run, before they are applied.
    void note(const plan::MemberDecisions& decisions);
    /// The time until the first timer expires that was still running at @p judged. Returns 0 if
    /// that timer has expired since, and nullopt if there is no such timer.
    [[nodiscard]] std::optional<std::chrono::milliseconds> due(
        std::chrono::steady_clock::time_point judged) const;
    /// Updates the lease timers. Call this after every probe of the gates. @p part is set
    /// if only that was probed.
    void note_leases(const plan::KernelState& actual,
                     const std::optional<sys::KernelPart>& part = std::nullopt);
    /// The dm uuids of the gates whose lease has been expired for at least kLapse.
    [[nodiscard]] std::set<std::string> lapsed() const { return older(expired_, kLapse); }
    /// The uuids of the members that only a fencing delay keeps from being marked stale.
    [[nodiscard]] std::set<std::string> spared() const;
    /// Notes that the node status now reports the members in @p spared. A fencing delay starts at
    /// the first report, because the leader cannot act earlier, and the run that found the member
    /// may block in a connect.
    void note_reported(const std::set<std::string>& spared);

    /// Grace period for an expired lease. After each table load, a gate has no lease until the
    /// members have answered.
    static constexpr std::chrono::milliseconds kLapse{10000};
    /// A gate that holds I/O again within this time after a release has not recovered.
    static constexpr std::chrono::milliseconds kReleased{10000};
    /// The time allowed for dm-raid to write its metadata at the end of a rebuild.
    static constexpr std::chrono::milliseconds kSynced{1000};
    /// The first rebuild backoff. Host I/O waits for a rebuilding member as for any other. So a
    /// member that is lost in two consecutive rebuilds is not retried for this time, which doubles
    /// with each further loss.
    static constexpr std::chrono::milliseconds kFirstPause{30000};
    /// How long the backoff is remembered after the last pause. The member may have been deleted by
    /// then.
    static constexpr std::chrono::hours kFlapsCount{24};

  private:
    using Times = std::map<std::string, std::chrono::steady_clock::time_point>;
    struct FencingDelay {
        std::optional<std::chrono::steady_clock::time_point> reported;
        std::chrono::milliseconds length{};
    };

    /// The backoff state of a member that was lost during a rebuild. Kept until it is in sync.
    struct Flaps {
        std::chrono::steady_clock::time_point until;  ///< end of the pause
        std::chrono::milliseconds next_pause{};
        bool is_tried = true;  ///< retried since the last loss; keeps a loss from counting twice
    };

    void note_record(const plan::RecordMember& record);
    /// Makes @p since contain exactly the keys in @p now. New keys get the current time.
    void follow(Times& since, const std::set<std::string>& now) const;
    [[nodiscard]] std::set<std::string> older(const Times& since,
                                              std::chrono::milliseconds than) const;
    [[nodiscard]] std::set<std::string> outwaited() const;

    const std::chrono::milliseconds timeout_;
    const std::chrono::milliseconds longest_pause_;
    const Clock clock_;
    Times absent_;
    std::map<std::string, FencingDelay> fencing_delays_;
    std::map<std::string, Flaps> flaps_;
    Times synced_;
    Times unreceipted_;  ///< latest time at which the lease ends
    Times released_;     ///< time of the last release
    Times expired_;      ///< by dm uuid of the gate
};

}  // namespace dnvme::daemon
