// SPDX-License-Identifier: Apache-2.0
#include "agent/store_actions.h"

#include <functional>
#include <map>
#include <variant>
#include <vector>

#include "base/unix_time.h"
#include "base/uuid.h"
#include "model/checksums.h"
#include "model/find_uuid.h"
#include "model/flatten.h"
#include "model/growth.h"
#include "model/leg_sets.h"
#include "model/migration.h"
#include "model/moves.h"
#include "model/multi_active.h"
#include "model/owner_change.h"
#include "model/ports.h"
#include "model/slices.h"
#include "model/snapshots.h"
#include "model/sparse.h"
#include "model/tie_breaker.h"
#include "plan/layers/thin/pool_layout.h"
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
    /// The records with the changes so far.
    [[nodiscard]] const model::Cluster& cluster() const {
        return changed_ ? *changed_ : loaded_.cluster;
    }
    [[nodiscard]] const v1::Volume* volume(const std::string& uuid) const {
        return model::find_uuid(cluster().volumes, uuid);
    }
    void put(const v1::Volume& volume) {
        if (keys_.insert(store::key_of(volume)).second) {
            bytes_ += volume.ByteSizeLong();
        }
        volumes_.insert(volume.uuid());
        model::put(edit(), volume);
    }
    void put(const v1::Snapshot& snapshot) {
        keys_.insert(store::key_of(snapshot));
        change_.put(snapshot);
        edit().snapshots[snapshot.name()] = snapshot;
    }
    void erase(v1::Volume volume) {
        keys_.insert(store::key_of(volume));
        change_.erase(volume);
        edit().volumes.erase(volume.name());
    }
    void erase(v1::Snapshot snapshot) {
        erase(store::key_of(snapshot));
        edit().snapshots.erase(snapshot.name());
    }
    void erase(const std::string& key) {
        keys_.insert(key);
        change_.erase(key);
    }
    /// Whether the transaction has reached its size limit.
    [[nodiscard]] bool is_full() const {
        return std::max(keys_.size(), volumes_.size()) >= store::kVolumesPerTransaction ||
               bytes_ >= store::kEtcdLimits.bytes;
    }
    /// Commits atomically. Returns the revision, or 0 if there was nothing to write.
    Result<std::int64_t> commit(store::Store& store) {
        if (keys_.empty()) {
            return 0;
        }
        for (const auto& [name, volume] : cluster().volumes) {
            if (volumes_.contains(volume.uuid())) {
                change_.put(volume);
            }
        }
        return change_.commit(store).map([this] { return change_.revision(); });
    }

  private:
    model::Cluster& edit() { return changed_ ? *changed_ : changed_.emplace(loaded_.cluster); }

    const store::Loaded& loaded_;
    const FailoverClock& clock_;
    store::Change change_{loaded_};
    std::optional<model::Cluster> changed_;
    std::set<std::string> volumes_;  ///< uuids of the changed volumes
    std::set<std::string> keys_;     ///< keys of their leg sets and of other changed records
    std::size_t bytes_ = 0;          ///< encoded size of these leg sets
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
    if (const v1::Volume* top = draft.volume(leg.leg_of().volume_uuid());
        top != nullptr && winner.is_undecided()) {
        draft.put(v1::Volume(*top));
    }
    return {};
}

Status run(Draft& draft, const plan::RecordMember& action) {
    const v1::Volume* found = draft.volume(action.volume_uuid);
    if (found == nullptr || !plan::may_record(*found, action)) {
        return fail(Code::conflict, "its record has changed: dnvmed will retry");
    }
    v1::Volume volume = *found;
    if (!action.rival.empty()) {
        if (auto won = win_race(draft, volume, action.rival); !won) {
            return won;
        }
    }
    plan::record_member(volume, action, unix_now());
    draft.put(volume);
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
    draft.put(volume);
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
            model::record_frontend_grown(volume, *action.controller, action.size_bytes);
        } else {
            model::record_legs_grown(volume, action.size_bytes);
        }
    });
}

Status run(Draft& draft, const plan::GrowPools& action) {
    const v1::Volume* found = draft.volume(action.volume_uuid);
    if (found == nullptr || model::usable_bytes(found->legs(0)) != action.data_bytes) {
        return {};
    }
    if (found->epoch() != action.epoch) {
        return fail(Code::conflict, kOwnerChanged);
    }
    auto grown = plan::refill_pools(draft.cluster(), *found,
                                    {.used_bytes = action.used_bytes, .unix_ms = unix_now_ms()});
    if (!grown) {
        return pass(grown.error());
    }
    draft.put(*grown);
    return {};
}

Status run(Draft& draft, const plan::RecordBalloon& action) {
    return take_step(draft, action.volume_uuid, action.epoch, [&](v1::Volume& volume) {
        for (v1::Leg& leg : *volume.mutable_legs()) {
            if (leg.uuid() == action.leg_uuid && !model::is_held(leg) &&
                leg.sparse().returned_bytes() == action.size_bytes) {
                model::record_balloon(leg, action.is_full);
            }
        }
    });
}

Status run(Draft& draft, const plan::RecordLimit& action) {
    const v1::Volume* found = draft.volume(action.volume_uuid);
    if (found == nullptr) {
        return {};
    }
    v1::Volume volume = *found;
    for (v1::Leg& leg : *volume.mutable_legs()) {
        model::change_logical_disks(leg, [&](v1::LogicalDisk& member) {
            if (member.uuid() != action.member_uuid || member.limit_bytes() != action.limit_bytes) {
                return;
            }
            member.set_ready_bytes(action.limit_bytes);
            if (action.has_shrunk) {
                model::cut_member(member, model::space_for(true, action.limit_bytes));
            }
        });
    }
    draft.put(volume);
    return {};
}

Status run(Draft& draft, const plan::MarkCloned& action) {
    const v1::Volume* found = draft.volume(action.volume_uuid);
    if (found != nullptr && found->thin_id() == action.thin_id) {
        v1::Volume volume = *found;
        volume.clear_pending_thin();
        draft.put(volume);
    }
    return {};
}

Status run(Draft& draft, const plan::ForgetThins& action) {
    if (const v1::Volume* found = draft.volume(action.volume_uuid)) {
        v1::Volume volume = *found;
        auto& ids = *volume.mutable_deleted_thin_ids();
        const auto is_deleted = [&](auto id) {
            return std::ranges::count(action.thin_ids, id) != 0;
        };
        ids.erase(std::remove_if(ids.begin(), ids.end(), is_deleted), ids.end());
        draft.put(volume);
    }
    return {};
}

/// Returns the part in @p leg_set, or null unless it is in @p state.
v1::Snapshot::Part* part_in(v1::Snapshot& snapshot, const std::string& leg_set,
                            v1::Snapshot::Part::State state) {
    auto& parts = *snapshot.mutable_parts();
    const auto part = std::ranges::find(parts, leg_set, &v1::Snapshot::Part::leg_set);
    return part == parts.end() || part->state() != state ? nullptr : &*part;
}

/// Grows the pools of @p source by the space that its volumes need in addition to the new snapshot.
Status reserve_space(Draft& draft, v1::Volume source, const plan::RecordSnapshot& action) {
    v1::PoolSpace used;
    std::uint64_t balloon = action.used_data_bytes;
    for (const v1::Leg& leg : source.legs()) {
        balloon = std::min(balloon, leg.sparse().needs_refill() ? 0 : leg.sparse().zeroed_bytes());
    }
    used.set_data_bytes(
        std::min(action.used_data_bytes - balloon, model::usable_bytes(source.legs(0))));
    used.set_metadata_bytes(
        std::min(action.used_metadata_bytes, source.legs(0).pool_metadata_bytes()));
    plan::note_snapshot_space(draft.cluster(), source, used);
    return plan::fit_pools(draft.cluster(), source, /*is_generous=*/true)
        .map([&](const auto& grown) { draft.put(grown.volume); });
}

/// The thin devices of a complete snapshot become those of its clone.
void hand_to_clone(Draft& draft, const v1::Snapshot& snapshot) {
    std::vector<v1::Volume> parts;
    for (const auto& [name, volume] : draft.cluster().volumes) {
        if (model::record_uuid(volume) == snapshot.clone_uuid() && volume.has_pending_thin()) {
            parts.emplace_back(volume).clear_pending_thin();
        }
    }
    for (const v1::Volume& part : parts) {
        draft.put(part);
    }
    draft.erase(snapshot);
}

Status run(Draft& draft, const plan::RecordSnapshot& action) {
    const v1::Volume* source = draft.volume(action.volume_uuid);
    const v1::Snapshot* found = model::find_uuid(draft.cluster().snapshots, action.snapshot_uuid);
    if (source == nullptr || found == nullptr) {
        return fail(Code::conflict, "the snapshot was discarded");
    }
    v1::Snapshot snapshot = *found;
    v1::Snapshot::Part* part = part_in(snapshot, model::leg_set_of(*source), action.from);
    if (part == nullptr || source->epoch() != action.epoch) {
        return fail(Code::conflict, "the owner of the volume has changed");
    }
    part->set_state(action.to);
    if (!snapshot.clone_uuid().empty() && model::is_complete(snapshot)) {
        hand_to_clone(draft, snapshot);
        return {};
    }
    if (snapshot.clone_uuid().empty() && action.to == v1::Snapshot::Part::COMPLETE) {
        if (Status reserved = reserve_space(draft, *source, action); !reserved) {
            return reserved;
        }
    } else {
        draft.put(v1::Volume(*source));  // the write fails if the owner changes meanwhile
    }
    draft.put(snapshot);
    return {};
}

Status run(Draft& draft, const plan::AbortSnapshots& action) {
    const v1::Snapshot* found = model::find_uuid(draft.cluster().snapshots, action.snapshot_uuid);
    v1::Snapshot snapshot = found == nullptr ? v1::Snapshot() : *found;
    if (part_in(snapshot, action.leg_set, action.state) == nullptr) {
        return {};
    }
    const model::Cluster before = draft.cluster();
    const auto group = model::snapshot_group(before, action.group);
    for (const v1::Volume& volume : model::discard_snapshots(before, group, action.failure())) {
        draft.put(volume);
    }
    for (const v1::Snapshot* one : group) {
        draft.erase(*one);
    }
    return {};
}

/// Switches all parts of a volume to their destinations.
Status commit_flatten(Draft& draft, const v1::Volume& any_part) {
    std::vector<v1::Volume> parts;
    for (const v1::Volume* part : model::sibling_parts(draft.cluster(), any_part)) {
        if (const auto why = model::why_not_switchable(draft.cluster(), *part); !why.empty()) {
            return fail(Code::conflict, why);
        }
        parts.push_back(*part);
    }
    model::Cluster after = draft.cluster();
    for (const v1::Volume& part : parts) {
        after.volumes.at(part.name()) = model::on_own_legs(after, part);
    }
    for (const v1::Volume& part : parts) {
        after.volumes.erase(model::destination_of(draft.cluster(), part)->name());
    }
    if (const auto assigned = model::assign_ports(draft.cluster(), after); !assigned) {
        return pass(assigned.error());
    }
    for (const v1::Volume& part : parts) {
        draft.erase(*model::destination_of(draft.cluster(), part));
        draft.put(after.volumes.at(part.name()));
        draft.put(model::former_legs(draft.cluster(), part));
    }
    return {};
}

/// The members on the previous node of the destination need ports from now on.
Status resume_flatten(Draft& draft, v1::Volume part, v1::Volume destination) {
    if (!model::is_resumable(draft.cluster(), part, destination) || !model::has_served(part) ||
        model::must_release(destination, model::Topology(draft.cluster()).node_of(part))) {
        return fail(Code::conflict, "its record has changed: dnvmed will retry");
    }
    model::resume_attempt(draft.cluster(), part, destination, unix_now());
    model::Cluster after = draft.cluster();
    model::put(after, destination);
    if (const auto assigned = model::assign_ports(draft.cluster(), after); assigned) {
        draft.put(after.volumes.at(destination.name()));
    } else {
        model::fail_attempt(part, assigned.error().message(), unix_now());
    }
    draft.put(part);
    return {};
}

Status run(Draft& draft, const plan::RecordFlatten& action) {
    using Step = plan::RecordFlatten::Step;
    const v1::Volume* destination = draft.volume(action.destination_uuid);
    const v1::Volume* found =
        destination == nullptr ? nullptr : draft.volume(destination->copy_of().volume_uuid());
    if (found == nullptr) {
        return {};
    }
    v1::Volume part = *found;
    if (part.epoch() != action.epoch) {
        return fail(Code::conflict, kOwnerChanged);
    }
    if (action.step == Step::discard) {
        draft.erase(*destination);
    }
    if (part.flatten().attempt().destination() != action.destination_uuid) {
        return {};
    }
    switch (action.step) {
        case Step::begin:
            part.mutable_flatten()->mutable_attempt()->set_epoch(part.epoch());
            break;
        case Step::synced:
            part.mutable_flatten()->mutable_attempt()->set_synced(model::is_mirroring(part));
            break;
        case Step::resume:
            return resume_flatten(draft, part, *destination);
        case Step::commit:
            return commit_flatten(draft, part);
        case Step::abandon:
        case Step::discard:
            model::fail_attempt(part, action.reason, unix_now());
            break;
    }
    draft.put(part);
    return {};
}

Status run(Draft& draft, const plan::RecordMigration& action) {
    using Step = plan::RecordMigration::Step;
    const v1::Volume* found = draft.volume(action.volume_uuid);
    if (found == nullptr || found->migration().mirror() != action.mirror ||
        !model::has_term(*found) ||
        (action.step == Step::release && !model::must_release_term(found->migration()))) {
        return fail(Code::conflict, "its migration has changed: dnvmed will retry");
    }
    return take_step(draft, action.volume_uuid, action.epoch, [&](v1::Volume& volume) {
        v1::Migration& migration = *volume.mutable_migration();
        switch (action.step) {
            case Step::begin:
                return migration.set_mirror_epoch(volume.epoch());
            case Step::reset:
                model::renew_mirror(migration, v1::Migration::UNKNOWN);
                return model::close_link(migration, action.reason);
            case Step::open_link:
                return migration.mutable_own()->set_link(make_uuid());
            case Step::close_link:
                return model::close_link(migration, action.reason);
            case Step::synced:
                migration.mutable_own()->clear_failure();
                return migration.mutable_own()->set_in_sync(true);
            case Step::release:
                return model::release_term(migration, action.is_identical);
        }
    });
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
    const v1::Volume* found = draft.volume(action.uuid);
    if (found == nullptr) {
        return {};
    }
    const v1::Volume volume = *found;
    draft.erase(volume);
    if (const auto base = model::without_clone(draft.cluster(), volume)) {
        draft.put(*base);
    }
    return {};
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
                          const FailoverClock& clock, const store::Scope& scope,
                          std::int64_t revision = store::kNewest) {
    const auto loaded = store::load(store, scope, revision);
    return loaded ? run_upon(*loaded, store, actions, clock) : pass(loaded.error());
}

}  // namespace

bool is_store_action(const plan::Action& action) {
    return std::visit([]<class Step>(const Step&) { return plan::StoreStep<Step>; }, action);
}

/// Retries after a conflict, because another node may have made the same change concurrently. If
/// conflicts persist, the first action is written alone.
Recorded run_store_actions(store::Store& store, const store::Scope& scope,
                           const store::Loaded* known, std::span<const plan::Action> actions,
                           const FailoverClock& clock) {
    // The known records may be outdated, so trust the result only if a write confirmed them.
    if (known != nullptr) {
        auto recorded = run_upon(*known, store, actions, clock);
        if (!recorded && recorded.error().code() == Code::conflict) {
            recorded = run_once(store, actions, clock, scope, known->revision + 1);
        }
        if (recorded && recorded->revision != 0) {
            return *recorded;
        }
    }
    for (int tries = 1;; ++tries) {
        auto recorded = run_once(store, actions, clock, scope);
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
