// SPDX-License-Identifier: Apache-2.0
#include "host/connections.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include <arpa/inet.h>
#include <fmt/format.h>

#include "client/words.h"
#include "model/replicas.h"

namespace dnvme::host {

namespace {

/// Compares IPv6 addresses by value, because the kernel does not normalise their text.
bool same_address(const std::string& a, const std::string& b) {
    in6_addr first{};
    in6_addr second{};
    return a == b ||
           (inet_pton(AF_INET6, a.c_str(), &first) == 1 &&
            inet_pton(AF_INET6, b.c_str(), &second) == 1 && IN6_ARE_ADDR_EQUAL(&first, &second));
}

Result<v1::HostView> host_of(const std::string& nqn, const v1::HostList& hosts) {
    for (const v1::HostView& view : hosts.hosts()) {
        if (view.host().nqn() == nqn) {
            return view;
        }
    }
    return fail(Code::not_found,
                fmt::format("no host has the NQN of this machine, {}: register it with 'dnvmectl "
                            "host create'",
                            nqn));
}

Status check_attached(const v1::HostView& host, const std::vector<std::string>& names) {
    for (const std::string& name : names) {
        if (std::ranges::find(host.volumes(), name) == host.volumes().end()) {
            return fail(
                Code::precondition,
                fmt::format(
                    "volume '{}' is not attached to this host: run 'dnvmectl volume attach {} {}'",
                    name, name, host.host().name()));
        }
    }
    return {};
}

void add_connections(const v1::VolumeView& view, std::vector<Connection>& connections) {
    for (const v1::ControllerView& controller : view.controllers()) {
        for (const v1::Portal& portal : controller.portals()) {
            connections.push_back({.volume = view.volume().name(),
                                   .controller = controller.number(),
                                   .address = portal.address(),
                                   .port = portal.port(),
                                   .subsystem_nqn = controller.subsystem_nqn(),
                                   .tls = view.volume().tls_hosts()});
        }
    }
}

std::vector<Connection> connections_to_named(const v1::VolumeList& volumes,
                                             const std::vector<std::string>& names) {
    std::vector<Connection> connections;
    for (const v1::VolumeView& view : volumes.volumes()) {
        if (std::ranges::find(names, view.volume().name()) != names.end()) {
            add_connections(view, connections);
        }
    }
    return connections;
}

/// Quotes @p text as a single shell word.
std::string for_shell(const std::string& text) {
    const auto is_plain = [](unsigned char letter) {
        return std::isalnum(letter) != 0 || letter == '.' || letter == ':' || letter == '-' ||
               letter == '_';
    };
    if (std::ranges::all_of(text, is_plain)) {
        return text;
    }
    std::string quoted = "'";
    for (const char letter : text) {
        quoted += letter == '\'' ? R"('\'')" : std::string(1, letter);
    }
    return quoted + "'";
}

}  // namespace

std::string connect_command(const v1::Portal& portal, const std::string& subsystem_nqn,
                            const v1::HostInfo& host, bool tls) {
    return fmt::format(
        "nvme connect -t tcp -a {} -s {} -n {} -q {} -c {} -l {}{}{}", for_shell(portal.address()),
        portal.port(), for_shell(subsystem_nqn), for_shell(host.nqn()), kReconnectSeconds,
        kLossSeconds, host.authenticates() ? fmt::format(" -S \"$(cat {})\"", kHostSecretFile) : "",
        tls ? " --tls" : (host.digests() ? " --hdr-digest --data-digest" : ""));
}

/// nvme-cli 3 has renamed the command.
std::string tls_key_command(const std::string& subsystem_nqn, const v1::HostInfo& host) {
    return fmt::format(
        "nvme $(nvme keys version >/dev/null 2>&1 && echo keys insert-tls-psk || echo "
        "check-tls-key --insert) --identity 1 --subsysnqn {} --hostnqn {} --keydata \"$(cat {})\"",
        for_shell(subsystem_nqn), for_shell(host.nqn()), kHostTlsKeyFile);
}

std::string device_on_host(const v1::VolumeView& view) {
    const v1::VolumeInfo& volume = view.volume();
    if (!view.replicas().empty()) {
        return "/dev/md/" + model::array_name(volume.uuid());
    }
    return "/dev/disk/by-id/" +
           device_name(volume.has_identity() ? volume.identity().uuid() : volume.uuid());
}

std::vector<Connection> connections_to(const v1::VolumeView& view) {
    std::vector<Connection> connections;
    add_connections(view, connections);
    return connections;
}

bool same_endpoint(const Connection& a, const Connection& b) {
    return same_address(a.address, b.address) && a.port == b.port &&
           a.subsystem_nqn == b.subsystem_nqn;
}

bool contains_endpoint(const std::vector<Connection>& connections, const Connection& wanted) {
    return std::ranges::any_of(connections,
                               [&](const Connection& c) { return same_endpoint(c, wanted); });
}

std::vector<Connection> obsolete_connections(const std::vector<Connection>& present,
                                             const std::vector<Connection>& wanted) {
    std::vector<Connection> others;
    for (const Connection& old : present) {
        const auto same = std::ranges::find(wanted, old.subsystem_nqn, &Connection::subsystem_nqn);
        if (same != wanted.end() && !contains_endpoint(wanted, old)) {
            others.push_back(old);
            others.back().volume = same->volume;
        }
    }
    return others;
}

std::string to_string(const Connection& connection) {
    v1::Portal portal;
    portal.set_address(connection.address);
    portal.set_port(connection.port);
    if (connection.volume.empty()) {
        return fmt::format("{}, {}", api::to_string(portal), connection.subsystem_nqn);
    }
    if (!connection.controller) {
        return fmt::format("{}, a former controller of volume {}", api::to_string(portal),
                           connection.volume);
    }
    return fmt::format("{}, controller {} of volume {}", api::to_string(portal),
                       *connection.controller, connection.volume);
}

Result<std::vector<Connection>> connections_of(const std::string& host_nqn,
                                               const v1::HostList& hosts,
                                               const v1::VolumeList& volumes,
                                               const std::vector<std::string>& names) {
    const auto host = host_of(host_nqn, hosts);
    if (!host) {
        return pass(host.error());
    }
    if (auto attached = check_attached(*host, names); !attached) {
        return pass(attached.error());
    }
    std::vector<std::string> attached;
    std::ranges::set_difference(host->volumes(), host->detaching_volumes(),
                                std::back_inserter(attached));
    return connections_to_named(volumes, names.empty() ? attached : names);
}

Result<std::vector<Connection>> connections_to_end(const std::string& host_nqn,
                                                   const v1::HostList& hosts,
                                                   const v1::VolumeList& volumes,
                                                   const std::vector<std::string>& names,
                                                   const std::vector<Connection>& present) {
    for (const std::string& name : names) {
        if (std::ranges::none_of(volumes.volumes(),
                                 [&](const auto& view) { return view.volume().name() == name; })) {
            return fail(
                Code::not_found,
                fmt::format(
                    "{}, find its NQN with 'nvme list-subsys' and run 'nvme disconnect -n NQN'",
                    api::is_snapshot_name(name)
                        ? fmt::format("snapshot '{}' is not attached: if it was detached", name)
                        : fmt::format("volume '{}' does not exist: if it was deleted", name)));
        }
    }
    if (!names.empty()) {
        return connections_to_named(volumes, names);
    }
    const auto host = host_of(host_nqn, hosts);
    std::vector<std::string> all;
    if (host) {
        all.assign(host->volumes().begin(), host->volumes().end());
    }
    for (const v1::VolumeView& view : volumes.volumes()) {
        const auto leads_there = [&](const v1::ControllerView& controller) {
            return std::ranges::count(present, controller.subsystem_nqn(),
                                      &Connection::subsystem_nqn) != 0;
        };
        if (std::ranges::any_of(view.controllers(), leads_there)) {
            all.push_back(view.volume().name());
        }
    }
    if (!host && all.empty()) {
        return pass(host.error());
    }
    return connections_to_named(volumes, all);
}

}  // namespace dnvme::host
