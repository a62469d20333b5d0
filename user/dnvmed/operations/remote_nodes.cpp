// SPDX-License-Identifier: Apache-2.0
#include "operations/remote_nodes.h"

#include <algorithm>
#include <cerrno>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/failure_scopes.h"
#include "health/node_status.h"
#include "model/topology.h"
#include "operations/intent.h"

namespace dnvme::daemon {

namespace {

/// Collects the nodes of each new record, and the online nodes of the record that it replaces.
class Finder {
  public:
    Finder(const model::Cluster& cluster, const store::Statuses& statuses)
        : cluster_(cluster), topology_(cluster), statuses_(statuses) {}

    void operator()(const v1::Volume& volume) {
        found_.merge(topology_.nodes_of(volume));
        if (const auto old = cluster_.volumes.find(volume.name()); old != cluster_.volumes.end()) {
            for (const std::string& node : topology_.nodes_of(old->second)) {
                if (statuses_.online.contains(node)) {
                    found_.insert(node);
                }
            }
        }
    }
    void operator()(const v1::Host& host) {
        for (const auto& [name, volume] : cluster_.volumes) {
            if (std::ranges::find(volume.hosts(), host.name()) == volume.hosts().end()) {
                continue;
            }
            for (const std::string& node : topology_.nodes_of(volume)) {
                if (statuses_.online.contains(node)) {
                    found_.insert(node);
                }
            }
        }
    }
    void operator()(const v1::Head& head) { found_.insert(head.node()); }
    template <class Other>
    void operator()(const Other& /*record*/) {}

    std::set<std::string> found() && { return std::move(found_); }

  private:
    const model::Cluster& cluster_;
    const model::Topology topology_;
    const store::Statuses& statuses_;
    std::set<std::string> found_;
};

const v1::Failure* failure_of(const v1::NodeStatus& status,
                              const std::vector<std::string>& owners) {
    for (const v1::Failure& failure : status.failures()) {
        if (std::ranges::find(owners, failure.owner()) != owners.end()) {
            return &failure;
        }
    }
    return nullptr;
}

}  // namespace

std::set<std::string> others_of(const model::Cluster& before, const std::vector<Edit>& edits,
                                const store::Statuses& statuses, const std::string& self) {
    Finder finder(before, statuses);
    for (const Edit& edit : edits) {
        std::visit(finder, edit);
    }
    std::set<std::string> nodes = std::move(finder).found();
    const auto is_head = [](const Edit& edit) { return std::holds_alternative<v1::Head>(edit); };
    if (!statuses.without_modules.contains(self) || std::ranges::any_of(edits, is_head)) {
        nodes.erase(self);
    }
    return nodes;
}

Status check_online(const std::set<std::string>& nodes, const store::Statuses& statuses) {
    std::vector<std::string> offline;
    std::string advice;
    for (const std::string& node : nodes) {
        if (!statuses.online.contains(node)) {
            offline.push_back(offline_words(node, statuses));
            if (!statuses.without_modules.contains(node)) {
                advice = ": start its daemon first, or check that it can reach the store";
            }
        }
    }
    if (!offline.empty()) {
        return fail(Code::precondition, fmt::format("{}, and is needed for this operation{}",
                                                    fmt::join(offline, "; "), advice));
    }
    return {};
}

std::set<std::string> offline_nodes(const Context& context) {
    std::set<std::string> nodes = store::offline_nodes(context.cluster, context.statuses);
    if (!context.statuses.without_modules.contains(context.node)) {
        nodes.erase(context.node);
    }
    return nodes;
}

Status check_here(const Context& context, const std::string& node) {
    if (node == context.node) {
        return {};
    }
    if (auto online = check_online({node}, context.statuses); !online) {
        return online;
    }
    return fail(Code::conflict,
                fmt::format("node '{}' has only just come online: try again", node));
}

Status check_needs(const std::set<std::string>& nodes, const store::Statuses& statuses,
                   const std::string& volume) {
    for (const std::string& node : nodes) {
        const auto status = statuses.online.find(node);
        if (status == statuses.online.end()) {
            continue;
        }
        const v1::VolumeStatus* reported = find_volume(status->second, volume);
        if (reported != nullptr && !reported->waits().empty()) {
            return fail(Code::precondition,
                        fmt::format("node '{}': the volume {}: try again when that is resolved",
                                    node, reported->waits()));
        }
    }
    return {};
}

std::optional<Status> result_of_nodes(const std::set<std::string>& nodes,
                                      const store::Statuses& statuses, std::int64_t revision,
                                      const std::vector<std::string>& owners) {
    bool all = true;
    for (const std::string& node : nodes) {
        const auto status = statuses.online.find(node);
        if (status == statuses.online.end()) {
            return tl::unexpected(
                Error(Code::precondition,
                      offline_words(node, statuses) + " (it went offline during the operation)",
                      EHOSTDOWN));
        }
        const v1::Failure* failure = failure_of(status->second, owners);
        if (status->second.revision() < revision ||
            (failure != nullptr && failure->sys_errno() == EHOSTDOWN)) {
            all = false;
            continue;
        }
        if (failure != nullptr) {
            return tl::unexpected(Error(Code::internal,
                                        fmt::format("node '{}': {}", node, failure->message()),
                                        failure->sys_errno()));
        }
    }
    return all ? std::optional(Status()) : std::nullopt;
}

Error overdue(const std::set<std::string>& nodes, const store::Statuses& statuses,
              std::int64_t revision) {
    for (const std::string& node : nodes) {
        const auto status = statuses.online.find(node);
        if (status != statuses.online.end() && status->second.revision() < revision) {
            const v1::Failure* failure = failure_of(status->second, {FailureScopes::kShared});
            return {
                Code::internal,
                fmt::format("node '{}' did not apply the change in time: {}", node,
                            failure == nullptr ? "see the log of its dnvmed" : failure->message())};
        }
    }
    return {Code::internal, "the operation did not complete in time: see 'dnvmectl status'"};
}

}  // namespace dnvme::daemon
