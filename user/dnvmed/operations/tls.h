// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "operations/intent.h"

namespace dnvme::daemon {

inline bool is_for_hosts(v1::Tls tls) {
    return tls == v1::TLS_HOSTS || tls == v1::TLS_ALL;
}
inline bool is_for_nodes(v1::Tls tls) {
    return tls == v1::TLS_NODES || tls == v1::TLS_ALL;
}

/// Checks that @p edits make no volume depend on TLS on another node that cannot use it. Automatic
/// placement avoids such nodes; this covers the nodes and disks that a request names. Errors:
/// precondition.
Status check_tls_nodes(const model::Cluster& cluster, const std::vector<Edit>& edits);

/// Names the nodes that cannot use TLS, and why. Empty if there are none.
std::string nodes_without_tls(const model::Cluster& cluster);

/// Applies `volume set --tls` to @p volume. The legs of a multi-active volume are added to @p
/// intent. Errors: invalid, precondition.
Status set_tls(const model::Cluster& cluster, v1::Tls tls, v1::Volume& volume, Intent& intent);

}  // namespace dnvme::daemon
