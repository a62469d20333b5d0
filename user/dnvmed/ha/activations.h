// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "agent/agent.h"
#include "model/failover_timers.h"
#include "plan/policy/activation.h"
#include "runtime/backoff.h"
#include "runtime/event_sources.h"
#include "store/records.h"
#include "store/store.h"
#include "sys/backend/backend.h"
#include "sys/nvmet/command_device.h"

namespace dnvme::daemon {

/// Answers the Set Namespace Active commands by which hosts request an owner change. State thread
/// only.
///
/// Pending commands are handled as a batch: one transaction records their changes, and one run of
/// the agent carries them out. If that run does not finish a change, the agent continues by itself.
/// The host is answered when the change is complete or after timers::kActivationAnswer, and may
/// then ask again.
class Activations {
  public:
    Activations(store::Store& store, sys::Kernel& kernel, Agent& agent, StateThread& thread,
                std::chrono::milliseconds timeout = timers::kActivationAnswer);

    /// Opens the command device if a volume has several controllers, and closes it otherwise. Call
    /// after each run of the agent. A failed open is retried with backoff.
    void refresh();
    /// Reads and answers the pending commands. Called when the device is readable.
    void serve();

  private:
    using Clock = std::chrono::steady_clock;
    using Received = sys::CommandDevice::Received;
    /// A command whose change is recorded and in progress.
    struct Waiting {
        Received received;
        Clock::time_point until;
    };
    struct Group;

    [[nodiscard]] bool is_wanted() const;
    void open();
    void close();
    void lose(const Error& error);

    std::vector<Received> take();
    /// Reloads the records if the store has changed.
    Status poll_records();
    /// Answers the commands that need no change, and groups the others.
    void take_up(const std::vector<Received>& commands, std::vector<Group>& groups);
    /// Returns the commands whose changes were recorded. They wait for a run of the agent.
    std::vector<Waiting> record(std::vector<Group>& groups);
    /// Answers the commands that are complete or have timed out.
    void finish(std::vector<Waiting> waiting);
    void await_first();
    void answer(const Received& received, const plan::ActivationAnswer& answer);
    void answer_all(const std::vector<Received>& commands, const Error& why);
    [[nodiscard]] Waiting wait_for(const Received& received) const {
        return {.received = received, .until = Clock::now() + timeout_};
    }
    [[nodiscard]] plan::Readiness readiness() const;

    store::Store& store_;
    sys::Kernel& kernel_;
    Agent& agent_;
    const std::chrono::milliseconds timeout_;
    std::optional<sys::CommandDevice> device_;
    std::vector<Waiting> waiting_;
    Alarm next_;
    store::Loaded records_;  ///< as last loaded; revision 0: not yet
    FdWatch watch_;
    Alarm retry_;
    Backoff backoff_;
    bool serving_ = false;  ///< guards against reentry from refresh()
};

}  // namespace dnvme::daemon
