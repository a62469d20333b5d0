// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/output/hosts.h"

#include <set>
#include <vector>

#include "client/words.h"
#include "dnvmectl/output/cells.h"
#include "host/connections.h"

namespace dnvme::ctl {

using nlohmann::ordered_json;

namespace {

std::string authentication_of(const v1::HostInfo& host) {
    return host.authenticates() ? "dh-hmac-chap" : "none";
}

ordered_json connect_json(const v1::Portal& portal, const v1::ControllerView& controller,
                          const Attachment& attachment) {
    const std::string& subsystem = controller.subsystem_nqn();
    const v1::HostInfo& host = attachment.host.host();
    const bool tls = attachment.volume.volume().tls_hosts();
    ordered_json shown = {{"controller", controller.number()},
                          {"transport", "tcp"},
                          {"address", portal.address()},
                          {"port", portal.port()},
                          {"subsystem_nqn", subsystem},
                          {"host_nqn", host.nqn()},
                          {"command", host::connect_command(portal, subsystem, host, tls)}};
    if (tls) {
        shown["tls_key_command"] = host::tls_key_command(subsystem, host);
    }
    return shown;
}

}  // namespace

void print_list(const Printer& out, const v1::HostList& hosts) {
    if (out.is_json()) {
        return out.print_json(to_json(hosts));
    }
    Table table({"NAME", "NQN", "AUTHENTICATION", "VOLUMES"});
    for (const v1::HostView& view : hosts.hosts()) {
        out.add_row(table, {view.host().name(), view.host().nqn(), authentication_of(view.host()),
                            joined(view.volumes())});
    }
    out.print(table);
}

void print_details(const Printer& out, const v1::HostView& view) {
    if (out.is_json()) {
        return out.print_json(to_json(view));
    }
    Table table;
    table.row({"name", view.host().name()})
        .row({"uuid", view.host().uuid()})
        .row({"nqn", view.host().nqn()})
        .row({"authentication", authentication_of(view.host())})
        .row({"discovery", portal_list(view.discovery())})
        .row({"volumes", joined(view.volumes())});
    if (view.host().digests()) {
        table.row({"digests", "yes"});
    }
    if (!view.detaching_volumes().empty()) {
        table.row({"detaching", joined(view.detaching_volumes())});
    }
    out.print(table);
}

void print_details(const Printer& out, const v1::HostSecret& secret) {
    if (out.is_json()) {
        return out.print_json(to_json(secret));
    }
    out.stream() << (secret.dhchap_secret().empty() ? secret.tls_key() : secret.dhchap_secret())
                 << '\n';
}

void print_created(const Printer& out, const v1::HostView& view) {
    out.result(view, "host {} created: {}{}", view.host().name(), view.host().nqn(),
               view.host().authenticates() ? ", with authentication" : "");
}

void print_changed(const Printer& out, const v1::HostView& view,
                   const v1::SetHostRequest& request) {
    if (out.is_json()) {
        return out.print_json(to_json(view));
    }
    if (request.rotate_secret()) {
        out.say("secret of host {} rotated", view.host().name());
    }
    if (request.has_authenticate()) {
        out.say("authentication of host {}: {}", view.host().name(),
                authentication_of(view.host()));
    }
    if (request.has_digests()) {
        out.say("digests of host {}: {}", view.host().name(), view.host().digests() ? "yes" : "no");
    }
}

// Prints only commands, so that the output can be piped to the host's shell.
void print_attached(const Printer& out, const Attachment& attachment) {
    if (out.is_json()) {
        ordered_json connections = ordered_json::array();
        for (const v1::ControllerView& controller : attachment.volume.controllers()) {
            for (const v1::Portal& portal : controller.portals()) {
                connections.push_back(connect_json(portal, controller, attachment));
            }
        }
        const auto properties = ordered_json::parse(attachment.os_brick_json, nullptr, false);
        return out.print_json(
            {{"volume", attachment.volume.volume().name()},
             {"host", attachment.host.host().name()},
             {"device", host::device_on_host(attachment.volume)},
             {"connect", std::move(connections)},
             {"connection_properties", properties.is_discarded() ? ordered_json() : properties}});
    }
    const v1::HostInfo& host = attachment.host.host();
    const bool tls = attachment.volume.volume().tls_hosts();
    if (!out.is_verbose() && host::connects_by_itself(attachment.volume, host)) {
        out.say("# Host {} connects by itself. The volume appears there as {}", host.name(),
                host::device_on_host(attachment.volume));
        return;
    }
    if (!attachment.volume.replicas().empty()) {
        out.stream() << "dnvmectl host connect " << attachment.volume.volume().name() << '\n';
    }
    std::set<std::string> with_key;
    for (const v1::ControllerView& controller : attachment.volume.controllers()) {
        if (tls && with_key.insert(controller.subsystem_nqn()).second) {
            out.stream() << host::tls_key_command(controller.subsystem_nqn(), host) << '\n';
        }
        for (const v1::Portal& portal : controller.portals()) {
            out.stream() << host::connect_command(portal, controller.subsystem_nqn(), host, tls)
                         << '\n';
        }
    }
}

void print_connections(const Printer& out, const host::ConnectReport& report, bool is_dry_run) {
    if (is_dry_run) {
        return out.plan(report.plan);
    }
    if (out.is_json()) {
        ordered_json list = ordered_json::array();
        for (const host::ConnectionState& state : report.states) {
            const host::Connection& connection = state.connection;
            list.push_back(
                {{"volume", connection.volume},
                 {"controller",
                  connection.controller ? ordered_json(*connection.controller) : ordered_json()},
                 {"transport", "tcp"},
                 {"address", connection.address},
                 {"port", connection.port},
                 {"subsystem_nqn", connection.subsystem_nqn},
                 {"state", state.state}});
        }
        return out.print_json({{"connections", std::move(list)}});
    }
    for (const host::ConnectionState& state : report.states) {
        out.say("{}: {}", to_string(state.connection), state.state);
    }
}

}  // namespace dnvme::ctl
