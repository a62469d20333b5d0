// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "plan/state/kernel_state.h"
#include "sys/dm/fence_all.h"

namespace dnvme::sys {

/// Simulates the fencing of gates: monotonic epochs, and bios that stay in flight as long as a test
/// wants. The kernel state must outlive this object.
class SimGates final : public GateMessages {
  public:
    explicit SimGates(const plan::KernelState& kernel) : kernel_(kernel) {}

    /// Supports "fence <epoch> <ms>" and "drain <ms>". Both return immediately.
    Result<std::string> send(const std::string& uuid, const std::string& text) override;
    /// Reports the epoch and state. Errors: as send().
    Result<DnvmeStatus> status(const std::string& uuid) override;
    /// Leaves @p bios in flight below the gate. They never complete.
    void leave_in_flight(const std::string& uuid, std::uint64_t bios) { in_flight_[uuid] = bios; }
    /// Sets the idle time that every gate reports.
    void idle_for(std::chrono::milliseconds time) { idle_ = time; }
    /// Resets the state of a gate that was reloaded or removed.
    void forget(const std::string& uuid);
    void forget_all();

  private:
    /// Errors: ENXIO (no such device), EINVAL (not a gate).
    Result<std::uint64_t> epoch_of(const std::string& uuid) const;

    const plan::KernelState& kernel_;
    std::map<std::string, std::uint64_t> fenced_;     ///< dm uuid -> epoch of the last fence
    std::map<std::string, std::uint64_t> in_flight_;  ///< by dm uuid
    std::chrono::milliseconds idle_{0};
};

}  // namespace dnvme::sys
