// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/container/inlined_vector.h>

#include "store/selection.h"
#include "store/usage.h"

namespace dnvme::store {

/// The data structure behind a Catalog. Not thread-safe.
///
/// It is an inverted index from *terms* to records. A *link* is a uuid that ties records together,
/// such as that of a leg set. A *tag* is any other value by which a record is found, such as the
/// name of a node. A selection contains all records that are reachable through links. Terms are
/// hashes: a collision only makes a selection larger.
class RecordIndex {
  public:
    using Term = std::uint64_t;
    /// One key of the store. Immutable.
    struct Item {
        SharedEntry entry;
        std::vector<Term> links{};
        std::vector<Term> tags{};
        std::vector<std::string> uuids{};  ///< of the volumes, the leg set or the snapshot in it
        std::string name{};                ///< of a volume; the uuid of a disk or a host
        std::string nqn{};                 ///< of a host
        std::int64_t created_unix_ms = 0;  ///< of a snapshot
        std::vector<Term> anti_affinity{};
        Usage usage{};
        std::shared_ptr<const IndexedStatus> status{};
    };
    using SharedItem = std::shared_ptr<const Item>;
    /// The earlier items of the changed keys. Null: the key is new.
    using Replaced = std::map<std::string, SharedItem>;

    Replaced apply(const Delta& delta);

    [[nodiscard]] std::int64_t revision() const { return revision_; }
    /// Whether the store has never had a cluster. Daemons may have registered nevertheless.
    [[nodiscard]] bool is_new() const;
    /// Errors: precondition (a record is damaged, or the cluster record is missing).
    [[nodiscard]] Status check() const;

    [[nodiscard]] Selection select(const Scope& scope) const;
    /// Returns the states of Catalog::Update for the result of the last apply().
    [[nodiscard]] std::pair<Selection, Selection> select_change(const Replaced& replaced) const;

    /// Whether a status, an offline marker or the leader has changed after @p revision.
    [[nodiscard]] bool has_newer_statuses(std::int64_t revision) const {
        return statuses_revision_ > revision;
    }
    /// Returns the scope of Catalog::load_changes().
    [[nodiscard]] std::optional<Scope> scope_of_changes(const Loaded& known,
                                                        const std::string& node,
                                                        std::set<std::string> uuids) const;

    /// See the methods of Catalog.
    [[nodiscard]] std::vector<std::string> volume_names(
        const std::string& after, std::size_t count,
        const std::function<bool(const v1::VolumeRecord&)>& selects) const;
    [[nodiscard]] std::vector<std::string> snapshot_uuids(
        std::int64_t from_unix_ms, std::size_t count,
        const std::function<bool(const v1::Snapshot&)>& selects) const;

  private:
    using Items = std::set<const Item*>;
    /// A change of a volume, a leg set or a snapshot.
    struct LoggedChange {
        std::int64_t revision = 0;
        std::string key;
        SharedItem old;  ///< null if the key was new
    };

    void replace(const std::string& key, const SharedEntry& entry, Replaced& replaced);
    Item describe(const SharedEntry& entry);
    void describe_volume(const v1::VolumeRecord& record, Item& item) const;
    void insert(SharedItem item);
    SharedItem remove(const std::string& key);
    void refresh_volumes(Replaced& replaced);
    void log_changes(const Replaced& replaced, bool is_complete);

    [[nodiscard]] const Item* find(const std::string& key) const;
    template <class Visit>
    void for_each_under(const std::string& prefix, const Visit& visit) const;
    /// Adds the items that have one of @p terms, and all that are linked to them.
    void collect(std::vector<Term> terms, Items& items) const;
    [[nodiscard]] std::vector<Term> terms_of(const Scope& scope) const;
    [[nodiscard]] std::set<std::string> keys_of_change(const Replaced& replaced) const;

    std::int64_t revision_ = 0;
    std::map<std::string_view, SharedItem> items_;  ///< by key, which the item owns
    absl::flat_hash_map<Term, absl::InlinedVector<const Item*, 2>> postings_;
    std::set<std::pair<std::string_view, const Item*>> volumes_;  ///< by name
    std::set<std::pair<std::int64_t, const Item*>> snapshots_;    ///< by age
    std::map<std::string, v1::Disk> disks_;                       ///< by uuid
    /// The keys of the nodes, disks and hosts, by the tags with which volumes refer to them.
    absl::flat_hash_map<Term, std::string> referred_;
    std::map<std::string, Error> damaged_;  ///< by key
    std::set<std::string> notes_;
    SharedEntry revision_base_;
    TotalUsage usage_;
    /// All changes of records after the revision log_start_, oldest first. A change of a record
    /// that every Scope selects restarts the log.
    std::deque<LoggedChange> log_;
    std::int64_t log_start_ = 0;
    std::int64_t statuses_revision_ = 0;
};

}  // namespace dnvme::store
