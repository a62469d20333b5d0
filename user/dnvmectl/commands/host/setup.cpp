// SPDX-License-Identifier: Apache-2.0
#include <filesystem>
#include <optional>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "base/uuid.h"
#include "base/whole_file.h"
#include "client/context_file.h"
#include "dnvme/v1/access.grpc.pb.h"
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/cli/nouns.h"
#include "dnvmectl/commands/commands.h"
#include "host/authentication.h"
#include "host/connect.h"
#include "host/files.h"
#include "host/heads.h"
#include "pki/pki.h"
#include "sys/os/tool_runner.h"

namespace dnvme::ctl {

namespace {

struct HostSetupOptions {
    std::string name;
    std::string root;
    std::optional<bool> authenticate;  ///< unset: authenticate if possible
    bool heads = false;
    bool no_service = false;
    bool dry_run = false;
};

/// Each step is idempotent, so that an interrupted set-up can be repeated.
class HostSetup {
  public:
    HostSetup(Session& session, const HostSetupOptions& arguments)
        : session_(session),
          arguments_(arguments),
          files_(arguments.root),
          identity_(files_.identity()) {}

    Status run() {
        const Status done = check()
                                .and_then([this] { return configure_system(); })
                                .and_then([this] { return register_host(); })
                                .and_then([this] { return save_credential(); })
                                .and_then([this] { return configure_discovery(); })
                                .and_then([this] { return start_services(); })
                                .map([this] { record_set_up(); });
        if (done && arguments_.dry_run) {
            session_.out.plan(plan_);
        } else if (done) {
            session_.out.result(
                host_,
                "this machine is host {0}; 'dnvmectl volume attach VOLUME {0}' gives it a volume",
                host_.host().name());
        }
        return done;
    }

  private:
    /// Runs @p action, or adds @p sentence to the plan of a dry run.
    template <class Action>
    Status step(const std::string& sentence, const Action& action) {
        plan_.add_actions(sentence);
        if (session_.options.verbose && !arguments_.dry_run) {
            session_.streams.err << sentence << '\n';
        }
        return arguments_.dry_run ? Status() : action();
    }

    [[nodiscard]] bool needs_credential() const {
        return !arguments_.no_service && !session_.options.context.empty();
    }

    /// Looks up the host and checks the preconditions, before anything is changed.
    Status check() {
        if (arguments_.root.empty() && !arguments_.dry_run && geteuid() != 0) {
            return fail(Code::precondition, "this command changes files in /etc: run it as root");
        }
        const auto info = session_.client.ask(&Client::Stub::GetInfo, v1::GetInfoRequest());
        const auto hosts = info.and_then([&](const auto& /*info*/) {
            return api::ask_all_pages(session_.client, &Client::Stub::ListHosts, v1::ListRequest());
        });
        if (!hosts) {
            return pass(hosts.error());
        }
        role_ = info->role();
        if (needs_credential() && role_ != "admin" && role_ != "host") {
            return fail(Code::precondition,
                        "the host service needs a credential of its own: use a context with the "
                        "role admin or host, or add --no-service");
        }
        for (const v1::HostView& view : hosts->hosts()) {
            if (view.host().nqn() == identity_.nqn) {
                host_ = view;
            }
        }
        return check_registration()
            .and_then([this] { return plan_discovery(); })
            .map([](const auto& /*changes*/) {});
    }

    Status check_registration() {
        const v1::HostInfo& host = host_.host();
        // libnvme forgets the secret of config.json when it reads a discovery controller in sysfs.
        if (arguments_.no_service && (arguments_.authenticate == true || host.authenticates())) {
            return fail(Code::precondition,
                        "a host that authenticates needs the host service, because nvme-cli omits "
                        "the secret when it connects a new volume: omit --no-service, or see "
                        "'dnvmectl host set --no-authenticate'");
        }
        if (arguments_.no_service && host.digests()) {
            return fail(Code::precondition,
                        "a host with digests needs the host service, because nvme-cli omits them "
                        "when it connects a new volume: omit --no-service");
        }
        if (!host_.has_host() && role_ == "host") {
            return fail(Code::precondition,
                        fmt::format("the context is not that of this machine, whose NQN is {}: use "
                                    "a context with the role admin",
                                    identity_.nqn));
        }
        if (!host_.has_host()) {
            const auto checked =
                choose_authentication().and_then([&] { return create_host(true); });
            if (!checked && checked.error().code() == Code::exists) {
                return fail(Code::exists,
                            fmt::format("host '{}' already exists with another NQN: give this "
                                        "machine another name with 'dnvmectl host setup NAME'",
                                        name()));
            }
            return checked.map([](const auto& /*outcome*/) {});
        }
        if (!is_registered_machine()) {
            return fail(Code::exists,
                        fmt::format("the NQN of this machine belongs to host '{0}': on a clone, "
                                    "remove /etc/nvme/hostnqn and hostid first; if this machine is "
                                    "{0}, run 'dnvmectl host setup {0}'",
                                    host.name()));
        }
        if (arguments_.authenticate && *arguments_.authenticate != host.authenticates()) {
            return fail(Code::precondition,
                        fmt::format("host '{0}' is registered {1} authentication: run "
                                    "'dnvmectl host set {0} --{2}authenticate' first",
                                    host.name(), host.authenticates() ? "with" : "without",
                                    host.authenticates() ? "no-" : ""));
        }
        return {};
    }

    /// Distinguishes the registered machine from a clone, which has the same files, including the
    /// NQN and the stored context.
    [[nodiscard]] bool is_registered_machine() const {
        if (!arguments_.name.empty()) {
            return arguments_.name == name();
        }
        if (arguments_.root.empty() && geteuid() != 0) {
            return true;  // a dry run, which cannot read the product UUID
        }
        std::error_code error;
        const bool was_given_credential =
            role_ == "host" &&
            !std::filesystem::equivalent(session_.options.context,
                                         arguments_.root + host::kHostContextFile, error);
        return files_.is_original().value_or(was_given_credential ||
                                             host::short_host_name() == name());
    }

    Status choose_authentication() {
        if (arguments_.authenticate) {
            authenticates_ = *arguments_.authenticate;
            return {};
        }
        const auto obstacle =
            arguments_.no_service
                ? Result<std::string>("that needs the host service")
                : api::ask_all_pages(session_.client, &Client::Stub::ListNodes, v1::ListRequest())
                      .and_then([&](const v1::NodeList& nodes) {
                          return host::why_no_authentication(
                              nodes, arguments_.root.empty() && !arguments_.dry_run);
                      });
        return obstacle.map([&](const std::string& why) {
            authenticates_ = why.empty();
            if (!authenticates_) {
                warn(
                    fmt::format("the host does not authenticate, because {}: any machine that "
                                "claims its NQN can use its volumes",
                                why));
            }
        });
    }

    /// The record only changes what `volume attach` prints, so the set-up does not depend on it.
    void record_set_up() {
        v1::SetUpHostRequest request;
        request.set_name(name());
        if (!arguments_.dry_run && !host_.host().is_set_up()) {
            (void)session_.client.change(
                &Client::Stub::SetUpHost, request,
                [&](const v1::Event& event) { host_ = event.has_host() ? event.host() : host_; });
        }
    }

    [[nodiscard]] std::string name() const {
        return host_.has_host()
                   ? host_.host().name()
                   : (arguments_.name.empty() ? host::short_host_name() : arguments_.name);
    }

    Result<Outcome> create_host(bool dry_run) {
        v1::CreateHostRequest request;
        request.set_name(name());
        request.set_nqn(identity_.nqn);
        request.set_authenticate(authenticates_);
        request.set_dry_run(dry_run);
        return run_change(session_, &Client::Stub::CreateHost, request);
    }

    Status change(const host::HostFiles::Changes& changes) {
        Status done;
        for (const host::HostFiles::Change& one : changes) {
            done = done.and_then([&] {
                return step((one.contents ? "write " : "remove ") + arguments_.root + one.path,
                            [&] { return files_.apply({one}); });
            });
        }
        return done;
    }

    Status configure_system() {
        host::HostOptions options{.heads = arguments_.heads};
        if (!arguments_.no_service) {
            options.service = needs_credential()
                                  ? fmt::format("--context {}", host::kHostContextFile)
                                  : "--socket " + session_.options.socket;
        }
        return change(files_.plan_system(identity_, options));
    }

    Status register_host() {
        if (host_.has_host()) {
            return {};
        }
        return step(fmt::format("register host {} with the NQN {}", name(), identity_.nqn), [&] {
            return create_host(false).map(
                [&](const Outcome& outcome) { host_ = outcome.object.host(); });
        });
    }

    /// The context of an admin is never stored.
    Status save_credential() {
        if (!needs_credential()) {
            return {};
        }
        const std::string file = arguments_.root + host::kHostContextFile;
        if (role_ == "host") {
            return step(fmt::format("copy the context to {}", file), [&] {
                return read_whole(session_.options.context).and_then([&](const std::string& text) {
                    return write_whole(file, text, IfThere::replace);
                });
            });
        }
        return step(fmt::format("issue a credential with the role host, and write it to {}", file),
                    [&] { return replace_credential(file); });
    }

    Status replace_credential(const std::string& file) {
        constexpr std::size_t kNameLength = 48;
        constexpr std::size_t kSuffixLength = 6;
        const auto previous = api::read_context(file).and_then(
            [](const v1::ClientContext& context) { return pki::inspect(context.certificate()); });
        v1::CreateCredentialRequest request;
        const std::string prefix = fmt::format("host-{}-", name().substr(0, kNameLength));
        request.set_name(prefix + make_uuid().substr(0, kSuffixLength));
        request.set_role(v1::ACCESS_ROLE_HOST);
        request.set_host(name());
        const auto issued =
            session_.client.ask(&v1::Access::Stub::CreateCredential, request, kChangeTimeout);
        if (!issued) {
            return pass(issued.error());
        }
        Status written = api::write_context(file, issued->context(), IfThere::replace);
        v1::RevokeCredentialRequest unused;
        unused.set_name(!written ? request.name() : (previous ? previous->name : ""));
        if (unused.name().starts_with(prefix) && unused.name().size() == request.name().size()) {
            // Ignore errors, because the credential may have been revoked already.
            (void)session_.client.ask(&v1::Access::Stub::RevokeCredential, unused, kChangeTimeout);
        }
        return written;
    }

    /// A host that is not registered yet has no secret and no addresses, but needs the same files.
    Result<host::HostFiles::Changes> plan_discovery() {
        const bool will_have_secret = !host_.has_host() && authenticates_;
        return (will_have_secret ? keys::Secret("new")
                                 : host::fetch_secret(session_.client, host_.host()))
            .and_then([&](const keys::Secret& secret) {
                return files_.plan_discovery(identity_, host_, secret);
            });
    }

    Status configure_discovery() {
        return plan_discovery().and_then(
            [&](const host::HostFiles::Changes& changes) { return change(changes); });
    }

    Status run_program(const std::vector<std::string>& command) {
        return step(fmt::format("run {}", fmt::join(command, " ")),
                    [&] { return sys::run_tool(command); });
    }

    void warn(const std::string& text) {
        session_.streams.err << "dnvmectl: warning: " << text << '\n';
    }

    Status start_services() {
        std::error_code error;
        const std::string unit = files_.discovery_unit();
        if (!arguments_.root.empty() || !std::filesystem::exists("/run/systemd/system", error)) {
            warn(
                fmt::format("systemd does not run this system: enable {}.service and "
                            "dnvme-host.service, or their equivalents",
                            unit));
            return {};
        }
        std::vector<std::vector<std::string>> commands{{"modprobe", "nvme-tcp"},
                                                       {"udevadm", "control", "--reload"},
                                                       {"systemctl", "daemon-reload"},
                                                       {"systemctl", "enable", unit}};
        std::vector<std::string> start{"systemctl", "restart", "--no-block", unit};
        if (arguments_.no_service) {
            commands.push_back({"systemctl", "disable", "--now", "dnvme-host"});
        } else {
            commands.push_back({"systemctl", "enable", "dnvme-host"});
            start.emplace_back("dnvme-host");
        }
        for (const std::vector<std::string>& command : commands) {
            if (auto ran = run_program(command); !ran) {
                return pass(
                    ran.error(),
                    "set up the services, which need the packages nvme-cli and dnvme-client");
            }
        }
        if (arguments_.heads && !host::can_use_heads()) {
            warn("native NVMe multipath is still on: update the initramfs and reboot");
            return {};
        }
        return run_program(start);
    }

    Session& session_;
    const HostSetupOptions& arguments_;
    const host::HostFiles files_;
    const host::HostIdentity identity_;
    std::string role_;
    v1::HostView host_;           ///< empty until the host is registered
    bool authenticates_ = false;  ///< applies to a new host
    v1::Plan plan_;
};

constexpr auto kHostSetupHelp =
    R"(Run this command once, as root on the host. Afterwards, the host finds its
attached volumes by itself, also after a reboot. They appear as
/dev/disk/by-id/nvme-uuid.UUID. The command can be repeated at any time.

It registers the host, adds up to three nodes and the secret to the
configuration of nvme-cli, and enables its service and dnvme-host.service. The
latter disconnects volumes when they are detached, and gets a credential with
the role host. The given context needs the role admin, and is not stored. A
registered host can use its own credential instead. On a node, omit --context.

A new host authenticates, unless its kernel or that of a node cannot. An
existing host keeps its setting. If the machine may be a clone of a registered
host, the command is refused unless NAME confirms that it is that host.

Examples:
  dnvmectl host setup --context admin.json
  dnvmectl host setup --context h1.json --heads)";

}  // namespace

void add_host_setup(CLI::App& host, CommandLine& line) {
    const auto arguments = std::make_shared<HostSetupOptions>();
    CLI::App* verb =
        add_verb(host, line, "setup", "Make this machine find its volumes by itself",
                 [arguments](Session& session) { return HostSetup(session, *arguments).run(); });
    verb->footer(kHostSetupHelp);
    verb->add_option("NAME", arguments->name, "Name of the host (default: the hostname)")
        ->type_name("");
    host::add_authentication_flags(*verb, arguments->authenticate,
                                   "Require DH-HMAC-CHAP of a new host, even if a kernel lacks it",
                                   "Admit any machine that claims the NQN of a new host");
    CLI::Option* heads = verb->add_flag("--heads", arguments->heads,
                                        "Use heads of nvme-mpath-ext instead of native multipath");
    verb->add_flag("--no-service", arguments->no_service,
                   "Use only nvme-cli, without dnvme-host.service")
        ->excludes(heads);
    verb->add_option("--root", arguments->root,
                     "Write the files below this directory, and start nothing")
        ->type_name("DIR")
        ->check(CLI::ExistingDirectory.description(""));
    add_dry_run(*verb, arguments->dry_run);
}

}  // namespace dnvme::ctl
