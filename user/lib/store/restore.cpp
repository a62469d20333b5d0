// SPDX-License-Identifier: Apache-2.0
#include "store/restore.h"

#include <algorithm>
#include <cstring>
#include <set>

#include <fmt/format.h>
#include <google/protobuf/util/message_differencer.h>

#include "model/controllers.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/replicas.h"
#include "model/sparse.h"
#include "store/codec.h"
#include "store/notes.h"
#include "store/records.h"
#include "store/restore_checks.h"

namespace dnvme::store {

namespace {

/// The state of the store that receives the backup.
enum class Place {
    empty,  ///< no records, or those that an interrupted restore has left
    fresh,  ///< nothing but the cluster's record that a daemon makes when it starts
    live,   ///< records of a cluster
};

Place place_of(const Snapshot& now) {
    const auto records = records_of(now);
    if (!records) {
        return Place::empty;
    }
    return records->size() == 1 ? Place::fresh : Place::live;
}

std::int64_t revision_of(const Backup& backup) {
    return static_cast<std::int64_t>(backup.header.revision());
}

/// The newest revision of the backup's cluster that this node has seen; 0 if there is none.
std::int64_t newest_known(const Known& known, const Backup& backup) {
    const std::string& uuid = backup.header.cluster_uuid();
    std::int64_t newest = 0;
    if (known.seen.cluster_uuid == uuid) {
        newest = known.seen.revision;
    }
    if (rollback_guard_of(known.now).cluster_uuid == uuid) {
        newest = std::max(newest, total_revision(known.now));
    }
    return newest;
}

/// Whether the backup is at least as new as every revision that this node has seen.
bool is_newest(const Known& known, const Backup& backup) {
    const std::int64_t newest = newest_known(known, backup);
    return newest != 0 && revision_of(backup) >= newest;
}

/// Rejects a store that was rolled back. Its outdated records would stay, and be trusted
/// afterwards.
Status check_not_put_back(const Known& known, Place place) {
    const RollbackGuard now = rollback_guard_of(known.now);
    if (place != Place::live || now.cluster_uuid != known.seen.cluster_uuid ||
        check_rollback_guard(known.seen, now)) {
        return {};
    }
    return fail(Code::precondition,
                "the store has records that are older than this node has seen, and a restore does "
                "not change existing records: restore into an empty store");
}

Status check_force(const Known& known, const Backup& backup, Place place, bool force) {
    if (force) {
        return {};
    }
    if (place == Place::live) {
        return fail(Code::precondition,
                    "the store already has records: --force adds the missing records, and does not "
                    "change existing ones");
    }
    if (revision_of(backup) < newest_known(known, backup)) {
        return fail(Code::precondition,
                    fmt::format("the backup has revision {}, but this node has seen {}: use a "
                                "newer backup, or --force to accept this one, which may lack "
                                "volumes and list stale members as in sync",
                                revision_of(backup), newest_known(known, backup)));
    }
    if (revision_of(backup) < known.on_disks) {
        return fail(Code::precondition,
                    "the disks have newer records than the backup: use 'dnvmectl cluster recover', "
                    "or --force to overwrite them");
    }
    return {};
}

/// A boot id that matches no kernel. Any boot may have written to remote members since the backup,
/// so they are fenced before use unless the volume's devices still exist.
constexpr const char* kUnknownBoot = "unknown";

/// More snapshots and clones than a leg set gets between two backups.
constexpr std::uint32_t kUnknownThinIds = 1U << 16U;

/// Raises the epochs and thin ids above all that were ever used, and leaves no leg unformatted.
v1::LegSet made_safe(const v1::LegSet& leg_set, const RollbackGuard& seen, bool has_origin) {
    v1::VolumeRecord::Device base;
    base.set_uuid(leg_set.uuid());
    base.set_leg_set(leg_set.uuid());
    v1::Volume volume = model::join({}, base, leg_set);
    const auto above = [&](const std::string& uuid, std::uint64_t epoch) {
        const auto reported = seen.epochs.find(uuid);
        return model::next_epoch(std::max(
            epoch, reported == seen.epochs.end() ? seen.forgotten_epoch : reported->second));
    };
    volume.set_epoch(above(volume.uuid(), volume.epoch()));
    for (v1::Leg& leg : *volume.mutable_legs()) {
        leg.set_epoch(above(leg.uuid(), leg.epoch()));
        leg.set_formatted(true);
        model::forget_bitmaps(leg);  // other members may have been in-sync since
        if (!has_origin) {
            model::distrust_balloon(volume, leg);
        }
    }
    volume.set_last_thin_id(volume.last_thin_id() + kUnknownThinIds);
    if (volume.has_owner_change()) {
        volume.mutable_owner_change()->clear_trusts_parity();  // it may have served since
    }
    if (!volume.node().empty()) {
        model::record_boot(volume, kUnknownBoot);
    }
    v1::LegSet safe = model::split_leg_set(volume);
    *safe.mutable_ports() = leg_set.ports();
    return safe;
}

/// A flatten must not resume, because members of its new legs may have become stale since. Returns
/// whether @p volume has changed.
bool end_attempts(v1::VolumeRecord& volume) {
    bool has_changed = false;
    for (v1::VolumeRecord::Device& device : *volume.mutable_devices()) {
        if (device.flatten().has_attempt()) {
            device.mutable_flatten()->clear_attempt();
            has_changed = true;
        }
    }
    return has_changed;
}

std::vector<Entry> safe_records(const Known& known, const Backup& backup, bool is_from_disks) {
    std::vector<Entry> records = backup.records;
    if (!is_from_disks && is_newest(known, backup)) {
        return records;
    }
    std::set<std::string> with_origin;  // leg sets
    for (const Entry& entry : records) {
        if (const auto record = decode(entry); record && record->volume().has_origin()) {
            for (const auto& device : record->volume().devices()) {
                with_origin.insert(device.leg_set());
            }
        }
    }
    for (Entry& entry : records) {
        auto record = decode(entry);
        if (record && record->has_leg_set()) {
            *record->mutable_leg_set() = made_safe(record->leg_set(), known.seen,
                                                   with_origin.contains(record->leg_set().uuid()));
            entry.value = record->SerializeAsString();
        } else if (record && record->has_volume() && end_attempts(*record->mutable_volume())) {
            entry.value = record->SerializeAsString();
        }
    }
    return records;
}

/// The records of a backup, and the cluster that they describe.
struct Contents {
    std::vector<Entry> records;
    model::Cluster cluster;

    /// Describes a key for the user, such as "volume v1".
    [[nodiscard]] std::string words_of(const std::string& key) const {
        if (key == kClusterKey) {
            return "the cluster's record";
        }
        const std::string rest = key.substr(std::string_view(kRoot).size());
        const auto slash = rest.find('/');
        std::string name = rest.substr(slash + 1);
        if (const v1::Volume* volume = volume_at(key)) {
            name = volume->name();
        } else if (key.starts_with(kSnapshotPrefix)) {
            name = model::find_uuid(cluster.snapshots, name)->name();
        }
        return fmt::format("{} {}", rest.substr(0, slash - 1), name);
    }

    [[nodiscard]] const v1::Volume* volume_at(const std::string& key) const {
        return key.starts_with(kVolumePrefix)
                   ? model::find_uuid(cluster.volumes, key.substr(std::strlen(kVolumePrefix)))
                   : nullptr;
    }

    /// Leg sets are not reported: to the user they are a part of their volumes.
    void add(const Entry& record, Restoration& restoration, std::int64_t revision = 0) const {
        restoration.steps.push_back(
            {.write = {.key = record.key, .value = record.value}, .mod_revision = revision});
        if (record.key.starts_with(kLegSetPrefix)) {
            return;
        }
        const v1::Volume* volume = volume_at(record.key);
        restoration.actions.push_back(
            fmt::format("add {}{}", words_of(record.key),
                        volume == nullptr ? "" : fmt::format(", epoch {}", volume->epoch())));
        ++restoration.added;
    }

    void keep(const Entry& record, Restoration& restoration) const {
        if (!record.key.starts_with(kLegSetPrefix)) {
            restoration.actions.push_back(fmt::format("keep {}", words_of(record.key)));
            ++restoration.kept;
        }
    }
};

void write_base(const Known& known, const Backup& backup, Restoration& restoration) {
    const std::int64_t base =
        std::max({revision_of(backup), newest_known(known, backup), known.on_disks});
    const Step step{.write = {.key = kRevisionBaseKey, .value = std::to_string(base)},
                    .mod_revision = revision_in(known.now, kRevisionBaseKey)};
    restoration.steps.insert(restoration.steps.end() - 1, step);
}

/// Equal records can differ in their bytes, because maps are serialized in any order.
bool is_same_record(const Entry& one, const Entry& other) {
    const auto first = decode(one);
    const auto second = decode(other);
    return one.value == other.value ||
           (first && second && google::protobuf::util::MessageDifferencer::Equals(*first, *second));
}

/// The records that an interrupted restore has written must be those of this backup.
Result<Restoration> fill(const Known& known, const Backup& backup, const Contents& contents) {
    Restoration restoration;
    for (const Entry& record : contents.records) {
        const Entry* there = find_entry(known.now, record.key);
        if (there != nullptr && is_same_record(*there, record)) {
            contents.keep(record, restoration);
            continue;
        }
        if (there != nullptr) {
            return fail(
                Code::precondition,
                fmt::format(
                    "store key '{}' exists and differs from the backup: repeat the interrupted "
                    "restore with the same file, or start again with an empty store",
                    record.key));
        }
        contents.add(record, restoration);
    }
    write_base(known, backup, restoration);
    return restoration;
}

/// If the restore needs several transactions, the cluster record that the daemon created at startup
/// is deleted first. An interrupted restore then leaves no valid cluster.
Result<Restoration> replace(Known known, const Backup& backup, const Contents& contents,
                            Limits limits) {
    const Entry self = *find_entry(known.now, kClusterKey);
    std::erase_if(known.now.entries, [](const Entry& e) { return e.key == kClusterKey; });
    auto restoration = fill(known, backup, contents);
    if (!restoration) {
        return restoration;
    }
    if (fit_together(restoration->steps, limits)) {
        restoration->steps.back().mod_revision = self.mod_revision;
        return restoration;
    }
    restoration->steps.insert(
        restoration->steps.begin(),
        {.write = {.key = kClusterKey, .value = std::nullopt}, .mod_revision = self.mod_revision});
    return restoration;
}

/// The uuids of the leg sets in which a volume or a snapshot has devices.
std::vector<std::string> leg_sets_in(const v1::Record& record) {
    std::vector<std::string> uuids;
    for (const v1::VolumeRecord::Device& device : record.volume().devices()) {
        uuids.push_back(device.leg_set());
    }
    for (const v1::Snapshot::Part& part : record.snapshot().parts()) {
        uuids.push_back(part.leg_set());
    }
    return uuids;
}

/// Adds a volume to @p cluster if it fits. The caller adds the record itself.
Status merge_volume(const Known& known, const Contents& contents, const v1::VolumeRecord& record,
                    model::Cluster& cluster, Restoration& restoration) {
    for (const auto& [name, volume] : contents.cluster.volumes) {
        if (model::record_uuid(volume) != record.uuid()) {
            continue;
        }
        if (auto fits = check_fits(cluster, volume); !fits) {
            return fits;
        }
        cluster.volumes[name] = volume;
        // An interrupted restore may have written the leg set already.
        const auto leg_set =
            std::ranges::find(contents.records, store::key_of(volume), &Entry::key);
        if (model::is_base(volume) && leg_set != contents.records.end()) {
            contents.add(*leg_set, restoration, revision_in(known.now, leg_set->key));
        }
    }
    return {};
}

/// Once a base volume exists, its missing snapshots and clones count as deleted. They are therefore
/// written before it, so that an interrupted restore can be repeated.
std::vector<Entry> dependents_first(std::vector<Entry> records) {
    std::stable_partition(records.begin(), records.end(), [](const Entry& entry) {
        const v1::Record record = decode(entry).value();
        const auto is_clone = [](const auto& device) { return device.leg_set() != device.uuid(); };
        return record.has_volume() ? std::ranges::any_of(record.volume().devices(), is_clone)
                                   : !record.has_cluster();
    });
    return records;
}

Result<Restoration> merge(const Known& known, const Contents& contents) {
    const auto loaded = decode_all(known.now);
    if (!loaded) {
        return pass(loaded.error());
    }
    Restoration restoration;
    model::Cluster cluster = loaded->cluster;
    const auto is_live = [&](const std::string& leg_set) {
        return model::find_uuid(loaded->cluster.volumes, leg_set) != nullptr;
    };
    for (const Entry& record : dependents_first(contents.records)) {
        const v1::Record decoded = decode(record).value();
        const std::string words = contents.words_of(record.key);
        if (decoded.has_leg_set()) {
            continue;
        }
        const bool is_keyed_by_uuid = decoded.has_volume() || decoded.has_snapshot();
        if (is_keyed_by_uuid ? loaded->revisions.contains(record.key)
                             : is_there(cluster, decoded)) {
            contents.keep(record, restoration);
            continue;
        }
        if (std::ranges::any_of(leg_sets_in(decoded), is_live)) {
            restoration.actions.push_back(
                fmt::format("skip {}: it was deleted from its pools after the backup", words));
            continue;
        }
        // A restored replica would wrongly count as in-sync.
        if (decoded.volume().has_replica() &&
            model::find_replica_of(loaded->cluster, decoded.volume().replica().volume_uuid()) !=
                nullptr) {
            restoration.actions.push_back(
                fmt::format("skip {}: its volume has dropped it after the backup", words));
            continue;
        }
        const Status fits = decoded.has_volume() ? merge_volume(known, contents, decoded.volume(),
                                                                cluster, restoration)
                            : decoded.has_snapshot() ? Status()
                                                     : check_fits(cluster, decoded);
        if (!fits) {
            return pass(fits.error(), "add " + words);
        }
        put(cluster, decoded);
        contents.add(record, restoration);
    }
    if (restoration.added != 0) {
        // Ensures that its resources have not been allocated in the meantime.
        const auto lock_step = [&](const char* key) {
            return Step{.write = {.key = key, .value = ""},
                        .mod_revision = revision_in(known.now, key)};
        };
        restoration.steps.insert(restoration.steps.begin(),
                                 {lock_step(kAllocationKey), lock_step(kGlobalLockKey)});
    }
    return restoration;
}

}  // namespace

Result<Restoration> plan_restore(const Known& known, const Backup& backup,
                                 const RestoreOptions& options) {
    const Place place = place_of(known.now);
    if (auto same = check_cluster(known, backup, place == Place::live); !same) {
        return pass(same.error());
    }
    if (options.is_from_disks && place == Place::live) {
        return fail(Code::precondition,
                    "the store already has records: a recovery needs an empty store");
    }
    if (auto newest = check_not_put_back(known, place); !newest) {
        return pass(newest.error());
    }
    if (auto wanted = check_force(known, backup, place, options.force || options.is_from_disks);
        !wanted) {
        return pass(wanted.error());
    }
    Snapshot safe;
    safe.entries = safe_records(known, backup, options.is_from_disks);
    auto described = decode_all(safe);
    if (!described) {
        return pass(described.error());
    }
    const Contents contents{.records = std::move(safe.entries),
                            .cluster = std::move(described->cluster)};
    switch (place) {
        case Place::empty:
            return fill(known, backup, contents);
        case Place::fresh:
            return replace(known, backup, contents, options.limits);
        case Place::live:
            return merge(known, contents);
    }
    return fail(Code::internal, "unknown kind of record");
}

}  // namespace dnvme::store
