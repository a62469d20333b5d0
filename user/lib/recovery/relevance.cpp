// SPDX-License-Identifier: Apache-2.0
#include "recovery/relevance.h"

#include "model/moves.h"
#include "model/slices.h"
#include "store/codec.h"

namespace dnvme::recovery {

namespace {

/// The records of a listing, by their positions in it, and the links between them.
struct LinkGraph {
    std::vector<std::set<std::string>> links;                  ///< of each record
    std::map<std::string, std::vector<std::size_t>> records;   ///< by link
    std::map<std::string, std::vector<std::string>> leg_sets;  ///< by disk

    [[nodiscard]] std::set<std::size_t> connected_to(std::vector<std::string> pending) const {
        std::set<std::size_t> found;
        std::set<std::string> visited;
        while (!pending.empty()) {
            const auto [link, is_new] = visited.insert(std::move(pending.back()));
            pending.pop_back();
            if (!is_new) {
                continue;
            }
            for (const std::size_t record : records.at(*link)) {
                found.insert(record);
                pending.insert(pending.end(), links[record].begin(), links[record].end());
            }
        }
        return found;
    }
};

Result<LinkGraph> link_graph(const std::vector<store::Entry>& entries) {
    LinkGraph graph;
    graph.links.resize(entries.size());
    for (std::size_t i = 0; i < entries.size(); i++) {
        if (is_common(entries[i].key)) {
            continue;
        }
        const auto record = store::decode(entries[i]);
        if (!record) {
            return pass(record.error());
        }
        graph.links[i] = links_of(*record);
        for (const std::string& link : graph.links[i]) {
            graph.records[link].push_back(i);
        }
        for (const std::string& disk : disks_of(record->leg_set())) {
            graph.leg_sets[disk].push_back(record->leg_set().uuid());
        }
    }
    return graph;
}

}  // namespace

bool is_common(const std::string& key) {
    return !key.starts_with(store::kLegSetPrefix) && !key.starts_with(store::kVolumePrefix) &&
           !key.starts_with(store::kSnapshotPrefix);
}

std::set<std::string> links_of(const v1::Record& record) {
    std::set<std::string> links{record.leg_set().uuid(), record.volume().replica().volume_uuid()};
    for (const v1::VolumeRecord::Device& device : record.volume().devices()) {
        links.insert({device.leg_set(), device.flatten().attempt().destination()});
    }
    for (const v1::Snapshot::Part& part : record.snapshot().parts()) {
        links.insert(part.leg_set());
    }
    links.erase("");
    return links;
}

std::set<std::string> disks_of(const v1::LegSet& leg_set) {
    std::set<std::string> disks;
    if (leg_set.redundancy() == v1::REDUNDANCY_MULTI_ACTIVE) {
        return disks;
    }
    for (const v1::Leg& leg : leg_set.legs()) {
        for (const v1::LogicalDisk& member : model::LogicalDisks(leg)) {
            const std::vector<std::string> own = model::disks_of(member);
            disks.insert(own.begin(), own.end());
        }
    }
    disks.erase(model::kUnallocated);
    return disks;
}

Result<std::map<std::string, store::Snapshot>> records_by_disk(const store::Snapshot& records,
                                                               const std::set<std::string>& disks) {
    auto graph = link_graph(records.entries);
    if (!graph) {
        return pass(graph.error());
    }
    std::map<std::string, store::Snapshot> by_disk;
    for (const std::string& disk : disks) {
        const std::set<std::size_t> own = graph->connected_to(graph->leg_sets[disk]);
        store::Snapshot& selected = by_disk[disk];
        selected.revision = records.revision;
        for (std::size_t i = 0; i < records.entries.size(); i++) {
            if (own.contains(i) || is_common(records.entries[i].key)) {
                selected.entries.push_back(records.entries[i]);
            }
        }
    }
    return by_disk;
}

}  // namespace dnvme::recovery
