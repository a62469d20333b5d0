// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "dnvme/v1/records.pb.h"

namespace dnvme::keys {
class KeyRing;
}

namespace dnvme::model {

/// The part of v1::NodeKeys that plans depend on.
struct NodeKeys {
    std::set<std::string> key_ids{};
    std::string export_key_id{};
    std::string no_authentication{};
    std::set<std::string> exempt_nodes{};
    bool lacks_dhchap = false;
    std::string no_tls{};

    bool operator==(const NodeKeys&) const = default;
};

/// The resources of the volumes that a Cluster omits. Allocation must respect them.
struct Omitted {
    struct Extent {
        std::uint64_t begin = 0;
        std::uint64_t end = 0;
    };
    struct NodeUse {
        int owners = 0;
        int controllers = 0;
        /// Sorted port offsets, or null. They may include those of volumes that are not omitted.
        std::shared_ptr<const std::vector<std::uint32_t>> ports{};
    };

    std::map<std::string, std::vector<Extent>> extents{};  ///< by disk uuid; sorted and disjoint
    std::map<std::string, NodeUse> nodes{};                ///< by node name
    /// The cluster keys that wrap the keys of pools. They may include those of the other volumes.
    std::set<std::string> key_ids{};

    [[nodiscard]] bool has_port(const std::string& node, std::uint32_t offset) const {
        const auto use = nodes.find(node);
        return use != nodes.end() && use->second.ports &&
               std::ranges::binary_search(*use->second.ports, offset);
    }
};

/// The records at one store revision, keyed by name. A plain value type. Volumes are joined with
/// their leg sets; see leg_sets.h.
///
/// It may have only some of the volumes and snapshots (store::Scope). With each of them, it has all
/// that share a leg set or refer to it.
struct Cluster {
    v1::Cluster self;
    std::map<std::string, v1::Node> nodes;
    std::map<std::string, v1::Disk> disks;
    std::map<std::string, v1::Volume> volumes;
    std::map<std::string, v1::Host> hosts;
    std::map<std::string, v1::Head> heads;
    std::map<std::string, v1::Snapshot> snapshots{};  ///< by "VOLUME@NAME"
    /// Names of the nodes that report v1::NodeStatus::isolated. Not from a record.
    std::set<std::string> isolated{};
    /// v1::NodeStatus::busy_port_offsets by node name. Not from a record.
    std::map<std::string, std::set<std::uint32_t>> busy_port_offsets{};
    /// Uuids of the disks that their nodes report as missing, and of those that are faulty or not
    /// reported yet. Not from a record.
    std::set<std::string> missing_disks{};
    std::set<std::string> unusable_disks{};
    /// By the names of the online nodes that report it. Not from a record.
    std::map<std::string, NodeKeys> node_keys{};
    /// The cluster keys of this node. Null outside the agent and the operations. Not from a record.
    std::shared_ptr<const keys::KeyRing> key_ring{};
    std::shared_ptr<const Omitted> omitted = std::make_shared<const Omitted>();  ///< never null
};

}  // namespace dnvme::model
