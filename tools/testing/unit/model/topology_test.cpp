// SPDX-License-Identifier: Apache-2.0
#include "model/topology.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/controller_nodes.h"
#include "model/names.h"

namespace dnvme::model {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

/// Disks d1 on node n1, d2 on n2 and d3 on n3. The uuid of each disk is its name.
Cluster three_nodes() {
    Cluster cluster;
    for (const char* number : {"1", "2", "3"}) {
        v1::Disk& disk = cluster.disks[std::string("d") + number];
        disk.set_uuid(std::string("d") + number);
        disk.set_node(std::string("n") + number);
    }
    return cluster;
}

void add_leg(v1::Volume& volume, const std::vector<std::string>& disks) {
    v1::Leg& leg = *volume.add_legs();
    for (const std::string& disk : disks) {
        v1::LogicalDisk& member = *leg.add_members();
        member.set_uuid(volume.name() + std::to_string(volume.legs_size()) + disk);
        member.set_disk_uuid(disk);
    }
}

v1::Volume volume_on(const std::vector<std::string>& disks) {
    v1::Volume volume;
    volume.set_name("v");
    add_leg(volume, disks);
    return volume;
}

void settle_where_most_are(const Cluster& cluster, v1::Volume& volume) {
    settle(cluster, volume, first_node(cluster, volume));
}

void add_standby_on(v1::Volume& volume, const std::string& node) {
    v1::Controller& standby = *volume.add_standbys();
    standby.set_uuid("s" + node);
    standby.set_node(node);
}

TEST(Topology, UsesNodeOfFirstMemberIfRecordNamesNone) {
    const Cluster cluster = three_nodes();
    const Topology topology(cluster);
    v1::Volume volume = volume_on({"d2", "d1"});
    EXPECT_EQ(topology.node_of(volume), "n2");
    EXPECT_THAT(topology.remote_members(volume), ElementsAre("v1d1"));
    volume.set_node("n3");
    EXPECT_EQ(topology.node_of(volume), "n3");
    EXPECT_THAT(topology.remote_members(volume), ElementsAre("v1d1", "v1d2"));
    EXPECT_EQ(topology.node_of(volume_on({"gone"})), "");
    EXPECT_EQ(topology.node_of(v1::Volume()), "");
}

TEST(Settle, ChoosesTheNodeWithMostMembersAndBreaksTiesByName) {
    v1::Volume volume = volume_on({"d3", "d2"});
    settle_where_most_are(three_nodes(), volume);
    EXPECT_EQ(volume.node(), "n2");
    add_leg(volume, {"d1", "d3"});
    settle_where_most_are(three_nodes(), volume);
    EXPECT_EQ(volume.node(), "n3");
    settle(three_nodes(), volume, "n1");
    EXPECT_EQ(volume.node(), "n1");
}

TEST(Settle, RecordsNoNodeOrPortForASingleNodeVolume) {
    v1::Volume volume = volume_on({"d2", "d2"});
    settle(three_nodes(), volume, "n2");
    EXPECT_THAT(volume.node(), IsEmpty());
    EXPECT_FALSE(volume.legs(0).members(0).has_port_offset());
}

TEST(Settle, GivesEveryMemberOnAnotherNodeAPort) {
    Cluster cluster = three_nodes();
    v1::Volume volume = volume_on({"d1", "d2"});
    add_leg(volume, {"d1", "d3"});
    settle_where_most_are(cluster, volume);
    EXPECT_FALSE(volume.legs(0).members(0).has_port_offset());
    EXPECT_TRUE(volume.legs(0).members(1).has_port_offset());
    EXPECT_FALSE(volume.legs(1).members(0).has_port_offset());
    EXPECT_TRUE(volume.legs(1).members(1).has_port_offset());
}

TEST(Settle, GivesAPortToEveryMemberThatIsRemoteForAnyController) {
    v1::Volume volume = volume_on({"d1", "d2"});
    add_standby_on(volume, "n2");
    settle(three_nodes(), volume, "n1");
    EXPECT_EQ(volume.node(), "n1");
    EXPECT_TRUE(volume.legs(0).members(0).has_port_offset());
    EXPECT_TRUE(volume.legs(0).members(1).has_port_offset());
    const Cluster cluster = three_nodes();
    const Topology topology(cluster);
    EXPECT_THAT(topology.remote_members(volume), ElementsAre("v1d2"));
    volume.set_owner(1);
    EXPECT_EQ(topology.node_of(volume), "n2");
    EXPECT_EQ(topology.node_of(volume, 0), "n1");
    EXPECT_THAT(topology.remote_members(volume), ElementsAre("v1d1"));
    EXPECT_TRUE(topology.has_controller_on(volume, "n1"));
    EXPECT_FALSE(topology.has_controller_on(volume, "n3"));
}

TEST(StandbyNodes, PreferNodesWithMembersThenOtherSitesAndRacks) {
    Cluster cluster = three_nodes();
    for (const char* name : {"n1", "n2", "n3"})
        cluster.nodes[name].set_name(name);
    const v1::Volume volume = volume_on({"d1", "d3"});
    EXPECT_THAT(standby_nodes(cluster, volume, "n1", 1).value(), ElementsAre("n3"));
    EXPECT_THAT(standby_nodes(cluster, volume, "n1", 2).value(), ElementsAre("n3", "n2"));
    (*cluster.nodes["n2"].mutable_labels())["site"] = "b";
    EXPECT_THAT(standby_nodes(cluster, volume_on({"d1"}), "n1", 1).value(), ElementsAre("n2"));
    (*cluster.nodes["n1"].mutable_labels())["site"] = "b";
    EXPECT_THAT(standby_nodes(cluster, volume_on({"d1"}), "n1", 1).value(), ElementsAre("n3"));
    (*cluster.nodes["n2"].mutable_labels())["rack"] = "1";
    (*cluster.nodes["n3"].mutable_labels())["site"] = "b";
    EXPECT_THAT(standby_nodes(cluster, volume_on({"d1"}), "n1", 1).value(), ElementsAre("n2"));
    (*cluster.nodes["n1"].mutable_labels())["rack"] = "1";
    EXPECT_THAT(standby_nodes(cluster, volume_on({"d1"}), "n1", 1).value(), ElementsAre("n3"));
    const auto too_few = standby_nodes(cluster, volume, "n1", 3);
    ASSERT_FALSE(too_few);
    EXPECT_EQ(too_few.error().message(),
              "3 standbys need 4 nodes, and the cluster has 3: each controller needs its own node");
    cluster.nodes.erase("n2");
    cluster.nodes.erase("n3");
    EXPECT_THAT(standby_nodes(cluster, volume, "n1", 3).value(), IsEmpty());
}

TEST(StandbyNodes, SpreadOverSitesWithoutAController) {
    Cluster cluster = three_nodes();
    for (const auto& [node, site] :
         {std::pair("n1", "a"), std::pair("n2", "b"), std::pair("n3", "b"), std::pair("n4", "c")})
        (*cluster.nodes[node].mutable_labels())["site"] = site;
    EXPECT_THAT(standby_nodes(cluster, volume_on({"d1"}), "n1", 2).value(),
                ElementsAre("n2", "n4"));
}

/// Adds a mirror over n1 and n2 with this anti-affinity key; returns the node that owns it.
std::string add_mirror(Cluster& cluster, const std::string& key) {
    v1::Volume volume = volume_on({"d1", "d2"});
    volume.set_name("v" + std::to_string(cluster.volumes.size()));
    volume.mutable_placement()->set_anti_affinity(key);
    volume.set_node(first_node(cluster, volume));
    cluster.volumes[volume.name()] = volume;
    return volume.node();
}

TEST(FirstNode, AlternatesBetweenNodesWithEqualMemberCounts) {
    Cluster cluster = three_nodes();
    for (const char* node : {"n1", "n2", "n1", "n2"})
        EXPECT_EQ(add_mirror(cluster, ""), node);
}

TEST(FirstNode, AvoidsOwnersOfVolumesWithTheSameKey) {
    Cluster cluster = three_nodes();
    EXPECT_EQ(add_mirror(cluster, "db"), "n1");
    EXPECT_EQ(add_mirror(cluster, "web"), "n2");
    EXPECT_EQ(add_mirror(cluster, "db"), "n2") << "anti-affinity overrides the alternation";
}

TEST(StandbyNodes, PreferNodesWithFewerControllers) {
    Cluster cluster = three_nodes();
    for (const char* name : {"n1", "n2", "n3"})
        cluster.nodes[name].set_name(name);
    v1::Volume& other = cluster.volumes["other"] = volume_on({"d1"});
    other.add_standbys()->set_node("n2");
    EXPECT_THAT(standby_nodes(cluster, volume_on({"d1"}), "n1", 1).value(), ElementsAre("n3"));
}

TEST(FirstNode, ParityVolumePrefersAStorageNodeWithoutMembers) {
    Cluster cluster = three_nodes();
    for (const char* name : {"host", "n1", "n2", "n3"})
        cluster.nodes[name].set_name(name);
    v1::Volume volume = volume_on({"d1", "d1", "d2"});
    EXPECT_EQ(first_node(cluster, volume), "n1");
    volume.set_redundancy(v1::REDUNDANCY_RAID5);
    EXPECT_EQ(first_node(cluster, volume), "n3");
    EXPECT_THAT(standby_nodes(cluster, volume, "n2", 2).value(), ElementsAre("n3", "n1"));
    cluster.nodes["n3"].mutable_evacuation();
    EXPECT_EQ(first_node(cluster, volume), "n1");
}

TEST(FirstNode, IsInThePreferredSite) {
    Cluster cluster = three_nodes();
    v1::Volume volume = volume_on({"d1", "d3"});
    volume.mutable_placement()->set_preferred_site("a");
    EXPECT_EQ(first_node(cluster, volume), "") << "no node has that label";
    for (const char* name : {"n2", "n3"})
        (*cluster.nodes[name].mutable_labels())["site"] = "a";
    EXPECT_EQ(first_node(cluster, volume), "n3");
    cluster.nodes["n3"].mutable_evacuation();
    EXPECT_EQ(first_node(cluster, volume), "n2") << "the site counts even though n2 has no member";
}

TEST(Topology, NodesOfAVolumeAreThoseOfItsDisksAndItsControllers) {
    const Cluster cluster = three_nodes();
    const Topology topology(cluster);
    v1::Volume volume = volume_on({"d2", "d1"});
    EXPECT_THAT(topology.nodes_of(volume), ElementsAre("n1", "n2"));
    EXPECT_FALSE(topology.takes_part(volume, "n3"));
    volume.set_node("n3");
    EXPECT_THAT(topology.nodes_of(volume), ElementsAre("n1", "n2", "n3"));
    EXPECT_TRUE(topology.takes_part(volume, "n3"));
}

// Some node must report that the disk is unknown, and must be able to delete the record.
TEST(Topology, VolumeOnUnknownDisksIsHandledByEveryNode) {
    const Cluster cluster = three_nodes();
    const Topology topology(cluster);
    EXPECT_THAT(topology.nodes_of(volume_on({"d9"})), IsEmpty());
    EXPECT_TRUE(topology.takes_part(volume_on({"d9"}), "n1"));
    EXPECT_TRUE(topology.is_served_by(volume_on({"d9"}), "n1"));
    EXPECT_FALSE(topology.is_served_by(volume_on({"d1"}), "n2"));
    EXPECT_THAT(topology.nodes_of(volume_on({"d9", "d1"})), ElementsAre("n1"));
}

TEST(Topology, LegStackedOnItselfHasNoNode) {
    Cluster cluster = three_nodes();
    v1::Volume& odd = cluster.volumes["v"] = volume_on({"u"});
    odd.set_uuid("u");
    odd.mutable_leg_of()->set_volume_uuid("u");
    EXPECT_EQ(Topology(cluster).node_of(odd), "");
}

}  // namespace
}  // namespace dnvme::model
