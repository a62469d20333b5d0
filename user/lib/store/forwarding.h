// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "store/store.h"

namespace dnvme::store {

/// Base class for decorators. Forwards every call to another store, which must outlive it.
/// Thread-safe, like that store.
class ForwardingStore : public Store {
  public:
    explicit ForwardingStore(Store& below) : below_(below) {}

    Result<Snapshot> list_at_least(const std::string& prefix, std::int64_t revision) override {
        return below_.list_at_least(prefix, revision);
    }
    Result<Delta> changes_after(std::uint64_t position, std::int64_t revision) override {
        return below_.changes_after(position, revision);
    }
    Catalog* catalog() override { return below_.catalog(); }
    Result<std::int64_t> transact(const std::vector<Compare>& compares,
                                  const std::vector<Write>& writes) override {
        return below_.transact(compares, writes);
    }
    std::unique_ptr<Watch> watch(const std::string& prefix, std::int64_t from_revision) override {
        return below_.watch(prefix, from_revision);
    }
    Status compact(std::int64_t revision) override { return below_.compact(revision); }
    Result<LeaseId> grant(std::chrono::seconds ttl) override { return below_.grant(ttl); }
    Status keep_alive(LeaseId lease) override { return below_.keep_alive(lease); }
    Status revoke(LeaseId lease) override { return below_.revoke(lease); }

  private:
    Store& below_;
};

}  // namespace dnvme::store
