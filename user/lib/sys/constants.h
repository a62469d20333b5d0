// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

#include <sys/stat.h>

#include "base/mutex.h"
#include "sys/config_fs.h"

namespace dnvme::sys {

/// What was read in directories of sysfs and stays the same for as long as they are there. The
/// kernel uses names of devices again, but not the numbers of their directories. Thread-safe.
template <class Value>
class Constants {
  public:
    /// What is known of @p dir, or what @p read returns, an optional: nothing is not remembered.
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
    /// Forgets what nobody has asked for since the last time.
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
