// SPDX-License-Identifier: Apache-2.0
#include "runtime/watchdog.h"

#include <atomic>
#include <chrono>
#include <csignal>
#include <thread>

#include <systemd/sd-daemon.h>

namespace dnvme::daemon {

namespace {

constexpr std::chrono::seconds kSignPeriod{1};
/// The default stop timeout of systemd.
constexpr std::chrono::seconds kLongestStop{90};

std::atomic<bool>& has_begun_to_stop() {
    static std::atomic<bool> has = false;
    return has;
}

/// Also checks for a pending SIGTERM, because the state thread handles it only after its current
/// run.
bool is_to_stop() {
    sigset_t pending;
    return has_begun_to_stop() ||
           (sigpending(&pending) == 0 && sigismember(&pending, SIGTERM) == 1);
}

void send_keepalives() {
    for (std::chrono::seconds stopping{0}; stopping < kLongestStop;) {
        sd_notify(0, "WATCHDOG=1\nEXTEND_TIMEOUT_USEC=10000000");
        std::this_thread::sleep_for(kSignPeriod);
        if (is_to_stop()) {
            stopping += kSignPeriod;
        }
    }
}

}  // namespace

void feed_watchdog() {
    const bool has_systemd = sd_notify(0, "WATCHDOG=1") != 0;  // a send error also counts
    if (has_systemd) {
        std::thread(send_keepalives).detach();
    }
}

void notify_stopping() {
    has_begun_to_stop() = true;
    sd_notify(0, "STOPPING=1");
}

}  // namespace dnvme::daemon
