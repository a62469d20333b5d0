// SPDX-License-Identifier: Apache-2.0
// Volumes that move between two clusters. See Documentation/internals/migration.md.
//
// The steps in Desired::migrating come first in the plan, and share the failure scope of the
// volume. Nothing else happens to the volume unless they are in the store.
#include <cstring>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "model/migration.h"
#include "model/tls.h"
#include "plan/desired/desired_builder.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

using MigrationStep = RecordMigration::Step;

std::string owner_frontend(const v1::Volume& volume) {
    return kFrontendKind.dm_uuid(model::owner_of(volume).uuid());
}

/// Whether writes may have bypassed the copy device, or may have reached one side unnoticed.
bool has_lost_mirror(const KernelState& state, const v1::Volume& volume) {
    const std::uint64_t epoch = volume.migration().mirror_epoch();
    return epoch != 0 && (epoch != volume.epoch() || find_copy(state, volume) == nullptr);
}

std::string start_word(v1::Migration::Basis basis) {
    if (basis == v1::Migration::ZEROES)
        return "";
    return basis == v1::Migration::IDENTICAL ? DNVME_COPY_START_CHANGES : DNVME_COPY_START_COMPARE;
}

std::string failure_of(const CopyStatus& copy) {
    return fmt::format("I/O to {} has failed: {}",
                       copy.has_source_failed ? "the serving copy" : "the other cluster",
                       std::strerror(copy.sys_errno));
}

}  // namespace

void DesiredBuilder::find_link_gates() {
    for (const DmDevice* gate : kGateKind.all_in(reach_.actual())) {
        for (const std::string& below : dm_devices_below(*gate))
            gates_above_[below].insert(gate->uuid);
    }
}

/// Whether the other cluster can write to the volume through a gate other than @p except.
bool DesiredBuilder::has_link_gate(const v1::Volume& volume, const std::string& except) const {
    const auto gates = gates_above_.find(owner_frontend(volume));
    return gates != gates_above_.end() && gates->second != std::set{except};
}

void DesiredBuilder::record_migration(const v1::Volume& volume, MigrationStep step,
                                      std::string reason, bool is_identical) {
    desired_.migrating.emplace_back(RecordMigration{.step = step,
                                                    .volume_uuid = volume.uuid(),
                                                    .epoch = volume.epoch(),
                                                    .volume = volume.name(),
                                                    .mirror = volume.migration().mirror(),
                                                    .reason = std::move(reason),
                                                    .is_identical = is_identical});
}

/// Invariant 1: no host is served while a write of the other cluster could still arrive. Copies
/// that count as identical stay so until the copy device tracks the writes.
bool DesiredBuilder::may_serve_hosts(const v1::Volume& volume) const {
    if (!volume.has_migration())
        return gates_above_.empty() || !has_link_gate(volume);
    const v1::Migration& migration = volume.migration();
    return model::has_term(migration) && !has_link_gate(volume) &&
           (model::has_ended(migration) || migration.mirror_epoch() != 0 ||
            migration.basis() != v1::Migration::IDENTICAL);
}

/// Precondition: this node serves the volume, so every previous owner is fenced.
void DesiredBuilder::add_migration(const v1::Volume& volume) {
    const v1::Migration& migration = volume.migration();
    if (!volume.has_migration() || migration.own().end() == v1::MigrationSide::ABORTED)
        return;
    if (!model::has_term(migration))
        export_link(volume);
    else if (model::must_release_term(migration))
        release_term(volume);
    else if (has_lost_mirror(reach_.actual(), volume))
        record_migration(volume, MigrationStep::reset, "the owner has changed or was restarted");
    else
        add_mirror(volume);
}

/// A link is exported only after the gate of the previous one has drained and is gone.
void DesiredBuilder::export_link(const v1::Volume& volume) {
    v1::LogicalDisk link;
    link.set_uuid(model::link_to_export(volume.migration()));
    link.set_size_bytes(volume.size_bytes());
    DmDevice gate =
        gate_over_frontend(volume.legs(0), link, owner_frontend(volume), settings_.drain_ms);
    if (link.uuid().empty() || has_link_gate(volume, gate.uuid))
        return;
    const std::string nqn = model::logical_disk_nqn(link.uuid());
    add_export({.uuid = link.uuid(),
                .nqn = nqn,
                .serial = model::logical_disk_serial(link.uuid()),
                .device_uuid = gate.uuid,
                .nguid = link.uuid(),
                .hosts = {nqn},
                .port_offset = volume.migration().port_offset(),
                .size_bytes = volume.size_bytes(),
                .tls = model::has_tls_between_nodes(volume)});
    add(std::move(gate));
}

/// The frontend and its export are not desired, so the plan disconnects the hosts and waits for
/// their writes. After a failover the copies may differ, but only in unacknowledged writes.
void DesiredBuilder::release_term(const v1::Volume& volume) {
    const DmDevice* copy =
        has_lost_mirror(reach_.actual(), volume) ? nullptr : find_copy(reach_.actual(), volume);
    if (copy != nullptr) {
        for (const std::string& uuid : copy_parts(volume)) {
            if (const auto part = reach_.actual().dm.find(uuid); part != reach_.actual().dm.end())
                add(part->second);
        }
        if (!connect_link(volume) || copy->copy.state != DNVME_COPY_SYNCED)
            return record_migration(volume, MigrationStep::close_link,
                                    "the link has failed during the switchover");
    }
    if (!reach_.actual().dm.contains(owner_frontend(volume)))
        record_migration(volume, MigrationStep::release, "", copy != nullptr);
}

/// Returns whether the connection of the present link can be used.
bool DesiredBuilder::connect_link(const v1::Volume& volume) {
    const v1::Migration& migration = volume.migration();
    const auto secret = secrets_.of_links(migration);
    if (migration.own().link().empty() ||
        migration.peer().exported_link() != migration.own().link() || !secret)
        return false;
    const v1::Portal& portal = migration.peer().link_portal();
    const std::string nqn = model::logical_disk_nqn(migration.own().link());
    need({model::initiator_module});
    const Connection& wanted =
        desired_.kernel.connections[nqn] = {.nqn = nqn,
                                            .address = portal.address(),
                                            .service = static_cast<std::uint16_t>(portal.port()),
                                            .host_nqn = nqn,
                                            .device = "",
                                            .secret = *secret,
                                            .tls = model::has_tls_between_nodes(volume),
                                            .digests = true};
    const auto there = reach_.actual().connections.find(nqn);
    return there != reach_.actual().connections.end() && there->second == wanted &&
           there->second.live && there->second.size_bytes >= volume.size_bytes();
}

void DesiredBuilder::add_mirror(const v1::Volume& volume) {
    for (DmDevice& device :
         copy_devices(volume, frontend_device(volume, volume.owner(), settings_.drain_ms)))
        add(std::move(device));
    add(link_device(volume, false));
    const DmDevice* copy = find_copy(reach_.actual(), volume);
    if (copy != nullptr && volume.migration().mirror_epoch() != 0) {
        add(mirroring_frontend(volume, settings_.drain_ms));
        steer_mirror(volume, *copy);
    } else if (copy != nullptr) {
        record_migration(volume, MigrationStep::begin);
    }
}

/// Invariant 2: the other copy is recorded as stale before the copy device acknowledges a write
/// without it. Until then, the frontend holds the writes that have failed.
void DesiredBuilder::steer_mirror(const v1::Volume& volume, const DmDevice& copy) {
    const v1::Migration& migration = volume.migration();
    const char state = copy.copy.state;
    const bool is_connected = connect_link(volume);
    const bool is_broken =
        state == DNVME_COPY_FAILED || (state != DNVME_COPY_DETACHED && !is_connected);
    const DmDevice* frontend = live_frontend(volume, reach_.actual());
    if (is_broken && !migration.own().link().empty())
        record_migration(volume, MigrationStep::close_link,
                         state == DNVME_COPY_FAILED ? failure_of(copy.copy)
                                                    : "the link to the other cluster was lost");
    else if (model::has_open_request(migration))
        record_migration(volume, MigrationStep::close_link, migration.own().failure());
    else if (migration.own().link().empty() && !is_broken)
        record_migration(volume, MigrationStep::open_link);
    else if (state == DNVME_COPY_SYNCED && !is_broken && !migration.own().in_sync())
        record_migration(volume, MigrationStep::synced);
    if (is_broken)
        desired_.migrating.emplace_back(DetachCopy{.uuid = copy.uuid});
    if (frontend != nullptr && frontend->leg == DNVME_STATE_HELD)
        desired_.migrating.emplace_back(ReleaseMember{.uuid = frontend->uuid});
    if (is_broken || !is_connected)
        return;
    const DmDevice link = link_device(volume, true);
    add(link);
    const auto there = reach_.actual().dm.find(link.uuid);
    if (state == DNVME_COPY_DETACHED && there != reach_.actual().dm.end() &&
        there->second == link && frontend != nullptr && stands_on_copy(*frontend) &&
        !frontend->is_busy)
        desired_.copies.push_back({.uuid = copy.uuid, .how = start_word(migration.basis())});
}

}  // namespace dnvme::plan
