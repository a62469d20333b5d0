// SPDX-License-Identifier: Apache-2.0
#include "operations/node/portals.h"

#include <algorithm>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/frontends.h"
#include "model/layout.h"
#include "model/portal_list.h"
#include "model/ports.h"
#include "model/topology.h"
#include "plan/state/portals.h"

namespace dnvme::daemon {

namespace {

bool is_routable(const std::string& address) {
    if (in6_addr v6{}; inet_pton(AF_INET6, address.c_str(), &v6) == 1) {
        return !IN6_IS_ADDR_UNSPECIFIED(&v6) && !IN6_IS_ADDR_LINKLOCAL(&v6) &&
               !IN6_IS_ADDR_MULTICAST(&v6);
    }
    const in_addr_t v4 = ntohl(inet_addr(address.c_str()));
    return v4 != INADDR_ANY && v4 != INADDR_BROADCAST && !IN_MULTICAST(v4);
}

bool is_ipv6(const v1::Portal& portal) {
    return portal.address().find(':') != std::string::npos;
}

bool has_address(const v1::Node& node, const v1::Portal& portal) {
    return std::ranges::count(node.portals(), portal.address(), &v1::Portal::address) != 0;
}

bool has_portal(const v1::Node& node, const v1::Portal& portal) {
    return std::ranges::count(node.portals(), model::portal_text(portal), model::portal_text) != 0;
}

Status edit_portals(const v1::SetNodeRequest& request, v1::Node& node) {
    auto& portals = *node.mutable_portals();
    if (!request.portals().empty()) {
        if (!request.add_portals().empty() || !request.remove_portals().empty()) {
            return fail(Code::invalid, "either replace all portals, or add and remove some");
        }
        portals = request.portals();
    }
    for (const std::string& address : request.remove_portals()) {
        const auto found =
            std::ranges::find(portals, model::canonical_address(address), &v1::Portal::address);
        if (found == portals.end()) {
            return fail(Code::not_found,
                        fmt::format("node '{}' has no portal {}: it has {}", node.name(), address,
                                    model::portal_list(node)));
        }
        portals.erase(found);
    }
    portals.MergeFrom(request.add_portals());
    return normalize_portals(node);
}

/// Checks one change of portals, and explains its effects.
class PortalChange {
  public:
    PortalChange(const Context& context, const v1::Node& after)
        : context_(context),
          topology_(context.cluster),
          before_(context.cluster.nodes.at(after.name())),
          after_(after) {}

    [[nodiscard]] Status check_port_range() const;
    /// The checks that `force` skips.
    [[nodiscard]] Status check_addresses() const;
    [[nodiscard]] Status check_hosts() const;
    void warn_about_hosts(Intent& intent) const;
    void warn_about_nodes(Intent& intent) const;

  private:
    [[nodiscard]] bool strands_a_host(std::uint32_t port_offset) const;
    /// The controllers on this node that hosts use: volume name and port offset.
    [[nodiscard]] std::multimap<std::string, std::uint32_t> attached_controllers() const;

    const Context& context_;
    const model::Topology topology_;
    const v1::Node& before_;
    const v1::Node& after_;
};

std::multimap<std::string, std::uint32_t> PortalChange::attached_controllers() const {
    std::multimap<std::string, std::uint32_t> found;
    for (const auto& [name, volume] : context_.cluster.volumes) {
        if (model::first_frontend(context_.cluster, volume).hosts().empty()) {
            continue;
        }
        std::uint32_t number = 0;
        for (const v1::Controller& controller : model::controllers_of(volume)) {
            if (topology_.node_of(volume, number++) == after_.name()) {
                found.emplace(model::name_of_whole(volume), controller.port_offset());
            }
        }
    }
    return found;
}

Status PortalChange::check_port_range() const {
    const auto used = model::ports_on(context_.cluster, after_.name());
    const std::uint32_t highest = used.empty() ? 0 : *used.rbegin();
    for (const v1::Portal& portal : after_.portals()) {
        if (!has_portal(before_, portal) && highest > model::kMaxTcpPort - portal.port()) {
            return fail(Code::invalid,
                        fmt::format("port {} is too high: the volumes need the {} ports above it",
                                    portal.port(), highest));
        }
    }
    return {};
}

Status PortalChange::check_addresses() const {
    if (after_.name() != context_.node) {
        return fail(Code::precondition,
                    fmt::format("node '{}' is offline, so its addresses cannot be checked: start "
                                "its daemon, or use --force",
                                after_.name()));
    }
    for (const v1::Portal& portal : after_.portals()) {
        if (has_address(before_, portal)) {
            continue;
        }
        if (lacks_address(context_, after_.name(), portal)) {
            return fail(Code::precondition,
                        fmt::format("no active interface of node '{}' has the address {}: "
                                    "configure the address first, or use --force",
                                    after_.name(), portal.address()));
        }
        for (const auto& [name, other] : context_.cluster.nodes) {
            if (has_address(other, portal)) {
                return fail(Code::precondition,
                            fmt::format("{} is a portal of node '{}': remove it there first, or "
                                        "use --force",
                                        portal.address(), name));
            }
        }
    }
    return {};
}

/// A host uses another source address on each network, so only the counts can be compared.
bool PortalChange::strands_a_host(std::uint32_t port_offset) const {
    std::size_t on_removed = 0;
    std::size_t on_kept = 0;
    for (const v1::Portal& portal : before_.portals()) {
        const plan::NvmetPort port = plan::port_at(portal, 0, 0, port_offset);
        std::size_t& most = has_portal(after_, portal) ? on_kept : on_removed;
        most = std::max(most, plan::hosts_at(port, *context_.exports).size());
    }
    return on_removed > on_kept;
}

Status PortalChange::check_hosts() const {
    std::set<std::string> stranded;
    for (const auto& [volume, port_offset] : attached_controllers()) {
        if (context_.exports != nullptr && strands_a_host(port_offset)) {
            stranded.insert(volume);
        }
    }
    if (stranded.empty()) {
        return {};
    }
    return fail(Code::precondition,
                fmt::format("hosts of volume {} would lose their only path to node '{}': first use "
                            "--add-portal and connect the hosts to the new portal, or use --force",
                            fmt::join(stranded, ", "), after_.name()));
}

void PortalChange::warn_about_hosts(Intent& intent) const {
    std::set<std::string> volumes;
    for (const auto& [volume, port_offset] : attached_controllers()) {
        volumes.insert(volume);
    }
    if (!volumes.empty()) {
        intent.warnings.push_back(fmt::format(
            "the paths of volume {} change: on each host without the host service, run 'dnvmectl "
            "host connect --all', or use nvme(1) to connect the new paths and disconnect the old "
            "ones",
            fmt::join(volumes, ", ")));
    }
}

void PortalChange::warn_about_nodes(Intent& intent) const {
    for (const v1::Portal& portal : after_.portals()) {
        const bool is_loopback = portal.address().starts_with("127.") || portal.address() == "::1";
        if (is_loopback && !has_address(before_, portal)) {
            intent.warnings.push_back(fmt::format(
                "{} is a loopback address: other machines cannot connect to it", portal.address()));
        }
    }
    const v1::Portal& first = after_.portals(0);
    if (context_.cluster.nodes.size() < 2 ||
        (!before_.portals().empty() &&
         model::portal_text(before_.portals(0)) == model::portal_text(first))) {
        return;
    }
    intent.warnings.push_back(
        fmt::format("other nodes reconnect to {}; wait until 'dnvmectl status' shows no degraded "
                    "volume before you change the next node",
                    model::portal_text(first)));
    for (const auto& [name, other] : context_.cluster.nodes) {
        if (name != after_.name() &&
            std::ranges::count(other.portals(), is_ipv6(first), is_ipv6) == 0) {
            intent.warnings.push_back(fmt::format("node '{}' has no {} portal: add one", name,
                                                  is_ipv6(first) ? "IPv6" : "IPv4"));
        }
    }
}

}  // namespace

Status normalize_portals(v1::Node& node) {
    const auto count = static_cast<std::uint32_t>(node.portals_size());
    if (count == 0 || count > model::kMaxPortals) {
        return fail(Code::invalid, fmt::format("node '{}' has {} portals: specify 1 to {}, each an "
                                               "address and port where hosts reach this node",
                                               node.name(), count, model::kMaxPortals));
    }
    std::set<std::string> addresses;
    for (v1::Portal& portal : *node.mutable_portals()) {
        if (auto formed = model::check_portal(portal.address(), portal.port()); !formed) {
            return formed;
        }
        const std::string address = model::canonical_address(portal.address());
        if (!is_routable(address)) {
            return fail(Code::invalid,
                        fmt::format("{} cannot be a portal: expected an address that hosts and "
                                    "other nodes can reach, and that is not link-local",
                                    portal.address()));
        }
        // Each address may have only one portal, because the TCP port ranges would overlap.
        if (!addresses.insert(address).second) {
            return fail(
                Code::invalid,
                fmt::format(
                    "address {} is given twice: a node can have only one portal per address",
                    portal.address()));
        }
        portal.set_address(address);
    }
    return {};
}

bool lacks_address(const Context& context, const std::string& node, const v1::Portal& portal) {
    return node == context.node && context.exports != nullptr &&
           !plan::has_address(plan::port_at(portal, 0, 0, 0), *context.exports);
}

bool changes_portals(const v1::SetNodeRequest& request) {
    return !request.portals().empty() || !request.add_portals().empty() ||
           !request.remove_portals().empty();
}

Status change_portals(const Context& context, const v1::SetNodeRequest& request, v1::Node& node,
                      Intent& intent) {
    const std::string before = model::portal_list(node);
    if (auto edited = edit_portals(request, node); !edited || model::portal_list(node) == before) {
        return edited;
    }
    const PortalChange change(context, node);
    Status possible = change.check_port_range();
    if (possible && !request.force()) {
        possible = change.check_addresses().and_then([&] { return change.check_hosts(); });
    }
    intent.notes.push_back("portals: " + model::portal_list(node));
    change.warn_about_hosts(intent);
    change.warn_about_nodes(intent);
    return possible;
}

}  // namespace dnvme::daemon
