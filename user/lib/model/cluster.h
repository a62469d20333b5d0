// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "dnvme/v1/records.pb.h"

namespace dnvme::model {

/// All records of the store at one revision, by name. A value; any thread.
struct Cluster {
    v1::Cluster self;
    std::map<std::string, v1::Node> nodes;
    std::map<std::string, v1::Disk> disks;
    std::map<std::string, v1::Volume> volumes;
    std::map<std::string, v1::Host> hosts;
    std::map<std::string, v1::Head> heads;
    /// No record: names of the nodes that say so of themselves (v1::NodeStatus::isolated).
    std::set<std::string> isolated{};
    /// No record: v1::NodeStatus::busy_port_offsets, by node name.
    std::map<std::string, std::set<std::uint32_t>> busy_port_offsets{};
};

}  // namespace dnvme::model
