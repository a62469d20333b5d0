// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

#include <sys/stat.h>

#include "base/mutex.h"
#include "sys/os/config_fs.h"

namespace dnvme::sys {

/// A cache for sysfs values that are constant for the lifetime of their directory. It is keyed by
/// inode number, because the kernel reuses device names but not inode numbers. Thread-safe.
template <class Value>
class Constants {
  public:
    /// Returns the cached value for @p dir, or calls @p read, which returns an optional. nullopt is
    /// not cached.
    template <class Read>
    std::optional<Value> get(const Path& dir, const Read& read) {
        struct stat there {};
        if (::stat(dir.c_str(), &there) != 0)
            return std::nullopt;
        if (auto known = recall(there.st_ino))
            return known;
        std::optional<Value> value = read();
        if (value) {
            const MutexLock lock(mutex_);
            known_[there.st_ino] = *value;
        }
        return value;
    }
    /// Drops the entry of @p dir. Call this before changing a value that is otherwise constant.
    void forget(const Path& dir) {
        struct stat there {};
        if (::stat(dir.c_str(), &there) != 0)
            return;
        const MutexLock lock(mutex_);
        known_.erase(there.st_ino);
    }
    /// Drops the entries that were not requested since the last call.
    void forget_old() {
        const MutexLock lock(mutex_);
        const std::set<ino_t> asked = std::exchange(asked_, {});
        std::erase_if(known_, [&](const auto& known) { return !asked.contains(known.first); });
    }

  private:
    std::optional<Value> recall(ino_t number) {
        const MutexLock lock(mutex_);
        asked_.insert(number);
        const auto known = known_.find(number);
        return known == known_.end() ? std::nullopt : std::optional<Value>(known->second);
    }

    Mutex mutex_;
    std::map<ino_t, Value> known_ DNVME_GUARDED_BY(mutex_);
    std::set<ino_t> asked_ DNVME_GUARDED_BY(mutex_);
};

}  // namespace dnvme::sys
