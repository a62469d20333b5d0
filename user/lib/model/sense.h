// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "model/places.h"

/// Records of volumes that can be read, and that no daemon of ours should have written. Such a
/// volume is neither built nor moved; hosts can be detached, and it can be deleted. What its record
/// still names stays in the kernel. All others go on. Pure.
namespace dnvme::model {

/// What is wrong with the record of @p volume, as "its record has no legs". Empty: it has legs,
/// each of them its members, and its owners and resizes are there.
std::string why_senseless(const Places& places, const v1::Volume& volume);
inline bool is_senseless(const Places& places, const v1::Volume& volume) {
    return !why_senseless(places, volume).empty();
}

/// The same of all its fronts and legs. Errors: precondition (names the record).
Status check_sense(const Cluster& cluster, const v1::Volume& volume);

}  // namespace dnvme::model
