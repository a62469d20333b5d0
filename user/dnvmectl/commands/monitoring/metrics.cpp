// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/output/metrics.h"

#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"

namespace dnvme::ctl {

namespace {

template <class Request, class Answer>
Status read(Session& session, Client::AskRpc<Request, Answer> rpc, Answer& into) {
    auto answer = session.client.ask(rpc, Request());
    if (!answer) {
        return tl::unexpected(answer.error());
    }
    into = std::move(*answer);
    return {};
}

Status print_metrics(Session& session) {
    Readings readings;
    Status done = read(session, &Client::Stub::GetStatus, readings.status);
    if (done && readings.status.store().reachable()) {
        done = read(session, &Client::Stub::ListDisks, readings.disks)
                   .and_then(
                       [&] { return read(session, &Client::Stub::ListVolumes, readings.volumes); })
                   .and_then([&] {
                       return read(session, &Client::Stub::ListSnapshots, readings.snapshots);
                   })
                   .and_then([&] { return read(session, &Client::Stub::ListJobs, readings.jobs); });
    }
    if (done) {
        session.streams.out << metrics(readings);
    }
    return done;
}

constexpr auto kMetricsHelp =
    R"(The command ignores --output. To use the textfile collector of the Prometheus
node exporter, run the command periodically on one node and rename the file into
the collector's directory.

Example:
  dnvmectl metrics >dnvme.new && mv dnvme.new dnvme.prom)";

}  // namespace

void add_metrics(CLI::App& app, CommandLine& line) {
    add_verb(app, line, "metrics", "Print cluster metrics in Prometheus format", print_metrics)
        ->footer(kMetricsHelp);
}

}  // namespace dnvme::ctl
