// SPDX-License-Identifier: Apache-2.0
#include "client/words.h"
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/commands/volume/flatten.h"
#include "dnvmectl/output/volumes.h"

namespace dnvme::ctl {

namespace {

struct VolumeSetOptions {
    std::string name;
    std::optional<std::string> preferred_site;  ///< empty: remove it
    std::optional<std::uint32_t> standbys;
    std::vector<std::string> standby_nodes;
    std::optional<std::uint32_t> controllers;
    std::uint64_t rebuild_bytes_per_s = 0;  ///< 0: not given
    bool no_rebuild_rate = false;
    std::optional<v1::Tls> tls;
    bool checksums = false;
    std::map<std::string, std::string> labels;
    std::vector<std::string> remove;
    FlattenOptions layout;
    std::vector<CLI::Option*> layout_options;
    std::vector<CLI::Option*> other_options;
    bool dry_run = false;
};

v1::SetVolumeRequest make_request(const VolumeSetOptions& arguments) {
    v1::SetVolumeRequest request;
    request.set_name(arguments.name);
    if (arguments.preferred_site) {
        request.set_preferred_site(*arguments.preferred_site);
    }
    if (arguments.standbys) {
        request.set_standbys(*arguments.standbys);
    }
    if (arguments.controllers) {
        request.set_controllers(*arguments.controllers);
    }
    if (arguments.rebuild_bytes_per_s != 0 || arguments.no_rebuild_rate) {
        request.set_rebuild_bytes_per_s(arguments.rebuild_bytes_per_s);
    }
    if (arguments.tls) {
        request.set_tls(*arguments.tls);
    }
    request.set_add_checksums(arguments.checksums);
    request.mutable_standby_nodes()->Assign(arguments.standby_nodes.begin(),
                                            arguments.standby_nodes.end());
    request.mutable_labels()->insert(arguments.labels.begin(), arguments.labels.end());
    request.mutable_remove()->Assign(arguments.remove.begin(), arguments.remove.end());
    request.set_dry_run(arguments.dry_run);
    return request;
}

Status set(Session& session, VolumeSetOptions arguments) {
    const auto is_given = [](const CLI::Option* option) { return option->count() != 0; };
    if (std::ranges::any_of(arguments.layout_options, is_given)) {
        if (arguments.checksums) {
            return fail(Code::invalid,
                        "--checksums takes no options of a layout change: instead of --wait and "
                        "--rate, use 'dnvmectl job wait' and --rebuild-rate");
        }
        if (const auto other = std::ranges::find_if(arguments.other_options, is_given);
            other != arguments.other_options.end()) {
            return fail(Code::invalid,
                        (*other)->get_name() +
                            " cannot be combined with a layout change: run two commands");
        }
        if (std::ranges::all_of(arguments.layout_options,
                                [&](const CLI::Option* option) {
                                    return !is_given(option) || option->get_name() == "--rate" ||
                                           option->get_name() == "--wait";
                                }) &&
            arguments.layout.bytes_per_s != 0) {
            return fail(
                Code::invalid,
                "--rate needs a new layout, such as --legs: for rebuilds, use --rebuild-rate");
        }
        arguments.layout.request.set_name(arguments.name);
        arguments.layout.request.set_dry_run(arguments.dry_run);
        return flatten(session, arguments.layout);
    }
    return run_and_show(session, &Client::Stub::SetVolume, make_request(arguments),
                        [&](const Outcome& outcome) -> Status {
                            print_changed(session.out, outcome.object.volume(),
                                          arguments.checksums);
                            return {};
                        });
}

CLI::Option* add_standbys(CLI::App& verb, VolumeSetOptions& arguments) {
    CLI::Option* standbys = add_taken(
                                verb, "--standbys", parse_standbys,
                                [&arguments](std::uint32_t count) { arguments.standbys = count; },
                                "Number of standby controllers, 0-4")
                                ->type_name("N");
    add_standby_nodes(verb, arguments.standby_nodes,
                      "Nodes for the added standbys (default: automatic)")
        ->needs(standbys);
    return standbys;
}

Result<std::uint32_t> parse_controllers(const std::string& text) {
    return parse_number_as(text, "number of controllers", "2 to 16");
}

CLI::Option* add_controllers(CLI::App& verb, VolumeSetOptions& arguments) {
    return add_taken(
               verb, "--controllers", parse_controllers,
               [&arguments](std::uint32_t count) { arguments.controllers = count; },
               "Number of nodes that export a multi-active volume: 2-5, or 2-16 if it is "
               "active-active")
        ->type_name("N");
}

constexpr auto kVolumeSetHelp =
    R"(Settings that you do not specify stay unchanged. The highest-numbered
controllers are removed first, and the owner cannot be removed. Hosts that were
not configured with 'host setup' need 'dnvmectl host connect' afterwards.

Adding the first standby or removing the last one disconnects hosts once; their
I/O waits until they reconnect. For a multi-active volume, --standbys applies to
each leg, and the last standbys can be removed only while no host is attached.

A preferred site must already contain a controller of the volume. The volume
moves there after a minute.

Changing the rebuild rate pauses I/O briefly. It turns the rest of a partial
resynchronisation into a full one, and restarts the move of a member.

--redundancy, --legs and the other layout and placement options copy the volume
to new legs in the background, while hosts keep using it. The disks need space
for both layouts until then. The volume must have no snapshots and no clones.
During the copy, it ignores discards and cannot be resized, snapshotted or
cloned. The copy resumes after a failover or a reboot. A multi-active volume
keeps its number of legs and its chunk size.

--tls can change only the part for hosts, and only while no host is attached.

Examples:
  dnvmectl volume set v1 --standbys 2
  dnvmectl volume set v1 --redundancy raid5:4 --legs 2 --wait
  dnvmectl volume set v1 --preferred-site a --rebuild-rate 50M)";

}  // namespace

void add_volume_set(CLI::App& volume, CommandLine& line) {
    const auto arguments = std::make_shared<VolumeSetOptions>();
    CLI::App* verb =
        add_verb(volume, line, "set", "Change the layout, controllers, labels or other settings",
                 [arguments](Session& session) { return set(session, *arguments); });
    verb->footer(kVolumeSetHelp);
    add_name(*verb, arguments->name, "Name of the volume");
    CLI::Option* standbys = add_standbys(*verb, *arguments);
    CLI::Option* controllers = add_controllers(*verb, *arguments)->excludes(standbys);
    CLI::Option* labels = add_labels(*verb, arguments->labels)
                              ->description("Set a label, such as app=db; repeatable");
    CLI::Option* remove = add_remove_labels(*verb, arguments->remove);
    CLI::Option* site = verb->add_option("--preferred-site", arguments->preferred_site,
                                         "Prefer an owner on a node labelled site=SITE")
                            ->type_name("SITE");
    CLI::Option* none = verb->add_flag_callback(
        "--no-preferred-site", [arguments] { arguments->preferred_site = ""; },
        "Remove the preferred site");
    none->excludes(site);
    CLI::Option* rate = add_rebuild_rate(*verb, arguments->rebuild_bytes_per_s);
    CLI::Option* no_rate = verb->add_flag("--no-rebuild-rate", arguments->no_rebuild_rate,
                                          "Remove the volume's rebuild limit");
    no_rate->excludes(rate);
    CLI::Option* tls =
        add_taken(
            *verb, "--tls", api::parse_tls, [arguments](v1::Tls value) { arguments->tls = value; },
            "Connections that use TLS: hosts, nodes, all or none")
            ->type_name("WORD");
    CLI::Option* checksums = verb->add_flag("--checksums", arguments->checksums,
                                            "Give the volume checksums, in the background");
    std::vector options{standbys, controllers, labels,  remove, site,
                        none,     rate,        no_rate, tls,    checksums};
    arguments->other_options = options;
    arguments->layout_options = add_new_legs(*verb, arguments->layout);
    arguments->layout_options.push_back(verb->add_flag_callback(
        "--cancel-layout", [arguments] { arguments->layout.request.set_cancel(true); },
        "Stop a layout change and delete the new legs"));
    std::ranges::copy(arguments->layout_options, std::back_inserter(options));
    require_any(*verb, options);
    add_dry_run(*verb, arguments->dry_run);
}

}  // namespace dnvme::ctl
