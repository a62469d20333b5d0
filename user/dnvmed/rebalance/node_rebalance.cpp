// SPDX-License-Identifier: Apache-2.0
#include "rebalance/node_rebalance.h"

#include <algorithm>
#include <limits>
#include <map>
#include <set>

#include <fmt/format.h>

#include "base/unix_time.h"
#include "model/topology.h"
#include "rebalance/rebuilds.h"
#include "scheduler/rebalance_node.h"

namespace dnvme::daemon {

namespace {

std::string describe(const model::Cluster& cluster, const plan::MemberMove& move) {
    return fmt::format("member {}.{} of volume {} moves to disk {} of node {}, from disk {}",
                       move.number.leg, move.number.member, move.volume, move.to,
                       cluster.disks.at(move.to).node(), move.from);
}

Status carry_out(const model::Cluster& cluster, const plan::MemberMove& move, Step& step) {
    const v1::LogicalDisk& old = step.volume.legs(move.number.leg).members(move.number.member);
    const std::string node = model::Topology(cluster).node_of(step.volume, 0);
    plan::move_member(step.volume, move.number,
                      plan::new_member(old, cluster.disks.at(move.to), move.offset_bytes,
                                       old.size_bytes(), unix_now()));
    step.words.push_back(describe(cluster, move));
    model::settle(cluster, step.volume, node);
    return {};
}

/// Applies each move to @p cluster at once, so that the next one sees its ports as taken.
std::vector<Step> steps_of(model::Cluster& cluster, const std::vector<plan::MemberMove>& moves) {
    std::map<std::string, Step> steps;
    for (const plan::MemberMove& move : moves) {
        Step step = steps[move.volume];
        step.volume = cluster.volumes.at(move.volume);
        step.rebuilds = true;
        if (carry_out(cluster, move, step)) {
            cluster.volumes.at(move.volume) = step.volume;
            steps[move.volume] = std::move(step);
        }
    }
    std::vector<Step> found;
    for (auto& [volume, step] : steps) {
        if (!step.words.empty()) {
            found.push_back(std::move(step));
        }
    }
    return found;
}

/// Whether a member would move to @p node if the disks of all other nodes were usable.
bool waits_for_others(const model::Cluster& cluster, const store::Statuses& statuses,
                      const std::string& node) {
    std::set<std::string> own = unusable_disks(cluster, statuses);
    std::erase_if(own, [&](const auto& disk) { return cluster.disks.at(disk).node() != node; });
    const auto moves = plan::rebalance_node(cluster, node, own, 1);
    return moves && !moves->empty();
}

}  // namespace

Rebalancing rebalance_nodes(const model::Cluster& recorded, const store::Statuses& statuses) {
    Rebalancing filling;
    model::Cluster cluster = recorded;
    for (const auto& [name, node] : recorded.nodes) {
        if (node.rebalance_since_unix_s() == 0 || !statuses.online.contains(name)) {
            continue;
        }
        const int rebuilds = count_rebuilds(cluster, statuses);
        if (rebuilds >= kMostRebuilds) {
            break;
        }
        auto moves = plan::rebalance_node(cluster, name, unusable_disks(cluster, statuses),
                                          static_cast<std::uint32_t>(kMostRebuilds - rebuilds));
        if (!moves) {
            continue;
        }
        // A member that is being rebuilt may be the next one to move.
        if (moves->empty() && !is_rebuild_due(cluster) &&
            !waits_for_others(cluster, statuses, name)) {
            v1::Node filled = node;
            end_rebalance(filled);
            filling.done.push_back(std::move(filled));
        }
        // Skip volumes whose owner is offline, because the owner runs the rebuild.
        const model::Topology topology(recorded);
        std::erase_if(*moves, [&](const plan::MemberMove& move) {
            return !statuses.online.contains(topology.node_of(recorded.volumes.at(move.volume)));
        });
        // Handle one node per round, so that each volume is written only once.
        filling.steps = steps_of(cluster, *moves);
        if (!filling.steps.empty()) {
            break;
        }
    }
    return filling;
}

void end_rebalance(v1::Node& node) {
    node.clear_rebalance_since_unix_s();
    node.clear_rebalance_members();
}

Result<std::vector<std::string>> moves_to(const model::Cluster& cluster,
                                          const store::Statuses& statuses,
                                          const std::string& node) {
    const auto moves = plan::rebalance_node(cluster, node, unusable_disks(cluster, statuses),
                                            std::numeric_limits<std::uint32_t>::max());
    if (!moves) {
        return pass(moves.error());
    }
    std::vector<std::string> words;
    std::ranges::transform(*moves, std::back_inserter(words),
                           [&](const auto& move) { return describe(cluster, move); });
    return words;
}

}  // namespace dnvme::daemon
