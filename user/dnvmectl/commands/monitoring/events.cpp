// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"

namespace dnvme::ctl {

namespace {

/// The timeout of --follow: effectively unlimited.
constexpr std::chrono::hours kFollow{24 * 365};

struct EventsOptions {
    bool follow = false;
};

Status events(Session& session, const EventsOptions& options) {
    v1::WatchEventsRequest request;
    request.set_follow(options.follow);
    return session.client.change(
        &Client::Stub::WatchEvents, request,
        [&session](const v1::ClusterEvent& event) { session.formatter.event(event); },
        options.follow ? kFollow : kAskTimeout);
}

constexpr auto kEventsHelp =
    R"(The daemon keeps the last 1000 events since it started. Each time is when this
daemon observed the event. JSON output has one document per line.

Example:
  dnvmectl events --follow)";

}  // namespace

void add_events(CLI::App& app, CommandLine& line) {
    const auto options = std::make_shared<EventsOptions>();
    CLI::App* verb = add_verb(app, line, "events", "Show recent cluster events",
                              [options](Session& session) { return events(session, *options); });
    verb->footer(kEventsHelp);
    verb->add_flag("-f,--follow", options->follow, "Keep printing new events until interrupted");
}

}  // namespace dnvme::ctl
