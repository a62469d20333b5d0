// SPDX-License-Identifier: Apache-2.0
#include "monitors/stall_watch.h"

#include <utility>

#include <spdlog/spdlog.h>

#include "sys/nvme_host/stalls.h"

namespace dnvme::daemon {

StallWatch::~StallWatch() {
    {
        const MutexLock lock(mutex_);
        stops_ = true;
    }
    stopping_.notify_one();
    if (thread_.joinable()) {
        thread_.join();
    }
}

void StallWatch::start() {
    thread_ = std::thread([this] { run(); });
}

void StallWatch::watch(std::string host_nqn) {
    const MutexLock lock(mutex_);
    host_nqn_ = std::move(host_nqn);
}

std::string StallWatch::host_nqn() {
    const MutexLock lock(mutex_);
    return host_nqn_;
}

bool StallWatch::pause() {
    const auto end = std::chrono::steady_clock::now() + sys::Stalls::kPeriod;
    const MutexLock lock(mutex_);
    while (!stops_ && std::chrono::steady_clock::now() < end) {
        stopping_.wait_until(mutex_, end);
    }
    return !stops_;
}

void StallWatch::run() {
    sys::Stalls stalls("/sys");
    while (pause()) {
        for (const std::string& address : stalls.poll(host_nqn())) {
            spdlog::warn(
                "I/O to {} stalls again, and fails if it times out: check the network, its MTU, "
                "and the disks of that node",
                address);
        }
    }
    sys::Stalls("/sys").poll(host_nqn());  // a new instance has no stalls, so it resets all delays
}

}  // namespace dnvme::daemon
