// SPDX-License-Identifier: Apache-2.0
#include "inspector/pool_inspector.h"

#include <algorithm>

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "model/leg_sets.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/roles.h"
#include "model/topology.h"
#include "plan/layers/thin/thin.h"
#include "sys/os/thread_pool.h"
#include "thin/metadata_snapshot.h"

namespace dnvme::daemon {
namespace {

constexpr std::chrono::milliseconds kListingPoll{100};
/// Delays a listing, so that one listing covers snapshots that are taken in quick succession.
constexpr std::chrono::seconds kListingDelay{2};
/// The minimum interval between listings if only the space usage has changed, or after a failure.
constexpr std::chrono::seconds kListingInterval{30};
/// A listing that exceeds this timeout stops delaying the listings of other leg sets.
constexpr std::chrono::seconds kListingTimeout{60};
/// After a listing, the node starts none for this multiple of its duration.
constexpr int kListingIdleFactor = 10;
/// How long the state thread waits for a killed tool.
constexpr std::chrono::milliseconds kKillTimeout{200};
/// A search for ranges is dropped if no query has asked for it for this long.
constexpr std::chrono::seconds kSearchLifetime{60};
/// An answer with this many ranges stays below etcd's limit of 1.5 MiB.
constexpr std::size_t kRangesPerAnswer = 16384;

template <class Future>
bool is_finished(const Future& future) {
    return future.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

bool owns_pools(const model::Topology& topology, const v1::Volume& base, const std::string& node) {
    return !base.deleting() && !model::is_multi_active(base) && topology.node_of(base) == node;
}

bool are_pools_running(const v1::Volume& base, const plan::KernelState& kernel) {
    return model::has_served(base) && std::ranges::all_of(base.legs(), [&](const v1::Leg& leg) {
               return kernel.dm.contains(plan::kPoolKind.dm_uuid(leg.uuid()));
           });
}

Result<thin::Listing> list_pools(const std::vector<std::string>& legs, bool has_snapshots,
                                 sys::ToolRunner& runner) {
    thin::Listing sum;
    for (const std::string& leg : legs) {
        const auto listing =
            has_snapshots ? thin::list_thins(leg, runner)
                          : thin::release_leftover(leg, runner).map([] { return thin::Listing(); });
        if (!listing) {
            return listing;
        }
        for (const auto& [id, usage] : *listing) {
            sum[id].mapped_bytes += usage.mapped_bytes;
            sum[id].exclusive_bytes += usage.exclusive_bytes;
        }
    }
    return sum;
}

}  // namespace

PoolInspector::StartListing PoolInspector::kernel_listing() {
    return [](std::vector<std::string> legs, bool has_snapshots,
              std::shared_ptr<sys::ToolRunner> runner) {
        return sys::run_in_pool(
            [legs = std::move(legs), has_snapshots, runner = std::move(runner)] {
                return list_pools(legs, has_snapshots, *runner);
            });
    };
}

PoolInspector::~PoolInspector() {
    for (auto& [uuid, task] : tasks_) {
        task.cancel(std::chrono::milliseconds(0));
    }
}

void PoolInspector::Task::cancel(std::chrono::milliseconds timeout) const {
    runner->cancel(timeout);
    for (const auto& [key, search] : searches) {
        search.runner->cancel(timeout);
    }
}

/// Covers only the leg sets that have ever had a snapshot or a clone.
std::map<std::string, PoolInspector::Contents> PoolInspector::contents_of(
    const model::Cluster& cluster, const std::map<std::string, v1::PoolSpace>& space) {
    std::map<std::string, Contents> all;
    std::set<std::string> attached;
    for (const auto& [name, volume] : cluster.volumes) {
        if (model::is_read_only(volume)) {
            attached.insert({name, volume.source()});
        }
        if (volume.last_thin_id() == 0) {
            continue;
        }
        Contents& contents = all[model::leg_set_of(volume)];
        contents.volumes.insert(volume.thin_id());
        contents.is_changing |= volume.has_pending_thin() || !volume.deleted_thin_ids().empty();
        for (const v1::Leg& leg : volume.legs()) {
            for (const std::string& device :
                 {plan::kPoolKind.dm_uuid(leg.uuid()),
                  plan::kThinKind.dm_uuid(plan::thin_uuid(volume, leg))}) {
                const auto used = space.find(device);
                contents.used_bytes.push_back(used == space.end() ? 0 : used->second.data_bytes());
            }
        }
    }
    for (const auto& [name, snapshot] : cluster.snapshots) {
        for (const v1::Snapshot::Part& part : snapshot.parts()) {
            Contents& contents = all[part.leg_set()];
            contents.is_changing |= part.state() != v1::Snapshot::Part::COMPLETE;
            contents.snapshots.insert(part.thin_id());
            if (attached.contains(name)) {
                contents.attached.insert(part.thin_id());
            }
        }
    }
    return all;
}

void PoolInspector::cancel_obsolete(const model::Cluster& cluster) {
    if (tasks_.empty()) {
        return;
    }
    const model::Topology topology(cluster);
    std::map<std::string, Task> before = std::exchange(tasks_, {});
    for (const auto& [name, base] : model::base_volumes(cluster)) {
        const auto task = before.find(base.uuid());
        if (task != before.end() && task->second.epoch == base.epoch() &&
            owns_pools(topology, base, node_)) {
            tasks_.insert(before.extract(task));
        }
    }
    for (auto& [uuid, task] : before) {
        task.cancel(kKillTimeout);
    }
}

void PoolInspector::update(const model::Cluster& cluster, const plan::KernelState& kernel,
                           const std::map<std::string, v1::PoolSpace>& space, TimePoint now) {
    cancel_obsolete(cluster);
    std::map<std::string, Contents> all = contents_of(cluster, space);
    if (all.empty() || !start_listing_) {
        return;
    }
    const model::Topology topology(cluster);
    for (const auto& [name, base] : model::base_volumes(cluster)) {
        const auto contents = all.find(base.uuid());
        if (contents == all.end() || !owns_pools(topology, base, node_)) {
            continue;
        }
        Task& task = tasks_[base.uuid()];
        task.is_running = are_pools_running(base, kernel);
        contents->second.is_changing |= !task.is_running;
        // Keep an expired search until its tool has finished, so that cancel() can still find it.
        std::erase_if(task.searches, [&](const auto& entry) {
            return now > entry.second.asked + kSearchLifetime && is_finished(entry.second.ranges);
        });
        task.name = name;
        task.epoch = base.epoch();
        task.legs.clear();
        for (const v1::Leg& leg : base.legs()) {
            task.legs.push_back(leg.uuid());
        }
        if (task.contents.is_changing || !task.contents.has_same_thins(contents->second)) {
            task.thins_changed = now;
        }
        task.contents = std::move(contents->second);
    }
}

bool PoolInspector::is_busy() const {
    return std::ranges::any_of(tasks_, [](const auto& task) {
        return task.second.listing.valid() || !task.second.searches.empty();
    });
}

std::optional<PoolInspector::TimePoint> PoolInspector::due_time(const Task& task) {
    if (task.contents.is_changing) {
        return std::nullopt;
    }
    if (!task.listed || !task.listed->has_same_thins(task.contents)) {
        return task.thins_changed + kListingDelay;
    }
    const bool is_outdated =
        !task.contents.snapshots.empty() && task.listed->used_bytes != task.contents.used_bytes;
    return is_outdated || task.has_failed ? std::optional(task.started + kListingInterval)
                                          : std::nullopt;
}

std::optional<std::chrono::milliseconds> PoolInspector::run(TimePoint now) {
    bool is_listing = false;
    bool has_slot = true;
    Task* next = nullptr;
    TimePoint due = TimePoint::max();
    for (auto& [uuid, task] : tasks_) {
        collect_listing(task, now);
        if (task.listing.valid()) {
            is_listing = true;
            has_slot &= now > task.started + kListingTimeout;
        } else if (const auto time = due_time(task); time && *time < due) {
            next = &task;
            due = *time;
        }
    }
    due = std::max(due, idle_until_);
    if (next != nullptr && has_slot && due <= now) {
        next->listed = next->contents;
        next->started = now;
        next->listing = start_listing_(next->legs, !next->contents.snapshots.empty(), next->runner);
        is_listing = true;
    }
    if (is_listing) {
        return kListingPoll;
    }
    return next == nullptr ? std::nullopt
                           : std::optional(std::chrono::ceil<std::chrono::milliseconds>(due - now));
}

/// An attached snapshot keeps its previous result, because none of its blocks is exclusive now.
void PoolInspector::collect_listing(Task& task, TimePoint now) {
    if (!task.listing.valid() || !is_finished(task.listing)) {
        return;
    }
    idle_until_ = now + kListingIdleFactor *
                            std::min<TimePoint::duration>(now - task.started, kListingTimeout);
    const auto listing = task.listing.get();
    if (!listing && !task.has_failed) {
        spdlog::warn("volume {}: cannot measure its snapshots: {}", task.name,
                     listing.error().message());
    }
    task.has_failed = !listing;
    if (!listing || !task.listed) {
        return;
    }
    const thin::Listing before = std::exchange(task.snapshots, {});
    for (const std::uint32_t id : task.listed->snapshots) {
        const bool is_attached =
            task.listed->attached.contains(id) || task.contents.attached.contains(id);
        const thin::Listing& source = is_attached ? before : *listing;
        if (const auto usage = source.find(id); usage != source.end()) {
            task.snapshots.insert(*usage);
        }
    }
}

std::map<std::string, std::vector<v1::PoolUsage::Thin>> PoolInspector::usage(
    const model::Cluster& cluster) const {
    std::map<std::string, std::vector<v1::PoolUsage::Thin>> all;
    const auto add = [&](const std::string& leg_set, std::uint32_t id, const thin::Usage& usage) {
        v1::PoolUsage::Thin& entry = all[leg_set].emplace_back();
        entry.set_thin_id(id);
        entry.set_used_bytes(usage.mapped_bytes);
        entry.set_exclusive_bytes(usage.exclusive_bytes);
    };
    for (const auto& [name, snapshot] : cluster.snapshots) {
        for (const v1::Snapshot::Part& part : snapshot.parts()) {
            const auto task = tasks_.find(part.leg_set());
            if (!start_listing_) {
                add(part.leg_set(), part.thin_id(), {});
            } else if (task != tasks_.end() && task->second.snapshots.contains(part.thin_id())) {
                add(part.leg_set(), part.thin_id(), task->second.snapshots.at(part.thin_id()));
            }
        }
    }
    return all;
}

Result<v1::PoolAnswer> PoolInspector::find_ranges(const v1::PoolQuery& query, TimePoint now) {
    v1::PoolAnswer answer;
    if (!start_listing_) {
        return answer;
    }
    const v1::PoolQuery::Ranges& wanted = query.ranges();
    const auto found = tasks_.find(query.leg_set());
    if (found == tasks_.end() || !found->second.is_running ||
        wanted.leg() >= found->second.legs.size()) {
        return fail(Code::conflict, fmt::format("node '{}' does not run the pool", node_));
    }
    Task& task = found->second;
    const auto base =
        wanted.has_base_thin_id() ? std::optional(wanted.base_thin_id()) : std::nullopt;
    const std::string key =
        fmt::format("{} {} {}", wanted.leg(), wanted.thin_id(), base.value_or(wanted.thin_id()));
    RangeSearch& search = task.searches[key];
    search.asked = now;
    if (!search.ranges.valid()) {
        search.ranges = sys::run_in_pool(
            [leg = task.legs[wanted.leg()], runner = search.runner, id = wanted.thin_id(), base] {
                return thin::find_ranges(leg, *runner, id, base);
            });
    }
    if (!is_finished(search.ranges)) {
        answer.set_pending(true);
        return answer;
    }
    const auto result = search.ranges;
    const Result<thin::Ranges>& ranges = result.get();
    answer.set_more(ranges && ranges->size() > wanted.skip() + kRangesPerAnswer);
    if (!answer.more()) {
        task.searches.erase(key);
    }
    if (!ranges) {
        // A failover or a reload of the pool may be the cause, unless the tool is missing.
        const Code code = ranges.error().code();
        return fail(code == Code::precondition ? code : Code::conflict, ranges.error().message());
    }
    const std::size_t end = std::min<std::size_t>(ranges->size(), wanted.skip() + kRangesPerAnswer);
    for (std::size_t i = wanted.skip(); i < end; ++i) {
        v1::DataRange& range = *answer.add_ranges();
        range.set_offset_bytes((*ranges)[i].offset);
        range.set_length_bytes((*ranges)[i].length);
        range.set_unmapped((*ranges)[i].is_unmapped);
    }
    return answer;
}

}  // namespace dnvme::daemon
