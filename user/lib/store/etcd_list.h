// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "store/store.h"

namespace etcdserverpb {
class WatchResponse;
}

namespace dnvme::store {

class EtcdClient;

/// A cache for repeated listings of one prefix. etcd sends only the entries that changed since the
/// last listing, and is not queried for changes that a watch has delivered. The cache is trusted
/// while no connection has been lost, which a watch on the store would notice. Thread-safe.
class EtcdList {
  public:
    EtcdList(EtcdClient& etcd, std::string prefix) : etcd_(etcd), prefix_(std::move(prefix)) {}

    /// See Store::list_at_least().
    Result<Snapshot> read(std::int64_t revision);
    /// Applies the watch events (at least one) that follow revision @p after. They are ignored if
    /// there is a gap between them and the cached revision.
    void hear(std::int64_t after, const etcdserverpb::WatchResponse& response);

  private:
    /// The entries at one revision, including the store's internal keys.
    struct Known {
        std::int64_t revision = 0;
        std::vector<Entry> entries;   ///< sorted by key
        std::uint64_t losses = 0;     ///< EtcdClient::losses() before the query
        std::uint64_t raft_term = 0;  ///< term of etcd's leader
    };
    using Shared = std::shared_ptr<const Known>;

    Result<Shared> ask();
    Result<Shared> read_all();
    /// Reads only the changes. Returns null if a full listing is needed, because a key was deleted
    /// or this may be a different store.
    Result<Shared> read_changes(const Known& known);
    /// Returns the state that watches have delivered. Null if no watch has reached @p revision or
    /// is about to.
    Shared heard(std::int64_t revision);
    Shared recall();
    void keep(const Shared& known);

    EtcdClient& etcd_;
    const std::string prefix_;
    Mutex mutex_;
    Shared known_ DNVME_GUARDED_BY(mutex_);  ///< null: nothing is cached
    /// Changes from watches since `known_`; nullopt means deleted. Many can accumulate between
    /// reads.
    std::map<std::string, std::optional<Entry>> changed_ DNVME_GUARDED_BY(mutex_);
    std::int64_t heard_ DNVME_GUARDED_BY(mutex_) = 0;   ///< revision of known_ plus changed_
    bool is_watched_ DNVME_GUARDED_BY(mutex_) = false;  ///< the last events could be applied
    CondVar has_heard_;
};

}  // namespace dnvme::store
