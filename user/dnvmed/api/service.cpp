// SPDX-License-Identifier: Apache-2.0
#include "api/service.h"

#include <algorithm>

#include <fmt/format.h>
#include <grpcpp/resource_quota.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_builder.h>
#include <sys/stat.h>

#include "api/detach_guard.h"
#include "api/inventory.h"
#include "api/pool_service.h"
#include "core/relayed.h"
#include "runtime/operation_events.h"
#include "runtime/status_code.h"
#include "status/jobs.h"

namespace dnvme::daemon {

namespace {

constexpr int kMaxThreads = 64;
/// Each client that follows events occupies a thread. The rest remain for other requests.
constexpr int kMaxFollowers = 16;
/// How soon a disconnected follower is detected when there are no events.
constexpr std::chrono::milliseconds kFollowPeriod{500};
constexpr std::chrono::milliseconds kAtOnce{0};

/// Counts a follower during the lifetime of this object.
struct Follower {
    explicit Follower(std::atomic<int>& count) : count(count), number(++count) {}
    Follower(const Follower&) = delete;
    Follower& operator=(const Follower&) = delete;
    ~Follower() { --count; }

    std::atomic<int>& count;
    const int number;
};

constexpr mode_t kSocketMode = 0660;

/// Returns false if the client has stopped reading.
bool write(grpc::ServerWriter<v1::Event>& events, const Burst& burst) {
    return std::ranges::all_of(burst, [&](const v1::Event& event) { return events.Write(event); });
}

}  // namespace

template <class List>
grpc::Status Service::list(Lister<List> lister, const v1::ListRequest& request, List& list) {
    return answer(thread_.ask<List>([&]() -> Result<List> {
        const auto seen = daemon_.agent().observe();
        if (!seen) {
            return pass(for_client(seen.error()));
        }
        return lister(*seen, request);
    }),
                  list);
}

template <class Request>
grpc::Status Service::change(Verb<Request> verb, const Request& request, Events& events) {
    const Status done = daemon_.carry_out(
        [verb, request](const daemon::Context& context) { return verb(context, request); },
        request.dry_run(), [&](const Burst& burst) { return write(events, burst); });
    return done ? grpc::Status::OK : to_grpc(done.error());
}

grpc::Status Service::change_there(const v1::RelayedRequest& request, Context& context,
                                   Events& events) {
    return carry_out_there(
        daemon_, request, [&] { return !context.IsCancelled(); },
        [&](const Burst& burst) { return write(events, burst); });
}

grpc::Status Service::GetInfo(Context* /*context*/, const v1::GetInfoRequest* /*request*/,
                              v1::Info* info) {
    return answer(thread_.ask<v1::Info>([this] { return daemon_.info().map_error(for_client); }),
                  *info);
}

grpc::Status Service::ListNodes(Context* /*context*/, const v1::ListRequest* request,
                                v1::NodeList* nodes) {
    return list(list_nodes, *request, *nodes);
}

grpc::Status Service::ListDisks(Context* /*context*/, const v1::ListRequest* request,
                                v1::DiskList* disks) {
    return list(list_disks, *request, *disks);
}

grpc::Status Service::ListVolumes(Context* /*context*/, const v1::ListRequest* request,
                                  v1::VolumeList* volumes) {
    return list(list_volumes, *request, *volumes);
}

grpc::Status Service::ListHosts(Context* /*context*/, const v1::ListRequest* request,
                                v1::HostList* hosts) {
    return answer(thread_.ask<v1::HostList>([&] {
        return daemon_.records()
            .and_then([&](const auto& loaded) { return list_hosts(loaded.cluster, *request); })
            .map_error(for_client);
    }),
                  *hosts);
}

grpc::Status Service::CreateNode(Context* /*context*/, const v1::CreateNodeRequest* request,
                                 Events* events) {
    return change(create_node, *request, *events);
}

grpc::Status Service::SetNode(Context* context, const v1::SetNodeRequest* request, Events* events) {
    v1::RelayedRequest relayed;
    *relayed.mutable_set_node() = *request;
    return change_there(relayed, *context, *events);
}

grpc::Status Service::DeleteNode(Context* /*context*/, const v1::DeleteRequest* request,
                                 Events* events) {
    return change(delete_node, *request, *events);
}

grpc::Status Service::CreateDisk(Context* context, const v1::CreateDiskRequest* request,
                                 Events* events) {
    v1::RelayedRequest relayed;
    *relayed.mutable_create_disk() = *request;
    return change_there(relayed, *context, *events);
}

grpc::Status Service::SetDisk(Context* /*context*/, const v1::SetLabelsRequest* request,
                              Events* events) {
    return change(set_disk, *request, *events);
}

grpc::Status Service::DeleteDisk(Context* context, const v1::DeleteRequest* request,
                                 Events* events) {
    v1::RelayedRequest relayed;
    *relayed.mutable_delete_disk() = *request;
    return change_there(relayed, *context, *events);
}

grpc::Status Service::CreateVolume(Context* /*context*/, const v1::CreateVolumeRequest* request,
                                   Events* events) {
    return change(create_volume, *request, *events);
}

grpc::Status Service::DeleteVolume(Context* /*context*/, const v1::DeleteRequest* request,
                                   Events* events) {
    return change(delete_volume, *request, *events);
}

grpc::Status Service::RevertVolume(Context* /*context*/, const v1::RevertVolumeRequest* request,
                                   Events* events) {
    return change(revert_volume, *request, *events);
}

grpc::Status Service::FlattenVolume(Context* /*context*/, const v1::FlattenVolumeRequest* request,
                                    Events* events) {
    return change(flatten_volume, *request, *events);
}

grpc::Status Service::CreateSnapshot(Context* /*context*/, const v1::CreateSnapshotRequest* request,
                                     Events* events) {
    return change(create_snapshot, *request, *events);
}

grpc::Status Service::ListSnapshots(Context* /*context*/, const v1::ListRequest* request,
                                    v1::SnapshotList* snapshots) {
    return list(list_snapshots, *request, *snapshots);
}

grpc::Status Service::DeleteSnapshot(Context* /*context*/, const v1::DeleteRequest* request,
                                     Events* events) {
    return change(delete_snapshot, *request, *events);
}

grpc::Status Service::CreateHost(Context* /*context*/, const v1::CreateHostRequest* request,
                                 Events* events) {
    return change(create_host, *request, *events);
}

grpc::Status Service::DeleteHost(Context* /*context*/, const v1::DeleteRequest* request,
                                 Events* events) {
    return change(delete_host, *request, *events);
}

grpc::Status Service::AttachVolume(Context* /*context*/, const v1::AttachRequest* request,
                                   Events* events) {
    const Status done =
        daemon_.attach(*request, [&](const Burst& burst) { return write(*events, burst); });
    return done ? grpc::Status::OK : to_grpc(done.error());
}

grpc::Status Service::DetachVolume(Context* context, const v1::AttachRequest* request,
                                   Events* events) {
    const Status unused =
        check_host_disconnected(daemon_, *request, [&] { return !context->IsCancelled(); });
    if (!unused) {
        return to_grpc(for_client(unused.error()));
    }
    return change(detach_volume, *request, *events);
}

grpc::Status Service::ActivateVolume(Context* /*context*/, const v1::ActivateVolumeRequest* request,
                                     Events* events) {
    return change(activate_volume, *request, *events);
}

grpc::Status Service::SetVolume(Context* /*context*/, const v1::SetVolumeRequest* request,
                                Events* events) {
    return change(set_volume, *request, *events);
}

grpc::Status Service::RenameVolume(Context* /*context*/, const v1::RenameVolumeRequest* request,
                                   Events* events) {
    return change(rename_volume, *request, *events);
}

grpc::Status Service::ScrubVolume(Context* /*context*/, const v1::ScrubVolumeRequest* request,
                                  Events* events) {
    return change(scrub_volume, *request, *events);
}

grpc::Status Service::RepairVolume(Context* /*context*/, const v1::RepairVolumeRequest* request,
                                   Events* events) {
    return change(repair_volume, *request, *events);
}

grpc::Status Service::CheckPools(Context* context, const v1::CheckPoolsRequest* request,
                                 Events* events) {
    const Status done = check_pools(daemon_, *context, *request,
                                    [&](const Burst& burst) { return write(*events, burst); });
    return done ? grpc::Status::OK : to_grpc(done.error());
}

grpc::Status Service::ResizeVolume(Context* /*context*/, const v1::ResizeVolumeRequest* request,
                                   Events* events) {
    return change(resize_volume, *request, *events);
}

grpc::Status Service::ReplaceDisk(Context* /*context*/, const v1::ReplaceDiskRequest* request,
                                  Events* events) {
    return change(replace_disk, *request, *events);
}

grpc::Status Service::DrainNode(Context* /*context*/, const v1::DrainNodeRequest* request,
                                Events* events) {
    return change(drain_node, *request, *events);
}

grpc::Status Service::RebalanceNode(Context* /*context*/, const v1::RebalanceNodeRequest* request,
                                    Events* events) {
    return change(rebalance_node, *request, *events);
}

grpc::Status Service::SetMaintenance(Context* /*context*/, const v1::SetMaintenanceRequest* request,
                                     Events* events) {
    return change(set_maintenance, *request, *events);
}

grpc::Status Service::ListJobs(Context* /*context*/, const v1::ListJobsRequest* /*request*/,
                               v1::JobList* jobs) {
    return answer(thread_.ask<v1::JobList>([this] {
        return daemon_.agent().observe().map(list_jobs).map_error(for_client);
    }),
                  *jobs);
}

grpc::Status Service::ListHeads(Context* /*context*/, const v1::ListRequest* request,
                                v1::HeadList* heads) {
    return list(list_heads, *request, *heads);
}

grpc::Status Service::CreateHead(Context* context, const v1::CreateHeadRequest* request,
                                 Events* events) {
    v1::RelayedRequest relayed;
    *relayed.mutable_create_head() = *request;
    return change_there(relayed, *context, *events);
}

grpc::Status Service::SetHead(Context* /*context*/, const v1::SetHeadRequest* request,
                              Events* events) {
    return change(set_head, *request, *events);
}

grpc::Status Service::DeleteHead(Context* /*context*/, const v1::DeleteRequest* request,
                                 Events* events) {
    return change(delete_head, *request, *events);
}

grpc::Status Service::CreatePath(Context* /*context*/, const v1::CreatePathRequest* request,
                                 Events* events) {
    return change(create_path, *request, *events);
}

grpc::Status Service::SetPath(Context* /*context*/, const v1::SetPathRequest* request,
                              Events* events) {
    return change(set_path, *request, *events);
}

grpc::Status Service::DeletePath(Context* /*context*/, const v1::PathRequest* request,
                                 Events* events) {
    return change(delete_path, *request, *events);
}

grpc::Status Service::ActivatePath(Context* context, const v1::PathRequest* request,
                                   Events* events) {
    v1::RelayedRequest relayed;
    *relayed.mutable_activate_path() = *request;
    return change_there(relayed, *context, *events);
}

grpc::Status Service::GetStatus(Context* /*context*/, const v1::GetStatusRequest* /*request*/,
                                v1::ClusterStatus* status) {
    return answer(thread_.ask<v1::ClusterStatus>([this] { return daemon_.status(); }), *status);
}

grpc::Status Service::WatchEvents(Context* context, const v1::WatchEventsRequest* request,
                                  grpc::ServerWriter<v1::ClusterEvent>* events) {
    const Follower follower(followers_);
    if (request->follow() && follower.number > kMaxFollowers) {
        return {grpc::StatusCode::RESOURCE_EXHAUSTED,
                fmt::format("{} clients are already following the events: stop one of them",
                            kMaxFollowers)};
    }
    EventLog::Part part;
    do {
        part = daemon_.events().read(part.next, request->follow() ? kFollowPeriod : kAtOnce);
        for (const v1::ClusterEvent& event : part.events) {
            if (!events->Write(event)) {
                return {grpc::StatusCode::CANCELLED, "the client has disconnected"};
            }
        }
    } while (request->follow() && !part.over && !context->IsCancelled());
    return grpc::Status::OK;
}

Result<std::unique_ptr<grpc::Server>> serve(Service& service, const std::string& socket) {
    grpc::ResourceQuota quota("api");
    quota.SetMaxThreads(kMaxThreads);
    grpc::ServerBuilder builder;
    builder.SetResourceQuota(quota);
    builder.AddListeningPort("unix:" + socket, grpc::InsecureServerCredentials());
    builder.RegisterService(&service);
    builder.RegisterService(&service.transfers());
    auto server = builder.BuildAndStart();
    if (!server) {
        return fail(
            Code::internal,
            fmt::format("cannot listen on {}: check that its directory exists and is writable",
                        socket));
    }
    // Until now, the umask allowed access only for the owner.
    if (chmod(socket.c_str(), kSocketMode) != 0) {
        return fail_errno(errno, fmt::format("change the mode of {}", socket));
    }
    return server;
}

}  // namespace dnvme::daemon
