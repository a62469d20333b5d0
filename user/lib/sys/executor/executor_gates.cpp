// SPDX-License-Identifier: Apache-2.0
// Handles held I/O while exports are removed. The kernel removes no export that has I/O in flight,
// and that wait cannot be interrupted.
#include <optional>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "plan/layers/device.h"
#include "sys/executor/executor.h"

namespace dnvme::sys {

/// A live gate holds no I/O, and rejects the message.
Status LinuxKernel::fail_all(const std::string& uuid) {
    const auto gate = dm_.gate_status(uuid);
    return gate && gate->state == DNVME_STATE_LIVE ? Status()
                                                   : dm_.message(uuid, DNVME_MSG_FAIL_ALL);
}

Status LinuxKernel::fail_none(const std::string& uuid) {
    return uuid.empty() ? Status() : dm_.message(uuid, DNVME_MSG_FAIL_NONE);
}

/// Restarts the timer if the gate has completed I/O since: the export may have stayed and served
/// after an abandoned attempt.
DmClient::Clock::time_point LinuxKernel::draining_since(const std::string& gate) {
    const Draining now{.since = DmClient::Clock::now(), .ios_done = ios_done(gate)};
    const MutexLock lock(mutex_);
    Draining& known = draining_.try_emplace(gate, now).first->second;
    if (known.ios_done != now.ios_done)
        known = now;
    return known.since;
}

Status LinuxKernel::drain(const std::string& gate) {
    const std::string question = fmt::format("{} {}", DNVME_MSG_DRAIN, SlowSteps::kTimeout.count());
    std::optional<DmClient::Clock::time_point> since;
    for (;;) {
        const FenceResult receipt = dm_.ask_gate(gate, question);
        if (!receipt || receipt->drained) {
            const MutexLock lock(mutex_);
            draining_.erase(gate);
            return receipt.map([](const FenceReceipt& /*drained*/) {});
        }
        if (!since)
            since = draining_since(gate);
        if (dm_.is_stuck(gate, *since))
            return waits_for_member();
    }
}

/// A gate that was live is released afterwards, because it may stay. I/O that it passes on then is
/// merely late, like I/O that was delayed in the network.
Status LinuxKernel::run_drained(const std::string& gate, const std::function<Status()>& step) {
    if (gate.empty())
        return step();
    const auto before = dm_.gate_status(gate);
    if (!before)
        return step();
    const bool was_live = before->state == DNVME_STATE_LIVE;
    Status done = (was_live ? dm_.message(gate, DNVME_MSG_HOLD) : Status())
                      .and_then([&] { return dm_.message(gate, DNVME_MSG_FAIL_ALL); })
                      .and_then([&] { return drain(gate); })
                      .and_then(step);
    if (!was_live)
        return done;
    Status released = dm_.message(gate, DNVME_MSG_RELEASE);
    return done ? released : done;
}

/// A daemon may have died in run_drained(). The kernel itself ends the pause of a dead daemon.
Status LinuxKernel::release_exported() {
    const auto devices = dm_.list();
    if (!devices)
        return pass(devices.error());
    for (const ListedDm& device : *devices) {
        const std::string& uuid = device.info.uuid;
        if (!plan::has_property(uuid, &plan::DeviceKind::can_fence))
            continue;
        const auto gate = dm_.gate_status(uuid);
        if (!gate || gate->state != DNVME_STATE_HELD || gate->legs.empty() || gate->is_paused)
            continue;
        if (Status released = dm_.message(uuid, DNVME_MSG_RELEASE); !released)
            return released;
    }
    return {};
}

}  // namespace dnvme::sys
