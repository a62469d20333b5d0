// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/arguments.h"
#include "dnvmectl/verbs.h"

namespace dnvme::ctl {

namespace {

Status list_failovers(Session& session, const std::vector<std::string>& names) {
    v1::ListRequest request;
    request.mutable_names()->Assign(names.begin(), names.end());
    request.set_with_parts(true);
    const auto answer = session.client.ask(&Client::Stub::ListVolumes, request);
    if (!answer) {
        return tl::unexpected(answer.error());
    }
    session.formatter.list_failovers(*answer);
    return {};
}

}  // namespace

void add_failover_list(CLI::App& failover, CommandLine& line) {
    const auto names = std::make_shared<std::vector<std::string>>();
    CLI::App* verb =
        add_verb(failover, line, "list", "List the last changes of all volumes, or of those named",
                 [names](Session& session) { return list_failovers(session, *names); });
    verb->add_option("VOLUME", *names, "List only those of these")->type_name("");
}

}  // namespace dnvme::ctl
