// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/arguments.h"
#include "dnvmectl/verbs.h"

namespace dnvme::ctl {

namespace {

Status detach(Session& session, const v1::AttachRequest& request) {
    return run_and_show(session, &Client::Stub::DetachVolume, request,
                        [&](const Outcome& outcome) -> Status {
                            session.formatter.detached(outcome.object.volume(), request.host());
                            return {};
                        });
}

}  // namespace

void add_volume_detach(CLI::App& volume, CommandLine& line) {
    const auto request = std::make_shared<v1::AttachRequest>();
    CLI::App* verb = add_verb(volume, line, "detach", "Revoke a host's access to a volume",
                              [request](Session& session) { return detach(session, *request); });
    add_attachment(*verb, *request);
    verb->add_flag_callback(
        "--force", [request] { request->set_force(true); },
        "Detach a connected host; its I/O fails");
}

}  // namespace dnvme::ctl
