// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "plan/layers/layer.h"

/// The slice layer: dm-linear over the parts of a disk that belong to one member.
namespace dnvme::plan {

std::unique_ptr<Layer> make_slice_layer(const Layer* lower);

/// The logical disk: the concatenation of the member's slices.
DmDevice ld_device(const v1::LogicalDisk& member);

}  // namespace dnvme::plan
