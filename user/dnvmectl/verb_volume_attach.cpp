// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "dnvmectl/arguments.h"
#include "dnvmectl/text.h"
#include "dnvmectl/verbs.h"
#include "dnvmectl/words.h"

namespace dnvme::ctl {

namespace {

/// The NQN that the host has to connect with is in its own record.
Result<v1::HostView> find_host(Session& session, const std::string& name) {
    v1::ListRequest request;
    request.add_names(name);
    auto hosts = session.client.ask(&Client::Stub::ListHosts, request);
    if (!hosts) {
        return pass(std::move(hosts.error()), "attached, but the host cannot be read back");
    }
    if (hosts->hosts().empty()) {
        return fail(Code::not_found,
                    fmt::format("attached, but host '{}' has been deleted meanwhile", name));
    }
    return hosts->hosts(0);
}

Status show_attached(Session& session, const Outcome& outcome, const std::string& name) {
    // The output is for the host's shell.
    for (const std::string& note : outcome.plan.notes()) {
        if (!session.options.quiet) {
            session.streams.err << printable(note) << '\n';
        }
    }
    const auto host = find_host(session, name);
    if (!host) {
        return tl::unexpected(host.error());
    }
    session.formatter.attached({.volume = outcome.object.volume(), .host = *host});
    return {};
}

Status attach(Session& session, const v1::AttachRequest& request) {
    return run_and_show(session, &Client::Stub::AttachVolume, request, [&](const Outcome& outcome) {
        return show_attached(session, outcome, request.host());
    });
}

}  // namespace

void add_volume_attach(CLI::App& volume, CommandLine& line) {
    const auto request = std::make_shared<v1::AttachRequest>();
    CLI::App* verb =
        add_verb(volume, line, "attach", "Let a host connect, and print what it has to run",
                 [request](Session& session) { return attach(session, *request); });
    add_attachment(*verb, *request);
    add_taken(
        *verb, "--retries", parse_retries,
        [request](v1::Retries retries) { request->set_retries(retries); },
        "Of an active-active volume: ask (strict) or at-once")
        ->type_name("WORD");
}

}  // namespace dnvme::ctl
