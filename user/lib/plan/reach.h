// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "model/cluster.h"
#include "model/names.h"
#include "model/places.h"
#include "plan/kernel_state.h"
#include "plan/leg_paths.h"

namespace dnvme::plan {

/// That of its owner, with its legs, under the epoch that the record has; null if there is none.
const DmDevice* live_front(const v1::Volume& volume, const KernelState& actual);

/// What a node reaches of the members of its volumes, and how they are built there. Pure. Refers to
/// what it is made of.
class Reach {
  public:
    /// @p disks: uuids of the disks whose label was found on @p node. @p offline: names of nodes.
    Reach(const model::Cluster& cluster, std::set<std::string> disks, std::string node,
          const KernelState& actual, std::set<std::string> offline = {});
    /// @p volume, which is a leg of another one, is served here from now on: see v1::Volume.leg_of.
    /// @p bytes of it.
    void serve(const v1::Volume& volume, std::uint64_t bytes) { served_[volume.uuid()] = bytes; }
    /// Whether the disk of a member, or the leg that it is, is on this node.
    [[nodiscard]] bool has(const v1::LogicalDisk& member) const {
        return found_.contains(member.disk_uuid()) || served_.contains(member.disk_uuid());
    }

    [[nodiscard]] const model::Places& places() const { return places_; }
    [[nodiscard]] const KernelState& actual() const { return actual_; }
    [[nodiscard]] bool is_offline(const std::string& node) const { return offline_.contains(node); }
    /// NQN as which the node connects; empty: the store does not know it.
    [[nodiscard]] const std::string& node_nqn() const { return node_nqn_; }

    /// Nothing unless the member is a leg whose owner is on another node.
    [[nodiscard]] std::optional<LegPaths> paths_to(const v1::LogicalDisk& member) const;

    /// What is missing before the member can be used, such as "disk d2 on node n1", "a connection
    /// to disk d2 on node n1" or "the receipt of disk d2 on node n1"; empty if it is there. The
    /// kernel mends a connection that broke; until then nobody knows what is at its other end.
    [[nodiscard]] std::string why_absent(const v1::LogicalDisk& member) const;
    [[nodiscard]] bool is_there(const v1::LogicalDisk& member) const {
        return why_absent(member).empty();
    }
    /// What can be used of a member by now, in bytes: what the other node exports, what is built of
    /// one that is away, all of one that is here.
    [[nodiscard]] std::uint64_t size_there(const v1::LogicalDisk& member) const;
    [[nodiscard]] bool has_grown(const v1::LogicalDisk& member) const {
        return size_there(member) >= member.size_bytes();
    }
    /// "disk d2 on node n1"
    [[nodiscard]] std::string where(const v1::LogicalDisk& member) const {
        return places_.where(member);
    }

    /// Whether a leg with member gates is built as a whole: it may be serving.
    [[nodiscard]] bool runs(const v1::Leg& leg) const;
    /// Whether anything of it is built: this kernel has its members.
    [[nodiscard]] bool has_part(const v1::Leg& leg) const;
    /// One without redundancy has none but while it moves (model/moves.h).
    [[nodiscard]] bool has_array(const v1::Leg& leg) const;
    /// Whether all I/O of its pool goes through the array.
    [[nodiscard]] bool stands_on_array(const v1::Leg& leg) const;
    /// Whether its array, running or not built upon yet, has the member in its table.
    [[nodiscard]] bool is_in_array(const v1::Leg& leg, const v1::LogicalDisk& member) const {
        return is_below(model::DmKind::raid, leg, member);
    }
    /// Whether the gate of the leg probes it, so that the leg does not outlive it (L5).
    [[nodiscard]] bool is_probed(const v1::Leg& leg, const v1::LogicalDisk& member) const {
        return is_below(model::DmKind::leg, leg, member);
    }
    /// Whether a member gate holds, or has failed, what it got: DNVME_STATE_*.
    [[nodiscard]] bool has_gate(const v1::LogicalDisk& member, char state) const;
    /// Whether a member gate is still as for_assembly() has made it: dm-raid would go on without
    /// that member before anybody has recorded it (L2).
    [[nodiscard]] bool passes_errors(const v1::LogicalDisk& member) const;
    /// Whether such a gate has passed one.
    [[nodiscard]] bool has_passed_error(const v1::LogicalDisk& member) const;
    /// Whether dm-raid goes on without member @p index, which is in its table.
    [[nodiscard]] bool has_failed(const v1::Leg& leg, int index) const;
    /// Of the array of a leg; null if there is none.
    [[nodiscard]] const RaidHealth* raid(const v1::Leg& leg) const;

  private:
    [[nodiscard]] bool is_connected(const v1::LogicalDisk& member) const;
    /// Of what leads to it on another node; 0: not known.
    [[nodiscard]] std::uint64_t size_seen(const v1::LogicalDisk& member) const;
    /// Whether the table of this device of the leg names the member.
    [[nodiscard]] bool is_below(model::DmKind kind, const v1::Leg& leg,
                                const v1::LogicalDisk& member) const;

    const model::Places places_;
    std::set<std::string> unfenced_;  ///< members that another owner before may still write to
    std::set<std::string> found_;     ///< uuids of disks
    std::map<std::string, std::uint64_t> served_;  ///< by uuid of a leg that is a volume: its bytes
    std::map<std::string, const v1::Leg*> above_;  ///< by uuid of a member that is such a leg
    const std::string node_;
    const KernelState& actual_;
    const std::set<std::string> offline_;
    std::string node_nqn_;
};

}  // namespace dnvme::plan
