// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>

#include "etcd/rpc.pb.h"
#include "store/etcd_client.h"

namespace dnvme::store {

/// One watch stream to one member, valid until it breaks. Not thread-safe.
class EtcdStream {
  public:
    /// Starts to connect.
    EtcdStream(EtcdClient& etcd, const etcdserverpb::WatchRequest& request);
    EtcdStream(const EtcdStream&) = delete;
    EtcdStream& operator=(const EtcdStream&) = delete;
    ~EtcdStream();

    /// Returns the next response, or nullopt if none arrives by @p deadline. An error means that
    /// the stream has ended and cannot be used again.
    Result<std::optional<etcdserverpb::WatchResponse>> next(Deadline deadline);
    /// Whether other requests have moved to another member. They detect an unresponsive member
    /// sooner.
    [[nodiscard]] bool is_left_behind() const { return member_ != etcd_.current(); }

  private:
    struct Wire;
    enum class Step { start, write, read };

    /// Call only when no operation is outstanding.
    Error lose();
    void take_step();

    EtcdClient& etcd_;
    const etcdserverpb::WatchRequest request_;
    const std::shared_ptr<EtcdClient::Member> member_;
    std::unique_ptr<Wire> wire_;
    Step step_ = Step::start;
    bool has_response_ = false;  ///< at least one response has arrived
    Deadline connected_until_;   ///< deadline for the first response
};

}  // namespace dnvme::store
