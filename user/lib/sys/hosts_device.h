// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "base/fd.h"
#include "base/result.h"
#include "plan/kernel_state.h"

/// /dev/nvmet-mpath-ext-hosts; see Documentation/admin-guide/nvme-mpath-ext.rst. The module finds
/// the subsystems only after some attr_model has been read; NvmetConfigfs takes care of that.
namespace dnvme::sys {

/// The connected hosts of all subsystems, including those of other software. A host stays listed
/// until its last command has completed. Errors: whatever the kernel reports.
Result<plan::HostsBySubsystem> list_connected_hosts();

/// While this object lives, one host finds no namespace in one subsystem and cannot connect to it.
class Eviction {
  public:
    /// Errors: whatever the kernel reports.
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
