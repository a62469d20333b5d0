// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "base/result.h"
#include "etcd/rpc.pb.h"
#include "store/etcd_client.h"

namespace dnvme::store {

/// Serializes the write transactions of one client, so that the outcome of each can be determined.
/// Thread-safe.
///
/// When a connection breaks, the response may be lost. The transaction may have been applied, or a
/// stalled member may still apply it later. A blind retry could apply it twice, and its comparisons
/// cannot distinguish it from an identical write by another client.
///
/// Each transaction therefore also writes a unique mark to the client's key, and compares the key's
/// revision with the one that the previous transaction left. At most one transaction can follow
/// each:
/// - If the key holds the mark, the transaction was applied at the key's revision.
/// - If the client can write the key instead, the transaction was not applied and never will be,
///   because its comparison now fails.
///
/// The key also reveals a second process that uses the same client name.
class EtcdChain {
  public:
    /// @p client is the client name, from which the key is derived.
    EtcdChain(EtcdClient& etcd, const std::string& client);

    /// Applies @p request (see to_txn()) atomically and returns the revision. Errors: those of
    /// Store::transact(); precondition (another process uses this client name).
    Result<std::int64_t> run(const etcdserverpb::TxnRequest& request);

  private:
    /// The result of one attempt. nullopt: nothing was applied, and a retry makes sense.
    using Turn = Result<std::optional<std::int64_t>>;

    Status learn() DNVME_REQUIRES(mutex_);
    Turn take_turn(const etcdserverpb::TxnRequest& request, Deadline deadline)
        DNVME_REQUIRES(mutex_);
    Turn done_at(std::int64_t revision) DNVME_REQUIRES(mutex_);
    Turn conclude(const etcdserverpb::TxnRequest& request,
                  const etcdserverpb::TxnResponse& response) DNVME_REQUIRES(mutex_);
    Turn settle(const std::string& mark, Deadline deadline) DNVME_REQUIRES(mutex_);
    Turn settle_full(const std::string& mark, const Error& error) DNVME_REQUIRES(mutex_);
    Turn give_up(const Error& error) DNVME_REQUIRES(mutex_);
    void write_mark(const std::string& mark, etcdserverpb::TxnRequest& request)
        DNVME_REQUIRES(mutex_);
    Status read_mark(std::string& mark, std::int64_t& revision);

    EtcdClient& etcd_;
    const std::string key_;
    const std::string instance_;  ///< identifies this process in its marks
    Mutex mutex_;
    /// Revision of the client's key after the last transaction. nullopt: it must be read first.
    std::optional<std::int64_t> revision_ DNVME_GUARDED_BY(mutex_);
    std::uint64_t sent_ DNVME_GUARDED_BY(mutex_) = 0;
    bool claimed_ DNVME_GUARDED_BY(mutex_) = false;  ///< the key has held a mark of this process
};

}  // namespace dnvme::store
