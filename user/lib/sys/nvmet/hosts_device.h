// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "base/fd.h"
#include "base/result.h"
#include "plan/state/kernel_state.h"

/// The interface to /dev/nvmet-mpath-ext-hosts; see Documentation/reference/nvme-mpath-ext.rst. The
/// module finds the subsystems only after an attr_model has been read, which NvmetConfigfs ensures.
namespace dnvme::sys {

/// Lists the connected hosts of all subsystems, including those of other software. A host stays
/// listed until its last command has completed. Errors: those of the kernel.
Result<plan::HostsBySubsystem> list_connected_hosts();

/// While this object exists, one host sees no namespace in one subsystem and cannot connect to it.
class Eviction {
  public:
    /// Errors: those of the kernel.
    static Result<Eviction> begin(const std::string& nqn, const std::string& host_nqn);

    /// Whether the host has removed the namespace on all its connections. It does so at its next
    /// namespace scan. True if the host is not connected.
    [[nodiscard]] bool has_host_scanned() const;
    /// Starts to close the connections of the host; does not wait for commands in flight.
    [[nodiscard]] Status disconnect() const;

  private:
    explicit Eviction(Fd device) : device_(std::move(device)) {}
    [[nodiscard]] Status send(const std::string& command) const;

    Fd device_;
};

}  // namespace dnvme::sys
