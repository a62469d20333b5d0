// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "operations/intent.h"

/// Changes the number of nodes through which hosts reach a multi-active volume. The legs do not
/// move. Pure, except for generating uuids and reading the time.
namespace dnvme::daemon {

/// Gives @p volume @p count host-facing controllers: frontends in active-active mode, else one
/// owner and standbys. Adds everything to @p intent except the edit of @p volume itself.
/// Errors: invalid (bad count), precondition (the volume is not multi-active, there are too few
/// nodes, or a host would lose its last path), conflict (another change is in progress).
Status set_controllers(const Context& context, v1::Volume& volume, std::uint32_t count,
                       Intent& intent);

}  // namespace dnvme::daemon
