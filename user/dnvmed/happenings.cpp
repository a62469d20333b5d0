// SPDX-License-Identifier: Apache-2.0
#include "happenings.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/controllers.h"
#include "model/places.h"
#include "model/portal_list.h"
#include "node_status.h"
#include "scrub_report.h"
#include "store/records.h"

namespace dnvme::daemon {

namespace {

using Attached = std::set<std::string>;

/// What the nodes say of volumes, by node and uuid.
using Told = std::map<std::pair<std::string_view, std::string_view>, const v1::VolumeStatus*>;

Told told_by(const store::Statuses& statuses) {
    Told told;
    for (const auto& [node, status] : statuses.online) {
        for (const v1::VolumeStatus& volume : status.volumes()) {
            told[{node, volume.uuid()}] = &volume;
        }
    }
    return told;
}

const v1::VolumeStatus* find_in(const Told& told, const std::string& node,
                                const std::string& uuid) {
    const auto found = told.find({node, uuid});
    return found == told.end() ? nullptr : found->second;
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

const char* leave_word(v1::Leave::Kind kind) {
    switch (kind) {
        case v1::Leave::MAINTENANCE:
            return "is in maintenance";
        case v1::Leave::DRAIN:
            return "is being drained";
        default:
            return "takes part again";
    }
}

/// The disks of this cluster that the nodes have found: where each is, and how.
std::map<std::string, std::string> found_disks(const store::Statuses& statuses) {
    std::map<std::string, std::string> found;
    for (const auto& [node, status] : statuses.online) {
        for (const v1::FoundDisk& disk : status.disks()) {
            if (!disk.path().empty()) {
                found[disk.uuid()] =
                    fmt::format("{} on node {}{}{}", disk.path(), node,
                                is_in_trouble(disk) ? ", but " : "", disk.problem());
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
          places_(now.cluster),
          now_unix_s_(now_unix_s) {}

    std::vector<v1::ClusterEvent> run() {
        compare("node", &model::Cluster::nodes);
        compare("disk", &model::Cluster::disks);
        compare("volume", &model::Cluster::volumes);
        compare("host", &model::Cluster::hosts);
        compare("head", &model::Cluster::heads);
        compare_presence();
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

    /// Those that were written between the two looks, by uuid: another name is no other object.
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
                add(noun, record->name(), "was deleted");
            }
        }
        for (const auto& [uuid, record] : current) {
            if (const auto was = old.find(uuid); was == old.end()) {
                add(noun, record->name(), "was created");
            } else {
                if (was->second->name() != record->name()) {
                    add(noun, record->name(), fmt::format("was '{}' before", was->second->name()));
                }
                compare_records(*was->second, *record);
            }
        }
    }

    template <class Record>
    void compare_records(const Record& /*old*/, const Record& /*record*/) {}
    void compare_records(const v1::Node& old, const v1::Node& record);
    void compare_records(const v1::Volume& old, const v1::Volume& record);
    void compare_members(const v1::Volume& old, const v1::Volume& record);
    void compare_handovers(const v1::Volume& old, const v1::Volume& record);
    void compare_presence();
    void compare_disks();
    void compare_health();
    [[nodiscard]] std::string name_of_disk(const std::string& uuid) const;

    const store::Loaded& before_;
    const store::Loaded& now_;
    const std::set<std::string> written_;  ///< keys
    const model::Places places_;
    const std::int64_t now_unix_s_;
    std::vector<v1::ClusterEvent> events_;
};

void Comparison::compare_records(const v1::Node& old, const v1::Node& record) {
    if (const std::string now = model::portal_list(record); now != model::portal_list(old)) {
        add("node", record.name(), "has new portals: " + now);
    }
    if (old.leave().kind() != record.leave().kind()) {
        add("node", record.name(), leave_word(record.leave().kind()));
    }
    if ((old.fill_since_unix_s() == 0) != (record.fill_since_unix_s() == 0)) {
        add("node", record.name(),
            record.fill_since_unix_s() != 0 ? "is being filled" : "is not being filled any more");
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
    if (old.shut() && !record.shut()) {
        add("volume", record.name(), "may serve again");
    } else if (old.epoch() != record.epoch()) {
        const std::string& reason = record.handover().reason();
        const std::string what =
            record.shut() ? "shut" : fmt::format("owned by controller {}", record.owner());
        add("volume", record.name(),
            fmt::format("is {} from epoch {}{}{}", what, record.epoch(), reason.empty() ? "" : ": ",
                        reason));
    }
    if (old.size_bytes() != record.size_bytes()) {
        add("volume", record.name(),
            fmt::format("has {} bytes instead of {}", record.size_bytes(), old.size_bytes()));
    }
    if (!old.deleting() && record.deleting()) {
        add("volume", record.name(), "is being deleted");
    }
    compare_members(old, record);
    compare_handovers(old, record);
    for (std::string& event : scrub_events(old, record)) {
        add("volume", record.name(), std::move(event));
    }
}

/// Its times are by the clocks of two nodes. A front among several has no other owner, ever.
void Comparison::compare_handovers(const v1::Volume& old, const v1::Volume& record) {
    const v1::Handover& handover = record.handover();
    if (model::is_active_active(record) || handover.served_unix_ms() == 0 ||
        handover.served_unix_ms() == old.handover().served_unix_ms()) {
        return;
    }
    const auto decided = std::max<std::int64_t>(0, handover.decided_unix_ms());
    std::vector<std::string> words{
        fmt::format("is served under epoch {}, {} ms after that was decided", record.epoch(),
                    std::max(decided, handover.served_unix_ms()) - decided)};
    for (const v1::Leg& leg : record.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            const auto& receipts = handover.receipts();
            const auto receipt =
                std::find_if(receipts.begin(), receipts.end(),
                             [&](const auto& one) { return one.member() == member.uuid(); });
            const v1::Disk* disk = places_.disk(member.disk_uuid());
            if (receipt != receipts.end() && disk != nullptr) {
                words.push_back(fmt::format("{}receipt of disk {}", receipt->drained() ? "" : "no ",
                                            disk->name()));
            }
        }
    }
    add("volume", record.name(), fmt::format("{}", fmt::join(words, "; ")));
}

void Comparison::compare_members(const v1::Volume& old, const v1::Volume& record) {
    std::map<std::string, v1::LogicalDisk::Sync> was;
    for (const v1::Leg& leg : old.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            was[member.uuid()] = member.sync();
        }
    }
    for (const v1::Leg& leg : record.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            const auto sync = was.find(member.uuid());
            const std::string disk = name_of_disk(member.disk_uuid());
            if (sync == was.end()) {
                add("volume", record.name(), fmt::format("has a new member on disk {}", disk));
            } else if (sync->second != member.sync()) {
                add("volume", record.name(),
                    fmt::format("its member on disk {} is {}", disk, sync_word(member.sync())));
            }
        }
    }
}

void Comparison::compare_presence() {
    for (const auto& [name, node] : now_.cluster.nodes) {
        const bool was = before_.statuses.online.contains(name);
        const bool is = now_.statuses.online.contains(name);
        if (was != is) {
            add("node", name, is ? "is online" : "is offline");
        }
    }
    const std::string& leader = now_.statuses.leader;
    if (!leader.empty() && leader != before_.statuses.leader) {
        add("node", leader, "leads the cluster");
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
            add("disk", name, "is not there any more");
        }
    }
}

/// As the node says that serves it. Of one that is offline nobody knows.
void Comparison::compare_health() {
    const Told before = told_by(before_.statuses);
    const Told now = told_by(now_.statuses);
    for (const auto& [name, volume] : now_.cluster.volumes) {
        const std::string node = places_.node_of(volume);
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

std::string Comparison::name_of_disk(const std::string& uuid) const {
    const v1::Disk* disk = places_.disk(uuid);
    return disk == nullptr ? uuid : disk->name();
}

}  // namespace

std::vector<v1::ClusterEvent> happenings(const store::Loaded& before, const store::Loaded& now,
                                         std::int64_t now_unix_s) {
    return Comparison(before, now, now_unix_s).run();
}

}  // namespace dnvme::daemon
