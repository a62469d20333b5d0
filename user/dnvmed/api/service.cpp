// SPDX-License-Identifier: Apache-2.0
#include "api/service.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <grpcpp/resource_quota.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_builder.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>

#include "access/authorizer.h"
#include "access/membership_problems.h"
#include "api/detach_guard.h"
#include "api/host_scope.h"
#include "api/inventory.h"
#include "api/pool_service.h"
#include "core/relayed.h"
#include "keys/psk.h"
#include "model/cluster_keys.h"
#include "model/find_uuid.h"
#include "operations/request_ids.h"
#include "operations/request_limits.h"
#include "runtime/operation_events.h"
#include "runtime/status_code.h"

namespace dnvme::daemon {

namespace {

/// Each call in progress has a thread.
constexpr int kMaxThreads = 512;
constexpr int kHandshakeTimeoutMs = 20000;
/// Each client that follows events occupies a thread. The rest remain for other requests.
constexpr int kMaxFollowers = 16;
/// How soon a disconnected follower is detected when there are no events.
constexpr std::chrono::milliseconds kFollowPeriod{500};
constexpr std::chrono::milliseconds kAtOnce{0};

constexpr mode_t kSocketMode = 0660;

store::Scope all_volumes() {
    return {.is_everything = true};
}

/// Returns false if the client has stopped reading.
bool write(grpc::ServerWriter<v1::Event>& events, const Burst& burst) {
    return std::ranges::all_of(burst, [&](const v1::Event& event) { return events.Write(event); });
}

/// Ends a request that failed a check before planning. A repeat of a recorded request is exempt
/// from that check, because it changes nothing.
template <class Request>
grpc::Status refuse_unless_repeated(Daemon& daemon, const char* method, const Request& request,
                                    const Error& refusal, grpc::ServerWriter<v1::Event>& events) {
    if (request.dry_run() || request.request_id().empty()) {
        return to_grpc(for_client(refusal));
    }
    const Status done =
        daemon.carry_out(client_request(
                             method,
                             [refusal](const Context& /*context*/, const Request& /*resolved*/) {
                                 return Result<Intent>(pass(refusal));
                             },
                             request),
                         false, [&](const Burst& burst) { return write(events, burst); });
    return done ? grpc::Status::OK : to_grpc(done.error());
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
    builder.RegisterService(&service.migrations());
    builder.RegisterService(&service.monitoring());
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
grpc::Status Service::list(Lister<List> lister, const Daemon::Selector& select,
                           const v1::ListRequest& request, List& list) {
    return answer(
        check_selector_limits(request)
            .and_then([&] { return daemon_.observe(select, !request.page_token().empty()); })
            .and_then([&](const Observation& seen) { return lister(seen, request); }),
        list);
}

template <class Request>
grpc::Status Service::change(const char* method, Verb<Request> verb, const Request& request,
                             Events& events) {
    const Status done = daemon_.carry_out(client_request(method, verb, request), request.dry_run(),
                                          [&](const Burst& burst) { return write(events, burst); });
    return done ? grpc::Status::OK : to_grpc(done.error());
}

grpc::Status Service::change_there(const v1::RelayedRequest& request, Context& context,
                                   Events& events) {
    return carry_out_there(
        daemon_, request, [&] { return !context.IsCancelled(); },
        [&](const Burst& burst) { return write(events, burst); });
}

grpc::Status Service::GetInfo(Context* context, const v1::GetInfoRequest* /*request*/,
                              v1::Info* info) {
    grpc::Status status = answer(daemon_.info(), *info);
    add_caller(membership_, *context, *info);
    return status;
}

grpc::Status Service::ListNodes(Context* /*context*/, const v1::ListRequest* request,
                                v1::NodeList* nodes) {
    return list(list_nodes, all_volumes, *request, *nodes);
}

grpc::Status Service::ListDisks(Context* /*context*/, const v1::ListRequest* request,
                                v1::DiskList* disks) {
    return list(list_disks, all_volumes, *request, *disks);
}

grpc::Status Service::ListVolumes(Context* context, const v1::ListRequest* request,
                                  v1::VolumeList* volumes) {
    const auto caller = caller_of(membership_, *context);
    if (!caller) {
        return to_grpc(caller.error());
    }
    if (caller->credential().role() != v1::ACCESS_ROLE_HOST) {
        return list(
            list_volumes, [&] { return scope_of_volumes(daemon_.catalog(), *request); }, *request,
            *volumes);
    }
    const auto limited = hosts_for(*caller, {}).and_then([&](const v1::HostList& own) {
        return daemon_.records(scope_of_request("ListVolumes", *request))
            .map_error(for_client)
            .and_then([&](const store::Loaded& loaded) {
                // The error quotes the original request, to hide the names of other volumes.
                auto named =
                    limit_to_attached(own, with_names(loaded.cluster, "ListVolumes", *request));
                return named ? named : limit_to_attached(own, *request);
            });
    });
    if (!limited || limited->names().empty()) {
        return limited ? grpc::Status::OK : to_grpc(limited.error());
    }
    grpc::Status status = list(
        list_volumes, [&] { return scope_of_volumes(daemon_.catalog(), *limited); }, *limited,
        *volumes);
    for (v1::VolumeView& view : *volumes->mutable_volumes()) {
        hide_other_hosts(caller->credential().subject(), view);
    }
    return status;
}

Result<v1::HostList> Service::hosts_for(const v1::CredentialRecord& caller,
                                        const v1::ListRequest& request) {
    const auto select = [&](const store::Loaded& loaded) {
        if (caller.credential().role() != v1::ACCESS_ROLE_HOST) {
            return list_hosts(loaded.cluster, request);
        }
        return list_hosts(loaded.cluster, {}).and_then([&](const v1::HostList& all) {
            return limit_to_host(caller, request, all);
        });
    };
    // The first selection finds the hosts, and the second one also their volumes.
    return daemon_.records({})
        .and_then(select)
        .and_then([&](const v1::HostList& found) {
            store::Scope scope;
            for (const v1::HostView& view : found.hosts()) {
                scope.hosts.insert(view.host().name());
            }
            return daemon_.catalog().load(scope);
        })
        .and_then(select)
        .map_error(for_client);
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
    return change("CreateNode", create_node, *request, *events);
}

grpc::Status Service::SetNode(Context* context, const v1::SetNodeRequest* request, Events* events) {
    v1::RelayedRequest relayed;
    *relayed.mutable_set_node() = *request;
    return change_there(relayed, *context, *events);
}

grpc::Status Service::DeleteNode(Context* /*context*/, const v1::DeleteRequest* request,
                                 Events* events) {
    const Status spare = daemon_.records({}).and_then([&](const store::Loaded& loaded) {
        return check_quorum_without(membership_.view(), loaded.statuses, request->name(),
                                    NodeRemoval::deleted);
    });
    if (!spare) {
        return refuse_unless_repeated(daemon_, "DeleteNode", *request, spare.error(), *events);
    }
    grpc::Status deleted = change("DeleteNode", delete_node, *request, *events);
    if (!deleted.ok() && deleted.error_code() != grpc::StatusCode::NOT_FOUND) {
        return deleted;
    }
    // If this request is a repeat, the name may now belong to a new node, which must stay trusted.
    const auto now = daemon_.records({});
    if (!now || (!request->dry_run() && now->cluster.nodes.contains(request->name()))) {
        return now ? deleted : to_grpc(for_client(now.error()));
    }
    // An interrupted join or delete can leave a trusted node without a record.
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
    return change("SetDisk", set_disk, *request, *events);
}

grpc::Status Service::DeleteDisk(Context* context, const v1::DeleteRequest* request,
                                 Events* events) {
    v1::RelayedRequest relayed;
    *relayed.mutable_delete_disk() = *request;
    return change_there(relayed, *context, *events);
}

grpc::Status Service::CreateVolume(Context* /*context*/, const v1::CreateVolumeRequest* request,
                                   Events* events) {
    return change("CreateVolume", create_volume, *request, *events);
}

grpc::Status Service::DeleteVolume(Context* /*context*/, const v1::DeleteRequest* request,
                                   Events* events) {
    return change("DeleteVolume", delete_volume, *request, *events);
}

grpc::Status Service::RevertVolume(Context* /*context*/, const v1::RevertVolumeRequest* request,
                                   Events* events) {
    return change("RevertVolume", revert_volume, *request, *events);
}

grpc::Status Service::FlattenVolume(Context* /*context*/, const v1::FlattenVolumeRequest* request,
                                    Events* events) {
    return change("FlattenVolume", flatten_volume, *request, *events);
}

grpc::Status Service::ImportVolume(Context* context, const v1::ImportVolumeRequest* request,
                                   Events* events) {
    v1::RelayedRequest relayed;
    *relayed.mutable_import_volume() = *request;
    return change_there(relayed, *context, *events);
}

grpc::Status Service::CreateSnapshot(Context* /*context*/, const v1::CreateSnapshotRequest* request,
                                     Events* events) {
    return change("CreateSnapshot", create_snapshot, *request, *events);
}

grpc::Status Service::ListSnapshots(Context* /*context*/, const v1::ListRequest* request,
                                    v1::SnapshotList* snapshots) {
    return list(
        list_snapshots, [&] { return scope_of_snapshots(daemon_.catalog(), *request); }, *request,
        *snapshots);
}

grpc::Status Service::DeleteSnapshot(Context* /*context*/, const v1::DeleteRequest* request,
                                     Events* events) {
    return change("DeleteSnapshot", delete_snapshot, *request, *events);
}

grpc::Status Service::CreateHost(Context* /*context*/, const v1::CreateHostRequest* request,
                                 Events* events) {
    return change("CreateHost", create_host, *request, *events);
}

grpc::Status Service::SetHost(Context* /*context*/, const v1::SetHostRequest* request,
                              Events* events) {
    return change("SetHost", set_host, *request, *events);
}

grpc::Status Service::SetUpHost(Context* context, const v1::SetUpHostRequest* request,
                                Events* events) {
    v1::ListRequest only;
    only.add_names(request->name());
    const Status done =
        caller_of(membership_, *context)
            .and_then([&](const auto& caller) { return hosts_for(caller, only); })
            .and_then([&](const v1::HostList& visible) {
                v1::SetUpHostRequest named;
                named.set_name(visible.hosts(0).host().name());
                return daemon_.carry_out(
                    {.plan =
                         [named](const daemon::Context& now) { return set_up_host(now, named); },
                     .scope = {.hosts = {named.name()}}},
                    false, [&](const Burst& burst) { return write(*events, burst); });
            });
    return done ? grpc::Status::OK : to_grpc(done.error());
}

grpc::Status Service::GetHostSecret(Context* context, const v1::GetHostSecretRequest* request,
                                    v1::HostSecret* secret) {
    v1::ListRequest only;
    only.add_names(request->name());
    const auto visible = caller_of(membership_, *context).and_then([&](const auto& caller) {
        return hosts_for(caller, only);
    });
    auto loaded = visible ? daemon_.records({}).map_error(for_client) : pass(visible.error());
    const auto ring = loaded ? daemon_.key_ring() : pass(loaded.error());
    if (!ring) {
        return to_grpc(ring.error());
    }
    loaded->cluster.key_ring = *ring;
    const v1::Host* host =
        visible->hosts().empty()
            ? nullptr
            : model::find_uuid(loaded->cluster.hosts, visible->hosts(0).host().uuid());
    if (host == nullptr) {
        return to_grpc({Code::not_found, fmt::format("host '{}' does not exist", request->name())});
    }
    const auto found = model::host_secret(loaded->cluster, *host);
    if (!found) {
        return to_grpc({Code::precondition, found.error().message() + ": see 'dnvmectl status'"});
    }
    secret->set_dhchap_secret(found->reveal());
    secret->set_tls_key(found->empty() ? "" : keys::configured_psk(*found).reveal());
    return grpc::Status::OK;
}

grpc::Status Service::RotateClusterKey(Context* /*context*/,
                                       const v1::RotateClusterKeyRequest* request, Events* events) {
    const Status done = daemon_.rotate_key(
        request->dry_run(), [&](const Burst& burst) { return write(*events, burst); });
    return done ? grpc::Status::OK : to_grpc(for_client(done.error()));
}

grpc::Status Service::DeleteHost(Context* /*context*/, const v1::DeleteRequest* request,
                                 Events* events) {
    return change("DeleteHost", delete_host, *request, *events);
}

grpc::Status Service::DetachVolume(Context* context, const v1::AttachRequest* request,
                                   Events* events) {
    const Status unused =
        disconnect_host(daemon_, *request, [&] { return !context->IsCancelled(); });
    if (!unused) {
        return refuse_unless_repeated(daemon_, "DetachVolume", *request, unused.error(), *events);
    }
    grpc::Status detached = change("DetachVolume", detach_volume, *request, *events);
    if (detached.ok()) {
        examine_after_detach(*context, *request);
    }
    return detached;
}

grpc::Status Service::ActivateVolume(Context* /*context*/, const v1::ActivateVolumeRequest* request,
                                     Events* events) {
    return change("ActivateVolume", activate_volume, *request, *events);
}

grpc::Status Service::SetVolume(Context* /*context*/, const v1::SetVolumeRequest* request,
                                Events* events) {
    return change("SetVolume", set_volume, *request, *events);
}

grpc::Status Service::RenameVolume(Context* /*context*/, const v1::RenameVolumeRequest* request,
                                   Events* events) {
    return change("RenameVolume", rename_volume, *request, *events);
}

grpc::Status Service::ScrubVolume(Context* /*context*/, const v1::ScrubVolumeRequest* request,
                                  Events* events) {
    return change("ScrubVolume", scrub_volume, *request, *events);
}

grpc::Status Service::RepairVolume(Context* /*context*/, const v1::RepairVolumeRequest* request,
                                   Events* events) {
    return change("RepairVolume", repair_volume, *request, *events);
}

grpc::Status Service::CheckPools(Context* context, const v1::CheckPoolsRequest* request,
                                 Events* events) {
    const auto loaded = daemon_.records({.names = {request->name()}});
    if (!loaded) {
        return to_grpc(for_client(loaded.error()));
    }
    const Status done =
        check_pools(daemon_, *context, with_names(loaded->cluster, "CheckPools", *request),
                    [&](const Burst& burst) { return write(*events, burst); });
    return done ? grpc::Status::OK : to_grpc(done.error());
}

grpc::Status Service::ResizeVolume(Context* /*context*/, const v1::ResizeVolumeRequest* request,
                                   Events* events) {
    return change("ResizeVolume", resize_volume, *request, *events);
}

grpc::Status Service::ReplaceDisk(Context* /*context*/, const v1::ReplaceDiskRequest* request,
                                  Events* events) {
    return change("ReplaceDisk", replace_disk, *request, *events);
}

grpc::Status Service::DrainNode(Context* /*context*/, const v1::DrainNodeRequest* request,
                                Events* events) {
    return change("DrainNode", drain_node, *request, *events);
}

grpc::Status Service::RebalanceNode(Context* /*context*/, const v1::RebalanceNodeRequest* request,
                                    Events* events) {
    return change("RebalanceNode", rebalance_node, *request, *events);
}

grpc::Status Service::SetMaintenance(Context* /*context*/, const v1::SetMaintenanceRequest* request,
                                     Events* events) {
    return change("SetMaintenance", set_maintenance, *request, *events);
}

grpc::Status Service::ListHeads(Context* /*context*/, const v1::ListRequest* request,
                                v1::HeadList* heads) {
    return list(
        list_heads, [] { return store::Scope(); }, *request, *heads);
}

grpc::Status Service::CreateHead(Context* context, const v1::CreateHeadRequest* request,
                                 Events* events) {
    v1::RelayedRequest relayed;
    *relayed.mutable_create_head() = *request;
    return change_there(relayed, *context, *events);
}

grpc::Status Service::SetHead(Context* /*context*/, const v1::SetHeadRequest* request,
                              Events* events) {
    return change("SetHead", set_head, *request, *events);
}

grpc::Status Service::DeleteHead(Context* /*context*/, const v1::DeleteRequest* request,
                                 Events* events) {
    return change("DeleteHead", delete_head, *request, *events);
}

grpc::Status Service::CreatePath(Context* /*context*/, const v1::CreatePathRequest* request,
                                 Events* events) {
    return change("CreatePath", create_path, *request, *events);
}

grpc::Status Service::SetPath(Context* /*context*/, const v1::SetPathRequest* request,
                              Events* events) {
    return change("SetPath", set_path, *request, *events);
}

grpc::Status Service::DeletePath(Context* /*context*/, const v1::PathRequest* request,
                                 Events* events) {
    return change("DeletePath", delete_path, *request, *events);
}

grpc::Status Service::ActivatePath(Context* context, const v1::PathRequest* request,
                                   Events* events) {
    v1::RelayedRequest relayed;
    *relayed.mutable_activate_path() = *request;
    return change_there(relayed, *context, *events);
}

grpc::Status Service::GetStatus(Context* /*context*/, const v1::GetStatusRequest* /*request*/,
                                v1::ClusterStatus* status) {
    auto inspection = daemon_.inspect();
    if (!inspection) {
        return to_grpc(inspection.error());
    }
    *status = daemon_.status(*inspection);
    add_membership_problems(membership_, daemon_.node(), *status);
    return grpc::Status::OK;
}

grpc::Status Service::WatchEvents(Context* context, const v1::WatchEventsRequest* request,
                                  grpc::ServerWriter<v1::ClusterEvent>* events) {
    const Follower follower(followers_);
    if (request->follow() && follower.number > kMaxFollowers) {
        return {grpc::StatusCode::RESOURCE_EXHAUSTED,
                fmt::format("{} clients are already following the events: stop one of them",
                            kMaxFollowers)};
    }
    const auto first = daemon_.events().find(request->resume_token());
    if (!first) {
        return {first.error().code() == Code::compacted ? grpc::StatusCode::OUT_OF_RANGE
                                                        : grpc::StatusCode::INVALID_ARGUMENT,
                first.error().message()};
    }
    EventLog::Part part{.events = {}, .next = *first};
    bool has_position = !request->resume_token().empty();
    do {
        const std::uint64_t from = part.next;
        part = daemon_.events().read(from, request->follow() ? kFollowPeriod : kAtOnce);
        if (std::exchange(has_position, true) && part.next - from > part.events.size()) {
            return {grpc::StatusCode::OUT_OF_RANGE,
                    "the client read too slowly and has missed events: list the objects again"};
        }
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
