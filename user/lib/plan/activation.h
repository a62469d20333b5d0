// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "model/cluster.h"
#include "model/places.h"
#include "plan/kernel_state.h"

/// What is answered to the admin command Set Namespace Active, and what is done for it. Specified
/// in Documentation/design/set-namespace-active.rst; numbers in linux/nvme-mpath-ext.h. Pure.
namespace dnvme::plan {

/// The command, as a host sent it: any field may hold anything.
struct ActivationCommand {
    std::uint8_t action = 0;
    std::uint32_t flags = 0;
    std::uint64_t epoch = 0;  ///< that the host knows; 0: none
    std::uint32_t nsid = 0;
    std::string subsystem_nqn;
    std::string host_nqn;
};

struct ActivationAnswer {
    std::uint16_t status = 0;  ///< bits 10:0 of the status field, and NVMET_MPATH_EXT_DNR
    std::uint8_t state = 0;    ///< NVME_MPATH_EXT_STATE_*
    std::uint64_t epoch = 0;
    std::uint8_t retry_100ms = 0;  ///< when to ask again; 0: no advice

    bool operator==(const ActivationAnswer&) const = default;
};

/// What a new owner may take to serve, before the volume goes to another: by default, and at least.
inline constexpr std::chrono::seconds kTimeToServe{60};
/// The same for the present owner of @p volume, where owners wait for a member with this
/// @p patience: with less each would lose the volume before it does without that member.
///
/// Twice that if it was forced to the winning side, which may need two I/O time-outs to find that a
/// link carries no block (sys/stalls.h). If a leg went back before, each side would end with the
/// only copy of one.
std::chrono::milliseconds time_to_serve(const model::Places& places, const v1::Volume& volume,
                                        std::chrono::milliseconds patience);

/// What the last run of the agent came to, by volume uuid. A volume in none of these serves through
/// its owner.
struct Readiness {
    std::set<std::string> down;           ///< waits for something
    std::set<std::string> failed;         ///< was not opened under its epoch, or not yet
    std::set<std::string> busy;           ///< its record was changed since
    bool blind = false;                   ///< the run came to nothing: no volume is known to serve
    std::string node;                     ///< whose agent that is, and where the command came
    std::set<std::string> online{};       ///< names of nodes
    const KernelState* kernel = nullptr;  ///< as the run has left it; null: not known
    std::int64_t now_unix_ms = 0;
    std::chrono::milliseconds patience{};  ///< see time_to_serve()
};

/// One or the other.
struct Verdict {
    ActivationAnswer answer;
    /// To be recorded at once, then carried out; then conclude() has the answer. The volume with
    /// another owner and epoch; or, where several controllers serve it, that of the command as it
    /// is, and the others, which are shut.
    std::vector<v1::Volume> changes{};
};

/// That status, and that it is of no use to ask again.
std::uint16_t final(std::uint16_t status);

/// A command that has just come.
Verdict decide(const ActivationCommand& command, const model::Cluster& cluster,
               const Readiness& readiness);

/// One for which records were changed, after the agent's run.
ActivationAnswer conclude(const ActivationCommand& command, const model::Cluster& cluster,
                          const Readiness& readiness);

}  // namespace dnvme::plan
