// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "csi/calls.h"
#include "csi/cluster.h"
#include "csi/parameters.h"

namespace dnvme::csi {

/// The Controller service. It keeps no state: the id of a volume or a snapshot is its uuid, the id
/// of a node is its name as a host, and labels hold what a repeated call needs.
class Controller final : public spec::Controller::Service {
  public:
    Controller(Cluster& cluster, Calls& calls) : cluster_(cluster), calls_(calls) {}

    grpc::Status ControllerGetCapabilities(
        Call* call, const spec::Empty* request,
        spec::ControllerGetCapabilitiesResponse* response) override;
    grpc::Status GetCapacity(Call* call, const spec::GetCapacityRequest* request,
                             spec::GetCapacityResponse* response) override;
    grpc::Status CreateVolume(Call* call, const spec::CreateVolumeRequest* request,
                              spec::CreateVolumeResponse* response) override;
    grpc::Status DeleteVolume(Call* call, const spec::DeleteVolumeRequest* request,
                              spec::Empty* response) override;
    grpc::Status ControllerExpandVolume(Call* call,
                                        const spec::ControllerExpandVolumeRequest* request,
                                        spec::ControllerExpandVolumeResponse* response) override;
    grpc::Status ControllerGetVolume(Call* call, const spec::ControllerGetVolumeRequest* request,
                                     spec::ControllerGetVolumeResponse* response) override;
    grpc::Status ListVolumes(Call* call, const spec::ListVolumesRequest* request,
                             spec::ListVolumesResponse* response) override;
    grpc::Status ValidateVolumeCapabilities(
        Call* call, const spec::ValidateVolumeCapabilitiesRequest* request,
        spec::ValidateVolumeCapabilitiesResponse* response) override;
    grpc::Status ControllerPublishVolume(Call* call,
                                         const spec::ControllerPublishVolumeRequest* request,
                                         spec::Empty* response) override;
    grpc::Status ControllerUnpublishVolume(Call* call,
                                           const spec::ControllerUnpublishVolumeRequest* request,
                                           spec::Empty* response) override;
    grpc::Status CreateSnapshot(Call* call, const spec::CreateSnapshotRequest* request,
                                spec::CreateSnapshotResponse* response) override;
    grpc::Status DeleteSnapshot(Call* call, const spec::DeleteSnapshotRequest* request,
                                spec::Empty* response) override;
    grpc::Status ListSnapshots(Call* call, const spec::ListSnapshotsRequest* request,
                               spec::ListSnapshotsResponse* response) override;

  private:
    Cluster& cluster_;
    Calls& calls_;
};

}  // namespace dnvme::csi
