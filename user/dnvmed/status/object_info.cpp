// SPDX-License-Identifier: Apache-2.0
#include "status/object_info.h"

#include <fmt/format.h>

#include "model/attachments.h"
#include "model/controllers.h"
#include "model/fields.h"
#include "model/names.h"
#include "model/ports.h"
#include "model/sparse.h"

namespace dnvme::daemon {

namespace {

// The API enums and the record enums must have the same numeric values.
static_assert(int{v1::MemberInfo::Sync_MAX} == int{v1::LogicalDisk::Sync_MAX});
static_assert(int{v1::MemberInfo::FaultReason_MAX} == int{v1::LogicalDisk::FaultReason_MAX});

/// A deleted host with the same name may have an earlier entry.
v1::AttachmentInfo attachment_info(const v1::Volume& volume, const std::string& host) {
    const model::Attachment* latest = &model::Attachment::default_instance();
    for (const model::Attachment& entry : volume.attachments().entries()) {
        latest = entry.host() == host ? &entry : latest;
    }
    v1::AttachmentInfo info;
    info.set_host(host);
    info.set_nsid(model::shown_nsid(
        *latest, volume.has_identity() ? volume.identity().nsid() : model::exported_nsid));
    if (model::is_active_active(volume) && !model::is_read_only(volume)) {
        info.set_frontend(model::frontend_for(volume, *latest));
    }
    return info;
}

}  // namespace

v1::NodeInfo info_of(const v1::Node& node) {
    auto info = model::converted<v1::NodeInfo>(node);
    info.set_port_count(model::port_count(node));
    return info;
}

v1::DiskInfo info_of(const v1::Disk& disk) {
    return model::converted<v1::DiskInfo>(disk);
}

v1::VolumeInfo info_of(const v1::Volume& volume) {
    auto info = model::converted<v1::VolumeInfo>(volume);
    for (const std::string& host : volume.hosts()) {
        *info.add_attachments() = attachment_info(volume, host);
    }
    info.set_leg_of(volume.leg_of().volume_uuid());
    info.set_frontend_of(volume.frontend_of().volume_uuid());
    info.set_frontend_number(model::frontend_number(volume));
    info.set_read_only(model::is_read_only(volume));
    info.set_retained(volume.has_retained());
    info.set_source(volume.filled_by().empty() ? volume.source() : volume.filled_by());
    info.set_mode(volume.mode() == v1::MODE_UNSPECIFIED ? v1::MODE_ACTIVE_STANDBY : volume.mode());
    info.set_automatic_switchovers(volume.own_moves().count());
    info.set_frees_space(!volume.deleted_thin_ids().empty());
    if (volume.has_origin()) {
        *info.mutable_origin() = volume.origin().source();
    }
    for (int i = 0; i < volume.legs_size(); ++i) {
        info.mutable_legs(i)->set_pool_data_bytes(model::usable_bytes(volume.legs(i)));
        info.mutable_legs(i)->set_encrypted(volume.legs(i).has_key());
        info.mutable_legs(i)->set_cluster_key_id(volume.legs(i).key().key_id());
    }
    return info;
}

v1::SnapshotInfo info_of(const v1::Snapshot& snapshot) {
    return model::converted<v1::SnapshotInfo>(snapshot);
}

v1::HostInfo info_of(const v1::Host& host) {
    auto info = model::converted<v1::HostInfo>(host);
    info.set_authenticates(host.has_secret());
    info.set_cluster_key_id(host.secret().key_id());
    if (host.has_secret()) {
        // Derive the id from the ciphertext, because the record does not contain the plain secret.
        info.set_secret_id(
            fmt::format("{:016x}", std::hash<std::string>()(host.secret().SerializeAsString())));
    }
    return info;
}

v1::HeadInfo info_of(const v1::Head& head) {
    return model::converted<v1::HeadInfo>(head);
}

}  // namespace dnvme::daemon
