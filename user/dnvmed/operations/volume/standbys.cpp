// SPDX-License-Identifier: Apache-2.0
#include "operations/volume/standbys.h"

#include <fmt/format.h>

#include "base/unix_time.h"
#include "health/node_status.h"
#include "model/controller_nodes.h"
#include "model/multi_active.h"
#include "model/owner_change.h"
#include "model/past_failovers.h"
#include "model/redundancy.h"
#include "model/topology.h"
#include "scheduler/cluster_inventory.h"

namespace dnvme::daemon {

namespace {

std::uint32_t count_standbys(const v1::Volume& volume) {
    return static_cast<std::uint32_t>(volume.standbys_size());
}

tl::unexpected<Error> is_being_resized() {
    return fail(Code::conflict, "it is being resized: try again when the resize is complete");
}

/// The volumes on a leg set share its controllers, and each tracks its own resize on them.
Status check_others_at_rest(const model::Cluster& cluster, const v1::Volume& volume) {
    for (const v1::Volume* other : model::volumes_on(cluster, model::leg_set_of(volume))) {
        if (auto rests = check_at_rest(*other); !rests) {
            return pass(rests.error(), fmt::format("it shares its pools with '{}'", other->name()));
        }
    }
    return {};
}

/// Checks that the last owner change is complete, before its record is discarded.
Status check_over(const v1::Volume& volume) {
    if (model::is_over(volume)) {
        return {};
    }
    return fail(Code::conflict,
                fmt::format("its last owner change is not complete on all nodes: 'dnvmectl "
                            "failover show {}' shows which node it waits for",
                            volume.name()));
}

/// Without remote standbys, no record tracks the progress of a resize. A new standby would export
/// the full size before the owner does, and hosts would then stop using the owner.
Status check_grown(const Context& context, const v1::Volume& volume, const std::string& owner) {
    const v1::VolumeStatus* reported = find_volume(context.statuses, owner, volume.uuid());
    const bool grows = reported != nullptr && reported->size_bytes() != 0 &&
                       reported->size_bytes() < volume.size_bytes();
    return grows ? Status(is_being_resized()) : Status();
}

/// If the existing standbys are on the node of controller 0, the new ones are placed there too.
Status add(const Context& context, v1::Volume& volume, const NewStandbys& wanted) {
    const std::string preferred_owner = model::Topology(context.cluster).node_of(volume, 0);
    const bool was_multi_node = model::is_multi_node(volume);
    const bool are_local =
        !was_multi_node && (!volume.standbys().empty() || context.cluster.nodes.size() == 1);
    if (are_local && model::volumes_on(context.cluster, model::leg_set_of(volume)).size() > 1) {
        return fail(Code::precondition,
                    "it shares its pools with clones or attached snapshots, so it cannot get "
                    "standbys on its own node: add them before cloning");
    }
    if (!volume.standbys().empty() && !was_multi_node) {
        if (!wanted.nodes.empty()) {
            return fail(
                Code::precondition,
                fmt::format(
                    "its standbys are all on node '{}': remove them first with --standbys 0",
                    preferred_owner));
        }
        model::add_standbys(context.cluster, volume, preferred_owner, wanted.count, {});
        return {};
    }
    const auto nodes = nodes_of_standbys(context, volume, preferred_owner, wanted);
    if (!nodes) {
        return pass(nodes.error());
    }
    if (!was_multi_node && !nodes->empty()) {
        if (!model::may_gain_lease(volume)) {
            return check_over(volume);
        }
        if (auto grown = check_grown(context, volume, preferred_owner); !grown) {
            return grown;
        }
        model::gain_lease(volume, unix_now_ms());
    }
    model::add_standbys(context.cluster, volume, preferred_owner, wanted.count, *nodes);
    return {};
}

Status keep_only(const Context& context, v1::Volume& volume, std::uint32_t count) {
    if (count == count_standbys(volume)) {
        return {};
    }
    if (volume.owner() > count) {
        return fail(Code::precondition,
                    fmt::format("controller {} would be removed, but it is the owner: first run "
                                "'dnvmectl volume activate {} --controller 0'",
                                volume.owner(), volume.name()));
    }
    if (count == 0 || volume.owner_change().from() > count) {
        if (auto over = check_over(volume); !over) {
            return over;
        }
        model::remember_owner_change(volume, model::Topology(context.cluster).node_of(volume));
        volume.clear_owner_change();
    }
    if (volume.preferred_owner() > count) {
        volume.clear_preferred_owner();
    }
    const std::string preferred_owner = model::Topology(context.cluster).node_of(volume, 0);
    auto& standbys = *volume.mutable_standbys();
    standbys.erase(standbys.begin() + count, standbys.end());
    model::settle(context.cluster, volume, preferred_owner);
    return {};
}

std::vector<std::string> differences(const model::Topology& topology, const v1::Volume& before,
                                     const v1::Volume& after) {
    std::vector<std::string> words;
    const auto add = [&](const std::string& what, const char* hosts) {
        words.push_back(!after.has_leg_of() ? fmt::format("{}{}", what, hosts)
                                            : fmt::format("leg {}: {}", after.name(), what));
    };
    for (auto number = count_standbys(before) + 1; number <= count_standbys(after); ++number) {
        add(fmt::format("controller {} is added on node {}", number,
                        topology.node_of(after, number)),
            "");
    }
    for (auto number = count_standbys(after) + 1; number <= count_standbys(before); ++number) {
        add(fmt::format("controller {} on node {} is removed", number,
                        topology.node_of(before, number)),
            ": hosts without the host service must disconnect from it");
    }
    if (before.standbys().empty() != after.standbys().empty() && !after.hosts().empty()) {
        words.emplace_back(
            "hosts are disconnected once, and their I/O waits until they have reconnected");
    }
    return words;
}

}  // namespace

Status check_at_rest(const v1::Volume& volume) {
    return volume.has_growth() ? Status(is_being_resized()) : Status();
}

model::Cluster without(model::Cluster cluster, const std::set<std::string>& nodes) {
    for (const std::string& node : nodes) {
        cluster.nodes.at(node).mutable_evacuation();
    }
    return cluster;
}

model::Cluster for_controllers(const Context& context, const v1::Volume& volume) {
    std::set<std::string> shunned = offline_nodes(context);
    shunned.merge(plan::excluded_nodes(context.cluster, model::rules_of(context.cluster, volume)));
    return without(context.cluster, shunned);
}

Status check_new_standbys(const NewStandbys& wanted, std::uint32_t has) {
    if (has + wanted.count > model::kMaxStandbys) {
        return fail(Code::invalid, fmt::format("{} standbys are not possible: expected 0 to {}",
                                               has + wanted.count, model::kMaxStandbys));
    }
    if (!wanted.nodes.empty() && wanted.nodes.size() != wanted.count) {
        return fail(Code::invalid,
                    fmt::format("{} nodes are named for {} {}standbys: name one node for each",
                                wanted.nodes.size(), wanted.count, has == 0 ? "" : "additional "));
    }
    return {};
}

Result<std::vector<std::string>> nodes_of_standbys(const Context& context, const v1::Volume& volume,
                                                   const std::string& node,
                                                   const NewStandbys& wanted) {
    if (wanted.nodes.empty()) {
        return model::standby_nodes(for_controllers(context, volume), volume, node, wanted.count);
    }
    std::set<std::string> taken{node};
    for (const v1::Controller& standby : volume.standbys()) {
        taken.insert(standby.node());
    }
    for (const std::string& name : wanted.nodes) {
        if (auto known = find(context.cluster.nodes, "node", name); !known) {
            return pass(known.error());
        }
        if (auto stays = check_takes_new(context.cluster, name); !stays) {
            return pass(stays.error());
        }
        if (!taken.insert(name).second) {
            return fail(Code::invalid, fmt::format("node '{}' would have two controllers of the "
                                                   "volume: name other nodes, each only once",
                                                   name));
        }
    }
    return wanted.nodes;
}

Result<std::vector<std::string>> change_standbys(const Context& context, v1::Volume& volume,
                                                 std::uint32_t count,
                                                 const std::vector<std::string>& nodes) {
    const v1::Volume before = volume;
    const std::uint32_t has = count_standbys(volume);
    const NewStandbys wanted{.count = count > has ? count - has : 0, .nodes = nodes};
    const Status changed =
        check_new_standbys(wanted, has)
            .and_then([&] { return check_at_rest(volume); })
            .and_then([&] { return check_others_at_rest(context.cluster, volume); })
            .and_then([&] {
                return count > has ? add(context, volume, wanted)
                                   : keep_only(context, volume, count);
            });
    if (!changed) {
        return pass(changed.error(), fmt::format("volume '{}'", volume.name()));
    }
    return differences(model::Topology(context.cluster), before, volume);
}

}  // namespace dnvme::daemon
