// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "operations/intent.h"

/// What the verbs of volumes share.
namespace dnvme::daemon {

/// What is done with a volume as a whole is not done with one of its parts. Errors: precondition.
Status check_own(const v1::Volume& volume);

/// A volume that may be changed: it stays, is no part of another, and its records make sense.
/// Errors: not_found, precondition.
Result<v1::Volume> find_own_volume(const Context& context, const std::string& name);

/// Nodes that are offline and do not serve the volume, for Intent::without: no host reaches its
/// data through them, and they catch up with its record before one does.
std::set<std::string> bystanders(const Context& context, const v1::Volume& volume);

/// Whether a leg or a front may get the name @p part. Errors: precondition.
Status check_free_part(const model::Cluster& cluster, const std::string& part);

}  // namespace dnvme::daemon
