// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

#include <linux/dm-ioctl.h>

#include "base/fd.h"
#include "base/result.h"

/// For the two questions to device-mapper that do not go through libdevmapper: those of
/// dm_events.h and dm_names.h.
namespace dnvme::sys {

/// Error: unavailable (module dm-mod is missing).
Result<Fd> open_dm_control();

/// The beginning of a buffer of @p size_bytes, this header included.
dm_ioctl dm_question(std::size_t size_bytes = sizeof(dm_ioctl));

}  // namespace dnvme::sys
