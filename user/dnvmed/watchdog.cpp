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

void give_signs_of_life() {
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
    const bool has_systemd = sd_notify(0, "WATCHDOG=1") != 0;  // also if that one has failed
    if (has_systemd) {
        std::thread(give_signs_of_life).detach();
    }
}

void tell_of_stop() {
    has_begun_to_stop() = true;
    sd_notify(0, "STOPPING=1");
}

}  // namespace dnvme::daemon
