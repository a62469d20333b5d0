// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agent/agent.h"
#include "model/topology.h"

namespace dnvme::daemon {

/// An observation with the indexes that views need. Building it takes time in proportion to the
/// number of volumes, so build it once for a list of views. For a single view, an Observation
/// converts implicitly. The observation must outlive this object and must not change.
class IndexedObservation {
  public:
    using Volumes = std::vector<const v1::Volume*>;

    IndexedObservation(const Observation& seen);  // NOLINT(google-explicit-constructor)

    [[nodiscard]] const Observation& seen() const { return seen_; }
    [[nodiscard]] const model::Topology& topology() const { return topology_; }
    /// The volumes with a controller or a member on @p node, by name.
    [[nodiscard]] const Volumes& volumes_of(const std::string& node) const;
    /// The volumes on the leg set with this uuid, by name.
    [[nodiscard]] const Volumes& volumes_on(const std::string& leg_set) const;
    /// As model::legs_of().
    [[nodiscard]] Volumes legs_of(const v1::Volume& volume) const;
    [[nodiscard]] std::uint32_t snapshot_count(const v1::Volume& volume) const;

  private:
    const Observation& seen_;
    const model::Topology topology_;
    std::map<std::string, Volumes> by_node_;
    std::map<std::string, Volumes> by_leg_set_;
    std::map<std::string, std::uint32_t> snapshot_counts_;  ///< by volume uuid
};

}  // namespace dnvme::daemon
