// SPDX-License-Identifier: Apache-2.0
#include "operations/snapshot/snapshots.h"

#include <algorithm>
#include <cerrno>

#include <fmt/format.h>

#include "base/unix_time.h"
#include "base/uuid.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/multi_active.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "operations/completion.h"
#include "operations/snapshot/flatten.h"
#include "operations/volume/pool_repair.h"
#include "operations/volume/volumes.h"

namespace dnvme::daemon {
namespace {

/// Why the group of @p snapshot was discarded. For the errno, see was_held_up().
Error why_discarded(const model::Cluster& cluster, const v1::Snapshot& snapshot) {
    constexpr const char* kResult = " (no snapshot was taken)";
    for (const v1::Snapshot::Part& part : snapshot.parts()) {
        const v1::Volume* base = model::find_uuid(cluster.volumes, part.leg_set());
        if (base != nullptr && base->snapshot_failure().group() == snapshot.group()) {
            const v1::SnapshotFailure& failure = base->snapshot_failure();
            return {failure.no_space() ? Code::no_space : Code::conflict,
                    failure.reason() + kResult, failure.awaits_member() ? EHOSTDOWN : 0};
        }
    }
    return {Code::conflict, fmt::format("it was deleted during the operation{}", kResult)};
}

/// Whether the snapshot has become its clone.
bool has_become_clone(const model::Cluster& cluster, const v1::Snapshot& snapshot) {
    const v1::Volume* clone = model::find_uuid(cluster.volumes, snapshot.clone_uuid());
    return clone != nullptr && !clone->deleting() &&
           model::find_uuid(cluster.snapshots, snapshot.uuid()) == nullptr;
}

}  // namespace

Result<v1::Snapshot> find_snapshot(const model::Cluster& cluster, const std::string& name) {
    if (!model::is_snapshot_name(name) && !is_uuid(name)) {
        return fail(Code::invalid,
                    fmt::format("'{}' is not the name of a snapshot: expected VOLUME@NAME", name));
    }
    auto snapshot = find(cluster.snapshots, "snapshot", name);
    if (snapshot && !model::is_ready(cluster, *snapshot)) {
        return fail(Code::conflict,
                    fmt::format("snapshot '{}' is still being taken: try again", name));
    }
    return snapshot.and_then([&](const v1::Snapshot& found) {
        return check_in_pools(cluster, found).map([&] { return found; });
    });
}

Status check_thins_at_rest(const model::Cluster& cluster, const v1::Volume& volume, bool replaces) {
    if (Status rests = check_not_in_repair(cluster, volume); !rests) {
        return rests;
    }
    if (!volume.filled_by().empty()) {
        return fail(Code::conflict,
                    fmt::format("volume '{}' is being imported: try again when that has ended",
                                volume.name()));
    }
    for (const v1::Snapshot* snapshot : model::snapshots_of(cluster, volume)) {
        if (!model::is_complete(*snapshot)) {
            return fail(Code::conflict, fmt::format("snapshot '{}' is being taken: try again, or "
                                                    "delete that snapshot",
                                                    snapshot->name()));
        }
    }
    const auto is_pending = [replaces](const v1::Volume* part) {
        return part->has_pending_thin() && !(replaces && part->pending_thin().has_origin_thin_id());
    };
    if (std::ranges::any_of(model::pooled_parts(cluster, volume), is_pending)) {
        return fail(Code::conflict, fmt::format("volume '{0}' is being cloned or reverted: see "
                                                "'dnvmectl volume show {0}', and try again",
                                                volume.name()));
    }
    return check_not_flattening(cluster, volume);
}

Result<v1::Snapshot> add_snapshot(model::Cluster& cluster, const v1::Volume& volume,
                                  const std::string& name, const std::string& group,
                                  Intent& intent) {
    if (!std::ranges::all_of(model::gathered(cluster, volume).legs(), &v1::Leg::formatted)) {
        return fail(Code::conflict, fmt::format("volume '{0}' is still being created: see "
                                                "'dnvmectl volume show {0}', and try again",
                                                volume.name()));
    }
    v1::Snapshot snapshot;
    snapshot.set_uuid(make_uuid());
    snapshot.set_name(model::snapshot_name(volume.name(), name));
    snapshot.set_volume_uuid(volume.uuid());
    snapshot.set_size_bytes(volume.size_bytes());
    snapshot.set_created_unix_ms(unix_now_ms());
    snapshot.set_group(group);
    bool was_preallocated = false;
    for (const v1::Volume* recorded :
         model::pooled_parts(cluster, cluster.volumes.at(volume.name()))) {
        v1::Volume source = *recorded;
        const auto id = model::allocate_thin_id(source);
        if (!id) {
            return pass(id.error(), fmt::format("volume '{}'", volume.name()));
        }
        for (v1::Leg& leg : *source.mutable_legs()) {
            was_preallocated |= leg.preallocate();
            leg.clear_preallocate();
        }
        v1::Snapshot::Part& part = *snapshot.add_parts();
        part.set_leg_set(model::leg_set_of(source));
        part.set_thin_id(*id);
        model::put(cluster, source);
    }
    if (was_preallocated) {
        intent.warnings.push_back(
            fmt::format("volume '{}' is no longer preallocated: from now on, the first write to "
                        "each block after a snapshot copies that block",
                        volume.name()));
    }
    return cluster.snapshots[snapshot.name()] = snapshot;
}

void await_snapshots(const Context& context, const std::vector<v1::Snapshot>& group,
                     Intent& intent) {
    const model::Topology topology(context.cluster);
    // Only the owners take a snapshot. A clone also needs the nodes of its standbys.
    intent.without = offline_nodes(context);
    if (group.front().clone_uuid().empty()) {
        for (const auto& [name, node] : context.cluster.nodes) {
            intent.without.insert(name);
        }
    }
    for (const v1::Snapshot& snapshot : group) {
        intent.edits.emplace_back(snapshot);
        // Rewrite the top-level record, so that a concurrent deletion conflicts. A deletion writes
        // none of the legs' records.
        const v1::Volume& source =
            *model::find_uuid(context.cluster.volumes, snapshot.volume_uuid());
        if (model::is_multi_active(source)) {
            intent.edits.emplace_back(source);
        }
        for (const v1::Snapshot::Part& part : snapshot.parts()) {
            intent.without.erase(
                topology.node_of(*model::find_uuid(context.cluster.volumes, part.leg_set())));
        }
    }
    const v1::Snapshot& first = group.front();
    const auto is_done = [first](const model::Cluster& cluster) {
        const v1::Snapshot* now = model::find_uuid(cluster.snapshots, first.uuid());
        return now == nullptr ? has_become_clone(cluster, first) : model::is_ready(cluster, *now);
    };
    intent.is_recorded = is_done;
    intent.check_stands = [first, is_done](const model::Cluster& cluster) -> Status {
        if (model::find_uuid(cluster.snapshots, first.uuid()) != nullptr || is_done(cluster)) {
            return {};
        }
        return pass(why_discarded(cluster, first));
    };
    intent.undo = [first, is_done](const model::Cluster& cluster) -> Result<std::vector<Edit>> {
        if (is_done(cluster)) {
            return fail(Code::precondition, "the snapshot is complete");
        }
        const auto snapshots = model::snapshot_group(cluster, first.group());
        std::vector<Edit> edits;
        for (v1::Volume& volume : model::discard_snapshots(cluster, snapshots)) {
            edits.emplace_back(std::move(volume));
        }
        for (const v1::Snapshot* snapshot : snapshots) {
            edits.emplace_back(Erase<v1::Snapshot>{*snapshot});
        }
        return edits;
    };
}

Result<std::vector<v1::Volume>> replace_thins(const model::Cluster& cluster,
                                              const v1::Volume& volume,
                                              const v1::Snapshot* origin) {
    if (origin != nullptr && !std::ranges::equal(origin->parts(), leg_sets_of(cluster, volume), {},
                                                 &v1::Snapshot::Part::leg_set)) {
        return fail(Code::precondition,
                    fmt::format("the pools of snapshot '{}' are gone: delete it", origin->name()));
    }
    std::vector<v1::Volume> parts;
    for (const v1::Volume* recorded : model::pooled_parts(cluster, volume)) {
        const int number = static_cast<int>(parts.size());
        v1::Volume& part = parts.emplace_back(*recorded);
        const auto id = model::allocate_thin_id(part);
        if (!id) {
            return pass(id.error(), fmt::format("volume '{}'", volume.name()));
        }
        part.add_deleted_thin_ids(part.thin_id());
        part.set_thin_id(*id);
        part.mutable_pending_thin()->Clear();
        if (origin != nullptr) {
            part.mutable_pending_thin()->set_origin_thin_id(origin->parts(number).thin_id());
        }
    }
    return parts;
}

std::vector<std::string> leg_sets_of(const model::Cluster& cluster, const v1::Volume& volume) {
    std::vector<std::string> uuids;
    for (const v1::Volume* part : model::pooled_parts(cluster, volume)) {
        uuids.push_back(model::leg_set_of(*part));
    }
    return uuids;
}

decltype(Intent::is_recorded) have_settled_thins(std::vector<std::string> leg_sets) {
    return [leg_sets = std::move(leg_sets)](const model::Cluster& cluster) {
        return std::ranges::none_of(cluster.volumes, [&](const auto& entry) {
            const v1::Volume& volume = entry.second;
            return (volume.has_pending_thin() || !volume.deleted_thin_ids().empty()) &&
                   std::ranges::count(leg_sets, model::leg_set_of(volume)) != 0;
        });
    };
}

}  // namespace dnvme::daemon
