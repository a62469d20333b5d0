// SPDX-License-Identifier: Apache-2.0
#include "fill.h"

#include <algorithm>
#include <limits>
#include <map>
#include <set>

#include <fmt/format.h>

#include "base/unix_time.h"
#include "model/places.h"
#include "plan/fill_node.h"
#include "rebuilds.h"

namespace dnvme::daemon {

namespace {

std::string describe(const model::Cluster& cluster, const plan::MemberMove& move) {
    return fmt::format("member {}.{} of volume {} goes to disk {} of node {}, from disk {}",
                       move.number.leg, move.number.member, move.volume, move.to,
                       cluster.disks.at(move.to).node(), move.from);
}

Status carry_out(const model::Cluster& cluster, const plan::MemberMove& move, Step& step) {
    v1::LogicalDisk& member =
        *step.volume.mutable_legs(move.number.leg)->mutable_members(move.number.member);
    const std::string node = model::Places(cluster).node_of(step.volume, 0);
    member = plan::new_member(cluster.disks.at(move.to), move.offset_bytes, member.size_bytes(),
                              unix_now());
    step.words.push_back(describe(cluster, move));
    return model::settle(cluster, step.volume, node);
}

/// Counts each in at once: the next one finds its ports taken.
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

/// Whether @p node would get something if the disks of all others were there.
bool waits_for_others(const model::Cluster& cluster, const store::Statuses& statuses,
                      const std::string& node) {
    std::set<std::string> own = unusable_disks(cluster, statuses);
    std::erase_if(own, [&](const auto& disk) { return cluster.disks.at(disk).node() != node; });
    const auto moves = plan::fill_node(cluster, node, own, 1);
    return moves && !moves->empty();
}

}  // namespace

Filling fill_nodes(const model::Cluster& recorded, const store::Statuses& statuses) {
    Filling filling;
    model::Cluster cluster = recorded;
    for (const auto& [name, node] : recorded.nodes) {
        if (node.fill_since_unix_s() == 0 || !statuses.online.contains(name)) {
            continue;
        }
        const int rebuilds = count_rebuilds(cluster, statuses);
        if (rebuilds >= kMostRebuilds) {
            break;
        }
        auto moves = plan::fill_node(cluster, name, unusable_disks(cluster, statuses),
                                     static_cast<std::uint32_t>(kMostRebuilds - rebuilds));
        if (!moves) {
            continue;
        }
        // What is being rebuilt may be what has to move next.
        if (moves->empty() && !is_rebuild_due(cluster) &&
            !waits_for_others(cluster, statuses, name)) {
            v1::Node filled = node;
            end_fill(filled);
            filling.done.push_back(std::move(filled));
        }
        // Nobody would rebuild it.
        const model::Places places(recorded);
        std::erase_if(*moves, [&](const plan::MemberMove& move) {
            return !statuses.online.contains(places.node_of(recorded.volumes.at(move.volume)));
        });
        // One node at a time: a volume is written once.
        filling.steps = steps_of(cluster, *moves);
        if (!filling.steps.empty()) {
            break;
        }
    }
    return filling;
}

void end_fill(v1::Node& node) {
    node.clear_fill_since_unix_s();
    node.clear_fill_members();
}

Result<std::vector<std::string>> moves_to(const model::Cluster& cluster,
                                          const store::Statuses& statuses,
                                          const std::string& node) {
    const auto moves = plan::fill_node(cluster, node, unusable_disks(cluster, statuses),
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
