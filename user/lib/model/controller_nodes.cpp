// SPDX-License-Identifier: Apache-2.0
#include "model/controller_nodes.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/controllers.h"
#include "model/frontends.h"
#include "model/leg_sets.h"
#include "model/redundancy.h"
#include "model/topology.h"

namespace dnvme::model {
namespace {

/// A node's number of owners and controllers among a set of volumes.
struct Duties {
    int owners = 0;
    int controllers = 0;

    auto operator<=>(const Duties&) const = default;
};

bool is_drained(const Cluster& cluster, const std::string& node) {
    const auto record = cluster.nodes.find(node);
    return record != cluster.nodes.end() &&
           record->second.evacuation().kind() == v1::Evacuation::DRAIN;
}

/// The order of the nodes for the next controller of one volume.
class Ranking {
  public:
    Ranking(const Cluster& cluster, const v1::Volume& volume);

    /// Marks @p node as having a controller of the volume. Its site and rack count as used unless
    /// the node is drained.
    void take(const std::string& node);
    /// The nodes that accept new controllers and have none of this volume, the best first.
    [[nodiscard]] std::vector<std::string> spare() const;
    /// The nodes that have members of the volume, the best first.
    [[nodiscard]] std::vector<std::string> with_members() const;
    /// Whether @p node is a storage node that has no member of this parity volume. Such a volume
    /// would not start after the loss of an owner that also had a member.
    [[nodiscard]] bool stands_aside(const std::string& node) const;

  private:
    struct Node {
        int members = 0;
        bool has_disks = false;
        Duties alike;  ///< volumes with the same anti-affinity key
        Duties all;
    };

    void count(const v1::Volume& other, bool is_alike);
    [[nodiscard]] std::vector<std::string> sorted(std::vector<std::string> names) const;

    const Cluster& cluster_;
    const Topology topology_;
    const bool has_parity_;
    std::map<std::string, Node> nodes_;
    std::set<std::string> taken_;
    std::set<std::string> sites_;     ///< of those taken
    std::set<Topology::Rack> racks_;  ///< the same
};

Ranking::Ranking(const Cluster& cluster, const v1::Volume& volume)
    : cluster_(cluster), topology_(cluster), has_parity_(has_parity(volume.redundancy())) {
    for (const auto& [name, node] : cluster.nodes)
        nodes_[name] = {};
    for (const auto& [name, disk] : cluster.disks)
        nodes_[disk.node()].has_disks = true;
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : leg.members())
            nodes_[topology_.node_of(member)].members++;
    }
    for (const auto& [name, use] : cluster.omitted->nodes) {
        nodes_[name].all.owners = use.owners;
        nodes_[name].all.controllers = use.controllers;
    }
    const std::string& key = volume.placement().anti_affinity();
    for (const auto& [name, other] : base_volumes(cluster)) {
        if (!other.deleting())
            count(other, !key.empty() && other.placement().anti_affinity() == key);
    }
}

void Ranking::count(const v1::Volume& other, bool is_alike) {
    for (std::uint32_t number = 0; has_controller(other, number); number++) {
        Node& node = nodes_[topology_.node_of(other, number)];
        const int owns = number == other.owner() ? 1 : 0;
        node.all.owners += owns;
        node.all.controllers++;
        if (is_alike) {
            node.alike.owners += owns;
            node.alike.controllers++;
        }
    }
}

void Ranking::take(const std::string& node) {
    taken_.insert(node);
    if (is_drained(cluster_, node))
        return;
    sites_.insert(topology_.site_of(node));
    racks_.insert(topology_.rack_of(node));
}

bool Ranking::stands_aside(const std::string& node) const {
    return has_parity_ && nodes_.at(node).has_disks && nodes_.at(node).members == 0;
}

std::vector<std::string> Ranking::sorted(std::vector<std::string> names) const {
    const auto rank = [&](const std::string& name) {
        const Node& node = nodes_.at(name);
        return std::tuple(!stands_aside(name), -node.members,
                          sites_.contains(topology_.site_of(name)),
                          racks_.contains(topology_.rack_of(name)), node.alike, node.all, name);
    };
    std::sort(names.begin(), names.end(),
              [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
    return names;
}

std::vector<std::string> Ranking::spare() const {
    std::vector<std::string> names;
    for (const auto& [name, record] : cluster_.nodes) {
        if (!taken_.contains(name) && !record.has_evacuation())
            names.push_back(name);
    }
    return sorted(std::move(names));
}

std::vector<std::string> Ranking::with_members() const {
    std::vector<std::string> names;
    for (const auto& [name, node] : nodes_) {
        if (node.members != 0)
            names.push_back(name);
    }
    return sorted(std::move(names));
}

}  // namespace

std::string first_node(const Cluster& cluster, const v1::Volume& volume) {
    const Ranking ranking(cluster, volume);
    auto nodes = ranking.spare();
    if (!volume.placement().preferred_site().empty()) {
        const Topology topology(cluster);
        std::erase_if(nodes,
                      [&](const auto& node) { return !topology.is_preferred(volume, node); });
    } else if (nodes.empty() || !ranking.stands_aside(nodes.front())) {
        nodes = ranking.with_members();
    }
    return nodes.empty() ? "" : nodes.front();
}

Result<std::vector<std::string>> standby_nodes(const Cluster& cluster, const v1::Volume& volume,
                                               const std::string& node, std::uint32_t count) {
    std::vector<std::string> chosen;
    if (cluster.nodes.size() <= 1)
        return chosen;
    Ranking ranking(cluster, volume);
    ranking.take(node);
    for (const v1::Controller& standby : volume.standbys())
        ranking.take(standby.node());
    const auto had = static_cast<std::uint32_t>(volume.standbys_size());
    if (const std::size_t spare = ranking.spare().size(); spare < count)
        return fail(Code::precondition,
                    fmt::format("{} standbys need {} nodes, and the cluster has {}{}: each "
                                "controller needs its own node",
                                had + count, had + count + 1, cluster.nodes.size(),
                                had + spare + 1 < cluster.nodes.size()
                                    ? ", not all of which are online, match the placement rules "
                                      "and accept new placements"
                                    : ""));
    while (chosen.size() < count) {
        chosen.push_back(ranking.spare().front());
        ranking.take(chosen.back());
    }
    return chosen;
}

std::vector<std::string> nodes_for_controller(const Cluster& cluster, const v1::Volume& volume) {
    const Topology topology(cluster);
    Ranking ranking(cluster, volume);
    bool has_preferred = false;
    for (const v1::Volume* frontend : frontends_of(cluster, volume)) {
        for (std::uint32_t number = 0; has_controller(*frontend, number); number++) {
            const std::string node = topology.node_of(*frontend, number);
            ranking.take(node);
            has_preferred |= topology.is_preferred(volume, node) && !is_drained(cluster, node);
        }
    }
    auto nodes = ranking.spare();
    if (!has_preferred)
        std::stable_partition(nodes.begin(), nodes.end(), [&](const std::string& node) {
            return topology.is_preferred(volume, node);
        });
    return nodes;
}

Status check_controller_in_preferred(const Topology& topology, const v1::Volume& volume) {
    if (volume.placement().preferred_site().empty())
        return {};
    std::vector<std::string> nodes;
    for (std::uint32_t number = 0; has_controller(volume, number); number++) {
        nodes.push_back(topology.node_of(volume, number));
        if (topology.is_preferred(volume, nodes.back()))
            return {};
    }
    return fail(Code::precondition,
                fmt::format("{} '{}' has no controller on a node with the label site={}; its "
                            "controllers are on {}{}",
                            !volume.has_leg_of() ? "volume" : "leg", volume.name(),
                            volume.placement().preferred_site(), fmt::join(nodes, ", "),
                            !volume.has_leg_of() ? "" : ": increase --standbys"));
}

}  // namespace dnvme::model
