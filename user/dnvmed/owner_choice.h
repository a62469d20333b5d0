// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "model/cluster.h"
#include "plan/activation.h"
#include "store/statuses.h"

namespace dnvme::daemon {

/// Which volumes are to have another owner though the node of the present one is well. Pure, but
/// that it remembers what it saw.
///
/// A host that has lost only its way to the owner would wait for ever. So a volume goes to a
/// standby to which strictly more hosts are connected than to its owner, once that has lasted.
/// Hosts are told apart by their addresses, and a tie changes nothing. Sockets do not tell a host
/// that cannot reach the owner from one that was never told to connect to it: when the owner has
/// just lost somebody that is believed soon, else much later.
///
/// A volume that the leader took from its owner goes back there, if that is wanted: by everybody,
/// or by a volume that prefers the site. Only a leg leaves that for a home elsewhere.
///
/// An owner outside the model::WinningSide that does not reach the members in there loses the
/// volume to that side, if it could go on alone and some host reaches it: see plan::kHeadStart. So
/// does one that waits for a disk of its own node, to any standby that some host reaches, and one
/// of several fronts is shut then: see stuck_owner.h. And so does one that reaches no member
/// elsewhere, and cannot do without them or is heard by nobody: see plan::kHeadStartOfOthers.
///
/// A new owner that does not come to serve a volume loses it, too; and so does that of a leg which
/// none of those reaches who serve hosts with it.
class OwnerChoice {
  public:
    using Time = std::chrono::steady_clock::time_point;
    /// A stock host connects anew after ten seconds, and what the nodes say is up to ten old.
    static constexpr std::chrono::seconds kLost{30};
    /// How long a leg must have been reached until it is forgotten that it was not. A connection
    /// that carries no block is live for one I/O time-out, 30 s by default, between its breaks.
    static constexpr std::chrono::seconds kMended{90};
    /// For whoever connects a host by hand, to one controller after the other.
    static constexpr std::chrono::seconds kNeverThere{300};
    /// How long the first owner must have been well to get a volume back that prefers its site.
    static constexpr std::chrono::seconds kPreferred{60};
    /// How long an owner must have been unable to go on before the volume is taken from it by
    /// force: a node that has died is offline by then, and a member that fails is recorded stale.
    static constexpr std::chrono::seconds kStuck{5};
    /// The same for one that is cut off. Where the network is gone for all, each node has given up
    /// its hosts by then, and has said so.
    static constexpr std::chrono::seconds kCutOff{15};

    /// @p failback: how long the first owner must have been well before it gets the volume back; 0:
    /// it does not, but for a preferred site. @p patience: see plan::time_to_serve().
    explicit OwnerChoice(std::chrono::seconds failback, std::chrono::milliseconds patience = {})
        : failback_(failback), patience_(patience) {}

    /// The volumes that are to move now, as they are to be recorded, by compare-and-swap. To be
    /// asked again and again. @p now_unix_ms: as the times of v1::Handover.
    std::vector<v1::Volume> moves(const model::Cluster& cluster, const store::Statuses& statuses,
                                  Time now, std::int64_t now_unix_ms);
    /// For who was not asked for a while.
    void forget() { views_.clear(); }

    /// That nobody above a leg reaches it.
    struct Missed {
        bool is_so = false;
        Time last{};              ///< when it was so
        Time::duration in_all{};  ///< since the leg was last reached for kMended

        void note(bool is_so_now, Time now);
    };
    /// Of one volume, under one epoch.
    struct View {
        std::uint64_t epoch = 0;
        Time since{};                         ///< when its owner could first have served
        std::set<std::string> at_owner{};     ///< hosts that were connected to it last
        std::map<std::uint32_t, Time> due{};  ///< by controller that more hosts have reached
        std::optional<Time> home_fit{};       ///< since when the first owner is as good as this one
        std::optional<Time> stuck{};          ///< since when another one could go on instead
        Missed missed{};
    };

  private:
    std::chrono::seconds failback_;
    std::chrono::milliseconds patience_;
    std::map<std::string, View> views_;  ///< by uuid of the volume
};

}  // namespace dnvme::daemon
