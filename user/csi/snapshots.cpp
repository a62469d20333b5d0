// SPDX-License-Identifier: Apache-2.0
#include "csi/snapshots.h"

#include <algorithm>

#include <fmt/format.h>
#include <google/protobuf/util/time_util.h>

#include "csi/parameters.h"

namespace dnvme::csi {

namespace {

/// Sorts the members, so that a repeated call gets the same response.
void describe_group(const v1::SnapshotList& members, spec::GroupSnapshotResponse& response) {
    auto& group = *response.mutable_group_snapshot();
    for (const v1::SnapshotView& view : members.snapshots()) {
        *group.add_snapshots() = to_spec(view);
    }
    std::sort(group.mutable_snapshots()->begin(), group.mutable_snapshots()->end(),
              [](const auto& a, const auto& b) { return a.snapshot_id() < b.snapshot_id(); });
    group.set_group_snapshot_id(group.snapshots(0).group_snapshot_id());
    *group.mutable_creation_time() = group.snapshots(0).creation_time();
    group.set_ready_to_use(std::ranges::all_of(group.snapshots(), &spec::Snapshot::ready_to_use));
}

/// With @p is_deletion, the request may also name members that an interrupted call has deleted.
Result<v1::SnapshotList> find_group(Cluster& cluster, const spec::GroupSnapshotRequest& request,
                                    bool is_deletion) {
    auto members =
        require({{"group_snapshot_id", !request.group_snapshot_id().empty()}}).and_then([&] {
            return cluster.list_all(&Client::Stub::ListSnapshots,
                                    {{kGroupLabel, request.group_snapshot_id()}});
        });
    if (!members) {
        return members;
    }
    if (members->snapshots().empty()) {
        return fail(Code::not_found,
                    fmt::format("group snapshot '{}' does not exist", request.group_snapshot_id()));
    }
    std::set<std::string> others(request.snapshot_ids().begin(), request.snapshot_ids().end());
    const bool has_all =
        others.empty() || std::ranges::all_of(members->snapshots(), [&](const auto& view) {
            return others.erase(view.snapshot().uuid()) != 0;
        });
    if (!has_all || std::ranges::any_of(others, [&](const std::string& id) {
            return !is_deletion || cluster.find_snapshot(id).has_value();
        })) {
        return fail(Code::invalid, "snapshot_ids are not the members of the group snapshot");
    }
    return members;
}

}  // namespace

spec::Snapshot to_spec(const v1::SnapshotView& view) {
    const v1::SnapshotInfo& info = view.snapshot();
    spec::Snapshot snapshot;
    snapshot.set_snapshot_id(info.uuid());
    snapshot.set_source_volume_id(info.volume_uuid());
    snapshot.set_size_bytes(static_cast<std::int64_t>(info.size_bytes()));
    *snapshot.mutable_creation_time() =
        google::protobuf::util::TimeUtil::MillisecondsToTimestamp(info.created_unix_ms());
    snapshot.set_ready_to_use(view.ready());
    snapshot.set_group_snapshot_id(label_of(info, kGroupLabel));
    return snapshot;
}

Result<v1::SnapshotList> take_snapshots(Cluster& cluster, const char* label,
                                        const std::string& name,
                                        const std::set<std::string>& volumes) {
    v1::CreateSnapshotRequest create;
    create.set_name(object_name(name));
    (*create.mutable_labels())[label] = create.name();
    auto existing = cluster.list_all(&Client::Stub::ListSnapshots, {{label, create.name()}});
    if (!existing) {
        return existing;
    }
    std::set<std::string> sources;
    for (const v1::SnapshotView& view : existing->snapshots()) {
        sources.insert(view.snapshot().volume_uuid());
    }
    if (!sources.empty() && sources != volumes) {
        return fail(Code::exists,
                    fmt::format("snapshot '{}' exists for other volumes: use another name", name));
    }
    // Do not succeed before all snapshots are ready: the orchestrator then resumes the application.
    if (!std::ranges::all_of(existing->snapshots(), &v1::SnapshotView::ready)) {
        return fail(Code::conflict, "the snapshot is being taken: try again");
    }
    if (!sources.empty()) {
        return existing;
    }
    for (const std::string& id : volumes) {
        if (auto volume = cluster.find_volume(id); !volume) {
            return pass(volume.error());
        }
        create.add_volumes(id);
    }
    return cluster.change(&Client::Stub::CreateSnapshot, create).map([](const v1::Event& last) {
        return last.snapshots();
    });
}

Status delete_snapshot(Cluster& cluster, const v1::SnapshotView& view) {
    v1::DeleteRequest deletion;
    deletion.set_name(view.snapshot().uuid());
    return unless_gone(
        cluster.change(&Client::Stub::DeleteSnapshot, deletion).map([](const v1::Event& /*last*/) {
        }));
}

/// The API selects the snapshots of a volume by its name. Those of a deleted volume keep the name
/// that it had, so all snapshots are searched in that case.
Status list_snapshots(Cluster& cluster, const spec::ListSnapshotsRequest& request,
                      spec::ListSnapshotsResponse& response) {
    const std::string& source = request.source_volume_id();
    const auto add = [&](const v1::SnapshotView& view) {
        if (source.empty() || view.snapshot().volume_uuid() == source) {
            *response.add_entries()->mutable_snapshot() = to_spec(view);
        }
    };
    if (!request.snapshot_id().empty()) {
        return cluster.find_snapshot(request.snapshot_id()).map(add);
    }
    v1::ListRequest list;
    if (!source.empty() && cluster.find_volume(source)) {
        list.add_names(source);
    }
    response.set_next_token(request.starting_token());
    const int most = request.max_entries();
    do {
        list.set_page_size(most == 0 ? api::kPageSize : most - response.entries_size());
        list.set_page_token(response.next_token());
        const auto page = cluster.ask(&Client::Stub::ListSnapshots, list).map_error(as_list_error);
        if (!page) {
            return pass(page.error());
        }
        std::ranges::for_each(page->snapshots(), add);
        response.set_next_token(page->next_page_token());
    } while (!response.next_token().empty() && (most == 0 || response.entries_size() < most));
    return {};
}

grpc::Status GroupController::GroupControllerGetCapabilities(
    Call* /*call*/, const spec::Empty* /*request*/,
    spec::GroupControllerGetCapabilitiesResponse* response) {
    return list_capabilities(*response);
}

grpc::Status GroupController::CreateVolumeGroupSnapshot(
    Call* /*call*/, const spec::CreateVolumeGroupSnapshotRequest* request,
    spec::GroupSnapshotResponse* response) {
    return calls_.change("CreateVolumeGroupSnapshot", object_name(request->name()), [&] {
        const auto& ids = request->source_volume_ids();
        return require({{"name", !request->name().empty()}, {"source_volume_ids", !ids.empty()}})
            .and_then([&] { return check_snapshot_class(request->parameters()); })
            .and_then([&] {
                return take_snapshots(cluster_, kGroupLabel, request->name(),
                                      {ids.begin(), ids.end()});
            })
            .map([&](const v1::SnapshotList& members) { describe_group(members, *response); });
    });
}

grpc::Status GroupController::GetVolumeGroupSnapshot(Call* /*call*/,
                                                     const spec::GroupSnapshotRequest* request,
                                                     spec::GroupSnapshotResponse* response) {
    return Calls::query("GetVolumeGroupSnapshot", [&] {
        return find_group(cluster_, *request, false).map([&](const v1::SnapshotList& members) {
            describe_group(members, *response);
        });
    });
}

grpc::Status GroupController::DeleteVolumeGroupSnapshot(Call* /*call*/,
                                                        const spec::GroupSnapshotRequest* request,
                                                        spec::Empty* /*response*/) {
    return calls_.change("DeleteVolumeGroupSnapshot", request->group_snapshot_id(), [&] {
        return unless_gone(
            find_group(cluster_, *request, true).and_then([&](const v1::SnapshotList& members) {
                Status deleted;
                for (const v1::SnapshotView& view : members.snapshots()) {
                    deleted = deleted.and_then([&] { return delete_snapshot(cluster_, view); });
                }
                return deleted;
            }));
    });
}

}  // namespace dnvme::csi
