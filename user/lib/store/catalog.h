// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "store/forwarding.h"
#include "store/records.h"

namespace dnvme::store {

class RecordIndex;

/// The records and statuses of a store, indexed so that a Scope is loaded without examining the
/// volumes outside it. Each update processes only the changed keys. Thread-safe.
class Catalog {
  public:
    /// The effect of one update. Both states have the changed records with their related volumes,
    /// nodes, disks and hosts, and nothing else. Volumes whose reported health has changed count as
    /// changed.
    struct Update {
        Loaded before;
        Loaded after;
        bool is_first = false;  ///< there was no earlier state; only the cluster record is loaded
    };
    /// Runs in the updating thread, in order, and must not use the catalog.
    using Listener = std::function<void(const Update&)>;

    Catalog();
    ~Catalog();

    /// Call this before the first update.
    void listen(Listener listener);

    /// Applies the changes of @p store, up to at least @p revision, and returns the revision.
    /// Creates the cluster record in a new store. Errors: those of load().
    Result<std::int64_t> update(Store& store, std::int64_t revision);

    /// These use the state of the last update. Errors: those of load().
    [[nodiscard]] Result<Loaded> load(const Scope& scope) const;
    /// Loads the volumes and snapshots that have changed since @p known was loaded, if @p known has
    /// them or @p node takes part in them, and those of @p uuids. Scope::names of the result has
    /// the uuids of all of them and of their related records, including deleted ones. Returns
    /// nullopt if another kind of record has changed, or if @p known is too old.
    [[nodiscard]] Result<std::optional<Loaded>> load_changes(const Loaded& known,
                                                             const std::string& node,
                                                             std::set<std::string> uuids) const;
    /// Merges the result of load_changes() and the present statuses into @p known. Returns false,
    /// and changes nothing, if the caller must use load() instead.
    [[nodiscard]] bool refresh(Loaded& known, const std::string& node) const;
    /// Returns the encoded records in @p scope, with what total_revision() needs.
    [[nodiscard]] Result<Snapshot> list(const Scope& scope) const;
    /// Returns the names of up to @p count volumes that satisfy @p selects, in order, beginning
    /// after the name @p after.
    [[nodiscard]] std::vector<std::string> volume_names(
        const std::string& after, std::size_t count,
        const std::function<bool(const v1::VolumeRecord&)>& selects) const;
    /// Returns the uuids of the snapshots that satisfy @p selects, oldest first: those of the time
    /// @p from_unix_ms, the next @p count, and those of the same time as the last.
    [[nodiscard]] std::vector<std::string> snapshot_uuids(
        std::int64_t from_unix_ms, std::size_t count,
        const std::function<bool(const v1::Snapshot&)>& selects) const;

  private:
    Status read_changes(Store& store, std::int64_t revision);

    mutable Mutex mutex_;
    const std::unique_ptr<RecordIndex> index_ DNVME_GUARDED_BY(mutex_);
    std::uint64_t position_ DNVME_GUARDED_BY(mutex_) = 0;
    Listener listener_ DNVME_GUARDED_BY(mutex_);
    bool has_reported_ DNVME_GUARDED_BY(mutex_) = false;
};

/// Applies @p changes, from Catalog::load_changes(), to @p known. Its statuses then report only on
/// the changed volumes. Returns the state of the changed records before. Pure.
Loaded merge_changes(Loaded& known, Loaded changes);

/// Gives a store a Catalog, which load() then uses. The store must outlive this object.
class CatalogStore : public ForwardingStore {
  public:
    using ForwardingStore::ForwardingStore;
    Catalog* catalog() override { return &catalog_; }

  private:
    Catalog catalog_;
};

}  // namespace dnvme::store
