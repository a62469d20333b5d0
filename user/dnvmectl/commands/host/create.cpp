// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/output/hosts.h"
#include "host/authentication.h"

namespace dnvme::ctl {

namespace {

struct HostCreateOptions {
    std::string name;
    std::string nqn;
    std::optional<bool> authenticate;
    bool digests = false;
    bool dry_run = false;
};

Status create(Session& session, const HostCreateOptions& arguments) {
    v1::CreateHostRequest request;
    request.set_name(arguments.name);
    request.set_nqn(arguments.nqn);
    request.set_authenticate(arguments.authenticate.value_or(false));
    request.set_digests(arguments.digests);
    request.set_dry_run(arguments.dry_run);
    return run_create(session, &Client::Stub::CreateHost, request, &v1::Event::host).map([&] {
        if (!arguments.authenticate && !session.options.quiet) {
            session.streams.err
                << "dnvmectl: warning: any machine that claims this NQN can use the "
                   "host's volumes: see --authenticate and --no-authenticate\n";
        }
    });
}

constexpr auto kHostCreateHelp =
    R"(Without --authenticate, any machine that claims the NQN is admitted. With it,
the host needs a secret, which 'host connect' fetches and 'host secret' prints.

Examples:
  dnvmectl host create h1 --nqn $(ssh h1 cat /etc/nvme/hostnqn)
  dnvmectl host create h2 --nqn $(ssh h2 cat /etc/nvme/hostnqn) --authenticate)";

}  // namespace

void add_host_create(CLI::App& host, CommandLine& line) {
    const auto arguments = std::make_shared<HostCreateOptions>();
    CLI::App* verb =
        add_verb(host, line, "create", "Register a host by its NQN",
                 [arguments](Session& session) { return create(session, *arguments); });
    verb->footer(kHostCreateHelp);
    add_name(*verb, arguments->name, "Name of the host");
    verb->add_option("--nqn", arguments->nqn, "NQN of the host, from its /etc/nvme/hostnqn")
        ->type_name("NQN")
        ->required();
    host::add_authentication_flags(*verb, arguments->authenticate,
                                   "Require the host to authenticate with DH-HMAC-CHAP",
                                   "Admit any machine that claims the NQN, without a warning");
    verb->add_flag("--digests", arguments->digests,
                   "Protect the host's connections with NVMe/TCP digests");
    add_dry_run(*verb, arguments->dry_run);
}

}  // namespace dnvme::ctl
