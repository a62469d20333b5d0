// SPDX-License-Identifier: Apache-2.0
#include "plan/policy/leg_activation.h"

#include <algorithm>

#include <fmt/format.h>
#include <linux/nvme-mpath-ext.h>

#include "model/controllers.h"
#include "model/multi_active.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "model/parity.h"
#include "model/redundancy.h"
#include "model/tie_breaker.h"
#include "model/topology.h"
#include "plan/layers/gate/gate.h"
#include "plan/policy/reach.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

/// The daemon delays this answer for a while, and a head stays on the path that returns it.
constexpr ActivationAnswer kInProgress{.status = NVME_MPATH_EXT_SC_IN_PROGRESS,
                                       .state = NVME_MPATH_EXT_STATE_ACTIVATING,
                                       .retry_100ms = 1};

class LegDecision {
  public:
    LegDecision(const ActivationCommand& command, const model::Topology& topology,
                const v1::Volume& top, const v1::LogicalDisk& member, const Readiness& readiness)
        : command_(command),
          topology_(topology),
          top_(top),
          member_(member),
          leg_(*topology.leg(member)),
          readiness_(readiness) {}

    /// @p requester is the name of the requesting node.
    [[nodiscard]] Verdict decide(const std::string& requester) const {
        if (requester.empty() || !topology_.has_legs_on(top_, requester))
            return {{.status = final(NVME_MPATH_EXT_SC_REFUSED)}};
        ActivationAnswer answer = current_answer();
        if (command_.action == NVME_MPATH_EXT_QUERY)
            return {{.state = answer.state, .epoch = answer.epoch}};
        if (answer.state != NVME_MPATH_EXT_STATE_STANDBY)
            return {answer};
        if (readiness_.busy.contains(leg_.uuid()))
            return {kInProgress};
        const auto number = own_controller();
        if (!number || !has_lost_the_owner() || !may_move_to(*number) ||
            stays_with_winner(requester))
            return {answer};
        return {kInProgress, {moved(*number, requester)}};
    }

  private:
    [[nodiscard]] ActivationAnswer current_answer() const {
        if (topology_.node_of(leg_) != readiness_.node)
            return {.status = final(NVME_MPATH_EXT_SC_REFUSED),
                    .state = NVME_MPATH_EXT_STATE_STANDBY};
        if (!serves())
            return kInProgress;
        return {.state = NVME_MPATH_EXT_STATE_ACTIVE, .epoch = leg_.epoch()};
    }
    /// Ignores other failures of the leg, such as a full pool.
    [[nodiscard]] bool serves() const {
        if (readiness_.kernel == nullptr || live_frontend(leg_, *readiness_.kernel) == nullptr)
            return false;
        const DmDevice* gate = kGateKind.find(*readiness_.kernel, member_.uuid());
        return gate != nullptr && !dm_devices_below(*gate).empty();
    }
    [[nodiscard]] std::optional<std::uint32_t> own_controller() const {
        for (std::uint32_t number = 0; model::has_controller(leg_, number); number++) {
            if (topology_.node_of(leg_, number) == readiness_.node)
                return number;
        }
        return std::nullopt;
    }
    /// Whether the requester has lost the leg's current owner and still needs the leg.
    [[nodiscard]] bool has_lost_the_owner() const {
        return command_.epoch == leg_.epoch() && command_.flags != NVME_MPATH_EXT_PLANNED &&
               model::is_release_settled(top_) && !top_.fenced() && !top_.deleting();
    }
    /// Only a switchover is allowed here. The leader decides every change that excludes a node.
    [[nodiscard]] bool may_move_to(std::uint32_t number) const {
        const auto is_at_hand = [this](const v1::LogicalDisk& member) {
            return member.sync() != v1::LogicalDisk::IN_SYNC ||
                   readiness_.online.contains(topology_.node_of(member));
        };
        return model::is_ready_as_leg(leg_) &&
               readiness_.online.contains(topology_.node_of(leg_)) &&
               std::ranges::all_of(leg_.legs(0).members(), is_at_hand) &&
               !topology_.is_evacuating(readiness_.node) && model::may_change_owner(leg_, number) &&
               model::outlives_its_owner(leg_) &&
               model::may_move_again(leg_, readiness_.now_unix_ms);
    }
    /// A node that has lost contact with the winning side of the tie-breaker takes no leg from it.
    /// The leader moves the volume instead.
    [[nodiscard]] bool stays_with_winner(const std::string& requester) const {
        const model::TieBreaker winner(topology_, leg_);
        return winner.has(topology_.node_of(leg_)) && !winner.has(readiness_.node) &&
               !winner.has(requester);
    }
    /// Records the change as an automatic move, which the leader reverts if the leg is not served.
    [[nodiscard]] v1::Volume moved(std::uint32_t number, const std::string& requester) const {
        v1::Volume leg = leg_;
        model::change_owner(leg, number);
        const model::TieBreaker winner(topology_, leg_);
        if (winner.is_entered_at(readiness_.node, [](const auto&) { return true; }))
            model::force_owner_change(leg);
        leg.mutable_owner_change()->set_reason(fmt::format("node {} has lost its path to node {}",
                                                           requester, topology_.node_of(leg_)));
        model::note_own_move(leg, readiness_.now_unix_ms);
        model::record_decision(leg, readiness_.now_unix_ms);
        return leg;
    }

    const ActivationCommand& command_;
    const model::Topology& topology_;
    const v1::Volume& top_;
    const v1::LogicalDisk& member_;
    const v1::Volume& leg_;
    const Readiness& readiness_;
};

/// The name of the node with this NQN; empty if there is none.
std::string node_with(const model::Cluster& cluster, const std::string& nqn) {
    const auto node = std::ranges::find_if(cluster.nodes, [&](const auto& entry) {
        return model::node_nqn(entry.second.uuid()) == nqn;
    });
    return node == cluster.nodes.end() ? "" : node->first;
}

}  // namespace

std::optional<Verdict> decide_for_leg(const ActivationCommand& command,
                                      const model::Cluster& cluster, const Readiness& readiness) {
    const model::Topology topology(cluster);
    const std::string uuid = model::uuid_in_nqn(command.subsystem_nqn).value_or("");
    for (const auto& [name, top] : cluster.volumes) {
        for (const v1::Leg& above : top.legs()) {
            if (topology.below(above) != nullptr && model::path_uuid(above, readiness.node) == uuid)
                return LegDecision(command, topology, top, above.members(0), readiness)
                    .decide(node_with(cluster, command.host_nqn));
        }
    }
    return std::nullopt;
}

}  // namespace dnvme::plan
