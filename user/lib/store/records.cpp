// SPDX-License-Identifier: Apache-2.0
#include "store/records.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <tuple>
#include <type_traits>
#include <utility>

#include <google/protobuf/util/message_differencer.h>

#include "base/uuid.h"
#include "model/controllers.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/multi_active.h"
#include "model/slices.h"
#include "model/snapshots.h"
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
            for (const model::DiskSlice& slice : model::slices_of(member)) {
                claims.emplace(slice.disk_uuid, slice.offset, slice.size, "");
            }
        }
    }
    for (const std::string& host : volume.hosts()) {
        claims.emplace("host", 0, 0, host);
    }
    return claims;
}

/// Fills the fields of @p cluster that come from the status of a node.
void add_reported(model::Cluster& cluster, const std::string& node, const v1::NodeStatus& status) {
    if (status.isolated()) {
        cluster.isolated.insert(node);
    }
    for (const std::uint32_t offset : status.busy_port_offsets()) {
        cluster.busy_port_offsets[node].insert(offset);
    }
    if (const v1::NodeKeys& keys = status.keys(); status.has_keys()) {
        cluster.node_keys[node] = {
            .key_ids = {keys.key_ids().begin(), keys.key_ids().end()},
            .export_key_id = keys.export_key_id(),
            .no_authentication = keys.no_authentication(),
            .exempt_nodes = {keys.exempt_nodes().begin(), keys.exempt_nodes().end()},
            .lacks_dhchap = keys.lacks_dhchap(),
            .no_tls = keys.no_tls()};
    }
    for (const v1::FoundDisk& disk : status.disks()) {
        if (disk.path().empty()) {
            cluster.missing_disks.insert(disk.uuid());
        } else if (!disk.problem().empty()) {
            cluster.unusable_disks.insert(disk.uuid());
        }
    }
}

/// A new name counts, too: records are keyed by uuid, so nothing else keeps names unique.
bool takes_more(const model::Cluster& cluster, const v1::Volume& volume) {
    const auto before = cluster.volumes.find(volume.name());
    return before == cluster.volumes.end() ||
           !std::ranges::includes(claims_of(before->second), claims_of(volume));
}

/// Collects the records that depend on each other, and joins them when all are known.
class Joiner {
  public:
    void take(v1::Record& record) {
        if (record.has_volume()) {
            volumes_.push_back(std::move(*record.mutable_volume()));
        } else if (record.has_leg_set()) {
            const std::string uuid = record.leg_set().uuid();
            leg_sets_[uuid] = std::move(*record.mutable_leg_set());
        } else if (record.has_snapshot()) {
            snapshots_.emplace_back(record.release_snapshot());
        }
    }

    /// A volume without its leg set has no legs. It is invalid, so its devices are left alone.
    void join_into(model::Cluster& cluster) {
        std::map<std::string, std::string> names;
        for (const v1::VolumeRecord& record : volumes_) {
            names[record.uuid()] = record.name();
            for (const v1::VolumeRecord::Device& device : record.devices()) {
                insert(cluster.volumes, model::join(record, device, leg_sets_[device.leg_set()]));
            }
        }
        for (const auto& snapshot : snapshots_) {
            snapshot->set_name(
                model::snapshot_name(names[snapshot->volume_uuid()], snapshot->name()));
            insert(cluster.snapshots, std::move(*snapshot));
        }
    }

  private:
    /// Only a damaged store has a name twice. No record may get lost even then.
    template <class Record>
    static void insert(std::map<std::string, Record>& records,
                       std::type_identity_t<Record>&& record) {
        auto [entry, is_new] = records.try_emplace(record.name());
        if (!is_new) {
            record.set_name(record.name() + "~" + record.uuid());
            entry = records.try_emplace(record.name()).first;
        }
        entry->second = std::move(record);
    }

    std::vector<v1::VolumeRecord> volumes_;
    std::map<std::string, v1::LegSet> leg_sets_;
    std::vector<std::unique_ptr<v1::Snapshot>> snapshots_;
};

v1::VolumeRecord record_of(const std::map<std::string, const v1::Volume*>& devices) {
    v1::VolumeRecord record;
    for (const auto& [uuid, volume] : devices) {
        model::add_device(record, *volume);
    }
    return record;
}

bool changes_leg_set(const model::Cluster& cluster, const v1::Volume& volume) {
    const v1::Volume* base = model::find_uuid(cluster.volumes, model::leg_set_of(volume));
    return base == nullptr || !google::protobuf::util::MessageDifferencer::Equals(
                                  model::split_leg_set(*base), model::split_leg_set(volume));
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

        case v1::Record::kHost:
            take_into(cluster.hosts, *record.mutable_host());
            break;
        case v1::Record::kHead:
            take_into(cluster.heads, *record.mutable_head());
            break;
        case v1::Record::kVolume:
        case v1::Record::kLegSet:
        case v1::Record::kSnapshot:
        case v1::Record::BODY_NOT_SET:
            break;
    }
}

Result<Loaded> decode_all(const Snapshot& snapshot) {
    Loaded loaded;
    loaded.revision = snapshot.revision;
    Joiner joiner;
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
        joiner.take(*record);
        put(loaded.cluster, std::move(*record));
        loaded.revisions.emplace_hint(loaded.revisions.end(), entry.key, entry.mod_revision);
    }
    joiner.join_into(loaded.cluster);
    for (const auto& [node, status] : loaded.statuses.online) {
        add_reported(loaded.cluster, node, status);
    }
    // A node that has not reported its disks may have lost any of them.
    for (const auto& [name, disk] : loaded.cluster.disks) {
        const auto status = loaded.statuses.online.find(disk.node());
        if (status == loaded.statuses.online.end() || status->second.disks().empty()) {
            loaded.cluster.unusable_disks.insert(disk.uuid());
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
    volumes_[volume.uuid()] = volume;
    volume_records_.insert(model::record_uuid(volume));
    const std::string key = key_of(volume);
    const auto earlier = std::ranges::find(writes_, key, &Write::key);
    if (earlier == writes_.end() || !earlier->value || changes_leg_set(loaded_.cluster, volume)) {
        write(key, encode(model::split_leg_set(volume)));
    }
    return *this;
}

Change& Change::put(const v1::Snapshot& snapshot) {
    write(key_of(snapshot), encode(snapshot));
    return *this;
}

Change& Change::erase(const v1::Volume& volume) {
    volumes_[volume.uuid()] = std::nullopt;
    volume_records_.insert(model::record_uuid(volume));
    if (model::is_base(volume)) {
        write(key_of(volume), std::nullopt);
    }
    return *this;
}

/// A record that is unchanged is not written, so an owner change takes one write.
void Change::write_volume_records() {
    using Devices = std::map<std::string, const v1::Volume*>;
    std::map<std::string, Devices> before;
    for (const auto& [name, volume] : loaded_.cluster.volumes) {
        if (volume_records_.contains(model::record_uuid(volume))) {
            before[model::record_uuid(volume)][volume.uuid()] = &volume;
        }
    }
    std::map<std::string, Devices> after = before;
    for (auto& [record, devices] : after) {
        std::erase_if(devices, [this](const auto& one) { return volumes_.contains(one.first); });
    }
    for (const auto& [uuid, volume] : volumes_) {
        if (volume) {
            after[model::record_uuid(*volume)][uuid] = &*volume;
        }
    }
    for (const auto& [uuid, devices] : after) {
        const v1::VolumeRecord record = record_of(devices);
        if (devices.empty()) {
            write(kVolumePrefix + uuid, std::nullopt);
        } else if (!google::protobuf::util::MessageDifferencer::Equals(record,
                                                                       record_of(before[uuid]))) {
            write(kVolumePrefix + uuid, encode(record));
        }
    }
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
    if (!volumes_.empty()) {
        write_volume_records();
    }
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
    if (const auto earlier = std::ranges::find(writes_, key, &Write::key);
        earlier != writes_.end()) {
        earlier->value = std::move(value);
        return;
    }
    const auto known = loaded_.revisions.find(key);
    const std::int64_t revision = known == loaded_.revisions.end() ? 0 : known->second;
    compares_.push_back({.key = key, .mod_revision = revision});
    writes_.push_back({.key = key, .value = std::move(value)});
}

}  // namespace dnvme::store
