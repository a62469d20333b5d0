// SPDX-License-Identifier: Apache-2.0
#include "dnvme/v1/monitoring.grpc.pb.h"
#include "dnvmectl/cli/arguments.h"
#include "dnvmectl/commands/commands.h"

namespace dnvme::ctl {

namespace {

Status print_metrics(Session& session) {
    return session.client.ask(&v1::Monitoring::Stub::GetMetrics, v1::GetMetricsRequest())
        .map([&session](const v1::Metrics& metrics) { session.streams.out << metrics.text(); });
}

constexpr auto kMetricsHelp =
    R"(Prints the metrics of the cluster and the I/O counters of the node that answers.
The command ignores --output. To let Prometheus scrape the same metrics, set
metrics.listen in dnvmed.toml.

Example:
  dnvmectl metrics | grep dnvme_disk_free_bytes)";

}  // namespace

void add_metrics(CLI::App& app, CommandLine& line) {
    add_verb(app, line, "metrics", "Print cluster metrics in Prometheus format", print_metrics)
        ->footer(kMetricsHelp);
}

}  // namespace dnvme::ctl
