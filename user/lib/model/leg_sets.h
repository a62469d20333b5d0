// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "model/roles.h"

/// The relation between volumes and leg sets (v1::LegSet). Pure.
///
/// A leg set is created for one volume, its base volume, and has the same uuid. Clones and attached
/// snapshots are further volumes on the same leg set. Every v1::Volume contains a copy of its leg
/// set. Decisions about legs, members and owners are made once, for the base volume, which exists
/// for as long as the leg set does (v1::Volume.retained).
///
/// Joining and splitting lose no field of a record, including those that this build does not know.
namespace dnvme::model {

inline bool is_base(const v1::Volume& volume) {
    return volume.leg_set().empty();
}

/// Returns the uuid of the volume's leg set, which is also that of the base volume.
inline const std::string& leg_set_of(const v1::Volume& volume) {
    return is_base(volume) ? volume.uuid() : volume.leg_set();
}

/// The entries of Cluster::volumes that are base volumes: one for each leg set.
std::vector<std::pair<const std::string&, const v1::Volume&>> base_volumes(const Cluster& cluster);

/// Returns the base volume of @p volume, or @p volume itself if there is none.
const v1::Volume& base_of(const Cluster& cluster, const v1::Volume& volume);

/// Returns all volumes on the leg set with this uuid, ordered by name.
std::vector<const v1::Volume*> volumes_on(const Cluster& cluster, const std::string& leg_set);

/// Returns all volumes in the order in which they are built: legs before the volumes that are
/// stacked on them, and base volumes before the others on their leg sets.
std::vector<const v1::Volume*> bottom_up(const Cluster& cluster);

/// Converts the uuid of a leg or a standby in the leg set to the uuid that names the corresponding
/// devices of @p volume, and back. For a base volume, both are the same.
std::string own_uuid(const v1::Volume& volume, const std::string& uuid);

/// Extracts the leg set, without v1::LegSet::ports.
v1::LegSet split_leg_set(const v1::Volume& volume);
/// Extracts the volume's entry in v1::LegSet::ports.
v1::LegSet::Ports split_ports(const v1::Volume& volume);

/// Adds @p volume to @p record as one device. The main device also provides the user's settings.
void add_device(v1::VolumeRecord& record, const v1::Volume& volume);

/// The inverse of the three functions above. @p device belongs to @p record.
v1::Volume join(const v1::VolumeRecord& record, const v1::VolumeRecord::Device& device,
                const v1::LegSet& leg_set);

/// Inserts or replaces @p volume, and copies its leg set to the other volumes on that leg set.
void put(Cluster& cluster, const v1::Volume& volume);

/// Reserves a thin id in the leg set of @p volume. Errors: no_space (all 2^24 were used).
Result<std::uint32_t> allocate_thin_id(v1::Volume& volume);

}  // namespace dnvme::model
