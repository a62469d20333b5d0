// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

#include "base/result.h"
#include "model/places.h"

/// When a volume's preferred site wins against an owner elsewhere. The owner waits by this rule,
/// and the leader acts by it. Pure.
namespace dnvme::model {

using MemberTest = std::function<bool(const v1::LogicalDisk&)>;

/// Whether the owner is outside the site, and for some leg reaches none of the members that are
/// in-sync there.
bool is_cut_off_from_preferred(const Places& places, const v1::Volume& volume,
                               const MemberTest& is_reached);
/// Whether all legs could start with those members in the site that are there. Legs that are
/// volumes always could: they come to the site by the same rule.
bool has_all_in_preferred(const Places& places, const v1::Volume& volume,
                          const MemberTest& is_there);
/// Errors: precondition (@p volume prefers a site in which it has no controller).
Status check_controller_in_preferred(const Places& places, const v1::Volume& volume);

}  // namespace dnvme::model
