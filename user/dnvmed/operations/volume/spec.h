// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dnvme/v1/records.pb.h"
#include "dnvme/v1/spec.pb.h"
#include "model/fields.h"

/// The options of a volume as one value, from which design_volume() builds the records. Pure.
///
/// A new option of the legs is a field with the same name in v1::VolumeSpec,
/// v1::CreateVolumeRequest and v1::Leg. Every operation then carries it. To make it changeable,
/// also add it to v1::FlattenVolumeRequest and v1::Flatten.
namespace dnvme::daemon {

/// The options that @p request sets.
inline v1::VolumeSpec spec_in(const google::protobuf::Message& request) {
    return model::converted<v1::VolumeSpec>(request);
}

/// The options for another volume like @p volume, which has pools of its own or is a clone. The
/// disks, the nodes and the number of standbys are left to the placement.
v1::VolumeSpec spec_of(const v1::Volume& volume);

/// Returns @p spec with the options that @p changes sets. An option that is set also resets those
/// that depend on it: the members of another redundancy, for example.
v1::VolumeSpec with_changes(v1::VolumeSpec spec, v1::VolumeSpec changes);

}  // namespace dnvme::daemon
