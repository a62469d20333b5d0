// SPDX-License-Identifier: Apache-2.0
#include "operations/standbys.h"

#include <fmt/format.h>

#include "base/unix_time.h"
#include "model/controller_nodes.h"
#include "model/handover.h"
#include "model/past_failovers.h"
#include "model/places.h"
#include "model/redundancy.h"
#include "model/spread.h"
#include "node_status.h"
#include "plan/stock.h"

namespace dnvme::daemon {

namespace {

std::uint32_t count_standbys(const v1::Volume& volume) {
    return static_cast<std::uint32_t>(volume.standbys_size());
}

tl::unexpected<Error> is_being_resized() {
    return fail(Code::conflict, "it is being resized: try again when that is done");
}

/// Before the record of the last handover is given up.
Status check_over(const v1::Volume& volume) {
    if (model::is_over(volume)) {
        return {};
    }
    return fail(Code::conflict,
                fmt::format("its last change of owner is not done on all nodes: 'dnvmectl failover "
                            "show {}' tells which one it waits for",
                            volume.name()));
}

/// Without standbys elsewhere no record tells how far a resize has come. One there would show all
/// of the size, and hosts would stop using the owner, which does not.
Status check_grown(const Context& context, const v1::Volume& volume, const std::string& owner) {
    const v1::VolumeStatus* told = find_volume(context.statuses, owner, volume.uuid());
    const bool grows =
        told != nullptr && told->size_bytes() != 0 && told->size_bytes() < volume.size_bytes();
    return grows ? Status(is_being_resized()) : Status();
}

/// Those that are beside controller 0 get their like.
Status add(const Context& context, v1::Volume& volume, const NewStandbys& wanted) {
    const std::string home = model::Places(context.cluster).node_of(volume, 0);
    const bool were_apart = model::are_apart(volume);
    if (!volume.standbys().empty() && !were_apart) {
        if (!wanted.nodes.empty()) {
            return fail(Code::precondition,
                        fmt::format("its standbys are all on node '{}': take them away first, "
                                    "with --standbys 0",
                                    home));
        }
        return model::add_standbys(context.cluster, volume, home, wanted.count, {});
    }
    const auto nodes = nodes_of_standbys(context, volume, home, wanted);
    if (!nodes) {
        return pass(nodes.error());
    }
    if (!were_apart && !nodes->empty()) {
        if (!model::may_gain_lease(volume)) {
            return check_over(volume);
        }
        if (auto grown = check_grown(context, volume, home); !grown) {
            return grown;
        }
        model::gain_lease(volume, unix_now_ms());
    }
    return model::add_standbys(context.cluster, volume, home, wanted.count, *nodes);
}

Status keep_only(const Context& context, v1::Volume& volume, std::uint32_t count) {
    if (count == count_standbys(volume)) {
        return {};
    }
    if (volume.owner() > count) {
        return fail(Code::precondition,
                    fmt::format("controller {} would go, and owns it: first 'dnvmectl volume "
                                "activate {} --controller 0'",
                                volume.owner(), volume.name()));
    }
    if (count == 0 || volume.handover().from() > count) {
        if (auto over = check_over(volume); !over) {
            return over;
        }
        model::remember_handover(volume, model::Places(context.cluster).node_of(volume));
        volume.clear_handover();
    }
    if (volume.home() > count) {
        volume.clear_home();
    }
    const std::string home = model::Places(context.cluster).node_of(volume, 0);
    auto& standbys = *volume.mutable_standbys();
    standbys.erase(standbys.begin() + count, standbys.end());
    return model::settle(context.cluster, volume, home);
}

std::vector<std::string> differences(const model::Places& places, const v1::Volume& before,
                                     const v1::Volume& after) {
    std::vector<std::string> words;
    const auto add = [&](const std::string& what, const char* hosts) {
        words.push_back(after.leg_of().empty() ? fmt::format("{}: hosts {}", what, hosts)
                                               : fmt::format("leg {}: {}", after.name(), what));
    };
    for (auto number = count_standbys(before) + 1; number <= count_standbys(after); ++number) {
        add(fmt::format("controller {} comes to node {}", number, places.node_of(after, number)),
            "connect to it there");
    }
    for (auto number = count_standbys(after) + 1; number <= count_standbys(before); ++number) {
        add(fmt::format("controller {} on node {} goes", number, places.node_of(before, number)),
            "disconnect from it");
    }
    if (before.standbys().empty() != after.standbys().empty() && !after.hosts().empty()) {
        words.emplace_back(
            "hosts are cut off once, and their I/O waits until they have reconnected");
    }
    return words;
}

}  // namespace

Status check_at_rest(const v1::Volume& volume) {
    return volume.has_growth() ? Status(is_being_resized()) : Status();
}

model::Cluster without(model::Cluster cluster, const std::set<std::string>& nodes) {
    for (const std::string& node : nodes) {
        cluster.nodes.at(node).mutable_leave();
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
                    fmt::format("{} nodes are named for {} {}standbys: name as many",
                                wanted.nodes.size(), wanted.count, has == 0 ? "" : "further "));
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
                                                   "volume: name others, each once",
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
    const Status changed = check_new_standbys(wanted, has)
                               .and_then([&] { return check_at_rest(volume); })
                               .and_then([&] {
                                   return count > has ? add(context, volume, wanted)
                                                      : keep_only(context, volume, count);
                               });
    if (!changed) {
        return pass(changed.error(), fmt::format("volume '{}'", volume.name()));
    }
    return differences(model::Places(context.cluster), before, volume);
}

}  // namespace dnvme::daemon
