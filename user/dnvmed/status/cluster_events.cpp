// SPDX-License-Identifier: Apache-2.0
#include "status/cluster_events.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "health/node_status.h"
#include "model/controllers.h"
#include "model/feature_level.h"
#include "model/flatten.h"
#include "model/leg_sets.h"
#include "model/migration.h"
#include "model/moves.h"
#include "model/portal_list.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "status/damage_report.h"
#include "status/scrub_report.h"
#include "store/records.h"

namespace dnvme::daemon {

namespace {

using Attached = std::set<std::string>;

/// The reported volume statuses, by node and volume uuid.
using Reported = std::map<std::pair<std::string_view, std::string_view>, const v1::VolumeStatus*>;

Reported reported_by(const store::Statuses& statuses) {
    Reported reported;
    for (const auto& [node, status] : statuses.online) {
        for (const v1::VolumeStatus& volume : status.volumes()) {
            reported[{node, volume.uuid()}] = &volume;
        }
    }
    return reported;
}

const v1::VolumeStatus* find_in(const Reported& reported, const std::string& node,
                                const std::string& uuid) {
    const auto found = reported.find({node, uuid});
    return found == reported.end() ? nullptr : found->second;
}

const char* health_word(v1::Health health) {
    switch (health) {
        case v1::HEALTH_OK:
            return "is ok";
        case v1::HEALTH_DEGRADED:
            return "is degraded";
        case v1::HEALTH_DOWN:
            return "is down";
        default:
            return "is unknown";
    }
}

const char* sync_word(v1::LogicalDisk::Sync sync) {
    switch (sync) {
        case v1::LogicalDisk::IN_SYNC:
            return "in-sync";
        case v1::LogicalDisk::STALE:
            return "stale";
        case v1::LogicalDisk::REBUILDING:
            return "rebuilding";
        default:
            return "unknown";
    }
}

const char* evacuation_word(v1::Evacuation::Kind kind) {
    switch (kind) {
        case v1::Evacuation::MAINTENANCE:
            return "is in maintenance";
        case v1::Evacuation::DRAIN:
            return "is being drained";
        default:
            return "is back in service";
    }
}

/// By disk uuid: the location and any fault of each disk that a node has found.
std::map<std::string, std::string> found_disks(const store::Statuses& statuses) {
    std::map<std::string, std::string> found;
    for (const auto& [node, status] : statuses.online) {
        for (const v1::FoundDisk& disk : status.disks()) {
            if (!disk.path().empty()) {
                found[disk.uuid()] = fmt::format("{} on node {}{}{}", disk.path(), node,
                                                 is_faulty(disk) ? ", but " : "", disk.problem());
            }
        }
    }
    return found;
}

class Comparison {
  public:
    Comparison(const store::Loaded& before, const store::Loaded& now, std::int64_t now_unix_s)
        : before_(before),
          now_(now),
          written_(store::written_between(before, now)),
          topology_(now.cluster),
          now_unix_s_(now_unix_s) {}

    std::vector<v1::ClusterEvent> run() {
        compare_feature_levels();
        compare("node", &model::Cluster::nodes);
        compare("disk", &model::Cluster::disks);
        compare("volume", &model::Cluster::volumes);
        compare_snapshots();
        compare("host", &model::Cluster::hosts);
        compare("head", &model::Cluster::heads);
        compare_registrations();
        compare_disks();
        compare_health();
        return std::move(events_);
    }

  private:
    void add(const char* noun, const std::string& name, std::string what) {
        v1::ClusterEvent& event = events_.emplace_back();
        event.set_time_unix_s(now_unix_s_);
        event.set_noun(noun);
        event.set_name(name);
        event.set_what(std::move(what));
    }

    void compare_feature_levels() {
        const v1::Cluster& old = before_.cluster.self;
        const v1::Cluster& record = now_.cluster.self;
        if (old.uuid().empty() || old.uuid() != record.uuid()) {
            return;
        }
        if (old.holds_level() != record.holds_level()) {
            add("cluster", record.uuid(),
                record.holds_level() ? "holds its feature level"
                                     : "no longer holds its feature level");
        }
        if (model::feature_level(old) < model::feature_level(record)) {
            add("cluster", record.uuid(),
                fmt::format("has reached feature level {}", model::feature_level(record)));
        }
    }

    /// The records that were written between the snapshots. The key is the uuid, so that a renamed
    /// object is recognized.
    template <class Record>
    std::map<std::string, const Record*> written(
        const std::map<std::string, Record>& records) const {
        std::map<std::string, const Record*> sorted;
        for (const auto& [name, record] : records) {
            if (written_.contains(store::key_of(record))) {
                sorted[record.uuid()] = &record;
            }
        }
        return sorted;
    }

    template <class Record>
    void compare(const char* noun, std::map<std::string, Record> model::Cluster::*records) {
        const auto old = written(before_.cluster.*records);
        const auto current = written(now_.cluster.*records);
        for (const auto& [uuid, record] : old) {
            if (!current.contains(uuid)) {
                report_gone(noun, *record);
            }
        }
        for (const auto& [uuid, record] : current) {
            if (const auto was = old.find(uuid); was == old.end()) {
                report_new(noun, *record);
            } else {
                if (was->second->name() != record->name()) {
                    report_renamed(noun, *was->second, *record);
                }
                compare_records(*was->second, *record);
            }
        }
    }

    template <class Record>
    void report_new(const char* noun, const Record& record) {
        add(noun, record.name(), "was created");
    }
    template <class Record>
    void report_gone(const char* noun, const Record& record) {
        add(noun, record.name(), "was deleted");
    }
    template <class Record>
    void report_renamed(const char* noun, const Record& old, const Record& record) {
        add(noun, record.name(), fmt::format("was renamed from '{}'", old.name()));
    }
    void report_new(const char* noun, const v1::Volume& record);
    void report_gone(const char* noun, const v1::Volume& record);
    void report_renamed(const char* noun, const v1::Volume& old, const v1::Volume& record);

    template <class Record>
    void compare_records(const Record& /*old*/, const Record& /*record*/) {}
    void compare_records(const v1::Node& old, const v1::Node& record);
    void compare_records(const v1::Volume& old, const v1::Volume& record);
    void compare_members(const v1::Volume& old, const v1::Volume& record);
    void compare_migrations(const v1::Volume& old, const v1::Volume& record);
    void compare_flattens(const v1::Volume& old, const v1::Volume& record);
    void compare_owner_changes(const v1::Volume& old, const v1::Volume& record);
    void compare_registrations();
    void compare_disks();
    void compare_snapshots();
    void compare_health();

    const store::Loaded& before_;
    const store::Loaded& now_;
    const std::set<std::string> written_;  ///< keys
    const model::Topology topology_;
    const std::int64_t now_unix_s_;
    std::vector<v1::ClusterEvent> events_;
};

/// The volume of a snapshot begins with the first attach and ends with the last detach.
void Comparison::report_new(const char* noun, const v1::Volume& record) {
    if (!model::is_read_only(record)) {
        report_new<v1::Volume>(noun, record);
        return;
    }
    for (const std::string& host : record.hosts()) {
        add(noun, record.name(), fmt::format("was attached to host '{}'", host));
    }
}

void Comparison::report_gone(const char* noun, const v1::Volume& record) {
    if (!model::is_read_only(record)) {
        report_gone<v1::Volume>(noun, record);
        return;
    }
    for (const std::string& host : record.hosts()) {
        add(noun, record.name(), fmt::format("was detached from host '{}'", host));
    }
}

void Comparison::report_renamed(const char* noun, const v1::Volume& old, const v1::Volume& record) {
    if (record.has_retained()) {
        add(noun, old.name(),
            fmt::format("was deleted; its pools are kept as '{}'", record.name()));
    } else {
        report_renamed<v1::Volume>(noun, old, record);
    }
}

void Comparison::compare_records(const v1::Node& old, const v1::Node& record) {
    if (const std::string now = model::portal_list(record); now != model::portal_list(old)) {
        add("node", record.name(), "has new portals: " + now);
    }
    if (old.evacuation().kind() != record.evacuation().kind()) {
        add("node", record.name(), evacuation_word(record.evacuation().kind()));
    }
    if ((old.rebalance_since_unix_s() == 0) != (record.rebalance_since_unix_s() == 0)) {
        add("node", record.name(),
            record.rebalance_since_unix_s() != 0 ? "is being rebalanced"
                                                 : "is no longer being rebalanced");
    }
}

void Comparison::compare_records(const v1::Volume& old, const v1::Volume& record) {
    const Attached was(old.hosts().begin(), old.hosts().end());
    const Attached is(record.hosts().begin(), record.hosts().end());
    for (const std::string& host : was) {
        if (!is.contains(host)) {
            add("volume", record.name(), fmt::format("was detached from host '{}'", host));
        }
    }
    for (const std::string& host : is) {
        if (!was.contains(host)) {
            add("volume", record.name(), fmt::format("was attached to host '{}'", host));
        }
    }
    if (old.fenced() && !record.fenced()) {
        add("volume", record.name(), "was reinstated");
    } else if (old.epoch() != record.epoch()) {
        const std::string& reason = record.owner_change().reason();
        const std::string what =
            record.fenced() ? "fenced" : fmt::format("owned by controller {}", record.owner());
        add("volume", record.name(),
            fmt::format("is {} from epoch {}{}{}", what, record.epoch(), reason.empty() ? "" : ": ",
                        reason));
    }
    compare_flattens(old, record);
    compare_migrations(old, record);
    if (old.size_bytes() != record.size_bytes()) {
        add("volume", record.name(),
            fmt::format("was resized to {} bytes (was {})", record.size_bytes(), old.size_bytes()));
    }
    if (!old.deleting() && record.deleting() && !model::is_read_only(record)) {
        add("volume", record.name(), "is being deleted");
    }
    compare_members(old, record);
    compare_owner_changes(old, record);
    for (std::string& event : damage_events(old, record)) {
        add("volume", record.name(), std::move(event));
    }
    for (std::string& event : scrub_events(old, record)) {
        add("volume", record.name(), std::move(event));
    }
}

/// The timestamps come from the clocks of two nodes. A frontend of an active-active volume never
/// changes its owner.
void Comparison::compare_owner_changes(const v1::Volume& old, const v1::Volume& record) {
    const v1::OwnerChange& owner_change = record.owner_change();
    if (model::is_active_active(record) || owner_change.served_unix_ms() == 0 ||
        owner_change.served_unix_ms() == old.owner_change().served_unix_ms()) {
        return;
    }
    const auto decided = std::max<std::int64_t>(0, owner_change.decided_unix_ms());
    std::vector<std::string> words{
        fmt::format("is served under epoch {}, {} ms after the decision", record.epoch(),
                    std::max(decided, owner_change.served_unix_ms()) - decided)};
    for (const v1::Leg& leg : record.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            const auto& receipts = owner_change.receipts();
            const auto receipt =
                std::find_if(receipts.begin(), receipts.end(),
                             [&](const auto& one) { return one.member() == member.uuid(); });
            const v1::Disk* disk = topology_.disk(member.disk_uuid());
            if (receipt != receipts.end() && disk != nullptr) {
                words.push_back(fmt::format("{}receipt of disk {}", receipt->drained() ? "" : "no ",
                                            topology_.disk_names(member)));
            }
        }
    }
    add("volume", record.name(), fmt::format("{}", fmt::join(words, "; ")));
}

void Comparison::compare_flattens(const v1::Volume& old, const v1::Volume& record) {
    if (old.has_flatten() && !record.has_flatten()) {
        const bool has_moved = !record.legs().empty() && !old.legs().empty() &&
                               record.legs(0).uuid() != old.legs(0).uuid();
        add("volume", record.name(),
            has_moved ? "has new legs of its own" : "is no longer being copied to new legs");
    } else if (record.flatten().failures() > old.flatten().failures()) {
        add("volume", record.name(), "must be copied again: " + record.flatten().failure());
    } else if (model::is_resumed(record) && record.flatten().attempt().resumed_unix_s() !=
                                                old.flatten().attempt().resumed_unix_s()) {
        add("volume", record.name(), "resumes its copy, and keeps the data that was copied");
    } else if (record.has_flatten() && !old.has_flatten()) {
        add("volume", record.name(), model::flatten_words(record));
    }
}

void Comparison::compare_migrations(const v1::Volume& old, const v1::Volume& record) {
    const v1::MigrationSide& before = old.migration().own();
    const v1::MigrationSide& now = record.migration().own();
    if (old.has_migration() != record.has_migration()) {
        add("volume", record.name(),
            record.has_migration() ? "is being migrated" : "is no longer being migrated");
    } else if (model::has_term(old) != model::has_term(record)) {
        add("volume", record.name(),
            model::has_term(record) ? "is served by this cluster"
                                    : "is served by the other cluster");
    } else if (before.in_sync() != now.in_sync()) {
        add("volume", record.name(),
            now.in_sync() ? "its copy in the other cluster is in sync"
                          : "its copy in the other cluster is stale: " + now.failure());
    }
}

void Comparison::compare_members(const v1::Volume& old, const v1::Volume& record) {
    std::map<std::string, v1::LogicalDisk::Sync> was;
    for (const v1::Leg& leg : old.legs()) {
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
            was[member.uuid()] = member.sync();
        }
    }
    for (const v1::Leg& leg : record.legs()) {
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
            const auto sync = was.find(member.uuid());
            const std::string disk = topology_.disk_names(member);
            if (sync == was.end()) {
                add("volume", record.name(), fmt::format("has a new member on disk {}", disk));
            } else if (sync->second != member.sync()) {
                add("volume", record.name(),
                    fmt::format("its member on disk {} is {}", disk, sync_word(member.sync())));
            }
        }
    }
}

void Comparison::compare_registrations() {
    for (const auto& [name, node] : now_.cluster.nodes) {
        const bool was = before_.statuses.online.contains(name);
        const bool is = now_.statuses.online.contains(name);
        if (was != is) {
            add("node", name, is ? "is online" : "is offline");
        }
        if (now_.statuses.without_modules.contains(name) &&
            !before_.statuses.without_modules.contains(name)) {
            add("node", name,
                "cannot serve volumes: " + now_.statuses.without_modules.at(name).module_error());
        }
    }
    const std::string& leader = now_.statuses.leader;
    if (!leader.empty() && leader != before_.statuses.leader) {
        add("node", leader, "is the cluster leader");
    }
}

/// Reports a snapshot as created only when it becomes ready.
void Comparison::compare_snapshots() {
    const auto old = written(before_.cluster.snapshots);
    const auto current = written(now_.cluster.snapshots);
    for (const auto& [uuid, snapshot] : old) {
        if (!current.contains(uuid) && snapshot->clone_uuid().empty()) {
            add("snapshot", snapshot->name(),
                model::is_complete(*snapshot) ? "was deleted" : "could not be taken");
        }
    }
    for (const auto& [uuid, snapshot] : current) {
        if (model::is_complete(*snapshot) &&
            (!old.contains(uuid) || !model::is_complete(*old.at(uuid)))) {
            add("snapshot", snapshot->name(), "was created");
        }
    }
}

void Comparison::compare_disks() {
    const auto was = found_disks(before_.statuses);
    const auto is = found_disks(now_.statuses);
    for (const auto& [name, disk] : now_.cluster.disks) {
        const auto old = was.find(disk.uuid());
        const auto current = is.find(disk.uuid());
        if (current != is.end() && (old == was.end() || old->second != current->second)) {
            add("disk", name, "is " + current->second);
        } else if (current == is.end() && old != was.end() &&
                   now_.statuses.online.contains(disk.node())) {
            add("disk", name, "is missing");
        }
        if (const auto before = before_.cluster.disks.find(name);
            disk.failing() && before != before_.cluster.disks.end() && !before->second.failing()) {
            add("disk", name, "is failing, because it keeps damaging data");
        }
    }
}

/// Uses the status of the node that serves each volume. An offline node produces no event.
void Comparison::compare_health() {
    const Reported before = reported_by(before_.statuses);
    const Reported now = reported_by(now_.statuses);
    for (const auto& [name, volume] : now_.cluster.volumes) {
        const std::string node = topology_.node_of(volume);
        const v1::VolumeStatus* is = find_in(now, node, volume.uuid());
        const v1::VolumeStatus* was = find_in(before, node, volume.uuid());
        if (is == nullptr || volume.deleting() ||
            (was != nullptr && was->health() == is->health() && was->problem() == is->problem())) {
            continue;
        }
        const std::string word = health_word(is->health());
        add("volume", name, is->problem().empty() ? word : word + ": " + is->problem());
    }
}

}  // namespace

std::vector<v1::ClusterEvent> cluster_events(const store::Loaded& before, const store::Loaded& now,
                                             std::int64_t now_unix_s) {
    return Comparison(before, now, now_unix_s).run();
}

}  // namespace dnvme::daemon
