// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "operations/intent.h"

/// Through how many nodes hosts reach a volume with several active controllers. Its legs stay where
/// they are. Pure but for uuids and the time.
namespace dnvme::daemon {

/// Gives @p volume @p count controllers for its hosts: standbys, or fronts if all of them serve.
/// Adds to @p intent all but the edit of @p volume itself.
/// Errors: invalid (the count), precondition (it has one active controller; too few nodes; hosts
/// would be left without a way), conflict (it is in the middle of another change).
Status set_controllers(const Context& context, v1::Volume& volume, std::uint32_t count,
                       Intent& intent);

}  // namespace dnvme::daemon
