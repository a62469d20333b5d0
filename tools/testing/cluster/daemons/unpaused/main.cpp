// SPDX-License-Identifier: Apache-2.0
//
// dnvmed, but it takes snapshots without pausing I/O, and waits before it copies each leg.
#include <chrono>
#include <thread>
#include <variant>

#include <spdlog/spdlog.h>

#include "base/mutex.h"
#include "forwarding_kernel.h"
#include "start.h"

namespace dnvme::test {
namespace {

/// Long enough for several writes of a slow guest.
constexpr std::chrono::milliseconds kDelayPerLeg{500};

class UnpausedKernel final : public ForwardingKernel {
  public:
    using ForwardingKernel::ForwardingKernel;

    Status run(const plan::Action& action) override {
        if (const auto* pause = std::get_if<plan::Pause>(&action)) {
            const MutexLock lock(mutex_);
            paused_.insert(pause->uuid);
            return {};
        }
        if (const auto* unpause = std::get_if<plan::Unpause>(&action)) {
            const MutexLock lock(mutex_);
            if (unpause->after_ms == 0)
                paused_.erase(unpause->uuid);
            return {};
        }
        if (const auto* create = std::get_if<plan::CreateThin>(&action);
            create != nullptr && create->is_live())
            std::this_thread::sleep_for(kDelayPerLeg);
        return machine().run(action);
    }

    Result<plan::KernelState> probe(const std::vector<sys::BlockDevice>& labelled) override {
        auto state = machine().probe(labelled);
        if (state) {
            const MutexLock lock(mutex_);
            for (auto& [uuid, device] : state->dm)
                device.is_paused = paused_.contains(uuid);
        }
        return state;
    }

  private:
    Mutex mutex_;
    /// The dm uuids of the frontends that are reported as paused.
    std::set<std::string> paused_ DNVME_GUARDED_BY(mutex_);
};

Result<std::unique_ptr<sys::Kernel>> open_kernel() {
    spdlog::warn("test build, must not hold data: snapshots are not consistent");
    return sys::open_kernel().map([](auto machine) -> std::unique_ptr<sys::Kernel> {
        return std::make_unique<UnpausedKernel>(std::move(machine));
    });
}

}  // namespace
}  // namespace dnvme::test

int main(int argc, char** argv) {
    return dnvme::daemon::start(argc, argv, {.open_kernel = dnvme::test::open_kernel});
}
