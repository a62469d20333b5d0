// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "model/checksums.h"
#include "model/cluster.h"
#include "model/names.h"
#include "model/slices.h"
#include "model/sparse.h"
#include "model/topology.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/raid/raid.h"
#include "plan/policy/leg_paths.h"
#include "plan/state/kernel_state.h"

namespace dnvme::plan {

/// Returns the owner's frontend if it has its legs and the recorded epoch, and null otherwise.
const DmDevice* live_frontend(const v1::Volume& volume, const KernelState& actual);

/// Reports which members a node can reach, and the state of their local devices. Pure. The
/// referenced arguments must outlive this object.
class Reach {
  public:
    /// @p disks holds the uuids of the disks whose label was found on @p node. @p offline holds the
    /// names of the offline nodes.
    Reach(const model::Cluster& cluster, std::set<std::string> disks, std::string node,
          const KernelState& actual, std::set<std::string> offline = {});
    /// Notes that this node serves the leg volume @p volume (v1::Volume.leg_of) with size @p bytes.
    void serve(const v1::Volume& volume, std::uint64_t bytes) { served_[volume.uuid()] = bytes; }
    /// Whether all disks of the member, or its leg volume, are on this node.
    [[nodiscard]] bool has(const v1::LogicalDisk& member) const {
        return model::is_within(member, found_) || served_.contains(member.disk_uuid());
    }
    /// Describes the first disk that has() does not find.
    [[nodiscard]] std::string missing_disk(const v1::LogicalDisk& member) const;
    /// Whether the member has several disks, one of which its node does not find. I/O to the other
    /// disks still succeeds, so it may not reveal the loss.
    [[nodiscard]] bool is_incomplete(const v1::LogicalDisk& member) const;
    /// Whether the node of the member is online, and lacks one of its disks.
    [[nodiscard]] bool is_unplugged(const v1::LogicalDisk& member) const;

    [[nodiscard]] const model::Topology& topology() const { return topology_; }
    [[nodiscard]] const KernelState& actual() const { return actual_; }
    [[nodiscard]] bool is_offline(const std::string& node) const { return offline_.contains(node); }
    /// The host NQN of this node. Empty if the node has no record.
    [[nodiscard]] const std::string& node_nqn() const { return node_nqn_; }

    /// Returns nullopt unless the member is a leg volume that another node owns.
    [[nodiscard]] std::optional<LegPaths> paths_to(const v1::LogicalDisk& member) const;

    /// Describes what is missing before the member can be used, such as "disk d2 on node n1", "a
    /// connection to disk d2 on node n1" or "the receipt of disk d2 on node n1". Empty if the
    /// member is usable. While the kernel is reconnecting, the state of a remote member is unknown.
    [[nodiscard]] std::string why_absent(const v1::LogicalDisk& member) const;
    [[nodiscard]] bool is_there(const v1::LogicalDisk& member) const {
        return why_absent(member).empty();
    }
    /// Returns the currently usable size of a member in bytes: the exported size if it is remote,
    /// the size of its existing devices if it is missing, and the full size if it is local. It is
    /// comparable with model::data_bytes().
    [[nodiscard]] std::uint64_t size_there(const v1::Volume& volume,
                                           const v1::LogicalDisk& member) const;
    [[nodiscard]] bool has_grown(const v1::Volume& volume, const v1::LogicalDisk& member) const {
        return size_there(volume, member) >= model::data_bytes(member) && model::is_ready(member);
    }
    /// Describes the location of a member, such as "disk d2 on node n1".
    [[nodiscard]] std::string where(const v1::LogicalDisk& member) const {
        return topology_.where(member);
    }

    /// Whether this node can read the origin of @p volume, and whether its gate holds failed reads.
    [[nodiscard]] bool has_origin(const v1::Volume& volume) const;
    [[nodiscard]] bool holds_origin(const v1::Volume& volume) const;

    /// Whether a leg with member gates is completely assembled, so that it may be serving.
    [[nodiscard]] bool runs(const v1::Leg& leg) const;
    /// Whether any device of the leg exists, which means that this kernel uses its members.
    [[nodiscard]] bool has_part(const v1::Leg& leg) const;
    [[nodiscard]] bool has_array(const v1::Leg& leg) const;
    /// Whether all writes to @p member pass through the device that copies it to its successor.
    [[nodiscard]] bool is_mirrored(const v1::Leg& leg, const v1::LogicalDisk& member) const;
    /// Whether the member is in the table of the leg's array, even if the array is not in use yet.
    [[nodiscard]] bool is_in_array(const v1::Leg& leg, const v1::LogicalDisk& member) const {
        return plan::is_in_array(actual_, leg, member);
    }
    /// Whether the lease gates of all volumes on the leg probe the member, so that its loss ends
    /// their leases (invariant 5).
    [[nodiscard]] bool is_probed(const v1::Leg& leg, const v1::LogicalDisk& member) const;
    /// Whether a gate of the member is in @p state (DNVME_STATE_*), such as holding or failed.
    [[nodiscard]] bool has_gate(const v1::LogicalDisk& member, char state) const;
    /// Whether a gate of the member still passes errors up, as set by for_assembly(). dm-raid could
    /// then drop the member before it is recorded as stale (invariant 2).
    [[nodiscard]] bool passes_errors(const v1::LogicalDisk& member) const;
    /// Whether such a gate has passed an error up.
    [[nodiscard]] bool has_passed_error(const v1::LogicalDisk& member) const;
    /// Whether dm-raid has failed member @p index, which is in its table.
    [[nodiscard]] bool has_failed(const v1::Leg& leg, int index) const;
    /// Returns the health of the leg's array, or null if it has no array.
    [[nodiscard]] const RaidHealth* raid(const v1::Leg& leg) const {
        return raid_health(actual_, leg);
    }

  private:
    [[nodiscard]] bool is_connected(const v1::LogicalDisk& member) const;
    /// Size of the local device that leads to a remote member. 0: unknown.
    [[nodiscard]] std::uint64_t size_seen(const v1::LogicalDisk& member) const;

    const model::Topology topology_;
    std::set<std::string> unfenced_;  ///< members to which a previous owner may still write
    std::set<std::string> found_;     ///< uuids of the local disks
    std::set<std::string> missing_;   ///< model::Cluster::missing_disks
    std::map<std::string, std::uint64_t> served_;  ///< leg volume uuid -> size in bytes
    std::map<std::string, const v1::Leg*> above_;  ///< by uuid of a member that is a leg volume
    /// Leg uuid -> dm uuids of the lease gates that other volumes than the base have on it.
    std::multimap<std::string, std::string> further_leases_;
    const std::string node_;
    const KernelState& actual_;
    const std::set<std::string> offline_;
    std::string node_nqn_;
};

}  // namespace dnvme::plan
