// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "plan/layers/layer.h"

/// The checksums of a member (dnvme-member), directly below its disk gate. The layer's space
/// depends on the member and not on the leg, so model/checksums.h accounts for it.
namespace dnvme::plan {

/// It maps the disk itself if the member has one slice.
inline constexpr DeviceKind kSumsKind{.name = "sums", .maps_disks = true};

std::unique_ptr<Layer> make_checksum_layer(const Layer* lower);

}  // namespace dnvme::plan
