// SPDX-License-Identifier: Apache-2.0
#include "store/witnessed_store.h"

#include <algorithm>
#include <utility>

#include "store/codec.h"

namespace dnvme::store {

/// One list at a time: an older one must not be held against what a newer one has told.
Result<Snapshot> WitnessedStore::list_at_least(const std::string& prefix, std::int64_t revision) {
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

Result<Snapshot> WitnessedStore::look() {
    return store_->list(kRoot);
}

Result<Witness> WitnessedStore::seen() {
    MutexLock lock(mutex_);
    if (auto recalled = recall(); !recalled) {
        return pass(recalled.error());
    }
    return *seen_;
}

Status WitnessedStore::believe() {
    MutexLock lock(mutex_);
    const auto snapshot = store_->list(kRoot);
    if (!snapshot) {
        return pass(snapshot.error());
    }
    return remember(witness_of(*snapshot));
}

Status WitnessedStore::recall() {
    if (!has_file_) {
        seen_ = Witness();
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

/// Daemons tell how they are all the time: nothing is lost with that, and it costs no write.
///
/// A store without a cluster has nothing to tell yet, but must not stand where one was.
Status WitnessedStore::testify(const Snapshot& snapshot) {
    if (auto recalled = recall(); !recalled) {
        return recalled;
    }
    const bool has_changed = testimony_.hear(snapshot);
    const Witness& now = testimony_.witness();
    if (!has_changed && fits_ && now.revision >= seen_->revision) {
        return {};
    }
    fits_ = false;
    if (auto fits = check_witness(*seen_, now); !fits) {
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

Status WitnessedStore::remember(Witness now) {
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
