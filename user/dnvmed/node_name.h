// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "base/result.h"
#include "config.h"
#include "model/cluster.h"

/// Keeps the name of a node when the host name or the configuration changes.
///
/// While the store has a record of this node, Config::name_file holds one line: the name of the
/// node and the uuid of the cluster. An empty path disables both functions.
namespace dnvme::daemon {

inline constexpr const char* kNodeNamePath = "/var/lib/dnvme/node-name";

/// Sets Config::node to the name in the file, if the file exists. A different configured name moves
/// to Config::ignored_name. Errors: invalid (the file is damaged), internal.
Status recall_node_name(Config& config);

/// Writes the file if @p cluster has this node, and removes it if the node was deleted from the
/// cluster that the file names. Errors: no_space, internal.
Status remember_node_name(const Config& config, const model::Cluster& cluster);

}  // namespace dnvme::daemon
