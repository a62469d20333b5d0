// SPDX-License-Identifier: Apache-2.0
// The part of the Daemon that supports the export and import of snapshots.

#include <fmt/format.h>

#include "core/daemon.h"

namespace dnvme::daemon {

namespace {

/// Each transfer occupies one of the threads of the API.
constexpr std::size_t kMaxTransfers = 16;

}  // namespace

Result<v1::PoolAnswer> Daemon::query_pool(const v1::PoolQuery& query) {
    return thread_.ask<v1::PoolAnswer>([&] { return pools_.answer(query); });
}

Status Daemon::admit_transfer(const std::string& name) {
    const auto admitted = thread_.ask<bool>([&]() -> Result<bool> {
        if (transfers_.size() >= kMaxTransfers) {
            return fail(Code::no_space,
                        fmt::format("{} exports and imports are running on this node: wait for "
                                    "one of them, or use another node",
                                    kMaxTransfers));
        }
        return transfers_.insert(name).second;
    });
    return admitted.map([](bool /*is_new*/) {});
}

void Daemon::dismiss_transfer(const std::string& name) {
    thread_.post([this, name] {
        transfers_.erase(name);
        update_pool_work();
    });
}

}  // namespace dnvme::daemon
