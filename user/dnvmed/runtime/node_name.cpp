// SPDX-License-Identifier: Apache-2.0
#include "runtime/node_name.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "base/whole_file.h"
#include "base/words.h"
#include "model/names.h"

namespace dnvme::daemon {

Status recall_node_name(Config& config) {
    if (config.name_file.empty()) {
        return {};
    }
    const auto text = read_whole(config.name_file);
    if (!text) {
        return text.error().code() == Code::not_found ? Status() : Status(pass(text.error()));
    }
    const std::vector<std::string> words = split_words(*text);
    if (words.size() != 2 || !model::check_name("node", words[0])) {
        return fail(Code::invalid, fmt::format("{} is damaged: set node.name in dnvmed.toml to the "
                                               "name of this node, and remove the file",
                                               config.name_file));
    }
    if (config.node != words[0]) {
        config.ignored_name = config.node;
    }
    config.node = words[0];
    return {};
}

bool is_name_in_use(const model::Cluster& cluster, const std::string& node) {
    return cluster.nodes.contains(node) ||
           std::ranges::any_of(cluster.heads,
                               [&](const auto& head) { return head.second.node() == node; });
}

Status remember_node_name(const Config& config, const model::Cluster& cluster) {
    if (config.name_file.empty()) {
        return {};
    }
    const std::string line = fmt::format("{} {}\n", config.node, cluster.self.uuid());
    const bool is_written = read_whole(config.name_file).value_or("") == line;
    if (is_name_in_use(cluster, config.node)) {
        return is_written ? Status() : write_whole(config.name_file, line, IfThere::replace);
    }
    std::error_code error;
    if (is_written && !std::filesystem::remove(config.name_file, error)) {
        return fail_errno(error.value(), "remove " + config.name_file);
    }
    return {};
}

}  // namespace dnvme::daemon
