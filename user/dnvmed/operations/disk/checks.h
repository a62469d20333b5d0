// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "base/result.h"
#include "model/cluster.h"
#include "operations/intent.h"
#include "sys/backend/backend.h"

/// Checks for disk operations. All functions except present_disks() are pure.
namespace dnvme::daemon {

/// Checks that @p device may become a disk. The error message names its current user and the
/// remedy.
/// Errors: precondition (in use, claimed by other software or another cluster, too small, or a
/// signature without @p force), exists (already a disk of this cluster).
Status check_device(const model::Cluster& cluster, const sys::BlockDevice& device, bool force);

/// Whether the device has a label of this cluster that has no record. This happens after an
/// interrupted `disk create`, or if the disk was deleted while it was missing.
bool has_unrecorded_label(const model::Cluster& cluster, const sys::BlockDevice& device);

/// Whether @p volume has a member on @p disk, in sync or not.
bool has_member_on(const v1::Volume& volume, const v1::Disk& disk);

/// The uuids of the disks that their nodes have found and can use.
Result<std::set<std::string>> present_disks(const Context& context);

/// Derives a disk name from the last component of a path. For example,
/// "/dev/disk/by-id/nvme-ACME_1" gives "nvme-acme_1".
std::string name_from_path(const std::string& path);

}  // namespace dnvme::daemon
