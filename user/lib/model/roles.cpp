// SPDX-License-Identifier: Apache-2.0
#include "model/roles.h"

#include <algorithm>

#include <fmt/format.h>

#include "model/transfers.h"

namespace dnvme::model {
namespace {

using StoredDevice = v1::VolumeRecord::Device;

/// The default instance unless is_part().
const v1::Volume::Whole& whole_of(const v1::Volume& part) {
    return part.has_leg_of() ? part.leg_of() : part.frontend_of();
}

void refer_to(v1::Volume::Whole& role, const v1::Volume& whole, std::uint32_t number) {
    role.set_volume_uuid(whole.uuid());
    role.set_number(number);
    role.set_read_only(is_read_only(whole));
}

void load_own_role(const v1::VolumeRecord& record, v1::Volume& volume) {
    if (!record.copy_of().empty())
        volume.mutable_copy_of()->set_volume_uuid(record.copy_of());
    else if (record.retained())
        volume.mutable_retained();
    else if (is_transfer_name(record.name()))
        volume.mutable_transfer()->set_is_export(record.read_only());
    else if (record.read_only())
        volume.mutable_attached_snapshot();
    else if (record.has_replica())
        *volume.mutable_replica() = record.replica();
}

}  // namespace

bool is_read_only(const v1::Volume& volume) {
    return volume.has_attached_snapshot() || volume.transfer().is_export() ||
           whole_of(volume).read_only();
}

const std::string& name_of_whole(const v1::Volume& volume) {
    if (volume.has_replica())
        return volume.replica().volume_name();
    return is_part(volume) ? whole_of(volume).volume_name() : volume.name();
}

std::string leg_name(const std::string& volume, int number) {
    return fmt::format("{}/{}", volume, number);
}

std::string frontend_name(const std::string& volume, std::uint32_t number) {
    return fmt::format("{}/frontend{}", volume, number);
}

void make_leg_of(v1::Volume& part, const v1::Volume& whole, std::uint32_t number) {
    refer_to(*part.mutable_leg_of(), whole, number);
    set_name_of_whole(part, whole.name());
}

void make_frontend_of(v1::Volume& part, const v1::Volume& whole, std::uint32_t number) {
    refer_to(*part.mutable_frontend_of(), whole, number);
    set_name_of_whole(part, whole.name());
}

void set_name_of_whole(v1::Volume& volume, const std::string& name) {
    if (volume.has_leg_of()) {
        volume.mutable_leg_of()->set_volume_name(name);
        volume.set_name(leg_name(name, static_cast<int>(volume.leg_of().number())));
    } else if (volume.has_frontend_of()) {
        volume.mutable_frontend_of()->set_volume_name(name);
        volume.set_name(frontend_name(name, frontend_number(volume)));
    } else {
        volume.set_name(name);
    }
}

/// The parts of a volume can outlive its main device, so they also provide the name.
void store_role(const v1::Volume& volume, v1::VolumeRecord& record, StoredDevice& device) {
    record.set_read_only(is_read_only(volume));
    if (is_part(volume)) {
        device.set_role(volume.has_leg_of() ? StoredDevice::LEG : StoredDevice::FRONTEND);
        device.set_number(whole_of(volume).number());
        if (record.name().empty())
            record.set_name(name_of_whole(volume));
        return;
    }
    record.set_name(volume.name());
    record.set_source(volume.filled_by().empty() ? volume.source() : volume.filled_by());
    record.set_copy_of(volume.copy_of().volume_uuid());
    record.set_retained(volume.has_retained());
    if (volume.has_replica())
        *record.mutable_replica() = volume.replica();
}

void load_role(const v1::VolumeRecord& record, const StoredDevice& device, v1::Volume& volume) {
    if (device.role() == StoredDevice::LEG || device.role() == StoredDevice::FRONTEND) {
        v1::Volume::Whole& whole = device.role() == StoredDevice::LEG
                                       ? *volume.mutable_leg_of()
                                       : *volume.mutable_frontend_of();
        whole.set_volume_uuid(record.uuid());
        whole.set_number(device.number());
        whole.set_read_only(record.read_only());
    } else {
        load_own_role(record, volume);
        if (is_transfer_name(record.source()))
            volume.set_filled_by(record.source());
        else
            volume.set_source(record.source());
    }
    set_name_of_whole(volume, record.name());
}

bool is_listed(const v1::VolumeRecord& record) {
    v1::Volume volume;
    load_own_role(record, volume);
    return (is_ordinary(volume) || volume.has_retained() || volume.has_replica()) &&
           std::ranges::count(record.devices(), StoredDevice::MAIN, &StoredDevice::role) != 0;
}

}  // namespace dnvme::model
