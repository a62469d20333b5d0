// SPDX-License-Identifier: Apache-2.0
#include "store/guarded_store.h"

#include <algorithm>
#include <utility>

#include "store/codec.h"

namespace dnvme::store {

/// Listings are serialized, so that an older one is never checked against the guard of a newer one.
Result<Snapshot> GuardedStore::list_at_least(const std::string& prefix, std::int64_t revision) {
    if (prefix != kRoot) {
        return store_->list_at_least(prefix, revision);
    }
    MutexLock lock(mutex_);
    auto snapshot = store_->list_at_least(prefix, revision);
    if (!snapshot || !has_file_) {
        return snapshot;
    }
    if (auto testified = testify(*snapshot); !testified) {
        return pass(testified.error());
    }
    return snapshot;
}

Result<Snapshot> GuardedStore::poll() {
    return store_->list(kRoot);
}

Result<RollbackGuard> GuardedStore::seen() {
    MutexLock lock(mutex_);
    if (auto recalled = recall(); !recalled) {
        return pass(recalled.error());
    }
    return *seen_;
}

Status GuardedStore::believe() {
    MutexLock lock(mutex_);
    const auto snapshot = store_->list(kRoot);
    if (!snapshot) {
        return pass(snapshot.error());
    }
    return remember(rollback_guard_of(*snapshot));
}

Status GuardedStore::recall() {
    if (!has_file_) {
        seen_ = RollbackGuard();
    }
    if (!seen_) {
        auto read = file_.read();
        if (!read) {
            return pass(read.error());
        }
        seen_ = std::move(*read);
    }
    return {};
}

/// Status updates are frequent and safe to lose, so they cause no write to the guard file.
///
/// A store without a cluster has nothing to record yet, but must not replace one that had a
/// cluster.
Status GuardedStore::testify(const Snapshot& snapshot) {
    if (auto recalled = recall(); !recalled) {
        return recalled;
    }
    const bool has_changed = testimony_.hear(snapshot);
    const RollbackGuard& now = testimony_.guard();
    if (!has_changed && fits_ && now.revision >= seen_->revision) {
        return {};
    }
    fits_ = false;
    if (auto fits = check_rollback_guard(*seen_, now); !fits) {
        return fits;
    }
    if (now.written != seen_->written && !now.cluster_uuid.empty()) {
        if (auto remembered = remember(now); !remembered) {
            return remembered;
        }
    }
    fits_ = true;
    return {};
}

Status GuardedStore::remember(RollbackGuard now) {
    if (!has_file_) {
        return {};
    }
    if (seen_) {
        now.forgotten_epoch = seen_->forgotten_epoch;
        for (const auto& [uuid, epoch] : seen_->epochs) {
            if (!now.epochs.contains(uuid)) {
                now.forgotten_epoch = std::max(now.forgotten_epoch, epoch);
            }
        }
    }
    if (auto written = file_.write(now); !written) {
        return written;
    }
    seen_ = std::move(now);
    return {};
}

}  // namespace dnvme::store
