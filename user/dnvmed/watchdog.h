// SPDX-License-Identifier: Apache-2.0
#pragma once

/// Signs of life for systemd, which hears of no death that leaves orphans (sys/orphans.h), and then
/// lets the unit's time for a stop run out four times. So that time is short, and a daemon that
/// lives asks for more: see sd_notify(3). So it does for its first run, without limit: another
/// daemon would have the same to do. Without systemd nothing happens.
namespace dnvme::daemon {

/// From now on, by a thread of its own: the state thread may wait for disks for minutes. SIGTERM
/// must be blocked.
void feed_watchdog();

/// The daemon has begun to stop. Any thread.
void tell_of_stop();

}  // namespace dnvme::daemon
