// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/output/hosts.h"

namespace dnvme::ctl {

namespace {

void print_next_step(const Session& session, const v1::HostView& view, bool is_rotation) {
    if (view.host().authenticates() && !view.volumes().empty() && !session.options.quiet) {
        session.streams.err << fmt::format(
            "Run 'dnvmectl host connect --all{}' on host {} now, unless it runs the host "
            "service.\n",
            is_rotation ? "" : " --reconnect", view.host().name());
    }
}

Status set_host(Session& session, const v1::SetHostRequest& request) {
    return run_and_show(session, &Client::Stub::SetHost, request, [&](const Outcome& outcome) {
        print_changed(session.out, outcome.object.host(), request);
        if (request.has_authenticate() || request.rotate_secret()) {
            print_next_step(session, outcome.object.host(), request.rotate_secret());
        }
        return Status();
    });
}

constexpr auto kHostSetHelp =
    R"(Established connections keep working. However, Linux removes a connection that
reconnects without the current secret, and I/O fails when none is left. The host
service applies the change by itself. On another connected host, immediately run
'host connect --all'. After --authenticate, add the option --reconnect.

Authentication needs DH-HMAC-CHAP in the kernel of the host, and of every node
with a controller of its volumes. Debian's Linux 6.1 lacks it.

Examples:
  dnvmectl host set h1 --authenticate
  dnvmectl host set h1 --rotate-secret)";

}  // namespace

void add_host_set(CLI::App& host, CommandLine& line) {
    const auto request = std::make_shared<v1::SetHostRequest>();
    CLI::App* verb =
        add_verb(host, line, "set", "Change the authentication or the digests of a host",
                 [request](Session& session) { return set_host(session, *request); });
    verb->footer(kHostSetHelp);
    add_name(*verb, *request->mutable_name(), "Name of the host");
    CLI::Option* on = verb->add_flag_callback(
        "--authenticate", [request] { request->set_authenticate(true); },
        "Require a secret; an existing secret is kept");
    CLI::Option* off = verb->add_flag_callback(
        "--no-authenticate", [request] { request->set_authenticate(false); },
        "Delete the secret, and admit the host by its NQN");
    CLI::Option* rotate = verb->add_flag_callback(
        "--rotate-secret", [request] { request->set_rotate_secret(true); }, "Replace the secret");
    CLI::Option* digests = verb->add_flag_callback(
        "--digests", [request] { request->set_digests(true); },
        "Protect new connections with NVMe/TCP digests");
    CLI::Option* no_digests = verb->add_flag_callback(
        "--no-digests", [request] { request->set_digests(false); },
        "Make new connections without digests");
    digests->excludes(no_digests);
    on->excludes(off)->excludes(rotate);
    off->excludes(rotate);
    require_any(*verb, {on, off, rotate, digests, no_digests});
    add_dry_run(*verb, *request);
}

}  // namespace dnvme::ctl
