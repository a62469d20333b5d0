// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <limits>
#include <vector>

#include "base/result.h"
#include "store/store.h"

/// Splits many writes into as few transactions as the store's limits allow.
namespace dnvme::store {

struct Limits {
    std::size_t writes = 0;
    std::size_t bytes = 0;
};

/// By default, etcd accepts at most 128 operations and 1.5 MiB per transaction.
inline constexpr Limits kEtcdLimits{.writes = 100, .bytes = 1U << 20U};
inline constexpr Limits kNoLimits{.writes = std::numeric_limits<std::size_t>::max(),
                                  .bytes = std::numeric_limits<std::size_t>::max()};

/// The change of a volume can take two writes: its record and its leg set.
inline constexpr std::size_t kVolumesPerTransaction = 60;

/// A write, and the revision that its key must have beforehand.
struct Step {
    Write write;
    std::int64_t mod_revision = 0;
};

/// Whether all steps fit in one transaction.
bool fit_together(const std::vector<Step>& steps, Limits limits);

/// Returns how many leading @p items fit in one etcd transaction. @p record_in returns an item's
/// record.
template <class Items, class RecordIn>
std::size_t count_fitting(const Items& items, const RecordIn& record_in) {
    std::size_t count = 0;
    std::size_t bytes = 0;
    while (count < std::min(items.size(), kVolumesPerTransaction) && bytes < kEtcdLimits.bytes) {
        bytes += record_in(items[count++]).ByteSizeLong();
    }
    return count;
}

/// Writes the steps in order and stops at the first failed transaction. Errors: those of Store.
Status write_steps(Store& store, const std::vector<Step>& steps, Limits limits);

}  // namespace dnvme::store
