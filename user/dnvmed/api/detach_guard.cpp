// SPDX-License-Identifier: Apache-2.0
#include "api/detach_guard.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "health/host_paths.h"
#include "model/frontends.h"
#include "operations/object_ids.h"

namespace dnvme::daemon {

namespace {

/// `nvme disconnect` returns before the target has released the connection.
constexpr int kDisconnectPolls = 8;
constexpr std::chrono::milliseconds kDisconnectPollInterval{250};

Result<v1::HostConnections> ask_for_connections(Daemon& daemon, const std::string& node,
                                                const std::function<bool()>& client_waits) {
    if (node == daemon.node()) {
        return daemon.list_host_connections();
    }
    v1::RelayedRequest request;
    request.set_list_host_connections(true);
    const auto answer = daemon.relay().ask(node, request, client_waits);
    if (!answer) {
        return pass(answer.error());
    }
    if (answer->code() != 0) {
        return fail(Code::conflict, answer->message());
    }
    return answer->host_connections();
}

Result<HostPaths> ask_for_paths(Daemon& daemon, const store::Loaded& records,
                                const v1::Volume& volume,
                                const std::function<bool()>& client_waits) {
    const model::Topology topology(records.cluster);
    HostPaths paths(records.cluster);
    for (const v1::Volume* frontend : model::frontends_of(records.cluster, volume)) {
        for (const std::string& node : topology.controller_nodes(*frontend)) {
            if (node != daemon.node() && !records.statuses.online.contains(node)) {
                continue;
            }
            const auto connections = ask_for_connections(daemon, node, client_waits);
            if (!connections) {
                return pass(connections.error(),
                            fmt::format("cannot list the connected hosts of node '{}'", node));
            }
            paths.add(node, *connections);
        }
    }
    return paths;
}

Status wait_for_disconnect(Daemon& daemon, const store::Loaded& records, const v1::Volume& volume,
                           const v1::Host& host, const std::function<bool()>& client_waits) {
    for (int poll = 1;; ++poll) {
        const auto paths = ask_for_paths(daemon, records, volume, client_waits);
        if (!paths) {
            return pass(paths.error());
        }
        const auto nodes = paths->connected_nodes(volume, host);
        if (nodes.empty()) {
            return {};
        }
        if (poll == kDisconnectPolls) {
            return fail(Code::precondition,
                        fmt::format("host '{}' is still connected to volume '{}' on node {}: "
                                    "unmount and disconnect the volume on the host, or use --force "
                                    "to fail its I/O",
                                    host.name(), volume.name(), fmt::join(nodes, ", ")));
        }
        std::this_thread::sleep_for(kDisconnectPollInterval);
    }
}

}  // namespace

Status check_host_disconnected(Daemon& daemon, const v1::AttachRequest& request,
                               const std::function<bool()>& client_waits) {
    if (request.force()) {
        return {};
    }
    const auto records = daemon.records();
    if (!records) {
        return pass(records.error());
    }
    const v1::AttachRequest named = with_names(records->cluster, "DetachVolume", request);
    const auto volume = find(records->cluster.volumes, "volume", named.volume());
    const auto host = find(records->cluster.hosts, "host", named.host());
    if (!volume || !host || std::ranges::count(volume->hosts(), host->name()) == 0) {
        return {};
    }
    return wait_for_disconnect(daemon, *records, *volume, *host, client_waits);
}

}  // namespace dnvme::daemon
