// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "dnvmectl/output/connections.h"

namespace dnvme::ctl {

/// The NVMe/TCP host in this machine's kernel.
class Initiator {
  public:
    virtual ~Initiator() = default;

    /// Returns the host NQN. Errors: precondition (/etc/nvme/hostnqn is missing).
    virtual Result<std::string> host_nqn() = 0;
    /// Returns the live and the reconnecting connections. Their volume and controller fields are
    /// unset.
    virtual Result<std::vector<Connection>> connections() = 0;
    /// Connects, then waits up to 30 seconds for the namespace to appear. Errors: precondition (not
    /// root, or module not loaded), internal (any other kernel error).
    virtual Status connect(const Connection& connection) = 0;
    /// Marks the block device of a connected subsystem read-only. Errors: not_found (the device did
    /// not appear), internal (any kernel error).
    virtual Status set_read_only(const std::string& subsystem_nqn) = 0;
    /// Succeeds if the connection does not exist.
    virtual Status disconnect(const Connection& connection) = 0;
};

/// Converts the errno value @p reason, which may be a libnvme-specific code, to an error.
tl::unexpected<Error> libnvme_error(int reason, const std::string& what);

/// Returns the libnvme implementation.
std::unique_ptr<Initiator> open_initiator();
/// Like open_initiator(), but connects with this NQN and host id. The kernel removes such a
/// connection when its target has been unreachable for five minutes.
std::unique_ptr<Initiator> open_temporary_initiator(std::string host_nqn, std::string host_id);

/// Returns the path of the block device of a connected subsystem. Errors: not_found (it did not
/// appear).
Result<std::string> wait_for_device(const std::string& subsystem_nqn);

}  // namespace dnvme::ctl
