// SPDX-License-Identifier: Apache-2.0
#include "api/inventory.h"

#include <algorithm>

#include "operations/intent.h"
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
    v1::VolumeList list;
    auto listed = for_each(seen.cluster.volumes, "volume", request, [&](const v1::Volume& volume) {
        // Legs are shown with their volume, unless the request names them.
        if (model::is_part(volume) && request.names().empty()) {
            return;
        }
        *list.add_volumes() = view_volume(seen, volume);
        if (request.with_parts()) {
            add_parts(seen, volume, list);
        }
    });
    return listed.map([&] { return list; });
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
        *list.add_hosts() = view_host(cluster, host);
    });
    return listed.map([&] { return list; });
}

}  // namespace dnvme::daemon
