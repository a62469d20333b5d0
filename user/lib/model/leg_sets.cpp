// SPDX-License-Identifier: Apache-2.0
#include "model/leg_sets.h"

#include <algorithm>

#include "base/uuid.h"
#include "model/controllers.h"
#include "model/find_uuid.h"
#include "model/sparse.h"
#include "model/unknown_fields.h"

namespace dnvme::model {
namespace {

using Device = v1::VolumeRecord::Device;

/// The limit of dm-thin.
constexpr std::uint32_t kMaxThinId = kBalloonThinId - 1;

/// Copies in either direction between v1::Volume and v1::LegSet.
template <class From, class To>
void copy_leg_set_fields(const From& from, To& to) {
    to.set_chunk_bytes(from.chunk_bytes());
    to.set_redundancy(from.redundancy());
    to.set_members(from.members());
    *to.mutable_legs() = from.legs();
    to.set_last_thin_id(from.last_thin_id());
    *to.mutable_deleted_thin_ids() = from.deleted_thin_ids();
    to.set_node(from.node());
    *to.mutable_standbys() = from.standbys();
    to.set_owner(from.owner());
    to.set_epoch(from.epoch());
    *to.mutable_past_failovers() = from.past_failovers();
    *to.mutable_unreleased() = from.unreleased();
    to.set_boot(from.boot());
    to.set_fenced(from.fenced());
    to.set_retires(from.retires());
    to.set_id_range(from.id_range());
    to.set_last_id_range(from.last_id_range());
    if (from.has_placement())
        *to.mutable_placement() = from.placement();
    if (from.has_snapshot_failure())
        *to.mutable_snapshot_failure() = from.snapshot_failure();
    if (from.has_scrub())
        *to.mutable_scrub() = from.scrub();
    if (from.has_owner_change())
        *to.mutable_owner_change() = from.owner_change();
    if (from.has_own_moves())
        *to.mutable_own_moves() = from.own_moves();
    if (from.has_preferred_owner())
        to.set_preferred_owner(from.preferred_owner());
}

/// Copies in either direction between v1::Volume and v1::VolumeRecord::Device.
template <class From, class To>
void copy_device_fields(const From& from, To& to) {
    to.set_uuid(from.uuid());
    to.set_thin_id(from.thin_id());
    to.set_size_bytes(from.size_bytes());
    *to.mutable_earlier_sizes() = from.earlier_sizes();
    to.set_deleting(from.deleting());
    if (from.has_pending_thin())
        *to.mutable_pending_thin() = from.pending_thin();
    if (from.has_growth())
        *to.mutable_growth() = from.growth();
    if (from.has_flatten())
        *to.mutable_flatten() = from.flatten();
}

/// Copies in either direction between the main v1::Volume and its v1::VolumeRecord.
template <class From, class To>
void copy_settings(const From& from, To& to) {
    *to.mutable_labels() = from.labels();
    *to.mutable_hosts() = from.hosts();
    *to.mutable_detaching_hosts() = from.detaching_hosts();
    to.set_mode(from.mode());
    to.set_tls_hosts(from.tls_hosts());
    if (from.has_origin())
        *to.mutable_origin() = from.origin();
    if (from.has_identity())
        *to.mutable_identity() = from.identity();
    if (from.has_migration())
        *to.mutable_migration() = from.migration();
    if (from.has_attachments())
        *to.mutable_attachments() = from.attachments();
}

}  // namespace

std::vector<std::pair<const std::string&, const v1::Volume&>> base_volumes(const Cluster& cluster) {
    std::vector<std::pair<const std::string&, const v1::Volume&>> entries;
    entries.reserve(cluster.volumes.size());
    for (const auto& [name, volume] : cluster.volumes) {
        if (is_base(volume))
            entries.emplace_back(name, volume);
    }
    return entries;
}

const v1::Volume& base_of(const Cluster& cluster, const v1::Volume& volume) {
    const v1::Volume* base =
        is_base(volume) ? nullptr : find_uuid(cluster.volumes, volume.leg_set());
    return base == nullptr ? volume : *base;
}

std::vector<const v1::Volume*> volumes_on(const Cluster& cluster, const std::string& leg_set) {
    std::vector<const v1::Volume*> volumes;
    for (const auto& [name, volume] : cluster.volumes) {
        if (leg_set_of(volume) == leg_set)
            volumes.push_back(&volume);
    }
    return volumes;
}

std::vector<const v1::Volume*> bottom_up(const Cluster& cluster) {
    std::vector<const v1::Volume*> volumes;
    volumes.reserve(cluster.volumes.size());
    for (const auto& [name, volume] : cluster.volumes)
        volumes.push_back(&volume);
    std::ranges::stable_sort(volumes, {}, [](const v1::Volume* volume) {
        return std::pair(!volume->has_leg_of(), !is_base(*volume));
    });
    return volumes;
}

std::string own_uuid(const v1::Volume& volume, const std::string& uuid) {
    return is_base(volume) ? uuid : xor_uuids(uuid, volume.uuid(), volume.leg_set());
}

v1::LegSet split_leg_set(const v1::Volume& volume) {
    v1::LegSet leg_set;
    leg_set.set_uuid(leg_set_of(volume));
    copy_leg_set_fields(volume, leg_set);
    set_unknown_fields(leg_set, volume.unknown().leg_set());
    for (v1::Leg& leg : *leg_set.mutable_legs()) {
        leg.clear_size_bytes();
        leg.clear_preallocate();
    }
    for (v1::Controller& standby : *leg_set.mutable_standbys()) {
        standby.set_uuid(own_uuid(volume, standby.uuid()));
        standby.clear_port_offset();
    }
    return leg_set;
}

v1::LegSet::Ports split_ports(const v1::Volume& volume) {
    v1::LegSet::Ports ports;
    ports.set_first(volume.port_offset());
    set_unknown_fields(ports, volume.unknown().ports());
    for (const v1::Controller& standby : volume.standbys())
        (*ports.mutable_standbys())[own_uuid(volume, standby.uuid())] = standby.port_offset();
    return ports;
}

void add_device(v1::VolumeRecord& record, const v1::Volume& volume) {
    record.set_uuid(record_uuid(volume));
    Device& device = *record.add_devices();
    copy_device_fields(volume, device);
    set_unknown_fields(record, volume.unknown().record());
    set_unknown_fields(device, volume.unknown().device());
    device.set_leg_set(leg_set_of(volume));
    device.set_preallocate(std::ranges::any_of(volume.legs(), &v1::Leg::preallocate));
    store_role(volume, record, device);
    if (!is_part(volume))
        copy_settings(volume, record);
    else if (volume.has_frontend_of())
        record.set_mode(volume.mode());
}

v1::Volume join(const v1::VolumeRecord& record, const Device& device, const v1::LegSet& leg_set) {
    v1::Volume volume;
    copy_device_fields(device, volume);
    copy_leg_set_fields(leg_set, volume);
    if (device.leg_set() != device.uuid())
        volume.set_leg_set(device.leg_set());
    load_role(record, device, volume);
    if (!is_part(volume))
        copy_settings(record, volume);
    else if (volume.has_frontend_of())
        volume.set_mode(record.mode());
    for (v1::Leg& leg : *volume.mutable_legs()) {
        leg.set_size_bytes(device.size_bytes() / static_cast<std::uint64_t>(volume.legs_size()));
        leg.set_preallocate(device.preallocate());
    }
    const auto found = leg_set.ports().find(device.uuid());
    const v1::LegSet::Ports& ports =
        found == leg_set.ports().end() ? v1::LegSet::Ports::default_instance() : found->second;
    volume.set_port_offset(ports.first());
    for (v1::Controller& standby : *volume.mutable_standbys()) {
        const auto port = ports.standbys().find(standby.uuid());
        standby.set_port_offset(port == ports.standbys().end() ? 0 : port->second);
        standby.set_uuid(own_uuid(volume, standby.uuid()));
    }
    v1::UnknownFields unknown;
    unknown.set_record(unknown_fields(record));
    unknown.set_device(unknown_fields(device));
    unknown.set_leg_set(unknown_fields(leg_set));
    unknown.set_ports(unknown_fields(ports));
    if (unknown.ByteSizeLong() != 0)
        *volume.mutable_unknown() = std::move(unknown);
    return volume;
}

void put(Cluster& cluster, const v1::Volume& volume) {
    const v1::Volume& stored = cluster.volumes[volume.name()] = volume;
    if (stored.last_thin_id() == 0)
        return;  // the leg set has never had another volume
    v1::LegSet leg_set = split_leg_set(stored);
    for (auto& [name, other] : cluster.volumes) {
        if (&other == &stored || leg_set_of(other) != leg_set.uuid())
            continue;
        v1::VolumeRecord record;
        add_device(record, other);
        (*leg_set.mutable_ports())[other.uuid()] = split_ports(other);
        other = join(record, record.devices(0), leg_set);
    }
}

Result<std::uint32_t> allocate_thin_id(v1::Volume& volume) {
    if (volume.last_thin_id() >= kMaxThinId)
        return fail(Code::no_space,
                    "its pools have used all 16 million ids for snapshots and clones: copy the "
                    "data to a new volume");
    volume.set_last_thin_id(volume.last_thin_id() + 1);
    return volume.last_thin_id();
}

}  // namespace dnvme::model
