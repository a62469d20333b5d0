// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "csi/calls.h"
#include "csi/cluster.h"

namespace dnvme::csi {

/// These labels have the name from the request. That of a group snapshot is also its id.
inline constexpr auto kSnapshotLabel = "csi/snapshot";
inline constexpr auto kGroupLabel = "csi/group-snapshot";

spec::Snapshot to_spec(const v1::SnapshotView& view);

/// Takes snapshots of the volumes with these ids, unless an equal request has done so. @p label is
/// one of the two above. Errors: exists (the name has other volumes), not_found, conflict (they are
/// being taken).
Result<v1::SnapshotList> take_snapshots(Cluster& cluster, const char* label,
                                        const std::string& name,
                                        const std::set<std::string>& volumes);
Status delete_snapshot(Cluster& cluster, const v1::SnapshotView& view);
/// Errors: not_found (the volume or the snapshot of the filter), conflict (the token is invalid).
Status list_snapshots(Cluster& cluster, const spec::ListSnapshotsRequest& request,
                      spec::ListSnapshotsResponse& response);

/// The specification demands ABORTED for an invalid page token.
inline Error as_list_error(const Error& error) {
    return {error.code() == Code::invalid ? Code::conflict : error.code(), error.message()};
}

class GroupController final : public spec::GroupController::Service {
  public:
    GroupController(Cluster& cluster, Calls& calls) : cluster_(cluster), calls_(calls) {}

    grpc::Status GroupControllerGetCapabilities(
        Call* call, const spec::Empty* request,
        spec::GroupControllerGetCapabilitiesResponse* response) override;
    grpc::Status CreateVolumeGroupSnapshot(Call* call,
                                           const spec::CreateVolumeGroupSnapshotRequest* request,
                                           spec::GroupSnapshotResponse* response) override;
    grpc::Status GetVolumeGroupSnapshot(Call* call, const spec::GroupSnapshotRequest* request,
                                        spec::GroupSnapshotResponse* response) override;
    grpc::Status DeleteVolumeGroupSnapshot(Call* call, const spec::GroupSnapshotRequest* request,
                                           spec::Empty* response) override;

  private:
    Cluster& cluster_;
    Calls& calls_;
};

}  // namespace dnvme::csi
