// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "agent.h"
#include "backoff.h"
#include "event_sources.h"
#include "plan/activation.h"
#include "store/records.h"
#include "store/store.h"
#include "sys/command_device.h"
#include "sys/doors.h"

namespace dnvme::daemon {

/// Answers the hosts that ask for a change of owner by Set Namespace Active, while some volume has
/// several controllers. State thread only.
///
/// Commands that wait are taken together: their changes are recorded together, and one run of the
/// agent carries out what all of them want. If it cannot finish that at once, it goes on by itself:
/// who asked is answered as soon as it is done, or after a while, and may ask again.
class Activations {
  public:
    /// How long an answer may take. While a command waits its controller cannot be taken down; the
    /// module and the hosts wait longer.
    static constexpr std::chrono::milliseconds kPatience{2000};

    Activations(store::Store& store, sys::Kernel& kernel, Agent& agent, StateThread& thread,
                std::chrono::milliseconds patience = kPatience);

    /// Opens the device if there is a use for it, closes it if there is none. To be called after
    /// each run of the agent. A device that cannot be had is tried again, later and later.
    void refresh();
    /// Takes the commands that wait, and answers them. Called when there are some.
    void serve();

  private:
    using Clock = std::chrono::steady_clock;
    using Received = sys::CommandDevice::Received;
    /// Whose change is recorded, and is being carried out.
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
    /// Reads the records if anything was written since the last time.
    Status look_at_records();
    /// Answers those that change nothing.
    void take_up(const std::vector<Received>& commands, std::vector<Group>& groups);
    /// Those that wait for a run of the agent, since their changes are recorded.
    std::vector<Waiting> record(std::vector<Group>& groups);
    /// Answers those whose change is done, or that have waited for long enough.
    void finish(std::vector<Waiting> waiting);
    void await_first();
    void answer(const Received& received, const plan::ActivationAnswer& answer);
    void answer_all(const std::vector<Received>& commands, const Error& why);
    [[nodiscard]] Waiting wait_for(const Received& received) const {
        return {.received = received, .until = Clock::now() + patience_};
    }
    [[nodiscard]] plan::Readiness readiness() const;

    store::Store& store_;
    sys::Kernel& kernel_;
    Agent& agent_;
    const std::chrono::milliseconds patience_;
    std::optional<sys::CommandDevice> device_;
    std::vector<Waiting> waiting_;
    Alarm next_;
    store::Loaded records_;  ///< of the last time; revision 0: never
    FdWatch watch_;
    Alarm retry_;
    Backoff backoff_;
    bool serving_ = false;  ///< the agent's run calls refresh()
};

}  // namespace dnvme::daemon
