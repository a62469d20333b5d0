// SPDX-License-Identifier: Apache-2.0
#include "store/catalog.h"

#include <algorithm>

#include <absl/container/flat_hash_set.h>

#include "base/uuid.h"
#include "store/codec.h"
#include "store/record_index.h"

namespace dnvme::store {

namespace {

/// If two daemons do this at once, the loser reads the record of the winner.
Status create_cluster(Store& store) {
    v1::Cluster cluster;
    cluster.set_uuid(make_uuid());
    const auto written = store.transact({{.key = kClusterKey, .mod_revision = 0}},
                                        {{.key = kClusterKey, .value = encode(cluster)}});
    if (!written && written.error().code() != Code::conflict) {
        return pass(written.error(), "create the cluster record");
    }
    return {};
}

/// Moves the records of @p all that have one of @p uuids to @p old, and then all others to @p now.
template <class Records>
void merge_records(Records& all, const std::set<std::string>& uuids, Records& old, Records& now) {
    const absl::flat_hash_set<std::string_view> changed(uuids.begin(), uuids.end());
    old.clear();
    for (auto next = all.begin(); !changed.empty() && next != all.end();) {
        if (const auto one = next++; changed.contains(one->second.uuid())) {
            old.insert(all.extract(one));
        }
    }
    // Only a damaged store has a name twice. No record may get lost even then.
    for (all.merge(now); !now.empty(); all.merge(now)) {
        auto twice = now.extract(now.begin());
        twice.mapped().set_name(twice.key() += "~" + twice.mapped().uuid());
        now.insert(std::move(twice));
    }
    now = std::move(all);
}

/// Like merge_records(), for a map by the keys of the store.
template <class ByKey>
void merge_keys(ByKey& all, const std::set<std::string>& uuids, ByKey& old, ByKey& now) {
    for (const std::string& uuid : uuids) {
        for (const char* prefix : {kVolumePrefix, kLegSetPrefix, kSnapshotPrefix}) {
            old.erase(prefix + uuid);
            old.insert(all.extract(prefix + uuid));
        }
    }
    all.merge(now);
    now = std::move(all);
}

}  // namespace

Catalog::Catalog() : index_(std::make_unique<RecordIndex>()) {}

Catalog::~Catalog() = default;

void Catalog::listen(Listener listener) {
    MutexLock lock(mutex_);
    listener_ = std::move(listener);
}

Status Catalog::read_changes(Store& store, std::int64_t revision) {
    std::uint64_t position = 0;
    {
        MutexLock lock(mutex_);
        position = position_;
    }
    const auto delta = store.changes_after(position, revision);
    if (!delta) {
        return pass(delta.error());
    }
    MutexLock lock(mutex_);
    if (delta->position < position_) {
        return {};  // another thread has applied a later state
    }
    position_ = delta->position;
    const RecordIndex::Replaced replaced = index_->apply(*delta);
    if (!listener_ || replaced.empty() || !index_->check()) {
        return {};
    }
    const bool is_first = !std::exchange(has_reported_, true);
    auto [before, after] = index_->select_change(is_first ? RecordIndex::Replaced() : replaced);
    auto earlier = decode(before);
    auto later = decode(after);
    if (earlier && later) {
        listener_(
            {.before = std::move(*earlier), .after = std::move(*later), .is_first = is_first});
    }
    return {};
}

Result<std::int64_t> Catalog::update(Store& store, std::int64_t revision) {
    const auto is_new = [this] {
        MutexLock lock(mutex_);
        return index_->is_new();
    };
    Status read = read_changes(store, revision);
    if (read && is_new()) {
        read = create_cluster(store).and_then([&] { return read_changes(store, kNewest); });
    }
    if (!read) {
        return pass(read.error());
    }
    MutexLock lock(mutex_);
    return index_->check().map([revision = index_->revision()] { return revision; });
}

Result<Snapshot> Catalog::list(const Scope& scope) const {
    Selection selection;
    {
        MutexLock lock(mutex_);
        if (auto valid = index_->check(); !valid) {
            return pass(valid.error());
        }
        selection = index_->select(scope);
    }
    Snapshot snapshot{.revision = selection.revision, .entries = {}};
    for (const SharedEntry& entry : selection.entries) {
        snapshot.entries.push_back(*entry);
    }
    std::ranges::sort(snapshot.entries, {}, &Entry::key);
    return snapshot;
}

/// Decoding takes most of the time, and needs no lock.
Result<Loaded> Catalog::load(const Scope& scope) const {
    Selection selection;
    {
        MutexLock lock(mutex_);
        if (auto valid = index_->check(); !valid) {
            return pass(valid.error());
        }
        selection = index_->select(scope);
    }
    auto loaded = decode(selection);
    if (loaded) {
        loaded->scope = scope;
    }
    return loaded;
}

Result<std::optional<Loaded>> Catalog::load_changes(const Loaded& known, const std::string& node,
                                                    std::set<std::string> uuids) const {
    std::optional<Scope> scope;
    Selection selection;
    {
        MutexLock lock(mutex_);
        if (auto valid = index_->check(); !valid) {
            return pass(valid.error());
        }
        scope = index_->scope_of_changes(known, node, std::move(uuids));
        if (!scope) {
            return std::nullopt;
        }
        selection = index_->select(*scope);
    }
    return decode(selection).map([&](Loaded loaded) {
        loaded.scope = *std::move(scope);
        return std::optional(std::move(loaded));
    });
}

bool Catalog::refresh(Loaded& known, const std::string& node) const {
    std::optional<Scope> scope;
    Selection selection;
    bool has_newer_statuses = false;
    {
        MutexLock lock(mutex_);
        scope = index_->check() ? index_->scope_of_changes(known, node, {}) : std::nullopt;
        if (!scope) {
            return false;
        }
        selection = index_->select(*scope);
        has_newer_statuses = index_->has_newer_statuses(known.revision);
    }
    auto changes = decode(selection);
    if (!changes) {
        return false;
    }
    changes->scope = *std::move(scope);
    Statuses statuses = std::move(known.statuses);
    merge_changes(known, *std::move(changes));
    if (has_newer_statuses) {
        fill_statuses(selection, known);
    } else {
        known.statuses = std::move(statuses);
    }
    return true;
}

std::vector<std::string> Catalog::volume_names(
    const std::string& after, std::size_t count,
    const std::function<bool(const v1::VolumeRecord&)>& selects) const {
    MutexLock lock(mutex_);
    return index_->volume_names(after, count, selects);
}

std::vector<std::string> Catalog::snapshot_uuids(
    std::int64_t from_unix_ms, std::size_t count,
    const std::function<bool(const v1::Snapshot&)>& selects) const {
    MutexLock lock(mutex_);
    return index_->snapshot_uuids(from_unix_ms, count, selects);
}

Loaded merge_changes(Loaded& known, Loaded changes) {
    Loaded before = changes;
    before.revision = known.revision;
    const std::set<std::string>& uuids = before.scope.names;
    merge_records(known.cluster.volumes, uuids, before.cluster.volumes, changes.cluster.volumes);
    merge_records(known.cluster.snapshots, uuids, before.cluster.snapshots,
                  changes.cluster.snapshots);
    merge_keys(known.revisions, uuids, before.revisions, changes.revisions);
    merge_keys(known.unknown_fields, uuids, before.unknown_fields, changes.unknown_fields);
    changes.scope = std::move(known.scope);
    known = std::move(changes);
    return before;
}

Result<Loaded> load(Store& store, const Scope& scope, std::int64_t revision) {
    std::optional<Catalog> temporary;
    Catalog& catalog = store.catalog() != nullptr ? *store.catalog() : temporary.emplace();
    return catalog.update(store, revision).and_then([&](std::int64_t /*revision*/) {
        return catalog.load(scope);
    });
}

}  // namespace dnvme::store
