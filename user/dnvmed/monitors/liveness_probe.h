// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "runtime/event_sources.h"
#include "store/store.h"

namespace dnvme::daemon {

/// Probes whether the daemon of another node is alive, and revokes its lease if it does not respond
/// in time. The node is then offline some seconds before the lease would expire. A daemon that was
/// only slow registers again at its next renewal. A daemon responds by deleting the request key
/// (cluster/relay.h). State thread only.
class LivenessProbe {
  public:
    /// @p timeout is the time allowed for the response, from when the request is in the store.
    LivenessProbe(store::Store& store, StateThread& thread, std::chrono::milliseconds timeout)
        : store_(store), thread_(thread), timeout_(timeout) {}

    /// Starts a probe, unless @p node is offline or is already being probed. Errors: those of the
    /// store.
    Status call(const std::string& node);
    /// Reads from the store whether the lease of @p node has ended. Errors: those of the store.
    Result<bool> is_offline(const std::string& node);

  private:
    void conclude(const std::string& node, const store::Compare& request, store::LeaseId lease);

    store::Store& store_;
    StateThread& thread_;
    const std::chrono::milliseconds timeout_;
    std::map<std::string, Alarm> calls_;  ///< by node
};

}  // namespace dnvme::daemon
