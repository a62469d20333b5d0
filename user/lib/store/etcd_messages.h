// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "etcd/rpc.pb.h"
#include "store/store.h"

/// Conversions between the store's types and etcd's messages. Pure.
namespace dnvme::store {

/// Prefix of the store's internal keys (see EtcdChain). They are hidden from callers.
inline constexpr const char* kEtcdClients = "/dnvme/.clients/";

bool is_own_key(const std::string& key);

Entry to_entry(const etcdserverpb::KeyValue& kv);
/// These two omit the store's internal keys.
std::vector<Entry> to_entries(const etcdserverpb::RangeResponse& response);
std::vector<Event> to_events(const etcdserverpb::WatchResponse& response);

void add_compare(const Compare& compare, etcdserverpb::TxnRequest& request);
/// Builds a transaction. If a comparison fails, it reads the compared keys instead, in order.
etcdserverpb::TxnRequest to_txn(const std::vector<Compare>& compares,
                                const std::vector<Write>& writes);

/// Returns the conflict error that names the failed comparison of a to_txn() request.
tl::unexpected<Error> conflict_of(const etcdserverpb::TxnRequest& request,
                                  const etcdserverpb::TxnResponse& response);

/// Returns the revision of the single key that was read, or 0 if it does not exist.
std::int64_t revision_of(const etcdserverpb::RangeResponse& response);

/// Return the start and end of the range of all keys with a prefix. See rpc.proto.
std::string range_start(const std::string& prefix);
std::string range_end(const std::string& prefix);

/// Sets that range on any request type that has one.
template <class Request>
void set_prefix(const std::string& prefix, Request& request) {
    request.set_key(range_start(prefix));
    request.set_range_end(range_end(prefix));
}

}  // namespace dnvme::store
