// SPDX-License-Identifier: Apache-2.0
#include "agent/space_returner.h"

#include <algorithm>
#include <utility>

#include <spdlog/spdlog.h>

#include "base/size.h"
#include "base/unix_time.h"
#include "model/leg_sets.h"
#include "model/sparse.h"
#include "model/topology.h"
#include "model/validity.h"
#include "plan/layers/thin/thin.h"
#include "scheduler/sparse_legs.h"

namespace dnvme::daemon {

namespace {

/// The least time between two examinations of all volumes.
constexpr std::chrono::seconds kExaminationPeriod{1};
/// Each examination reads the pools and may write to the store, and failovers wait for this thread.
constexpr int kMostExaminations = 4;

/// The data in the fullest pool, without its balloon. @p read returns the space of a dm uuid.
template <class Read>
std::optional<std::uint64_t> fullest_pool(const v1::Volume& volume, const Read& read) {
    std::uint64_t most = 0;
    for (const v1::Leg& leg : volume.legs()) {
        const std::optional<std::uint64_t> bytes = read(plan::kPoolKind.dm_uuid(leg.uuid()));
        if (!bytes || model::has_balloon_work(leg)) {
            return std::nullopt;
        }
        most = std::max(most, *bytes - std::min(*bytes, leg.sparse().zeroed_bytes()));
    }
    return most;
}

}  // namespace

std::optional<std::chrono::milliseconds> SpaceReturner::run(
    const store::Loaded& records, const std::map<std::string, v1::PoolSpace>& space,
    TimePoint now) {
    if (delay_.count() == 0) {
        return std::nullopt;
    }
    if (now < next_) {
        return std::chrono::ceil<std::chrono::milliseconds>(next_ - now);
    }
    next_ = now + kExaminationPeriod;
    const auto metered = [&](const std::string& uuid) {
        const auto reading = space.find(uuid);
        return reading == space.end() ? std::nullopt : std::optional(reading->second.data_bytes());
    };
    const model::Topology topology(records.cluster);
    const auto before = std::exchange(watches_, {});
    auto due = TimePoint::max();
    int examinations = 0;
    for (const auto& [name, volume] : model::base_volumes(records.cluster)) {
        const auto used = volume.legs().empty() ? std::nullopt : fullest_pool(volume, metered);
        if (!used || model::is_invalid(topology, volume) || !plan::may_have_excess(volume, *used) ||
            topology.node_of(volume) != node_) {
            continue;
        }
        const Watch fresh{.since = now,
                          .first_used = *used,
                          .most_used = *used,
                          .usable = model::usable_bytes(volume.legs(0))};
        const auto known = before.find(volume.uuid());
        Watch& watch = watches_[volume.uuid()] =
            known != before.end() && known->second.usable == fresh.usable ? known->second : fresh;
        watch.most_used = std::max(watch.most_used, *used);
        if (now >= watch.since + delay_ && examinations++ < kMostExaminations) {
            examine(records, volume, std::exchange(watch, fresh), now);
        }
        due = std::min(due, watch.since + delay_);
    }
    return watches_.empty() ? std::nullopt
                            : std::optional(std::chrono::ceil<std::chrono::milliseconds>(
                                  std::max(due, next_) - now));
}

/// The pools are read again, because the reading must be newer than the latest snapshot in
/// @p records. The write fails if those have changed.
void SpaceReturner::examine(const store::Loaded& records, const v1::Volume& volume,
                            const Watch& watch, TimePoint now) {
    const auto used = fullest_pool(volume, [this](const std::string& uuid) {
        const auto space = kernel_.space_used(uuid);
        return space ? std::optional(space->data_bytes()) : std::nullopt;
    });
    if (!used) {
        return;
    }
    const std::uint64_t most = std::max(watch.most_used, *used);
    const auto seconds = static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::seconds>(now - watch.since).count());
    const auto smaller =
        plan::return_space(records.cluster, volume, {.used_bytes = most, .unix_ms = unix_now_ms()},
                           (most - watch.first_used) / seconds);
    if (!smaller) {
        return;
    }
    if (const Status written = store::Change(records).put(*smaller).commit(store_); !written) {
        spdlog::debug("volume {} cannot return space now: {}", volume.name(),
                      written.error().message());
        return;
    }
    spdlog::info("volume {}: each pool returns {} to the disks", volume.name(),
                 format_size(watch.usable - model::usable_bytes(smaller->legs(0))));
}

}  // namespace dnvme::daemon
