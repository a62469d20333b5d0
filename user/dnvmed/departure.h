// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "model/places.h"
#include "store/statuses.h"

/// What happens to volumes when a node takes its leave (v1::Leave). Pure.
namespace dnvme::daemon {

/// Of a volume that has a part on the node.
struct Prospect {
    std::string volume;  ///< its name
    /// Controller that is to own it instead, on another node.
    std::optional<std::uint32_t> successor{};
    std::string words;        ///< "volume v1 goes to node n2"
    bool is_cut_off = false;  ///< while the node is away, its data cannot be reached
};

/// Of all volumes that would feel it if @p node were away for a while. Those that would be cut off
/// stay as they are, so that hosts see a connection that breaks and not an error.
std::vector<Prospect> prospects(const model::Cluster& cluster, const store::Statuses& statuses,
                                const std::string& node);

/// Whether other controllers of a volume that several serve do so, on nodes that stay.
bool is_served_without(const model::Cluster& cluster, const store::Statuses& statuses,
                       const v1::Volume& volume);

/// Whether as many hosts are connected to one of those as to @p front. Errors: as
/// check_hosts_follow().
Status check_hosts_have_another(const model::Cluster& cluster, const store::Statuses& statuses,
                                const v1::Volume& front);

/// Whether as many hosts are connected to controller @p next as to the owner, as far as their nodes
/// tell. Errors: conflict (those that are not would wait without an end if it got the volume).
Status check_hosts_follow(const model::Places& places, const store::Statuses& statuses,
                          const v1::Volume& volume, std::uint32_t next);

/// The volume, which @p node owns, with an owner on another node. Errors: precondition (why there
/// is none).
Result<v1::Volume> hand_over(const model::Cluster& cluster, const store::Statuses& statuses,
                             const std::string& node, const v1::Volume& volume);

}  // namespace dnvme::daemon
