// SPDX-License-Identifier: Apache-2.0
#include "thin/metadata_snapshot.h"

#include <set>
#include <utility>

#include "base/words.h"
#include "plan/layers/thin/thin.h"
#include "sys/dm/dm_client.h"
#include "sys/dm/dm_task.h"
#include "sys/os/stuck_threads.h"

namespace dnvme::thin {
namespace {

/// A pool has only one metadata snapshot. While this object exists, no other thread uses it.
class PoolLock {
  public:
    explicit PoolLock(std::string pool) : pool_(std::move(pool)) {
        Locked& all = locked();
        const MutexLock lock(all.mutex);
        while (!all.pools.insert(pool_).second)
            all.released.wait(all.mutex);
    }
    PoolLock(const PoolLock&) = delete;
    PoolLock& operator=(const PoolLock&) = delete;
    ~PoolLock() {
        Locked& all = locked();
        const MutexLock lock(all.mutex);
        all.pools.erase(pool_);
        all.released.notify_all();
    }

  private:
    struct Locked {
        Mutex mutex;
        CondVar released;
        std::set<std::string> pools DNVME_GUARDED_BY(mutex);
    };
    /// Never destroyed, because threads may use it while the process exits.
    static Locked& locked() {
        static auto* const all = new Locked;
        return *all;
    }

    const std::string pool_;
};

/// A cancelled inspection sends nothing, because the pool is about to be removed.
Status send_to_pool(const std::string& pool, sys::ToolRunner& runner, const std::string& message) {
    return runner.check_not_cancelled().and_then(
        [&] { return sys::DmTask::by_uuid(DM_DEVICE_TARGET_MSG, pool).message(0, message).run(); });
}

/// Reads the status first, because the kernel logs an error if there is nothing to release.
Status release_if_held(const std::string& pool, sys::ToolRunner& runner) {
    constexpr std::size_t kHeldRootWord = 3;
    if (sys::has_stuck_thread(pool))
        return fail(Code::conflict, "a previous daemon is still waiting for the pool: try again");
    const auto targets = sys::ask_targets(DM_DEVICE_STATUS, pool);
    if (!targets)
        return pass(targets.error());
    const auto words = split_words(targets->empty() ? "" : targets->front().params);
    if (words.size() <= kHeldRootWord)
        return fail(Code::precondition, "the pool has failed");
    return words[kHeldRootWord] == "-" ? Status()
                                       : send_to_pool(pool, runner, "release_metadata_snap");
}

}  // namespace

Status inspect_pool(const std::string& leg, sys::ToolRunner& runner,
                    std::vector<std::string> arguments, const sys::OutputSink& sink) {
    const std::string pool = plan::kPoolKind.dm_uuid(leg);
    const PoolLock lock(pool);
    const sys::StepMark mark(pool);
    if (Status reserved = release_if_held(pool, runner).and_then([&] {
            return send_to_pool(pool, runner, "reserve_metadata_snap");
        });
        !reserved)
        return reserved;
    arguments.emplace_back("--metadata-snap");
    arguments.push_back(sys::dm_path(plan::kTmetaKind.dm_name(leg)));
    const Status ran = runner.run(std::move(arguments), sink);
    // This also proves that the snapshot existed for as long as the tool ran.
    const Status released = send_to_pool(pool, runner, "release_metadata_snap");
    return ran ? released : ran;
}

Status release_leftover(const std::string& leg, sys::ToolRunner& runner) {
    const std::string pool = plan::kPoolKind.dm_uuid(leg);
    const PoolLock lock(pool);
    const sys::StepMark mark(pool);
    return release_if_held(pool, runner);
}

}  // namespace dnvme::thin
