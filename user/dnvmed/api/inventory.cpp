// SPDX-License-Identifier: Apache-2.0
#include "api/inventory.h"

#include <algorithm>

#include "model/snapshots.h"
#include "model/transfers.h"
#include "operations/intent.h"
#include "status/space.h"
#include "status/view.h"

namespace dnvme::daemon {

namespace {

template <class Record>
bool has_labels(const Record& record, const v1::ListRequest& request) {
    if constexpr (requires { record.labels(); }) {
        return std::ranges::all_of(request.labels(), [&](const auto& wanted) {
            const auto found = record.labels().find(wanted.first);
            return found != record.labels().end() && found->second == wanted.second;
        });
    }
    return request.labels().empty();
}

/// Calls @p take for each requested record, in the order of the request or else by name.
template <class Record, class Take>
Status for_each(const std::map<std::string, Record>& records, const char* noun,
                const v1::ListRequest& request, const Take& take) {
    if (request.names().empty()) {
        for (const auto& [name, record] : records) {
            if (has_labels(record, request)) {
                take(record);
            }
        }
        return {};
    }
    for (const auto& name : request.names()) {
        const auto record = find(records, noun, name);
        if (!record) {
            return pass(record.error());
        }
        if (has_labels(*record, request)) {
            take(*record);
        }
    }
    return {};
}

void add_parts(const Observation& seen, const v1::Volume& volume, v1::VolumeList& list) {
    const std::string prefix = volume.name() + "/";
    const auto& all = seen.cluster.volumes;
    for (auto part = all.lower_bound(prefix); part != all.end() && part->first.starts_with(prefix);
         ++part) {
        *list.add_volumes() = view_volume(seen, part->second);
    }
}

}  // namespace

Result<v1::NodeList> list_nodes(const Observation& seen, const v1::ListRequest& request) {
    v1::NodeList list;
    auto listed = for_each(seen.cluster.nodes, "node", request, [&](const v1::Node& node) {
        *list.add_nodes() = view_node(seen, node);
    });
    return listed.map([&] { return list; });
}

Result<v1::DiskList> list_disks(const Observation& seen, const v1::ListRequest& request) {
    v1::DiskList list;
    auto listed = for_each(seen.cluster.disks, "disk", request, [&](const v1::Disk& disk) {
        *list.add_disks() = view_disk(seen, disk);
    });
    return listed.map([&] { return list; });
}

Result<v1::VolumeList> list_volumes(const Observation& seen, const v1::ListRequest& request) {
    for (const std::string& name : request.names()) {
        if (seen.cluster.snapshots.contains(name) && !seen.cluster.volumes.contains(name)) {
            return fail(Code::not_found,
                        fmt::format("'{0}' is a snapshot: use 'dnvmectl snapshot show {0}'", name));
        }
    }
    v1::VolumeList list;
    auto listed = for_each(seen.cluster.volumes, "volume", request, [&](const v1::Volume& volume) {
        // Legs are shown with their volume, and attached snapshots among the snapshots.
        if (request.names().empty() &&
            (model::is_part(volume) || volume.read_only() || !volume.copy_of().empty() ||
             model::is_transfer_name(volume.name()))) {
            return;
        }
        *list.add_volumes() = view_volume(seen, volume);
        if (request.with_parts()) {
            add_parts(seen, volume, list);
        }
    });
    return listed.map([&] { return list; });
}

Result<v1::SnapshotList> list_snapshots(const Observation& seen, const v1::ListRequest& request) {
    const model::Cluster& cluster = seen.cluster;
    std::vector<const v1::Snapshot*> all;
    for (const auto& [name, snapshot] : cluster.snapshots) {
        if (has_labels(snapshot, request)) {
            all.push_back(&snapshot);
        }
    }
    std::ranges::stable_sort(all, {}, &v1::Snapshot::created_unix_ms);
    const auto matches = [](const v1::Snapshot* snapshot, const std::string& name) {
        return snapshot->name() == name ||
               snapshot->name().starts_with(model::snapshot_name(name, ""));
    };
    for (const std::string& name : request.names()) {
        if (std::ranges::none_of(cluster.snapshots,
                                 [&](const auto& one) { return matches(&one.second, name); }) &&
            (model::is_snapshot_name(name) || !cluster.volumes.contains(name))) {
            return fail(Code::not_found,
                        (model::is_snapshot_name(name) ? "snapshot '" : "volume '") + name +
                            "' does not exist");
        }
    }
    v1::SnapshotList list;
    for (const v1::Snapshot* snapshot : all) {
        if (request.names().empty() || std::ranges::any_of(request.names(), [&](const auto& name) {
                return matches(snapshot, name);
            })) {
            *list.add_snapshots() = view_snapshot(seen, *snapshot);
        }
    }
    return list;
}

Result<v1::HeadList> list_heads(const Observation& seen, const v1::ListRequest& request) {
    v1::HeadList list;
    auto listed = for_each(seen.cluster.heads, "head", request, [&](const v1::Head& head) {
        *list.add_heads() = view_head(seen, head);
    });
    return listed.map([&] { return list; });
}

Result<v1::HostList> list_hosts(const model::Cluster& cluster, const v1::ListRequest& request) {
    v1::HostList list;
    auto listed = for_each(cluster.hosts, "host", request, [&](const v1::Host& host) {
        if (!request.names().empty() || !model::is_transfer_name(host.name())) {
            *list.add_hosts() = view_host(cluster, host);
        }
    });
    return listed.map([&] { return list; });
}

}  // namespace dnvme::daemon
