// SPDX-License-Identifier: Apache-2.0
#include "store/statuses.h"

#include <algorithm>
#include <string_view>

namespace dnvme::store {

namespace {

bool is_below(std::string_view key, std::string_view prefix) {
    return key.starts_with(prefix);
}

std::string name_in(const std::string& key, const std::string& prefix) {
    return key.substr(prefix.size());
}

}  // namespace

bool is_record(const std::string& key) {
    return key != std::string_view(kLeaderKey) && !is_below(key, kStatusPrefix) &&
           !is_below(key, kOfflineMarkerPrefix) && !is_below(key, kRequestPrefix) &&
           !is_below(key, kAnswerPrefix);
}

std::string status_key(const std::string& node) {
    return kStatusPrefix + node;
}

std::string offline_marker_key(const std::string& node) {
    return kOfflineMarkerPrefix + node;
}

v1::NodeStatus parse_status(const Entry& entry) {
    v1::NodeStatus status;
    if (!status.ParseFromString(entry.value) || status.schema_version() > kStatusVersion) {
        status.Clear();
    }
    status.set_node(name_in(entry.key, kStatusPrefix));
    return status;
}

void take(v1::NodeStatus status, Statuses& statuses) {
    auto& group = status.module_error().empty() ? statuses.online : statuses.without_modules;
    const std::string node = status.node();
    group[node] = std::move(status);
}

void take(const Entry& entry, Statuses& statuses) {
    if (entry.key == kLeaderKey) {
        statuses.leader = entry.value;
    } else if (is_below(entry.key, kStatusPrefix)) {
        take(parse_status(entry), statuses);
    } else if (is_below(entry.key, kOfflineMarkerPrefix)) {
        const std::string node = name_in(entry.key, kOfflineMarkerPrefix);
        statuses.absent[node].ParseFromString(entry.value);
        statuses.absent[node].set_node(node);
    }
}

}  // namespace dnvme::store
