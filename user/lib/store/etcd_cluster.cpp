// SPDX-License-Identifier: Apache-2.0
#include "store/etcd_cluster.h"

#include <grpcpp/channel.h>

#include "etcd/cluster.grpc.pb.h"
#include "store/etcd_member.h"

namespace dnvme::store {

namespace {

using ClusterStub = etcdserverpb::Cluster::Stub;

template <class Request>
Status change_members(EtcdClient& etcd,
                      grpc::Status (ClusterStub::*call)(grpc::ClientContext*, const Request&,
                                                        etcdserverpb::MemberChangeResponse*),
                      const Request& request) {
    const Attempt attempt = etcd.try_once(
        [&](EtcdClient::Member& member, grpc::ClientContext& context) {
            etcdserverpb::MemberChangeResponse response;
            return (ClusterStub(member.channel).*call)(&context, request, &response);
        },
        etcd.deadline());
    return attempt.fate == Fate::answered ? Status() : pass(attempt.error);
}

etcdserverpb::MemberIdRequest request_for_member(std::uint64_t id) {
    etcdserverpb::MemberIdRequest request;
    request.set_id(id);
    return request;
}

}  // namespace

Result<std::shared_ptr<EtcdCluster>> EtcdCluster::open(const EtcdOptions& options) {
    return EtcdClient::make(options).map([](std::unique_ptr<EtcdClient> etcd) {
        auto cluster = std::make_shared<EtcdCluster>();
        cluster->etcd_ = std::move(etcd);
        return cluster;
    });
}

Result<std::vector<EtcdMember>> EtcdCluster::list() {
    etcdserverpb::MemberListResponse response;
    const Status listed = etcd_->ask([&](EtcdClient::Member& member, grpc::ClientContext& context) {
        // etcd 3.4 answers from its local state. A linearizable read brings that up to date.
        etcdserverpb::RangeRequest read;
        read.set_key("/");
        etcdserverpb::RangeResponse ignored;
        if (grpc::Status current = member.kv->Range(&context, read, &ignored); !current.ok()) {
            return current;
        }
        grpc::ClientContext second;
        second.set_deadline(context.deadline());
        return ClusterStub(member.channel).MemberList(&second, {}, &response);
    });
    if (!listed) {
        return pass(listed.error(), "list the members of etcd");
    }
    std::vector<EtcdMember> members;
    for (const etcdserverpb::Member& member : response.members()) {
        members.push_back({.id = member.id(),
                           .name = member.name(),
                           .peer_url = member.peer_urls().empty() ? "" : member.peer_urls(0),
                           .is_learner = member.is_learner()});
    }
    return members;
}

Status EtcdCluster::add_learner(const std::string& peer_url) {
    etcdserverpb::MemberAddRequest request;
    request.add_peer_urls(peer_url);
    request.set_is_learner(true);
    return change_members(*etcd_, &ClusterStub::MemberAdd, request);
}

Status EtcdCluster::promote(std::uint64_t id) {
    return change_members(*etcd_, &ClusterStub::MemberPromote, request_for_member(id));
}

Status EtcdCluster::remove(std::uint64_t id) {
    return change_members(*etcd_, &ClusterStub::MemberRemove, request_for_member(id));
}

Result<Handshake> try_handshake(const EtcdOptions& options) {
    return make_members(options).map([&](const EtcdClient::Members& members) {
        grpc::Channel& channel = *members.front()->channel;
        const auto deadline = std::chrono::system_clock::now() + options.attempt_timeout;
        grpc_connectivity_state state = channel.GetState(true);
        while (state == GRPC_CHANNEL_IDLE || state == GRPC_CHANNEL_CONNECTING) {
            if (!channel.WaitForStateChange(state, deadline)) {
                return Handshake::timed_out;
            }
            state = channel.GetState(true);
        }
        return state == GRPC_CHANNEL_READY ? Handshake::completed : Handshake::failed;
    });
}

}  // namespace dnvme::store
