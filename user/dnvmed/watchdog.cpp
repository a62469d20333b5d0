// SPDX-License-Identifier: Apache-2.0
#include "watchdog.h"

#include <atomic>
#include <chrono>
#include <csignal>
#include <thread>

#include <systemd/sd-daemon.h>

namespace dnvme::daemon {

namespace {

constexpr std::chrono::seconds kSignPeriod{1};
/// As systemd gives any service.
constexpr std::chrono::seconds kLongestStop{90};

std::atomic<bool>& has_begun_to_stop() {
    static std::atomic<bool> has = false;
    return has;
}

/// The state thread takes the signal only when its run has ended.
bool is_to_stop() {
    sigset_t pending;
    return has_begun_to_stop() ||
           (sigpending(&pending) == 0 && sigismember(&pending, SIGTERM) == 1);
}

[[noreturn]] void give_signs_of_life() {
    for (std::chrono::seconds left = kLongestStop;; std::this_thread::sleep_for(kSignPeriod)) {
        sd_notify(0, "WATCHDOG=1");
        if (left >= kSignPeriod && is_to_stop()) {
            sd_notify(0, "EXTEND_TIMEOUT_USEC=5000000");
            left -= kSignPeriod;
        }
    }
}

}  // namespace

void feed_watchdog() {
    if (sd_notify(0, "WATCHDOG=1") > 0) {
        std::thread(give_signs_of_life).detach();
    }
}

void tell_of_stop() {
    has_begun_to_stop() = true;
    sd_notify(0, "STOPPING=1");
}

}  // namespace dnvme::daemon
