// SPDX-License-Identifier: Apache-2.0
#include "status/space.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/size.h"
#include "health/node_status.h"
#include "health/usage.h"
#include "model/find_uuid.h"
#include "model/growth.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/roles.h"
#include "model/slices.h"
#include "model/snapshots.h"
#include "model/sparse.h"
#include "model/topology.h"
#include "scheduler/allocator.h"
#include "scheduler/grow_legs.h"
#include "status/object_info.h"

namespace dnvme::daemon {
namespace {

/// A pool or a disk is nearly full when less than 1/kFreeShare of it is free.
constexpr std::uint64_t kFreeShare = 5;

/// Provides space usage from the local kernel if possible, and otherwise from the node statuses.
class Accounts {
  public:
    Accounts(const Observation& seen, const model::Topology& topology)
        : seen_(seen), topology_(topology) {}

    /// Returns the pool usage of @p part, which must not be a multi-active volume.
    [[nodiscard]] std::optional<v1::PoolUsage> pools(const v1::Volume& part) const {
        const v1::Volume& base = model::base_of(seen_.cluster, part);
        if (topology_.node_of(base) == seen_.node) {
            return pool_usage(seen_, base);
        }
        const v1::VolumeStatus* status = reported(base);
        return status != nullptr && status->has_pools() ? std::optional(status->pools())
                                                        : std::nullopt;
    }

    [[nodiscard]] std::optional<std::uint64_t> mapped(const v1::Volume& part) const {
        if (topology_.node_of(part) == seen_.node) {
            return mapped_bytes(seen_, part);
        }
        const v1::VolumeStatus* status = reported(part);
        return status != nullptr && status->has_used_bytes() ? std::optional(status->used_bytes())
                                                             : std::nullopt;
    }

  private:
    [[nodiscard]] const v1::VolumeStatus* reported(const v1::Volume& volume) const {
        return find_volume(seen_.statuses, topology_.node_of(volume), volume.uuid());
    }

    const Observation& seen_;
    const model::Topology& topology_;
};

/// Adds @p term to @p sum. The sum becomes unknown if the term is unknown.
void add_to(std::optional<std::uint64_t>& sum, std::optional<std::uint64_t> term) {
    sum = sum && term ? std::optional(*sum + *term) : std::nullopt;
}

std::optional<std::uint64_t> used_in(const std::optional<v1::PoolUsage>& usage) {
    return usage ? std::optional(usage->used_bytes()) : std::nullopt;
}

std::uint64_t data_members_of(const v1::Volume& volume) {
    return model::data_members(model::shape_of(volume).value_or(model::Shape()));
}

/// The bytes by which each member must grow for its pool to reach the provisioned size.
std::uint64_t promised_bytes(const v1::Volume& volume, const v1::Leg& leg) {
    const std::uint64_t missing =
        leg.pool_demand_bytes() - std::min(leg.pool_demand_bytes(), model::usable_bytes(leg));
    return missing / data_members_of(volume);
}

/// The uuid of the disk of the member's last slice. The promised growth is accounted there.
std::string last_disk(const v1::LogicalDisk& member) {
    std::string last;
    for (const model::DiskSlice& slice : model::slices_of(member)) {
        last = slice.disk_uuid == model::kUnallocated ? last : slice.disk_uuid;
    }
    return last;
}

/// The share of @p used, the usage of all pools, that is attributed to @p bytes of one member.
std::optional<std::uint64_t> used_share(std::optional<std::uint64_t> used, const v1::Volume& volume,
                                        const v1::LogicalDisk& member, std::uint64_t bytes) {
    if (!used || member.size_bytes() == 0) {
        return std::nullopt;
    }
    const std::uint64_t each =
        *used / (static_cast<std::uint64_t>(volume.legs_size()) * data_members_of(volume));
    const double part = static_cast<double>(bytes) / static_cast<double>(member.size_bytes());
    return static_cast<std::uint64_t>(static_cast<double>(each) * part);
}

/// The growth that was promised to all members that can use the same disks.
struct Promise {
    std::uint64_t bytes = 0;
    std::set<std::string> last_disks;  ///< uuids
};
using Promises = std::map<std::set<const v1::Disk*>, Promise>;

void add_promises(const plan::Allocator& allocator, const v1::Volume& volume, Promises& promises) {
    for (const v1::Leg& leg : volume.legs()) {
        if (promised_bytes(volume, leg) == 0) {
            continue;
        }
        for (const v1::LogicalDisk& member : leg.members()) {
            const auto disks = allocator.disks_for(volume, leg, member);
            Promise& promise = promises[{disks.begin(), disks.end()}];
            promise.bytes += promised_bytes(volume, leg);
            promise.last_disks.insert(last_disk(member));
        }
    }
}

/// A disk is nearly full only if its thin members cannot continue on another disk.
void check_disks(plan::Allocator& allocator, const Promises& promises, health::Problems& problems) {
    std::map<std::string, std::string> messages;  // by disk name
    for (const auto& [disks, promise] : promises) {
        std::uint64_t free = 0;
        for (const v1::Disk* disk : disks) {
            free += allocator.space_of(*disk).total();
        }
        for (const v1::Disk* disk : disks) {
            if (promise.last_disks.contains(disk->uuid()) && free < promise.bytes &&
                free < disk->size_bytes() / kFreeShare) {
                messages[disk->name()] = fmt::format(
                    "only {} is free{}, and its thin volumes may need {} more: add a disk to node "
                    "{}, or delete volumes",
                    format_size(free),
                    disks.size() == 1 ? "" : " on the suitable disks of its node",
                    format_size(promise.bytes), disk->node());
            }
        }
    }
    for (const auto& [disk, message] : messages) {
        problems.push_back(health::problem(health::kDiskNearlyFull, disk, message));
    }
}

void check_pools(const Observation& seen, const Accounts& accounts, const v1::Volume& volume,
                 health::Problems& problems) {
    const auto usage = accounts.pools(volume);
    if (!usage) {
        return;
    }
    constexpr const char* kRemedy =
        "add disks to the nodes of its members, free space on their disks, delete snapshots, or "
        "discard unused blocks with fstrim";
    if (usage->exhausted()) {
        problems.push_back(health::problem(
            health::kPoolFull, model::name_of_whole(volume),
            fmt::format("a pool is full, so writes to new blocks fail: {}", kRemedy)));
        return;
    }
    const v1::Leg& leg = volume.legs(0);
    const auto is_nearly_full = [&](std::uint64_t bytes) {
        return usage->fullest_leg_bytes() >= bytes - bytes / kFreeShare;
    };
    if (model::has_all_blocks(leg) || !is_nearly_full(model::usable_bytes(leg))) {
        return;
    }
    // The growth per member after which the pool would no longer be nearly full.
    const std::uint64_t enough =
        model::usable_bytes(leg) / (kFreeShare - 1) / data_members_of(volume) + model::kMiB;
    const std::uint64_t reachable =
        model::usable_bytes(leg) +
        plan::growth_room(seen.cluster, volume, enough) * data_members_of(volume);
    if (reachable < leg.pool_demand_bytes() && is_nearly_full(reachable)) {
        problems.push_back(health::problem(
            health::kPoolNearlyFull, model::name_of_whole(volume),
            fmt::format("a pool uses {} and can grow only to {}: {}",
                        format_size(usage->fullest_leg_bytes()), format_size(reachable), kRemedy)));
    }
}

}  // namespace

const v1::PoolUsage* reported_usage(const model::Cluster& cluster, const store::Statuses& statuses,
                                    const v1::Volume& volume) {
    const v1::VolumeStatus* status =
        find_volume(statuses, model::Topology(cluster).node_of(volume), model::leg_set_of(volume));
    return status != nullptr && status->has_pools() ? &status->pools() : nullptr;
}

void add_space(const IndexedObservation& index, const v1::Volume& volume, v1::VolumeView& view) {
    const Observation& seen = index.seen();
    const Accounts accounts(seen, index.topology());
    std::optional<std::uint64_t> mapped = 0;
    std::optional<std::uint64_t> used = 0;
    v1::Space& space = *view.mutable_pool_space();
    std::set<std::string> others;
    for (const v1::Volume* part : model::pooled_parts(seen.cluster, volume)) {
        add_to(mapped, accounts.mapped(*part));
        add_to(used, used_in(accounts.pools(*part)));
        for (const v1::Leg& leg : part->legs()) {
            space.set_allocated_bytes(space.allocated_bytes() + model::usable_bytes(leg));
        }
        for (const v1::Volume* one : part->last_thin_id() == 0
                                         ? std::vector{part}
                                         : index.volumes_on(model::leg_set_of(*part))) {
            if (model::is_read_only(*one) || model::is_retained(seen.cluster, *one)) {
                continue;
            }
            space.set_provisioned_bytes(space.provisioned_bytes() + one->size_bytes());
            others.insert(model::name_of_whole(*one));
        }
    }
    others.erase(model::name_of_whole(volume));
    view.mutable_shares_pools_with()->Assign(others.begin(), others.end());
    view.set_snapshot_count(index.snapshot_count(volume));
    if (mapped) {
        view.set_used_bytes(*mapped);
    }
    if (used) {
        space.set_used_bytes(*used);
    }
}

v1::Space disk_space(const IndexedObservation& index, const v1::Disk& disk) {
    const Observation& seen = index.seen();
    const Accounts accounts(seen, index.topology());
    v1::Space space;
    std::optional<std::uint64_t> used = 0;
    for (const v1::Volume* one : index.volumes_of(disk.node())) {
        const v1::Volume& volume = *one;
        if (!model::is_base(volume)) {
            continue;
        }
        for (const v1::Leg& leg : volume.legs()) {
            for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
                if (!model::is_on(member, disk.uuid())) {
                    continue;
                }
                const std::uint64_t bytes = model::bytes_on(member, disk.uuid());
                const std::uint64_t promised =
                    last_disk(member) == disk.uuid() ? promised_bytes(volume, leg) : 0;
                space.set_allocated_bytes(space.allocated_bytes() + bytes);
                space.set_provisioned_bytes(space.provisioned_bytes() + bytes + promised);
                add_to(used, used_share(used_in(accounts.pools(volume)), volume, member, bytes));
            }
        }
    }
    if (used) {
        space.set_used_bytes(*used);
    }
    return space;
}

v1::SnapshotView view_snapshot(const IndexedObservation& index, const v1::Snapshot& snapshot) {
    const Observation& seen = index.seen();
    v1::SnapshotView view;
    *view.mutable_snapshot() = info_of(snapshot);
    view.set_ready(model::is_ready(seen.cluster, snapshot));
    if (const v1::Volume* volume = model::find_uuid(seen.cluster.volumes, snapshot.volume_uuid())) {
        view.set_volume(volume->name());
    }
    if (const auto attached = seen.cluster.volumes.find(snapshot.name());
        attached != seen.cluster.volumes.end()) {
        *view.mutable_hosts() = attached->second.hosts();
    }
    const Accounts accounts(seen, index.topology());
    std::uint64_t used = 0;
    std::uint64_t exclusive = 0;
    for (const v1::Snapshot::Part& part : snapshot.parts()) {
        const v1::Volume* base = model::find_uuid(seen.cluster.volumes, part.leg_set());
        const v1::PoolUsage usage =
            base == nullptr ? v1::PoolUsage() : accounts.pools(*base).value_or(v1::PoolUsage());
        const auto thin =
            std::ranges::find(usage.snapshots(), part.thin_id(), &v1::PoolUsage::Thin::thin_id);
        if (thin == usage.snapshots().end()) {
            return view;
        }
        used += thin->used_bytes();
        exclusive += thin->exclusive_bytes();
    }
    view.set_used_bytes(used);
    view.set_exclusive_bytes(exclusive);
    return view;
}

health::Problems space_problems(const IndexedObservation& index) {
    const Observation& seen = index.seen();
    const Accounts accounts(seen, index.topology());
    health::Problems problems;
    plan::Allocator allocator(seen.cluster);
    Promises promises;
    for (const auto& [name, volume] : model::base_volumes(seen.cluster)) {
        if (volume.deleting() || volume.legs().empty() || model::is_multi_active(volume)) {
            continue;
        }
        check_pools(seen, accounts, volume, problems);
        add_promises(allocator, volume, promises);
    }
    check_disks(allocator, promises, problems);
    return problems;
}

}  // namespace dnvme::daemon
