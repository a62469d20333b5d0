// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/arguments.h"
#include "dnvmectl/verbs.h"
#include "dnvmectl/verdict.h"

namespace dnvme::ctl {

namespace {

Status status(Session& session, bool check) {
    const auto answer = session.client.ask(&Client::Stub::GetStatus, v1::GetStatusRequest());
    if (!answer) {
        return tl::unexpected(answer.error());
    }
    session.formatter.status(*answer);
    if (check) {
        session.exit_code = verdict(*answer).exit_code;
    }
    return {};
}

}  // namespace

void add_status(CLI::App& app, CommandLine& line) {
    const auto check = std::make_shared<bool>(false);
    add_verb(app, line, "status", "Show the health of the cluster and list its problems",
             [check](Session& session) { return status(session, *check); })
        ->add_flag("--check", *check, "Exit with 5 on a warning and with 6 on an error");
}

}  // namespace dnvme::ctl
