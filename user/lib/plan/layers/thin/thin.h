// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "plan/layers/layer.h"

namespace dnvme::plan {

/// The pool layer: a dm-thin pool for each leg.
std::unique_ptr<Layer> make_pool_layer(const Layer* lower);
/// The thin layer: the thin device of each volume in these pools.
std::unique_ptr<Layer> make_thin_layer(const Layer* lower);

}  // namespace dnvme::plan
