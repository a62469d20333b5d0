// SPDX-License-Identifier: Apache-2.0
#include "store/records.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "base/uuid.h"
#include "model/controllers.h"
#include "model/growth.h"
#include "model/multi_active.h"
#include "store/codec.h"
#include "store/notes.h"

namespace dnvme::store {

namespace {

/// A daemon may have taken its place before there is a cluster. A note says that there was one.
bool has_records(const Snapshot& snapshot) {
    return std::ranges::any_of(snapshot.entries, [](const Entry& entry) {
        return is_record(entry.key) || is_note(entry.key);
    });
}

/// Two daemons may meet here with etcd: the one that loses reads what the other wrote.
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

/// Uuid of a disk, offset and size; "port" and its offset; "host" and its name.
using Claim = std::tuple<std::string, std::uint64_t, std::uint64_t, std::string>;

/// What no other volume may have, and the hosts that must not go.
std::set<Claim> claims_of(const v1::Volume& volume) {
    std::set<Claim> claims;
    for (const v1::Controller& controller : model::controllers_of(volume)) {
        claims.emplace("port", controller.port_offset(), 0, "");
    }
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            if (member.has_port_offset()) {
                claims.emplace("port", member.port_offset(), 0, "");
            }
            for (const model::Piece& slice : model::slices_of(member)) {
                claims.emplace(member.disk_uuid(), slice.offset, slice.size, "");
            }
        }
    }
    for (const std::string& host : volume.hosts()) {
        claims.emplace("host", 0, 0, host);
    }
    return claims;
}

bool takes_more(const model::Cluster& cluster, const v1::Volume& volume) {
    const auto before = cluster.volumes.find(volume.name());
    return before == cluster.volumes.end() ||
           !std::ranges::includes(claims_of(before->second), claims_of(volume));
}

}  // namespace

std::set<std::string> offline_nodes(const model::Cluster& cluster, const Statuses& statuses) {
    std::set<std::string> offline;
    for (const auto& [name, node] : cluster.nodes) {
        if (!statuses.online.contains(name)) {
            offline.insert(name);
        }
    }
    return offline;
}

void put(model::Cluster& cluster, v1::Record record) {
    const auto take_into = [](auto& records, auto& body) {
        const std::string name = body.name();
        records[name] = std::move(body);
    };
    switch (record.body_case()) {
        case v1::Record::kCluster:
            cluster.self = std::move(*record.mutable_cluster());
            break;
        case v1::Record::kNode:
            take_into(cluster.nodes, *record.mutable_node());
            break;
        case v1::Record::kDisk:
            take_into(cluster.disks, *record.mutable_disk());
            break;
        case v1::Record::kVolume:
            take_into(cluster.volumes, *record.mutable_volume());
            break;
        case v1::Record::kHost:
            take_into(cluster.hosts, *record.mutable_host());
            break;
        case v1::Record::kHead:
            take_into(cluster.heads, *record.mutable_head());
            break;
        case v1::Record::BODY_NOT_SET:
            break;  // decode() refuses it
    }
}

Result<Loaded> decode_all(const Snapshot& snapshot) {
    Loaded loaded;
    loaded.revision = snapshot.revision;
    for (const Entry& entry : snapshot.entries) {
        if (entry.key == kAllocationKey) {
            loaded.allocation_revision = entry.mod_revision;
        }
        if (is_note(entry.key)) {
            continue;
        }
        if (!is_record(entry.key)) {
            take(entry, loaded.statuses);
            continue;
        }
        auto record = decode(entry);
        if (!record) {
            return pass(record.error());
        }
        put(loaded.cluster, std::move(*record));
        loaded.revisions[entry.key] = entry.mod_revision;
    }
    for (const auto& [node, status] : loaded.statuses.online) {
        if (status.isolated()) {
            loaded.cluster.isolated.insert(node);
        }
        for (const std::uint32_t offset : status.busy_port_offsets()) {
            loaded.cluster.busy_port_offsets[node].insert(offset);
        }
    }
    model::end_parts(loaded.cluster);
    return loaded;
}

Result<Loaded> load(Store& store, std::int64_t revision) {
    auto snapshot = store.list_at_least(kRoot, revision);
    if (snapshot && !has_records(*snapshot)) {
        if (auto created = create_cluster(store); !created) {
            return pass(created.error());
        }
        snapshot = store.list(kRoot);
    }
    if (!snapshot) {
        return pass(snapshot.error());
    }
    auto loaded = decode_all(*snapshot);
    if (loaded && !loaded->revisions.contains(kClusterKey)) {
        return fail(Code::precondition,
                    "store key '/dnvme/cluster' is missing although other keys exist: repeat the "
                    "interrupted restore or move, or restore the last backup");
    }
    return loaded;
}

std::set<std::string> written_between(const Loaded& before, const Loaded& now) {
    std::vector<std::pair<std::string, std::int64_t>> written;
    std::ranges::set_symmetric_difference(before.revisions, now.revisions,
                                          std::back_inserter(written));
    std::set<std::string> keys;
    for (auto& [key, revision] : written) {
        keys.insert(std::move(key));
    }
    return keys;
}

Change& Change::put(const v1::Node& node) {
    write(key_of(node), encode(node));
    return *this;
}

Change& Change::put(const v1::Disk& disk) {
    changes_allocation_ = changes_allocation_ || !loaded_.cluster.disks.contains(disk.name());
    write(key_of(disk), encode(disk));
    return *this;
}

Change& Change::put(const v1::Volume& volume) {
    changes_allocation_ = changes_allocation_ || takes_more(loaded_.cluster, volume);
    write(key_of(volume), encode(volume));
    return *this;
}

Change& Change::put(const v1::Host& host) {
    changes_allocation_ = changes_allocation_ || host.deleting();
    write(key_of(host), encode(host));
    return *this;
}

Change& Change::put(const v1::Head& head) {
    write(key_of(head), encode(head));
    return *this;
}

Change& Change::erase(const std::string& key) {
    changes_allocation_ =
        changes_allocation_ || key.starts_with(kDiskPrefix) || key.starts_with(kNodePrefix);
    write(key, std::nullopt);
    return *this;
}

Change& Change::require(Compare condition) {
    compares_.push_back(std::move(condition));
    return *this;
}

Status Change::commit(Store& store) {
    if (std::exchange(changes_allocation_, false)) {
        compares_.push_back({.key = kAllocationKey, .mod_revision = loaded_.allocation_revision});
        writes_.push_back({.key = kAllocationKey, .value = ""});
    }
    const auto revision = store.transact(compares_, writes_);
    if (!revision) {
        return pass(revision.error());
    }
    revision_ = *revision;
    return {};
}

void Change::write(const std::string& key, std::optional<std::string> value) {
    const auto known = loaded_.revisions.find(key);
    const std::int64_t revision = known == loaded_.revisions.end() ? 0 : known->second;
    compares_.push_back({.key = key, .mod_revision = revision});
    writes_.push_back({.key = key, .value = std::move(value)});
}

}  // namespace dnvme::store
