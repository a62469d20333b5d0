// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>

#include "base/result.h"
#include "model/cluster.h"
#include "store/statuses.h"
#include "store/store.h"

/// Loads and writes records. They are protobuf messages under the keys "/dnvme/<kind>s/<id>" and
/// "/dnvme/cluster". Volumes are joined with their leg sets when they are loaded, and split when
/// they are written (model/leg_sets.h).
namespace dnvme::store {

/// The highest schema version that this build reads and writes. See v1::Record.
inline constexpr std::uint32_t kSchemaVersion = 1;

/// All records, their revisions for compare-and-swap, and the node statuses.
struct Loaded {
    std::int64_t revision = 0;  ///< store revision
    model::Cluster cluster;
    std::map<std::string, std::int64_t> revisions;  ///< record key -> mod_revision
    std::int64_t allocation_revision = 0;           ///< mod_revision of kAllocationKey (notes.h)
    Statuses statuses;
};

/// Reads all records, and creates the cluster record in a new store. @p revision is as for
/// Store::list_at_least(). Errors: precondition (a record is damaged, has a newer schema or does
/// not match its key; names the key).
Result<Loaded> load(Store& store, std::int64_t revision = kNewest);

/// Like load(), but decodes a given listing of all records and creates nothing. Pure.
Result<Loaded> decode_all(const Snapshot& snapshot);
/// Returns the keys of the records that were written or deleted between two loads. Pure.
std::set<std::string> written_between(const Loaded& before, const Loaded& now);
/// Returns the names of the nodes whose daemons are not running. Pure.
std::set<std::string> offline_nodes(const model::Cluster& cluster, const Statuses& statuses);
/// Inserts a node, disk, host, head or cluster record into @p cluster, and ignores others. Pure.
void put(model::Cluster& cluster, v1::Record record);

std::string key_of(const v1::Node& node);
std::string key_of(const v1::Disk& disk);
/// The key of the volume's leg set, which every change of the volume writes.
std::string key_of(const v1::Volume& volume);
std::string key_of(const v1::Snapshot& snapshot);
std::string key_of(const v1::Host& host);
std::string key_of(const v1::Head& head);

/// An atomic compare-and-swap of records against the revisions in a Loaded. A change that allocates
/// or removes disk space, a TCP port or a host also conflicts with any other such change since
/// then.
class Change {
  public:
    explicit Change(const Loaded& loaded) : loaded_(loaded) {}
    Change& put(const v1::Node& node);
    Change& put(const v1::Disk& disk);
    /// If several volumes of one leg set are put, the last one that has changed the leg set decides
    /// about it.
    Change& put(const v1::Volume& volume);
    /// The caller must also put a volume of each leg set if the snapshot is new.
    Change& put(const v1::Snapshot& snapshot);
    Change& put(const v1::Host& host);
    Change& put(const v1::Head& head);
    /// For all records except volumes.
    Change& erase(const std::string& key);
    /// Erasing a base volume also erases its leg set.
    Change& erase(const v1::Volume& volume);
    /// Adds a condition on a key that is not a record.
    Change& require(Compare condition);
    /// Writes or deletes a note (notes.h), without a condition.
    Change& put_note(Write note) {
        writes_.push_back(std::move(note));
        return *this;
    }
    /// Errors: as Store::transact().
    Status commit(Store& store);
    /// The store revision that commit() produced.
    [[nodiscard]] std::int64_t revision() const { return revision_; }

  private:
    void write(const std::string& key, std::optional<std::string> value);

    void write_volume_records();

    const Loaded& loaded_;
    std::map<std::string, std::optional<v1::Volume>> volumes_;  ///< by uuid; nullopt: erased
    std::set<std::string> volume_records_;                      ///< uuids of their records
    std::vector<Compare> compares_;
    std::vector<Write> writes_;  ///< at most one for each key
    bool changes_allocation_ = false;
    std::int64_t revision_ = 0;
};

}  // namespace dnvme::store
