// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "event_sources.h"
#include "store/store.h"

namespace dnvme::daemon {

/// Asks daemons for a sign of life, and revokes the lease of one that gives none in time: its node
/// is offline then, as it would be some seconds later. A daemon that was only slow takes its place
/// again when it renews next. The sign is that it takes the request away (relay.h).
/// State thread only.
class RollCall {
  public:
    /// @p patience: for the sign, from when the request is in the store.
    RollCall(store::Store& store, StateThread& thread, std::chrono::milliseconds patience)
        : store_(store), thread_(thread), patience_(patience) {}

    /// Does nothing if @p node is offline, or is being called. Errors: those of the store.
    Status call(const std::string& node);

  private:
    void conclude(const std::string& node, const store::Compare& request, store::LeaseId lease);

    store::Store& store_;
    StateThread& thread_;
    const std::chrono::milliseconds patience_;
    std::map<std::string, Alarm> calls_;  ///< by node
};

}  // namespace dnvme::daemon
