// SPDX-License-Identifier: Apache-2.0
#include "rebalance/drain.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/mirror.h"
#include "leader/coordinator.h"
#include "model/controllers.h"
#include "model/moves.h"
#include "model/topology.h"
#include "rebalance/rebuilds.h"
#include "status/jobs.h"

namespace dnvme::daemon {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

/// A fourth node has space for the members that leave the other nodes.
struct DrainTest : Mirror {
    DrainTest() {
        v1::Disk disk = cluster.disks.at("d-n3");
        disk.set_uuid("uuid-n4");
        disk.set_name("d-n4");
        disk.set_node("n4");
        cluster.disks["d-n4"] = disk;
        cluster.nodes["n4"].set_name("n4");
        statuses.online["n4"] = statuses.online.at("n3");
        statuses.online["n4"].mutable_disks(0)->set_uuid("uuid-n4");
    }
    void drain(const std::string& node) {
        cluster.nodes.at(node).mutable_evacuation()->set_kind(v1::Evacuation::DRAIN);
    }
    [[nodiscard]] std::vector<Step> found() const { return next_steps(cluster, statuses); }
    /// Applies the only pending step, and returns its description.
    std::string go_on() {
        const auto steps = found();
        if (steps.size() != 1 || steps[0].words.size() != 1) {
            return "no single step";
        }
        volume() = steps[0].volume;
        volume().clear_owner_change();
        return steps[0].words[0];
    }
    [[nodiscard]] std::string refusal(const std::string& node) const {
        const auto steps = all_steps(cluster, statuses, node);
        return steps ? "" : steps.error().message();
    }
    /// Leaves the volume with a single member, on n1.
    void give_up_redundancy() {
        volume().mutable_legs(0)->mutable_members()->DeleteSubrange(1, 1);
        volume().set_redundancy(v1::REDUNDANCY_NONE);
    }
    bool has_part(const std::string& node) {
        return model::Topology(cluster).nodes_of(volume()).contains(node);
    }
};

TEST_F(DrainTest, KeepsAMemberWhileAScrubHasFindings) {
    drain("n2");
    EXPECT_EQ(refusal("n2"), "");
    volume().mutable_scrub()->add_findings();
    EXPECT_THAT(refusal("n2"), HasSubstr("may be the only good copy"));
}

TEST_F(DrainTest, MovedControllerIsNoLongerASavedPortal) {
    volume().add_hosts("nova");
    (*volume().mutable_labels())["dnvme/saved-portals.nova"] = "01";
    (*volume().mutable_labels())["dnvme/saved-portals.detached"] = "1";
    drain("n2");
    EXPECT_THAT(go_on(), HasSubstr("controller 1 of volume v moves"));
    EXPECT_EQ(volume().labels().at("dnvme/saved-portals.nova"), "0");
    EXPECT_EQ(refusal("n2"), "");
}

TEST_F(DrainTest, LastSavedPortalMovesOnlyIfItsNodeIsOffline) {
    volume().add_hosts("nova");
    (*volume().mutable_labels())["dnvme/saved-portals.nova"] = "14";
    drain("n2");
    EXPECT_THAT(refusal("n2"), HasSubstr("last portal that host 'nova' has saved"));
    EXPECT_THAT(found(), IsEmpty());
    statuses.online.erase("n2");
    EXPECT_THAT(go_on(), HasSubstr("controller 1 of volume v moves"));
}

TEST_F(DrainTest, OwnerThenStandbyThenMemberLeave) {
    drain("n1");
    const auto all = all_steps(cluster, statuses, "n1");
    ASSERT_TRUE(all) << all.error().message();
    EXPECT_THAT(*all, ElementsAre("volume v moves to node n2",
                                  HasSubstr("controller 0 of volume v moves to node n4"),
                                  HasSubstr("member 0.0 of volume v moves to disk d-n")));
    EXPECT_EQ(go_on(), all->at(0));
    EXPECT_EQ(go_on(), all->at(1));
    const std::string old = member(0).uuid();
    EXPECT_EQ(go_on(), all->at(2));
    EXPECT_EQ(member(0).uuid(), old);
    EXPECT_EQ(member(0).sync(), v1::LogicalDisk::IN_SYNC) << "the leg keeps its redundancy";
    EXPECT_TRUE(member(0).successor().has_port_offset()) << "the owner is on another node";
    EXPECT_THAT(found(), IsEmpty());
    model::end_move(member(0));
    EXPECT_FALSE(has_part("n1"));
    EXPECT_THAT(found(), IsEmpty());
}

TEST_F(DrainTest, JobReportsProgress) {
    begin_evacuation(cluster, cluster.nodes.at("n1"), v1::Evacuation::DRAIN);
    std::vector<std::uint32_t> percents;
    while (has_part("n1")) {
        Observation seen;
        seen.cluster = cluster;
        seen.statuses = statuses;
        const v1::Job job = list_jobs(seen).jobs(0);
        ASSERT_EQ(job.kind(), v1::Job::DRAIN);
        ASSERT_TRUE(job.has_percent());
        percents.push_back(job.percent());
        ASSERT_NE(go_on(), "no single step");
        if (member(0).has_successor()) {
            model::end_move(member(0));
        }
    }
    EXPECT_THAT(percents, ElementsAre(0, 33, 66)) << "owner, standby, member";
}

TEST_F(DrainTest, InMaintenanceOnlyTheOwnerLeaves) {
    cluster.nodes.at("n1").mutable_evacuation()->set_kind(v1::Evacuation::MAINTENANCE);
    EXPECT_EQ(go_on(), "volume v moves to node n2");
    EXPECT_THAT(found(), IsEmpty());
    EXPECT_TRUE(has_part("n1"));
}

TEST_F(DrainTest, OwnerWaitsUntilItsHostsReachAStandby) {
    connect("n1", 2);
    connect("n2", 1);
    connect("n3", 0);
    drain("n1");
    EXPECT_EQ(refusal("n1"), "");
    EXPECT_THAT(found(), IsEmpty());
    EXPECT_THAT(
        obstacles(cluster, statuses, "n1"),
        ElementsAre(HasSubstr("waits for its hosts to connect to node n2 (1 of 2 connected)")));
    connect("n3", 2);
    EXPECT_EQ(go_on(), "volume v moves to node n3");
}

TEST_F(DrainTest, CopiesDoNotShareANodeBecauseOthersAreUnavailable) {
    volume().clear_standbys();
    volume().set_node("n2");
    cluster.disks.at("d-n4").set_node("n2");
    *statuses.online.at("n2").add_disks() = statuses.online.at("n4").disks(0);
    drain("n1");
    cluster.nodes.at("n3").mutable_evacuation()->set_kind(v1::Evacuation::MAINTENANCE);
    EXPECT_THAT(found(), IsEmpty());
    cluster.nodes.at("n3").clear_evacuation();
    statuses.online.erase("n3");
    EXPECT_THAT(found(), IsEmpty());
    EXPECT_THAT(obstacles(cluster, statuses, "n1"),
                ElementsAre(HasSubstr("would share node n2 with another member, so it waits until "
                                      "disk d-n3 on node n3")));
    cluster.disks.at("d-n3").set_size_bytes(1 << 20);  // now too small for the member
    EXPECT_THAT(go_on(), HasSubstr("moves to disk d-n4 of node n2"));
}

/// n1 and n4 are in site a, n2 and n3 in site b. n2 has the only other controller and is the owner.
struct DrainOfASiteTest : DrainTest {
    DrainOfASiteTest() {
        for (auto& [name, node] : cluster.nodes) {
            (*node.mutable_labels())["site"] = name == "n1" || name == "n4" ? "a" : "b";
        }
        volume().mutable_standbys()->RemoveLast();
        volume().set_owner(1);
        drain("n1");
    }
};

TEST_F(DrainOfASiteTest, ControllerStaysInItsSite) {
    EXPECT_THAT(go_on(), HasSubstr("controller 0 of volume v moves to node n4"));
}

TEST_F(DrainOfASiteTest, PreferredSiteOutweighsMemberLocation) {
    member(1).set_disk_uuid("uuid-n3");
    volume().mutable_placement()->set_preferred_site("a");
    EXPECT_THAT(go_on(), HasSubstr("controller 0 of volume v moves to node n4"));
}

TEST_F(DrainTest, ControllerOfUpperVolumeObeysRulesOfItsLegs) {
    v1::Volume& below = cluster.volumes["v/0"];
    below.set_name("v/0");
    below.set_uuid("uuid-below");
    below.set_node("n2");
    below.mutable_leg_of()->set_volume_uuid(volume().uuid());
    below.mutable_placement()->add_rules("node!=n3");
    volume().set_redundancy(v1::REDUNDANCY_MULTI_ACTIVE);
    volume().mutable_legs(0)->mutable_members()->RemoveLast();
    member(0).set_disk_uuid(below.uuid());
    volume().mutable_standbys()->RemoveLast();
    volume().set_owner(1);
    drain("n1");
    EXPECT_THAT(go_on(), HasSubstr("controller 0 of volume v moves to node n4"));
}

TEST_F(DrainTest, MemberWaitsForTheRebuildOfAnother) {
    volume().set_owner(2);
    drain("n1");
    EXPECT_THAT(go_on(), HasSubstr("controller 0"));
    EXPECT_THAT(go_on(), HasSubstr("member 0.0"));
    model::end_move_unfinished(member(0));
    drain("n2");
    cluster.nodes.at("n1").clear_evacuation();
    EXPECT_THAT(go_on(), HasSubstr("controller 1"));
    EXPECT_THAT(found(), IsEmpty()) << "the other member is not in sync yet";
    EXPECT_THAT(obstacles(cluster, statuses, "n2"), ElementsAre(HasSubstr("not all in sync")));
    member(0).set_sync(v1::LogicalDisk::IN_SYNC);
    EXPECT_THAT(go_on(), HasSubstr("member 0.1"));
}

TEST_F(DrainTest, RebuildsOnLostNodeDoNotBlockOtherMoves) {
    volume().set_owner(2);
    v1::Volume& other = cluster.volumes["w"];
    other.set_name("w");
    other.set_node("n3");
    cluster.disks.at("d-n4").set_size_bytes(16 << 20);
    for (int count = 0; count < kMostRebuilds; ++count) {
        v1::LogicalDisk& due = *other.add_legs()->add_members();
        due.set_disk_uuid("uuid-n4");
        due.set_offset_bytes((count + 1ULL) << 20U);
        due.set_size_bytes(1 << 20);
        due.set_sync(v1::LogicalDisk::STALE);
    }
    drain("n1");
    EXPECT_THAT(go_on(), HasSubstr("controller 0"));
    EXPECT_THAT(found(), IsEmpty());
    lose("n4", {});
    EXPECT_THAT(obstacles(cluster, statuses, "n1"), IsEmpty());
    EXPECT_THAT(go_on(), HasSubstr("member 0.0"));
}

TEST_F(DrainTest, NodeWithoutFreePortsBlocksOnlyItsOwnSteps) {
    v1::Volume other = volume();
    other.set_name("w");
    other.set_uuid("uuid-w");
    other.clear_standbys();
    other.set_port_offset(9);
    cluster.volumes["w"] = other;
    v1::Volume moved = volume();
    moved.mutable_standbys(0)->set_node("n4");
    const std::vector<Step> steps{{.volume = moved, .words = {}}, {.volume = other, .words = {}}};
    EXPECT_THAT(make_batch(cluster, steps).steps, SizeIs(2));

    cluster.nodes.at("n4").set_port_count(1);
    cluster.busy_port_offsets["n4"] = {0};
    const Batch batch = make_batch(cluster, steps);
    ASSERT_THAT(batch.steps, SizeIs(1));
    EXPECT_EQ(batch.steps[0].volume.name(), "w");
}

/// Several volumes compete for the free space of one disk.
TEST_F(DrainTest, MovedMembersDoNotOverlap) {
    volume().clear_standbys();
    volume().set_node("n2");
    cluster.disks.erase("d-n4");
    v1::Volume other = volume();
    other.set_name("w");
    other.mutable_legs(0)->mutable_members(0)->set_offset_bytes(2 << 20);
    other.mutable_legs(0)->mutable_members(1)->set_offset_bytes(2 << 20);
    cluster.volumes["w"] = other;
    drain("n1");
    const auto steps = found();
    ASSERT_THAT(steps, SizeIs(2));
    const auto place = [&](int i) { return steps.at(i).volume.legs(0).members(0).successor(); };
    EXPECT_EQ(place(0).disk_uuid(), "uuid-n3");
    EXPECT_EQ(place(1).disk_uuid(), "uuid-n3");
    EXPECT_NE(place(0).offset_bytes(), place(1).offset_bytes());
}

TEST_F(DrainTest, MissingDiskIsNoTarget) {
    volume().clear_standbys();
    volume().set_node("n2");
    drain("n1");
    statuses.online.at("n3").clear_disks();
    EXPECT_THAT(go_on(), HasSubstr("moves to disk d-n4"));
}

TEST_F(DrainTest, RefusalNamesBlockedVolumeAndReason) {
    drain("n1");
    v1::Volume lonely = volume();
    lonely.set_name("lonely");
    lonely.clear_standbys();
    cluster.volumes["lonely"] = lonely;
    EXPECT_THAT(refusal("n1"),
                HasSubstr("volume 'lonely': it has no standby: add one with 'dnvmectl volume set "
                          "lonely --standbys 1'"));
    cluster.volumes.erase("lonely");
    statuses.online.erase("n4");
    EXPECT_THAT(refusal("n1"), HasSubstr("volume 'v': no node is eligible for its controller 0"));
    EXPECT_THAT(refusal("n1"), HasSubstr("'dnvmectl volume set v --standbys 1'"));
    volume().clear_standbys();
    volume().set_node("n2");
    volume().mutable_placement()->set_pinned(true);
    EXPECT_THAT(refusal("n1"), HasSubstr("its disks were chosen manually"));
    volume().clear_placement();
    cluster.disks.at("d-n3").set_size_bytes(1 << 20);
    EXPECT_THAT(refusal("n1"),
                HasSubstr("member 0.0: there is no other disk with 1 MiB of contiguous free"));
    give_up_redundancy();
    statuses.online.at("n1").clear_disks();
    EXPECT_THAT(refusal("n1"), HasSubstr("it has no redundancy, and disk d-n1 is missing"));
}

TEST_F(DrainTest, OnlyCopyMovesBeforeOwner) {
    give_up_redundancy();
    drain("n1");
    const auto all = all_steps(cluster, statuses, "n1");
    ASSERT_TRUE(all) << all.error().message();
    EXPECT_THAT(*all, ElementsAre(HasSubstr("member 0.0 of volume v moves to disk d-n"),
                                  "volume v moves to node n2", HasSubstr("controller 0")));
    const std::string old = member(0).uuid();
    EXPECT_EQ(go_on(), all->at(0));
    EXPECT_EQ(member(0).uuid(), old);
    ASSERT_TRUE(member(0).has_successor());
    EXPECT_EQ(member(0).successor().sync(), v1::LogicalDisk::STALE);
    EXPECT_THAT(found(), IsEmpty());
    EXPECT_THAT(obstacles(cluster, statuses, "n1"), ElementsAre(HasSubstr("is being copied")));
    EXPECT_EQ(refusal("n1"), "") << "a repeated request is accepted";
}

TEST_F(DrainTest, CopyIsRedirectedIfTargetNodeIsDrained) {
    give_up_redundancy();
    volume().clear_standbys();
    volume().set_node("n2");
    cluster.disks.erase("d-n2");
    drain("n1");
    EXPECT_THAT(go_on(), HasSubstr("member 0.0"));
    const std::string first = model::Topology(cluster).node_of(member(0).successor());
    drain(first);
    EXPECT_THAT(go_on(), HasSubstr("member 0.0"));
    EXPECT_FALSE(has_part(first));
    EXPECT_TRUE(has_part("n1"));
}

/// Only an owner records members as stale, so the member on a lost disk may still be in-sync.
TEST_F(DrainTest, LastAvailableCopyDoesNotMove) {
    volume().clear_standbys();
    volume().set_node("n3");
    drain("n1");
    ASSERT_THAT(found(), SizeIs(1));
    statuses.online.at("n2").clear_disks();
    EXPECT_THAT(found(), IsEmpty());
    EXPECT_THAT(refusal("n1"), HasSubstr("not all in sync and available"));
}

TEST_F(DrainTest, MemberDoesNotMoveWhileOwnerIsOffline) {
    volume().clear_standbys();
    volume().set_node("n3");
    drain("n1");
    statuses.online.erase("n3");
    EXPECT_THAT(found(), IsEmpty());
    EXPECT_THAT(refusal("n1"), HasSubstr("node n3, which would rebuild it, is offline"));
}

}  // namespace
}  // namespace dnvme::daemon
