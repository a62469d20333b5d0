// SPDX-License-Identifier: Apache-2.0
#include "store/restore.h"

#include <algorithm>

#include <fmt/format.h>

#include "model/controllers.h"
#include "model/find_uuid.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "store/codec.h"
#include "store/notes.h"
#include "store/records.h"
#include "store/restore_checks.h"

namespace dnvme::store {

namespace {

/// Where the backup goes to.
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

/// The newest revision of the backup's cluster that this node knows of; 0: of none.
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

/// Nothing can have happened since that this node does not know.
bool is_newest(const Known& known, const Backup& backup) {
    const std::int64_t newest = newest_known(known, backup);
    return newest != 0 && revision_of(backup) >= newest;
}

/// What is there stays, and would be believed from then on.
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
    return {};
}

/// Of a kernel that has had a volume's members on other nodes since the backup, for all we know:
/// unless it has them still, they are fenced off before they are used.
constexpr const char* kUnknownBoot = "unknown";

/// Raises the epochs above all that were ever used, and leaves no leg unformatted.
v1::Volume made_safe(v1::Volume volume, const RollbackGuard& seen) {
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
    }
    if (volume.has_owner_change()) {
        volume.mutable_owner_change()->clear_trusts_parity();  // it may have served since
    }
    if (!volume.node().empty()) {
        model::record_boot(volume, kUnknownBoot);
    }
    return volume;
}

std::vector<Entry> safe_records(const Known& known, const Backup& backup) {
    std::vector<Entry> records = backup.records;
    if (is_newest(known, backup)) {
        return records;
    }
    for (Entry& entry : records) {
        const auto record = decode(entry);
        if (record && record->has_volume()) {
            entry.value = encode(made_safe(record->volume(), known.seen));
        }
    }
    return records;
}

/// "volume v1" for "/dnvme/volumes/v1".
std::string words_of(const std::string& key) {
    if (key == kClusterKey) {
        return "the cluster's record";
    }
    const std::string rest = key.substr(std::string_view(kRoot).size());
    const auto slash = rest.find('/');
    return fmt::format("{} {}", rest.substr(0, slash - 1), rest.substr(slash + 1));
}

std::string sentence(const char* verb, const Entry& record) {
    const auto decoded = decode(record);
    const bool is_volume = decoded && decoded->has_volume();
    return fmt::format("{} {}{}", verb, words_of(record.key),
                       is_volume ? fmt::format(", epoch {}", decoded->volume().epoch()) : "");
}

void add(const Entry& record, Restoration& restoration) {
    restoration.steps.push_back({.write = {.key = record.key, .value = record.value}});
    restoration.actions.push_back(sentence("add", record));
    ++restoration.added;
}

void keep(const Entry& record, Restoration& restoration) {
    restoration.actions.push_back(fmt::format("keep {}", words_of(record.key)));
    ++restoration.kept;
}

void write_base(const Known& known, const Backup& backup, Restoration& restoration) {
    const std::int64_t base = std::max(revision_of(backup), newest_known(known, backup));
    const Step step{.write = {.key = kRevisionBaseKey, .value = std::to_string(base)},
                    .mod_revision = revision_in(known.now, kRevisionBaseKey)};
    restoration.steps.insert(restoration.steps.end() - 1, step);
}

/// What a restore that was interrupted has written already must be the same.
Result<Restoration> fill(const Known& known, const Backup& backup,
                         const std::vector<Entry>& records) {
    Restoration restoration;
    for (const Entry& record : records) {
        const Entry* there = find_entry(known.now, record.key);
        if (there != nullptr && there->value == record.value) {
            keep(record, restoration);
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
        add(record, restoration);
    }
    write_base(known, backup, restoration);
    return restoration;
}

/// Where there is more than one transaction, the record that a daemon made for want of another goes
/// first, so that what is interrupted is no cluster yet.
Result<Restoration> replace(Known known, const Backup& backup, const std::vector<Entry>& records,
                            Limits limits) {
    const Entry self = *find_entry(known.now, kClusterKey);
    std::erase_if(known.now.entries, [](const Entry& e) { return e.key == kClusterKey; });
    auto restoration = fill(known, backup, records);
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

Result<Restoration> merge(const Known& known, const std::vector<Entry>& records) {
    const auto loaded = decode_all(known.now);
    if (!loaded) {
        return pass(loaded.error());
    }
    Restoration restoration;
    model::Cluster cluster = loaded->cluster;
    for (const Entry& record : records) {
        const auto decoded = decode(record);
        if (!decoded) {
            return pass(decoded.error());
        }
        if (is_there(cluster, *decoded)) {
            keep(record, restoration);
            continue;
        }
        // How many frontends a volume has that is there, the store knows better.
        if (const v1::Volume* whole =
                model::find_uuid(loaded->cluster.volumes, decoded->volume().frontend_of())) {
            restoration.actions.push_back(
                fmt::format("skip {}: add a controller with 'dnvmectl volume set {} --controllers'",
                            words_of(record.key), whole->name()));
            continue;
        }
        if (auto fits = check_fits(cluster, *decoded); !fits) {
            return pass(fits.error(), fmt::format("add {}", words_of(record.key)));
        }
        put(cluster, *decoded);
        add(record, restoration);
    }
    if (restoration.added != 0) {
        // Ensures that its resources have not been allocated in the meantime.
        restoration.steps.insert(restoration.steps.begin(),
                                 {.write = {.key = kAllocationKey, .value = ""},
                                  .mod_revision = loaded->allocation_revision});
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
    if (auto newest = check_not_put_back(known, place); !newest) {
        return pass(newest.error());
    }
    if (auto wanted = check_force(known, backup, place, options.force); !wanted) {
        return pass(wanted.error());
    }
    const std::vector<Entry> records = safe_records(known, backup);
    switch (place) {
        case Place::empty:
            return fill(known, backup, records);
        case Place::fresh:
            return replace(known, backup, records, options.limits);
        case Place::live:
            return merge(known, records);
    }
    return fail(Code::internal, "unknown kind of record");
}

}  // namespace dnvme::store
