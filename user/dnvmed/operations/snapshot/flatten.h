// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "operations/intent.h"
#include "operations/volume/spec.h"

/// Requests that move a volume to new legs of its own. See Documentation/internals/flatten.md.
namespace dnvme::daemon {

/// Adds the request and the first destinations for the volume @p name to @p cluster, which is an
/// edited copy of that of @p context. The new legs differ from the present ones by @p changes. Adds
/// the destinations to @p intent. The caller adds the changed parts of the volume. Errors: invalid,
/// precondition, no_space.
Status begin_flatten(const Context& context, model::Cluster& cluster, const std::string& name,
                     const v1::VolumeSpec& changes, std::uint64_t bytes_per_s, Intent& intent);

/// Checks that a copy of @p volume cannot read blocks that are known to be damaged. Errors:
/// precondition.
Status check_no_findings(const model::Cluster& cluster, const v1::Volume& volume);

/// Checks the rate limit of a copy. Errors: invalid.
Status check_copy_rate(std::uint64_t bytes_per_s);

/// Creates the next attempt for the part with this uuid, or records why that is not possible.
/// Ends an attempt whose destination is overdue. Errors: conflict (nothing is due).
Result<Intent> retry_flatten(const Context& context, const std::string& part_uuid);

/// Checks that @p volume is not being flattened or migrated. Errors: conflict.
Status check_not_flattening(const model::Cluster& cluster, const v1::Volume& volume);

}  // namespace dnvme::daemon
