// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/output/io_rates.h"

#include <sstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dnvme::ctl {
namespace {

/// Adds a volume with 4 KiB writes to the last node.
v1::VolumeIo& add_writes(v1::IoStats& stats, const std::string& name, std::uint64_t requests,
                         std::uint64_t time_ms) {
    v1::VolumeIo& volume = *stats.mutable_nodes()->rbegin()->add_volumes();
    volume.set_name(name);
    v1::IoCounters& writes = *volume.add_controllers()->mutable_write();
    writes.set_requests(requests);
    writes.set_bytes(requests * 4096);
    writes.set_time_ms(time_ms);
    return volume;
}

v1::NodeIo& add_node_io(v1::IoStats& stats, const std::string& name, std::int64_t monotonic_ms) {
    v1::NodeIo& node = *stats.add_nodes();
    node.set_node(name);
    node.set_monotonic_ms(monotonic_ms);
    return node;
}

TEST(IoRates, SumsNodesAndSortsByHeldIoAndLoad) {
    v1::IoStats before;
    add_node_io(before, "n1", 1000);
    add_writes(before, "shared", 100, 100);
    add_writes(before, "recreated", 5000, 5000);
    add_writes(before, "wrapped", 0, UINT32_MAX - 9);
    add_node_io(before, "n2", 70000);
    add_writes(before, "shared", 0, 0);
    v1::IoStats after;
    add_node_io(after, "n1", 3000);
    add_writes(after, "shared", 300, 300);
    add_writes(after, "recreated", 20, 10);
    add_writes(after, "wrapped", 10, 20);
    add_writes(after, "new", 9000, 9000).set_held(2);
    add_node_io(after, "n2", 71000);
    add_writes(after, "shared", 100, 300);
    add_node_io(after, "n3", 0).set_problem("the node is offline");

    std::istringstream in;
    std::ostringstream out;
    print_io_rates({}, {.in = in, .out = out, .err = out}, io_rates(before, after), 3);
    EXPECT_EQ(out.str(),
              "VOLUME     R-IOPS  READ/S  R-MS  W-IOPS  WRITE/S  W-MS  IN-FLIGHT  HELD  NODES\n"
              "new        0       0 B     -     0       0 B      -     0          2     n1\n"
              "shared     0       0 B     -     200     800 KiB  2.00  0          0     n1,n2\n"
              "recreated  0       0 B     -     10      40 KiB   0.50  0          0     n1\n"
              "and 1 more\n"
              "dnvmectl: warning: the I/O of node n3 is missing: the node is offline\n");
    EXPECT_DOUBLE_EQ(io_rates(before, after).volumes.back().write.latency_ms(), 3);
}

}  // namespace
}  // namespace dnvme::ctl
