// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "model/topology.h"
#include "plan/state/kernel_state.h"

namespace dnvme::plan {

/// The paths from this node to a leg volume that another node owns, one to each of its controllers
/// (model::path_uuid()). The member gate is stacked on a head over all paths, or directly on the
/// path to the owner. Pure. The referenced arguments must outlive this object.
class LegPaths {
  public:
    /// @p above is the leg of the parent volume; its member is a leg volume in @p topology. @p
    /// offline holds the names of the offline nodes.
    LegPaths(const model::Topology& topology, const v1::Leg& above, const std::string& node,
             const KernelState& actual, const std::set<std::string>& offline);

    /// Returns the table reference of the device below the member gate.
    [[nodiscard]] std::string reference() const;
    /// Whether I/O that is submitted now can be expected to complete.
    [[nodiscard]] bool lead_there() const;
    /// Size of the device below the member gate. 0: unknown.
    [[nodiscard]] std::uint64_t size_bytes() const;

    /// Returns the nodes to connect to. Standbys are connected last, so that they delay nothing.
    [[nodiscard]] std::set<std::string> wanted_nodes() const;
    /// Returns the desired head, or nullopt if no head is wanted (yet).
    [[nodiscard]] std::optional<Head> wanted_head() const;

    [[nodiscard]] const std::string& owner() const { return owner_; }
    [[nodiscard]] std::string nqn(const std::string& node) const;
    /// Returns the connection to @p node, or null.
    [[nodiscard]] const Connection* connection(const std::string& node) const;

  private:
    [[nodiscard]] bool wants_head(bool is_owner_offline) const;
    /// Whether the member gate is stacked directly on the path to @p node.
    [[nodiscard]] bool is_below_gate(const std::string& node) const;

    const v1::Leg& above_;
    const v1::Volume& leg_;
    const KernelState& actual_;
    const std::string owner_;      ///< node of the leg's owner
    std::set<std::string> nodes_;  ///< nodes of the controllers that a head could use
    const DmDevice* gate_;         ///< existing member gate, or null
    const Head* head_;             ///< existing head, or null
    bool has_head_ = false;
};

/// Returns the connection through which the member gate @p gate reaches its member: the direct one,
/// or that of its head's preferred path. Null if there is none.
const Connection* connection_below(const DmDevice& gate, const KernelState& actual);

}  // namespace dnvme::plan
