// SPDX-License-Identifier: Apache-2.0
// Both ends of the paths to legs that are volumes: see plan/policy/leg_paths.h.
#include <algorithm>

#include "model/layout.h"
#include "model/multi_active.h"
#include "model/names.h"
#include "plan/desired/desired_builder.h"
#include "plan/layers/stack.h"

namespace dnvme::plan {

/// Whether the member is a leg with a controller on this node.
bool DesiredBuilder::has_path_here(const v1::LogicalDisk& member) const {
    const v1::Volume* leg = topology().leg(member);
    return leg != nullptr && topology().has_controller_on(*leg, settings_.node);
}

/// The current or desired size of the leg's frontend on this node; 0 if there is none yet.
std::uint64_t DesiredBuilder::bytes_to_show(const v1::LogicalDisk& member) const {
    std::uint64_t sectors = 0;
    for (const std::string& frontend : frontend_parts(*topology().leg(member))) {
        const auto wanted = desired_.kernel.dm.find(frontend);
        sectors = std::max(sectors, wanted == desired_.kernel.dm.end() ? sectors_there(frontend)
                                                                       : wanted->second.sectors());
    }
    return std::min(sectors * model::kSector, member.size_bytes());
}

/// On a node that does not serve the leg, the gate of the path has no device below it and needs no
/// fence. The gate stays when the leg moves here, and is recreated when it leaves (diff_dm.cpp).
void DesiredBuilder::export_path(const v1::Leg& above, const v1::Node& client) {
    v1::LogicalDisk member = above.members(0);
    member.set_size_bytes(bytes_to_show(member));
    if (member.size_bytes() == 0)
        return;
    need({"dm_dnvme"});
    const bool serves = reach_.has(member);
    add(serves ? gate_over_leg(above, member) : standby_gate(above, member, settings_.drain_ms));
    const std::string uuid = model::path_uuid(above, settings_.node);
    add_export({.uuid = uuid,
                .nqn = model::logical_disk_nqn(uuid),
                .serial = model::logical_disk_serial(member.uuid()),
                .device_uuid = kGateKind.dm_uuid(member.uuid()),
                .nguid = std::string(model::no_nguid),
                .hosts = {model::node_nqn(client.uuid())},
                .port_offset = member.port_offset(),
                .inaccessible = !serves,
                .size_bytes = member.size_bytes(),
                .tls = above.tls()});
}

/// Skips offline nodes, because each attempt to connect would delay the run by seconds.
void DesiredBuilder::add_paths(const v1::LogicalDisk& member, const LegPaths& paths, bool tls) {
    for (const std::string& node : paths.wanted_nodes()) {
        if (node != paths.owner() && reach_.is_offline(node) && paths.connection(node) == nullptr)
            desired_.awaited.insert(node);
        else
            add_connection(member, node, paths.nqn(node), tls);
    }
    if (auto head = paths.wanted_head())
        desired_.kernel.heads[model::leg_head_dir(member.uuid())] = *std::move(head);
}

}  // namespace dnvme::plan
