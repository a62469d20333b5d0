// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "plan/kernel_state.h"

namespace dnvme::sys {

/// Has the running array with parity find out that the members have failed which its next table,
/// that of @p wanted, does not have. Their gates answer with errors by now. Blocks while another
/// one holds: for a slow step.
///
/// md must not find that out during a suspend, or that may never end, nor any I/O.
/// md_stop_writes() has the lock of the array while it waits for all stripes; one that writes back
/// what could not be read outlives its bio; and after a failure no stripe goes on before the
/// superblocks are written, which needs that lock.
///
/// No error: md reads nothing from a member that it rebuilds, and the table is needed all the same.
void show_failures_to(const plan::DmDevice& wanted);

}  // namespace dnvme::sys
