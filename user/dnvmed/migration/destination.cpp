// SPDX-License-Identifier: Apache-2.0
#include "migration/destination.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/size.h"
#include "base/unix_time.h"
#include "base/uuid.h"
#include "migration/ending.h"
#include "model/attachments.h"
#include "model/cluster_keys.h"
#include "model/feature_level.h"
#include "model/find_uuid.h"
#include "model/migration.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "operations/keys.h"
#include "operations/snapshot/flatten.h"
#include "operations/volume/design.h"
#include "operations/volume/volumes.h"
#include "status/migration_view.h"

namespace dnvme::daemon {
namespace {

using SourceHost = v1::SyncMigrationRequest::Host;

Result<v1::WrappedKey> wrap_key(const model::Cluster& cluster, const std::string& key,
                                const std::string& bound_to) {
    if (key.size() != keys::kDhchapKeyBytes) {
        return fail(Code::invalid, "a key of the source has a wrong size");
    }
    return model::wrapping_key_id(cluster).and_then([&](const std::string& id) {
        return cluster.key_ring->wrap(id, keys::Secret(key), bound_to);
    });
}

Status set_key(const model::Cluster& cluster, const std::string& key, v1::Host& host) {
    host.clear_secret();
    return key.empty() ? Status()
                       : wrap_key(cluster, key, host.uuid()).map([&](v1::WrappedKey wrapped) {
                             *host.mutable_secret() = std::move(wrapped);
                         });
}

Result<v1::Host> register_host(const model::Cluster& cluster, const SourceHost& wanted) {
    const auto is_node = [&](const auto& node) {
        return model::node_nqn(node.second.uuid()) == wanted.nqn();
    };
    if (std::ranges::any_of(cluster.nodes, is_node)) {
        return fail(Code::exists, fmt::format("a node has the NQN of host '{}'", wanted.name()));
    }
    v1::Host host;
    host.set_uuid(make_uuid());
    host.set_name(wanted.name());
    host.set_nqn(wanted.nqn());
    return check_new_name(cluster.hosts, "host", wanted.name())
        .and_then([&] { return model::check_nqn(wanted.nqn()); })
        .and_then([&] { return set_key(cluster, wanted.key(), host); })
        .map([&] { return host; });
}

/// Returns the local record for a host of the source, and adds it to @p edits if it is new or
/// changed. A new secret is adopted only for hosts attached to @p volume, because other hosts may
/// use other volumes in this cluster.
Result<v1::Host> adopt_host(const model::Cluster& cluster, const v1::Volume& volume,
                            const SourceHost& wanted, std::vector<Edit>& edits) {
    const auto known = std::ranges::find(cluster.hosts, wanted.nqn(),
                                         [](const auto& entry) { return entry.second.nqn(); });
    if (known == cluster.hosts.end()) {
        return register_host(cluster, wanted).map([&](const v1::Host& host) {
            edits.emplace_back(host);
            return host;
        });
    }
    v1::Host host = known->second;
    const auto key = check_not_deleting("host", host).and_then([&] {
        return host.has_secret() ? model::unwrap_key(cluster, host.secret(), host.uuid())
                                 : keys::Secret();
    });
    if (!key || key->reveal() == wanted.key()) {
        return key.map([&](const auto& /*same*/) { return host; });
    }
    if (std::ranges::count(volume.hosts(), host.name()) == 0) {
        return fail(Code::exists,
                    fmt::format("host '{}' is registered with another secret: delete it there, or "
                                "turn its authentication off in both clusters",
                                host.name()));
    }
    return set_key(cluster, wanted.key(), host).map([&] {
        edits.emplace_back(host);
        return host;
    });
}

/// Attaches the hosts of the source to @p volume. Returns the edits of host records.
Result<std::vector<Edit>> adopt_hosts(const model::Cluster& cluster,
                                      const v1::SyncMigrationRequest& request, v1::Volume& volume) {
    std::vector<Edit> edits;
    std::set<std::string> names;
    const bool has_attachments = request.has_attachments() && model::records_attachments(cluster);
    if (has_attachments) {
        *volume.mutable_attachments() = request.attachments();
    }
    for (const SourceHost& wanted : request.hosts()) {
        const auto host = adopt_host(cluster, volume, wanted, edits);
        if (auto able = host.and_then(
                [&](const v1::Host& one) { return check_authenticates(cluster, volume, one); });
            !able) {
            return pass(able.error());
        }
        names.insert(host->name());
        if (has_attachments) {
            model::edit_attachment(volume, *host);  // its name may differ here
        }
    }
    volume.mutable_hosts()->Assign(names.begin(), names.end());
    return edits;
}

Status check_identity(const v1::NamespaceIdentity& identity) {
    constexpr std::size_t kSerialLength = 20;
    const bool is_valid = identity.subsystem_nqn().find('/') == std::string::npos &&
                          model::check_nqn(identity.subsystem_nqn()) && identity.nsid() != 0 &&
                          identity.nsid() <= model::kMaxNsid && is_uuid(identity.uuid()) &&
                          is_uuid(identity.nguid()) && identity.serial().size() <= kSerialLength;
    return is_valid ? Status() : fail(Code::invalid, "the identity of the volume is not valid");
}

/// Checks that no other object has the same uuid or identity, because both name kernel objects.
Status check_is_new(const model::Cluster& cluster, const v1::Volume& volume) {
    const std::string nqn = model::exported_nqn(volume, model::controllers_of(volume).front());
    const auto is_taken = [&](const std::string& uuid) {
        return uuid == volume.uuid() || model::subsystem_nqn(uuid) == nqn;
    };
    for (const auto& [name, other] : cluster.volumes) {
        bool collides =
            other.identity().subsystem_nqn() == nqn ||
            std::ranges::any_of(model::controllers_of(other), is_taken, &v1::Controller::uuid);
        for (const v1::Leg& leg : other.legs()) {
            collides |=
                std::ranges::any_of(model::LogicalDisks(leg), is_taken, &v1::LogicalDisk::uuid);
        }
        if (collides) {
            return fail(Code::exists,
                        fmt::format("its volume '{}' has the same identity: check that the context "
                                    "names another cluster; if that volume remains from an earlier "
                                    "migration, remove it and its snapshots",
                                    name));
        }
    }
    return {};
}

Status check_setup(const model::Cluster& cluster, const v1::SyncMigrationRequest& request) {
    const v1::SyncMigrationRequest::Setup& setup = request.setup();
    const v1::CreateVolumeRequest& layout = setup.layout();
    if (!is_uuid(request.volume_uuid()) || !is_uuid(request.migration_uuid())) {
        return fail(Code::invalid, "the request has no valid uuids");
    }
    if (layout.actives() > 1 || layout.replicas() != 0 || layout.mode() > v1::MODE_ACTIVE_STANDBY) {
        return fail(Code::invalid, "a volume can be migrated only to one active controller");
    }
    v1::Volume named;
    named.set_uuid(request.volume_uuid());
    if (setup.has_identity()) {
        *named.mutable_identity() = setup.identity();
    }
    return (setup.has_identity() ? check_identity(setup.identity()) : Status())
        .and_then([&] { return check_copy_rate(setup.bytes_per_s()); })
        .and_then([&] { return check_is_new(cluster, named); })
        .and_then([&] { return check_volume_name_free(cluster, layout.name()); });
}

/// The lease of the source applies only if the volume gets a standby here, too.
Result<VolumeDesign> design_arriving(const Context& context,
                                     const v1::CreateVolumeRequest& layout) {
    v1::VolumeSpec spec = spec_in(layout);
    spec.clear_lease_ms();
    if (model::feature_level(context.cluster.self) < model::kChecksumLevel) {
        spec.clear_checksums();
    }
    auto design = design_volume(context, layout.name(), spec);
    if (!design || !layout.has_lease_ms() || !model::has_lease(design->volumes.front())) {
        return design;
    }
    return set_lease(design->volumes.front(), layout.lease_ms()).map([&] { return *design; });
}

Result<Intent> create_arriving(const Context& context, const v1::SyncMigrationRequest& request) {
    const v1::SyncMigrationRequest::Setup& setup = request.setup();
    auto design = check_setup(context.cluster, request).and_then([&] {
        return design_arriving(context, setup.layout());
    });
    if (!design) {
        return pass(design.error());
    }
    v1::Volume& volume = design->volumes.front();
    if (volume.size_bytes() != setup.layout().size_bytes()) {
        return fail(Code::invalid,
                    fmt::format("the size cannot be divided among {} legs with this chunk size: "
                                "first resize the volume to a valid size, such as {}",
                                volume.legs_size(), format_size(volume.size_bytes())));
    }
    if (!volume.standbys().empty() && !model::is_multi_node(volume)) {
        return fail(Code::invalid, "the standbys must be on other nodes");
    }
    volume.set_uuid(request.volume_uuid());
    if (setup.has_identity()) {
        *volume.mutable_identity() = setup.identity();
    }
    model::avoid_id_ranges(volume, {setup.id_ranges().begin(), setup.id_ranges().end()});
    v1::Migration& migration = *volume.mutable_migration();
    migration.set_uuid(request.migration_uuid());
    migration.set_bytes_per_s(setup.bytes_per_s());
    migration.set_since_unix_s(unix_now());
    migration.mutable_own()->set_can_authenticate(can_authenticate(context.cluster, volume));
    *migration.mutable_peer() = request.source();
    const auto hosts =
        wrap_key(context.cluster, setup.key(), migration.uuid()).and_then([&](auto key) {
            *migration.mutable_secret() = std::move(key);
            return adopt_hosts(context.cluster, request, volume);
        });
    if (!hosts) {
        return pass(hosts.error());
    }
    Intent intent =
        record_migration(context, volume, fmt::format("create volume '{}'", volume.name()));
    intent.edits.insert(intent.edits.end(), hosts->begin(), hosts->end());
    intent.starts_jobs = true;
    intent.notes = std::move(design->notes);
    intent.warnings = std::move(design->warnings);
    if (!model::authenticates_links(migration)) {
        intent.warnings.emplace_back(
            "the connection between the clusters is not authenticated, because a kernel has no "
            "DH-HMAC-CHAP");
    }
    return intent;
}

/// Applies @p request to @p volume, and returns all records that change.
Result<std::vector<Edit>> follow_source(const model::Cluster& cluster,
                                        const v1::SyncMigrationRequest& request,
                                        v1::Volume& volume) {
    if (request.source().revision() < volume.migration().peer().revision()) {
        return {};
    }
    const auto before = volume.hosts();
    const std::string attachments = volume.attachments().SerializeAsString();
    const bool is_new = model::receive(*volume.mutable_migration(), request.source());
    return adopt_hosts(cluster, request, volume).map([&](std::vector<Edit> edits) {
        if (is_new || !edits.empty() || !std::ranges::equal(before, volume.hosts()) ||
            attachments != volume.attachments().SerializeAsString()) {
            volume.mutable_migration()->mutable_peer()->set_revision(request.source().revision());
            edits.emplace_back(volume);
        }
        return edits;
    });
}

/// The source commits only after it has released its term, and aborts only while it has one.
Result<Intent> end_arriving(const Context& context, const v1::MigrationSide& source,
                            v1::Volume volume) {
    model::receive(*volume.mutable_migration(), source);
    const bool is_committed = source.end() == v1::MigrationSide::COMMITTED;
    if (is_committed != model::has_term(volume)) {
        return fail(
            Code::precondition,
            "the clusters disagree about which one serves the volume: was a store restored?");
    }
    return is_committed ? keep_volume(context, volume) : drop_volume(context, volume);
}

}  // namespace

const v1::Volume* find_arriving(const model::Cluster& cluster,
                                const v1::SyncMigrationRequest& request) {
    const v1::Volume* volume = model::find_uuid(cluster.volumes, request.volume_uuid());
    const bool is_it = volume != nullptr && volume->has_migration() &&
                       !volume->migration().is_source() &&
                       volume->migration().uuid() == request.migration_uuid();
    return is_it ? volume : nullptr;
}

/// After a forced commit, this cluster claims the term, so that a source that returns stops
/// serving.
std::optional<v1::MigrationSide> describe_destination(const store::Loaded& records,
                                                      const v1::SyncMigrationRequest& request) {
    const model::Cluster& cluster = records.cluster;
    const v1::Volume* found = model::find_uuid(cluster.volumes, request.volume_uuid());
    if (found == nullptr) {
        return std::nullopt;
    }
    v1::Volume volume = *found;
    if (find_arriving(cluster, request) == nullptr) {
        if (volume.deleting() || volume.has_retained() || request.has_setup() ||
            volume.migration().uuid() == request.migration_uuid() ||
            request.source().end() != v1::MigrationSide::END_UNSPECIFIED) {
            return std::nullopt;
        }
        volume.clear_migration();
        v1::MigrationSide& own = *volume.mutable_migration()->mutable_own();
        own.set_term(request.source().term() | 1U);
        own.set_answered(request.source().request());
        own.set_failure("the destination has committed by itself: run 'dnvmectl migration commit'");
    }
    v1::MigrationSide side = describe_side(cluster, records.statuses, volume);
    side.set_revision(records.revision_base + records.revision);
    return side;
}

bool has_news(const model::Cluster& cluster, const v1::SyncMigrationRequest& request) {
    const v1::Volume* found = find_arriving(cluster, request);
    if (found == nullptr) {
        return request.has_setup();
    }
    v1::Volume volume = *found;
    const auto edits = follow_source(cluster, request, volume);
    return !edits || !edits->empty();
}

Result<Intent> accept_source(const Context& context, const v1::SyncMigrationRequest& request) {
    if (auto valid = check_side(request.source()); !valid) {
        return pass(valid.error());
    }
    const v1::Volume* found = find_arriving(context.cluster, request);
    if (found == nullptr) {
        return request.has_setup() ? create_arriving(context, request)
                                   : fail(Code::conflict, "the migration has just ended");
    }
    if (request.source().end() != v1::MigrationSide::END_UNSPECIFIED) {
        return end_arriving(context, request.source(), *found);
    }
    v1::Volume volume = *found;
    return follow_source(context.cluster, request, volume).map([&](std::vector<Edit> edits) {
        Intent intent = record_migration(context, volume, "record the state of the source");
        if (!edits.empty()) {
            intent.edits = std::move(edits);
        }
        return intent;
    });
}

}  // namespace dnvme::daemon
