// SPDX-License-Identifier: Apache-2.0
#include "status/indexed_observation.h"

#include "model/leg_sets.h"
#include "model/multi_active.h"
#include "model/redundancy.h"

namespace dnvme::daemon {
namespace {

using VolumeIndex = std::map<std::string, IndexedObservation::Volumes>;

const IndexedObservation::Volumes& volumes_at(const VolumeIndex& index, const std::string& key) {
    static const IndexedObservation::Volumes none;
    const auto found = index.find(key);
    return found == index.end() ? none : found->second;
}

}  // namespace

IndexedObservation::IndexedObservation(const Observation& seen)
    : seen_(seen), topology_(seen.cluster) {
    for (const auto& [name, volume] : seen.cluster.volumes) {
        for (const std::string& node : topology_.nodes_of(volume)) {
            by_node_[node].push_back(&volume);
        }
        by_leg_set_[model::leg_set_of(volume)].push_back(&volume);
    }
    for (const auto& [name, snapshot] : seen.cluster.snapshots) {
        ++snapshot_counts_[snapshot.volume_uuid()];
    }
}

const IndexedObservation::Volumes& IndexedObservation::volumes_of(const std::string& node) const {
    return volumes_at(by_node_, node);
}

const IndexedObservation::Volumes& IndexedObservation::volumes_on(
    const std::string& leg_set) const {
    return volumes_at(by_leg_set_, leg_set);
}

IndexedObservation::Volumes IndexedObservation::legs_of(const v1::Volume& volume) const {
    return model::is_multi_active(volume) ? topology_.legs_of_whole(volume) : Volumes();
}

std::uint32_t IndexedObservation::snapshot_count(const v1::Volume& volume) const {
    const auto found = snapshot_counts_.find(volume.uuid());
    return found == snapshot_counts_.end() ? 0 : found->second;
}

}  // namespace dnvme::daemon
