// SPDX-License-Identifier: Apache-2.0
#include "discovery/listing.h"

#include <algorithm>

#include <fmt/format.h>

#include "health/host_paths.h"
#include "model/controllers.h"
#include "model/frontends.h"
#include "model/portal_list.h"
#include "model/topology.h"
#include "status/object_info.h"

namespace dnvme::daemon::discovery {

namespace {

/// The paths of one volume.
struct VolumePaths {
    std::vector<Path> online;
    std::vector<Path> offline;
};

VolumePaths paths_of(const store::Loaded& records, const model::Topology& topology,
                     const v1::Volume& volume) {
    VolumePaths paths;
    for (const v1::Volume* frontend : model::frontends_of(records.cluster, volume)) {
        std::uint32_t number = 0;
        for (const v1::Controller& controller : model::controllers_of(*frontend)) {
            const auto node = records.cluster.nodes.find(topology.node_of(*frontend, number++));
            if (node == records.cluster.nodes.end() || frontend->deleting()) {
                continue;
            }
            auto& group =
                records.statuses.online.contains(node->first) ? paths.online : paths.offline;
            for (const v1::Portal& portal : node->second.portals()) {
                group.push_back({.subsystem_nqn = model::exported_nqn(*frontend, controller),
                                 .address = portal.address(),
                                 .port = portal.port() + controller.port_offset(),
                                 .tls = volume.tls_hosts()});
            }
        }
    }
    for (const auto& controller : volume.migration().peer().controllers()) {
        for (const v1::Portal& portal : controller.portals()) {
            paths.online.push_back({.subsystem_nqn = model::exported_nqn(
                                        volume, model::controllers_of(volume).front()),
                                    .address = portal.address(),
                                    .port = portal.port(),
                                    .tls = volume.tls_hosts()});
        }
    }
    return paths;
}

/// A node that cannot report its connections counts as having none.
HostPaths reported_paths(const store::Loaded& records) {
    HostPaths reported(records.cluster);
    for (const auto& [node, status] : records.statuses.online) {
        reported.add(node, status.host_connections());
    }
    return reported;
}

}  // namespace

Listings list_paths(const store::Loaded& records, const std::set<std::string>& host_nqns) {
    const model::Cluster& cluster = records.cluster;
    Listings listings;
    for (const auto& [name, host] : cluster.hosts) {
        if (!host.deleting() && host_nqns.contains(host.nqn())) {
            listings[host.nqn()].service_state = info_of(host).secret_id();
        }
    }
    const model::Topology topology(cluster);
    const HostPaths reported = reported_paths(records);
    std::map<std::string, std::vector<Path>> offline;
    for (const auto& [name, volume] : cluster.volumes) {
        for (const std::string& attached : volume.hosts()) {
            const auto host = cluster.hosts.find(attached);
            if (host == cluster.hosts.end() || !listings.contains(host->second.nqn()) ||
                model::is_detaching(volume, attached)) {
                continue;
            }
            Listing& listing = listings.at(host->second.nqn());
            const VolumePaths paths = paths_of(records, topology, volume);
            // Replicas are not listed, because udev would assemble any that nvme-cli connects.
            if (volume.has_replica()) {
                for (const Path& path : paths.online) {
                    listing.service_state += fmt::format(" {} {} {} {}", name, volume.size_bytes(),
                                                         path.address, path.port);
                }
                continue;
            }
            std::ranges::copy(paths.online, std::back_inserter(listing.paths));
            std::ranges::copy(paths.offline, std::back_inserter(offline[host->second.nqn()]));
            listing.lacks_path |= reported.lacks_path(volume, host->second) ||
                                  volume.migration().peer().lacks_host_path();
        }
    }
    for (const auto& [nqn, paths] : offline) {
        std::ranges::copy(paths, std::back_inserter(listings.at(nqn).paths));
    }
    return listings;
}

AffectedHosts affected_hosts(const store::Loaded& before, const store::Loaded& after) {
    const auto describe_nodes = [](const store::Loaded& records) {
        std::map<std::string, std::string> nodes;
        for (const auto& [name, node] : records.cluster.nodes) {
            nodes[name] = model::portal_list(node);
        }
        for (const auto& [name, status] : records.statuses.online) {
            nodes[name] += " online";
        }
        return nodes;
    };
    AffectedHosts affected{.all = describe_nodes(before) != describe_nodes(after)};
    for (const store::Loaded* records : {&before, &after}) {
        for (const auto& [name, host] : records->cluster.hosts) {
            affected.nqns.insert(host.nqn());
        }
    }
    return affected;
}

}  // namespace dnvme::daemon::discovery
