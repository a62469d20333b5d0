// SPDX-License-Identifier: Apache-2.0
#include "store/witness.h"

#include <utility>

#include <fmt/format.h>

#include "store/codec.h"
#include "store/notes.h"
#include "store/statuses.h"

namespace dnvme::store {

namespace {

constexpr const char* kAdvice =
    "put back a newer backup; if there is none, the admin guide says how to go on";

/// Of what both have.
template <class Numbers>
Status check_no_lower(const Numbers& seen, const Numbers& now, const char* has) {
    for (const auto& [name, number] : seen) {
        const auto found = now.find(name);
        if (found != now.end() && found->second < number) {
            return fail(Code::precondition,
                        fmt::format("{} {} {} in the store and this node has seen {}: the store "
                                    "was put back from an older backup: {}",
                                    name, has, found->second, number, kAdvice));
        }
    }
    return {};
}

}  // namespace

Testimony::Told Testimony::told_by(const Entry& entry, std::int64_t written) {
    Told told{
        .mod_revision = entry.mod_revision, .written = written, .cluster_uuid = "", .epochs = {}};
    const auto record = decode(entry);
    if (record && record->has_cluster()) {
        told.cluster_uuid = record->cluster().uuid();
    } else if (record && record->has_volume()) {
        told.epochs[record->volume().uuid()] = record->volume().epoch();
        for (const auto& leg : record->volume().legs()) {
            told.epochs[leg.uuid()] = leg.epoch();
        }
    }
    return told;
}

bool Testimony::hear(const Snapshot& snapshot) {
    const RevisionBase base(snapshot);
    witness_.revision = base.base() + snapshot.revision;
    std::map<std::string, Told> before = std::move(told_);
    told_.clear();
    bool has_changed = false;
    for (const Entry& entry : snapshot.entries) {
        if (!is_record(entry.key)) {
            continue;
        }
        auto known = before.extract(entry.key);
        if (known && known.mapped().mod_revision == entry.mod_revision &&
            known.mapped().written == base.written(entry)) {
            told_.insert(told_.end(), std::move(known));
        } else {
            told_[entry.key] = told_by(entry, base.written(entry));
            has_changed = true;
        }
    }
    if (!has_changed && before.empty()) {
        return false;
    }
    witness_.cluster_uuid.clear();
    witness_.epochs.clear();
    witness_.written.clear();
    for (const auto& [key, told] : told_) {
        witness_.cluster_uuid += told.cluster_uuid;
        witness_.epochs.insert(told.epochs.begin(), told.epochs.end());
        witness_.written.emplace_hint(witness_.written.end(), key, told.written);
    }
    // It tells of records that are missing. No move and no restore takes it along.
    witness_.written.try_emplace(kPlacesKey, base.base());
    return true;
}

Witness witness_of(const Snapshot& snapshot) {
    Testimony testimony;
    testimony.hear(snapshot);
    return testimony.witness();
}

Status check_witness(const Witness& seen, const Witness& now) {
    if (seen.cluster_uuid.empty()) {
        return {};
    }
    if (now.cluster_uuid.empty()) {
        return fail(Code::precondition,
                    fmt::format("this is the store of nobody yet, and this node belongs to cluster "
                                "{}: name the right store, or put back its backup with 'dnvmectl "
                                "cluster restore'",
                                seen.cluster_uuid));
    }
    if (seen.cluster_uuid != now.cluster_uuid) {
        return fail(Code::precondition,
                    fmt::format("this is the store of cluster {}, and this node belongs to cluster "
                                "{}: name the right store",
                                now.cluster_uuid, seen.cluster_uuid));
    }
    if (now.revision < seen.revision) {
        return fail(Code::precondition,
                    fmt::format("the store is at revision {} and this node has seen {}: it was put "
                                "back from an older backup: {}",
                                now.revision, seen.revision, kAdvice));
    }
    return check_no_lower(seen.epochs, now.epochs, "has epoch").and_then([&] {
        return check_no_lower(seen.written, now.written, "is of revision");
    });
}

}  // namespace dnvme::store
