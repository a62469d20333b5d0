// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sys/doors.h"

namespace dnvme::test {

/// This machine, but for one thing: whoever had a member on one of its disks may go on writing
/// there. The gate is not shut, and its export stays, while the daemon believes that both are gone.
class UnfencedKernel final : public sys::Kernel {
  public:
    explicit UnfencedKernel(std::unique_ptr<sys::Kernel> machine) : machine_(std::move(machine)) {}

    sys::Disks& disks() override { return machine_->disks(); }
    sys::Heads& heads() override { return machine_->heads(); }
    Result<plan::KernelState> probe(const std::vector<sys::BlockDevice>& labelled) override;
    void count_opens(plan::KernelState& state, const std::set<std::string>& uuids) override;
    void ask_members(plan::KernelState& state) override { machine_->ask_members(state); }
    Result<plan::KernelState> probe_exports() override { return machine_->probe_exports(); }
    Result<plan::KernelState> probe_connections() override { return machine_->probe_connections(); }
    Status run(const plan::Action& action) override;
    std::vector<sys::FenceResult> fence_all(const std::vector<plan::Fence>& fences) override;
    std::uint64_t ios_done(const std::string& dm_uuid) override {
        return machine_->ios_done(dm_uuid);
    }
    Result<sys::CommandDevice> open_commands() override { return machine_->open_commands(); }

  private:
    struct Runner;

    const std::unique_ptr<sys::Kernel> machine_;
    std::set<std::string> left_;     ///< dm uuids of devices that were to be removed
    std::set<std::string> exports_;  ///< the same by NQN
};

}  // namespace dnvme::test
