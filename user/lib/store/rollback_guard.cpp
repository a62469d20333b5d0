// SPDX-License-Identifier: Apache-2.0
#include "store/rollback_guard.h"

#include <utility>

#include <fmt/format.h>

#include "store/codec.h"
#include "store/notes.h"
#include "store/statuses.h"

namespace dnvme::store {

namespace {

constexpr const char* kAdvice = "restore a newer backup; if there is none, see the admin guide";

/// Of what both have.
template <class Numbers>
Status check_no_lower(const Numbers& seen, const Numbers& now, const char* has) {
    for (const auto& [name, number] : seen) {
        const auto found = now.find(name);
        if (found != now.end() && found->second < number) {
            return fail(Code::precondition,
                        fmt::format("{} {} {} in the store, but this node has seen {}: the store "
                                    "was restored from an older backup: {}",
                                    name, has, found->second, number, kAdvice));
        }
    }
    return {};
}

}  // namespace

Testimony::Reported Testimony::reported_by(const Entry& entry, std::int64_t written) {
    Reported reported{
        .mod_revision = entry.mod_revision, .written = written, .cluster_uuid = "", .epochs = {}};
    const auto record = decode(entry);
    if (record && record->has_cluster()) {
        reported.cluster_uuid = record->cluster().uuid();
    } else if (record && record->has_leg_set()) {
        reported.epochs[record->leg_set().uuid()] = record->leg_set().epoch();
        for (const auto& leg : record->leg_set().legs()) {
            reported.epochs[leg.uuid()] = leg.epoch();
        }
    }
    return reported;
}

bool Testimony::hear(const Snapshot& snapshot) {
    const RevisionBase base(snapshot);
    guard_.revision = base.base() + snapshot.revision;
    std::map<std::string, Reported> before = std::move(reported_);
    reported_.clear();
    bool has_changed = false;
    for (const Entry& entry : snapshot.entries) {
        // Every transaction that writes a snapshot also writes one of its leg sets.
        if (entry.key.starts_with(kSnapshotPrefix) || !is_record(entry.key)) {
            continue;
        }
        auto known = before.extract(entry.key);
        if (known && known.mapped().mod_revision == entry.mod_revision &&
            known.mapped().written == base.written(entry)) {
            reported_.insert(reported_.end(), std::move(known));
        } else {
            reported_[entry.key] = reported_by(entry, base.written(entry));
            has_changed = true;
        }
    }
    if (!has_changed && before.empty()) {
        return false;
    }
    guard_.cluster_uuid.clear();
    guard_.epochs.clear();
    guard_.written.clear();
    for (const auto& [key, reported] : reported_) {
        guard_.cluster_uuid += reported.cluster_uuid;
        guard_.epochs.insert(reported.epochs.begin(), reported.epochs.end());
        guard_.written.emplace_hint(guard_.written.end(), key, reported.written);
    }
    // This key reveals missing records. Migrations and restores do not copy it.
    guard_.written.try_emplace(kAllocationKey, base.base());
    return true;
}

RollbackGuard rollback_guard_of(const Snapshot& snapshot) {
    Testimony testimony;
    testimony.hear(snapshot);
    return testimony.guard();
}

Status check_rollback_guard(const RollbackGuard& seen, const RollbackGuard& now) {
    if (seen.cluster_uuid.empty()) {
        return {};
    }
    if (now.cluster_uuid.empty()) {
        return fail(
            Code::precondition,
            fmt::format(
                "this store has no cluster yet, but this node belongs to cluster {}: configure the "
                "correct store, or restore its backup with 'dnvmectl cluster restore'",
                seen.cluster_uuid));
    }
    if (seen.cluster_uuid != now.cluster_uuid) {
        return fail(Code::precondition,
                    fmt::format("this is the store of cluster {}, but this node belongs to cluster "
                                "{}: configure the correct store",
                                now.cluster_uuid, seen.cluster_uuid));
    }
    if (now.revision < seen.revision) {
        return fail(Code::precondition,
                    fmt::format("the store is at revision {}, but this node has seen {}: it was "
                                "restored from an older backup: {}",
                                now.revision, seen.revision, kAdvice));
    }
    return check_no_lower(seen.epochs, now.epochs, "has epoch").and_then([&] {
        return check_no_lower(seen.written, now.written, "has revision");
    });
}

}  // namespace dnvme::store
