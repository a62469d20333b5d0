// SPDX-License-Identifier: Apache-2.0
#include "operations/volume/volumes.h"

#include <fmt/format.h>

#include "model/find_uuid.h"
#include "model/frontends.h"
#include "model/migration.h"
#include "model/multi_active.h"
#include "model/owner_change.h"
#include "model/replicas.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "model/validity.h"
#include "operations/completion.h"

namespace dnvme::daemon {

Status check_own(const v1::Volume& volume) {
    if (volume.has_copy_of()) {
        return fail(Code::precondition,
                    fmt::format("'{}' holds the new legs of a volume that is being flattened: run "
                                "the command on that volume",
                                volume.name()));
    }
    if (!model::is_part(volume) && !volume.has_replica()) {
        return {};
    }
    const char* kind = volume.has_replica() ? "replica" : volume.has_leg_of() ? "leg" : "frontend";
    return fail(Code::precondition,
                fmt::format("volume '{}' is a {} of another volume: run the command on that volume",
                            volume.name(), kind));
}

Status check_not_migrating(const v1::Volume& volume) {
    if (!volume.has_migration()) {
        return {};
    }
    return fail(Code::conflict,
                fmt::format("volume '{0}' is being migrated: commit or abort that first; see "
                            "'dnvmectl migration show {0}'",
                            volume.name()));
}

/// During a migration, hosts may change only on the source and while it serves the volume. A detach
/// must fence the host in the serving cluster, and only the source records the hosts.
Status check_hosts_may_change(const v1::Volume& volume) {
    const v1::Migration& migration = volume.migration();
    const bool is_served_by_source =
        migration.is_source() && model::has_term(migration) && !model::has_open_request(migration);
    return is_served_by_source ? Status() : check_not_migrating(volume);
}

Status check_not_replicated(const model::Cluster& cluster, const std::string& name) {
    if (model::replicas_of(cluster, name).empty()) {
        return {};
    }
    return fail(Code::precondition,
                fmt::format("volume '{}' is host-mirrored, so it can only be attached, detached, "
                            "resized and deleted: use a volume of another mode",
                            name));
}

Result<v1::Volume> find_own_volume(const Context& context, const std::string& name) {
    if (auto plain = check_not_replicated(context.cluster, name); !plain) {
        return pass(plain.error());
    }
    auto volume = find(context.cluster.volumes, "volume", name);
    if (!volume) {
        return volume;
    }
    if (auto own = check_own(*volume); !own) {
        return pass(own.error());
    }
    if (auto stays = check_not_deleting("volume", *volume); !stays) {
        return pass(stays.error());
    }
    if (auto valid = model::check_valid(context.cluster, *volume); !valid) {
        return pass(valid.error());
    }
    return volume;
}

Result<v1::Volume> find_writable_volume(const Context& context, const std::string& name) {
    if (context.cluster.snapshots.contains(name)) {
        return fail(Code::invalid, fmt::format("'{}' is a snapshot: name a volume", name));
    }
    auto volume = find_own_volume(context, name);
    if (volume && volume->has_retained()) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' was deleted, and only keeps the pools of its "
                                "snapshots and clones",
                                name));
    }
    return volume;
}

/// A volume that was attached in the meantime is kept, because the host may have written to it.
Result<std::vector<Edit>> undo_create(const model::Cluster& cluster, const std::string& uuid) {
    const v1::Volume* made = model::find_uuid(cluster.volumes, uuid);
    if (made != nullptr && !made->hosts().empty()) {
        return fail(Code::precondition, fmt::format("it was attached to {} during the operation",
                                                    fmt::join(made->hosts(), ", ")));
    }
    if (made != nullptr && model::has_dependents(cluster, *made)) {
        return fail(Code::precondition, "it got a snapshot or a clone during the operation");
    }
    return edit_again(cluster.volumes, uuid, [](v1::Volume& v) { v.set_deleting(true); });
}

std::vector<Edit> renamed(const model::Cluster& cluster, const v1::Volume& volume,
                          const std::string& name) {
    std::vector<Edit> edits;
    for (const auto& [old_name, recorded] : cluster.volumes) {
        if (model::record_uuid(recorded) == volume.uuid()) {
            edits.emplace_back(Erase<v1::Volume>{recorded});
            v1::Volume part = recorded;
            model::set_name_of_whole(part, name);
            edits.emplace_back(std::move(part));
        }
    }
    return edits;
}

std::set<std::string> bystanders(const Context& context, const v1::Volume& volume) {
    const model::Topology topology(context.cluster);
    std::set<std::string> nodes = offline_nodes(context);
    for (const v1::Volume* frontend : model::frontends_of(context.cluster, volume)) {
        if (!model::is_fence_complete(*frontend)) {
            nodes.erase(topology.node_of(*frontend));
        }
        if (!model::is_release_settled(*frontend)) {
            nodes.erase(topology.node_of(*frontend, frontend->owner_change().from()));
        }
    }
    return nodes;
}

Status check_volume_name_free(const model::Cluster& cluster, const std::string& name) {
    if (!model::replicas_of(cluster, name).empty()) {
        return fail(Code::exists, fmt::format("volume '{}' already exists", name));
    }
    return check_new_name(cluster.volumes, "volume", name);
}

Status check_no_other_host(const v1::Volume& volume, const std::string& host) {
    for (const std::string& other : volume.hosts()) {
        if (other != host) {
            return fail(Code::precondition,
                        fmt::format("volume '{}' is attached to host '{}', and only one host may "
                                    "use it: detach it first",
                                    model::listed_name(volume), other));
        }
    }
    return {};
}

Status check_free_part(const model::Cluster& cluster, const std::string& part) {
    if (!cluster.volumes.contains(part)) {
        return {};
    }
    return fail(
        Code::precondition,
        fmt::format("{0}, a part of an earlier volume of this name, is still being deleted: try "
                    "again, or run 'dnvmectl volume delete {0}' to see the cause",
                    part));
}

}  // namespace dnvme::daemon
