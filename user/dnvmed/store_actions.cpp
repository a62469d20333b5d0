// SPDX-License-Identifier: Apache-2.0
#include "store_actions.h"

#include <functional>
#include <map>
#include <variant>
#include <vector>

#include "base/unix_time.h"
#include "model/find_uuid.h"
#include "model/growth.h"
#include "model/handover.h"
#include "model/winning_side.h"
#include "plan/grow_legs.h"
#include "plan/members.h"
#include "store/batches.h"
#include "store/records.h"

namespace dnvme::daemon {

namespace {

constexpr int kTries = 3;
constexpr const char* kOwnerChanged = "its owner has changed again: it is looked at again";

/// What actions make of the records, before any of it is written.
class Draft {
  public:
    Draft(const store::Loaded& loaded, const FailoverClock& clock)
        : loaded_(loaded), clock_(clock) {}

    /// A time of this node's clock, as the timeline of the volume's failover records it.
    [[nodiscard]] std::int64_t timestamp(const v1::Volume& volume,
                                         std::int64_t unix_ms = unix_now_ms()) const {
        return unix_ms == 0 ? 0 : unix_ms + clock_.offset_ms(volume.uuid());
    }
    [[nodiscard]] const model::Cluster& cluster() const { return loaded_.cluster; }
    /// As it is by now; null if there is none.
    [[nodiscard]] const v1::Volume* volume(const std::string& uuid) const {
        const auto changed = volumes_.find(uuid);
        return changed == volumes_.end() ? model::find_uuid(cluster().volumes, uuid)
                                         : &changed->second;
    }
    /// All records as they are by now.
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
    /// Whether one transaction takes no more.
    [[nodiscard]] bool is_full() const {
        return volumes_.size() + erased_.size() >= store::kEtcdLimits.writes ||
               bytes_ >= store::kEtcdLimits.bytes;
    }

    /// All of it or nothing. Returns the revision, 0 if there was nothing to write.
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
    std::size_t bytes_ = 0;                      ///< of the volumes
};

/// Owners of different legs write different records. So whoever may be the first to do without the
/// other side writes that of the volume on top, too, as it is: only one of two succeeds.
Status win_race(Draft& draft, const v1::Volume& leg, const std::string& rival) {
    const model::Places places(draft.cluster());
    const model::WinningSide winner(places, leg);
    if (winner.has(rival)) {
        return fail(Code::conflict, "the other side has come first: it is looked at again");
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
        return fail(Code::conflict, "its record says something else by now: it is looked at again");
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

/// A step that an owner takes, or for one. One that was taken already is no reason to fail.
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

Status run(Draft& draft, const plan::RecordLetGo& action) {
    return take_step(draft, action.volume_uuid, action.epoch, [&](v1::Volume& volume) {
        model::record_let_go_of(volume, action.node, draft.timestamp(volume));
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
            model::record_front_grown(volume, *action.controller, action.resizes);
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
    return fail(Code::internal, "an action for the kernel was given to the store");
}

/// Up to the first that fails, or that does not fit any more. Errors: those of Store.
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

/// Upon the records as of @p revision at least.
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
           std::holds_alternative<plan::RecordLetGo>(action) ||
           std::holds_alternative<plan::RecordServed>(action) ||
           std::holds_alternative<plan::RecordGrowth>(action) ||
           std::holds_alternative<plan::GrowPools>(action) ||
           std::holds_alternative<plan::RecordBoot>(action) ||
           std::holds_alternative<plan::ForgetVolume>(action) ||
           std::holds_alternative<plan::ForgetHost>(action) ||
           std::holds_alternative<plan::ForgetHead>(action);
}

/// Somebody who did the same at the same time is no reason to fail. Where one of many records
/// changes all the time, the first is written alone.
Recorded run_store_actions(store::Store& store, const store::Loaded* known,
                           std::span<const plan::Action> actions, const FailoverClock& clock) {
    // What they say may be old: only what was written upon them counts.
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
