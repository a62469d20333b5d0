// SPDX-License-Identifier: Apache-2.0
#include "sys/backend/kernel_part.h"

#include <string_view>
#include <utility>
#include <vector>

#include "base/number.h"
#include "base/words.h"
#include "model/names.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::sys {
namespace {

constexpr std::string_view kPortIdPrefix = "port ";

/// The third word of a PSK identity is the NQN of the subsystem.
std::string id_of_psk(const std::string& identity) {
    const std::vector<std::string> words = split_words(identity);
    return words.size() < 3 ? identity : id_of_nqn(words[2]);
}

template <class Map>
void copy_entry(const Map& from, const typename Map::key_type& key, Map& to) {
    if (const auto found = from.find(key); found != from.end())
        to.insert(*found);
}

template <class Map>
void copy_by_nqn(const Map& from, const KernelPart& part, Map& to) {
    for (auto id = part.begin(); !from.empty() && id != part.end(); ++id) {
        copy_entry(from, *id, to);
        copy_entry(from, model::subsystem_nqn(*id), to);
    }
}

/// The devices of one kind are adjacent, so each kind costs one lookup for each id. A scan is
/// cheaper for a large part.
void copy_devices(const plan::KernelState& from, const KernelPart& part, plan::KernelState& to) {
    constexpr std::size_t kLookupsPerId = 10;
    if (kLookupsPerId * part.size() > from.dm.size()) {
        for (const auto& device : from.dm) {
            if (part.contains(id_of_device(device.first)))
                to.dm.insert(to.dm.end(), device);
        }
        return;
    }
    for (auto first = from.dm.begin(); first != from.dm.end();) {
        std::string key = first->first;
        const std::size_t prefix = key.size() - id_of_device(key).size();
        if (prefix == 0) {
            ++first;
            continue;
        }
        for (const std::string& id : part)
            copy_entry(from.dm, key.replace(prefix, std::string::npos, id), to.dm);
        first = from.dm.lower_bound(key.replace(prefix, std::string::npos, "\x7f"));
    }
}

/// Leaves the entries of @p all, with those of @p old replaced by those of @p now, in @p now.
template <class Entries>
void replace_entries(Entries& all, const Entries& old, Entries& now) {
    for (const auto& entry : old) {
        if constexpr (requires { entry.first; })
            all.erase(entry.first);
        else
            all.erase(entry);
    }
    all.merge(now);
    now = std::move(all);
}

}  // namespace

std::string id_of_device(const std::string& dm_uuid) {
    const auto identity = plan::parse_dm_uuid(dm_uuid);
    return identity ? identity->uuid : dm_uuid;
}

std::string id_of_nqn(const std::string& nqn) {
    return model::uuid_in_nqn(nqn).value_or(nqn);
}

std::string id_of_port(std::uint16_t port) {
    return concat({kPortIdPrefix, std::to_string(port)});
}

plan::KernelState select_part(const plan::KernelState& state, const KernelPart& part) {
    // The binding stops compiling when KernelState gets a field that is not handled here.
    const auto& [dm, subsystems, ports, hosts, heads, connections, modules, host_secrets, psks,
                 peers, addresses, foreign_listeners, foreign_ports, origins, takes_heads,
                 connected_hosts] = state;
    plan::KernelState selected;
    selected.hosts = hosts;
    selected.modules = modules;
    selected.host_secrets = host_secrets;
    selected.peers = peers;
    selected.addresses = addresses;
    selected.foreign_listeners = foreign_listeners;
    selected.foreign_ports = foreign_ports;
    selected.takes_heads = takes_heads;
    copy_devices(state, part, selected);
    copy_by_nqn(subsystems, part, selected.subsystems);
    copy_by_nqn(connections, part, selected.connections);
    if (connected_hosts)
        copy_by_nqn(*connected_hosts, part, selected.connected_hosts.emplace());
    for (const std::string& id : part) {
        copy_entry(origins, id, selected.origins);
        if (!id.starts_with(kPortIdPrefix))
            continue;
        if (const auto port = to_number<std::uint16_t>(id.substr(kPortIdPrefix.size())))
            copy_entry(ports, *port, selected.ports);
    }
    for (const auto& head : heads) {
        const auto member = model::member_of_head(head.first);
        if (!member || part.contains(*member))
            selected.heads.insert(head);
    }
    for (const std::string& identity : psks) {
        if (part.contains(id_of_psk(identity)))
            selected.psks.insert(identity);
    }
    return selected;
}

void replace_part(plan::KernelState& state, const KernelPart& part, plan::KernelState selected) {
    const plan::KernelState old = select_part(state, part);
    replace_entries(state.dm, old.dm, selected.dm);
    replace_entries(state.subsystems, old.subsystems, selected.subsystems);
    replace_entries(state.ports, old.ports, selected.ports);
    replace_entries(state.heads, old.heads, selected.heads);
    replace_entries(state.connections, old.connections, selected.connections);
    replace_entries(state.psks, old.psks, selected.psks);
    replace_entries(state.origins, old.origins, selected.origins);
    if (state.connected_hosts && selected.connected_hosts)
        replace_entries(*state.connected_hosts, *old.connected_hosts, *selected.connected_hosts);
    state = std::move(selected);
}

KernelPart object_ids(const plan::KernelState& state, const std::string& node_nqn) {
    KernelPart ids;
    for (const auto& [uuid, device] : state.dm)
        ids.insert(id_of_device(uuid));
    for (const auto& [nqn, subsystem] : state.subsystems)
        ids.insert(id_of_nqn(nqn));
    for (const auto& [id, port] : state.ports) {
        if (!port.subsystems.empty())
            ids.insert(id_of_port(id));
    }
    for (const auto& [nqn, connection] : state.connections) {
        // The link of a migration has one NQN for both ends.
        if (connection.host_nqn == node_nqn || connection.host_nqn == nqn)
            ids.insert(id_of_nqn(nqn));
    }
    for (const auto& [directory, head] : state.heads) {
        if (const auto member = model::member_of_head(directory))
            ids.insert(*member);
    }
    for (const std::string& identity : state.psks)
        ids.insert(id_of_psk(identity));
    return ids;
}

KernelPart referenced_ids(const plan::KernelState& state) {
    KernelPart ids;
    for (const auto& [uuid, device] : state.dm) {
        for (const std::string& below : plan::dm_devices_below(device))
            ids.insert(id_of_device(below));
        ids.merge(plan::logical_disks_below(device));
        ids.merge(plan::heads_below(device));
    }
    for (const auto& [nqn, subsystem] : state.subsystems) {
        for (const auto& [nsid, ns] : subsystem.namespaces)
            ids.insert(id_of_device(ns.device_uuid));
    }
    for (const auto& [id, port] : state.ports) {
        for (const std::string& nqn : port.subsystems)
            ids.insert(id_of_nqn(nqn));
    }
    return ids;
}

}  // namespace dnvme::sys
