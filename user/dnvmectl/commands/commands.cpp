// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/commands/commands.h"

#include <charconv>
#include <cstdlib>
#include <filesystem>

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <fmt/format.h>

#include "base/number.h"
#include "base/version.h"
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/cli/help.h"
#include "host/files.h"

namespace dnvme::ctl {

namespace {

constexpr auto kProgramHelp =
    R"(Global options may appear before or after the command.
Run 'dnvmectl COMMAND --help' for the details of a command.

A change is persistent once dnvmectl exits with 0. A failed change has no
effect, unless the message says that dnvmed is retrying or that the result is
unknown. Interrupting dnvmectl does not stop a change that has started. Commands
that ask for confirmation need --yes if standard input is not a terminal.

For an hour, a change that is repeated with the same --request-id and the same
arguments has no further effect, on any node. It waits for the first one and
prints the result. An ID has at most 128 letters, digits, "-", "_" and ".".

On a node, dnvmectl uses the Unix socket of dnvmed. Elsewhere, it needs a
context file from 'credential create', and uses the first node in that file that
answers and reaches the store. An option takes precedence over both environment
variables, and DNVME_CONTEXT over DNVME_SOCKET. A machine without that socket
uses the context that 'host setup' has stored, if there is one.

Sizes take the units K, M, G, T, P and E, which are powers of 1024: 10G, 10Gi
and 10GiB are equal. Fractions such as 1.5T are allowed. Names have 1 to 63
characters from a-z, 0-9, "-", "_" and ".", and start with a letter or a digit.

Tables may change between versions. Scripts should use JSON output, which has
the field names of the API and sizes in bytes.

Examples:
  dnvmectl node create n1 --portal 192.0.2.10
  dnvmectl disk create /dev/disk/by-id/nvme-A --name d1
  dnvmectl disk create /dev/disk/by-id/nvme-B --name d2
  dnvmectl volume create v1 --size 100Gi
  dnvmectl host create h1 --nqn $(ssh h1 cat /etc/nvme/hostnqn)
  dnvmectl volume attach v1 h1

Exit codes:
  0  Success
  1  Invalid request; retrying cannot help
  2  The operation failed
  3  The daemon is unreachable
  4  Conflict with another change, or timeout; try again
  5  'status --check' found a warning
  6  'status --check', 'node check', 'scrub --wait' or 'check-pool' found errors

Environment:
  DNVME_CONTEXT  Default for --context
  DNVME_SOCKET   Default for --socket
  NO_COLOR       Disables colours if it is set and not empty)";

constexpr unsigned max_timeout_seconds = 86400;

Result<OutputFormat> parse_format(const std::string& text) {
    if (text == "table") {
        return OutputFormat::table;
    }
    if (text == "json") {
        return OutputFormat::json;
    }
    return fail(Code::invalid, fmt::format("'{}' is not a valid format: use table or json", text));
}

Result<std::optional<std::chrono::seconds>> parse_timeout(const std::string& text) {
    const auto seconds = to_number<std::uint32_t>(text);
    if (!seconds || *seconds == 0 || *seconds > max_timeout_seconds) {
        return fail(Code::invalid, fmt::format("'{}' is not a valid timeout: use 1 to {} seconds",
                                               text, max_timeout_seconds));
    }
    return std::chrono::seconds(*seconds);
}

void add_output_options(CLI::App& app, GlobalOptions& options) {
    add_parsed(app, "-o,--output", options.output, "Output format: table or json (default: table)",
               parse_format)
        ->type_name("FORMAT");
    app.add_flag("--no-headers", options.no_headers, "Omit the header line of tables");
    app.add_flag("-q,--quiet", options.quiet, "Print only names in lists, and no success messages");
    app.add_flag("-v,--verbose", options.verbose, "Print each step of a change or of a dry run");
}

void read_environment(const char* variable, std::string& value) {
    if (const char* text = std::getenv(variable); text != nullptr && *text != '\0') {
        value = text;
    }
}

bool is_only_a_host() {
    std::error_code error;
    return !std::filesystem::exists(default_socket, error) &&
           std::filesystem::exists(host::kHostContextFile, error);
}

void add_daemon_options(CLI::App& app, GlobalOptions& options) {
    CLI::Option* socket =
        app.add_option("--socket", options.socket,
                       fmt::format("Socket of dnvmed (default: {})", default_socket))
            ->type_name("PATH");
    app.add_option("--context", options.context, "Context file, to connect over TCP with TLS")
        ->type_name("FILE")
        ->excludes(socket);
    // With envname(), CLI11 would treat a variable like an option, and report a conflict.
    app.callback([socket, &options] {
        if (socket->count() == 0) {
            read_environment("DNVME_SOCKET", options.socket);
            if (options.context.empty()) {
                read_environment("DNVME_CONTEXT", options.context);
            }
            if (options.context.empty() && options.socket == default_socket && is_only_a_host()) {
                options.context = host::kHostContextFile;
            }
        }
    });
    add_parsed(app, "--timeout", options.timeout,
               fmt::format("Time to wait for dnvmed and its store, 1-86400 (default: {} for "
                           "queries, {} for changes)",
                           kAskTimeout.count(), kChangeTimeout.count()),
               parse_timeout)
        ->type_name("SECONDS");
    app.add_option("--request-id", options.request_id,
                   "Unique ID of a change, which makes it safe to repeat")
        ->type_name("ID");
}

void add_noun(CLI::App& app, const std::string& name, const std::string& description,
              const std::string& example) {
    app.add_subcommand(name, description)
        ->require_subcommand(1)
        ->footer(fmt::format("Example:\n  dnvmectl {} {}", name, example));
}

void add_verbs(CLI::App& app, CommandLine& line) {
    add_node_create(*app.get_subcommand("node"), line);
    add_disk_create(*app.get_subcommand("disk"), line);
    add_volume_create(*app.get_subcommand("volume"), line);
    add_snapshot_create(*app.get_subcommand("snapshot"), line);
    add_host_setup(*app.get_subcommand("host"), line);
    add_host_create(*app.get_subcommand("host"), line);
    add_list(app, line);
    add_show(app, line);
    add_node_set(*app.get_subcommand("node"), line);
    add_node_maintenance(*app.get_subcommand("node"), line);
    add_node_drain(*app.get_subcommand("node"), line);
    add_node_rebalance(*app.get_subcommand("node"), line);
    add_node_check(*app.get_subcommand("node"), line);
    add_disk_set(*app.get_subcommand("disk"), line);
    add_disk_replace(*app.get_subcommand("disk"), line);
    add_volume_attach(*app.get_subcommand("volume"), line);
    add_volume_detach(*app.get_subcommand("volume"), line);
    add_volume_activate(*app.get_subcommand("volume"), line);
    add_host_set(*app.get_subcommand("host"), line);
    add_host_secret(*app.get_subcommand("host"), line);
    add_host_connect(*app.get_subcommand("host"), line);
    add_host_service(*app.get_subcommand("host"), line);
    add_volume_set(*app.get_subcommand("volume"), line);
    add_volume_rename(*app.get_subcommand("volume"), line);
    add_volume_resize(*app.get_subcommand("volume"), line);
    add_volume_revert(*app.get_subcommand("volume"), line);
    add_volume_flatten(*app.get_subcommand("volume"), line);
    add_volume_import(*app.get_subcommand("volume"), line);
    add_volume_export(*app.get_subcommand("volume"), line);
    add_volume_scrub(*app.get_subcommand("volume"), line);
    add_volume_repair(*app.get_subcommand("volume"), line);
    add_volume_check_pool(*app.get_subcommand("volume"), line);
    add_snapshot_export(*app.get_subcommand("snapshot"), line);
    add_snapshot_import(*app.get_subcommand("snapshot"), line);
    add_head_set(*app.get_subcommand("head"), line);
    add_delete(app, line);
    add_head_create(*app.get_subcommand("head"), line);
    add_path_create(*app.get_subcommand("path"), line);
    add_path_list(*app.get_subcommand("path"), line);
    add_path_show(*app.get_subcommand("path"), line);
    add_path_set(*app.get_subcommand("path"), line);
    add_path_activate(*app.get_subcommand("path"), line);
    add_path_delete(*app.get_subcommand("path"), line);
    add_leg_activate(*app.get_subcommand("leg"), line);
    add_failover_list(*app.get_subcommand("failover"), line);
    add_failover_show(*app.get_subcommand("failover"), line);
    add_migration_start(*app.get_subcommand("migration"), line);
    add_migration_queries(*app.get_subcommand("migration"), line);
    add_migration_decisions(*app.get_subcommand("migration"), line);
    add_job_list(*app.get_subcommand("job"), line);
    add_job_wait(*app.get_subcommand("job"), line);
    add_job_cancel(*app.get_subcommand("job"), line);
    add_cluster_init(*app.get_subcommand("cluster"), line);
    add_cluster_token(*app.get_subcommand("cluster"), line);
    add_cluster_join(*app.get_subcommand("cluster"), line);
    add_cluster_members(*app.get_subcommand("cluster"), line);
    add_cluster_show(*app.get_subcommand("cluster"), line);
    add_cluster_feature_level(*app.get_subcommand("cluster"), line);
    add_cluster_rotate_key(*app.get_subcommand("cluster"), line);
    add_cluster_rotate_ca(*app.get_subcommand("cluster"), line);
    add_cluster_backup(*app.get_subcommand("cluster"), line);
    add_cluster_restore(*app.get_subcommand("cluster"), line);
    add_cluster_recover(*app.get_subcommand("cluster"), line);
    add_cluster_migrate_store(*app.get_subcommand("cluster"), line);
    add_credential_create(*app.get_subcommand("credential"), line);
    add_credential_list(*app.get_subcommand("credential"), line);
    add_credential_revoke(*app.get_subcommand("credential"), line);
    add_status(app, line);
    add_events(app, line);
    add_top(app, line);
    add_metrics(app, line);
    add_support_bundle(app, line);
    add_info(app, line);
}

}  // namespace

void build(CLI::App& app, CommandLine& line) {
    app.formatter(make_help_formatter());
    app.require_subcommand(1);
    app.fallthrough();  // inherited: global options may follow the verb
    add_noun(app, "node", "Servers that run dnvmed", "list");
    add_noun(app, "disk", "Physical disks that store volume data", "list");
    add_noun(app, "volume", "Block devices exported to hosts over NVMe-oF",
             "create v1 --size 100Gi");
    add_noun(app, "snapshot", "Read-only copies of volumes at one point in time",
             "create v1 monday");
    add_noun(app, "host", "NVMe-oF initiators that use volumes", "connect --all");
    add_noun(app, "head", "Multipath block devices (nvme-mpath-ext)", "list");
    add_noun(app, "path", "Paths of heads", "list m1");
    add_noun(app, "leg", "Legs of multi-active volumes", "activate v1/0");
    add_noun(app, "failover", "History of failovers and switchovers", "show v1");
    add_noun(app, "migration", "Moves of volumes between two clusters", "list");
    add_noun(app, "job", "Long-running background operations", "list");
    add_noun(app, "cluster", "Setup, membership, backup and restore of the cluster",
             "init --address 192.0.2.10");
    add_noun(app, "credential", "Client certificates for remote access to the API", "list");
    add_verbs(app, line);
    // Set these after adding the subcommands, which would otherwise inherit them.
    app.footer(kProgramHelp);
    app.set_version_flag("--version", fmt::format("dnvmectl {}", version()),
                         "Print the version and exit");
    add_output_options(app, line.options);
    add_daemon_options(app, line.options);
}

}  // namespace dnvme::ctl
