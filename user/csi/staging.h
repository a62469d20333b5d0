// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "csi/attachments.h"
#include "csi/calls.h"
#include "csi/mounts.h"

/// Makes a connected volume usable at a path. Each function can be repeated after it was killed at
/// any point. Errors: those that the specification lists for its call.
namespace dnvme::csi {

/// Mounts the file system of a volume on @p path, and creates it if the volume is blank. A raw
/// volume needs no mount.
Status stage(Cluster& cluster, const v1::VolumeView& view, const Device& device,
             const spec::VolumeCapability& capability, const std::string& path);

/// Binds the staged file system, or the device node, to the target path.
Status bind_target(const Device& device, const spec::NodePublishVolumeRequest& request);

/// Whether the device of @p mount has disappeared, as it does when this node is fenced.
bool is_orphaned(const Mount& mount);

}  // namespace dnvme::csi
