// SPDX-License-Identifier: Apache-2.0
// The exports of this node, and its connections to other nodes.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/attachments.h"
#include "model/checksums.h"
#include "model/frontends.h"
#include "model/growth.h"
#include "model/migration.h"
#include "model/moves.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/roles.h"
#include "model/tls.h"
#include "plan/desired/desired_builder.h"
#include "plan/layers/stack.h"
#include "plan/state/portals.h"

namespace dnvme::plan {
namespace {

/// The previous owner may use the members until it releases them, and the next owner after the
/// receipt. A frontend that was fenced by force is both. Until it has released the legs, its kernel
/// would reconnect and resend its in-flight writes.
bool may_be_used(const v1::Volume& volume) {
    return !model::is_release_settled(volume) || model::is_released(volume) ||
           volume.owner_change().from() != volume.owner();
}

Export export_of(const v1::Volume& volume, const v1::LogicalDisk& member, const v1::Node& client) {
    return {.uuid = member.uuid(),
            .nqn = model::logical_disk_nqn(member.uuid()),
            .serial = model::logical_disk_serial(member.uuid()),
            .device_uuid = kGateKind.dm_uuid(member.uuid()),
            .nguid = member.uuid(),
            .hosts = {model::node_nqn(client.uuid())},
            .port_offset = member.port_offset(),
            .tls = model::has_tls_between_nodes(volume)};
}

/// The views of the attached hosts at a controller of @p frontend, which exports @p nsid.
///
/// A replica that is rebuilding needs no guard. Its own superblock says that it is incomplete, and
/// it is not in any connection properties.
std::map<std::string, HostView> views_of(const model::Cluster& cluster, const v1::Volume& frontend,
                                         std::uint32_t nsid) {
    std::map<std::string, HostView> views;
    if (!model::records_attachments(cluster))
        return views;
    const v1::Volume& volume = model::first_frontend(cluster, frontend);
    for (const std::string& host : model::attached_hosts(cluster, volume)) {
        const model::Attachment& attachment = model::attachment_of(volume, host);
        HostView view{.passive = model::steers_hosts(cluster, volume) &&
                                 model::frontend_for(volume, attachment) != frontend.uuid(),
                      .read_only = model::is_read_only(volume),
                      .guarded = volume.replica().state() == v1::Replica::IN_SYNC};
        if (const std::uint32_t shown = model::shown_nsid(attachment, nsid); shown != nsid) {
            view.nsid = nsid;
            view.shown_nsid = shown;
        }
        if (view != HostView())
            views[host] = view;
    }
    return views;
}

}  // namespace

/// Exports the local members to the owner on @p node. This continues during a deletion, because the
/// record is removed only after that node has released them. Nothing is exported on the node of an
/// owner whose release is pending. A member that is not in-sync is not waited for.
void DesiredBuilder::build_exports(const v1::Volume& volume, const std::string& node) {
    const auto client = cluster_.nodes.find(node);
    if (client == cluster_.nodes.end() && volume.deleting()) {
        desired_.forget.insert(volume.uuid());
        return;
    }
    if (!may_be_used(volume))
        return;
    std::set<std::string> missing;
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
            const bool is_path = node != settings_.node && has_path_here(member);
            if (!is_path && topology().node_of(member) != settings_.node)
                continue;
            if (model::is_multi_node(volume))
                need({model::sock_diag_module});
            std::string why =
                is_path ? why_not_served(member.port_offset()) : why_not_exported(member);
            if (!why.empty() && member.sync() == v1::LogicalDisk::IN_SYNC)
                missing.insert(std::move(why));
            else if (!why.empty() || client == cluster_.nodes.end())
                continue;
            else if (is_path)
                export_path(leg, client->second);
            else
                add_member(volume, leg, member, client->second);
        }
    }
    // The devices of a volume that is down are kept, so its release must not be recorded.
    if (!missing.empty() && node != settings_.node && !model::must_release(volume, settings_.node))
        desired_.down[volume.uuid()] = fmt::format("waits for {}", fmt::join(missing, ", "));
}

/// Returns the volume at the size that a frontend on this node exposes. A frontend never shrinks,
/// even if it grew as a standby and has become the owner since.
v1::Volume DesiredBuilder::as_far_as_shown(const v1::Volume& volume, std::uint32_t number,
                                           std::uint64_t most) const {
    const std::string uuid = model::controllers_of(volume)[number].uuid();
    const std::uint64_t there = sectors_there(kFrontendKind.dm_uuid(uuid)) * model::kSector;
    const std::uint64_t size =
        std::min({most, volume.size_bytes(), std::max(there, model::size_to_show(volume, number))});
    return size == volume.size_bytes() ? volume : model::with_size(volume, size);
}

/// Adds the controllers of the volume that are on this node.
void DesiredBuilder::add_controllers(const v1::Volume& volume, std::uint64_t most) {
    need({"dm_dnvme"});
    if (model::is_multi_node(volume))
        need({model::sock_diag_module});
    for (std::uint32_t number = 0; model::has_controller(volume, number); number++) {
        const std::string node = topology().node_of(volume, number);
        if (node.empty() || node == settings_.node)
            add_controller(volume, number, most);
    }
}

void DesiredBuilder::add_controller(const v1::Volume& recorded, std::uint32_t number,
                                    std::uint64_t most) {
    const v1::Volume volume = as_far_as_shown(recorded, number, most);
    report_growth(recorded, number, volume.size_bytes());
    need_for_legs(volume);
    if (number == volume.owner() && volume.has_migration() &&
        model::must_release_term(volume.migration()))
        return;
    add(frontend_device(volume, number, settings_.drain_ms));
    // A gate is stacked on the frontend of a leg, and a copy device on that of a destination.
    if (volume.has_leg_of() || volume.has_copy_of())
        return;
    const v1::Controller controller = model::controllers_of(volume)[number];
    const v1::NamespaceIdentity identity = model::exported_identity(volume, controller);
    const bool is_inaccessible =
        number != volume.owner() || volume.fenced() || !may_serve_hosts(volume);
    const bool is_shared = model::is_multi_node(recorded) && model::was_resized(recorded);
    const bool grows = is_shared && model::is_growing(cluster_, recorded);
    add_export({.uuid = identity.uuid(),
                .nqn = identity.subsystem_nqn(),
                .serial = identity.serial(),
                .device_uuid = kFrontendKind.dm_uuid(controller.uuid()),
                .nguid = identity.nguid(),
                .hosts = model::attached_hosts(cluster_, volume),
                .port_offset = controller.port_offset(),
                .inaccessible = is_inaccessible,
                .is_for_hosts = true,
                .ids = model::controller_ids(volume, number),
                // Hosts that learned the new size from a standby would stop using the owner.
                .size_bytes = grows && is_inaccessible ? 0 : volume.size_bytes(),
                .grows = grows,
                .needs_rescan = is_shared,
                .nsid = identity.nsid(),
                .tls = model::first_frontend(cluster_, volume).tls_hosts(),
                .views = views_of(cluster_, volume, identity.nsid())});
}

/// Adds the gate of a member, and its export to its only client.
///
/// Invariant 1: while a release is pending, the gate of a stale member may still be fenced from an
/// earlier owner change. A reload would reopen it, so it keeps its table.
void DesiredBuilder::add_member(const v1::Volume& volume, const v1::Leg& leg,
                                const v1::LogicalDisk& recorded, const v1::Node& client) {
    need(modules_of(volume, Scope::disk));
    v1::LogicalDisk member = recorded;
    if (topology().leg(member) != nullptr)
        member.set_size_bytes(reach_.size_there(volume, member));
    DmDevice gate = gate_of(volume, leg, member);
    const auto there = reach_.actual().dm.find(gate.uuid);
    if (!model::is_release_settled(volume) && member.sync() == v1::LogicalDisk::STALE &&
        there != reach_.actual().dm.end() && !there->second.table.empty())
        gate.table = there->second.table;
    add_below_gate(volume, leg, recorded);
    Export exported = export_of(volume, member, client);
    exported.size_bytes = gate.sectors() * model::kSector;
    add(std::move(gate));
    if (client.name() != settings_.node)
        add_export(exported);
}

/// The members on the node of an owner whose release is pending. Other members are exported to it.
std::vector<const v1::LogicalDisk*> DesiredBuilder::preconnect_of(const v1::Volume& volume) const {
    std::vector<const v1::LogicalDisk*> members;
    if (model::is_release_settled(volume) || model::is_multi_active(volume))
        return members;
    const std::string before = topology().node_with_legs(volume);
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            if (member.sync() == v1::LogicalDisk::IN_SYNC && topology().node_of(member) == before)
                members.push_back(&member);
        }
    }
    return members;
}

void DesiredBuilder::preconnect(const v1::Volume& volume) {
    const auto next = cluster_.nodes.find(topology().node_of(volume));
    for (const v1::LogicalDisk* member : preconnect_of(volume)) {
        if (next == cluster_.nodes.end() || !why_not_exported(*member).empty())
            continue;
        const Export wanted = export_of(volume, *member, next->second);
        add_export(wanted);
        desired_.kernel.subsystems.at(wanted.nqn).namespaces.clear();
        desired_.preconnects.insert(wanted.nqn);
    }
}

void DesiredBuilder::add_preconnects(const v1::Volume& volume) {
    for (const v1::LogicalDisk* member : preconnect_of(volume)) {
        const std::string node = topology().node_of(*member);
        if (reach_.is_offline(node))
            continue;
        const std::string nqn = model::logical_disk_nqn(member->uuid());
        add_connection(*member, node, nqn, model::has_tls_between_nodes(volume));
        desired_.preconnects.insert(nqn);
    }
}

/// The desired size of the owner's frontend.
std::uint64_t DesiredBuilder::served_bytes(const v1::Volume& volume) const {
    const std::string frontend = kFrontendKind.dm_uuid(model::owner_of(volume).uuid());
    return desired_.kernel.dm.at(frontend).sectors() * model::kSector;
}

/// The module also orders the retries of a host that reconnects (invariant 6).
void DesiredBuilder::add_export(const Export& wanted) {
    need({"nvmet", model::command_module});
    std::set<std::string> hosts = wanted.hosts;
    // nvmet does not check that the TLS key belongs to the NQN that a host claims.
    std::erase_if(hosts, [&](const std::string& nqn) {
        const auto& secret = secrets_.of_host(nqn);
        return !secret || (wanted.tls && secret->empty());
    });
    desired_.kernel.hosts.insert(hosts.begin(), hosts.end());
    desired_.kernel.subsystems[wanted.nqn] = {
        .nqn = wanted.nqn,
        .serial = wanted.serial,
        .namespaces = {{wanted.nsid,
                        {.device_uuid = wanted.device_uuid,
                         .uuid = wanted.uuid,
                         .nguid = wanted.nguid,
                         .enabled = true,
                         .size_bytes = wanted.size_bytes,
                         .grows = wanted.grows,
                         .needs_rescan = wanted.needs_rescan && !hosts.empty()}}},
        .allowed_hosts = hosts,
        .ids = wanted.ids,
        .views = wanted.views};
    std::erase_if(desired_.kernel.subsystems.at(wanted.nqn).views,
                  [&](const auto& view) { return !hosts.contains(view.first); });
    if (!hosts.empty())
        add_ports(wanted);
}

NvmetPort DesiredBuilder::port_of(std::uint32_t portal, std::uint32_t port_offset) const {
    return port_at(portals_[portal], portal, settings_.port_id, port_offset);
}

/// Invariant 6: an export for another node has a single port. When the first portal changes, the
/// new port cannot be created before the kernel has completed all commands of the old one. So a
/// write that the other node repeats at the new address is never overtaken by its first copy.
std::vector<NvmetPort> DesiredBuilder::usable_ports(const Export& wanted) {
    std::vector<NvmetPort> ports;
    for (std::uint32_t i = 0; i < portals_.size() && (i == 0 || wanted.is_for_hosts); i++) {
        NvmetPort port = port_of(i, wanted.port_offset);
        if (std::string why = why_busy(port, reach_.actual()); !why.empty())
            desired_.busy_ports.emplace(wanted.nqn, std::move(why));
        else
            ports.push_back(std::move(port));
    }
    return ports;
}

void DesiredBuilder::add_ports(const Export& wanted) {
    std::vector<NvmetPort> ports = usable_ports(wanted);
    if (ports.empty())
        return;
    need({"nvmet_tcp"});
    const bool choose = ports.size() > 1;
    if (choose)
        need({model::sock_diag_module});
    const std::size_t open = choose ? open_portal(ports, reach_.actual()) : 0;
    for (std::size_t i = 0; i < ports.size(); i++) {
        ports[i].subsystems = {wanted.nqn};
        ports[i].tls = wanted.tls;
        ports[i].inaccessible = wanted.inaccessible || (choose && i != open);
        desired_.kernel.ports[ports[i].id] = std::move(ports[i]);
    }
}

/// Keeps the existing ports, closed while they have no client. A failover removes no port, because
/// the removal would wait for every closing connection on this node, and so for unresponsive
/// members.
void DesiredBuilder::keep_ports(const v1::Volume& volume) {
    if (reach_.actual().ports.empty())
        return;
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
            if (member.has_port_offset() &&
                (topology().node_of(member) == settings_.node || has_path_here(member)))
                keep_port(member.port_offset(), std::min<std::size_t>(1, portals_.size()));
        }
    }
    if (volume.has_migration() && topology().has_controller_on(volume, settings_.node))
        keep_port(volume.migration().port_offset(), std::min<std::size_t>(1, portals_.size()));
    if (!topology().has_controller_on(volume, settings_.node) ||
        model::attached_hosts(cluster_, volume).empty())
        return;
    for (const v1::Controller& controller : model::controllers_of(volume))
        keep_port(controller.port_offset(), portals_.size());
}

void DesiredBuilder::keep_port(std::uint32_t port_offset, std::size_t portals) {
    for (std::uint32_t i = 0; i < portals; i++) {
        NvmetPort port = port_of(i, port_offset);
        const auto there = reach_.actual().ports.find(port.id);
        if (there == reach_.actual().ports.end() || there->second.address != port.address ||
            there->second.service != port.service)
            continue;
        port.inaccessible = there->second.inaccessible;
        port.tls = there->second.tls;
        desired_.kernel.ports.emplace(port.id, std::move(port));
    }
}

/// This also runs while the volume is down, because the volume waits for these connections.
void DesiredBuilder::add_connections(const v1::Volume& volume) {
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
            const std::string node = topology().node_of(member);
            if (node == settings_.node || !model::is_fenced_off(volume, member))
                continue;
            if (const auto paths = reach_.paths_to(member))
                add_paths(member, *paths, leg.tls());
            else
                add_connection(member, node, model::logical_disk_nqn(member.uuid()), leg.tls());
        }
    }
}

/// Connects through the first portal of the other node.
void DesiredBuilder::add_connection(const v1::LogicalDisk& member, const std::string& name,
                                    const std::string& nqn, bool tls) {
    const auto node = cluster_.nodes.find(name);
    if (desired_.node_nqn.empty() || node == cluster_.nodes.end() || node->second.portals().empty())
        return;
    const v1::Portal& portal = node->second.portals(0);
    const std::uint32_t service = portal.port() + member.port_offset();
    if (!member.has_port_offset() || service > model::kMaxTcpPort)
        return;
    // A handshake with a suspended tlshd would block all connects of this node for ten seconds.
    if (tls && !model::why_no_tls(cluster_, name).empty() &&
        !reach_.actual().connections.contains(nqn))
        return;
    // A digest needs pages that do not change. A host's data has them, and the gates above a member
    // with checksums copy the other writes.
    const v1::Volume* leg_volume = topology().leg(member);
    const bool has_digests =
        leg_volume == nullptr ? member.checksums() : model::has_checksums(*leg_volume);
    need({model::initiator_module});
    desired_.kernel.connections[nqn] = {.nqn = nqn,
                                        .address = portal.address(),
                                        .service = static_cast<std::uint16_t>(service),
                                        .host_nqn = desired_.node_nqn,
                                        .live = false,
                                        .device = "",
                                        .secret = secrets_.for_connection(name, nqn),
                                        .tls = tls,
                                        .digests = has_digests};
}

}  // namespace dnvme::plan
