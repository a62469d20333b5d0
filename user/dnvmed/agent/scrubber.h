// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/found_disks.h"
#include "plan/state/kernel_state.h"
#include "scrub/step.h"
#include "store/records.h"

namespace dnvme::daemon {

/// Runs the scrubs of the volumes that this node owns. It never blocks
/// on a step. All persistent state is in v1::Volume::scrub. State thread only.
class Scrubber {
  public:
    using TimePoint = std::chrono::steady_clock::time_point;
    /// Starts a step on another thread. The future may be dropped before the step has ended.
    using StartStep = std::function<std::future<Result<scrub::Progress>>(scrub::Step)>;

    Scrubber(store::Store& store, std::string node, StartStep start_step)
        : store_(store), node_(std::move(node)), start_step_(std::move(start_step)) {}

    /// Call this when the records or the devices may have changed. Discards the unsaved results of
    /// a volume whose owner, members or devices have changed.
    void update(const model::Cluster& cluster, const FoundDisks& disks,
                const plan::KernelState& kernel);
    /// Collects finished steps, starts new ones and saves progress. Returns the delay until the
    /// next call, or nullopt if there is nothing to do before the next update().
    std::optional<std::chrono::milliseconds> run(TimePoint now, std::int64_t now_unix_ms);

  private:
    /// Indexed by leg, then by member.
    using Devices = std::vector<std::vector<scrub::MemberDevice>>;

    struct Task {
        v1::Volume volume;  ///< the record, with the last saved progress
        Devices devices;
        std::vector<keys::Secret> keys{};  ///< by leg; empty if unencrypted or unavailable
        v1::ScrubPass pass;                ///< the current progress
        std::future<Result<scrub::Progress>> step{};
        TimePoint step_started{};
        TimePoint next_step{};
        TimePoint next_save{};
        bool is_obsolete = false;  ///< the record has changed; update() replaces the task
    };

    void collect_step(Task& task, TimePoint now);
    void start_step(Task& task, TimePoint now);
    void save_pass(Task& task, TimePoint now, std::int64_t now_unix_ms);
    bool edit_record(Task& task, const std::function<void(v1::Scrub&)>& edit);
    [[nodiscard]] bool has_free_slot(const Task& task) const;

    store::Store& store_;
    const std::string node_;
    const StartStep start_step_;
    std::map<std::string, Task> tasks_;  ///< by volume uuid
};

}  // namespace dnvme::daemon
