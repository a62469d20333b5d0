// SPDX-License-Identifier: Apache-2.0
#include "agent/disk_trimmer.h"

#include <algorithm>
#include <utility>

#include <spdlog/spdlog.h>

#include "model/find_uuid.h"
#include "model/layout.h"
#include "plan/layers/gate_table.h"
#include "plan/state/references.h"
#include "scheduler/cluster_inventory.h"
#include "sys/os/stuck_threads.h"
#include "sys/os/thread_pool.h"

namespace dnvme::daemon {

namespace {

using plan::placement::Extent;

/// A new member in the same space waits for one discard.
constexpr std::uint64_t kLargestDiscard = model::kGiB;
/// The poll interval during a discard, and the least time between two comparisons of the records.
constexpr std::chrono::milliseconds kPoll{20};
constexpr std::chrono::milliseconds kPeriod{1000};

/// The parts of @p extents that are not in @p others. Both are sorted.
std::vector<Extent> without(const std::vector<Extent>& extents, const std::vector<Extent>& others) {
    std::vector<Extent> rest;
    auto first = others.begin();
    for (Extent extent : extents) {
        first =
            std::find_if(first, others.end(), [&](Extent one) { return one.end > extent.begin; });
        for (auto other = first; other != others.end() && other->begin < extent.end; ++other) {
            if (extent.begin < other->begin) {
                rest.push_back({extent.begin, other->begin});
            }
            extent.begin = std::max(extent.begin, other->end);
        }
        if (extent.begin < extent.end) {
            rest.push_back(extent);
        }
    }
    return rest;
}

/// The parts of a disk that the tables of @p kernel map.
std::vector<Extent> mapped_on(const plan::KernelState& kernel, const std::string& disk_uuid) {
    const std::string reference = plan::disk_reference(disk_uuid);
    std::vector<Extent> extents;
    for (const auto& [uuid, device] : kernel.dm) {
        for (const plan::Extent& extent : plan::disk_extents(device)) {
            if (extent.disk == reference) {
                extents.push_back({extent.offset * model::kSector, extent.end() * model::kSector});
            }
        }
    }
    std::ranges::sort(extents, {}, &Extent::begin);
    return extents;
}

}  // namespace

/// A discard is followed by a pause of the same length.
std::optional<std::chrono::milliseconds> DiskTrimmer::run(const store::Loaded& records,
                                                          const FoundDisks& found,
                                                          const plan::KernelState& kernel,
                                                          TimePoint now) {
    if (delay_.count() == 0) {
        return std::nullopt;
    }
    if (running_.valid()) {
        if (running_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
            return now - started_ < kPeriod ? kPoll : kPeriod;
        }
        if (const Status done = running_.get(); !done) {
            spdlog::warn("{}", done.error().message());
        }
        next_ = now + (now - started_);
    }
    if (now >= next_) {
        if (now >= period_end_) {
            end_period(now);
        }
        if (records.revision != revision_) {
            note(records, found);
        }
        start(found, kernel);
        started_ = now;
        next_ = now + (running_.valid() ? kPoll : kPeriod);
    }
    auto due = running_.valid() || records.revision != revision_ ? next_ : TimePoint::max();
    for (const auto& [uuid, disk] : by_uuid_) {
        if (!disk.pending.empty()) {
            const bool waits = without(disk.pending, disk.waiting).empty();
            due = std::min(due, waits ? std::max(next_, period_end_) : next_);
        }
    }
    return due == TimePoint::max()
               ? std::nullopt
               : std::optional(std::chrono::ceil<std::chrono::milliseconds>(due - now));
}

void DiskTrimmer::end_period(TimePoint now) {
    for (auto& [uuid, disk] : by_uuid_) {
        disk.waiting = std::exchange(disk.recent, {});
    }
    period_end_ = now + delay_;
}

void DiskTrimmer::note(const store::Loaded& records, const FoundDisks& found) {
    auto before = std::exchange(by_uuid_, {});
    if (std::exchange(revision_base_, records.revision_base) != records.revision_base ||
        records.revision < revision_) {
        before.clear();
    }
    revision_ = records.revision;
    for (const std::string& uuid : found.uuids()) {
        const v1::Disk* record = model::find_uuid(records.cluster.disks, uuid);
        if (record == nullptr) {
            continue;
        }
        Disk& disk = by_uuid_[uuid];
        disk.free = plan::free_space(records.cluster, *record).gaps();
        disk.size_bytes = record->size_bytes();
        const auto known = before.find(uuid);
        if (known == before.end()) {
            continue;
        }
        // Each of these parts gains the space that has become free. That of a grown disk has not.
        const Disk& old = known->second;
        const Extents seen =
            without(disk.free, {{old.size_bytes / model::kMiB * model::kMiB, UINT64_MAX}});
        disk.pending = without(seen, without(old.free, old.pending));
        disk.recent = without(seen, without(old.free, old.recent));
        disk.waiting = without(seen, without(old.free, old.waiting));
    }
}

/// The devices of a deleted member can outlast its record.
void DiskTrimmer::start(const FoundDisks& found, const plan::KernelState& kernel) {
    for (const sys::BlockDevice& device : found.usable) {
        const auto disk = by_uuid_.find(device.label_uuid);
        if (disk == by_uuid_.end() || disk->second.pending.empty() ||
            !device.fault_reason.empty()) {
            continue;
        }
        const Extents due = without(disk->second.pending, disk->second.waiting);
        const Extents unused = due.empty() ? due : without(due, mapped_on(kernel, disk->first));
        if (unused.empty()) {
            continue;
        }
        const Extent next{unused[0].begin,
                          unused[0].begin + std::min(unused[0].size(), kLargestDiscard)};
        disk->second.pending = without(disk->second.pending, {next});
        auto discard = disks_.prepare_discard(device, next.begin, next.size());
        running_ = sys::run_in_pool([discard = std::move(discard), uuid = disk->first] {
            const sys::StepMark mark("discard " + uuid);
            return discard.and_then([](const auto& work) { return work(); });
        });
        return;
    }
}

}  // namespace dnvme::daemon
