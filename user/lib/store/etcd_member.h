// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "etcd/rpc.grpc.pb.h"
#include "store/etcd_client.h"

namespace dnvme::store {

/// This header includes all of gRPC. Include it only in files that call gRPC.
struct EtcdClient::Member {
    std::string url;
    std::shared_ptr<grpc::Channel> channel;
    std::unique_ptr<etcdserverpb::KV::Stub> kv;
    std::unique_ptr<etcdserverpb::Watch::Stub> watch;
    std::unique_ptr<etcdserverpb::Lease::Stub> lease;
    std::unique_ptr<etcdserverpb::Auth::Stub> auth;
};

/// Creates the members for options.endpoints without connecting. Errors: as open_etcd().
Result<EtcdClient::Members> make_members(const EtcdOptions& options);

}  // namespace dnvme::store
