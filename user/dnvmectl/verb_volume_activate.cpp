// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "dnvmectl/arguments.h"
#include "dnvmectl/text.h"
#include "dnvmectl/verbs.h"

namespace dnvme::ctl {

namespace {

struct VolumeActivateOptions {
    std::string volume;
    std::uint32_t controller = 0;
    const CLI::Option* controller_option = nullptr;
    bool force = false;
    bool force_stale = false;
    int yes = 0;
    bool dry_run = false;
};

void warn(const Session& session, const v1::Plan& plan) {
    for (const std::string& note : plan.notes()) {
        session.streams.err << printable(note) << '\n';
    }
}

/// What it would cost is told first, and asked about twice.
Status confirm_loss(Session& session, v1::ActivateVolumeRequest request) {
    request.set_dry_run(true);
    const auto rehearsed = run_change(session, &Client::Stub::ActivateVolume, request);
    if (!rehearsed) {
        return tl::unexpected(rehearsed.error());
    }
    warn(session, rehearsed->plan);
    if (auto first = confirm(session, "Accept that?"); !first) {
        return first;
    }
    return confirm(
        session,
        fmt::format("Members that are left out are overwritten when they come back, and no node "
                    "that has them may still serve volume '{}'. Are you sure?",
                    request.volume()));
}

Status activate(Session& session, const VolumeActivateOptions& arguments) {
    v1::ActivateVolumeRequest request;
    request.set_volume(arguments.volume);
    request.set_controller(arguments.controller);
    request.set_any_standby(arguments.controller_option->empty());
    request.set_force(arguments.force);
    request.set_force_stale(arguments.force_stale);
    if (arguments.force_stale && arguments.yes < 2 && !arguments.dry_run) {
        if (auto confirmed = confirm_loss(session, request); !confirmed) {
            return confirmed;
        }
    }
    request.set_dry_run(arguments.dry_run);
    return run_and_show(session, &Client::Stub::ActivateVolume, request,
                        [&](const Outcome& outcome) -> Status {
                            if (!arguments.force_stale) {  // else all was accepted before
                                warn(session, outcome.plan);
                            }
                            session.formatter.activated(outcome.object.volume());
                            return {};
                        });
}

Result<std::uint32_t> parse_controller(const std::string& text) {
    return parse_number_as(text, "controller", "its number, such as 1");
}

CLI::App* add_activate(CLI::App& noun, CommandLine& line, const std::string& what,
                       const std::string& name_help) {
    const auto arguments = std::make_shared<VolumeActivateOptions>();
    CLI::App* verb = add_verb(
        noun, line, "activate", fmt::format("Hand a {} to another of its controllers", what),
        [arguments](Session& session) { return activate(session, *arguments); });
    verb->alias("failover");
    add_name(*verb, arguments->volume, name_help);
    arguments->controller_option =
        add_parsed(*verb, "--controller", arguments->controller,
                   "The new owner, counted from 0; default: a standby", parse_controller)
            ->type_name("N");
    verb->add_flag("--force", arguments->force,
                   "Do not wait for the owner's node, which is offline");
    verb->add_flag("--force-stale", arguments->force_stale,
                   "Start from what is left, at a risk to data that is told first")
        ->needs("--controller");
    verb->add_flag("-y,--yes", arguments->yes, "Do not ask; for --force-stale give it twice");
    add_dry_run(*verb, arguments->dry_run);
    return verb;
}

}  // namespace

void add_volume_activate(CLI::App& volume, CommandLine& line) {
    add_activate(volume, line, "volume", "Name of the volume");
}

/// To the daemon a leg with an owner of its own is a volume.
void add_leg_activate(CLI::App& leg, CommandLine& line) {
    add_activate(leg, line, "leg", "VOLUME/N, of a volume with several active controllers")
        ->get_option("NAME")
        ->check([](const std::string& name) {
            return name.find('/') == std::string::npos
                       ? fmt::format("'{}' is no leg: give VOLUME/N, such as v1/0", name)
                       : "";
        });
}

}  // namespace dnvme::ctl
