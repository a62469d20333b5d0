// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include <grpcpp/server.h>

#include "api/access_service.h"
#include "api/migration_service.h"
#include "api/monitoring_service.h"
#include "api/transfer_service.h"
#include "cluster/archive.h"
#include "core/daemon.h"
#include "dnvme/v1/api.grpc.pb.h"
#include "runtime/state_thread.h"

namespace dnvme::daemon {

/// The gRPC service. Its methods run in gRPC's threads and forward changes to the state
/// thread. They answer queries from an Observation.
class Service final : public v1::Dnvme::Service {
  public:
    Service(Daemon& daemon, Archive& archive, Membership& membership, StateThread& thread)
        : daemon_(daemon),
          archive_(archive),
          membership_(membership),
          thread_(thread),
          transfers_(daemon),
          migrations_(daemon),
          monitoring_(daemon, membership) {}

    TransferService& transfers() { return transfers_; }
    MigrationService& migrations() { return migrations_; }
    MonitoringService& monitoring() { return monitoring_; }

    using Context = grpc::ServerContext;
    using Events = grpc::ServerWriter<v1::Event>;

    grpc::Status GetInfo(Context* context, const v1::GetInfoRequest* request,
                         v1::Info* info) override;
    grpc::Status ListNodes(Context* context, const v1::ListRequest* request,
                           v1::NodeList* list) override;
    grpc::Status ListDisks(Context* context, const v1::ListRequest* request,
                           v1::DiskList* list) override;
    grpc::Status ListVolumes(Context* context, const v1::ListRequest* request,
                             v1::VolumeList* list) override;
    grpc::Status ListHosts(Context* context, const v1::ListRequest* request,
                           v1::HostList* list) override;
    grpc::Status CreateNode(Context* context, const v1::CreateNodeRequest* request,
                            Events* events) override;
    grpc::Status SetNode(Context* context, const v1::SetNodeRequest* request,
                         Events* events) override;
    grpc::Status DeleteNode(Context* context, const v1::DeleteRequest* request,
                            Events* events) override;
    grpc::Status CreateDisk(Context* context, const v1::CreateDiskRequest* request,
                            Events* events) override;
    grpc::Status SetDisk(Context* context, const v1::SetLabelsRequest* request,
                         Events* events) override;
    grpc::Status DeleteDisk(Context* context, const v1::DeleteRequest* request,
                            Events* events) override;
    grpc::Status CreateVolume(Context* context, const v1::CreateVolumeRequest* request,
                              Events* events) override;
    grpc::Status DeleteVolume(Context* context, const v1::DeleteRequest* request,
                              Events* events) override;
    grpc::Status RevertVolume(Context* context, const v1::RevertVolumeRequest* request,
                              Events* events) override;
    grpc::Status ImportVolume(Context* context, const v1::ImportVolumeRequest* request,
                              Events* events) override;
    grpc::Status FlattenVolume(Context* context, const v1::FlattenVolumeRequest* request,
                               Events* events) override;
    grpc::Status CreateSnapshot(Context* context, const v1::CreateSnapshotRequest* request,
                                Events* events) override;
    grpc::Status ListSnapshots(Context* context, const v1::ListRequest* request,
                               v1::SnapshotList* list) override;
    grpc::Status DeleteSnapshot(Context* context, const v1::DeleteRequest* request,
                                Events* events) override;
    grpc::Status CreateHost(Context* context, const v1::CreateHostRequest* request,
                            Events* events) override;
    grpc::Status SetHost(Context* context, const v1::SetHostRequest* request,
                         Events* events) override;
    grpc::Status GetHostSecret(Context* context, const v1::GetHostSecretRequest* request,
                               v1::HostSecret* secret) override;
    grpc::Status RotateClusterKey(Context* context, const v1::RotateClusterKeyRequest* request,
                                  Events* events) override;
    grpc::Status DeleteHost(Context* context, const v1::DeleteRequest* request,
                            Events* events) override;
    grpc::Status AttachVolume(Context* context, const v1::AttachRequest* request,
                              Events* events) override;
    grpc::Status DetachVolume(Context* context, const v1::AttachRequest* request,
                              Events* events) override;
    grpc::Status GetConnectionProperties(Context* context, const v1::AttachmentRequest* request,
                                         v1::ConnectionProperties* properties) override;
    grpc::Status ExamineReplicas(Context* context, const v1::AttachmentRequest* request,
                                 Events* events) override;
    grpc::Status SetUpHost(Context* context, const v1::SetUpHostRequest* request,
                           Events* events) override;
    grpc::Status ReportReplicas(Context* context, const v1::ReportReplicasRequest* request,
                                Events* events) override;

    grpc::Status ActivateVolume(Context* context, const v1::ActivateVolumeRequest* request,
                                Events* events) override;
    grpc::Status SetVolume(Context* context, const v1::SetVolumeRequest* request,
                           Events* events) override;
    grpc::Status RenameVolume(Context* context, const v1::RenameVolumeRequest* request,
                              Events* events) override;
    grpc::Status ResizeVolume(Context* context, const v1::ResizeVolumeRequest* request,
                              Events* events) override;
    grpc::Status ScrubVolume(Context* context, const v1::ScrubVolumeRequest* request,
                             Events* events) override;
    grpc::Status RepairVolume(Context* context, const v1::RepairVolumeRequest* request,
                              Events* events) override;
    grpc::Status CheckPools(Context* context, const v1::CheckPoolsRequest* request,
                            Events* events) override;
    grpc::Status ReplaceDisk(Context* context, const v1::ReplaceDiskRequest* request,
                             Events* events) override;
    grpc::Status DrainNode(Context* context, const v1::DrainNodeRequest* request,
                           Events* events) override;
    grpc::Status RebalanceNode(Context* context, const v1::RebalanceNodeRequest* request,
                               Events* events) override;
    grpc::Status ListJobs(Context* context, const v1::ListJobsRequest* request,
                          v1::JobList* jobs) override;
    grpc::Status SetMaintenance(Context* context, const v1::SetMaintenanceRequest* request,
                                Events* events) override;
    grpc::Status CancelJob(Context* context, const v1::CancelJobRequest* request,
                           Events* events) override;
    grpc::Status WaitJob(Context* context, const v1::WaitJobRequest* request,
                         v1::JobList* jobs) override;
    grpc::Status ListHeads(Context* context, const v1::ListRequest* request,
                           v1::HeadList* list) override;
    grpc::Status CreateHead(Context* context, const v1::CreateHeadRequest* request,
                            Events* events) override;
    grpc::Status SetHead(Context* context, const v1::SetHeadRequest* request,
                         Events* events) override;
    grpc::Status DeleteHead(Context* context, const v1::DeleteRequest* request,
                            Events* events) override;
    grpc::Status CreatePath(Context* context, const v1::CreatePathRequest* request,
                            Events* events) override;
    grpc::Status SetPath(Context* context, const v1::SetPathRequest* request,
                         Events* events) override;
    grpc::Status DeletePath(Context* context, const v1::PathRequest* request,
                            Events* events) override;
    grpc::Status ActivatePath(Context* context, const v1::PathRequest* request,
                              Events* events) override;
    grpc::Status GetStatus(Context* context, const v1::GetStatusRequest* request,
                           v1::ClusterStatus* status) override;
    grpc::Status WatchEvents(Context* context, const v1::WatchEventsRequest* request,
                             grpc::ServerWriter<v1::ClusterEvent>* events) override;

    // Defined in api/service_cluster.cpp.
    grpc::Status GetCluster(Context* context, const v1::GetClusterRequest* request,
                            v1::ClusterView* view) override;
    grpc::Status GetFeatureLevel(Context* context, const v1::GetFeatureLevelRequest* request,
                                 v1::FeatureLevel* level) override;
    grpc::Status HoldFeatureLevel(Context* context, const v1::HoldFeatureLevelRequest* request,
                                  v1::FeatureLevel* level) override;
    grpc::Status BackupCluster(Context* context, const v1::BackupClusterRequest* request,
                               grpc::ServerWriter<v1::BackupPart>* parts) override;
    grpc::Status RestoreCluster(Context* context, grpc::ServerReader<v1::RestorePart>* parts,
                                v1::RestoreResult* result) override;
    grpc::Status ScanDisks(Context* context, const v1::ScanDisksRequest* request,
                           grpc::ServerWriter<v1::DiskScan>* disks) override;
    grpc::Status RecoverCluster(Context* context, grpc::ServerReader<v1::RecoverPart>* parts,
                                v1::RecoveryReport* report) override;
    grpc::Status MigrateStore(Context* context, const v1::MigrateStoreRequest* request,
                              v1::MigrateResult* result) override;

  private:
    /// Counts a call that waits for changes, during the lifetime of this object.
    struct Follower {
        explicit Follower(std::atomic<int>& count) : count(count), number(++count) {}
        Follower(const Follower&) = delete;
        Follower& operator=(const Follower&) = delete;
        ~Follower() { --count; }

        std::atomic<int>& count;
        const int number;
    };

    template <class List>
    using Lister = Result<List> (*)(const Observation&, const v1::ListRequest&);
    template <class Request>
    using Verb = Result<Intent> (*)(const daemon::Context&, const Request&);

    template <class List>
    grpc::Status list(Lister<List> lister, const Daemon::Selector& select,
                      const v1::ListRequest& request, List& list);
    template <class Request>
    grpc::Status change(const char* method, Verb<Request> verb, const Request& request,
                        Events& events);
    Result<v1::HostList> hosts_for(const v1::CredentialRecord& caller,
                                   const v1::ListRequest& request);
    grpc::Status change_there(const v1::RelayedRequest& request, Context& context, Events& events);

    void examine_after_detach(Context& context, const v1::AttachRequest& request);

    Daemon& daemon_;
    Archive& archive_;
    Membership& membership_;
    StateThread& thread_;
    TransferService transfers_;
    MigrationService migrations_;
    MonitoringService monitoring_;
    std::atomic<int> followers_ = 0;
};

/// Starts the server on a Unix socket with mode 0660, and the one on TCP if the node is in a
/// cluster. Each has its own threads. A busy TCP port is logged, because the node must serve I/O
/// regardless. Errors: internal.
Result<std::vector<std::unique_ptr<grpc::Server>>> serve(Service& service, AccessService& access,
                                                         Membership& membership);

}  // namespace dnvme::daemon
