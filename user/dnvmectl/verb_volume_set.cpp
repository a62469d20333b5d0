// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/arguments.h"
#include "dnvmectl/verbs.h"

namespace dnvme::ctl {

namespace {

struct VolumeSetOptions {
    std::string name;
    std::optional<std::string> preferred_site;  ///< empty: none from now on
    std::optional<std::uint32_t> standbys;
    std::vector<std::string> standby_nodes;
    std::optional<std::uint32_t> controllers;
    std::uint64_t rebuild_bytes_per_s = 0;  ///< 0: not given
    bool no_rebuild_rate = false;
    std::map<std::string, std::string> labels;
    std::vector<std::string> remove;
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
    request.mutable_standby_nodes()->Assign(arguments.standby_nodes.begin(),
                                            arguments.standby_nodes.end());
    request.mutable_labels()->insert(arguments.labels.begin(), arguments.labels.end());
    request.mutable_remove()->Assign(arguments.remove.begin(), arguments.remove.end());
    request.set_dry_run(arguments.dry_run);
    return request;
}

Status set(Session& session, const v1::SetVolumeRequest& request) {
    return run_and_show(session, &Client::Stub::SetVolume, request,
                        [&](const Outcome& outcome) -> Status {
                            session.formatter.changed(outcome.object.volume());
                            return {};
                        });
}

CLI::Option* add_standbys(CLI::App& verb, VolumeSetOptions& arguments) {
    CLI::Option* standbys = add_taken(
                                verb, "--standbys", parse_standbys,
                                [&arguments](std::uint32_t count) { arguments.standbys = count; },
                                "Controllers that can take over, 0 to 4")
                                ->type_name("N");
    add_standby_nodes(verb, arguments.standby_nodes, "Of those added (the daemon's choice)")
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
               "With several actives: nodes that hosts connect to")
        ->type_name("N");
}

}  // namespace

void add_volume_set(CLI::App& volume, CommandLine& line) {
    const auto arguments = std::make_shared<VolumeSetOptions>();
    CLI::App* verb =
        add_verb(volume, line, "set", "Change its controllers, labels, site, or rebuild rate",
                 [arguments](Session& session) { return set(session, make_request(*arguments)); });
    add_name(*verb, arguments->name, "Name of the volume");
    CLI::Option* standbys = add_standbys(*verb, *arguments);
    CLI::Option* controllers = add_controllers(*verb, *arguments)->excludes(standbys);
    CLI::Option* labels =
        add_labels(*verb, arguments->labels)->description("Such as app=db; repeatable");
    CLI::Option* remove = add_remove_labels(*verb, arguments->remove);
    CLI::Option* site = verb->add_option("--preferred-site", arguments->preferred_site,
                                         "Nodes with label site=SITE serve it whenever they can")
                            ->type_name("SITE");
    CLI::Option* none = verb->add_flag_callback(
        "--no-preferred-site", [arguments] { arguments->preferred_site = ""; },
        "It stays where it is");
    none->excludes(site);
    CLI::Option* rate = add_rebuild_rate(*verb, arguments->rebuild_bytes_per_s);
    CLI::Option* no_rate = verb->add_flag("--no-rebuild-rate", arguments->no_rebuild_rate,
                                          "That of the owner's node counts");
    no_rate->excludes(rate);
    require_any(*verb, {standbys, controllers, labels, remove, site, none, rate, no_rate});
    add_dry_run(*verb, arguments->dry_run);
}

}  // namespace dnvme::ctl
