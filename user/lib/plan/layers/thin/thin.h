// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "plan/layers/layer.h"

/// The thin layer: a dm-thin pool for each leg, with one thin volume.
namespace dnvme::plan {

std::unique_ptr<Layer> make_thin_layer(const Layer* lower);

}  // namespace dnvme::plan
