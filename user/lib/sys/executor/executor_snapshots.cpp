// SPDX-License-Identifier: Apache-2.0
// Pauses frontends for snapshots, and reads the space that pools and thin devices use.
#include <cerrno>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>
#include <unistd.h>

#include "model/failover_timers.h"
#include "plan/layers/thin/thin.h"
#include "sys/executor/executor.h"

namespace dnvme::sys {

/// The frontend stays paused after a failure, too.
Status LinuxKernel::pause(const plan::Pause& a) {
    const std::string& frontend = a.uuid;
    {
        const MutexLock lock(mutex_);
        paused_[frontend] = a.pools;
    }
    if (Status sent = dm_.message(frontend, fmt::format("{} {}", DNVME_MSG_PAUSE, ::getpid()));
        !sent)
        return sent;
    const auto since = DmClient::Clock::now();
    for (;;) {
        const FenceResult receipt = dm_.ask_gate(
            frontend, fmt::format("{} {}", DNVME_MSG_DRAIN, SlowSteps::kTimeout.count()));
        if (!receipt || receipt->drained)
            return receipt.map([](const FenceReceipt& /*drained*/) {});
        if (dm_.is_stuck(frontend, since))
            return waits_for_member();
        if (DmClient::Clock::now() > since + timers::kSnapshotPause)
            return fail(Code::unavailable,
                        "its in-flight I/O does not complete: a member is slow or a pool is full");
    }
}

Status LinuxKernel::unpause(const plan::Unpause& a) {
    {
        const MutexLock lock(mutex_);
        if (std::ranges::any_of(paused_[a.uuid],
                                [this](const auto& pool) { return dm_.is_busy(pool); }))
            return waits_for_member();
    }
    Status sent =
        dm_.message(a.uuid, a.after_ms == 0 ? std::string(DNVME_MSG_UNPAUSE)
                                            : fmt::format("{} {}", DNVME_MSG_UNPAUSE, a.after_ms));
    if (sent || (sent.error().sys_errno() != ETIMEDOUT && sent.error().code() != Code::not_found))
        return sent;
    return a.group.empty() ? Status() : fail(Code::conflict, "the pause had already ended");
}

void LinuxKernel::read_pauses(plan::KernelState& state, const KernelPart* part) {
    const MutexLock lock(mutex_);
    std::erase_if(paused_, [&](const auto& entry) {
        const std::string& uuid = entry.first;
        const auto device = state.dm.find(uuid);
        if (device == state.dm.end())
            return part == nullptr || part->contains(id_of_device(uuid));
        const auto status = dm_.gate_status(uuid);
        device->second.is_paused = !status || status->is_paused;
        return !device->second.is_paused;
    });
}

Result<v1::PoolSpace> LinuxKernel::space_used(const std::string& dm_uuid) {
    return dm_.pool_status(dm_uuid).and_then([](const std::vector<plan::DmTarget>& targets) {
        return plan::space_in_use(targets.empty() ? plan::DmTarget() : targets.front());
    });
}

}  // namespace dnvme::sys
