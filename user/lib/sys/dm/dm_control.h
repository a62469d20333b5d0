// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

#include <linux/dm-ioctl.h>

#include "base/fd.h"
#include "base/result.h"

/// Helpers for the two device-mapper ioctls that bypass libdevmapper; see dm_events.h and
/// dm_names.h.
namespace dnvme::sys {

/// Opens the control device. Errors: unavailable (module dm-mod is missing).
Result<Fd> open_dm_control();

/// Returns the ioctl header for a buffer of @p size_bytes, which includes the header.
dm_ioctl dm_question(std::size_t size_bytes = sizeof(dm_ioctl));

}  // namespace dnvme::sys
