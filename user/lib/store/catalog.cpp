// SPDX-License-Identifier: Apache-2.0
#include "store/catalog.h"

#include <algorithm>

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

Result<Loaded> load(Store& store, const Scope& scope, std::int64_t revision) {
    std::optional<Catalog> temporary;
    Catalog& catalog = store.catalog() != nullptr ? *store.catalog() : temporary.emplace();
    return catalog.update(store, revision).and_then([&](std::int64_t /*revision*/) {
        return catalog.load(scope);
    });
}

}  // namespace dnvme::store
