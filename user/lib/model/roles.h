// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "dnvme/v1/records.pb.h"

/// The roles of a volume (v1::Volume::role), and their stored form. A volume has at most one role,
/// and its name follows from that role. No other code derives a role from a name. Pure.
namespace dnvme::model {

/// Whether users have created @p volume under its own name. This includes clones.
inline bool is_ordinary(const v1::Volume& volume) {
    return volume.role_case() == v1::Volume::ROLE_NOT_SET;
}

/// Whether @p volume is a leg or an additional frontend of another volume.
inline bool is_part(const v1::Volume& volume) {
    return volume.has_leg_of() || volume.has_frontend_of();
}

/// Whether writes fail: @p volume is an attached snapshot or an export, or a part of one.
bool is_read_only(const v1::Volume& volume);

/// Returns the name of the volume to which a leg, frontend or replica belongs, and otherwise that
/// of @p volume.
const std::string& name_of_whole(const v1::Volume& volume);

/// Returns the namespace uuid that hosts see. An additional frontend uses that of its volume.
inline const std::string& namespace_of(const v1::Volume& volume) {
    return volume.has_frontend_of() ? volume.frontend_of().volume_uuid() : volume.uuid();
}

/// Returns the uuid of the v1::VolumeRecord that stores @p volume.
inline const std::string& record_uuid(const v1::Volume& volume) {
    return volume.has_leg_of() ? volume.leg_of().volume_uuid() : namespace_of(volume);
}

/// 0 unless @p volume is an additional frontend.
inline std::uint32_t frontend_number(const v1::Volume& volume) {
    return volume.frontend_of().number();
}

/// Return names such as "v1/0" and "v1/frontend1", which cannot collide with those of users.
std::string leg_name(const std::string& volume, int number);
std::string frontend_name(const std::string& volume, std::uint32_t number);

/// Give @p part its role in @p whole, and the name for that role.
void make_leg_of(v1::Volume& part, const v1::Volume& whole, std::uint32_t number);
void make_frontend_of(v1::Volume& part, const v1::Volume& whole, std::uint32_t number);
/// Names @p volume, or names a part after its volume.
void set_name_of_whole(v1::Volume& volume, const std::string& name);

/// Write the role, the name and the source of @p volume to its record, and read them back. A
/// damaged record that claims several roles gets one of them.
void store_role(const v1::Volume& volume, v1::VolumeRecord& record,
                v1::VolumeRecord::Device& device);
void load_role(const v1::VolumeRecord& record, const v1::VolumeRecord::Device& device,
               v1::Volume& volume);

/// Whether lists of volumes show the volume in @p record, or the one of which it is a replica.
bool is_listed(const v1::VolumeRecord& record);

}  // namespace dnvme::model
