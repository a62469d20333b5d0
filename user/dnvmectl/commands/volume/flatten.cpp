// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/commands/volume/flatten.h"

#include "client/words.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/commands/volume/wait.h"
#include "dnvmectl/output/volumes.h"

namespace dnvme::ctl {

namespace {

Status show_flatten(Session& session, const v1::VolumeView& first, bool wait) {
    const auto view = wait ? wait_for_flatten(session, first) : first;
    return view.map([&](const v1::VolumeView& last) { print_flattened(session.out, last); });
}

bool has_only_name(v1::FlattenVolumeRequest request) {
    request.clear_name();
    return request.ByteSizeLong() == 0;
}

constexpr auto kVolumeFlattenHelp =
    R"(The data of the clone is copied to new legs in the background, while hosts keep
using it. Afterwards, it shares nothing with its source. Its controllers stay on
their nodes. The copy resumes after a failover or a reboot.

The clone must have no snapshots. During the copy, it ignores discards and
cannot be resized, snapshotted or cloned. A multi-active volume keeps its number
of legs and its chunk size.

Use 'dnvmectl job list' to see the progress. --wait without other options also
waits for a flatten that is already running. It fails if that is cancelled.

Examples:
  dnvmectl volume flatten v2 --wait
  dnvmectl volume flatten v2 --redundancy raid5:4 --include site=b --rate 200M
  dnvmectl volume flatten v2 --cancel)";

}  // namespace

Status flatten(Session& session, const FlattenOptions& options) {
    v1::FlattenVolumeRequest request = options.request;
    options.legs.copy_to(request);
    request.set_bytes_per_s(options.bytes_per_s);
    if (options.wait && has_only_name(request)) {
        const auto view = ask_volume(session, request.name());
        if (!view) {
            return pass(view.error());
        }
        // The flatten that the caller wants to wait for may have just completed.
        if (view->has_flattened_bytes() || api::has_own_legs(*view)) {
            return show_flatten(session, *view, true);
        }
    }
    return run_and_show(
        session, &Client::Stub::FlattenVolume, request, [&](const Outcome& outcome) {
            if (request.cancel()) {
                const v1::VolumeView& view = outcome.object.volume();
                session.out.result(
                    view, "volume {} {}", view.volume().name(),
                    api::has_own_legs(view) ? "keeps its layout" : "is no longer being flattened");
                return Status();
            }
            return show_flatten(session, outcome.object.volume(), options.wait);
        });
}

std::vector<CLI::Option*> add_new_legs(CLI::App& verb, FlattenOptions& options) {
    const std::size_t before = verb.get_options().size();
    add_layout(verb, options.legs,
               {.legs = "unchanged", .redundancy = "unchanged", .chunk = "unchanged"});
    CLI::Option* thin = verb.add_flag_callback(
        "--thin", [&options] { options.request.set_thin(true); },
        "Reserve disk space on demand (default: unchanged)");
    verb.add_flag_callback(
            "--no-thin", [&options] { options.request.set_thin(false); },
            "Reserve all disk space at once")
        ->excludes(thin);
    add_placement(verb, options.legs);
    add_size(verb, "--rate", options.bytes_per_s,
             "Data to copy per second, 1M-1T (default: no limit)");
    verb.add_flag("--wait", options.wait, "Wait until the volume has its new legs");
    const std::vector<CLI::Option*> all = verb.get_options();
    return {all.begin() + static_cast<std::ptrdiff_t>(before), all.end()};
}

void add_volume_flatten(CLI::App& volume, CommandLine& line) {
    const auto options = std::make_shared<FlattenOptions>();
    v1::FlattenVolumeRequest& request = options->request;
    CLI::App* verb = add_verb(volume, line, "flatten", "Move a clone to legs of its own",
                              [options](Session& session) { return flatten(session, *options); });
    verb->footer(kVolumeFlattenHelp);
    add_name(*verb, *request.mutable_name(), "Name of the clone");
    CLI::Option* wait = add_new_legs(*verb, *options).back();
    verb->add_flag_callback(
            "--cancel", [&request] { request.set_cancel(true); },
            "Stop the copy and delete the new legs")
        ->excludes(wait);
    add_dry_run(*verb, request);
}

}  // namespace dnvme::ctl
