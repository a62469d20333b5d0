// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "dnvmectl/arguments.h"
#include "dnvmectl/nouns.h"
#include "dnvmectl/verbs.h"

namespace dnvme::ctl {

namespace {

struct ListOptions {
    std::vector<std::string> names;
    std::map<std::string, std::string> labels;
};

template <class Noun>
Status list(Session& session, const ListOptions& arguments) {
    v1::ListRequest request;
    request.mutable_names()->Assign(arguments.names.begin(), arguments.names.end());
    request.mutable_labels()->insert(arguments.labels.begin(), arguments.labels.end());
    const auto answer = session.client.ask(Noun::list_rpc, request);
    if (!answer) {
        return tl::unexpected(answer.error());
    }
    session.formatter.list(*answer);
    return {};
}

template <class Noun>
void add_list_of(CLI::App& app, CommandLine& line) {
    const auto arguments = std::make_shared<ListOptions>();
    CLI::App* verb =
        add_verb(*app.get_subcommand(Noun::word), line, "list",
                 fmt::format("List all {}s, or those named", Noun::word),
                 [arguments](Session& session) { return list<Noun>(session, *arguments); });
    verb->add_option("NAME", arguments->names, "List only these")->type_name("");
    if (Noun::has_labels) {
        add_labels(*verb, arguments->labels)->description("Only those with this label; repeatable");
    }
}

}  // namespace

void add_list(CLI::App& app, CommandLine& line) {
    add_list_of<NodeNoun>(app, line);
    add_list_of<DiskNoun>(app, line);
    add_list_of<VolumeNoun>(app, line);
    add_list_of<HostNoun>(app, line);
    add_list_of<HeadNoun>(app, line);
}

}  // namespace dnvme::ctl
