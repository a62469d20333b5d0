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

/// Lists all entries below one prefix again and again: etcd sends only those that have changed
/// since the last time, and is not asked for what a watch has brought. That it is still the same
/// store is known while no connection was lost, which somebody who watches the store notices.
/// Thread-safe.
class EtcdList {
  public:
    EtcdList(EtcdClient& etcd, std::string prefix) : etcd_(etcd), prefix_(std::move(prefix)) {}

    /// As Store::list_at_least().
    Result<Snapshot> read(std::int64_t revision);
    /// The events, one at least, that follow revision @p after. Of no use if some are missing
    /// between what is known and these.
    void hear(std::int64_t after, const etcdserverpb::WatchResponse& response);

  private:
    /// As of one revision. Keys of our own are among them, and count.
    struct Known {
        std::int64_t revision = 0;
        std::vector<Entry> entries;   ///< sorted by key
        std::uint64_t losses = 0;     ///< EtcdClient::losses() before they were asked for
        std::uint64_t raft_term = 0;  ///< of etcd's leader
    };
    using Shared = std::shared_ptr<const Known>;

    Result<Shared> ask();
    Result<Shared> read_all();
    /// Null if it takes a look at all of them: something was deleted, or this may be another store.
    Result<Shared> read_changes(const Known& known);
    /// Null if no watch has come to @p revision, or is about to.
    Shared heard(std::int64_t revision);
    Shared recall();
    void keep(const Shared& known);

    EtcdClient& etcd_;
    const std::string prefix_;
    Mutex mutex_;
    Shared known_ DNVME_GUARDED_BY(mutex_);  ///< null: nothing
    /// What watches have brought since; no value: deleted. Many may come before anybody reads.
    std::map<std::string, std::optional<Entry>> changed_ DNVME_GUARDED_BY(mutex_);
    std::int64_t heard_ DNVME_GUARDED_BY(mutex_) = 0;   ///< the revision of both together
    bool is_watched_ DNVME_GUARDED_BY(mutex_) = false;  ///< the last events were of use
    CondVar has_heard_;
};

}  // namespace dnvme::store
