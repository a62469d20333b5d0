// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <string>

#include "plan/actions/action.h"
#include "plan/state/kernel_state.h"

namespace dnvme::sys {

/// The logical disks that other machines export to the simulated one. The kernel state must outlive
/// this object.
class SimRemotes {
  public:
    explicit SimRemotes(plan::KernelState& kernel) : kernel_(kernel) {}

    /// Exports a logical disk or changes its size. A connection that is waiting for it becomes
    /// live. A size of 0 means that the subsystem has no namespace yet.
    void offer(const std::string& uuid, std::uint64_t size_bytes);
    /// Ends the export, or makes it unreachable.
    void withdraw(const std::string& uuid);

    [[nodiscard]] bool offers(const std::string& nqn) const;
    /// Returns the size of the device "{nvme:<uuid>}", or 0 if it is not connected.
    [[nodiscard]] std::uint64_t size_of(const std::string& reference) const;
    /// Simulates the namespace scan after a Connect.
    void find_device(const std::string& nqn);

    /// Exchanges exports with other processes from now on, through one file for each in @p
    /// directory. An export ends with its process.
    void join_network(std::filesystem::path directory) { network_ = std::move(directory); }
    [[nodiscard]] bool has_network() const { return !network_.empty(); }
    /// Shows the present state of a subsystem of this machine to the others.
    void publish(const std::string& nqn) const;
    /// Calls offer() or withdraw() according to what another machine has published.
    void look_up(const plan::Connection& connection);

  private:
    std::filesystem::path network_;
    plan::KernelState& kernel_;
    std::map<std::string, std::uint64_t> offered_;  ///< NQN -> bytes
};

}  // namespace dnvme::sys
