// SPDX-License-Identifier: Apache-2.0
#include "model/snapshots.h"

#include <algorithm>
#include <set>

#include "model/controllers.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/multi_active.h"

namespace dnvme::model {

std::string snapshot_name(const std::string& volume, const std::string& name) {
    return volume.substr(0, volume.find('~')) + "@" + name;
}

std::string short_name(const std::string& snapshot) {
    return snapshot.substr(snapshot.find('@') + 1);
}

std::string retained_name(const v1::Volume& volume) {
    constexpr std::size_t kIdDigits = 8;
    return volume.name() + "~" + volume.uuid().substr(0, kIdDigits);
}

bool is_retained(const Cluster& cluster, const v1::Volume& volume) {
    const auto whole = cluster.volumes.find(name_of_whole(volume));
    return whole != cluster.volumes.end() && whole->second.has_retained();
}

std::vector<const v1::Volume*> pooled_parts(const Cluster& cluster, const v1::Volume& volume) {
    return is_multi_active(volume) ? legs_of(cluster, volume) : std::vector{&volume};
}

std::vector<const v1::Snapshot*> snapshots_of(const Cluster& cluster, const v1::Volume& volume) {
    std::vector<const v1::Snapshot*> found;
    for (const auto& [name, snapshot] : cluster.snapshots) {
        if (snapshot.volume_uuid() == volume.uuid())
            found.push_back(&snapshot);
    }
    // Thin ids increase, whatever the clocks do.
    std::ranges::sort(found, {}, [](const v1::Snapshot* snapshot) {
        return snapshot->parts().empty() ? 0 : snapshot->parts(0).thin_id();
    });
    return found;
}

std::vector<const v1::Snapshot*> snapshot_group(const Cluster& cluster, const std::string& group) {
    std::vector<const v1::Snapshot*> found;
    for (const auto& [name, snapshot] : cluster.snapshots) {
        if (snapshot.group() == group)
            found.push_back(&snapshot);
    }
    return found;
}

bool has_snapshots(const Cluster& cluster, const std::string& leg_set) {
    return std::ranges::any_of(cluster.snapshots, [&](const auto& entry) {
        return std::ranges::count(entry.second.parts(), leg_set, &v1::Snapshot::Part::leg_set) != 0;
    });
}

bool is_complete(const v1::Snapshot& snapshot) {
    return std::ranges::all_of(snapshot.parts(), [](const v1::Snapshot::Part& part) {
        return part.state() == v1::Snapshot::Part::COMPLETE;
    });
}

bool is_ready(const Cluster& cluster, const v1::Snapshot& snapshot) {
    return std::ranges::all_of(snapshot_group(cluster, snapshot.group()),
                               [](const v1::Snapshot* one) { return is_complete(*one); });
}

bool has_dependents(const Cluster& cluster, const v1::Volume& volume) {
    std::set<std::string> leg_sets;
    for (const auto& [name, part] : cluster.volumes) {
        if (record_uuid(part) == volume.uuid() && is_base(part))
            leg_sets.insert(part.uuid());
    }
    return !snapshots_of(cluster, volume).empty() ||
           std::ranges::any_of(cluster.volumes, [&](const auto& entry) {
               return leg_sets.contains(entry.second.leg_set());
           });
}

std::vector<v1::Volume> discard_snapshots(Cluster cluster,
                                          const std::vector<const v1::Snapshot*>& snapshots,
                                          const std::optional<v1::SnapshotFailure>& failure) {
    std::set<std::string> changed;
    for (const v1::Snapshot* snapshot : snapshots) {
        const v1::Volume* clone = find_uuid(cluster.volumes, snapshot->clone_uuid());
        if (clone != nullptr) {
            cluster.volumes.at(clone->name()).set_deleting(true);
            changed.insert(clone->name());
        }
        for (const v1::Snapshot::Part& part : snapshot->parts()) {
            const v1::Volume* found = find_uuid(cluster.volumes, part.leg_set());
            if (found == nullptr)
                continue;
            v1::Volume base = *found;
            if (clone == nullptr)  // otherwise they are deleted with the clone
                base.add_deleted_thin_ids(part.thin_id());
            if (failure)
                *base.mutable_snapshot_failure() = *failure;
            put(cluster, base);
            changed.insert(base.name());
        }
    }
    std::vector<v1::Volume> volumes;
    volumes.reserve(changed.size());
    for (const std::string& name : changed)
        volumes.push_back(cluster.volumes.at(name));
    return volumes;
}

std::optional<v1::Volume> without_clone(const Cluster& cluster, const v1::Volume& clone) {
    const v1::Volume* found =
        is_base(clone) ? nullptr : find_uuid(cluster.volumes, clone.leg_set());
    if (found == nullptr)
        return std::nullopt;
    v1::Volume base = *found;
    base.add_deleted_thin_ids(clone.thin_id());
    return base;
}

void end_unused(Cluster& cluster) {
    for (auto& [name, volume] : cluster.volumes) {
        const bool is_detached = is_read_only(volume) && !is_part(volume) && volume.hosts().empty();
        if (is_detached || (volume.has_retained() && !has_dependents(cluster, volume)))
            volume.set_deleting(true);
    }
}

}  // namespace dnvme::model
