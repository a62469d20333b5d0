// SPDX-License-Identifier: Apache-2.0
#include "store/usage.h"

#include "model/controllers.h"
#include "model/moves.h"
#include "model/ports.h"
#include "model/slices.h"

namespace dnvme::store {

namespace {

template <class Key>
void add_count(std::map<Key, int>& counts, const Key& key, int change) {
    if ((counts[key] += change) == 0) {
        counts.erase(key);
    }
}

void add_slice(std::map<std::uint64_t, int>& steps, const Usage::Slice& slice, int sign) {
    add_count(steps, slice.begin, sign);
    add_count(steps, slice.end, -sign);
}

std::vector<model::Omitted::Extent> extents_of(const std::map<std::uint64_t, int>& steps) {
    std::vector<model::Omitted::Extent> extents;
    int depth = 0;
    for (const auto& [offset, change] : steps) {
        if (depth == 0) {
            extents.push_back({.begin = offset});
        }
        depth += change;
        extents.back().end = offset;
    }
    return extents;
}

}  // namespace

void Usage::add(const model::Topology& topology, const v1::Volume& volume) {
    for (const model::NodePort& port : model::ports_of(topology, volume)) {
        ports.push_back(port);
    }
    if (volume.has_migration()) {
        key_ids.push_back(volume.migration().secret().key_id());
    }
    if (!model::is_base(volume)) {
        return;
    }
    for (std::uint32_t i = 0; !volume.deleting() && model::has_controller(volume, i); ++i) {
        controllers.push_back({topology.node_of(volume, i), i == volume.owner()});
    }
    for (const v1::Leg& leg : volume.legs()) {
        if (leg.has_key()) {
            key_ids.push_back(leg.key().key_id());
        }
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
            for (const model::DiskSlice& slice : model::slices_of(member)) {
                if (topology.disk(slice.disk_uuid) != nullptr &&
                    slice.offset < slice.offset + slice.size) {
                    slices.push_back({slice.disk_uuid, slice.offset, slice.offset + slice.size});
                }
            }
        }
    }
}

void TotalUsage::change(const Usage& usage, int sign) {
    for (const Usage::Slice& slice : usage.slices) {
        Steps& steps = disks_[slice.disk_uuid];
        add_slice(steps, slice, sign);
        if (steps.empty()) {
            disks_.erase(slice.disk_uuid);
        }
    }
    for (const Usage::Controller& controller : usage.controllers) {
        nodes_[controller.node].controllers += sign;
        nodes_[controller.node].owners += controller.is_owner ? sign : 0;
    }
    for (const auto& [name, offset] : usage.ports) {
        Node& node = nodes_[name];
        if (sign > 0) {
            node.ports.insert(offset);
        } else {
            node.ports.erase(node.ports.find(offset));
        }
        node.shared_ports = nullptr;
    }
    for (const std::string& id : usage.key_ids) {
        add_count(key_ids_, id, sign);
    }
}

model::Omitted TotalUsage::without(const std::vector<const Usage*>& selected) const {
    model::Omitted omitted;
    for (const auto& [name, node] : nodes_) {
        if (!node.shared_ports) {
            node.shared_ports = std::make_shared<const std::vector<std::uint32_t>>(
                node.ports.begin(), node.ports.end());
        }
        if (node.controllers != 0 || !node.ports.empty()) {
            omitted.nodes[name] = {node.owners, node.controllers, node.shared_ports};
        }
    }
    for (const auto& [id, count] : key_ids_) {
        omitted.key_ids.insert(id);
    }
    std::map<std::string_view, Steps> reduced;
    for (const Usage* usage : selected) {
        for (const Usage::Slice& slice : usage->slices) {
            add_slice(
                reduced.try_emplace(slice.disk_uuid, disks_.at(slice.disk_uuid)).first->second,
                slice, -1);
        }
        for (const Usage::Controller& controller : usage->controllers) {
            omitted.nodes[controller.node].controllers--;
            omitted.nodes[controller.node].owners -= controller.is_owner ? 1 : 0;
        }
    }
    for (const auto& [uuid, steps] : disks_) {
        const auto own = reduced.find(uuid);
        omitted.extents[uuid] = extents_of(own == reduced.end() ? steps : own->second);
    }
    return omitted;
}

}  // namespace dnvme::store
