// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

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

/// All records at one store revision, keyed by name. A plain value type. Volumes are joined with
/// their leg sets; see leg_sets.h.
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
};

}  // namespace dnvme::model
