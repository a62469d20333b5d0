// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dnvme/v1/objects.pb.h"
#include "dnvme/v1/records.pb.h"

/// Builds the public form of a record. A field of a record reaches the API only if it is copied
/// here. Pure.
namespace dnvme::daemon {

v1::NodeInfo info_of(const v1::Node& node);
v1::DiskInfo info_of(const v1::Disk& disk);
v1::VolumeInfo info_of(const v1::Volume& volume);
v1::SnapshotInfo info_of(const v1::Snapshot& snapshot);
v1::HostInfo info_of(const v1::Host& host);
v1::HeadInfo info_of(const v1::Head& head);

}  // namespace dnvme::daemon
