// SPDX-License-Identifier: Apache-2.0
#include <limits>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/number.h"
#include "base/size.h"
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"
#include "dnvmectl/commands/volume/wait.h"
#include "dnvmectl/output/volumes.h"

namespace dnvme::ctl {

namespace {

template <class Request>
struct ScrubOptions {
    Request request;
    bool wait = false;
    bool yes = false;
};

Result<std::uint64_t> parse_scrub_rate(const std::string& text) {
    auto bytes = parse_size(text);
    return bytes && *bytes == 0 ? fail(Code::invalid, "the rate must be 1M to 1T") : bytes;
}

/// "12h", "7d", or "off" for 0. Returns seconds.
Result<std::uint32_t> parse_scrub_interval(const std::string& text) {
    constexpr std::uint64_t kHourSeconds = 3600;
    if (text == "off") {
        return 0;
    }
    const std::uint64_t hours = text.ends_with('d') ? 24 : text.ends_with('h') ? 1 : 0;
    const std::uint64_t seconds =
        to_number<std::uint32_t>(text.substr(0, text.size() - 1)).value_or(0) * hours *
        kHourSeconds;
    if (seconds == 0 || seconds > std::numeric_limits<std::uint32_t>::max()) {
        return fail(
            Code::invalid,
            fmt::format("'{}' is not an interval: use hours (12h), days (7d) or off", text));
    }
    return static_cast<std::uint32_t>(seconds);
}

Result<v1::VolumeView> wait_for_scrub(Session& session, const v1::VolumeView& view) {
    std::string paused = view.scrub().paused();
    return wait_for_job(session, view, "scrub", [&](const v1::VolumeView& now) {
        if (!now.scrub().paused().empty() && now.scrub().paused() != paused) {
            session.streams.err << "scrub is paused: " << now.scrub().paused() << std::endl;
        }
        paused = now.scrub().paused();
        return now.scrub().running();
    });
}

/// Returns the latest scrub completion time of the volume and its legs.
std::int64_t last_completion(const v1::VolumeView& view) {
    std::int64_t latest = view.scrub().completed_unix_ms();
    for (const v1::VolumeView& leg : view.legs()) {
        latest = std::max(latest, last_completion(leg));
    }
    return latest;
}

Status show_scrub(Session& session, const Outcome& outcome, bool wait) {
    const v1::VolumeView& first = outcome.object.volume();
    const auto view = wait ? wait_for_scrub(session, first) : first;
    if (!view) {
        return pass(view.error());
    }
    if (wait && first.scrub().running() && last_completion(*view) == last_completion(first)) {
        return fail(Code::precondition, "the scrub was cancelled before it was complete");
    }
    print_scrubbed(session.out, *view, outcome.plan);
    if (wait && !view->scrub().findings().empty()) {
        session.exit_code = ExitCode::health_error;
    }
    return {};
}

template <class Request>
Status run_scrub(Session& session, Client::ChangeRpc<Request> rpc,
                 const ScrubOptions<Request>& options) {
    return run_and_show(session, rpc, options.request, [&](const Outcome& outcome) {
        return show_scrub(session, outcome, options.wait);
    });
}

Status run_repair(Session& session, const ScrubOptions<v1::RepairVolumeRequest>& options) {
    const v1::RepairVolumeRequest& request = options.request;
    const std::string question =
        request.parity()
            ? fmt::format("Accept the data of volume {} as correct and overwrite its parity?",
                          request.name())
            : fmt::format("Discard the data of volume {} on disk {} and rebuild it?",
                          request.name(), fmt::join(request.disks(), ", "));
    if (auto confirmed = options.yes || request.dry_run() ? Status() : confirm(session, question);
        !confirmed) {
        return confirmed;
    }
    return run_scrub(session, &Client::Stub::RepairVolume, options);
}

CLI::Option* add_wait_for_scrub(CLI::App& verb, bool& wait) {
    return verb.add_flag("--wait", wait, "Wait for the scrub; exit with 6 if problems remain");
}

constexpr auto kVolumeScrubHelp =
    R"(A scrub runs in the background. It verifies the checksums and repairs damaged
blocks. Without checksums, it only compares the members. It pauses while a leg
is degraded and continues after a failover or a restart. The volume keeps the
rate for later scrubs.

Use 'dnvmectl job list' to see the progress. Findings appear in 'dnvmectl
status' until a later scrub completes without them.

Examples:
  dnvmectl volume scrub v1 --rate 50M --wait
  dnvmectl volume scrub v1 --every 30d)";

constexpr auto kVolumeRepairHelp =
    R"(The volume stays online and is scrubbed afterwards. --disk discards the member
on that disk, so naming the good disk of a mirror destroys the good copy.
--parity accepts the data of a raid5 or raid6 volume as correct.

The command is rejected if the volume is degraded, or if a scrub has shown that
the source of the repair is bad.

Example:
  dnvmectl volume repair v1 --disk d2)";

}  // namespace

void add_volume_scrub(CLI::App& volume, CommandLine& line) {
    const auto options = std::make_shared<ScrubOptions<v1::ScrubVolumeRequest>>();
    v1::ScrubVolumeRequest& request = options->request;
    CLI::App* verb = add_verb(volume, line, "scrub", "Check that all copies and parity agree",
                              [options](Session& session) {
                                  return run_scrub(session, &Client::Stub::ScrubVolume, *options);
                              });
    verb->footer(kVolumeScrubHelp);
    add_name(*verb, *request.mutable_name(), "Name of the volume");
    add_taken(
        *verb, "--rate", parse_scrub_rate,
        [&request](std::uint64_t bytes) { request.set_bytes_per_s(bytes); },
        "Read limit per member and second, 1M-1T (default: 100M)")
        ->type_name("SIZE");
    CLI::Option* every =
        add_taken(
            *verb, "--every", parse_scrub_interval,
            [&request](std::uint32_t seconds) { request.set_interval_s(seconds); },
            "Set a schedule instead of starting a scrub: hours (12h), days (30d) or off")
            ->type_name("INTERVAL");
    CLI::Option* cancel = verb->add_flag_callback(
        "--cancel", [&request] { request.set_cancel(true); },
        "Stop the running scrub and keep its findings");
    add_wait_for_scrub(*verb, options->wait)->excludes(every)->excludes(cancel);
    add_dry_run(*verb, request);
}

void add_volume_repair(CLI::App& volume, CommandLine& line) {
    const auto options = std::make_shared<ScrubOptions<v1::RepairVolumeRequest>>();
    v1::RepairVolumeRequest& request = options->request;
    CLI::App* verb =
        add_verb(volume, line, "repair", "Rebuild a bad member, or recompute parity",
                 [options](Session& session) { return run_repair(session, *options); });
    verb->footer(kVolumeRepairHelp);
    add_name(*verb, *request.mutable_name(), "Name of the volume");
    const auto take_disks = [&request](const std::vector<std::string>& disks) {
        request.mutable_disks()->Assign(disks.begin(), disks.end());
    };
    CLI::Option* disk = verb->add_option_function<std::vector<std::string>>(
                                "--disk", take_disks, "Rebuild the member on this disk; repeatable")
                            ->type_name("DISK")
                            ->allow_extra_args(false);
    CLI::Option* parity = verb->add_flag_callback(
        "--parity", [&request] { request.set_parity(true); }, "Recompute parity from the data");
    require_any(*verb, {disk, parity->excludes(disk)});
    add_wait_for_scrub(*verb, options->wait);
    verb->add_flag("-y,--yes", options->yes, "Do not ask for confirmation");
    add_dry_run(*verb, request);
}

}  // namespace dnvme::ctl
