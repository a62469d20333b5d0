// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "plan/state/kernel_state.h"

namespace dnvme::sys {

/// Makes a running parity array detect the failure of the members that its next table, @p wanted,
/// omits. Their gates already return errors. The call blocks while another gate holds I/O, so run
/// it in a slow step.
///
/// If md detects the failure during a suspend, the suspend and all I/O can deadlock.
/// md_stop_writes() holds the array lock while it waits for all stripes. A stripe that rewrites
/// unreadable data outlives its bio. After a failure, no stripe proceeds until the superblocks are
/// written, which needs the same lock.
///
/// No error is returned: md does not read from a member that it is rebuilding, and the new table is
/// needed in any case.
void show_failures_to(const plan::DmDevice& wanted);

}  // namespace dnvme::sys
