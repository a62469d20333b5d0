// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include "base/mutex.h"
#include "healing/recorder.h"
#include "plan/state/kernel_state.h"
#include "repair/kernel_leg.h"
#include "store/catalog.h"

namespace dnvme::daemon {

/// Starts the repairs of the legs that this node owns: for parked I/O, after a crash, and for lost
/// blocks. It has its own thread, because a step of the agent may wait for parked I/O. It reads the
/// records from the catalog, so it also works while the store is unreachable. Thread-safe.
class Repairer {
  public:
    Repairer(const store::Catalog& catalog, std::string node, std::shared_ptr<DamageInbox> inbox)
        : catalog_(catalog), node_(std::move(node)), inbox_(std::move(inbox)) {}

    void start();
    void use_keys(std::shared_ptr<const keys::KeyRing> ring);
    /// Call this when the records or the devices of this node may have changed.
    void update(const model::Cluster& cluster, const plan::KernelState& kernel);

  private:
    using Clock = std::chrono::steady_clock;

    struct LegId {
        std::string volume_uuid;
        std::string leg_uuid;

        auto operator<=>(const LegId&) const = default;
    };
    /// The state of a leg according to the last update().
    struct Wanted {
        /// It changes whenever a member may have crashed, or has entered the array.
        std::string history;
        std::set<std::uint64_t> lost;
        bool has_unlocated = false;
    };
    struct Service {
        std::future<repair::Outcome> job{};
        Clock::time_point last_progress{};
        Clock::time_point next_job{};
        bool is_undecided = false;
    };
    struct Background {
        std::string history{};                 ///< for which the check has started
        std::optional<std::uint64_t> check{};  ///< its next extent
        std::set<std::uint64_t> followed{};    ///< the lost blocks of the last follow_lost()
        Clock::time_point next_follow{};
        Clock::time_point started{};
        std::future<std::optional<std::uint64_t>> job{};  ///< returns the next extent of a check
        bool job_checks = false;
    };

    void run(const std::stop_token& stop);
    bool serve_parked();
    void serve(const LegId& id, const std::set<std::string>& devices, Service& service);
    LegId leg_of(const std::string& device);
    void run_background();
    void start_background(const LegId& id, const Wanted& wanted, Background& work);
    std::optional<repair::OwnedLeg> load(const LegId& id);

    const store::Catalog& catalog_;
    const std::string node_;
    const std::shared_ptr<DamageInbox> inbox_;

    Mutex mutex_;
    std::shared_ptr<const keys::KeyRing> key_ring_ DNVME_GUARDED_BY(mutex_);
    std::shared_ptr<const std::map<LegId, Wanted>> wanted_ DNVME_GUARDED_BY(mutex_) =
        std::make_shared<const std::map<LegId, Wanted>>();

    // Only the thread of this object uses the next three.
    std::map<std::string, LegId> legs_by_device_;
    std::map<LegId, Service> services_;
    std::map<LegId, Background> background_;
    std::jthread thread_;
};

}  // namespace dnvme::daemon
