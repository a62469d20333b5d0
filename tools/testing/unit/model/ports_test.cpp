// SPDX-License-Identifier: Apache-2.0
#include "model/ports.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/layout.h"
#include "model/names.h"

namespace dnvme::model {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

/// Nodes n1 and n2. Each has a disk whose uuid is the name of the node.
class Ports : public testing::Test {
  protected:
    void SetUp() override {
        for (const char* name : {"n1", "n2"}) {
            cluster_.nodes[name].add_portals()->set_port(4420);
            cluster_.disks[name].set_uuid(name);
            cluster_.disks[name].set_node(name);
        }
    }

    /// Records a volume with its controller on @p node and its only member on @p disk.
    Status create(const std::string& name, const std::string& node, const std::string& disk) {
        Cluster edited = cluster_;
        v1::Volume& volume = edited.volumes[name];
        volume.set_name(name);
        volume.set_uuid("u-" + name);
        volume.set_redundancy(v1::REDUNDANCY_NONE);
        volume.add_legs()->set_pool_block_bytes(kMiB);
        v1::LogicalDisk& member = *volume.mutable_legs(0)->add_members();
        member.set_uuid("m-" + name);
        member.set_disk_uuid(disk);
        settle(edited, volume, node);
        if (const auto assigned = assign_ports(cluster_, edited); !assigned)
            return pass(assigned.error());
        cluster_ = edited;
        return {};
    }

    std::set<NodePort> ports(const std::string& name) {
        return ports_of(Topology(cluster_), cluster_.volumes.at(name));
    }

    Cluster cluster_;
};

TEST_F(Ports, EachNodeHasItsOwnRange) {
    ASSERT_TRUE(create("a", "n1", "n1"));
    ASSERT_TRUE(create("b", "n1", "n1"));
    ASSERT_TRUE(create("c", "n1", "n2"));
    ASSERT_TRUE(create("d", "n2", "n2"));
    EXPECT_THAT(ports("b"), ElementsAre(NodePort("n1", 1)));
    EXPECT_THAT(ports("c"), ElementsAre(NodePort("n1", 2), NodePort("n2", 0)));
    EXPECT_THAT(ports("d"), ElementsAre(NodePort("n2", 1)));
    EXPECT_EQ(ports_on(cluster_, "n1"), (std::set<std::uint32_t>{0, 1, 2}));
}

TEST_F(Ports, PortIsReusedOnlyAfterItsVolumeIsGone) {
    ASSERT_TRUE(create("a", "n1", "n1"));
    cluster_.volumes.at("a").set_deleting(true);
    ASSERT_TRUE(create("b", "n1", "n1"));
    EXPECT_THAT(ports("b"), ElementsAre(NodePort("n1", 1)));
    cluster_.volumes.erase("a");
    ASSERT_TRUE(create("c", "n1", "n1"));
    EXPECT_THAT(ports("c"), ElementsAre(NodePort("n1", 0)));
    EXPECT_THAT(ports("b"), ElementsAre(NodePort("n1", 1)));
}

TEST_F(Ports, PortsOfOtherSoftwareAndOfOmittedVolumesAreSkipped) {
    Omitted omitted;
    omitted.nodes["n1"].ports = std::make_shared<const std::vector<std::uint32_t>>(1, 0);
    cluster_.omitted = std::make_shared<const Omitted>(omitted);
    cluster_.busy_port_offsets["n1"] = {1};
    ASSERT_TRUE(create("a", "n1", "n1"));
    EXPECT_THAT(ports("a"), ElementsAre(NodePort("n1", 2)));
}

TEST_F(Ports, FullRangeIsAnErrorThatNamesTheNode) {
    cluster_.nodes["n2"].set_port_count(1);
    ASSERT_TRUE(create("a", "n2", "n2"));
    const Status created = create("b", "n1", "n2");
    ASSERT_FALSE(created);
    EXPECT_EQ(created.error().code(), Code::no_space);
    EXPECT_THAT(created.error().message(), HasSubstr("node set n2 --port-count"));
    EXPECT_TRUE(create("b", "n1", "n1"));
}

TEST_F(Ports, RangeEndsAtTheHighestTcpPort) {
    cluster_.nodes["n1"].add_portals()->set_port(kMaxTcpPort);
    ASSERT_TRUE(create("a", "n1", "n1"));
    EXPECT_FALSE(create("b", "n1", "n1"));
}

}  // namespace
}  // namespace dnvme::model
