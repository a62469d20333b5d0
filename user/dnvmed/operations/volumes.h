// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "operations/intent.h"

/// What the verbs of volumes share.
namespace dnvme::daemon {

/// Nodes that are offline and do not serve the volume, for Intent::without: no host reaches its
/// data through them, and they catch up with its record before one does.
std::set<std::string> bystanders(const Context& context, const v1::Volume& volume);

/// Whether a leg or a front may get the name @p part. Errors: precondition.
Status check_free_part(const model::Cluster& cluster, const std::string& part);

}  // namespace dnvme::daemon
