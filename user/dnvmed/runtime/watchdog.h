// SPDX-License-Identifier: Apache-2.0
#pragma once

/// Keep-alive messages for systemd; see sd_notify(3). Without systemd these functions do nothing.
///
/// systemd does not notice the death of a daemon that leaves stuck threads
/// (sys/os/stuck_threads.h), and then waits for the unit's stop timeout four times. That timeout is
/// therefore short, and a live daemon extends it. The start timeout is extended without limit,
/// because a restarted daemon would have to repeat the same first run.
namespace dnvme::daemon {

/// Starts a thread that sends the keep-alives. The state thread cannot send them, because it may
/// block on disks for minutes. SIGTERM must be blocked.
void feed_watchdog();

/// Reports that the daemon has begun to stop. Any thread.
void notify_stopping();

}  // namespace dnvme::daemon
