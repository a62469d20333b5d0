// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "model/leg_sets.h"

/// Maps the parts of a volume to nodes. Pure.
///
/// In a multi-active volume, the only member of each leg is the device that the owner of the leg
/// volume (Volume.leg_of) exports. That member is on the node of this owner and moves with it.
namespace dnvme::model {

/// An index over a cluster. The cluster must outlive this object.
class Topology {
  public:
    explicit Topology(const Cluster& cluster);

    /// Returns the disk with this uuid, or null if it has no record.
    [[nodiscard]] const v1::Disk* disk(const std::string& uuid) const;
    /// Returns the leg volume that backs @p member, or null if the member is on a disk.
    [[nodiscard]] const v1::Volume* leg(const v1::LogicalDisk& member) const;
    /// Returns the leg volume that backs the only member of @p above. Returns null if the leg is on
    /// disks or has no members.
    [[nodiscard]] const v1::Volume* below(const v1::Leg& above) const {
        return above.members().empty() ? nullptr : leg(above.members(0));
    }
    /// Returns the volumes that use @p leg, except those being deleted. Empty if it is not a leg.
    [[nodiscard]] std::vector<const v1::Volume*> above(const v1::Volume& leg) const;
    /// Returns all leg volumes of the volume to which @p part belongs. @p part may itself be a leg.
    [[nodiscard]] std::vector<const v1::Volume*> legs_of_whole(const v1::Volume& part) const;
    /// Returns the node of the member's disk. Empty if the disk has no record.
    [[nodiscard]] std::string node_of(const v1::LogicalDisk& member) const;
    /// Returns the name of a disk, or its uuid if it has no record.
    [[nodiscard]] std::string disk_name(const std::string& uuid) const;
    /// Returns the names of the member's disks: "d2", or "d2+d5".
    [[nodiscard]] std::string disk_names(const v1::LogicalDisk& member) const;
    /// Describes the location of a member: "disk d2 on node n1" or "leg v1/0 on node n1".
    [[nodiscard]] std::string where(const v1::LogicalDisk& member) const;
    /// Like where(), but names only the disk with this uuid.
    [[nodiscard]] std::string where(const v1::LogicalDisk& member,
                                    const std::string& disk_uuid) const;
    /// Returns the node of the volume's owner. Empty if unknown.
    [[nodiscard]] std::string node_of(const v1::Volume& volume) const {
        return node_of(volume, volume.owner());
    }
    /// Returns the node of a controller. Empty if there is no controller with this number.
    [[nodiscard]] std::string node_of(const v1::Volume& volume, std::uint32_t controller) const;
    /// Returns the nodes of all controllers of the volume.
    [[nodiscard]] std::set<std::string> controller_nodes(const v1::Volume& volume) const;
    /// Whether @p node has a controller of the volume.
    [[nodiscard]] bool has_controller_on(const v1::Volume& volume, const std::string& node) const;
    /// Whether the owner is on @p node. True for every node if the owner's node is unknown.
    [[nodiscard]] bool is_served_by(const v1::Volume& volume, const std::string& node) const;
    /// Returns the node of the previous owner until it has released the legs, then that of the
    /// owner.
    [[nodiscard]] std::string node_with_legs(const v1::Volume& volume) const;
    /// Whether @p node is node_with_legs(). True for every node if that is unknown.
    [[nodiscard]] bool has_legs_on(const v1::Volume& volume, const std::string& node) const;
    /// Returns the nodes of the volume's controllers and member disks. Ignores disks without a
    /// record.
    [[nodiscard]] std::set<std::string> nodes_of(const v1::Volume& volume) const;
    /// Whether @p node is in nodes_of(). True for every node if that set is empty.
    [[nodiscard]] bool takes_part(const v1::Volume& volume, const std::string& node) const;
    /// Whether a member of @p leg is on @p node.
    [[nodiscard]] bool has_member_on(const v1::Leg& leg, const std::string& node) const;
    /// Whether any leg of @p volume has a member in state @p sync on @p node.
    [[nodiscard]] bool has_member_on(const v1::Volume& volume, const std::string& node,
                                     v1::LogicalDisk::Sync sync) const;
    /// Whether any controller accesses this member over the network.
    [[nodiscard]] bool is_shared(const v1::Volume& volume, const v1::LogicalDisk& member) const;
    /// Returns the uuids of the members that the owner accesses over the network.
    [[nodiscard]] std::set<std::string> remote_members(const v1::Volume& volume) const;
    /// Whether @p node is in maintenance or is being drained (v1::Evacuation).
    [[nodiscard]] bool is_evacuating(const std::string& node) const {
        return evacuating_.contains(node);
    }
    /// Whether @p node is in Cluster::isolated.
    [[nodiscard]] bool is_isolated(const std::string& node) const {
        return isolated_.contains(node);
    }
    /// Whether a host is attached to any volume on the leg set of @p volume.
    [[nodiscard]] bool has_hosts(const v1::Volume& volume) const {
        return !volume.hosts().empty() || attached_.contains(leg_set_of(volume));
    }
    /// Returns the node's `site` label, or an empty string.
    [[nodiscard]] std::string site_of(const std::string& node) const;
    /// The `site` and `rack` labels of a node. Rack names are unique only within a site.
    using Rack = std::pair<std::string, std::string>;
    [[nodiscard]] Rack rack_of(const std::string& node) const;
    /// Whether @p node is in the volume's preferred site. False if the volume has none.
    [[nodiscard]] bool is_preferred(const v1::Volume& volume, const std::string& node) const;

  private:
    [[nodiscard]] std::string first_node_of(const v1::Volume& volume) const;

    std::map<std::string, const v1::Disk*> disks_;   ///< by uuid
    std::map<std::string, const v1::Volume*> legs_;  ///< leg volumes by uuid
    /// Frontends, keyed by the uuid of frontend 0.
    std::map<std::string, std::vector<const v1::Volume*>> above_;
    std::set<std::string> attached_;            ///< uuids of shared leg sets with hosts
    std::set<std::string> evacuating_;          ///< node names
    std::set<std::string> isolated_;            ///< node names
    std::map<std::string, std::string> sites_;  ///< by node name
    std::map<std::string, std::string> racks_;  ///< by node name
};

/// Returns the names of the nodes that have an evacuation of this kind.
std::set<std::string> evacuating_nodes(const Cluster& cluster, v1::Evacuation::Kind kind);

/// Places controller 0 of a volume whose legs are placed on @p node, and adds @p standbys standbys.
/// They are placed on @p others or, if that is empty, on @p node.
void add_standbys(const Cluster& cluster, v1::Volume& volume, const std::string& node,
                  std::uint32_t standbys, const std::vector<std::string>& others);
/// Places controller 0 on @p node, for a volume that has its legs and standbys. Marks the members
/// that a controller accesses, or may later access, over the network as needing a TCP port.
void settle(const Cluster& cluster, v1::Volume& volume, const std::string& node);

}  // namespace dnvme::model
