// SPDX-License-Identifier: Apache-2.0
// What gates hold while exports end. The kernel ends none with I/O under way, and cannot be
// interrupted while it waits for that.
#include <chrono>
#include <future>
#include <optional>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "model/names.h"
#include "sys/aside.h"
#include "sys/dm_text.h"
#include "sys/executor.h"

namespace dnvme::sys {
namespace {

constexpr std::chrono::milliseconds kFailAgain{20};

}  // namespace

/// A gate that is live holds nothing, and refuses to fail it.
Status LinuxKernel::fail_held(const std::string& uuid) {
    fail_from_now(uuid);
    const auto gate = dm_.gate_status(uuid);
    return gate && gate->state == DNVME_STATE_LIVE ? Status()
                                                   : dm_.message(uuid, DNVME_MSG_FAIL_HELD);
}

/// An array above a fenced gate goes on writing its superblock, and whatever takes it down waits
/// for that. Once for all who wait at the same time.
void LinuxKernel::fail_again() {
    const MutexLock lock(mutex_);
    if (std::chrono::steady_clock::now() < failed_at_ + kFailAgain)
        return;
    for (const std::string& uuid : failing_)
        (void)dm_.message(uuid, DNVME_MSG_FAIL_HELD);  // one that is gone holds nothing
    failed_at_ = std::chrono::steady_clock::now();
}

void LinuxKernel::fail_from_now(const std::string& uuid) {
    const MutexLock lock(mutex_);
    failing_.insert(uuid);
}

void LinuxKernel::fail_no_more(const std::string& uuid) {
    const MutexLock lock(mutex_);
    failing_.erase(uuid);
}

Status LinuxKernel::run_while_failing(const std::function<Status()>& step) {
    std::future<Status> done = run_aside(step);
    while (done.wait_for(kFailAgain) == std::future_status::timeout)
        fail_again();
    return done.get();
}

/// An attempt that was given up may have been the last: the export has stayed, and served.
DmClient::Clock::time_point LinuxKernel::draining_since(const std::string& gate) {
    const Draining now{.since = DmClient::Clock::now(), .ios_done = ios_done(gate)};
    const MutexLock lock(mutex_);
    Draining& known = draining_.try_emplace(gate, now).first->second;
    if (known.ios_done != now.ios_done)
        known = now;
    return known.since;
}

Status LinuxKernel::drain(const std::string& gate) {
    const std::string question = fmt::format("{} {}", DNVME_MSG_DRAIN, kFailAgain.count());
    auto next_look = std::chrono::steady_clock::now() + SlowSteps::kPatience;
    std::optional<DmClient::Clock::time_point> since;
    for (;;) {
        const FenceResult receipt = dm_.ask_gate(gate, question);
        if (!receipt || receipt->drained) {
            const MutexLock lock(mutex_);
            draining_.erase(gate);
            return receipt.map([](const FenceReceipt& /*drained*/) {});
        }
        fail_again();
        if (std::chrono::steady_clock::now() < next_look)
            continue;
        if (!since)
            since = draining_since(gate);
        if (dm_.is_stuck(gate, *since))
            return waits_for_member();
        next_look = std::chrono::steady_clock::now() + SlowSteps::kPatience;
    }
}

/// One that was live is so again afterwards, since it may stay. Whatever it sends on then is only
/// late, as it could have been on its way here.
Status LinuxKernel::run_drained(const std::string& gate, const std::function<Status()>& step) {
    if (gate.empty())
        return run_while_failing(step);
    const auto before = dm_.gate_status(gate);
    if (!before)
        return run_while_failing(step);
    const bool was_live = before->state == DNVME_STATE_LIVE;
    Status done = (was_live ? dm_.message(gate, DNVME_MSG_HOLD) : Status())
                      .map([&] { fail_from_now(gate); })
                      .and_then([&] { return dm_.message(gate, DNVME_MSG_FAIL_HELD); })
                      .and_then([&] { return drain(gate); })
                      .and_then([&] { return run_while_failing(step); });
    if (!was_live)
        return done;
    fail_no_more(gate);
    Status released = dm_.message(gate, DNVME_MSG_RELEASE);
    return done ? released : done;
}

/// A daemon may have died in run_drained(). Nothing else makes a gate with legs hold.
Status LinuxKernel::release_exported() {
    const auto devices = dm_.list();
    if (!devices)
        return pass(devices.error());
    for (const ListedDm& device : *devices) {
        const std::string& uuid = device.info.uuid;
        if (!model::is_kind(uuid, {model::DmKind::front, model::DmKind::gate}))
            continue;
        const auto gate = dm_.gate_status(uuid);
        if (!gate || gate->state != DNVME_STATE_HELD || gate->legs.empty())
            continue;
        if (Status released = dm_.message(uuid, DNVME_MSG_RELEASE); !released)
            return released;
    }
    return {};
}

}  // namespace dnvme::sys
