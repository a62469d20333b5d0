// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "model/cluster.h"
#include "model/places.h"
#include "store/statuses.h"

/// Which volumes get another owner because a node is lost, or are shut there because others serve
/// them, too (model/fronts.h). Pure.
///
/// A daemon that is gone is not enough: the data path of its node may be in the best of health. A
/// node is lost to a volume when, besides, no other node that is online and has a member of it that
/// is in-sync has a connection from there; or when a change of its owner waits for that daemon.
/// That decides when it is done, never whether it is safe: for that the receipts and the lease are
/// there.
namespace dnvme::daemon {

struct Takeover {
    v1::Volume volume;  ///< as it is to be recorded, by compare-and-swap
    std::string lost;   ///< name of the node
    std::string owner;  ///< name of the node of its owner from now on; if shut, still @ref lost
};

/// @p given_up_unix_s: nodes that are offline since then, or longer, are lost whatever is heard of
/// them; as v1::NodeAbsence's time.
std::vector<Takeover> takeovers(const model::Cluster& cluster, const store::Statuses& statuses,
                                std::optional<std::int64_t> given_up_unix_s = std::nullopt);

/// Why @p volume would not fail over if the node of its owner were lost now; empty if it would.
/// Precondition: it has a standby on another node, and its record is valid.
std::string failover_obstacle(const model::Places& places, const store::Statuses& statuses,
                              const v1::Volume& volume);

/// Nodes that are offline and have members of the volume that are in-sync, if without them the
/// others are not enough for another owner; else none.
std::set<std::string> nodes_missed(const model::Places& places, const store::Statuses& statuses,
                                   const v1::Volume& volume);

}  // namespace dnvme::daemon
