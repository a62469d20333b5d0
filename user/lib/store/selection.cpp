// SPDX-License-Identifier: Apache-2.0
#include "store/selection.h"

#include <algorithm>
#include <map>

#include "model/controllers.h"
#include "model/topology.h"

namespace dnvme::store {

IndexedStatus::IndexedStatus(const Entry& entry) : summary_(parse_status(entry)) {
    details_.mutable_volumes()->Swap(summary_.mutable_volumes());
    details_.mutable_connected()->Swap(summary_.mutable_connected());
    if (summary_.has_host_connections()) {
        details_.mutable_host_connections()->Swap(summary_.mutable_host_connections());
    }
    for (int i = 0; i < details_.volumes_size(); ++i) {
        volumes_.emplace(details_.volumes(i).uuid(), i);
    }
    for (int i = 0; i < details_.connected_size(); ++i) {
        for (const std::string& uuid : details_.connected(i).volumes()) {
            connected_.emplace(uuid, i);
        }
    }
    for (int i = 0; i < details_.host_connections().groups_size(); ++i) {
        for (const std::string& uuid : details_.host_connections().groups(i).controllers()) {
            controllers_.emplace(uuid, i);
        }
    }
}

void IndexedStatus::add_volumes(const std::vector<const v1::Volume*>& volumes,
                                v1::NodeStatus& status) const {
    std::map<int, v1::ConnectedHosts> connected;
    std::map<int, v1::HostConnections::Group> groups;
    for (const v1::Volume* volume : volumes) {
        if (const auto found = volumes_.find(volume->uuid()); found != volumes_.end()) {
            *status.add_volumes() = details_.volumes(found->second);
        }
        if (const auto found = connected_.find(volume->uuid()); found != connected_.end()) {
            connected[found->second].add_volumes(volume->uuid());
        }
        for (int number = 0; !controllers_.empty() && number <= volume->standbys_size(); ++number) {
            const std::string& uuid =
                number == 0 ? volume->uuid() : volume->standbys(number - 1).uuid();
            if (const auto found = controllers_.find(uuid); found != controllers_.end()) {
                groups[found->second].add_controllers(uuid);
            }
        }
    }
    for (auto& [index, hosts] : connected) {
        *hosts.mutable_addresses() = details_.connected(index).addresses();
        *status.add_connected() = std::move(hosts);
    }
    for (auto& [index, group] : groups) {
        *group.mutable_host_nqns() = details_.host_connections().groups(index).host_nqns();
        *status.mutable_host_connections()->add_groups() = std::move(group);
    }
}

std::vector<std::string> IndexedStatus::changed_since(const IndexedStatus* before) const {
    const auto was_same = [&](const v1::VolumeStatus& now) {
        const auto found = before->volumes_.find(now.uuid());
        return found != before->volumes_.end() &&
               before->details_.volumes(found->second).health() == now.health() &&
               before->details_.volumes(found->second).problem() == now.problem();
    };
    std::vector<std::string> uuids;
    for (const v1::VolumeStatus& now : details_.volumes()) {
        if (before == nullptr || !was_same(now)) {
            uuids.push_back(now.uuid());
        }
    }
    return uuids;
}

Result<Loaded> decode(const Selection& selection) {
    Decoder decoder(selection.revision);
    for (const SharedEntry& entry : selection.entries) {
        if (auto added = decoder.add(*entry); !added) {
            return pass(added.error());
        }
    }
    for (const auto& status : selection.statuses) {
        decoder.add(status->summary());
    }
    Loaded loaded = std::move(decoder).finish();
    loaded.cluster.omitted = selection.omitted;
    fill_statuses(selection, loaded);
    return loaded;
}

void fill_statuses(const Selection& selection, Loaded& loaded) {
    const model::Topology topology(loaded.cluster);
    std::map<std::string, std::vector<const v1::Volume*>> by_node;
    for (const auto& [name, volume] : loaded.cluster.volumes) {
        for (const std::string& node : topology.controller_nodes(volume)) {
            by_node[node].push_back(&volume);
        }
    }
    // Every node reports a volume whose owner is unknown.
    const std::vector<const v1::Volume*>& unowned = by_node[""];
    for (const auto& status : selection.statuses) {
        const std::string& node = status->summary().node();
        if (const auto own = loaded.statuses.online.find(node);
            own != loaded.statuses.online.end()) {
            std::vector<const v1::Volume*> volumes = by_node[node];
            std::ranges::copy_if(unowned, std::back_inserter(volumes), [&](const auto* volume) {
                return !topology.has_controller_on(*volume, node);
            });
            if (own->second.volumes_size() != 0 || own->second.connected_size() != 0 ||
                own->second.host_connections().groups_size() != 0) {
                own->second = status->summary();
            }
            status->add_volumes(volumes, own->second);
        }
    }
}

}  // namespace dnvme::store
