// SPDX-License-Identifier: Apache-2.0
#include "api/service.h"

#include <algorithm>

#include <fmt/format.h>
#include <grpcpp/resource_quota.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_builder.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>

#include "access/authorizer.h"
#include "access/credentials.h"
#include "api/detach_guard.h"
#include "api/host_scope.h"
#include "api/inventory.h"
#include "api/pool_service.h"
#include "base/unix_time.h"
#include "core/relayed.h"
#include "runtime/operation_events.h"
#include "runtime/status_code.h"
#include "status/jobs.h"

namespace dnvme::daemon {

namespace {

constexpr int kMaxThreads = 64;
constexpr int kHandshakeTimeoutMs = 20000;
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

std::unique_ptr<grpc::Server> listen_at(Service& service, AccessService& access,
                                        Membership& membership, const std::string& address,
                                        std::shared_ptr<grpc::ServerCredentials> credentials) {
    grpc::ResourceQuota quota(address);
    quota.SetMaxThreads(kMaxThreads);
    grpc::ServerBuilder builder;
    builder.SetResourceQuota(quota);
    builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
    builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS, kHandshakeTimeoutMs);
    builder.AddListeningPort(address, std::move(credentials));
    builder.RegisterService(&service);
    builder.RegisterService(&service.transfers());
    builder.RegisterService(&access);
    std::vector<std::unique_ptr<grpc::experimental::ServerInterceptorFactoryInterface>>
        interceptors;
    interceptors.push_back(audit_log(membership));
    builder.experimental().SetInterceptorCreators(std::move(interceptors));
    return builder.BuildAndStart();
}

/// Workstations may be on another network than the nodes, so the API listens on all addresses.
std::string api_listen_address(const v1::Peer& self) {
    const bool is_loopback = self.address().starts_with("127.") || self.address() == "::1";
    return is_loopback ? api_endpoint(self) : fmt::format("[::]:{}", self.port());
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

grpc::Status Service::ListVolumes(Context* context, const v1::ListRequest* request,
                                  v1::VolumeList* volumes) {
    const auto caller = caller_of(membership_, *context);
    if (!caller) {
        return to_grpc(caller.error());
    }
    if (caller->credential().role() != v1::ACCESS_ROLE_HOST) {
        return list(list_volumes, *request, *volumes);
    }
    const auto limited = hosts_for(*caller, {}).and_then([&](const v1::HostList& own) {
        return limit_to_attached(own, *request);
    });
    if (!limited || limited->names().empty()) {
        return limited ? grpc::Status::OK : to_grpc(limited.error());
    }
    grpc::Status status = list(list_volumes, *limited, *volumes);
    for (v1::VolumeView& view : *volumes->mutable_volumes()) {
        hide_other_hosts(caller->credential().subject(), view);
    }
    return status;
}

Result<v1::HostList> Service::hosts_for(const v1::CredentialRecord& caller,
                                        const v1::ListRequest& request) {
    const auto loaded = daemon_.records().map_error(for_client);
    if (!loaded) {
        return pass(loaded.error());
    }
    if (caller.credential().role() != v1::ACCESS_ROLE_HOST) {
        return list_hosts(loaded->cluster, request);
    }
    return list_hosts(loaded->cluster, {}).and_then([&](const v1::HostList& all) {
        return limit_to_host(caller, request, all);
    });
}

grpc::Status Service::ListHosts(Context* context, const v1::ListRequest* request,
                                v1::HostList* hosts) {
    return answer(caller_of(membership_, *context).and_then([&](const auto& caller) {
        return hosts_for(caller, *request);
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
    const Status spare = daemon_.records().and_then([&](const store::Loaded& loaded) {
        return check_quorum_without(membership_.view(), loaded.statuses, request->name(),
                                    NodeRemoval::deleted);
    });
    if (!spare) {
        return to_grpc(for_client(spare.error()));
    }
    grpc::Status deleted = change(delete_node, *request, *events);
    if (!deleted.ok() && deleted.error_code() != grpc::StatusCode::NOT_FOUND) {
        return deleted;
    }
    // A trusted node without a record is left by an interrupted join or delete.
    const auto was_trusted = membership_.remove_peer(request->name(), request->dry_run());
    if (!was_trusted) {
        return to_grpc(for_client(was_trusted.error()).in("withdraw the trust in the node"));
    }
    return *was_trusted ? grpc::Status::OK : deleted;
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
    auto found = thread_.ask<v1::ClusterStatus>([this] { return daemon_.status(); });
    if (found) {
        for (const v1::Problem& problem :
             expiring_credentials(membership_.last_read(), unix_now())) {
            *found->add_problems() = problem;
        }
        if (const std::string problem = membership_.problem(); !problem.empty()) {
            *found->add_problems() =
                health::problem(health::kNodeActionFailed, daemon_.node(), problem);
        }
        std::ranges::stable_sort(*found->mutable_problems(), std::greater(),
                                 &v1::Problem::severity);
    }
    return answer(std::move(found), *status);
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
        if (const auto caller = caller_of(membership_, *context); !caller) {
            return {grpc::StatusCode::UNAUTHENTICATED, caller.error().message()};
        }
        for (const v1::ClusterEvent& event : part.events) {
            if (!events->Write(event)) {
                return {grpc::StatusCode::CANCELLED, "the client has disconnected"};
            }
        }
    } while (request->follow() && !part.over && !context->IsCancelled());
    return grpc::Status::OK;
}

Result<std::vector<std::unique_ptr<grpc::Server>>> serve(Service& service, AccessService& access,
                                                         Membership& membership) {
    const std::string& socket = membership.base_config().socket;
    std::vector<std::unique_ptr<grpc::Server>> servers;
    // TCP comes first, so that it is ready when `cluster init` returns.
    if (const v1::LocalMembership state = membership.state(); state.active()) {
        const std::string address = api_listen_address(state.self());
        if (auto remote =
                listen_at(service, access, membership, address, api_credentials(membership))) {
            servers.push_back(std::move(remote));
        } else {
            spdlog::error("cannot serve the API on {}: free that port and restart dnvmed", address);
        }
    }
    servers.push_back(listen_at(service, access, membership, "unix:" + socket,
                                grpc::InsecureServerCredentials()));
    if (!servers.back()) {
        return fail(
            Code::internal,
            fmt::format("cannot listen on {}: check that its directory exists and is writable",
                        socket));
    }
    // Until now, the umask allowed access only for the owner.
    if (chmod(socket.c_str(), kSocketMode) != 0) {
        return fail_errno(errno, fmt::format("change the mode of {}", socket));
    }
    return servers;
}

}  // namespace dnvme::daemon
