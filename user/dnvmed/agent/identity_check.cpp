// SPDX-License-Identifier: Apache-2.0
#include "agent/identity_check.h"

#include <algorithm>

#include <fmt/format.h>

#include "model/names.h"
#include "model/topology.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"
#include "runtime/node_name.h"

namespace dnvme::daemon {

namespace {

constexpr const char* kStoreAdvice =
    "correct [store] in dnvmed.toml, or run 'dnvmectl cluster restore' or 'recover'; to abandon "
    "the devices, reboot";

bool has_slice_on(const plan::KernelState& kernel, const std::string& disk_uuid) {
    const std::string reference = plan::disk_reference(disk_uuid);
    return std::ranges::any_of(kernel.dm, [&](const auto& entry) {
        return std::ranges::count(plan::disk_extents(entry.second), reference,
                                  &plan::Extent::disk) != 0;
    });
}

/// A head exists only on the machine that its record names, which needs no node record.
std::string other_head_host(const model::Cluster& cluster, const std::string& node,
                            const plan::KernelState& kernel) {
    for (const auto& [name, head] : cluster.heads) {
        if (head.node() != node && kernel.heads.contains(model::head_dir(head.uuid()))) {
            return head.node();
        }
    }
    return "";
}

/// Only the node of a disk maps slices of it, and each node connects with its own NQN.
std::string other_builder(const model::Cluster& cluster, const std::string& node,
                          const FoundDisks& disks, const plan::KernelState& kernel) {
    const std::set<std::string> found = disks.uuids();
    for (const auto& [name, disk] : cluster.disks) {
        if (disk.node() != node && found.contains(disk.uuid()) &&
            has_slice_on(kernel, disk.uuid())) {
            return disk.node();
        }
    }
    std::set<std::string> host_nqns;
    for (const auto& [nqn, connection] : kernel.connections) {
        host_nqns.insert(connection.host_nqn);
    }
    for (const auto& [name, other] : cluster.nodes) {
        if (name != node && host_nqns.contains(model::node_nqn(other.uuid()))) {
            return name;
        }
    }
    return other_head_host(cluster, node, kernel);
}

/// Whether any disk or controller is on @p node. `node delete` refuses such a node.
bool is_referred_to(const model::Cluster& cluster, const std::string& node) {
    const model::Topology topology(cluster);
    return std::ranges::any_of(cluster.disks,
                               [&](const auto& disk) { return disk.second.node() == node; }) ||
           std::ranges::any_of(cluster.volumes, [&](const auto& volume) {
               return topology.has_controller_on(volume.second, node);
           });
}

bool knows_any_device(const model::Cluster& cluster, const plan::KernelState& kernel) {
    const auto is_built = [&](const auto& volume) {
        return std::ranges::any_of(plan::all_parts(volume.second),
                                   [&](const auto& uuid) { return kernel.dm.contains(uuid); });
    };
    return std::ranges::any_of(cluster.volumes, is_built) ||
           std::ranges::any_of(cluster.heads, [&](const auto& head) {
               return kernel.heads.contains(model::head_dir(head.second.uuid()));
           });
}

}  // namespace

std::string identity_mismatch(const model::Cluster& cluster, const std::string& node,
                              const FoundDisks& disks, const plan::KernelState& kernel,
                              bool was_member) {
    if (kernel.dm.empty() && kernel.heads.empty()) {
        return "";
    }
    for (const sys::BlockDevice& disk : disks.foreign) {
        if (has_slice_on(kernel, disk.label_uuid)) {
            return fmt::format("the devices on {} belong to cluster {}, not to this store: {}",
                               disk.path, disk.label_cluster, kStoreAdvice);
        }
    }
    if (const std::string other = other_builder(cluster, node, disks, kernel); !other.empty()) {
        return fmt::format(
            "dnvmed runs as node '{0}', but the devices belong to node '{1}': set node.name to "
            "'{1}' in dnvmed.toml, remove {2} and restart dnvmed",
            node, other, kNodeNamePath);
    }
    if (cluster.nodes.contains(node)) {
        return "";
    }
    // A node that was deleted while it was offline removes its leftovers.
    const bool was_deleted =
        !is_referred_to(cluster, node) &&
        (was_member || !disks.usable.empty() || knows_any_device(cluster, kernel));
    return was_deleted ? ""
                       : fmt::format(
                             "this machine has dnvme devices, but the store has no node "
                             "'{}': {}",
                             node, kStoreAdvice);
}

}  // namespace dnvme::daemon
