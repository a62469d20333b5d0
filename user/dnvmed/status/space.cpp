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
#include "model/snapshots.h"
#include "model/topology.h"
#include "scheduler/cluster_inventory.h"

namespace dnvme::daemon {
namespace {

/// A pool or a disk is nearly full when less than this share of it is free.
constexpr std::uint64_t kFreeShare = 5;

/// Answers from the local kernel where it can, and otherwise from the statuses.
class Accounts {
  public:
    explicit Accounts(const Observation& seen) : seen_(seen), topology_(seen.cluster) {}

    /// @p part has pools of its own.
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

    [[nodiscard]] const model::Topology& topology() const { return topology_; }

  private:
    [[nodiscard]] const v1::VolumeStatus* reported(const v1::Volume& volume) const {
        return find_volume(seen_.statuses, topology_.node_of(volume), volume.uuid());
    }

    const Observation& seen_;
    const model::Topology topology_;
};

/// A sum that is unknown if one of its terms is.
void add_to(std::optional<std::uint64_t>& sum, std::optional<std::uint64_t> term) {
    sum = sum && term ? std::optional(*sum + *term) : std::nullopt;
}

std::optional<std::uint64_t> used_in(const std::optional<v1::PoolUsage>& usage) {
    return usage ? std::optional(usage->used_bytes()) : std::nullopt;
}

std::uint64_t data_members_of(const v1::Volume& volume) {
    return model::data_members(model::shape_of(volume).value_or(model::Shape()));
}

/// The size that a member reaches when its pool covers all that was promised.
std::uint64_t provisioned_bytes(const v1::Volume& volume, const v1::Leg& leg,
                                const v1::LogicalDisk& member) {
    const std::uint64_t missing =
        leg.pool_demand_bytes() - std::min(leg.pool_demand_bytes(), leg.pool_data_bytes());
    return member.size_bytes() + missing / data_members_of(volume);
}

/// The size that each pool can reach if all legs grow into the free space of their disks.
std::uint64_t reachable_bytes(const Observation& seen, const model::Topology& topology,
                              const v1::Volume& volume) {
    std::map<const v1::Disk*, std::uint64_t> members;
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            ++members[topology.disk(member.disk_uuid())];
        }
    }
    std::uint64_t more = UINT64_MAX;
    for (const auto& [disk, count] : members) {
        more = std::min(more, disk == nullptr ? 0 : plan::free_bytes(seen.cluster, *disk) / count);
    }
    return volume.legs(0).pool_data_bytes() + more * data_members_of(volume);
}

void check_pools(const Observation& seen, const Accounts& accounts, const v1::Volume& volume,
                 health::Problems& problems) {
    const auto usage = accounts.pools(volume);
    if (!usage) {
        return;
    }
    constexpr const char* kRemedy =
        "free space on its disks, delete snapshots, or discard unused blocks with fstrim";
    if (usage->exhausted()) {
        problems.push_back(health::problem(
            health::kPoolFull, model::name_of_whole(volume),
            fmt::format("a pool is full, so writes to new blocks wait and then fail: {}",
                        kRemedy)));
        return;
    }
    const v1::Leg& leg = volume.legs(0);
    const auto is_nearly_full = [&](std::uint64_t bytes) {
        return usage->fullest_leg_bytes() >= bytes - bytes / kFreeShare;
    };
    if (model::has_all_blocks(leg) || !is_nearly_full(leg.pool_data_bytes())) {
        return;
    }
    const std::uint64_t reachable = reachable_bytes(seen, accounts.topology(), volume);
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

void add_space(const Observation& seen, const v1::Volume& volume, v1::VolumeView& view) {
    const Accounts accounts(seen);
    std::optional<std::uint64_t> mapped = 0;
    std::optional<std::uint64_t> used = 0;
    v1::Space& space = *view.mutable_pool_space();
    std::set<std::string> others;
    for (const v1::Volume* part : model::pooled_parts(seen.cluster, volume)) {
        add_to(mapped, accounts.mapped(*part));
        add_to(used, used_in(accounts.pools(*part)));
        for (const v1::Leg& leg : part->legs()) {
            space.set_allocated_bytes(space.allocated_bytes() + leg.pool_data_bytes());
        }
        for (const v1::Volume* one :
             part->last_thin_id() == 0
                 ? std::vector{part}
                 : model::volumes_on(seen.cluster, model::leg_set_of(*part))) {
            if (one->read_only() || model::is_retained(seen.cluster, *one)) {
                continue;
            }
            space.set_provisioned_bytes(space.provisioned_bytes() + one->size_bytes());
            others.insert(model::name_of_whole(*one));
        }
    }
    others.erase(model::name_of_whole(volume));
    view.mutable_shares_pools_with()->Assign(others.begin(), others.end());
    view.set_snapshot_count(
        static_cast<std::uint32_t>(model::snapshots_of(seen.cluster, volume).size()));
    if (mapped) {
        view.set_used_bytes(*mapped);
    }
    if (used) {
        space.set_used_bytes(*used);
    }
}

v1::Space disk_space(const Observation& seen, const v1::Disk& disk) {
    const Accounts accounts(seen);
    v1::Space space;
    std::optional<std::uint64_t> used = 0;
    for (const auto& [name, volume] : model::base_volumes(seen.cluster)) {
        for (const v1::Leg& leg : volume.legs()) {
            for (const v1::LogicalDisk& member : leg.members()) {
                if (member.disk_uuid() != disk.uuid()) {
                    continue;
                }
                space.set_allocated_bytes(space.allocated_bytes() + member.size_bytes());
                space.set_provisioned_bytes(space.provisioned_bytes() +
                                            provisioned_bytes(volume, leg, member));
                const auto all = used_in(accounts.pools(volume));
                const auto shares =
                    static_cast<std::uint64_t>(volume.legs_size()) * data_members_of(volume);
                add_to(used, all ? std::optional(*all / shares) : std::nullopt);
            }
        }
    }
    if (used) {
        space.set_used_bytes(*used);
    }
    return space;
}

v1::SnapshotView view_snapshot(const Observation& seen, const v1::Snapshot& snapshot) {
    v1::SnapshotView view;
    *view.mutable_snapshot() = snapshot;
    view.set_ready(model::is_ready(seen.cluster, snapshot));
    if (const v1::Volume* volume = model::find_uuid(seen.cluster.volumes, snapshot.volume_uuid())) {
        view.set_volume(volume->name());
    }
    if (const auto attached = seen.cluster.volumes.find(snapshot.name());
        attached != seen.cluster.volumes.end()) {
        *view.mutable_hosts() = attached->second.hosts();
    }
    const Accounts accounts(seen);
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

health::Problems space_problems(const Observation& seen) {
    const Accounts accounts(seen);
    health::Problems problems;
    std::map<std::string, std::uint64_t> promised;  // by disk uuid, beyond what is allocated
    for (const auto& [name, volume] : model::base_volumes(seen.cluster)) {
        if (volume.deleting() || volume.legs().empty() || model::is_multi_active(volume)) {
            continue;
        }
        check_pools(seen, accounts, volume, problems);
        for (const v1::Leg& leg : volume.legs()) {
            for (const v1::LogicalDisk& member : leg.members()) {
                promised[member.disk_uuid()] +=
                    provisioned_bytes(volume, leg, member) - member.size_bytes();
            }
        }
    }
    for (const auto& [uuid, bytes] : promised) {
        const v1::Disk* disk = accounts.topology().disk(uuid);
        if (disk == nullptr || bytes == 0) {
            continue;
        }
        if (const std::uint64_t free = plan::free_bytes(seen.cluster, *disk);
            free < bytes && free < disk->size_bytes() / kFreeShare) {
            problems.push_back(health::problem(
                health::kDiskNearlyFull, disk->name(),
                fmt::format("only {} is free, and its thin volumes may need {} more: add a disk, "
                            "or delete volumes",
                            format_size(free), format_size(bytes))));
        }
    }
    return problems;
}

}  // namespace dnvme::daemon
