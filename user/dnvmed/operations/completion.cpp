// SPDX-License-Identifier: Apache-2.0
#include "operations/completion.h"

#include <fmt/format.h>

#include "model/topology.h"
#include "status/view.h"

namespace dnvme::daemon {

namespace {

void put_view(v1::Event& event, const Observation& seen, const v1::Node& node) {
    *event.mutable_node() = view_node(seen, node);
}
void put_view(v1::Event& event, const Observation& seen, const v1::Disk& disk) {
    *event.mutable_disk() = view_disk(seen, disk);
}
void put_view(v1::Event& event, const Observation& seen, const v1::Volume& volume) {
    *event.mutable_volume() = view_volume(seen, volume);
}
void put_view(v1::Event& event, const Observation& seen, const v1::Host& host) {
    *event.mutable_host() = view_host(seen.cluster, host);
}
void put_view(v1::Event& event, const Observation& seen, const v1::Head& head) {
    *event.mutable_head() = view_head(seen, head);
}

tl::unexpected<Error> deleted_meanwhile(const char* noun, const std::string& name) {
    return fail(Code::not_found,
                fmt::format("{} '{}' was deleted during the operation", noun, name));
}

template <class Record>
decltype(Intent::finish) show_among(std::map<std::string, Record> model::Cluster::*records,
                                    const char* noun, const Record& record) {
    return [records, noun, uuid = record.uuid(),
            name = record.name()](const Observation& seen) -> Result<std::optional<v1::Event>> {
        const Record* found = model::find_uuid(seen.cluster.*records, uuid);
        if (found == nullptr) {
            return deleted_meanwhile(noun, name);
        }
        v1::Event event;
        put_view(event, seen, *found);
        return std::optional(event);
    };
}

}  // namespace

decltype(Intent::finish) show(const v1::Node& node) {
    return show_among(&model::Cluster::nodes, "node", node);
}

decltype(Intent::finish) show(const v1::Disk& disk) {
    return show_among(&model::Cluster::disks, "disk", disk);
}

decltype(Intent::finish) show(const v1::Volume& volume) {
    return show_among(&model::Cluster::volumes, "volume", volume);
}

decltype(Intent::finish) show(const v1::Host& host) {
    return show_among(&model::Cluster::hosts, "host", host);
}

decltype(Intent::finish) show(const v1::Head& head) {
    return show_among(&model::Cluster::heads, "head", head);
}

decltype(Intent::finish) show_served(const v1::Volume& volume) {
    return [shown = show(volume)](const Observation& seen) {
        auto event = shown(seen);
        if (event && (*event)->volume().health() == v1::HEALTH_DOWN) {
            event =
                fail(Code::conflict,
                     fmt::format("its owner does not serve it yet: it {} (dnvmed keeps retrying)",
                                 (*event)->volume().problem()));
        }
        return event;
    };
}

decltype(Intent::check_stands) check_keeps_owner(const v1::Volume& volume) {
    return [volume](const model::Cluster& cluster) -> Status {
        const v1::Volume* now = model::find_uuid(cluster.volumes, volume.uuid());
        if (now == nullptr) {
            return deleted_meanwhile("volume", volume.name());
        }
        if (now->owner() == volume.owner()) {
            return {};
        }
        return fail(Code::conflict,
                    fmt::format("it moved to controller {} on node '{}' during the operation: see "
                                "'dnvmectl events', and try again",
                                now->owner(), model::Topology(cluster).node_of(*now)));
    };
}

}  // namespace dnvme::daemon
