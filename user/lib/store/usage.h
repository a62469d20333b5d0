// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "model/cluster.h"
#include "model/topology.h"

namespace dnvme::store {

/// The resources that the devices of one volume record take. A value type.
struct Usage {
    struct Slice {
        std::string disk_uuid;
        std::uint64_t begin = 0;
        std::uint64_t end = 0;
    };
    struct Controller {
        std::string node;
        bool is_owner = false;
    };

    /// Adds the resources of one device.
    void add(const model::Topology& topology, const v1::Volume& volume);

    std::vector<Slice> slices;
    std::vector<Controller> controllers;  ///< of leg sets, as placement counts them
    std::vector<std::pair<std::string, std::uint32_t>> ports;  ///< node and offset
    std::vector<std::string> key_ids;
};

/// The sum of the Usage of all volumes. Not thread-safe.
class TotalUsage {
  public:
    void add(const Usage& usage) { change(usage, 1); }
    /// Precondition: @p usage was added.
    void remove(const Usage& usage) { change(usage, -1); }

    /// Returns the total without @p selected. The cost depends on the number of disks and of their
    /// free extents, not on the number of volumes.
    [[nodiscard]] model::Omitted without(const std::vector<const Usage*>& selected) const;

  private:
    /// How the number of slices that cover a byte changes at each offset. Adjacent slices cancel
    /// out, so this has two entries for each run of them.
    using Steps = std::map<std::uint64_t, int>;
    struct Node {
        int owners = 0;
        int controllers = 0;
        std::multiset<std::uint32_t> ports;
        mutable std::shared_ptr<const std::vector<std::uint32_t>> shared_ports;  ///< or null
    };

    void change(const Usage& usage, int sign);

    std::map<std::string, Steps> disks_;  ///< by uuid
    std::map<std::string, Node> nodes_;
    std::map<std::string, int> key_ids_;
};

}  // namespace dnvme::store
