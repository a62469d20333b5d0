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

/// Which node has which part of a volume. Pure.
///
/// Where each leg of a volume is a volume of its own (Volume.leg_of), the only member of a leg is
/// what the owner of that volume serves: it is on that one's node, and moves with it.
namespace dnvme::model {

/// Refers to the cluster, which must outlive it.
class Places {
  public:
    explicit Places(const Cluster& cluster);

    /// Null if the store does not know it.
    [[nodiscard]] const v1::Disk* disk(const std::string& uuid) const;
    /// The volume that a member is; null if it is part of a disk.
    [[nodiscard]] const v1::Volume* leg(const v1::LogicalDisk& member) const;
    /// The volume that the only member of @p above is; null if it stands on disks, or on nothing.
    [[nodiscard]] const v1::Volume* below(const v1::Leg& above) const {
        return above.members().empty() ? nullptr : leg(above.members(0));
    }
    /// The volumes that stand on @p leg, but for those being deleted; none if it is no leg.
    [[nodiscard]] std::vector<const v1::Volume*> above(const v1::Volume& leg) const;
    /// All legs that are volumes below @p part, or beside it if it is one itself.
    [[nodiscard]] std::vector<const v1::Volume*> legs_of_whole(const v1::Volume& part) const;
    /// The node of its disk; empty if the store does not know the disk.
    [[nodiscard]] std::string node_of(const v1::LogicalDisk& member) const;
    /// "disk d2 on node n1", or "leg v1/0 on node n1".
    [[nodiscard]] std::string where(const v1::LogicalDisk& member) const;
    /// The node of its owner; empty if the store does not know it.
    [[nodiscard]] std::string node_of(const v1::Volume& volume) const {
        return node_of(volume, volume.owner());
    }
    /// The node of one of its controllers; empty if there is none of this number.
    [[nodiscard]] std::string node_of(const v1::Volume& volume, std::uint32_t controller) const;
    /// Those of all its controllers.
    [[nodiscard]] std::set<std::string> controller_nodes(const v1::Volume& volume) const;
    /// Whether @p node has one of its controllers.
    [[nodiscard]] bool has_controller_on(const v1::Volume& volume, const std::string& node) const;
    /// Whether @p node has its owner; any may, if the store does not know which does.
    [[nodiscard]] bool is_served_by(const v1::Volume& volume, const std::string& node) const;
    /// That of its owner; of the owner before, until that has let go of them.
    [[nodiscard]] std::string node_with_legs(const v1::Volume& volume) const;
    /// Whether that is @p node; any may be, as for is_served_by().
    [[nodiscard]] bool has_legs_on(const v1::Volume& volume, const std::string& node) const;
    /// The nodes of its controllers and of its members' disks. A disk that the store does not know
    /// counts for nobody.
    [[nodiscard]] std::set<std::string> nodes_of(const v1::Volume& volume) const;
    /// Whether @p node is one of them; everybody is if nobody is known to be.
    [[nodiscard]] bool takes_part(const v1::Volume& volume, const std::string& node) const;
    /// Whether a member of @p leg is on @p node.
    [[nodiscard]] bool has_member_on(const v1::Leg& leg, const std::string& node) const;
    /// The same of any leg of @p volume, and a member in this state.
    [[nodiscard]] bool has_member_on(const v1::Volume& volume, const std::string& node,
                                     v1::LogicalDisk::Sync sync) const;
    /// Whether some controller reaches this member through the network.
    [[nodiscard]] bool is_shared(const v1::Volume& volume, const v1::LogicalDisk& member) const;
    /// Uuids of the members that the owner reaches through the network.
    [[nodiscard]] std::set<std::string> remote_members(const v1::Volume& volume) const;
    /// Whether @p node is to be done without, for a while or for good (v1::Leave).
    [[nodiscard]] bool takes_leave(const std::string& node) const {
        return leaving_.contains(node);
    }
    /// As Cluster::isolated.
    [[nodiscard]] bool is_isolated(const std::string& node) const {
        return isolated_.contains(node);
    }
    /// Its label `site`; empty if it has none.
    [[nodiscard]] std::string site_of(const std::string& node) const;
    /// Its site and its label `rack`: rack 3 of one site is not that of another.
    using Rack = std::pair<std::string, std::string>;
    [[nodiscard]] Rack rack_of(const std::string& node) const;
    /// Whether @p node is in the preferred site of the volume; no node is if it has none.
    [[nodiscard]] bool is_preferred(const v1::Volume& volume, const std::string& node) const;

  private:
    [[nodiscard]] std::string first_node_of(const v1::Volume& volume) const;

    std::map<std::string, const v1::Disk*> disks_;   ///< by uuid
    std::map<std::string, const v1::Volume*> legs_;  ///< volumes that are legs, by uuid
    /// By the uuid of the first front.
    std::map<std::string, std::vector<const v1::Volume*>> above_;
    std::set<std::string> leaving_;             ///< names of nodes
    std::set<std::string> isolated_;            ///< the same
    std::map<std::string, std::string> sites_;  ///< by name of the node
    std::map<std::string, std::string> racks_;  ///< the same
};

/// Names of the nodes that take their leave in this way.
std::set<std::string> nodes_on_leave(const Cluster& cluster, v1::Leave::Kind kind);

/// Gives a volume that has its legs its controllers: 0 on @p node, and the others as by
/// add_standbys(). Errors: as settle().
Status add_controllers(Cluster cluster, v1::Volume& volume, const std::string& node,
                       std::uint32_t standbys, const std::vector<std::string>& others);
/// So many more, each on a TCP port of its own: on @p others if these are given, else beside
/// controller 0, which is on @p node. Errors: as settle().
Status add_standbys(Cluster cluster, v1::Volume& volume, const std::string& node,
                    std::uint32_t standbys, const std::vector<std::string>& others);
/// Controller 0 of a volume that has its legs and standbys is on @p node. Gives the members that
/// some controller reaches through the network, or may one day, their TCP ports. Errors: as
/// free_port_offset().
Status settle(Cluster cluster, v1::Volume& volume, const std::string& node);

}  // namespace dnvme::model
