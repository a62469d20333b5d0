// SPDX-License-Identifier: Apache-2.0
#include "api/inventory.h"

#include <algorithm>

#include "model/snapshots.h"
#include "model/transfers.h"
#include "operations/intent.h"
#include "operations/object_ids.h"
#include "status/page.h"
#include "status/replica_view.h"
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

/// Calls @p take for each requested record, in the order of the request or else by name. Without
/// names, records for which @p is_hidden is true are skipped. Sets the page token of @p list.
template <class Record, class List, class Take>
Status for_each(const std::map<std::string, Record>& records, const char* noun,
                const v1::ListRequest& request, List& list, const Take& take,
                bool (*is_hidden)(const std::type_identity_t<Record>&) = nullptr) {
    auto page = Page::open(noun, request.page_size(), request.page_token());
    if (!page) {
        return pass(page.error());
    }
    if (request.names().empty()) {
        for (const auto& [name, record] : records) {
            if (has_labels(record, request) && (is_hidden == nullptr || !is_hidden(record)) &&
                page->takes(name)) {
                take(record);
            }
        }
        list.set_next_page_token(page->next_token());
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

/// An entry of a list of volumes.
struct ListedVolume {
    const v1::Volume* record;
    bool is_replicated = false;  ///< the entry is the volume of which `record` is a replica

    [[nodiscard]] const auto& labels() const { return record->labels(); }
};

std::map<std::string, ListedVolume> listed_volumes(const model::Cluster& cluster) {
    std::map<std::string, ListedVolume> listed;
    for (const auto& [name, volume] : cluster.volumes) {
        listed.insert(listed.end(), {name, {.record = &volume}});
        // A damaged record can name a volume that has no replicas.
        if (volume.has_replica() &&
            !model::replicas_of(cluster, model::listed_name(volume)).empty()) {
            listed.insert({model::listed_name(volume), {.record = &volume, .is_replicated = true}});
        }
    }
    return listed;
}

/// Legs and replicas are shown with their volume, and attached snapshots among the snapshots.
bool is_internal_volume(const ListedVolume& listed) {
    const v1::Volume& volume = *listed.record;
    return !model::is_ordinary(volume) && !volume.has_retained() && !listed.is_replicated;
}

store::Scope scope_of_names(const v1::ListRequest& request) {
    return {.is_everything = request.names().empty(),
            .names = {request.names().begin(), request.names().end()}};
}

bool is_internal_host(const v1::Host& host) {
    return model::is_transfer_name(host.name());
}

void add_parts(const IndexedObservation& index, const std::string& name, v1::VolumeList& list) {
    const std::string prefix = name + "/";
    const auto& all = index.seen().cluster.volumes;
    for (auto part = all.lower_bound(prefix); part != all.end() && part->first.starts_with(prefix);
         ++part) {
        *list.add_volumes() = view_volume(index, part->second);
    }
}

}  // namespace

/// Selects one volume more than the page size, to detect whether there is a next page.
Result<store::Scope> scope_of_volumes(const store::Catalog& catalog,
                                      const v1::ListRequest& request) {
    if (!request.names().empty() || request.page_size() == 0) {
        return scope_of_names(request);
    }
    return Page::open("volume", request.page_size(), request.page_token())
        .map([&](const Page& page) {
            const auto is_listed = [&](const v1::VolumeRecord& record) {
                return has_labels(record, request) && model::is_listed(record);
            };
            const auto names =
                catalog.volume_names(page.after(), std::size_t{request.page_size()} + 1, is_listed);
            return store::Scope{.names = {names.begin(), names.end()}};
        });
}

Result<store::Scope> scope_of_snapshots(const store::Catalog& catalog,
                                        const v1::ListRequest& request) {
    if (!request.names().empty() || request.page_size() == 0) {
        return scope_of_names(request);
    }
    return Page::open("snapshot", request.page_size(), request.page_token())
        .map([&](const Page& page) {
            const auto uuids = catalog.snapshot_uuids(
                std::strtoll(page.after().c_str(), nullptr, 10),
                std::size_t{request.page_size()} + 1,
                [&](const v1::Snapshot& snapshot) { return has_labels(snapshot, request); });
            return store::Scope{.names = {uuids.begin(), uuids.end()}};
        });
}

Result<v1::NodeList> list_nodes(const Observation& seen, const v1::ListRequest& request) {
    const IndexedObservation index(seen);
    v1::NodeList list;
    auto listed = for_each(seen.cluster.nodes, "node", request, list, [&](const v1::Node& node) {
        *list.add_nodes() = view_node(index, node);
    });
    return listed.map([&] { return list; });
}

Result<v1::DiskList> list_disks(const Observation& seen, const v1::ListRequest& request) {
    const IndexedObservation index(seen);
    v1::DiskList list;
    auto listed = for_each(seen.cluster.disks, "disk", request, list, [&](const v1::Disk& disk) {
        *list.add_disks() = view_disk(index, disk);
    });
    return listed.map([&] { return list; });
}

Result<v1::VolumeList> list_volumes(const Observation& seen, const v1::ListRequest& given) {
    const v1::ListRequest request = with_names(seen.cluster, "ListVolumes", given);
    for (const std::string& name : request.names()) {
        if (seen.cluster.snapshots.contains(name) && !seen.cluster.volumes.contains(name)) {
            return fail(Code::not_found,
                        fmt::format("'{0}' is a snapshot: use 'dnvmectl snapshot show {0}'", name));
        }
    }
    const IndexedObservation index(seen);
    v1::VolumeList list;
    auto listed = for_each(
        listed_volumes(seen.cluster), "volume", request, list,
        [&](const ListedVolume& entry) {
            const v1::Volume& volume = *entry.record;
            const std::string& name =
                entry.is_replicated ? model::listed_name(volume) : volume.name();
            *list.add_volumes() =
                entry.is_replicated ? view_replicated(index, model::replicas_of(seen.cluster, name))
                                    : view_volume(index, volume);
            if (request.with_parts()) {
                add_parts(index, name, list);
            }
        },
        is_internal_volume);
    return listed.map([&] { return list; });
}

Result<v1::SnapshotList> list_snapshots(const Observation& seen, const v1::ListRequest& given) {
    const v1::ListRequest request = with_names(seen.cluster, "ListSnapshots", given);
    auto page = Page::open("snapshot", request.page_size(), request.page_token());
    if (!page) {
        return pass(page.error());
    }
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
    const IndexedObservation index(seen);
    v1::SnapshotList list;
    for (const v1::Snapshot* snapshot : all) {
        const bool is_selected =
            request.names().empty() || std::ranges::any_of(request.names(), [&](const auto& name) {
                return matches(snapshot, name);
            });
        if (is_selected &&
            page->takes(fmt::format("{:020} {}", snapshot->created_unix_ms(), snapshot->name()))) {
            *list.add_snapshots() = view_snapshot(index, *snapshot);
        }
    }
    list.set_next_page_token(page->next_token());
    return list;
}

Result<v1::HeadList> list_heads(const Observation& seen, const v1::ListRequest& request) {
    v1::HeadList list;
    auto listed = for_each(seen.cluster.heads, "head", request, list, [&](const v1::Head& head) {
        *list.add_heads() = view_head(seen, head);
    });
    return listed.map([&] { return list; });
}

Result<v1::HostList> list_hosts(const model::Cluster& cluster, const v1::ListRequest& given) {
    const v1::ListRequest request = with_names(cluster, "ListHosts", given);
    v1::HostList list;
    auto listed = for_each(
        cluster.hosts, "host", request, list,
        [&](const v1::Host& host) { *list.add_hosts() = view_host(cluster, host); },
        is_internal_host);
    return listed.map([&] { return list; });
}

}  // namespace dnvme::daemon
