// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "model/cluster.h"
#include "model/topology.h"
#include "plan/state/kernel_state.h"

/// Decides the response to the admin command Set Namespace Active, and the record changes that it
/// causes. Pure. See Documentation/internals/set-namespace-active.rst for the specification and
/// linux/nvme-mpath-ext.h for the constants.
namespace dnvme::plan {

/// The command as received from a host. No field has been validated.
struct ActivationCommand {
    std::uint8_t action = 0;
    std::uint32_t flags = 0;
    std::uint64_t epoch = 0;  ///< last epoch known to the host; 0: none
    std::uint32_t nsid = 0;
    std::string subsystem_nqn;
    std::string host_nqn;
};

struct ActivationAnswer {
    std::uint16_t status = 0;  ///< bits 10:0 of the status field, and NVMET_MPATH_EXT_DNR
    std::uint8_t state = 0;    ///< NVME_MPATH_EXT_STATE_*
    std::uint64_t epoch = 0;
    std::uint8_t retry_100ms = 0;  ///< suggested retry delay; 0: no suggestion

    bool operator==(const ActivationAnswer&) const = default;
};

/// Returns the time that the current owner of @p volume gets to start serving. It allows for the
/// member @p timeout; otherwise each owner would lose the volume before it could drop a missing
/// member.
///
/// The time is doubled after a forced move to the winning side of the tie-breaker, which may need
/// two I/O timeouts to detect a stalled link (sys/nvme_host/stalls.h). If a leg moved back earlier,
/// each side could end up with the only copy of some leg.
std::chrono::milliseconds time_to_serve(const model::Topology& topology, const v1::Volume& volume,
                                        std::chrono::milliseconds timeout);

/// The outcome of the agent's last run. The sets hold volume uuids. A volume that is in none of
/// them is served by its owner.
struct Readiness {
    std::set<std::string> down;           ///< blocked on a missing resource
    std::set<std::string> failed;         ///< not, or not yet, opened under its epoch
    std::set<std::string> busy;           ///< record changed after the run
    bool blind = false;                   ///< the whole run failed, so no volume is known to serve
    std::string node;                     ///< the agent's node, which received the command
    std::set<std::string> online{};       ///< names of the online nodes
    const KernelState* kernel = nullptr;  ///< state after the run; null if unknown
    std::int64_t now_unix_ms = 0;
    std::chrono::milliseconds timeout{};  ///< see time_to_serve()
};

/// Either an immediate answer or a set of record changes.
struct Verdict {
    ActivationAnswer answer;
    /// Records to write immediately. After the agent has applied them, conclude() gives the answer.
    /// For an active-standby volume, this is the volume with its new owner and epoch. For an
    /// active-active volume, it is the unchanged frontend that received the command and the other
    /// frontends, now fenced.
    std::vector<v1::Volume> changes{};
};

/// Returns @p status with the "do not retry" bit set.
std::uint16_t final(std::uint16_t status);

/// Decides how to handle a newly received command.
Verdict decide(const ActivationCommand& command, const model::Cluster& cluster,
               const Readiness& readiness);

/// Returns the answer to a command that changed records. Call it after the agent's run.
ActivationAnswer conclude(const ActivationCommand& command, const model::Cluster& cluster,
                          const Readiness& readiness);

}  // namespace dnvme::plan
