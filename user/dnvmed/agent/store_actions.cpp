// SPDX-License-Identifier: Apache-2.0
#include "agent/store_actions.h"

#include <functional>
#include <map>
#include <variant>
#include <vector>

#include "base/unix_time.h"
#include "model/find_uuid.h"
#include "model/growth.h"
#include "model/owner_change.h"
#include "model/tie_breaker.h"
#include "plan/policy/members.h"
#include "scheduler/grow_legs.h"
#include "store/batches.h"
#include "store/records.h"

namespace dnvme::daemon {

namespace {

constexpr int kTries = 3;
constexpr const char* kOwnerChanged = "its owner has changed again: dnvmed will retry";

/// The changes that actions make to the records, before they are committed.
class Draft {
  public:
    Draft(const store::Loaded& loaded, const FailoverClock& clock)
        : loaded_(loaded), clock_(clock) {}

    /// Converts a local time to the time base of the volume's failover timeline.
    [[nodiscard]] std::int64_t timestamp(const v1::Volume& volume,
                                         std::int64_t unix_ms = unix_now_ms()) const {
        return unix_ms == 0 ? 0 : unix_ms + clock_.offset_ms(volume.uuid());
    }
    [[nodiscard]] const model::Cluster& cluster() const { return loaded_.cluster; }
    /// The volume with the changes so far, or null.
    [[nodiscard]] const v1::Volume* volume(const std::string& uuid) const {
        const auto changed = volumes_.find(uuid);
        return changed == volumes_.end() ? model::find_uuid(cluster().volumes, uuid)
                                         : &changed->second;
    }
    /// All records with the changes so far.
    [[nodiscard]] model::Cluster all() const {
        model::Cluster cluster = loaded_.cluster;
        for (const auto& [uuid, volume] : volumes_) {
            cluster.volumes[volume.name()] = volume;
        }
        return cluster;
    }
    void put(v1::Volume volume) {
        v1::Volume& drafted = volumes_[volume.uuid()];
        bytes_ += volume.ByteSizeLong() - drafted.ByteSizeLong();
        drafted = std::move(volume);
    }
    void erase(const std::string& key) { erased_.push_back(key); }
    /// Whether the transaction has reached its size limit.
    [[nodiscard]] bool is_full() const {
        return volumes_.size() + erased_.size() >= store::kEtcdLimits.writes ||
               bytes_ >= store::kEtcdLimits.bytes;
    }

    /// Commits atomically. Returns the revision, or 0 if there was nothing to write.
    Result<std::int64_t> commit(store::Store& store) const {
        if (volumes_.empty() && erased_.empty()) {
            return 0;
        }
        store::Change change(loaded_);
        for (const auto& [uuid, volume] : volumes_) {
            change.put(volume);
        }
        for (const std::string& key : erased_) {
            change.erase(key);
        }
        if (auto written = change.commit(store); !written) {
            return pass(written.error());
        }
        return change.revision();
    }

  private:
    const store::Loaded& loaded_;
    const FailoverClock& clock_;
    std::map<std::string, v1::Volume> volumes_;  ///< by uuid
    std::vector<std::string> erased_;            ///< keys
    std::size_t bytes_ = 0;                      ///< encoded size of volumes_
};

/// The owners of different legs write different records, so their writes do not conflict. An owner
/// that may be the first to drop the other side of a partition therefore also rewrites the
/// top-level volume unchanged. Only one of the two sides can then succeed.
Status win_race(Draft& draft, const v1::Volume& leg, const std::string& rival) {
    const model::Topology topology(draft.cluster());
    const model::TieBreaker winner(topology, leg);
    if (winner.has(rival)) {
        return fail(Code::conflict,
                    "the other side of the partition was recorded first: dnvmed will retry");
    }
    if (const v1::Volume* top = draft.volume(leg.leg_of());
        top != nullptr && winner.is_undecided()) {
        draft.put(*top);
    }
    return {};
}

Status run(Draft& draft, const plan::RecordMember& action) {
    const v1::Volume* found = draft.volume(action.volume_uuid);
    if (found == nullptr || !plan::may_record(*found, action)) {
        return fail(Code::conflict, "its record has changed: dnvmed will retry");
    }
    if (!action.rival.empty()) {
        if (auto won = win_race(draft, *found, action.rival); !won) {
            return won;
        }
    }
    v1::Volume volume = *found;
    plan::record_member(volume, action, unix_now());
    draft.put(std::move(volume));
    return {};
}

/// Applies @p step to the volume if its epoch is still @p epoch. Repeating a step is not an error.
Status take_step(Draft& draft, const std::string& uuid, std::uint64_t epoch,
                 const std::function<void(v1::Volume&)>& step) {
    const v1::Volume* found = draft.volume(uuid);
    if (found == nullptr) {
        return {};
    }
    if (found->epoch() != epoch) {
        return fail(Code::conflict, kOwnerChanged);
    }
    v1::Volume volume = *found;
    step(volume);
    draft.put(std::move(volume));
    return {};
}

Status run(Draft& draft, const plan::MarkFormatted& action) {
    return take_step(draft, action.volume_uuid, action.epoch, [](v1::Volume& volume) {
        for (auto& leg : *volume.mutable_legs()) {
            leg.set_formatted(true);
        }
    });
}

Status run(Draft& draft, const plan::RecordReceipt& action) {
    return take_step(draft, action.volume_uuid, action.epoch, [&](v1::Volume& volume) {
        v1::Receipt receipt = action.said;
        receipt.set_fenced_unix_ms(draft.timestamp(volume, receipt.fenced_unix_ms()));
        model::record_receipt(volume, action.member_uuid, draft.timestamp(volume), receipt);
    });
}

Status run(Draft& draft, const plan::RecordRelease& action) {
    return take_step(draft, action.volume_uuid, action.epoch, [&](v1::Volume& volume) {
        model::record_release_of(volume, action.node, draft.timestamp(volume));
    });
}

Status run(Draft& draft, const plan::RecordServed& action) {
    return take_step(draft, action.volume_uuid, action.epoch, [&](v1::Volume& volume) {
        model::record_served(volume, draft.timestamp(volume));
    });
}

Status run(Draft& draft, const plan::RecordGrowth& action) {
    return take_step(draft, action.volume_uuid, action.epoch, [&](v1::Volume& volume) {
        if (action.controller) {
            model::record_frontend_grown(volume, *action.controller, action.resizes);
        } else {
            model::record_legs_grown(volume, action.resizes);
        }
    });
}

Status run(Draft& draft, const plan::GrowPools& action) {
    const v1::Volume* found = draft.volume(action.volume_uuid);
    if (found == nullptr || model::resizes_of(*found) != action.resizes) {
        return {};
    }
    if (found->epoch() != action.epoch) {
        return fail(Code::conflict, kOwnerChanged);
    }
    auto grown = plan::grow_pools(draft.all(), *found, action.spare);
    if (!grown) {
        return pass(grown.error());
    }
    draft.put(*std::move(grown));
    return {};
}

Status run(Draft& draft, const plan::RecordBoot& action) {
    return take_step(draft, action.volume_uuid, action.epoch, [&](v1::Volume& volume) {
        if (action.restarted) {
            model::restart(volume, action.boot, unix_now_ms());
        } else {
            model::record_boot(volume, action.boot);
        }
    });
}

template <class Record>
Status forget(Draft& draft, const Record* record) {
    if (record != nullptr) {
        draft.erase(store::key_of(*record));
    }
    return {};
}

Status run(Draft& draft, const plan::ForgetVolume& action) {
    return forget(draft, model::find_uuid(draft.cluster().volumes, action.uuid));
}

Status run(Draft& draft, const plan::ForgetHost& action) {
    return forget(draft, model::find_uuid(draft.cluster().hosts, action.uuid));
}

Status run(Draft& draft, const plan::ForgetHead& action) {
    return forget(draft, model::find_uuid(draft.cluster().heads, action.uuid));
}

template <class Action>
Status run(Draft& /*draft*/, const Action& /*action*/) {
    return fail(Code::internal, "a kernel action was passed to the store");
}

/// Runs actions until one fails or the transaction is full. Errors: those of Store.
Result<Recorded> run_upon(const store::Loaded& loaded, store::Store& store,
                          std::span<const plan::Action> actions, const FailoverClock& clock) {
    Draft draft(loaded, clock);
    Recorded recorded;
    for (const plan::Action& action : actions) {
        if (draft.is_full()) {
            break;
        }
        const Status ran = std::visit([&](const auto& a) { return run(draft, a); }, action);
        if (!ran) {
            recorded.error = ran.error();
            break;
        }
        ++recorded.count;
    }
    const auto written = draft.commit(store);
    if (!written) {
        return pass(written.error());
    }
    recorded.revision = *written;
    return recorded;
}

/// Like run_upon(), with records of at least @p revision.
Result<Recorded> run_once(store::Store& store, std::span<const plan::Action> actions,
                          const FailoverClock& clock, std::int64_t revision = store::kNewest) {
    const auto loaded = store::load(store, revision);
    return loaded ? run_upon(*loaded, store, actions, clock) : pass(loaded.error());
}

}  // namespace

bool is_store_action(const plan::Action& action) {
    return std::holds_alternative<plan::MarkFormatted>(action) ||
           std::holds_alternative<plan::RecordMember>(action) ||
           std::holds_alternative<plan::RecordReceipt>(action) ||
           std::holds_alternative<plan::RecordRelease>(action) ||
           std::holds_alternative<plan::RecordServed>(action) ||
           std::holds_alternative<plan::RecordGrowth>(action) ||
           std::holds_alternative<plan::GrowPools>(action) ||
           std::holds_alternative<plan::RecordBoot>(action) ||
           std::holds_alternative<plan::ForgetVolume>(action) ||
           std::holds_alternative<plan::ForgetHost>(action) ||
           std::holds_alternative<plan::ForgetHead>(action);
}

/// Retries after a conflict, because another node may have made the same change concurrently. If
/// conflicts persist, the first action is written alone.
Recorded run_store_actions(store::Store& store, const store::Loaded* known,
                           std::span<const plan::Action> actions, const FailoverClock& clock) {
    // The known records may be outdated, so trust the result only if a write confirmed them.
    if (known != nullptr) {
        auto recorded = run_upon(*known, store, actions, clock);
        if (!recorded && recorded.error().code() == Code::conflict) {
            recorded = run_once(store, actions, clock, known->revision + 1);
        }
        if (recorded && recorded->revision != 0) {
            return *recorded;
        }
    }
    for (int tries = 1;; ++tries) {
        auto recorded = run_once(store, actions, clock);
        if (recorded) {
            return *std::move(recorded);
        }
        if (recorded.error().code() != Code::conflict || tries == 2 * kTries) {
            return {.count = 0, .revision = 0, .error = recorded.error()};
        }
        if (tries == kTries) {
            actions = actions.first(1);
        }
    }
}

}  // namespace dnvme::daemon
