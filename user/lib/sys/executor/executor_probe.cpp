// SPDX-License-Identifier: Apache-2.0
// Reads the actual kernel state of this machine.
#include <algorithm>
#include <set>

#include <linux/dm-dnvme.h>

#include "model/names.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"
#include "plan/policy/preallocation.h"
#include "plan/state/portals.h"
#include "plan/state/references.h"
#include "sys/blockdev/foreign.h"
#include "sys/dm/dm_names.h"
#include "sys/dm/dm_refs.h"
#include "sys/executor/executor.h"
#include "sys/nvmet/views_device.h"
#include "sys/os/modules.h"
#include "sys/tls/psk_keyring.h"
#include "sys/tls/tlshd.h"
#include "sys/transport/addresses.h"
#include "sys/transport/peers.h"
#include "sys/transport/reachability.h"

namespace dnvme::sys {
namespace {

/// The device below the gate of an origin, which can be of any type. nullopt for other devices.
std::optional<DeviceMap> map_origin(const plan::DmDevice& device) {
    if (!plan::is_origin_gate(device))
        return std::nullopt;
    DeviceMap devices;
    const std::string number(plan::leg_device(device));
    if (const std::string path = path_of_number(number); !path.empty())
        devices.add(plan::device_reference(path), number);
    return devices;
}

/// The names of the devices that have had a dm event. Never cached, because a write may be waiting
/// for the daemon to react.
std::set<std::string> with_events() {
    std::set<std::string> names;
    for (DmName& device : list_dm_names().value_or(std::vector<DmName>())) {
        if (device.has_had_event)
            names.insert(std::move(device.name));
    }
    return names;
}

}  // namespace

DeviceMap LinuxKernel::map_devices(const std::vector<ListedDm>& dm,
                                   const plan::KernelState& state) const {
    DeviceMap devices;
    for (const auto& [nqn, connection] : state.connections) {
        if (connection.device.empty())
            continue;
        if (const auto number = device_number(connection.device))
            devices.add(plan::nvme_reference(*model::uuid_in_nqn(nqn)), *number);
    }
    for (const auto& [name, head] : state.heads) {
        const auto member = model::member_of_head(name);
        if (!member)
            continue;
        if (const auto number = number_of_head(*member))
            devices.add(plan::head_reference(*member), *number);
    }
    for (const ListedDm& device : dm)
        devices.add(plan::dm_reference(device.info.uuid), device.info.number);
    const MutexLock lock(mutex_);
    for (const auto& [uuid, path] : disk_paths_) {
        if (const auto number = device_number(path))
            devices.add(plan::disk_reference(uuid), *number);
    }
    return devices;
}

Status LinuxKernel::read_status(plan::DmDevice& device, bool has_had_event) {
    if (!plan::needs_status(device, has_had_event))
        return {};
    const auto targets = plan::has_property(device.uuid, &plan::DeviceKind::is_slow)
                             ? dm_.pool_status(device.uuid)
                             : dm_.status(device.uuid);
    if (!targets || targets->empty())  // gone since it was listed, not built yet, or stuck
        return {};
    return plan::read_status(targets->front(), device);
}

/// A thin device responds no sooner than its pool, so it is read only while that is needed.
void LinuxKernel::read_preallocation(plan::KernelState& state) {
    for (auto& [uuid, frontend] : state.dm) {
        const std::vector<std::string> thins = plan::preallocated_thins(frontend);
        if (thins.empty())
            continue;
        frontend.preallocation = dm_.gate_status(uuid).value_or(DnvmeStatus()).preallocation;
        for (std::size_t leg = 0; leg < std::min(thins.size(), frontend.preallocation.size());
             leg++) {
            const auto thin = state.dm.find(thins[leg]);
            if (thin == state.dm.end())
                continue;
            thin->second.mapped_sectors.reset();
            if (frontend.preallocation[leg] == DNVME_PREALLOCATION_COMPLETE)
                continue;
            const auto targets = dm_.pool_status(thins[leg]);
            if (!targets || targets->empty())
                continue;
            if (const auto status = plan::parse_thin_status(targets->front().params);
                status && !status->failed)
                thin->second.mapped_sectors = status->mapped_sectors;
        }
    }
}

// A daemon that crashed between load and resume leaves a device with only an inactive table. That
// table holds the devices below it, so it counts as the table of a suspended device. An abandoned
// step resumes the device that it suspended. After a stuck thread of a dead daemon, the next run
// does.
Result<plan::DmDevice> LinuxKernel::read_device(const ListedDm& listed, const DeviceMap& devices) {
    const DmInfo& info = listed.info;
    const bool live = !listed.table.empty();
    auto table =
        live ? Result<std::vector<plan::DmTarget>>(listed.table) : dm_.inactive_table(info.uuid);
    if (!table)
        return pass(table.error());
    const bool waits = !live && !table->empty();
    plan::DmDevice device{.uuid = info.uuid,
                          .name = info.name,
                          .table = *std::move(table),
                          .suspended = (info.suspended || waits) && !listed.is_busy,
                          .opens = info.opens,
                          .is_busy = listed.is_busy};
    const std::optional<DeviceMap> origin = map_origin(device);
    for (plan::DmTarget& target : device.table)
        target.params = plan::normalise_params(
            target.type, to_references(target.params, origin ? *origin : devices));
    return device;
}

Status LinuxKernel::probe_dm(plan::KernelState& state, const KernelPart* part) {
    const auto is_selected = [&](const std::string& uuid) {
        return part->contains(id_of_device(uuid));
    };
    const auto ours = part == nullptr ? dm_.list() : dm_.list(is_selected);
    if (!ours)
        return pass(ours.error());
    const DeviceMap devices = map_devices(*ours, state);
    const std::set<std::string> eventful = with_events();
    for (const ListedDm& listed : *ours) {
        auto device = read_device(listed, devices);
        if (!device && device.error().code() == Code::not_found)
            continue;  // gone since it was listed
        if (!device)
            return pass(device.error());
        if (Status read = read_status(*device, eventful.contains(device->name)); !read)
            return read;
        state.dm[listed.info.uuid] = *std::move(device);
    }
    read_preallocation(state);
    read_pauses(state, part);
    return {};
}

/// Without tcp_diag no listener is known, and a busy port shows only when it is linked.
Status LinuxKernel::probe_nvmet(plan::KernelState& state) {
    auto nvmet = nvmet_.probe();
    if (!nvmet)
        return pass(nvmet.error());
    state.subsystems = std::move(nvmet->subsystems);
    for (ListedView& listed : list_views().value_or(std::vector<ListedView>())) {
        if (const auto found = state.subsystems.find(listed.nqn); found != state.subsystems.end())
            found->second.views[std::move(listed.host_nqn)] = listed.view;
    }
    state.ports = std::move(nvmet->ports);
    state.hosts = std::move(nvmet->hosts);
    state.host_secrets = std::move(nvmet->host_secrets);
    state.foreign_ports = std::move(nvmet->foreign_ports);
    if (const auto psks = PskKeyring::of_daemon(false).and_then(&PskKeyring::list)) {
        for (const auto& [identity, serial] : *psks)
            state.psks.insert(identity);
    }
    auto listeners = tcp_listeners();
    if (!listeners)
        return {};
    for (const auto& [id, port] : state.ports) {
        // A linked port that does not listen was unlinked by other software.
        if (!port.subsystems.empty() &&
            listeners->erase({model::canonical_address(port.address), port.service}) == 0)
            nvmet_.forget_port(id);
    }
    state.foreign_listeners = *std::move(listeners);
    return {};
}

std::string LinuxKernel::why_no_tls() {
    return sys::why_no_tls();
}

Status LinuxKernel::probe_modules(plan::KernelState& state) {
    auto modules = loaded_modules();
    if (!modules)
        return pass(modules.error());
    state.modules = *std::move(modules);
    // The module has no effect without nvmet-tcp.
    if (!CommandDevice::is_armed())
        state.modules.erase(model::command_module);
    return {};
}

/// Without the module, the kernel would try to load it on every query.
void LinuxKernel::probe_peers(plan::KernelState& state) {
    if (!state.modules.contains(model::sock_diag_module))
        return;
    if (auto peers = connected_peers(plan::services_of(state), trusted_queues()))
        state.peers = *std::move(peers);
}

Result<plan::KernelState> LinuxKernel::probe(const std::vector<BlockDevice>& labelled) {
    return probe_with(labelled, nullptr);
}

/// A table that names a device outside @p part keeps its number. Only a full probe can resolve it.
Result<plan::KernelState> LinuxKernel::probe_part(const std::vector<BlockDevice>& labelled,
                                                  const KernelPart& part) {
    const auto is_number = [](const std::string& word) {
        return word.find(':') != std::string::npos &&
               word.find_first_not_of("0123456789:") == std::string::npos;
    };
    const auto is_unresolved = [&](const auto& device) {
        return std::ranges::any_of(device.second.table, [&](const plan::DmTarget& target) {
            return std::ranges::any_of(split_words(target.params), is_number);
        });
    };
    const auto state = probe_with(labelled, &part);
    if (state && std::ranges::any_of(state->dm, is_unresolved))
        return Kernel::probe_part(labelled, part);
    return state.map([&](const auto& probed) { return select_part(probed, part); });
}

Result<plan::KernelState> LinuxKernel::probe_with(const std::vector<BlockDevice>& labelled,
                                                  const KernelPart* part) {
    remember(labelled);
    initiator_.settle();
    plan::KernelState state;
    auto connections = initiator_.probe();
    if (!connections)
        return pass(connections.error());
    state.connections = *std::move(connections);
    auto heads = heads_.probe();
    if (!heads)
        return pass(heads.error());
    state.heads = *std::move(heads);
    state.takes_heads = heads_.shows_controllers();
    if (Status read = probe_dm(state, part); !read)
        return pass(read.error());
    if (Status read = probe_nvmet(state); !read)
        return pass(read.error());
    if (Status read = probe_modules(state); !read)
        return pass(read.error());
    probe_peers(state);
    state.addresses = own_addresses();
    state.connected_hosts = nvmet_.connected_hosts(state.subsystems);
    return state;
}

void LinuxKernel::ask_members(plan::KernelState& state) {
    const std::set<std::string> eventful = with_events();
    for (auto& [uuid, device] : state.dm)  // an unreadable device keeps its state
        (void)read_status(device, eventful.contains(device.name));
    read_preallocation(state);
}

Result<plan::KernelState> LinuxKernel::probe_exports() {
    plan::KernelState state;
    if (Status read = probe_nvmet(state); !read)
        return pass(read.error());
    if (Status read = probe_modules(state); !read)
        return pass(read.error());
    probe_peers(state);
    state.addresses = own_addresses();
    return state;
}

Result<plan::KernelState> LinuxKernel::probe_connections() {
    plan::KernelState state;
    auto connections = initiator_.probe();
    if (!connections)
        return pass(connections.error());
    state.connections = *std::move(connections);
    return state;
}

bool LinuxKernel::reaches_any(const std::vector<v1::Portal>& portals) {
    constexpr std::chrono::milliseconds kProbeTimeout{1500};
    return probe_portals(portals, kProbeTimeout);
}

void LinuxKernel::count_opens(plan::KernelState& state, const std::set<std::string>& uuids) {
    for (const std::string& uuid : uuids) {
        if (const auto device = state.dm.find(uuid); device != state.dm.end())
            device->second.opens = dm_.opens(uuid);
    }
}

}  // namespace dnvme::sys
