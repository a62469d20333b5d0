// SPDX-License-Identifier: Apache-2.0
#include "inspector/pool_checker.h"

#include <algorithm>

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "model/find_uuid.h"
#include "model/layout.h"
#include "model/owner_change.h"
#include "model/pool_repair.h"
#include "model/sparse.h"
#include "model/topology.h"
#include "plan/layers/thin/thin.h"
#include "store/records.h"
#include "sys/dm/dm_client.h"
#include "sys/os/thread_pool.h"

namespace dnvme::daemon {
namespace {

constexpr const char* kImageDirectory = "/var/lib/dnvme/pool-metadata";
constexpr std::chrono::milliseconds kRepairPoll{100};
constexpr std::chrono::seconds kRepairRetry{5};
/// The result of a check is dropped if no query has requested it for this long.
constexpr std::chrono::seconds kCheckLifetime{60};
/// How long the state thread waits for a killed tool.
constexpr std::chrono::milliseconds kCancelTimeout{200};

bool is_owner(const model::Cluster& cluster, const v1::Volume& base, const std::string& node) {
    return !base.deleting() && model::Topology(cluster).node_of(base) == node;
}

}  // namespace

PoolChecker::Tools PoolChecker::tools(bool simulated) {
    return [simulated](const thin::PoolJob& job, sys::ToolRunner& runner) -> Result<v1::PoolCheck> {
        if (!simulated) {
            return job.repair_id == 0 ? thin::check_pool(job, runner)
                                      : thin::repair_device(job, runner);
        }
        v1::PoolCheck check;
        check.set_verdict(v1::PoolCheck::HEALTHY);
        check.set_node(job.node);
        check.set_online(job.repair_id == 0);
        return check;
    };
}

PoolChecker::~PoolChecker() {
    cancel_obsolete({});
}

bool PoolChecker::Task::is_finished() const {
    return result.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

void PoolChecker::cancel_obsolete(const model::Cluster& cluster) {
    const auto cancel = [&](const auto& entry) {
        const v1::Volume* base = model::find_uuid(cluster.volumes, entry.second.leg_set);
        const bool is_obsolete =
            base == nullptr || base->deleting() || base->epoch() != entry.second.epoch;
        if (is_obsolete) {
            entry.second.runner->cancel(kCancelTimeout);
        }
        return is_obsolete;
    };
    std::erase_if(checks_, cancel);
    std::erase_if(repairs_, cancel);
}

thin::PoolJob PoolChecker::job_for(const model::Cluster& cluster, const v1::Volume& base,
                                   const v1::Leg& leg) const {
    thin::PoolJob job{.leg = leg.uuid(),
                      .device = sys::dm_path(plan::kTmetaKind.dm_name(leg.uuid())),
                      .node = node_,
                      .directory = kImageDirectory};
    for (const auto& [id, name] : model::expected_thins(cluster, base.uuid())) {
        job.thin_ids.insert(id);
    }
    return job;
}

PoolChecker::Task PoolChecker::start(const v1::Volume& base, thin::PoolJob job) const {
    Task task{.leg_set = base.uuid(), .epoch = base.epoch(), .repair_id = job.repair_id};
    task.result = sys::run_in_pool([tools = tools_, job = std::move(job), runner = task.runner] {
        return tools(job, *runner);
    });
    return task;
}

Result<v1::PoolAnswer> PoolChecker::check(const model::Cluster& cluster, const v1::PoolQuery& query,
                                          TimePoint now) {
    const v1::Volume* base = model::find_uuid(cluster.volumes, query.leg_set());
    const int index = static_cast<int>(query.check().leg());
    if (base == nullptr || !is_owner(cluster, *base, node_) || index >= base->legs_size()) {
        return fail(Code::conflict, fmt::format("node '{}' does not own the pool", node_));
    }
    auto task = checks_.find(query.check().id());
    if (task == checks_.end()) {
        task = checks_
                   .emplace(query.check().id(),
                            start(*base, job_for(cluster, *base, base->legs(index))))
                   .first;
    }
    task->second.expires = now + kCheckLifetime;
    v1::PoolAnswer answer;
    if (!task->second.is_finished()) {
        answer.set_pending(true);
        return answer;
    }
    return checks_.extract(task).mapped().result.get().map([&](const v1::PoolCheck& result) {
        *answer.mutable_check() = result;
        return answer;
    });
}

/// Repairs one leg of a leg set at a time, because each repair needs memory and space for two
/// copies of the metadata.
void PoolChecker::start_repair(const model::Cluster& cluster, const v1::Volume& base,
                               const plan::KernelState& kernel) {
    if (std::ranges::any_of(repairs_, [&](const auto& entry) {
            return entry.second.leg_set == base.uuid() && !entry.second.is_finished();
        })) {
        return;
    }
    for (const v1::Leg& leg : base.legs()) {
        const auto task = repairs_.find(leg.uuid());
        const auto data = kernel.dm.find(plan::kTdataKind.dm_uuid(leg.uuid()));
        if (!leg.repair().active() || data == kernel.dm.end() ||
            !kernel.dm.contains(plan::kTmetaKind.dm_uuid(leg.uuid())) ||
            kernel.dm.contains(plan::kPoolKind.dm_uuid(leg.uuid())) ||
            (task != repairs_.end() &&
             task->second.repair_id == leg.repair().requested_unix_ms())) {
            continue;
        }
        thin::PoolJob job = job_for(cluster, base, leg);
        job.repair_id = leg.repair().requested_unix_ms();
        job.block_bytes = leg.pool_block_bytes();
        job.data_bytes = data->second.sectors() * model::kSector;
        repairs_.insert_or_assign(leg.uuid(), start(base, std::move(job)));
        return;
    }
}

/// The compare-and-swap rejects the result of a former owner.
Status PoolChecker::record(const std::string& leg, const Task& task, const v1::PoolCheck& result) {
    return store::load(store_, {.names = {task.leg_set}})
        .and_then([&](const store::Loaded& loaded) -> Status {
            const v1::Volume* found = model::find_uuid(loaded.cluster.volumes, task.leg_set);
            if (found == nullptr || found->epoch() != task.epoch) {
                return {};
            }
            v1::Volume base = *found;
            const auto repaired = std::ranges::find(*base.mutable_legs(), leg, &v1::Leg::uuid);
            if (repaired == base.mutable_legs()->end()) {
                return {};
            }
            v1::PoolRepair& repair = *repaired->mutable_repair();
            if (!repair.active() || repair.requested_unix_ms() != task.repair_id ||
                repair.result().SerializeAsString() == result.SerializeAsString()) {
                return {};
            }
            spdlog::info("volume {}: repair of the pool of leg {}: {} {}", base.name(), leg,
                         v1::PoolCheck::Verdict_Name(result.verdict()), result.findings());
            repair.set_active(result.verdict() == v1::PoolCheck::INCOMPLETE);
            *repair.mutable_result() = result;
            if (repaired->sparse().zeroed_bytes() != 0) {
                repaired->mutable_sparse()->set_needs_refill(true);
            }
            model::distrust_balloon(base, *repaired);
            return store::Change(loaded).put(base).commit(store_);
        });
}

std::optional<std::chrono::milliseconds> PoolChecker::run(const model::Cluster& cluster,
                                                          const plan::KernelState& kernel,
                                                          TimePoint now) {
    cancel_obsolete(cluster);
    const auto has_expired = [now](const auto& entry) {
        return entry.second.expires && now > *entry.second.expires && entry.second.is_finished();
    };
    std::erase_if(checks_, has_expired);
    std::erase_if(repairs_, has_expired);
    for (auto& [leg, task] : repairs_) {
        if (task.expires || !task.is_finished()) {
            continue;
        }
        const Result<v1::PoolCheck>& result = task.result.get();
        if (!result) {
            spdlog::warn("the repair of a pool is delayed: {}", result.error().message());
        }
        if (!result || record(leg, task, *result)) {
            task.expires = now + kRepairRetry;
        }
    }
    for (const auto& [name, base] : model::base_volumes(cluster)) {
        if (model::is_in_repair(base) && is_owner(cluster, base, node_) &&
            model::has_served(base)) {
            start_repair(cluster, base, kernel);
        }
    }
    return repairs_.empty() ? std::nullopt : std::optional(kRepairPoll);
}

}  // namespace dnvme::daemon
