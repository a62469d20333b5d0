// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "model/cluster.h"

/// Volumes that several controllers serve to hosts at the same time (v1::MODE_ACTIVE_ACTIVE). Pure.
///
/// Each of these controllers is the front of a volume of its own (v1::Volume.front_of), on a node
/// of its own, and stands on the same legs through gates of its own. So one of them can be stopped
/// whatever it has in flight, while the others go on: it is shut() then, see handover.h.
namespace dnvme::model {

/// "v1/front1": nobody can give such a name.
std::string front_name(const std::string& volume, std::uint32_t number);

/// Front @p number of @p first, which stands on @p legs and is front 0. New uuids; on no node yet.
v1::Volume make_front(const v1::Volume& first, std::uint32_t number, std::vector<v1::Volume>& legs);
/// The same for a volume that is in use, as large as it is now, with the lowest number that is
/// free.
v1::Volume further_front(const Cluster& cluster, const v1::Volume& first);

/// All fronts of the volume that @p volume is a front of, itself too, by number. A volume that one
/// controller serves is its only front.
std::vector<const v1::Volume*> fronts_of(const Cluster& cluster, const v1::Volume& volume);
/// Whether hosts do not see all of it yet on some way.
bool is_growing(const Cluster& cluster, const v1::Volume& volume);
/// Front 0: its record says what people asked for, such as the hosts. @p volume if the store does
/// not know it.
const v1::Volume& first_front(const Cluster& cluster, const v1::Volume& volume);

}  // namespace dnvme::model
