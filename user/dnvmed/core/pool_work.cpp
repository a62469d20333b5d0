// SPDX-License-Identifier: Apache-2.0
#include "core/pool_work.h"

#include <algorithm>

#include "base/unix_time.h"
#include "model/find_uuid.h"
#include "plan/layers/thin/balloon.h"
#include "plan/layers/thin/thin.h"
#include "sys/os/thread_pool.h"

namespace dnvme::daemon {

namespace {

Scrubber::StartStep scrub_thread(bool simulated, std::shared_ptr<DamageInbox> inbox) {
    const auto run = simulated ? &scrub::run_simulated_step : &scrub::run_kernel_step;
    return [run, inbox = std::move(inbox)](scrub::Step step) {
        return sys::run_in_pool([run, inbox, step = std::move(step)] {
            auto progress = run(step);
            if (progress && step.checksums) {
                inbox->add({step.checksums->volume_uuid, step.leg.uuid(), progress->repairs});
            }
            return progress;
        });
    };
}

}  // namespace

PoolWork::PoolWork(store::Store& store, sys::Kernel& kernel, TaskRunner& runner, const Agent& agent,
                   const std::optional<store::Loaded>& records, std::shared_ptr<DamageInbox> damage,
                   bool simulated, const Config& config)
    : kernel_(kernel),
      runner_(runner),
      agent_(agent),
      noted_(records),
      scrubber_(store, agent.node(), scrub_thread(simulated, std::move(damage))),
      inspector_(agent.node(), simulated ? nullptr : PoolInspector::kernel_listing()),
      checker_(store, agent.node(), PoolChecker::tools(simulated)),
      returner_(store, kernel, agent.node(), std::chrono::seconds(config.return_after_s)),
      trimmer_(kernel.disks(), std::chrono::seconds(config.discard_after_s)) {
    using Clock = std::chrono::steady_clock;
    runner.add([this] { return scrubber_.run(Clock::now(), unix_now_ms()); });
    runner.add([this] { return inspector_.run(Clock::now()); });
    runner.add([this] { return checker_.run(noted_->cluster, agent_.kernel(), Clock::now()); });
    runner.add([this] { return returner_.run(*noted_, agent_.space(), Clock::now()); });
    // After a broken run, the agent may have built devices from newer records than it has kept.
    runner.add([this] {
        return agent_.last().broken
                   ? std::nullopt
                   : trimmer_.run(agent_.records(), agent_.disks(), agent_.kernel(), Clock::now());
    });
}

void PoolWork::cancel_obsolete(const model::Cluster& cluster) {
    inspector_.cancel_obsolete(cluster);
    checker_.cancel_obsolete(cluster);
}

Result<v1::PoolAnswer> PoolWork::answer(const v1::PoolQuery& query) {
    if (query.used()) {
        return measure_pools(query.leg_set());
    }
    if (query.has_check() && noted_) {
        return checker_.check(noted_->cluster, query, std::chrono::steady_clock::now());
    }
    return inspector_.find_ranges(query, std::chrono::steady_clock::now());
}

void PoolWork::update_scrubs() {
    scrubber_.update(noted_->cluster, agent_.disks(), agent_.kernel());
    runner_.wake();
}

/// The results are published with the next periodic report.
void PoolWork::update_inspections() {
    inspector_.update(noted_->cluster, agent_.kernel(), agent_.space(),
                      std::chrono::steady_clock::now());
    checker_.cancel_obsolete(noted_->cluster);
    runner_.wake();
}

Result<v1::PoolAnswer> PoolWork::measure_pools(const std::string& leg_set) {
    const v1::Volume* base = noted_ ? model::find_uuid(noted_->cluster.volumes, leg_set) : nullptr;
    if (base == nullptr) {
        return fail(Code::conflict, "the volume is unknown");
    }
    v1::PoolAnswer answer;
    v1::PoolSpace& most = *answer.mutable_used();
    for (const v1::Leg& leg : base->legs()) {
        const auto used = kernel_.space_used(plan::kPoolKind.dm_uuid(leg.uuid()));
        if (!used) {
            return fail(Code::conflict, used.error().message());
        }
        most.set_data_bytes(std::max(
            most.data_bytes(), plan::without_balloon(agent_.kernel(), leg, used->data_bytes())));
        most.set_metadata_bytes(std::max(most.metadata_bytes(), used->metadata_bytes()));
    }
    return answer;
}

}  // namespace dnvme::daemon
