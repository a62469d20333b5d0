// SPDX-License-Identifier: Apache-2.0
#include "plan/state/portals.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "model/names.h"
#include "model/ports.h"

namespace dnvme::plan {
namespace {

/// A host with the default keep-alive timeout of five seconds sends data more often than this.
constexpr std::chrono::seconds kSilent{4};

bool is_open(const NvmetPort& port, const KernelState& actual) {
    const auto there = actual.ports.find(port.id);
    return there != actual.ports.end() && !there->second.inaccessible &&
           !there->second.subsystems.empty();
}

bool has_foreign_listener(const NvmetPort& port, const KernelState& actual) {
    const std::string address = model::canonical_address(port.address);
    const char* wildcard = address.find(':') == std::string::npos ? "0.0.0.0" : "::";
    return actual.foreign_listeners.contains({address, port.service}) ||
           actual.foreign_listeners.contains({wildcard, port.service});
}

/// A crash of dnvmed can leave an unmarked port, without an address or with the wanted one.
bool has_foreign_id(const NvmetPort& port, const KernelState& actual) {
    const auto found = actual.foreign_ports.find(port.id);
    if (found == actual.foreign_ports.end())
        return false;
    const NvmetPort& other = found->second;
    return !other.subsystems.empty() || (!other.address.empty() && (other.address != port.address ||
                                                                    other.service != port.service));
}

}  // namespace

bool holds_io(const KernelState& actual) {
    return std::any_of(actual.dm.begin(), actual.dm.end(),
                       [](const auto& device) { return device.second.leg == DNVME_STATE_HELD; });
}

bool has_address(const NvmetPort& port, const KernelState& actual) {
    return !actual.addresses || actual.addresses->contains(model::canonical_address(port.address));
}

std::set<std::string> hosts_at(const NvmetPort& port, const KernelState& actual) {
    std::set<std::string> hosts;
    if (!actual.peers)
        return hosts;
    const auto there = actual.peers->find({model::canonical_address(port.address), port.service});
    if (there != actual.peers->end()) {
        for (const auto& [address, idle_time] : there->second)
            hosts.insert(address);
    }
    return hosts;
}

bool are_all_peers_silent(const KernelState& actual) {
    const auto is_silent = [](const auto& peer) { return peer.second >= kSilent; };
    return actual.peers && std::ranges::all_of(*actual.peers, [&](const auto& port) {
               return std::ranges::all_of(port.second, is_silent);
           });
}

std::size_t open_portal(const std::vector<NvmetPort>& ports, const KernelState& actual) {
    const auto rank = [&](const NvmetPort& port) {
        const bool is = is_open(port, actual);
        const bool can = has_address(port, actual);
        return std::pair(can || (is && holds_io(actual)), is);
    };
    const auto open = std::ranges::max_element(ports, {}, rank);
    const auto most =
        std::max_element(ports.begin(), ports.end(), [&](const NvmetPort& a, const NvmetPort& b) {
            return hosts_at(a, actual).size() < hosts_at(b, actual).size();
        });
    const bool moves = hosts_at(*most, actual).size() > hosts_at(*open, actual).size() &&
                       !holds_io(actual) && has_address(*most, actual);
    return static_cast<std::size_t>(std::distance(ports.begin(), moves ? most : open));
}

bool has_better_portal(const KernelState& actual) {
    std::map<std::set<std::string>, std::vector<NvmetPort>> controllers;
    for (const auto& [id, port] : actual.ports) {
        if (!port.subsystems.empty())
            controllers[port.subsystems].push_back(port);
    }
    return std::any_of(controllers.begin(), controllers.end(), [&](const auto& entry) {
        const std::vector<NvmetPort>& ports = entry.second;
        return ports.size() > 1 &&
               std::any_of(ports.begin(), ports.end(),
                           [&](const NvmetPort& port) { return is_open(port, actual); }) &&
               !is_open(ports[open_portal(ports, actual)], actual);
    });
}

NvmetPort port_at(const v1::Portal& where, std::uint32_t portal, std::uint16_t first_id,
                  std::uint32_t offset) {
    return {.id = model::nvmet_port_id(first_id, portal, offset),
            .address = where.address(),
            .service = static_cast<std::uint16_t>(where.port() + offset),
            .subsystems = {}};
}

std::string why_busy(const NvmetPort& port, const KernelState& actual) {
    // Sockets that are bound to different interfaces can share a port.
    const auto own = actual.ports.find(port.id);
    if (own != actual.ports.end() && !own->second.subsystems.empty() &&
        own->second.address == port.address && own->second.service == port.service)
        return "";
    if (has_foreign_listener(port, actual))
        return fmt::format("another program listens on TCP port {} of {}", port.service,
                           port.address);
    if (has_foreign_id(port, actual))
        return fmt::format("other software uses nvmet port id {}", port.id);
    return "";
}

std::set<std::uint32_t> busy_port_offsets(const v1::Node& node, std::uint16_t first_id,
                                          const KernelState& actual) {
    std::set<std::uint32_t> busy;
    std::uint32_t number = 0;
    for (const v1::Portal& portal : node.portals()) {
        // A value below the start of the range wraps around, and so is beyond its end.
        const auto check = [&](std::uint32_t offset) {
            if (offset < model::port_count(node) &&
                !why_busy(port_at(portal, number, first_id, offset), actual).empty())
                busy.insert(offset);
        };
        for (const Endpoint& listener : actual.foreign_listeners)
            check(listener.service - portal.port());
        for (const auto& [id, port] : actual.foreign_ports)
            check(std::uint32_t{id} - model::nvmet_port_id(first_id, number, 0));
        number++;
    }
    return busy;
}

std::set<std::uint16_t> services_of(const KernelState& state) {
    std::set<std::uint16_t> services;
    for (const auto& [id, port] : state.ports)
        services.insert(port.service);
    return services;
}

}  // namespace dnvme::plan
