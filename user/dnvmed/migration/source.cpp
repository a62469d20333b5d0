// SPDX-License-Identifier: Apache-2.0
#include "migration/source.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/unix_time.h"
#include "base/uuid.h"
#include "migration/ending.h"
#include "model/attachments.h"
#include "model/cluster_keys.h"
#include "model/feature_level.h"
#include "model/find_uuid.h"
#include "model/frontends.h"
#include "model/migration.h"
#include "model/redundancy.h"
#include "model/snapshots.h"
#include "model/validity.h"
#include "operations/snapshot/flatten.h"
#include "operations/snapshot/snapshots.h"
#include "operations/volume/volumes.h"
#include "status/migration_view.h"

namespace dnvme::daemon {
namespace {

using Decision = v1::DecideMigrationRequest;

Status check_can_migrate(const model::Cluster& cluster, const v1::Volume& volume) {
    const auto refuse = [&](const char* why) {
        return fail(Code::precondition, fmt::format("volume '{}' {}", volume.name(), why));
    };
    if (model::is_multi_active(volume)) {
        return refuse(
            "has several active controllers, and cannot be migrated: export and import a "
            "snapshot of it instead");
    }
    if (volume.has_retained() || volume.has_attached_snapshot() || volume.has_transfer()) {
        return refuse("is not a writable volume");
    }
    if (!volume.standbys().empty() && !model::is_multi_node(volume)) {
        return refuse("has standbys on its own node: remove them with 'dnvmectl volume set'");
    }
    if (volume.has_growth()) {
        return refuse("is being resized: try again when that has ended");
    }
    return check_own(volume)
        .and_then([&] { return check_not_deleting("volume", volume); })
        .and_then([&] { return model::check_valid(cluster, volume); })
        .and_then([&] { return check_no_findings(cluster, volume); })
        .and_then([&] { return check_thins_at_rest(cluster, volume); });
}

/// The placement rules and the site refer to the labels of this cluster, and are left behind.
v1::CreateVolumeRequest layout_for(const v1::StartMigrationRequest& request,
                                   const v1::Volume& volume) {
    v1::VolumeSpec spec = spec_of(volume);
    spec.clear_placement();
    spec.mutable_placement()->set_anti_affinity(volume.placement().anti_affinity());
    v1::VolumeSpec changes = spec_in(request.layout());
    model::clear_fields(changes, request);
    model::merge_fields(request, changes);
    changes.clear_size_bytes();
    changes.clear_sector_bytes();
    changes.clear_tls();
    changes.clear_labels();
    auto layout = model::converted<v1::CreateVolumeRequest>(with_changes(spec, changes));
    layout.set_name(request.layout().name().empty() ? volume.name() : request.layout().name());
    return layout;
}

Status set_destination(const model::Cluster& cluster, const v1::ClientContext& destination,
                       v1::Migration& migration) {
    *migration.mutable_endpoints() = destination.endpoints();
    return model::wrapping_key_id(cluster)
        .and_then([&](const std::string& key_id) {
            return cluster.key_ring->wrap(key_id, keys::Secret(destination.SerializeAsString()),
                                          migration.uuid());
        })
        .map([&](v1::WrappedKey credential) {
            *migration.mutable_credential() = std::move(credential);
        });
}

Status add_setup(const model::Cluster& cluster, const v1::Volume& volume,
                 v1::SyncMigrationRequest::Setup& setup) {
    const v1::Migration& migration = volume.migration();
    setup.mutable_layout()->ParseFromString(migration.layout());
    if (volume.has_identity()) {
        *setup.mutable_identity() = volume.identity();
    }
    for (const v1::Controller& controller : model::controllers_of(volume)) {
        setup.add_id_ranges(controller.id_range());
    }
    setup.set_bytes_per_s(migration.bytes_per_s());
    return model::unwrap_key(cluster, migration.secret(), migration.uuid())
        .map([&](const keys::Secret& key) { setup.set_key(key.reveal()); });
}

/// Whether the destination has confirmed the end of the migration.
bool confirms_end(const Exchange& exchange) {
    return exchange.response && !exchange.response->has_destination() &&
           exchange.request.source().end() != v1::MigrationSide::END_UNSPECIFIED;
}

std::string failure_of(const Exchange& exchange) {
    if (!exchange.response) {
        return exchange.response.error().message();
    }
    return exchange.response->has_destination()
               ? ""
               : "it no longer has the volume: run 'dnvmectl migration abort --force'";
}

/// Returns whether @p migration has changed.
bool apply_exchange(v1::Migration& migration, const Exchange& exchange) {
    const std::string failure = failure_of(exchange);
    const bool is_new_failure = failure != migration.exchange_failure();
    migration.set_exchange_failure(failure);
    return (failure.empty() && model::receive(migration, exchange.response->destination())) ||
           is_new_failure;
}

/// Checks that the hosts can move to the cluster of @p next.
Status check_can_switch(const model::Cluster& cluster, const v1::Volume& volume,
                        const v1::MigrationSide& serving, const v1::MigrationSide& next) {
    const char* where = model::has_term(volume) ? "destination" : "source";
    if (!volume.migration().exchange_failure().empty()) {
        return fail(Code::precondition,
                    "the destination is not available: " + volume.migration().exchange_failure());
    }
    if (!serving.problem().empty()) {
        return fail(Code::precondition,
                    "the serving cluster cannot switch now: " + serving.problem());
    }
    if (!serving.in_sync()) {
        return fail(Code::precondition,
                    fmt::format("the copy in the {} is not in sync: wait for that; see 'dnvmectl "
                                "migration show {}'",
                                where, volume.name()));
    }
    if (!next.problem().empty()) {
        return fail(Code::precondition,
                    fmt::format("the {} cannot serve the volume now: {}", where, next.problem()));
    }
    if (next.feature_level() < model::kHostViewLevel &&
        std::ranges::any_of(model::attached_hosts(cluster, volume), [&](const std::string& nqn) {
            return model::attachment_of(volume, nqn).generation() != 0;
        })) {
        return fail(Code::precondition,
                    fmt::format("the {} cannot show a host the namespace ID that it uses: upgrade "
                                "that cluster to feature level {}",
                                where, model::kHostViewLevel));
    }
    if (const auto hosts = hosts_without_path(cluster, volume, next); !hosts.empty()) {
        return fail(Code::precondition,
                    fmt::format("host {} has no path to the {}: run 'dnvmectl host connect {}' on "
                                "it, or detach it",
                                fmt::join(hosts, ", "), where, volume.name()));
    }
    return {};
}

void request_switchover(v1::Migration& migration) {
    migration.mutable_own()->set_request(
        std::max(migration.own().request(), migration.peer().answered()) + 1);
}

Status decide_cutover(const Context& context, v1::Volume& volume) {
    v1::Migration& migration = *volume.mutable_migration();
    if (!model::has_term(migration)) {
        return fail(Code::exists, "the destination already serves it");
    }
    return check_can_switch(context.cluster, volume,
                            describe_side(context.cluster, context.statuses, volume),
                            migration.peer())
        .map([&] { request_switchover(migration); });
}

Status decide_commit(v1::Migration& migration) {
    if (model::has_term(migration)) {
        return fail(Code::precondition,
                    "the source still serves it: run 'dnvmectl migration cutover' first");
    }
    const std::string& problem = migration.exchange_failure().empty()
                                     ? migration.peer().problem()
                                     : migration.exchange_failure();
    if (!problem.empty()) {
        return fail(Code::precondition, "the destination is not available: " + problem);
    }
    migration.mutable_own()->set_end(v1::MigrationSide::COMMITTED);
    return {};
}

Status decide_abort(const Context& context, v1::Volume& volume) {
    v1::Migration& migration = *volume.mutable_migration();
    if (model::has_term(migration)) {
        migration.mutable_own()->set_end(v1::MigrationSide::ABORTED);
        return {};
    }
    return check_can_switch(context.cluster, volume, migration.peer(),
                            describe_side(context.cluster, context.statuses, volume))
        .map([&] {
            request_switchover(migration);
            migration.set_aborts(true);
        });
}

Status decide(const Context& context, Decision::Decision decision, v1::Volume& volume) {
    const v1::Migration& migration = volume.migration();
    if (!migration.is_source()) {
        return fail(Code::precondition,
                    "this cluster is its destination: run the command in the source cluster, or "
                    "use --force if that has ended the migration or is lost");
    }
    if (model::has_ended(migration)) {
        return fail(Code::precondition,
                    "its migration has ended, and waits for the destination to confirm that: use "
                    "--force if that is lost");
    }
    // An abort takes precedence over a cutover as long as the source has not released its term.
    if (decision == Decision::ABORT && model::has_term(migration)) {
        return decide_abort(context, volume);
    }
    if (model::is_switching(migration)) {
        return fail(Code::conflict, "it is being switched over: try again when that has ended");
    }
    if (decision == Decision::COMMIT) {
        return decide_commit(*volume.mutable_migration());
    }
    return decision == Decision::ABORT ? decide_abort(context, volume)
                                       : decide_cutover(context, volume);
}

std::string describe_effect(Decision::Decision decision, const std::string& name) {
    if (decision == Decision::CUTOVER) {
        return fmt::format("the hosts of volume {} move to the destination", name);
    }
    return decision == Decision::COMMIT
               ? fmt::format("volume {} stays in the destination, and is deleted in the source",
                             name)
               : fmt::format("volume {} stays in the source, and is deleted in the destination",
                             name);
}

/// A copy that was never complete is not served.
Result<Intent> force_end(const Context& context, Decision::Decision decision,
                         const v1::Volume& volume, bool is_fresh) {
    const v1::Migration& migration = volume.migration();
    const bool is_commit = decision == Decision::COMMIT;
    if (decision == Decision::CUTOVER) {
        return fail(Code::invalid, "a cutover cannot be forced");
    }
    if (model::has_ended(migration) &&
        is_commit != (migration.own().end() == v1::MigrationSide::COMMITTED)) {
        return fail(Code::precondition,
                    is_commit ? "its migration was aborted" : "its migration was committed");
    }
    if (is_fresh && migration.exchange_failure().empty() && migration.peer().problem().empty()) {
        return fail(Code::precondition,
                    "the destination is available, and would keep its copy: run the command "
                    "without --force");
    }
    if (is_commit == migration.is_source()) {
        if (!model::has_term(migration)) {
            return drop_volume(context, volume);
        }
        return fail(Code::precondition,
                    is_commit ? "the source still serves it: run 'dnvmectl migration cutover' first"
                              : "this cluster serves it, and may have the only current copy: to "
                                "keep that, run 'dnvmectl migration commit --force'");
    }
    if (!model::has_term(migration) && migration.own().term() == 0 && !migration.peer().in_sync()) {
        return fail(Code::precondition, "the copy in this cluster is not complete");
    }
    Intent intent = keep_volume(context, volume);
    if (!is_commit) {
        intent.warnings.push_back(
            fmt::format("if the destination returns, keep the hosts away from it until you have "
                        "deleted volume {} there",
                        volume.name()));
    }
    if (!model::has_term(migration)) {
        intent.warnings.push_back(fmt::format(
            "volume {} loses all writes that the other cluster has acknowledged by itself{}",
            volume.name(),
            migration.peer().in_sync() ? "" : ", and may be inconsistent: check its file systems"));
    }
    return intent;
}

}  // namespace

Result<v1::Volume> design_migration(const model::Cluster& cluster,
                                    const v1::StartMigrationRequest& request) {
    auto volume = check_not_replicated(cluster, request.volume())
                      .and_then([&] { return check_copy_rate(request.bytes_per_s()); })
                      .and_then([&] { return find(cluster.volumes, "volume", request.volume()); });
    if (volume && volume->migration().is_source()) {
        return set_destination(cluster, request.destination(), *volume->mutable_migration())
            .map([&] { return *volume; });
    }
    if (auto possible =
            volume.and_then([&](const auto& one) { return check_can_migrate(cluster, one); });
        !possible) {
        return pass(possible.error());
    }
    v1::Migration& migration = *volume->mutable_migration();
    migration.set_uuid(make_uuid());
    migration.set_is_source(true);
    migration.set_bytes_per_s(request.bytes_per_s());
    migration.set_since_unix_s(unix_now());
    migration.set_layout(layout_for(request, *volume).SerializeAsString());
    migration.mutable_own()->set_can_authenticate(can_authenticate(cluster, *volume));
    model::renew_mirror(migration, v1::Migration::ZEROES);
    return model::new_wrapped_key(cluster, keys::kDhchapKeyBytes, migration.uuid())
        .and_then([&](v1::WrappedKey secret) {
            *migration.mutable_secret() = std::move(secret);
            return set_destination(cluster, request.destination(), migration);
        })
        .map([&] { return *volume; });
}

Result<Intent> start_migration(const Context& context, const v1::Volume& designed) {
    const v1::Volume* found = model::find_uuid(context.cluster.volumes, designed.uuid());
    if (found == nullptr || found->size_bytes() != designed.size_bytes()) {
        return fail(Code::conflict, "the volume was deleted or resized meanwhile");
    }
    v1::Volume volume = *found;
    if (volume.migration().uuid() == designed.migration().uuid()) {
        *volume.mutable_migration()->mutable_credential() = designed.migration().credential();
        *volume.mutable_migration()->mutable_endpoints() = designed.migration().endpoints();
        Intent intent = record_migration(
            context, volume, fmt::format("replace the credential for volume '{}'", volume.name()));
        intent.warnings.push_back(fmt::format(
            "volume {} is already being migrated: only the credential is replaced", volume.name()));
        return intent;
    }
    if (designed.migration().has_peer() || model::has_ended(designed.migration())) {
        return fail(Code::conflict, "its migration has just ended");
    }
    if (auto possible = check_can_migrate(context.cluster, volume); !possible) {
        return pass(possible.error());
    }
    *volume.mutable_migration() = designed.migration();
    Intent intent =
        record_migration(context, volume, fmt::format("migrate volume '{}'", volume.name()));
    intent.starts_jobs = true;
    if (const auto snapshots = model::snapshots_of(context.cluster, volume); !snapshots.empty()) {
        intent.warnings.push_back(fmt::format(
            "the snapshots of volume {} stay in this cluster: copy them with 'dnvmectl snapshot "
            "export' if you need them",
            volume.name()));
    }
    return intent;
}

Result<v1::ClientContext> destination_context(const model::Cluster& cluster,
                                              const v1::Volume& volume) {
    return model::unwrap_key(cluster, volume.migration().credential(), volume.migration().uuid())
        .map([](const keys::Secret& bytes) {
            v1::ClientContext context;
            context.ParseFromString(bytes.reveal());
            return context;
        });
}

Result<v1::SyncMigrationRequest> make_sync_request(const store::Loaded& records,
                                                   const v1::Volume& volume) {
    const model::Cluster& cluster = records.cluster;
    v1::SyncMigrationRequest request;
    request.set_migration_uuid(volume.migration().uuid());
    request.set_volume_uuid(volume.uuid());
    *request.mutable_source() = describe_side(cluster, records.statuses, volume);
    request.mutable_source()->set_revision(records.revision_base + records.revision);
    for (const std::string& name : volume.hosts()) {
        const auto host = find(cluster.hosts, "host", name);
        const auto key = host.and_then([&](const v1::Host& one) {
            return one.has_secret() ? model::unwrap_key(cluster, one.secret(), one.uuid())
                                    : keys::Secret();
        });
        if (!key) {
            return pass(key.error());
        }
        v1::SyncMigrationRequest::Host& added = *request.add_hosts();
        added.set_name(name);
        added.set_nqn(host->nqn());
        added.set_key(key->reveal());
    }
    if (volume.has_attachments()) {
        *request.mutable_attachments() = volume.attachments();
    }
    if (volume.migration().has_peer() || model::has_ended(volume.migration())) {
        return request;
    }
    return add_setup(cluster, volume, *request.mutable_setup()).map([&] { return request; });
}

bool has_news(const v1::Volume& volume, const Exchange& exchange) {
    v1::Migration migration = volume.migration();
    return confirms_end(exchange) || apply_exchange(migration, exchange);
}

Result<Intent> record_exchange(const Context& context, const Exchange& exchange) {
    const v1::Volume* found =
        model::find_uuid(context.cluster.volumes, exchange.request.volume_uuid());
    if (found == nullptr || found->migration().uuid() != exchange.request.migration_uuid()) {
        return fail(Code::not_found, "the migration has ended");
    }
    if (confirms_end(exchange)) {
        return exchange.request.source().end() == v1::MigrationSide::COMMITTED
                   ? drop_volume(context, *found)
                   : keep_volume(context, *found);
    }
    v1::Volume volume = *found;
    apply_exchange(*volume.mutable_migration(), exchange);
    return record_migration(context, volume, "record the state of the destination");
}

Result<Intent> decide_migration(const Context& context, const v1::DecideMigrationRequest& request,
                                bool is_fresh) {
    auto volume = find(context.cluster.volumes, "volume", request.volume());
    if (!volume) {
        return pass(volume.error());
    }
    if (!volume->has_migration()) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' is not being migrated", volume->name()));
    }
    if (request.decision() == Decision::DECISION_UNSPECIFIED ||
        !Decision::Decision_IsValid(request.decision())) {
        return fail(Code::invalid, "the request has no decision");
    }
    const std::string what = fmt::format("volume '{}'", volume->name());
    auto intent = request.force() ? force_end(context, request.decision(), *volume, is_fresh)
                                  : decide(context, request.decision(), *volume).map([&] {
                                        return record_migration(context, *volume, what);
                                    });
    if (!intent) {
        return pass(intent.error(), what);
    }
    intent->notes.push_back(describe_effect(request.decision(), volume->name()));
    return intent;
}

}  // namespace dnvme::daemon
