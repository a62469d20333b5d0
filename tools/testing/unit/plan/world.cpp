// SPDX-License-Identifier: Apache-2.0
#include "world.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "kernel_rules.h"
#include "model/names.h"
#include "plan/references.h"
#include "sample.h"

namespace dnvme::plan {
namespace {

constexpr int kPatience = 20;
constexpr std::size_t kUuidSize = 36;

std::set<std::string> disks_of(const model::Cluster& cluster, const std::string& node) {
    std::set<std::string> uuids;
    for (const auto& [name, disk] : cluster.disks) {
        if (disk.node() == node)
            uuids.insert(disk.uuid());
    }
    return uuids;
}

bool lets_in(const KernelState& kernel, const Connection& connection) {
    const auto subsystem = kernel.subsystems.find(connection.nqn);
    if (subsystem == kernel.subsystems.end() ||
        !subsystem->second.allowed_hosts.contains(connection.host_nqn))
        return false;
    return std::any_of(kernel.ports.begin(), kernel.ports.end(), [&](const auto& entry) {
        const NvmetPort& port = entry.second;
        return port.address == connection.address && port.service == connection.service &&
               port.subsystems.contains(connection.nqn);
    });
}

/// It lets go of those whose device has gone, and grows with the smallest of the others.
void follow_paths(Head& head, const KernelState& kernel) {
    std::set<std::uint64_t> sizes;
    for (auto& [name, path] : head.paths) {
        const auto way = std::ranges::find(kernel.connections, path.device,
                                           [](const auto& entry) { return entry.second.device; });
        path.enabled = path.enabled && way != kernel.connections.end();
        if (path.enabled)
            sizes.insert(way->second.size_bytes);
    }
    if (head.enabled && !sizes.empty())
        head.size_bytes = std::max(head.size_bytes, *sizes.begin());
}

}  // namespace

model::Cluster nodes_with_disks(int nodes) {
    model::Cluster cluster = sample_cluster();
    for (int i = 1; i < nodes; i++) {
        const std::string name = fmt::format("n{}", i + 1);
        v1::Node& node = cluster.nodes[name] = cluster.nodes.at("n1");
        node.set_uuid(sample_uuid("bb", i));
        node.set_name(name);
        node.mutable_portals(0)->set_address(fmt::format("192.0.2.{}", i + 1));
    }
    int next = 0;
    for (auto& [name, disk] : cluster.disks)
        disk.set_node(fmt::format("n{}", next++ % nodes + 1));
    return cluster;
}

bool World::is_exported(const Connection& connection) const {
    return std::any_of(kernels.begin(), kernels.end(),
                       [&](const auto& entry) { return lets_in(entry.second, connection); });
}

std::set<std::string> World::clients_of(const v1::LogicalDisk& member) const {
    std::set<std::string> clients;
    const std::string gate = "{dm:" + model::dm_uuid(model::DmKind::gate, member.uuid()) + "}";
    for (const auto& [name, kernel] : kernels) {
        for (const auto& [uuid, device] : kernel.dm) {
            if (device.table.at(0).params.find(gate) != std::string::npos)
                clients.insert(name);
        }
        for (const auto& [nqn, connection] : kernel.connections) {
            if (dm_reference(gate_behind(connection)) == gate)
                clients.insert(name);
        }
    }
    return clients;
}

std::string World::gate_behind(const Connection& connection) const {
    for (const auto& [name, kernel] : kernels) {
        if (!lets_in(kernel, connection) || exported(connection.nqn) == nullptr)
            continue;
        const std::string& gate = exported(connection.nqn)->device_uuid;
        return dm_devices_below(kernel.dm.at(gate)).empty() ? "" : gate;
    }
    return "";
}

const NvmetNamespace* World::exported(const std::string& nqn) const {
    for (const auto& [name, kernel] : kernels) {
        const auto subsystem = kernel.subsystems.find(nqn);
        if (subsystem != kernel.subsystems.end() && !subsystem->second.namespaces.empty())
            return &subsystem->second.namespaces.begin()->second;
    }
    return nullptr;
}

/// What the other node has announced of it.
std::uint64_t World::exported_bytes(const std::string& nqn) const {
    const NvmetNamespace* there = exported(nqn);
    return there == nullptr ? 0 : there->size_bytes;
}

KernelState World::probe(const std::string& node) const {
    const auto found = kernels.find(node);
    KernelState kernel = found == kernels.end() ? KernelState() : found->second;
    kernel.takes_heads = takes_heads;
    for (auto& [nqn, connection] : kernel.connections) {
        connection.live = is_exported(connection);
        connection.device = connection.live && exported(nqn) == nullptr ? "" : "/dev/" + nqn;
        connection.size_bytes = exported_bytes(nqn);
    }
    for (auto& [name, head] : kernel.heads)
        follow_paths(head, kernel);
    return kernel;
}

void World::lose_power(const std::string& node) {
    for (const auto& [nqn, connection] : kernels[node].connections) {
        if (std::string gate = gate_behind(connection); !gate.empty())
            late_.insert(std::move(gate));
    }
    for (const auto& [uuid, device] : kernels[node].dm)
        late_.erase(uuid);
    kernels[node] = {};
    restarts_[node]++;
}

std::set<std::string> World::exposed() const {
    std::set<std::string> gates;
    for (const std::string& gate : late_) {
        const std::string member = gate.substr(gate.size() - kUuidSize);
        for (const auto& [name, kernel] : kernels) {
            for (const auto& [uuid, device] : kernel.dm) {
                if (uuid == model::dm_uuid(model::DmKind::rdata, member) ||
                    logical_disks_below(device).contains(member) ||
                    dm_devices_below(device).contains(gate))
                    gates.insert(gate);
            }
        }
    }
    return gates;
}

std::string World::boot_of(const std::string& node) const {
    const auto restarts = restarts_.find(node);
    return tells_boots
               ? fmt::format("{} of {}", restarts == restarts_.end() ? 0 : restarts->second, node)
               : "";
}

Desired World::desire(const std::string& node) const {
    return build_desired(store, disks_of(store, node),
                         {.node = node, .boot = boot_of(node), .confirm_reads = confirm_reads}, {},
                         probe(node));
}

MemberDecisions World::decide(const std::string& node, const MemberHistory& history) const {
    const std::set<std::string> disks = disks_of(store, node);
    const KernelState kernel = probe(node);
    return decide_members(store, node, Reach(store, disks, node, kernel), history);
}

std::vector<Action> World::plan(const std::string& node) const {
    return make_plan(store, desire(node), probe(node));
}

std::size_t World::run(const std::string& node, std::size_t steps) {
    auto actions = plan(node);
    const Status checked = check_plan(actions, probe(node));
    EXPECT_TRUE(checked) << node << ": " << checked.error().message();
    StrictMachine machine(store, probe(node), node);
    std::size_t done = 0;
    for (std::size_t i = 0; i < std::min(steps, actions.size()); i++) {
        auto* connect = std::get_if<Connect>(&actions[i]);
        if (connect != nullptr && !is_exported(connect->connection)) {
            if (connect->new_volume.empty())
                continue;
            break;  // what follows stands on it
        }
        if (connect != nullptr)
            connect->connection.size_bytes = exported_bytes(connect->connection.nqn);
        EXPECT_EQ(machine.run(actions[i]), "") << node << ": " << describe(actions[i]);
        if (const auto* gone = std::get_if<RemoveDm>(&actions[i]))
            late_.erase(gone->uuid);
        done++;
    }
    store = machine.cluster();
    kernels[node] = machine.kernel();
    return done;
}

void World::settle() {
    std::size_t done = 1;
    for (int i = 0; done > 0; i++) {
        ASSERT_LT(i, kPatience) << "it never ends";
        done = 0;
        const auto nodes = store.nodes;
        for (const auto& [name, node] : nodes)
            done += run(name);
    }
}

}  // namespace dnvme::plan
