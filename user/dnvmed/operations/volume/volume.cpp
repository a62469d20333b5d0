// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/failure_scopes.h"
#include "base/size.h"
#include "ha/failover.h"
#include "health/node_status.h"
#include "model/attachments.h"
#include "model/controllers.h"
#include "model/flatten.h"
#include "model/frontends.h"
#include "model/multi_active.h"
#include "model/owner_change.h"
#include "model/ports.h"
#include "model/redundancy.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "operations/completion.h"
#include "operations/keys.h"
#include "operations/snapshot/snapshots.h"
#include "operations/volume/design.h"
#include "operations/volume/pool_repair.h"
#include "operations/volume/replicas.h"
#include "operations/volume/volumes.h"

namespace dnvme::daemon {

namespace {

/// The other frontends and the legs are deleted individually, after the volume.
Result<std::optional<v1::Event>> check_all_gone(const model::Cluster& cluster,
                                                const v1::Volume& volume) {
    const bool has_parts = std::ranges::any_of(cluster.volumes, [&](const auto& entry) {
        return model::is_part(entry.second) && model::record_uuid(entry.second) == volume.uuid();
    });
    return has_parts ? fail(Code::internal, "its legs are not deleted yet: dnvmed keeps retrying")
                     : check_gone(cluster.volumes, volume.name());
}

/// Whether the node of its owner is offline.
bool is_lost(const Context& context, const v1::Volume& volume) {
    return offline_nodes(context).contains(model::Topology(context.cluster).node_of(volume));
}

/// Whether the volume may still be serving I/O. A leg that no standby can take over may keep
/// running without its daemon, so the statuses of the frontends decide in that case.
bool is_served(const Context& context, const v1::Volume& volume) {
    const model::Topology topology(context.cluster);
    const bool lacks_a_leg =
        std::ranges::any_of(model::legs_of(context.cluster, volume), [&](const v1::Volume* leg) {
            return is_lost(context, *leg) &&
                   (!model::has_lease(*leg) || model::lacks_lease(*leg) ||
                    !nodes_missed(topology, context.statuses, *leg).empty());
        });
    const auto says_down = [&](const v1::Volume& frontend) {
        const auto* reported =
            find_volume(context.statuses, topology.node_of(frontend), frontend.uuid());
        return reported != nullptr && reported->health() == v1::HEALTH_DOWN;
    };
    return std::ranges::any_of(model::frontends_of(context.cluster, volume),
                               [&](const auto* frontend) {
                                   return !frontend->fenced() && !is_lost(context, *frontend) &&
                                          !(lacks_a_leg && says_down(*frontend));
                               });
}

/// The owner of each part removes its devices and then erases its record. With @p force, the record
/// of a part whose owner is offline is erased at once. Every node removes devices that have no
/// record.
Result<std::vector<Edit>> deletion(const Context& context, v1::Volume volume, bool force) {
    std::vector<Edit> edits;
    std::vector<const v1::Volume*> parts{&volume};
    if (!model::is_part(volume)) {
        parts = model::frontends_of(context.cluster, volume);
        std::ranges::copy(model::legs_of(context.cluster, volume), std::back_inserter(parts));
    }
    for (const v1::Volume* part : parts) {
        if (!is_lost(context, *part)) {
            continue;
        }
        if (!force) {
            return fail(Code::precondition,
                        fmt::format("node '{}', which owns '{}', is offline: start its daemon "
                                    "first, or use --force if the node is permanently lost",
                                    model::Topology(context.cluster).node_of(*part), part->name()));
        }
        edits.emplace_back(Erase<v1::Volume>{*part});
        for (const v1::Volume* destination : model::destinations_of(context.cluster, *part)) {
            edits.emplace_back(Erase<v1::Volume>{*destination});
        }
        if (auto base = model::without_clone(context.cluster, *part)) {
            edits.emplace_back(*std::move(base));
        }
    }
    if (!is_lost(context, volume)) {
        volume.set_deleting(true);
        edits.emplace_back(std::move(volume));
    }
    return edits;
}

bool is_attached(const v1::Volume& volume, const std::string& host) {
    return std::ranges::find(volume.hosts(), host) != volume.hosts().end();
}

void add_host(v1::Volume& volume, const std::string& host) {
    volume.add_hosts(host);
    std::ranges::sort(*volume.mutable_hosts());
}

void cancel_detach(v1::Volume& volume, const std::string& host) {
    auto& hosts = *volume.mutable_detaching_hosts();
    hosts.erase(std::remove(hosts.begin(), hosts.end(), host), hosts.end());
}

void remove_host(v1::Volume& volume, const std::string& host) {
    cancel_detach(volume, host);
    auto& hosts = *volume.mutable_hosts();
    hosts.erase(std::remove(hosts.begin(), hosts.end(), host), hosts.end());
}

/// A detach succeeds only when the host can no longer write.
Status check_cut_off(const plan::KernelState& kernel, const v1::Volume& volume,
                     const std::string& host_nqn) {
    for (const auto& controller : model::controllers_of(volume)) {
        const auto subsystem = kernel.subsystems.find(model::exported_nqn(volume, controller));
        if (subsystem != kernel.subsystems.end() &&
            subsystem->second.allowed_hosts.contains(host_nqn)) {
            return fail(Code::internal, "the host may still be connected: dnvmed keeps retrying");
        }
    }
    return {};
}

Status check_new_volume_name(const Context& context, const std::string& name) {
    if (const auto old = context.cluster.volumes.find(name); old != context.cluster.volumes.end()) {
        if (auto stays = check_not_deleting("volume", old->second); !stays) {
            return stays;
        }
    }
    return check_volume_name_free(context.cluster, name);
}

/// Invariant 6: below feature level 2, a stock host is not restricted to one frontend.
Status check_retries(const Context& context, const v1::AttachRequest& request,
                     const v1::Volume& volume) {
    if (!model::is_active_active(volume) || model::is_read_only(volume) ||
        model::records_attachments(context.cluster) ||
        request.retries() != v1::RETRIES_UNSPECIFIED) {
        return {};
    }
    return fail(Code::invalid,
                fmt::format("several controllers serve volume '{}', which is safe for a stock host "
                            "only from feature level 2: complete the upgrade, or use a head and "
                            "give --retries ask",
                            volume.name()));
}

/// The frontend with the fewest hosts, among those that serve.
const v1::Volume& choose_frontend(const Context& context, const v1::Volume& volume) {
    const model::Topology topology(context.cluster);
    const std::set<std::string> offline = offline_nodes(context);
    return *std::ranges::min(
        model::frontends_of(context.cluster, volume), {}, [&](const v1::Volume* frontend) {
            return std::pair(frontend->fenced() || offline.contains(topology.node_of(*frontend)),
                             model::count_steered(context.cluster, volume, frontend->uuid()));
        });
}

/// Call before the host is added to the volume.
void begin_attachment(const Context& context, const v1::AttachRequest& request,
                      const v1::Host& host, v1::Volume& volume, Intent& intent) {
    if (!model::records_attachments(context.cluster) || model::is_read_only(volume)) {
        return;
    }
    model::Attachment& attachment = model::note_attach(volume, host);
    if (attachment.generation() != 0 && !volume.has_replica()) {
        const auto identity = model::exported_identity(volume, model::owner_of(volume));
        intent.notes.push_back(
            fmt::format("the host sees the volume as namespace {}, so that writes from an earlier "
                        "attachment cannot reach it; remove its earlier connections first",
                        model::shown_nsid(attachment, identity.nsid())));
    }
    if (model::steers_hosts(context.cluster, volume)) {
        const v1::Volume& frontend = choose_frontend(context, volume);
        attachment.set_frontend(frontend.uuid());
        attachment.set_asks(request.retries() == v1::RETRIES_ASK);
        intent.notes.push_back(fmt::format(
            "a stock host uses the controller on node {}{}; a head can use all",
            model::Topology(context.cluster).node_of(frontend),
            attachment.asks() ? ", and with --retries ask waits if it loses that path" : ""));
    }
}

/// All frontends export the volume to its hosts. Their nodes therefore take part in the request,
/// and their failures fail it.
void change_hosts(const Context& context, const v1::Volume& volume, const v1::Host& host,
                  Intent& intent) {
    intent.edits = {volume};
    intent.owners = {volume.uuid(), host.nqn()};
    intent.without = bystanders(context, volume);
    for (const v1::Volume* frontend : model::frontends_of(context.cluster, volume)) {
        if (frontend->uuid() != volume.uuid()) {
            intent.edits.emplace_back(*frontend);
            intent.owners.push_back(frontend->uuid());
        }
    }
}

/// Before the first attach no host knows the TCP ports of a volume, so busy ones can still change.
/// Precondition: the edits of @p intent are the frontends of the volume.
Status avoid_busy_ports(const Context& context, bool is_first_host, Intent& intent) {
    model::Cluster cluster = context.cluster;
    std::set<std::string> frontends;
    for (const Edit& edit : intent.edits) {
        const auto& frontend = std::get<v1::Volume>(edit);
        cluster.volumes[frontend.name()] = frontend;
        frontends.insert(frontend.name());
        for (const v1::Controller& controller : model::controllers_of(frontend)) {
            intent.owners.push_back(
                FailureScopes::of_busy_port(model::exported_nqn(frontend, controller)));
        }
    }
    if (!is_first_host) {
        return {};
    }
    if (auto moved = model::assign_ports(context.cluster, cluster, {.controllers = frontends});
        !moved) {
        return pass(moved.error());
    }
    for (Edit& edit : intent.edits) {
        edit = cluster.volumes.at(std::get<v1::Volume>(edit).name());
    }
    return {};
}

/// The nodes without a controller of @p volume. A failure on them cannot keep a host connected.
std::set<std::string> nodes_without_controller(const model::Cluster& cluster,
                                               const v1::Volume& volume) {
    const model::Topology topology(cluster);
    const auto frontends = model::frontends_of(cluster, volume);
    std::set<std::string> nodes;
    for (const auto& entry : cluster.nodes) {
        if (std::ranges::none_of(frontends, [&](const v1::Volume* frontend) {
                return topology.has_controller_on(*frontend, entry.first);
            })) {
            nodes.insert(entry.first);
        }
    }
    return nodes;
}

/// Adds a warning for each offline node with a controller of @p volume.
void warn_of_offline_paths(const Context& context, const v1::Volume& volume,
                           const char* consequence, Intent& intent) {
    const auto uninvolved = nodes_without_controller(context.cluster, volume);
    for (const std::string& node : offline_nodes(context)) {
        if (!uninvolved.contains(node)) {
            intent.warnings.push_back(fmt::format("node '{}' is offline: {}", node, consequence));
        }
    }
}

/// The volume and the host of an attach or detach request.
struct Attachment {
    v1::Volume volume;
    v1::Host host;
};

Result<Attachment> find_both(const model::Cluster& cluster, const v1::AttachRequest& request) {
    auto volume = find(cluster.volumes, "volume", request.volume());
    if (!volume) {
        return pass(volume.error());
    }
    auto host = find(cluster.hosts, "host", request.host());
    if (!host) {
        return pass(host.error());
    }
    return check_hosts_may_change(*volume).map(
        [&] { return Attachment{.volume = *volume, .host = *host}; });
}

/// Records a change of v1::Volume::detaching_hosts, which changes nothing in any kernel.
Intent change_discovery(const Context& context, const v1::Volume& volume, std::string what) {
    Intent intent;
    intent.what = std::move(what);
    intent.edits = {volume};
    intent.without = offline_nodes(context);
    intent.finish = show(volume);
    return intent;
}

/// A host must not see the contents from before a revert.
Status check_attachable(const Context& context, const v1::Volume& volume) {
    if (volume.has_retained()) {
        return find_writable_volume(context, volume.name()).map([](const auto& /*found*/) {});
    }
    const auto parts = model::pooled_parts(context.cluster, volume);
    return std::ranges::any_of(parts, &v1::Volume::has_pending_thin) || !volume.filled_by().empty()
               ? check_thins_at_rest(context.cluster, volume)
               : check_not_in_repair(context.cluster, volume);
}

/// The first attach of a snapshot creates its read-only volume, which ends with the last detach.
Result<Intent> attach_snapshot(const Context& context, const v1::AttachRequest& request) {
    const auto snapshot = find_snapshot(context.cluster, request.volume());
    if (!snapshot) {
        return pass(snapshot.error());
    }
    const auto host = find(context.cluster.hosts, "host", request.host());
    if (auto usable =
            host.and_then([](const auto& one) { return check_not_deleting("host", one); });
        !usable) {
        return pass(usable.error());
    }
    auto volumes = design_snapshot_volume(context, *snapshot);
    if (!volumes) {
        return pass(volumes.error());
    }
    v1::Volume& volume = volumes->front();
    if (auto able = check_authenticates(context.cluster, volume, *host); !able) {
        return pass(able.error());
    }
    add_host(volume, host->name());
    Intent intent;
    intent.what = fmt::format("attach snapshot '{}' to host '{}'", volume.name(), host->name());
    intent.notes.emplace_back("the snapshot is read-only");
    intent.without = offline_nodes(context);
    intent.owners = {host->nqn()};
    const model::Topology topology(context.cluster);
    for (const v1::Volume& part : *volumes) {
        intent.edits.emplace_back(part);
        intent.owners.push_back(part.uuid());
        if (!model::is_multi_active(part)) {
            intent.without.erase(topology.node_of(part));
        }
    }
    intent.needs = volume.leg_set();
    intent.undo = [uuid = volume.uuid(), name = host->name()](const model::Cluster& cluster) {
        return edit_again(cluster.volumes, uuid, [&](v1::Volume& v) { remove_host(v, name); });
    };
    intent.is_awaited = true;
    intent.finish = show_served(volume);
    return intent;
}

/// Records the boot id with the new volume. Otherwise the agent would write it separately, and
/// every node would have to read that change during the creation.
void record_own_boot(const Context& context, v1::Volume& volume) {
    const model::Topology topology(context.cluster);
    const auto self = context.statuses.online.find(context.node);
    if (self != context.statuses.online.end() && !model::is_multi_active(volume) &&
        topology.node_of(volume) == context.node && !topology.remote_members(volume).empty()) {
        model::record_boot(volume, self->second.boot());
    }
}

}  // namespace

Result<Intent> create_volume(const Context& context, const v1::CreateVolumeRequest& request) {
    if (auto named = check_new_volume_name(context, request.name()); !named) {
        return pass(named.error());
    }
    if (request.replicas() != 0 || request.mode() == v1::MODE_HOST_MIRRORED) {
        return create_replicated(context, request);
    }
    if (!request.source().empty()) {
        return clone_volume(context, request);
    }
    if (request.independent()) {
        return fail(Code::invalid, "only a clone can be independent: name its source with --from");
    }
    auto designed = design_volume(context, request.name(), spec_in(request));
    if (!designed) {
        return pass(designed.error());
    }
    const v1::Volume& volume = designed->volumes.front();
    Intent intent;
    intent.what = fmt::format("create volume '{}'", volume.name());
    intent.notes = std::move(designed->notes);
    if (request.dry_run()) {
        intent.notes.push_back("size: " + format_size(volume.size_bytes()));
    }
    intent.warnings = std::move(designed->warnings);
    record_own_boot(context, designed->volumes.front());
    for (const v1::Volume& made : designed->volumes) {
        intent.edits.emplace_back(made);
        intent.owners.push_back(made.uuid());
    }
    intent.undo = [uuid = volume.uuid()](const model::Cluster& cluster) {
        return undo_create(cluster, uuid);
    };
    intent.is_awaited = true;
    intent.finish = show_served(volume);
    return intent;
}

Result<Intent> delete_volume(const Context& context, const v1::DeleteRequest& request) {
    if (is_replicated(context.cluster, request.name())) {
        return delete_replicated(context, request);
    }
    if (context.cluster.snapshots.contains(request.name())) {
        return fail(
            Code::invalid,
            fmt::format("'{0}' is a snapshot: use 'dnvmectl snapshot delete {0}'", request.name()));
    }
    auto volume = find(context.cluster.volumes, "volume", request.name());
    if (!volume) {
        return pass(volume.error());
    }
    if (volume->has_replica()) {
        return delete_stale_replica(context, *volume);
    }
    // A part can be deleted directly if its deletion has begun, because its owner may be lost.
    if (auto own = check_own(*volume); !own && !volume->deleting()) {
        return pass(own.error());
    }
    if (auto stays = check_not_migrating(*volume); !stays) {
        return pass(stays.error());
    }
    const bool cannot_detach = request.force() && !is_served(context, *volume);
    if (!volume->hosts().empty() && !cannot_detach) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' is attached: detach it first from {}", volume->name(),
                                fmt::join(volume->hosts(), ", ")));
    }
    if (!volume->deleting() && model::has_dependents(context.cluster, *volume)) {
        return retain_volume(context, *volume);
    }
    if (const auto origin =
            std::ranges::find(context.cluster.snapshots, volume->uuid(),
                              [](const auto& entry) { return entry.second.clone_uuid(); });
        origin != context.cluster.snapshots.end()) {
        return fail(Code::conflict, fmt::format("volume '{}' is being cloned: to cancel that, run "
                                                "'dnvmectl snapshot delete {}'",
                                                volume->name(), origin->first));
    }
    auto edits = deletion(context, *volume, request.force());
    if (!edits) {
        return pass(edits.error());
    }
    Intent intent;
    intent.what = fmt::format("delete volume '{}'", volume->name());
    intent.edits = std::move(*edits);
    intent.without = offline_nodes(context);
    intent.owners = {volume->uuid()};
    intent.is_awaited = model::is_multi_active(*volume) || !model::is_base(*volume);
    intent.finish = [volume = *volume](const Observation& seen) {
        return check_all_gone(seen.cluster, volume);
    };
    return intent;
}

Result<Intent> attach_volume(const Context& context, const v1::AttachRequest& request) {
    if (model::is_snapshot_name(request.volume()) &&
        !context.cluster.volumes.contains(request.volume())) {
        return attach_snapshot(context, request);
    }
    auto found = find_both(context.cluster, request);
    if (!found) {
        return pass(found.error());
    }
    auto& [volume, host] = *found;
    if (auto own = check_own(volume); !own) {
        return pass(own.error());
    }
    if (auto stays = check_not_deleting("volume", volume); !stays) {
        return pass(stays.error());
    }
    if (auto alone = request.exclusive() ? check_no_other_host(volume, host.name()) : Status();
        !alone) {
        return pass(alone.error());
    }
    if (request.force_stale()) {
        return fail(
            Code::invalid,
            "--force-stale applies only to host-mirrored volumes: see 'dnvmectl volume activate'");
    }
    if (model::is_detaching(volume, host.name())) {
        cancel_detach(volume, host.name());
        return change_discovery(context, volume,
                                fmt::format("cancel the detach of volume '{}' from host '{}'",
                                            volume.name(), host.name()));
    }
    if (auto ready = check_attachable(context, volume); !ready) {
        return pass(ready.error());
    }
    if (auto stays = check_not_deleting("host", host); !stays) {
        return pass(stays.error());
    }
    if (is_attached(volume, host.name())) {
        return fail(Code::exists, fmt::format("volume '{}' is already attached to host '{}'",
                                              volume.name(), host.name()));
    }
    if (auto able = check_retries(context, request, volume).and_then([&] {
            return check_authenticates(context.cluster, found->volume, found->host);
        });
        !able) {
        return pass(able.error());
    }
    Intent intent;
    intent.what = fmt::format("attach volume '{}' to host '{}'", volume.name(), host.name());
    begin_attachment(context, request, host, volume, intent);
    add_host(volume, host.name());
    change_hosts(context, volume, host, intent);
    if (auto free = avoid_busy_ports(context, volume.hosts_size() == 1, intent); !free) {
        return pass(free.error());
    }
    warn_of_offline_paths(context, volume,
                          "the host cannot fail over to it until it is back and connected", intent);
    intent.needs = volume.uuid();
    intent.undo = [uuid = volume.uuid(), host = host.name()](const model::Cluster& cluster) {
        return edit_again(cluster.volumes, uuid, [&](v1::Volume& v) { remove_host(v, host); });
    };
    intent.finish = show(volume);
    return intent;
}

Result<Intent> withdraw_volume(const Context& context, const v1::AttachRequest& request) {
    if (is_replicated(context.cluster, request.volume())) {
        return detach_replicated(context, request, withdraw_volume);
    }
    auto found = find_both(context.cluster, request);
    if (!found) {
        return pass(found.error());
    }
    auto& [volume, host] = *found;
    if (auto own = check_own(volume); !own) {
        return pass(own.error());
    }
    if (is_attached(volume, host.name()) && !model::is_detaching(volume, host.name())) {
        volume.add_detaching_hosts(host.name());
        std::ranges::sort(*volume.mutable_detaching_hosts());
    }
    return change_discovery(
        context, volume,
        fmt::format("withdraw volume '{}' from host '{}'", volume.name(), host.name()));
}

Result<Intent> detach_volume(const Context& context, const v1::AttachRequest& request) {
    if (is_replicated(context.cluster, request.volume())) {
        return detach_replicated(context, request, detach_volume);
    }
    if (context.cluster.snapshots.contains(request.volume()) &&
        !context.cluster.volumes.contains(request.volume())) {
        return fail(Code::precondition,
                    fmt::format("snapshot '{}' is not attached", request.volume()));
    }
    auto found = find_both(context.cluster, request);
    if (!found) {
        return pass(found.error());
    }
    auto& [volume, host] = *found;
    if (!is_attached(volume, host.name())) {
        return fail(Code::precondition, fmt::format("volume '{}' is not attached to host '{}'",
                                                    volume.name(), host.name()));
    }
    if (auto own = check_own(volume); !own) {
        return pass(own.error());
    }
    remove_host(volume, host.name());
    if (model::records_attachments(context.cluster) && !model::is_read_only(volume)) {
        model::note_detach(volume, host);
    }
    Intent intent;
    intent.what = fmt::format("detach volume '{}' from host '{}'", volume.name(), host.name());
    change_hosts(context, volume, host, intent);
    if (request.force()) {
        warn_of_offline_paths(
            context, volume, "the host may queue I/O for that path until you run 'nvme disconnect'",
            intent);
    }
    intent.without.merge(nodes_without_controller(context.cluster, volume));
    intent.finish = [volume = volume, nqn = host.nqn(),
                     shown = show(volume)](const Observation& seen) {
        auto cut = check_cut_off(seen.kernel, volume, nqn);
        if (cut && model::is_read_only(volume) && volume.hosts().empty()) {
            return check_all_gone(seen.cluster, volume);
        }
        return cut ? shown(seen) : pass(cut.error());
    };
    intent.is_awaited = model::is_read_only(volume) && volume.hosts().empty();
    return intent;
}

}  // namespace dnvme::daemon
