// SPDX-License-Identifier: Apache-2.0
// Orders the steps of a plan. The other order_*.cpp files handle legs, connections and snapshots.
#include <algorithm>

#include <linux/dm-dnvme.h>

#include "model/controllers.h"
#include "model/multi_active.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "plan/desired/secrets.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"
#include "plan/planner/orderer.h"
#include "plan/state/references.h"

namespace dnvme::plan {

namespace {

/// Whether this is a frontend without legs, as of a standby. It need not be in any record.
bool is_bare_frontend(const KernelState& state, const std::string& uuid) {
    const auto device = state.dm.find(uuid);
    return device != state.dm.end() && is_kind(uuid, kFrontendKind) &&
           dm_devices_below(device->second).empty();
}

/// Stops at the dm uuids in @p shared, which other volumes still use.
void add_all_below(const KernelState& state, const std::string& uuid,
                   const std::set<std::string>& shared, std::set<std::string>& devices) {
    for (const std::string& below : dm_devices_below(state.dm.at(uuid))) {
        if (!state.dm.contains(below) || shared.contains(below))
            continue;
        devices.insert(below);
        add_all_below(state, below, shared, devices);
    }
}

/// The devices of the base volumes on whose leg sets a clone has its thin devices.
std::set<std::string> shared_parts(const model::Cluster& cluster, const v1::Volume& volume) {
    std::set<std::string> shared;
    for (const v1::Volume* part : model::pooled_parts(cluster, volume)) {
        if (model::is_base(*part))
            continue;
        for (std::string& uuid : all_parts(model::base_of(cluster, *part)))
            shared.insert(std::move(uuid));
    }
    return shared;
}

}  // namespace

/// Store updates come first. If one fails, the rest of the plan for its volume is skipped.
void Orderer::record() {
    for (const RecordMember& change : decisions_.records)
        add(change);
    for (const RecordFlatten& step : desired_.flattening)
        add(step);
    std::ranges::copy(desired_.migrating, std::back_inserter(plan_));
}

void Orderer::load_modules() {
    for (const std::string& module : diff_.load_modules)
        add(LoadModule{.module = module});
}

/// Runs early, because any step that waits for I/O would block forever above a suspended device.
/// Resumes bottom-up, so that no I/O is released into a device that is still suspended.
void Orderer::resume() {
    for (const DeviceKind& kind : all_kinds()) {
        for (const std::string& uuid : diff_.resume_dm) {
            if (is_kind(uuid, kind))
                add(ResumeDm{.uuid = uuid});
        }
    }
}

/// Whether a gate is stacked on this path to a node that does not serve the leg. Native multipath
/// queues I/O on such a path indefinitely, so any drain above it would block.
bool Orderer::leads_to_a_standby(const std::string& uuid) const {
    const model::Topology topology(cluster_);
    for (const auto& [name, volume] : cluster_.volumes) {
        for (const v1::Leg& above : volume.legs()) {
            const v1::Volume* leg = topology.below(above);
            if (leg == nullptr)
                continue;
            const DmDevice* gate = kRdataKind.find(actual_, above.members(0).uuid());
            if (gate != nullptr && logical_disks_below(*gate).contains(uuid))
                return !model::is_ready_as_leg(*leg) ||
                       uuid != model::path_uuid(above, topology.node_of(*leg));
        }
    }
    return false;
}

/// Whether this is an obsolete connection below a gate that holds failed I/O.
bool Orderer::is_left_below(const std::string& nqn) const {
    const std::string uuid = model::uuid_in_nqn(nqn).value_or("");
    const auto stays = [&](const auto& entry) {
        const auto& [name, device] = entry;
        return !logical_disks_below(device).contains(uuid) ||
               (diff_.wanted.dm.contains(name) && !diff_.remove_dm.contains(name));
    };
    return is_held(actual_, uuid) && !is_exposed(actual_, uuid) &&
           (std::ranges::all_of(actual_.dm, stays) || leads_to_a_standby(uuid));
}

/// Fails the I/O of gates that are open over a frontend without legs. This state remains if a plan
/// fails to build the legs, and any drain, reload or removal above would block on that I/O. This is
/// repeated before a gate is removed, because a daemon may have died between the two steps.
void Orderer::fence_unserved() {
    std::set<std::string> frontends;
    for (const DmDevice* gate : kGateKind.all_in(actual_)) {
        if (gate->leg == DNVME_STATE_DEAD && !diff_.remove_dm.contains(gate->uuid))
            continue;
        for (const std::string& below : dm_devices_below(*gate)) {
            if (is_bare_frontend(actual_, below))
                frontends.insert(below);
        }
    }
    for (const std::string& frontend : frontends) {
        fence_above(frontend);
        add(FailAll{.uuid = frontend});
    }
}

/// Follows leg volumes that have moved to another node. I/O in flight to the old node fails, and is
/// resent to the new one.
void Orderer::relocate() {
    for (const std::string& nqn : diff_.disconnect) {
        if (is_left_below(nqn))
            add(Disconnect{.nqn = nqn,
                           .host_nqn = actual_.connections.at(nqn).host_nqn,
                           .is_below_gate = true});
    }
    for (const std::string& gate : diff_.reload_dm) {
        if (!is_kind(gate, kRdataKind) || !devices_.loses_base(gate) ||
            stands_on_copy(actual_.dm.at(gate)))
            continue;
        add(ReloadDm{.device = diff_.wanted.dm.at(gate)});
        devices_.moved.insert(gate);
    }
}

/// Fences every frontend that loses its legs and every gate that loses its client. No further step
/// of the volume runs without the receipt (invariants 1 and 3). The exception is that hosts must
/// leave a volume that was taken from this node even if a gate never drains.
void Orderer::fence() {
    for (const auto& [frontend, epoch] : diff_.fence)
        add(Fence{.uuid = frontend, .epoch = epoch, .drain_ms = desired_.drain_ms});
    cut(/*of_undrained=*/true);
    for (const auto& [gate, receipt] : desired_.fence) {
        const auto there = actual_.dm.find(gate);
        if (there != actual_.dm.end() && has_legs(there->second))
            add(Fence{.uuid = gate, .epoch = receipt.epoch, .drain_ms = desired_.drain_ms});
    }
}

/// Precedes the cut, because an eviction needs the host's connection. The cut then closes the port.
void Orderer::evict() {
    for (const auto& [nqn, host] : diff_.evict)
        add(DisallowHost{.nqn = nqn, .host_nqn = host, .evicts = true});
}

/// Whether this is a frontend that is removed without draining its in-flight I/O.
bool Orderer::is_removed_undrained(const std::string& uuid) const {
    return diff_.remove_dm.contains(uuid) && is_kind(uuid, kFrontendKind) &&
           !diff_.fence.contains(uuid);
}

/// Precedes every step that a connected host could notice or that waits for its I/O.
/// @p of_undrained selects either the exports of frontends that are removed undrained, or all
/// others.
void Orderer::cut(bool of_undrained) {
    const auto is_undrained = [this](const auto& ns) {
        return is_removed_undrained(ns.second.device_uuid);
    };
    for (const auto& [port, nqn] : diff_.unlink) {
        if (std::ranges::any_of(actual_.subsystems.at(nqn).namespaces, is_undrained) ==
            of_undrained)
            add(UnlinkSubsystem{.port = port, .nqn = nqn});
    }
}

/// Follows the cut, so hosts see no error and retry on another path. Also follows the removal of
/// the devices above these gates, because dm-raid reacts to an error with a blocking superblock
/// write.
void Orderer::fail_all() {
    for (const auto& [frontend, epoch] : diff_.fence) {
        fence_above(frontend);
        add(FailAll{.uuid = frontend});
    }
    // The frontend of a leg may have been fenced for a planned change, before that was forced.
    for (const std::string& frontend : diff_.remove_dm) {
        if (is_removed_undrained(frontend) && !is_bare_frontend(actual_, frontend) &&
            !devices_above(actual_, kGateKind, frontend).empty())
            add(FailAll{.uuid = frontend});
    }
    // An owner that was replaced by force keeps writing.
    for (const auto& [gate, receipt] : desired_.fence) {
        if (actual_.dm.contains(gate))
            add(FailAll{.uuid = gate});
    }
}

/// Fails the held I/O of frontends whose export is removed, unless that was done since they lost
/// their legs. This includes frontends that an interrupted earlier run fenced. Otherwise the
/// removal of the export would wait for I/O that has arrived since.
void Orderer::fail_late() {
    std::set<std::string> may_hold;
    for (const auto& [name, volume] : cluster_.volumes) {
        if (volume.standbys().empty() && !model::is_active_active(volume))
            continue;
        for (std::string& frontend : frontend_parts(volume))
            may_hold.insert(std::move(frontend));
    }
    for (const auto& [nqn, nsid] : diff_.remove_namespaces) {
        const std::string& frontend = actual_.subsystems.at(nqn).namespaces.at(nsid).device_uuid;
        if ((may_hold.contains(frontend) || is_bare_frontend(actual_, frontend)) &&
            (!diff_.fence.contains(frontend) || devices_.moved.contains(frontend)))
            add(FailAll{.uuid = frontend});
    }
}

/// Lets the client of a leg volume learn immediately that it is not served here. I/O in a frontend
/// without legs would wait forever.
void Orderer::fence_above(const std::string& frontend) {
    for (const DmDevice* gate : devices_above(actual_, kGateKind, frontend)) {
        if (gate->leg != DNVME_STATE_DEAD)
            add(FailMember{.uuid = gate->uuid});
        devices_.fenced_above.insert(gate->uuid);
    }
}

/// The devices to remove, and all devices below the frontend of a deleted volume. Its leg volumes
/// are removed only after it, and its removal would wait for any I/O that they hold.
std::set<std::string> Orderer::abandoned_devices() const {
    std::set<std::string> devices = diff_.remove_dm;
    for (const auto& [name, volume] : cluster_.volumes) {
        if (!volume.deleting())
            continue;
        for (const std::string& frontend : frontend_parts(volume)) {
            if (diff_.remove_dm.contains(frontend))
                add_all_below(actual_, frontend, shared_parts(cluster_, volume), devices);
        }
    }
    return devices;
}

/// The member and leg gates among abandoned_devices() that hold I/O and have no decision yet.
std::set<std::string> Orderer::gates_that_hold() const {
    std::set<std::string> gates;
    for (const std::string& uuid : abandoned_devices()) {
        const char state = actual_.dm.at(uuid).leg;
        if (has_property(uuid, &DeviceKind::holds_io) &&
            (state == DNVME_STATE_HELD || state == DNVME_STATE_EXPIRED) &&
            !devices_.decided.contains(uuid))
            gates.insert(uuid);
    }
    return gates;
}

/// All gates below an array that is removed and contains one of @p gates. Also the gates directly
/// below a frontend that is removed undrained, because its export would wait for any I/O they hold.
std::set<std::string> Orderer::gates_beside(const std::set<std::string>& gates) const {
    std::set<std::string> beside;
    for (const std::string& uuid : diff_.remove_dm) {
        const bool is_undrained = is_removed_undrained(uuid);
        if (!is_undrained && !is_kind(uuid, kRaidKind))
            continue;
        std::set<std::string> below = dm_devices_below(actual_.dm.at(uuid));
        if (is_undrained ||
            std::ranges::any_of(below, [&](const auto& gate) { return gates.contains(gate); }))
            beside.merge(below);
    }
    return beside;
}

/// Fails the I/O that is held below a leg that is being removed, because the removal would wait for
/// it. In a leg that was taken away by force, all I/O will eventually be held.
///
/// Gates that hold are failed last. An array that sees an error continues on its other members,
/// which would get writes that the bitmap of the failed member does not record. In this order the
/// array stops as in a crash.
void Orderer::fail_removed_gates() {
    if (diff_.remove_dm.empty())
        return;
    const std::set<std::string> holding = gates_that_hold();
    const std::set<std::string> taken = gates_of_previous_owner();
    std::set<std::string> others = gates_beside(holding);
    others.insert(taken.begin(), taken.end());
    for (const std::string& gate : others) {
        if (diff_.remove_dm.contains(gate) && !holding.contains(gate) &&
            (taken.contains(gate) || is_member_gate(gate)))
            devices_.fail_gate(gate);
    }
    for (const std::string& gate : holding)
        devices_.fail_gate(gate);
}

/// The head of a leg is removed only after its gate is reloaded or removed. That step would wait
/// for the I/O that the head has queued, and may need one of its paths.
void Orderer::expire_head_queues() {
    for (const auto& [name, head] : actual_.heads) {
        if (!model::member_of_head(name) || diff_.wanted.heads.contains(name))
            continue;
        add(SetHead{.head = name, .attribute = "queue_timeout_ms", .value = "1"});
        for (const auto& [path, state] : head.paths) {
            if (state.enabled)
                add(DisablePath{.head = name, .path = path});
        }
    }
}

/// Reloads the fenced frontends that stay without their legs.
void Orderer::bare_frontends() {
    for (const auto& [frontend, epoch] : diff_.fence) {
        if (!diff_.reload_dm.contains(frontend) ||
            !dm_devices_below(diff_.wanted.dm.at(frontend)).empty())
            continue;
        add(ReloadDm{.device = diff_.wanted.dm.at(frontend)});
        devices_.moved.insert(frontend);
    }
}

/// The gates in the legs of volumes that changed their owner. If one is removed although its leg
/// was not released, the change was forced.
std::set<std::string> Orderer::gates_of_previous_owner() const {
    std::set<std::string> gates;
    for (const auto& [name, volume] : cluster_.volumes) {
        if ((volume.deleting() && model::is_base(volume)) || !volume.has_owner_change() ||
            !model::is_release_settled(volume))
            continue;
        if (volume.has_origin())
            gates.insert(origin_gate_uuid(volume));
        for (const v1::Leg& leg : volume.legs()) {
            for (const v1::LogicalDisk& member : leg.members()) {
                for (std::string& gate : member_gates(member))
                    gates.insert(std::move(gate));
            }
            gates.insert(kLegKind.dm_uuid(thin_uuid(volume, leg)));
        }
    }
    return gates;
}

/// Runs after the removals that these records report, and before anything is built, because the
/// node of the new owner waits for them.
void Orderer::begin_owner_change() {
    for (const RecordBoot& boot : desired_.boots)
        add(boot);
    for (const auto& [gate, receipt] : desired_.fence)
        add(receipt);
    for (const RecordRelease& record : desired_.releases)
        add(record);
    for (const RecordReceipt& receipt : desired_.own_receipts)
        add(receipt);
}

void Orderer::remove_exports() {
    fail_late();
    for (const std::uint16_t id : diff_.remove_ports)
        add(RemovePort{.id = id});
    for (const auto& [nqn, nsid] : diff_.remove_namespaces) {
        const NvmetNamespace& there = actual_.subsystems.at(nqn).namespaces.at(nsid);
        add(RemoveNamespace{.nqn = nqn, .nsid = nsid, .device_uuid = there.device_uuid});
    }
    for (const auto& [nqn, host] : diff_.disallow)
        add(DisallowHost{.nqn = nqn, .host_nqn = host});
    for (const auto& [nqn, host] : diff_.remove_views)
        add(SetHostView{.nqn = nqn, .host_nqn = host, .view = {}});
    for (const std::string& nqn : diff_.remove_subsystems)
        add(RemoveSubsystem{.nqn = nqn});
    for (const std::string& nqn : diff_.remove_hosts)
        add(RemoveNvmetHost{.nqn = nqn});
}

void Orderer::remove_devices() {
    for (const std::string& uuid : diff_.remove_dm)
        holders_.try_emplace(uuid);
    for (const std::string& uuid : diff_.remove_dm) {
        for (const std::string& below : dm_devices_below(actual_.dm.at(uuid))) {
            if (const auto goes = holders_.find(below); goes != holders_.end())
                goes->second.insert(uuid);
        }
    }
    for (const std::string& uuid : diff_.remove_dm)
        remove(uuid);
}

/// Removes the holders first. A device that was already handled has no entry in holders_.
void Orderer::remove(const std::string& uuid) {
    const auto node = holders_.extract(uuid);
    if (node.empty())
        return;
    for (const std::string& holder : node.mapped())
        remove(holder);
    add(RemoveDm{.uuid = uuid, .name = actual_.dm.at(uuid).name});
}

/// The holders of these devices are gone or use other devices now. This runs late, because an
/// unresponsive node makes it slow and nothing depends on it.
void Orderer::disconnect() {
    for (const std::string& nqn : diff_.disconnect) {
        if (!is_left_below(nqn))
            add(Disconnect{.nqn = nqn, .host_nqn = actual_.connections.at(nqn).host_nqn});
    }
}

void Orderer::create_subsystem(const std::string& nqn) {
    const NvmetSubsystem& wanted = diff_.wanted.subsystems.at(nqn);
    add(CreateSubsystem{
        .nqn = nqn, .serial = wanted.serial, .ids = wanted.ids, .io_queues = desired_.io_queues});
}

void Orderer::create_namespace(const std::string& nqn, std::uint32_t nsid) {
    add(CreateNamespace{
        .nqn = nqn, .nsid = nsid, .ns = diff_.wanted.subsystems.at(nqn).namespaces.at(nsid)});
}

void Orderer::set_view(const std::string& nqn, const std::string& host) {
    SetHostView step{
        .nqn = nqn, .host_nqn = host, .view = diff_.wanted.subsystems.at(nqn).view_of(host)};
    for (const auto& [id, port] : actual_.ports) {
        if (port.subsystems.contains(nqn) && !diff_.unlink.contains({id, nqn}))
            step.notified_ports.push_back(id);
    }
    add(std::move(step));
}

void Orderer::create_exports() {
    for (const std::string& nqn : diff_.create_hosts)
        add(CreateNvmetHost{.nqn = nqn});
    for (const std::string& nqn : diff_.set_secrets)
        add(SetHostSecret{.nqn = nqn, .secret = secret_of_host(diff_.wanted, nqn)});
    for (const std::string& nqn : diff_.create_subsystems)
        create_subsystem(nqn);
    const std::set<std::string> later = nqns_of_connecting();
    for (const auto& [nqn, nsid] : diff_.create_namespaces) {
        if (!later.contains(nqn))
            create_namespace(nqn, nsid);
    }
    for (const auto& [nqn, nsid] : diff_.announce) {
        const NvmetNamespace& ns = diff_.wanted.subsystems.at(nqn).namespaces.at(nsid);
        add(AnnounceSize{.nqn = nqn,
                         .nsid = nsid,
                         .size_bytes = ns.size_bytes,
                         .grows = ns.grows,
                         .rescan = ns.needs_rescan});
    }
    for (const auto& [nqn, host] : diff_.set_views)
        set_view(nqn, host);
    for (const auto& [nqn, host] : diff_.allow)
        add(AllowHost{
            .nqn = nqn, .host_nqn = host, .follows_evictions = diff_.with_evictions.contains(nqn)});
}

/// The last phase that hosts can see, so a port listens only when its export is complete. Late I/O
/// from a cut connection is failed first, because the connection would wait for it. The kernel
/// creates no port while it removes one, so no other portal of a controller opens before all I/O
/// through the old portal has completed.
void Orderer::open() {
    for (const auto& [frontend, epoch] : diff_.fence) {
        if (dm_devices_below(diff_.wanted.dm.at(frontend)).empty())
            add(FailAll{.uuid = frontend});
    }
    set_access(false);
    for (const std::uint16_t id : diff_.create_ports)
        add(CreatePort{.port = diff_.wanted.ports.at(id)});
    set_access(true);
    for (const auto& [port, nqn] : diff_.link)
        add(LinkSubsystem{.port = port, .nqn = nqn});
    for (const RecordServed& record : desired_.served)
        add(record);
    for (const RecordGrowth& record : desired_.grown)
        add(record);
    for (const RecordLimit& record : desired_.limits)
        add(record);
    for (const RecordBalloon& record : desired_.balloons)
        add(record);
    for (const GrowPools& more : desired_.filling)
        add(more);
}

/// @p behind_another selects either the ports that open because another portal of the same
/// controller yields, or all others.
void Orderer::set_access(bool behind_another) {
    for (const std::uint16_t id : diff_.set_access) {
        const NvmetPort& port = diff_.wanted.ports.at(id);
        if (opens_behind_another(port) == behind_another && !opened_.contains(id))
            add(SetAccess{.port = id, .inaccessible = port.inaccessible});
    }
}

bool Orderer::opens_behind_another(const NvmetPort& port) const {
    return !port.inaccessible && std::ranges::any_of(diff_.create_ports, [&](std::uint16_t other) {
        return diff_.wanted.ports.at(other).subsystems == port.subsystems;
    });
}

/// Finds the ports that must open and whose export needs no other change.
void Orderer::find_waiting_ports() {
    std::set<std::string> changing;
    for (const auto& [port, nqn] : diff_.link)
        changing.insert(nqn);
    for (const auto& [nqn, host] : diff_.set_views)
        changing.insert(nqn);
    for (const auto& [nqn, nsid] : diff_.announce)
        changing.insert(nqn);
    for (const auto& [nqn, nsid] : diff_.create_namespaces)
        changing.insert(nqn);
    for (const std::uint16_t id : diff_.set_access) {
        const NvmetPort& port = diff_.wanted.ports.at(id);
        if (port.inaccessible || port.subsystems.size() != 1 || opens_behind_another(port) ||
            changing.contains(*port.subsystems.begin()))
            continue;
        for (const auto& [nsid, ns] :
             diff_.wanted.subsystems.at(*port.subsystems.begin()).namespaces)
            waiting_ports_[ns.device_uuid] = id;
    }
}

/// A node may take over hundreds of volumes in one plan. Each port opens as soon as its volume is
/// ready.
void Orderer::open_early(const std::string& frontend) {
    const auto port = waiting_ports_.find(frontend);
    if (port == waiting_ports_.end())
        return;
    add(SetAccess{.port = port->second, .inaccessible = false, .frontend = frontend});
    opened_.insert(port->second);
}

void Orderer::change_heads() {
    for (Action& action : plan_heads(diff_.wanted.heads, actual_.heads))
        plan_.push_back(std::move(action));
}

void Orderer::forget() {
    forget_volumes();
    forget_hosts();
    for (const auto& [name, head] : cluster_.heads) {
        if (desired_.forget.contains(head.uuid()))
            add(ForgetHead{.uuid = head.uuid(), .name = name});
    }
}

void Orderer::forget_volumes() {
    for (const auto& [name, volume] : cluster_.volumes) {
        // A volume that is down keeps its devices, and these may be stacked on a deleted one.
        if (desired_.forget.contains(volume.uuid()) &&
            std::ranges::none_of(all_parts(volume), [this](const std::string& uuid) {
                return diff_.wanted.dm.contains(uuid);
            }))
            add(ForgetVolume{.uuid = volume.uuid(), .name = name});
    }
}

/// The name of a host must not be reused while a volume lists it, because the new host could
/// connect.
bool Orderer::is_listed(const std::string& host) const {
    return std::any_of(cluster_.volumes.begin(), cluster_.volumes.end(), [&](const auto& entry) {
        const auto& hosts = entry.second.hosts();
        return !entry.second.deleting() &&
               std::find(hosts.begin(), hosts.end(), host) != hosts.end();
    });
}

void Orderer::forget_hosts() {
    for (const auto& [name, host] : cluster_.hosts) {
        if (host.deleting() && !is_listed(name) && !diff_.wanted.hosts.contains(host.nqn()))
            add(ForgetHost{.uuid = host.uuid(), .name = name});
    }
}

std::vector<Action> make_plan(const model::Cluster& cluster, Desired desired,
                              const KernelState& actual, const MemberDecisions& decisions) {
    Diff change = diff(cluster, desired, actual);
    return Orderer(cluster, desired, actual, decisions, std::move(change)).run();
}

}  // namespace dnvme::plan
