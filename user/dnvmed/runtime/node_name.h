// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "base/result.h"
#include "model/cluster.h"
#include "runtime/config.h"

/// Keeps the name of a node when the host name or the configuration changes.
///
/// While the store uses the name, Config::name_file holds one line: the name of the node and the
/// uuid of the cluster. An empty path disables the file.
namespace dnvme::daemon {

inline constexpr const char* kNodeNamePath = "/var/lib/dnvme/node-name";

/// Sets Config::node to the name in the file, if the file exists. A different configured name moves
/// to Config::ignored_name. Errors: invalid (the file is damaged), internal.
Status recall_node_name(Config& config);

/// Whether @p cluster has a node of this name, or a head on a machine of this name.
bool is_name_in_use(const model::Cluster& cluster, const std::string& node);

/// Writes the file if the name is in use. Removes it if the cluster that the file names no longer
/// uses the name. Errors: no_space, internal.
Status remember_node_name(const Config& config, const model::Cluster& cluster);

}  // namespace dnvme::daemon
