// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <ctime>
#include <string>
#include <vector>

#include "sim/sim.h"

namespace dnvme::bench {

/// A simulated machine that knows what its steps and probes have taken. For one thread.
class TimedSimulator final : public sys::Kernel {
  public:
    sys::Disks& disks() override { return machine_.disks(); }
    sys::Heads& heads() override { return machine_.heads(); }
    Result<plan::KernelState> probe(const std::vector<sys::BlockDevice>& labelled) override {
        const Lap lap(ticks_);
        return machine_.probe(labelled);
    }
    Result<plan::KernelState> probe_part(const std::vector<sys::BlockDevice>& labelled,
                                         const sys::KernelPart& part) override {
        const Lap lap(ticks_);
        return machine_.probe_part(labelled, part);
    }
    void ask_members(plan::KernelState& state) override {
        const Lap lap(ticks_);
        machine_.ask_members(state);
    }
    Status run(const plan::Action& action) override {
        const Lap lap(ticks_);
        return machine_.run(action);
    }
    Result<plan::KernelState> probe_exports() override { return machine_.probe_exports(); }
    Result<plan::KernelState> probe_busy_ports() override { return machine_.probe_busy_ports(); }
    Result<plan::KernelState> probe_connections() override { return machine_.probe_connections(); }
    std::vector<sys::FenceResult> fence_all(const std::vector<plan::Fence>& fences) override {
        return machine_.fence_all(fences);
    }
    std::uint64_t ios_done(const std::string& uuid) override { return machine_.ios_done(uuid); }
    Result<v1::PoolSpace> space_used(const std::string& uuid) override {
        return machine_.space_used(uuid);
    }
    Result<sys::CommandDevice> open_commands() override { return machine_.open_commands(); }

    /// Milliseconds of one CPU in the probes of devices and in run() so far.
    [[nodiscard]] double spent_ms() const {
        return 1000.0 * static_cast<double>(ticks_) / CLOCKS_PER_SEC;
    }

  private:
    /// Adds the CPU time of its life to a sum.
    class Lap {
      public:
        explicit Lap(std::clock_t& sum) : sum_(sum) { sum_ -= std::clock(); }
        Lap(const Lap&) = delete;
        Lap& operator=(const Lap&) = delete;
        ~Lap() { sum_ += std::clock(); }

      private:
        std::clock_t& sum_;
    };

    sys::Simulator machine_;
    std::clock_t ticks_ = 0;
};

}  // namespace dnvme::bench
