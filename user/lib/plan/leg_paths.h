// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "model/places.h"
#include "plan/kernel_state.h"

namespace dnvme::plan {

/// The paths from one node to a leg that is a volume, and whose owner is on another: one to each of
/// its controllers (model::path_uuid()). The member gate stands on a head over all of them, or on
/// that of the owner alone. Pure. Refers to what it is made of.
class LegPaths {
  public:
    /// @p above: the leg of the volume on top, whose member is a volume of @p places. @p offline:
    /// names of nodes.
    LegPaths(const model::Places& places, const v1::Leg& above, const std::string& node,
             const KernelState& actual, const std::set<std::string>& offline);

    /// What the member gate stands on.
    [[nodiscard]] std::string reference() const;
    /// Whether I/O that is sent there now can be expected to be done.
    [[nodiscard]] bool lead_there() const;
    /// Of that; 0: not known.
    [[nodiscard]] std::uint64_t size_bytes() const;

    /// Nodes to which there are to be connections. Those to standbys are made last, since nobody is
    /// to wait for them.
    [[nodiscard]] std::set<std::string> wanted_nodes() const;
    /// As it is to be; nothing: there is none, or none yet.
    [[nodiscard]] std::optional<Head> wanted_head() const;

    [[nodiscard]] const std::string& owner() const { return owner_; }
    [[nodiscard]] std::string nqn(const std::string& node) const;
    /// Null if there is none.
    [[nodiscard]] const Connection* connection(const std::string& node) const;

  private:
    [[nodiscard]] bool wants_head(bool is_owner_offline) const;
    /// Whether the member gate stands on the path to @p node itself.
    [[nodiscard]] bool is_below_gate(const std::string& node) const;

    const v1::Leg& above_;
    const v1::Volume& leg_;
    const KernelState& actual_;
    const std::string owner_;      ///< its node
    std::set<std::string> nodes_;  ///< of those of its controllers that a head could use
    const DmDevice* gate_;         ///< of the member, as it is; or null
    const Head* head_;             ///< the same
    bool has_head_ = false;
};

/// The connection through which @p gate, that of a member, gets at it: its own, or that of the
/// path which its head prefers. Null if there is none.
const Connection* connection_below(const DmDevice& gate, const KernelState& actual);

}  // namespace dnvme::plan
