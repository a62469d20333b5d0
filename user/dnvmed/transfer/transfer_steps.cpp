// SPDX-License-Identifier: Apache-2.0
#include "transfer/transfer_steps.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/uuid.h"
#include "model/cluster_keys.h"
#include "model/encryption.h"
#include "model/flatten.h"
#include "model/leg_sets.h"
#include "model/multi_active.h"
#include "model/redundancy.h"
#include "model/sectors.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "model/transfers.h"
#include "operations/completion.h"
#include "operations/labels.h"
#include "operations/snapshot/flatten.h"
#include "operations/snapshot/snapshots.h"
#include "operations/volume/design.h"
#include "operations/volume/volumes.h"
#include "plan/layers/thin/pool_layout.h"
#include "scheduler/grow_legs.h"
#include "status/space.h"

namespace dnvme::daemon {
namespace {

std::string identity_of(const v1::Snapshot& snapshot) {
    return convert_identity(snapshot.uuid(), snapshot.volume_uuid());
}

const v1::Snapshot* find_identity(const model::Cluster& cluster, const v1::Volume& volume,
                                  const std::string& identity) {
    return model::find_uuid(cluster.snapshots, convert_identity(identity, volume.uuid()));
}

v1::Volume volume_of(const Transfer& transfer, bool is_export) {
    v1::Volume volume;
    volume.set_name(transfer.host.name());
    volume.mutable_transfer()->set_is_export(is_export);
    return volume;
}

Status give_secret(const model::Cluster& cluster, Transfer& transfer) {
    return model::new_wrapped_key(cluster, keys::kDhchapKeyBytes, transfer.host.uuid())
        .and_then([&](v1::WrappedKey wrapped) {
            *transfer.host.mutable_secret() = std::move(wrapped);
            return model::host_secret(cluster, transfer.host);
        })
        .map([&](keys::Secret secret) { transfer.secret = std::move(secret); });
}

/// @p volumes are the records of the transfer volume, the main one first. After a failure,
/// end_transfer() deletes them.
Result<Intent> open_transfer(const Context& context, Transfer& transfer,
                             std::vector<v1::Volume> volumes, std::string what) {
    v1::Volume& main = volumes.front();
    if (auto given = main.tls_hosts() ? give_secret(context.cluster, transfer) : Status(); !given) {
        return pass(given.error(), what);
    }
    main.add_hosts(transfer.host.name());
    Intent intent;
    intent.what = std::move(what);
    intent.edits = {transfer.host};
    intent.owners = {transfer.host.nqn()};
    intent.without = offline_nodes(context);
    const model::Topology topology(context.cluster);
    for (const v1::Volume& part : volumes) {
        intent.edits.emplace_back(part);
        intent.owners.push_back(part.uuid());
        if (!model::is_multi_active(part)) {
            intent.without.erase(topology.node_of(part));
        }
    }
    intent.needs = main.leg_set();
    intent.is_awaited = true;
    intent.is_recorded = [uuid = main.uuid()](const model::Cluster& now) {
        const v1::Volume* made = model::find_uuid(now.volumes, uuid);
        return made == nullptr ||
               std::ranges::none_of(model::pooled_parts(now, *made), &v1::Volume::has_pending_thin);
    };
    intent.undo = [uuid = main.uuid()](const model::Cluster& now) -> Result<std::vector<Edit>> {
        return edit_again(now.volumes, uuid, [](v1::Volume& volume) { volume.clear_hosts(); });
    };
    intent.finish = show_served(main);
    return intent;
}

Result<v1::Snapshot> find_export_base(const model::Cluster& cluster, const v1::Snapshot& snapshot,
                                      const std::string& since) {
    const std::string volume = snapshot.name().substr(0, snapshot.name().find('@'));
    auto base = find_snapshot(
        cluster, model::is_snapshot_name(since) ? since : model::snapshot_name(volume, since));
    if (base && (base->volume_uuid() != snapshot.volume_uuid() || base->uuid() == snapshot.uuid() ||
                 base->size_bytes() > snapshot.size_bytes())) {
        return fail(Code::invalid,
                    fmt::format("'{}' cannot be the base of '{}': name an earlier snapshot of the "
                                "same volume",
                                base->name(), snapshot.name()));
    }
    return base;
}

/// Checks that the snapshot of the stream does not exist yet in @p volume.
Status check_not_imported(const model::Cluster& cluster, const v1::Volume& volume,
                          const v1::StreamHeader& header) {
    if (const v1::Snapshot* same = find_identity(cluster, volume, header.identity())) {
        return fail(
            Code::exists,
            fmt::format("snapshot '{}' already has the contents of this stream", same->name()));
    }
    const std::string name = model::snapshot_name(volume.name(), model::short_name(header.name()));
    if (cluster.snapshots.contains(name)) {
        return fail(Code::exists, fmt::format("another snapshot is named '{}': delete it, or "
                                              "import into another volume",
                                              name));
    }
    return {};
}

tl::unexpected<Error> lacks_base(const std::string& volume, const v1::StreamHeader& header) {
    return fail(Code::precondition,
                fmt::format("the stream has only the changes since '{}', and volume '{}' has no "
                            "copy of that snapshot: import that first, or use a full stream",
                            header.base_name(), volume));
}

/// A placeholder snapshot that passes the leg sets of @p volume to Cloner. Its thin ids must not be
/// used.
v1::Snapshot empty_origin(const model::Cluster& cluster, const v1::Volume& volume) {
    v1::Snapshot origin;
    origin.set_volume_uuid(volume.uuid());
    for (const v1::Volume* pooled : model::pooled_parts(cluster, volume)) {
        v1::Snapshot::Part& part = *origin.add_parts();
        part.set_leg_set(model::leg_set_of(*pooled));
        part.set_state(v1::Snapshot::Part::COMPLETE);
    }
    return origin;
}

/// Reserves the space of @p snapshot, which is not in @p cluster yet, as the owner does when it
/// takes a snapshot. The snapshot takes over the space of the volume named @p transfer.
Status reserve_imported(model::Cluster& cluster, const v1::Snapshot& snapshot,
                        const std::string& transfer, const std::vector<v1::PoolSpace>& used) {
    const v1::Volume& volume = *model::find_uuid(cluster.volumes, snapshot.volume_uuid());
    for (std::size_t i = 0; i < used.size(); ++i) {
        v1::Volume source = *model::pooled_parts(cluster, volume).at(i);
        plan::note_snapshot_space(cluster, source, used[i]);
        model::Cluster after = cluster;
        after.snapshots[snapshot.name()] = snapshot;
        std::erase_if(after.volumes, [&](const auto& entry) {
            return model::name_of_whole(entry.second) == transfer;
        });
        const auto grown = plan::fit_pools(after, source);
        if (!grown) {
            return pass(grown.error());
        }
        model::put(cluster, grown->volume);
    }
    return {};
}

/// Reverts a volume that an import has created to the imported snapshot, or deletes the volume if
/// it has no snapshot.
Result<Intent> settle_import_target(const Context& context, const v1::Volume& volume) {
    const auto snapshots = model::snapshots_of(context.cluster, volume);
    if (snapshots.empty()) {
        v1::DeleteRequest request;
        request.set_name(volume.name());
        model::Cluster cluster = context.cluster;
        cluster.volumes.at(volume.name()).clear_hosts();
        return delete_volume(context.with(cluster), request);
    }
    model::Cluster cluster = context.cluster;
    cluster.volumes.at(volume.name()).clear_filled_by();
    v1::RevertVolumeRequest request;
    request.set_volume(volume.name());
    request.set_snapshot(snapshots.front()->name());
    return revert_volume(context.with(cluster), request);
}

}  // namespace

Transfer make_transfer(const std::string& node) {
    constexpr std::size_t kIdDigits = 8;
    v1::Host host;
    host.set_uuid(make_uuid());
    host.set_name(model::transfer_name(node, host.uuid().substr(0, kIdDigits)));
    host.set_nqn(model::node_nqn(host.uuid()));
    return {.host = host};
}

std::string convert_identity(const std::string& uuid, const std::string& volume_uuid) {
    // The second mask keeps the version and the variant of a random uuid.
    return xor_uuids(uuid, volume_uuid, "00000000-0000-4000-8000-000000000000");
}

Result<Intent> begin_export(const Context& context, const v1::ExportRequest& request,
                            Transfer& transfer) {
    const auto snapshot = find_snapshot(context.cluster, request.snapshot());
    if (!snapshot) {
        return pass(snapshot.error());
    }
    v1::StreamHeader& header = transfer.header;
    if (!request.since().empty()) {
        const auto base = find_export_base(context.cluster, *snapshot, request.since());
        if (!base) {
            return pass(base.error());
        }
        transfer.base = *base;
        header.set_base_identity(identity_of(*base));
        header.set_base_name(base->name());
    }
    const std::string what = fmt::format("export snapshot '{}'", snapshot->name());
    auto volumes = design_clone(context, *snapshot, volume_of(transfer, true), 0);
    if (!volumes) {
        return pass(volumes.error(), what);
    }
    transfer.volume_uuid = snapshot->volume_uuid();
    header.set_identity(identity_of(*snapshot));
    header.set_name(snapshot->name());
    header.set_size_bytes(snapshot->size_bytes());
    header.set_sector_bytes(model::sector_of(volumes->back()));
    header.set_created_unix_ms(snapshot->created_unix_ms());
    *header.mutable_labels() = snapshot->labels();
    return open_transfer(context, transfer, *std::move(volumes), what);
}

Status check_header(const v1::StreamHeader& header) {
    if (!is_uuid(header.identity()) || header.size_bytes() == 0 ||
        !model::is_sector_size(header.sector_bytes()) ||
        !(header.base_identity().empty() || is_uuid(header.base_identity()))) {
        return fail(Code::invalid, "the header of the stream is not valid: export it again");
    }
    return model::check_name("snapshot", model::short_name(header.name())).and_then([&] {
        return check_labels(header.labels());
    });
}

Result<Intent> create_import_target(const Context& context, const std::string& name,
                                    const Transfer& transfer) {
    if (!transfer.header.base_identity().empty()) {
        return lacks_base(name, transfer.header);
    }
    v1::CreateVolumeRequest request;
    request.set_name(name);
    request.set_size_bytes(transfer.header.size_bytes());
    request.set_sector_bytes(transfer.header.sector_bytes());
    request.set_encrypt(transfer.encrypt);
    auto intent = create_volume(context, request);
    if (intent) {
        std::get<v1::Volume>(intent->edits.front()).set_filled_by(transfer.host.name());
        intent->edits.emplace_back(transfer.host);
        intent->without = offline_nodes(context);
    }
    return intent;
}

Result<Intent> begin_import(const Context& context, const std::string& name, Transfer& transfer) {
    const model::Cluster& cluster = context.cluster;
    const v1::StreamHeader& header = transfer.header;
    const auto volume = find_writable_volume(context, name);
    if (!volume) {
        return pass(volume.error());
    }
    if (!volume->filled_by().empty() && volume->filled_by() != transfer.host.name()) {
        return pass(check_thins_at_rest(cluster, *volume).error());
    }
    if (auto fresh = check_not_flattening(cluster, *volume).and_then([&] {
            return check_not_imported(cluster, *volume, header);
        });
        !fresh) {
        return pass(fresh.error());
    }
    if (model::sector_of(*volume) != header.sector_bytes()) {
        return fail(Code::precondition,
                    fmt::format("the stream has sectors of {} bytes, and volume '{}' of {}: import "
                                "into a new volume",
                                header.sector_bytes(), name, model::sector_of(*volume)));
    }
    if (transfer.encrypt && !model::is_encrypted(model::gathered(cluster, *volume))) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' is not encrypted: import into a new volume", name));
    }
    const bool is_full = header.base_identity().empty();
    const v1::Snapshot* base = find_identity(cluster, *volume, header.base_identity());
    if (!is_full && (base == nullptr || !model::is_ready(cluster, *base))) {
        return lacks_base(name, header);
    }
    const v1::Snapshot origin = is_full ? empty_origin(cluster, *volume) : *base;
    const std::string what = fmt::format("import '{}' into volume '{}'", header.name(), name);
    auto volumes = design_clone(context, origin, volume_of(transfer, false),
                                std::max(header.size_bytes(), origin.size_bytes()));
    if (!volumes) {
        return pass(volumes.error(), what);
    }
    for (v1::Volume& part : *volumes) {
        if (is_full && part.has_pending_thin()) {
            part.mutable_pending_thin()->Clear();
        }
    }
    transfer.volume_uuid = volume->uuid();
    return open_transfer(context, transfer, *std::move(volumes), what);
}

/// The transfer volume gets new, empty thin devices, so that deleting it does not delete the
/// imported snapshot.
Result<Intent> commit_import(const Context& context, const Transfer& transfer,
                             const std::vector<v1::PoolSpace>& used) {
    const std::string& name = transfer.host.name();
    const v1::StreamHeader& header = transfer.header;
    const v1::Volume* volume = model::find_uuid(context.cluster.volumes, transfer.volume_uuid);
    const auto written = context.cluster.volumes.find(name);
    if (volume == nullptr || volume->has_retained() || volume->deleting() ||
        written == context.cluster.volumes.end() || written->second.deleting()) {
        return fail(Code::precondition, "the volume was deleted during the import");
    }
    if (model::is_flattening(context.cluster, *volume) ||
        leg_sets_of(context.cluster, *volume) != leg_sets_of(context.cluster, written->second)) {
        return fail(Code::conflict, "the volume was flattened during the import: import it again");
    }
    if (auto fresh = check_not_imported(context.cluster, *volume, header); !fresh) {
        return pass(fresh.error());
    }
    Intent intent;
    model::Cluster cluster = context.cluster;
    auto snapshot =
        add_snapshot(cluster, *volume, model::short_name(header.name()), make_uuid(), intent);
    if (!snapshot) {
        return pass(snapshot.error());
    }
    cluster.snapshots.erase(snapshot->name());
    snapshot->set_uuid(convert_identity(header.identity(), volume->uuid()));
    snapshot->set_size_bytes(written->second.size_bytes());
    snapshot->set_created_unix_ms(header.created_unix_ms());
    *snapshot->mutable_labels() = header.labels();
    auto part = snapshot->mutable_parts()->begin();
    for (const v1::Volume* recorded : model::pooled_parts(context.cluster, written->second)) {
        v1::Volume emptied = cluster.volumes.at(recorded->name());
        emptied.set_thin_id(part->thin_id());
        emptied.mutable_pending_thin()->Clear();
        model::put(cluster, emptied);
        part->set_thin_id(recorded->thin_id());
        part->set_state(v1::Snapshot::Part::COMPLETE);
        ++part;
    }
    intent.what = fmt::format("create snapshot '{}'", snapshot->name());
    if (auto reserved = reserve_imported(cluster, *snapshot, name, used); !reserved) {
        return pass(reserved.error(), intent.what);
    }
    for (const v1::Volume* whole : {volume, &written->second}) {
        for (const v1::Volume* pooled : model::pooled_parts(context.cluster, *whole)) {
            intent.edits.emplace_back(cluster.volumes.at(pooled->name()));
        }
    }
    if (model::is_multi_active(*volume)) {
        intent.edits.emplace_back(*volume);  // a concurrent deletion must conflict
    }
    intent.edits.emplace_back(*snapshot);
    intent.without = offline_nodes(context);
    intent.finish = [made =
                         *snapshot](const Observation& seen) -> Result<std::optional<v1::Event>> {
        v1::Event event;
        *event.mutable_snapshots()->add_snapshots() = view_snapshot(seen, made);
        return std::optional(event);
    };
    return intent;
}

Result<Intent> begin_image(const Context& context, const v1::CreateVolumeRequest& request,
                           Transfer& transfer) {
    if (request.replicas() != 0 || request.mode() == v1::MODE_HOST_MIRRORED ||
        !request.source().empty() || request.independent()) {
        return fail(Code::invalid,
                    "an image cannot be imported into a clone or a host-mirrored volume");
    }
    auto design = check_volume_name_free(context.cluster, request.name()).and_then([&] {
        return design_volume(context, request.name(), spec_in(request));
    });
    if (!design) {
        return pass(design.error());
    }
    v1::Volume& volume = design->volumes.front();
    volume.set_filled_by(transfer.host.name());
    transfer.volume_uuid = volume.uuid();
    transfer.header.set_size_bytes(volume.size_bytes());
    auto intent = open_transfer(context, transfer, design->volumes,
                                fmt::format("create volume '{}'", request.name()));
    if (intent) {
        intent->warnings = design->warnings;
    }
    return intent;
}

Result<Intent> commit_image(const Context& context, const Transfer& transfer) {
    const v1::Volume* written = model::find_uuid(context.cluster.volumes, transfer.volume_uuid);
    if (written == nullptr || written->deleting()) {
        return fail(Code::precondition, "the volume was deleted during the import");
    }
    v1::Volume volume = *written;
    volume.clear_filled_by();
    Intent intent;
    intent.what = fmt::format("complete the import of volume '{}'", volume.name());
    intent.edits = {volume};
    intent.without = offline_nodes(context);
    intent.finish = show(volume);
    return intent;
}

/// Finds transfers by their host records, which are created first and deleted last.
std::vector<std::string> transfers_of(const model::Cluster& cluster, const std::string& node) {
    std::vector<std::string> names;
    for (auto host = cluster.hosts.lower_bound(std::string(model::kTransferPrefix));
         host != cluster.hosts.end() && model::is_transfer_name(host->first); ++host) {
        const std::string served_by = model::node_of_transfer(host->first);
        if (!host->second.deleting() && (served_by == node || !cluster.nodes.contains(served_by))) {
            names.push_back(host->first);
        }
    }
    return names;
}

Result<Intent> end_transfer(const Context& context, const std::string& name) {
    v1::DeleteRequest request;
    request.set_name(name);
    if (context.cluster.volumes.contains(name)) {
        model::Cluster cluster = context.cluster;
        cluster.volumes.at(name).clear_hosts();
        return delete_volume(context.with(cluster), request);
    }
    const v1::Volume* target = nullptr;
    for (const auto& [other, volume] : context.cluster.volumes) {
        if (model::name_of_whole(volume) == name) {
            return fail(Code::conflict, fmt::format("'{}' is still being deleted", other));
        }
        if (volume.filled_by() == name && !volume.deleting()) {
            target = &volume;
        }
    }
    if (target != nullptr) {
        return settle_import_target(context, *target);
    }
    auto intent = delete_host(context, request);
    if (intent) {
        intent->without = offline_nodes(context);
        intent->finish = nullptr;
    }
    return intent;
}

}  // namespace dnvme::daemon
