// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "base/mutex.h"
#include "base/result.h"
#include "store/mirror.h"

namespace etcdserverpb {
class WatchResponse;
}

namespace dnvme::store {

class EtcdClient;

/// Keeps a Mirror of the keys under kRoot up to date. While a watch delivers the changes, a read
/// costs at most one query for the current revision. Otherwise etcd has to scan all keys. The
/// mirror is trusted while no connection has been lost. Thread-safe.
class EtcdList {
  public:
    explicit EtcdList(EtcdClient& etcd) : etcd_(etcd) {}

    /// See Store::changes_after().
    Result<Delta> changes_after(std::uint64_t position, std::int64_t revision);
    /// Applies the watch events (at least one) that follow revision @p after. They are ignored if
    /// there is a gap between them and the mirror.
    void apply_events(std::int64_t after, const etcdserverpb::WatchResponse& response);

  private:
    /// Identifies an uninterrupted connection to one store.
    struct Connection {
        std::uint64_t losses = 0;     ///< EtcdClient::losses() before a query
        std::uint64_t raft_term = 0;  ///< term of etcd's leader; 0: the mirror is empty

        bool operator==(const Connection&) const = default;
    };

    Status update(std::int64_t revision);
    /// Returns kNewest if the mirror may belong to another store.
    Result<std::int64_t> read_revision();
    /// Returns whether a watch has brought the mirror to @p revision.
    bool wait_for_watch(std::int64_t revision);
    /// Reads only the changes. Returns false if read_all() is needed, because a key was deleted or
    /// this may be a different store.
    Result<bool> read_changes();
    Status read_all();

    EtcdClient& etcd_;
    Mutex mutex_;
    Mirror mirror_ DNVME_GUARDED_BY(mutex_);
    Connection connection_ DNVME_GUARDED_BY(mutex_);
    bool is_watched_ DNVME_GUARDED_BY(mutex_) = false;  ///< the last events could be applied
    /// Other software writes to this etcd, so the watch does not see every revision.
    bool is_shared_ DNVME_GUARDED_BY(mutex_) = false;
    CondVar applied_;
};

}  // namespace dnvme::store
