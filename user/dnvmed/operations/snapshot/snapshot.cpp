// SPDX-License-Identifier: Apache-2.0
// Creates and deletes snapshots, and reverts volumes to them.
#include <algorithm>

#include <fmt/format.h>

#include "base/size.h"
#include "base/uuid.h"
#include "model/attachments.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/multi_active.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "operations/completion.h"
#include "operations/labels.h"
#include "operations/snapshot/snapshots.h"
#include "operations/volume/volumes.h"
#include "plan/layers/thin/pool_layout.h"
#include "scheduler/grow_legs.h"
#include "status/space.h"

namespace dnvme::daemon {
namespace {

constexpr int kMaxGroup = 16;
/// Up to this limit, each step of a consistency group fits into one store transaction.
constexpr std::size_t kMaxGroupLegSets = 64;

Status check_request(const v1::CreateSnapshotRequest& request) {
    if (request.volumes().empty() || request.volumes_size() > kMaxGroup) {
        return fail(Code::invalid, fmt::format("{} volumes are not possible: expected 1 to {}",
                                               request.volumes_size(), kMaxGroup));
    }
    if (std::ssize(std::set(request.volumes().begin(), request.volumes().end())) !=
        request.volumes_size()) {
        return fail(Code::invalid, "a volume is named twice: name each volume once");
    }
    return model::check_name("snapshot", request.name()).and_then([&] {
        return check_labels(request.labels());
    });
}

/// Checks the space with the reported usage, to fail before I/O is paused. The owner makes the
/// final decision with the current usage.
Status check_space(const Context& context, model::Cluster cluster, const v1::Volume& volume,
                   Intent& intent) {
    for (const v1::Volume* part : model::pooled_parts(context.cluster, volume)) {
        v1::Volume source = cluster.volumes.at(part->name());
        v1::PoolSpace used;
        if (const auto* usage = reported_usage(context.cluster, context.statuses, source)) {
            used.set_data_bytes(usage->fullest_leg_bytes());
        }
        plan::note_snapshot_space(cluster, source, used);
        const auto grown = plan::fit_pools(cluster, source);
        if (!grown) {
            return pass(grown.error(),
                        fmt::format("volume '{}' needs more space, so that it can be overwritten "
                                    "completely after the snapshot",
                                    volume.name()));
        }
        for (const std::string& note : grown->notes) {
            intent.notes.push_back(fmt::format("volume {}: {}, or by more", source.name(), note));
        }
        model::put(cluster, grown->volume);
    }
    return {};
}

/// Requests that free space succeed without the owners, but wait for the owners that are online.
void await_owners(const Context& context, const v1::Volume& volume, Intent& intent) {
    const model::Topology topology(context.cluster);
    intent.without = offline_nodes(context);
    std::vector<std::string> leg_sets;
    for (const v1::Volume* part : model::pooled_parts(context.cluster, volume)) {
        const std::string owner = topology.node_of(*part);
        const v1::VolumeStatus* status = find_volume(context.statuses, owner, part->uuid());
        if (intent.without.contains(owner) || (status != nullptr && !status->waits().empty())) {
            intent.warnings.push_back(fmt::format(
                "the space is freed when node '{}' serves {} again", owner, part->name()));
        } else {
            leg_sets.push_back(model::leg_set_of(*part));
            intent.owners.push_back(part->uuid());
        }
    }
    intent.is_recorded = [uuid = volume.uuid(), settled = have_settled_thins(std::move(leg_sets))](
                             const model::Cluster& cluster) {
        const v1::Volume* now = model::find_uuid(cluster.volumes, uuid);
        return (now != nullptr && now->deleting()) || settled(cluster);
    };
}

}  // namespace

Result<Intent> create_snapshot(const Context& context, const v1::CreateSnapshotRequest& request) {
    if (auto valid = check_request(request); !valid) {
        return pass(valid.error());
    }
    Intent intent;
    model::Cluster cluster = context.cluster;
    const std::string group = make_uuid();
    std::vector<v1::Snapshot> snapshots;
    std::vector<std::string> sources;
    for (const std::string& name : request.volumes()) {
        const auto volume = find_writable_volume(context, name);
        if (!volume) {
            return pass(volume.error());
        }
        if (const auto full = model::snapshot_name(name, request.name());
            cluster.snapshots.contains(full)) {
            return fail(Code::exists, fmt::format("snapshot '{}' already exists", full));
        }
        auto snapshot = check_thins_at_rest(cluster, *volume).and_then([&] {
            return add_snapshot(cluster, *volume, request.name(), group, intent);
        });
        if (!snapshot) {
            return pass(snapshot.error());
        }
        if (auto fits = check_space(context, cluster, *volume, intent); !fits) {
            return pass(fits.error());
        }
        *snapshot->mutable_labels() = request.labels();
        snapshots.push_back(*std::move(snapshot));
        for (const v1::Volume* part : model::pooled_parts(context.cluster, *volume)) {
            sources.push_back(part->name());
        }
    }
    if (sources.size() > kMaxGroupLegSets) {
        return fail(Code::invalid,
                    fmt::format("the volumes have {} legs with their own owners, and the limit for "
                                "one group is {}: use several groups",
                                sources.size(), kMaxGroupLegSets));
    }
    for (const std::string& name : sources) {
        intent.edits.emplace_back(cluster.volumes.at(name));
    }
    await_snapshots(context, snapshots, intent);
    intent.what =
        snapshots.size() == 1
            ? fmt::format("create snapshot '{}'", snapshots.front().name())
            : fmt::format("create snapshots '{}' of {} volumes", request.name(), snapshots.size());
    intent.finish = [group](const Observation& seen) -> Result<std::optional<v1::Event>> {
        v1::Event event;
        for (const v1::Snapshot* snapshot : model::snapshot_group(seen.cluster, group)) {
            *event.mutable_snapshots()->add_snapshots() = view_snapshot(seen, *snapshot);
        }
        return std::optional(event);
    };
    return intent;
}

/// A snapshot that is not ready is discarded with its whole group.
Result<Intent> delete_snapshot(const Context& context, const v1::DeleteRequest& request) {
    const model::Cluster& cluster = context.cluster;
    if (!cluster.snapshots.contains(request.name())) {
        return pass(find_snapshot(cluster, request.name()).error());
    }
    const v1::Snapshot& snapshot = cluster.snapshots.at(request.name());
    if (const auto attached = cluster.volumes.find(snapshot.name());
        attached != cluster.volumes.end() && !attached->second.hosts().empty()) {
        return fail(Code::precondition,
                    fmt::format("snapshot '{}' is attached: detach it first from {}",
                                snapshot.name(), fmt::join(attached->second.hosts(), ", ")));
    }
    const auto doomed = model::is_ready(cluster, snapshot)
                            ? std::vector{&snapshot}
                            : model::snapshot_group(cluster, snapshot.group());
    Intent intent;
    intent.what = fmt::format("delete snapshot '{}'", snapshot.name());
    for (v1::Volume& volume : model::discard_snapshots(cluster, doomed)) {
        intent.edits.emplace_back(std::move(volume));
    }
    for (const v1::Snapshot* one : doomed) {
        intent.edits.emplace_back(Erase<v1::Snapshot>{*one});
    }
    if (const v1::Volume* volume = model::find_uuid(cluster.volumes, snapshot.volume_uuid())) {
        await_owners(context, *volume, intent);
    }
    return intent;
}

/// This request is never undone: the owner may have deleted the previous contents.
Result<Intent> revert_volume(const Context& context, const v1::RevertVolumeRequest& request) {
    const auto volume = find_writable_volume(context, request.volume());
    if (!volume) {
        return pass(volume.error());
    }
    const auto snapshot = find_snapshot(
        context.cluster, model::is_snapshot_name(request.snapshot())
                             ? request.snapshot()
                             : model::snapshot_name(volume->name(), request.snapshot()));
    if (!snapshot) {
        return pass(snapshot.error());
    }
    if (snapshot->volume_uuid() != volume->uuid()) {
        return fail(Code::invalid,
                    fmt::format("snapshot '{0}' belongs to another volume: clone it with 'dnvmectl "
                                "volume create NAME --from {0}'",
                                snapshot->name()));
    }
    if (!volume->hosts().empty()) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' is attached: detach it first from {}", volume->name(),
                                fmt::join(volume->hosts(), ", ")));
    }
    auto parts = check_thins_at_rest(context.cluster, *volume, /*replaces=*/true).and_then([&] {
        return replace_thins(context.cluster, *volume, &*snapshot);
    });
    if (!parts) {
        return pass(parts.error());
    }
    Intent intent;
    intent.what = fmt::format("revert volume '{}' to '{}'", volume->name(), snapshot->name());
    intent.without = bystanders(context, *volume);
    if (model::is_multi_active(*volume)) {
        v1::Volume whole = *volume;
        model::note_new_data(whole);
        intent.edits.emplace_back(std::move(whole));
    }
    for (v1::Volume& part : *parts) {
        model::note_new_data(part);
        intent.without.erase(model::Topology(context.cluster).node_of(part));
        intent.owners.push_back(part.uuid());
        intent.edits.emplace_back(std::move(part));
    }
    intent.needs = volume->uuid();
    intent.is_recorded = have_settled_thins(leg_sets_of(context.cluster, *volume));
    intent.finish = show(*volume);
    return intent;
}

Result<Intent> retain_volume(const Context& context, const v1::Volume& volume) {
    if (volume.has_retained()) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' is deleted already, and disappears with the last of "
                                "its snapshots and clones",
                                volume.name()));
    }
    const auto parts =
        check_thins_at_rest(context.cluster, volume, /*replaces=*/true).and_then([&] {
            return replace_thins(context.cluster, volume, nullptr);
        });
    if (!parts) {
        return pass(parts.error());
    }
    model::Cluster cluster = context.cluster;
    for (v1::Volume part : *parts) {
        for (v1::Leg& leg : *part.mutable_legs()) {
            leg.clear_preallocate();
        }
        model::put(cluster, part);
    }
    v1::Volume& emptied = cluster.volumes.at(volume.name());
    emptied.mutable_retained();
    emptied.clear_hosts();
    emptied.clear_detaching_hosts();
    emptied.clear_attachments();
    emptied.clear_labels();
    emptied.clear_identity();
    Intent intent;
    intent.what = fmt::format("delete volume '{}'", volume.name());
    intent.notes.push_back(
        fmt::format("its pools stay allocated for its snapshots and clones, under the name {}",
                    model::retained_name(volume)));
    intent.edits = renamed(cluster, emptied, model::retained_name(volume));
    await_owners(context, volume, intent);
    return intent;
}

}  // namespace dnvme::daemon
