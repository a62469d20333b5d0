// SPDX-License-Identifier: Apache-2.0
#include "store/records.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <tuple>
#include <type_traits>
#include <utility>

#include <fmt/format.h>
#include <google/protobuf/util/message_differencer.h>
#include <zlib.h>

#include "model/controllers.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/multi_active.h"
#include "model/ports.h"
#include "model/slices.h"
#include "model/snapshots.h"
#include "model/unknown_fields.h"
#include "store/batches.h"
#include "store/codec.h"
#include "store/notes.h"

namespace dnvme::store {

namespace {

/// Names share this many locks, so that the number of keys is bounded.
constexpr std::uint32_t kNameLocks = 256;

/// The final slash keeps one key from being the prefix of another.
std::string node_lock(const std::string& node) {
    return fmt::format("{}node/{}/", kLockPrefix, node);
}

std::string name_lock(const std::string& name) {
    const uLong hash = crc32_z(0, reinterpret_cast<const Bytef*>(name.data()), name.size());
    return fmt::format("{}name/{}/", kLockPrefix, hash % kNameLocks);
}

/// The key of a lock, and a resource that it protects.
using Claim = std::pair<std::string, std::string>;

/// The resources that no other volume may have, and the hosts that must not be deleted. Records are
/// keyed by uuid, so only the lock keeps their names unique.
std::set<Claim> claims_of(const model::Topology& topology, const v1::Volume& volume) {
    std::set<Claim> claims{{name_lock(model::name_of_whole(volume)), volume.name()}};
    for (const auto& [node, offset] : model::ports_of(topology, volume)) {
        claims.emplace(node_lock(node), std::to_string(offset));
    }
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
            for (const model::DiskSlice& slice : model::slices_of(member)) {
                if (const v1::Disk* disk = topology.disk(slice.disk_uuid)) {
                    claims.emplace(node_lock(disk->node()),
                                   fmt::format("{} {} {}", disk->uuid(), slice.offset, slice.size));
                }
            }
        }
    }
    for (const std::string& host : volume.hosts()) {
        claims.emplace(name_lock(host), "host " + host);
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

/// Only a damaged store has a name twice. No record may get lost even then.
template <class Record>
void insert_by_name(std::map<std::string, Record>& records, std::type_identity_t<Record>&& record) {
    auto [entry, is_new] = records.try_emplace(record.name());
    if (!is_new) {
        record.set_name(record.name() + "~" + record.uuid());
        entry = records.try_emplace(record.name()).first;
    }
    entry->second = std::move(record);
}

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

void Scope::add(const Scope& other) {
    is_everything |= other.is_everything;
    places |= other.places;
    nodes.insert(other.nodes.begin(), other.nodes.end());
    hosts.insert(other.hosts.begin(), other.hosts.end());
    names.insert(other.names.begin(), other.names.end());
}

Status Decoder::add(const Entry& entry) {
    if (entry.key == kRevisionBaseKey) {
        loaded_.revision_base = RevisionBase(Snapshot{.revision = 0, .entries = {entry}}).base();
    }
    if (is_note(entry.key)) {
        return {};
    }
    if (!is_record(entry.key)) {
        take(entry, loaded_.statuses);
        return {};
    }
    auto record = decode(entry);
    if (!record) {
        return pass(record.error());
    }
    if (std::string unknown = model::unknown_fields(*record); !unknown.empty()) {
        loaded_.unknown_fields[entry.key] = std::move(unknown);
    }
    if (record->has_volume()) {
        volumes_.emplace_back(record->release_volume());
    } else if (record->has_leg_set()) {
        const std::string uuid = record->leg_set().uuid();
        leg_sets_[uuid] = std::move(*record->mutable_leg_set());
    } else if (record->has_snapshot()) {
        snapshots_.emplace_back(record->release_snapshot());
    } else {
        put(loaded_.cluster, std::move(*record));
    }
    loaded_.revisions.emplace_hint(loaded_.revisions.end(), entry.key, entry.mod_revision);
    return {};
}

/// A volume without its leg set has no legs. It is invalid, so its devices are left alone.
void Decoder::join() {
    std::map<std::string, std::string> names;
    for (const auto& record : volumes_) {
        names[record->uuid()] = record->name();
        for (const v1::VolumeRecord::Device& device : record->devices()) {
            insert_by_name(loaded_.cluster.volumes,
                           model::join(*record, device, leg_sets_[device.leg_set()]));
        }
    }
    for (const auto& snapshot : snapshots_) {
        snapshot->set_name(model::snapshot_name(names[snapshot->volume_uuid()], snapshot->name()));
        insert_by_name(loaded_.cluster.snapshots, std::move(*snapshot));
    }
}

Loaded Decoder::finish() && {
    join();
    for (const auto& [node, status] : loaded_.statuses.online) {
        add_reported(loaded_.cluster, node, status);
    }
    // A node that has not reported its disks may have lost any of them.
    for (const auto& [name, disk] : loaded_.cluster.disks) {
        const auto status = loaded_.statuses.online.find(disk.node());
        if (status == loaded_.statuses.online.end() || status->second.disks().empty()) {
            loaded_.cluster.unusable_disks.insert(disk.uuid());
        }
    }
    model::end_parts(loaded_.cluster);
    return std::move(loaded_);
}

Result<Loaded> decode_all(const Snapshot& snapshot) {
    Decoder decoder(snapshot.revision);
    for (const Entry& entry : snapshot.entries) {
        if (auto added = decoder.add(entry); !added) {
            return pass(added.error());
        }
    }
    return std::move(decoder).finish();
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

Change& Change::put(const v1::Cluster& cluster) {
    write(kClusterKey, encode(cluster));
    return *this;
}

Change& Change::put(const v1::Node& node) {
    write(key_of(node), encode(node));
    return *this;
}

Change& Change::put(const v1::Disk& disk) {
    if (!loaded_.cluster.disks.contains(disk.name())) {
        locks_.insert(node_lock(disk.node()));
    }
    write(key_of(disk), encode(disk));
    return *this;
}

Change& Change::put(const v1::Volume& volume) {
    volumes_[volume.uuid()] = volume;
    volume_records_.insert(model::record_uuid(volume));
    const std::string& uuid = model::leg_set_of(volume);
    if (!leg_sets_.contains(uuid) || changes_leg_set(loaded_.cluster, volume)) {
        leg_sets_[uuid] = model::split_leg_set(volume);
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
        leg_sets_.erase(volume.uuid());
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
    if (host.deleting()) {
        locks_.insert(name_lock(host.name()));
    }
    write(key_of(host), encode(host));
    return *this;
}

Change& Change::put(const v1::Head& head) {
    write(key_of(head), encode(head));
    return *this;
}

Change& Change::erase(const std::string& key) {
    if (key.starts_with(kDiskPrefix) || key.starts_with(kNodePrefix)) {
        lock_all(loaded_.revision);
    }
    write(key, std::nullopt);
    return *this;
}

Change& Change::require(Compare condition) {
    compares_.push_back(std::move(condition));
    return *this;
}

Change& Change::lock_all(std::int64_t revision) {
    all_locked_since_ = revision;
    return *this;
}

/// Adds the ports of all volumes on each leg set.
void Change::write_leg_sets() {
    const auto add_ports = [this](const v1::Volume& volume) {
        if (const auto own = leg_sets_.find(model::leg_set_of(volume)); own != leg_sets_.end()) {
            (*own->second.mutable_ports())[volume.uuid()] = model::split_ports(volume);
        }
    };
    for (const auto& [name, volume] : loaded_.cluster.volumes) {
        if (!volumes_.contains(volume.uuid())) {
            add_ports(volume);
        }
    }
    for (const auto& [uuid, volume] : volumes_) {
        if (volume) {
            add_ports(*volume);
        }
    }
    for (const auto& [uuid, leg_set] : leg_sets_) {
        write(kLegSetPrefix + uuid, encode(leg_set));
    }
}

/// The port of a member that is a leg depends on the nodes of that leg, which may be changing, too.
/// Changes of such volumes are rare enough to take all locks.
void Change::lock_new_resources() {
    const model::Topology topology(loaded_.cluster);
    for (const auto& [uuid, volume] : volumes_) {
        if (!volume) {
            continue;
        }
        const auto old = loaded_.cluster.volumes.find(volume->name());
        const bool is_new = old == loaded_.cluster.volumes.end();
        const auto before = is_new ? std::set<Claim>() : claims_of(topology, old->second);
        for (const Claim& claim : claims_of(topology, *volume)) {
            if (!before.contains(claim)) {
                locks_.insert(claim.first);
            }
        }
        if (volume->has_leg_of() && !all_locked_since_ &&
            (is_new ||
             topology.controller_nodes(*volume) != topology.controller_nodes(old->second))) {
            lock_all(loaded_.revision);
        }
    }
}

void Change::write_locks() {
    if (!all_locked_since_ && locks_.empty()) {
        return;
    }
    if (!all_locked_since_ && writes_.size() + locks_.size() > kEtcdLimits.writes) {
        lock_all(loaded_.revision);
    }
    const auto require_unchanged = [this](const std::string& key) {
        compares_.push_back({.key = key,
                             .mod_revision = all_locked_since_.value_or(loaded_.revision),
                             .is_upper_bound = true});
    };
    if (all_locked_since_) {
        locks_ = {kGlobalLockKey};
        require_unchanged(kAllocationKey);
    } else {
        require_unchanged(kGlobalLockKey);
        std::ranges::for_each(locks_, require_unchanged);
    }
    locks_.insert(kAllocationKey);
    for (const std::string& key : std::exchange(locks_, {})) {
        writes_.push_back({.key = key, .value = ""});
    }
    all_locked_since_.reset();
}

Status Change::commit(Store& store) {
    if (!volumes_.empty()) {
        write_leg_sets();
        write_volume_records();
        lock_new_resources();
    }
    write_locks();
    const auto revision = store.transact(compares_, writes_);
    if (!revision) {
        return pass(revision.error());
    }
    revision_ = *revision;
    return {};
}

void Change::write(const std::string& key, std::optional<std::string> value) {
    if (const auto unknown = loaded_.unknown_fields.find(key);
        value && unknown != loaded_.unknown_fields.end()) {
        *value += unknown->second;
    }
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
