// SPDX-License-Identifier: Apache-2.0
// The choice of the owner when links between nodes are broken.
#include "ha/owner_choice_fixture.h"
#include "model/failover_timers.h"
#include "plan/policy/activation.h"
#include "plan/policy/members.h"

namespace dnvme::daemon {
namespace {

/// n2 is in the preferred site. n1 owns the volume and cannot reach the member on n2.
struct SitePartitionTest : OwnerChoiceTest {
    SitePartitionTest() {
        volume().mutable_placement()->set_preferred_site("a");
        (*cluster.nodes["n2"].mutable_labels())["site"] = "a";
        v1::VolumeStatus& reported = *statuses.online["n1"].add_volumes();
        reported.set_uuid("uuid-v");
        reported.add_unreached("member-n2");
    }
};

TEST_F(SitePartitionTest, PreferredSiteTakesOverAfterTimeout) {
    model::note_own_move(volume(), std::chrono::milliseconds(time).count());
    EXPECT_FALSE(moves_within(timers::kOwnerStuck)) << "n2 may have died";
    ASSERT_TRUE(moves_within(seconds(1)));
    EXPECT_EQ(moved.owner(), 1U);
    EXPECT_TRUE(moved.owner_change().forced());
    EXPECT_EQ(moved.owner_change().reason(), "node n1 cannot reach site a, which is preferred");
    static_assert(timers::kOwnerStuck * 2 < timers::kFencingDelay);
}

TEST_F(SitePartitionTest, WinnerHasTwiceTheTimeToServe) {
    const auto default_value = std::chrono::duration_cast<seconds>(timers::kTimeToServe);
    ASSERT_TRUE(moves_within(seconds(60)));
    begin_owner_change();
    EXPECT_FALSE(moves_within(2 * default_value));
    ASSERT_TRUE(moves_within(seconds(2)));
    EXPECT_EQ(moved.owner_change().reason(), "node n2 could not serve it");
}

TEST_F(SitePartitionTest, ChoosesStandbyThatMostHostsReach) {
    (*cluster.nodes["n3"].mutable_labels())["site"] = "a";
    see("n2", {"h1"});
    see("n3", {"h1", "h2"});
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.owner(), 2U);
}

TEST_F(SitePartitionTest, SkipsStandbyThatIsEvacuating) {
    (*cluster.nodes["n3"].mutable_labels())["site"] = "a";
    cluster.nodes["n2"].mutable_evacuation();
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.owner(), 2U);
}

TEST_F(SitePartitionTest, NoFailoverIfCopyInPreferredSiteIsStale) {
    member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(SitePartitionTest, NoFailoverIfAnotherMemberInSiteIsReachable) {
    (*cluster.nodes["n3"].mutable_labels())["site"] = "a";
    v1::LogicalDisk& third = *volume().mutable_legs(0)->add_members() = member(1);
    third.set_uuid("member-n3");
    third.set_disk_uuid("uuid-n3");
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(SitePartitionTest, NoFailoverIfNoHostReachesPreferredSite) {
    volume().add_hosts("h1");
    see("n2", {});
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(SitePartitionTest, NoFailoverIfDiskInPreferredSiteIsMissing) {
    statuses.online["n2"].mutable_disks(0)->clear_path();
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// The other leg is still owned outside the preferred site.
TEST_F(SitePartitionTest, UpperVolumeFollowsLegIntoPreferredSite) {
    volume().set_redundancy(v1::REDUNDANCY_MULTI_ACTIVE);
    volume().mutable_legs(0)->mutable_members()->SwapElements(0, 1);
    v1::Leg& other = *volume().add_legs() = volume().legs(0);
    other.mutable_members()->DeleteSubrange(0, 1);
    volume().mutable_legs(0)->mutable_members()->RemoveLast();
    for (const std::string node : {"n1", "n2"}) {
        cluster.disks.erase("d-" + node);
        v1::Volume& leg = cluster.volumes["on-" + node];
        leg.set_uuid("uuid-" + node);
        leg.set_node(node);
        leg.mutable_leg_of()->set_volume_uuid(volume().uuid());
    }
    ASSERT_TRUE(moves_within(timers::kOwnerStuck + seconds(1)));
    EXPECT_EQ(moved.owner(), 1U);
}

TEST_F(SitePartitionTest, NoFailoverIfRecordIsInvalid) {
    volume().mutable_legs(0)->clear_pool_block_bytes();
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// n1 has lost all network links except the one to the store.
struct CutOffTest : OwnerChoiceTest {
    CutOffTest() {
        volume().add_hosts("h1");
        see("n1", {});
        v1::VolumeStatus& reported = *statuses.online["n1"].add_volumes();
        reported.set_uuid("uuid-v");
        reported.add_unreached("member-n2");
    }
};

TEST_F(CutOffTest, ForcesFailoverAfterTimeout) {
    EXPECT_FALSE(moves_within(timers::kOwnerCutOff)) << "all nodes may be cut off";
    ASSERT_TRUE(moves_within(seconds(1)));
    EXPECT_EQ(moved.owner(), 1U);
    EXPECT_TRUE(moved.owner_change().forced());
    EXPECT_EQ(moved.owner_change().reason(), "node n1 cannot reach any member on another node");
    static_assert(timers::kOwnerCutOff * 2 <= timers::kIsolatedFencingDelay);
}

TEST_F(CutOffTest, NoFailoverIfHostsReachOnlyTheOwner) {
    see("n1", {"h1"});
    see("n2", {});
    EXPECT_FALSE(moves_within(seconds(600)));
}

TEST_F(CutOffTest, NoFailoverIfOtherCopyIsStale) {
    member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_FALSE(moves_within(timers::kPathLost));
}

TEST_F(CutOffTest, NoFailoverIfOwnerReachesAnotherMember) {
    v1::LogicalDisk& third = *volume().mutable_legs(0)->add_members() = member(1);
    third.set_uuid("member-n3");
    third.set_disk_uuid("uuid-n3");
    EXPECT_FALSE(moves_within(timers::kPathLost));
}

TEST_F(CutOffTest, RequestedOwnerChangeIsForced) {
    model::change_owner(volume(), 1);
    ASSERT_TRUE(moves_within(timers::kOwnerCutOff + seconds(1)));
    EXPECT_EQ(moved.epoch(), volume().epoch());
    EXPECT_TRUE(moved.owner_change().forced());
}

TEST_F(CutOffTest, LegFailsOverIfHostsReachUpperVolumeOnAnotherNode) {
    put_volume_on_top();
    top().set_node("n2");
    top().clear_standbys();
    see("n2", {});
    EXPECT_FALSE(moves_within(seconds(60)));
    see("n2", {"h1"});
    statuses.online["n2"].mutable_connected(0)->set_volumes(0, "uuid-top");
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.name(), "v");
}

/// The mirror is a leg of a volume that n2 serves. Only the link between n1 and n2 is broken.
struct MissedLegTest : OwnerChoiceTest {
    MissedLegTest() {
        put_volume_on_top();
        top().set_node("n2");
        top().clear_standbys();
        member(1).set_disk_uuid("uuid-n3");
        miss_leg(0);
    }
    v1::Volume& add_frontend(const std::string& node) {
        v1::Volume& frontend = cluster.volumes["top/frontend1"] = top();
        frontend.set_uuid("uuid-frontend");
        frontend.mutable_frontend_of()->set_volume_uuid("uuid-top");
        frontend.set_node(node);
        return frontend;
    }
    void reach_leg_for(seconds while_so) {
        statuses.online["n2"].clear_volumes();
        EXPECT_FALSE(moves_within(while_so));
        miss_leg(0);
    }
};

/// A link that stalls on data transfers causes such outages: see sys/nvme_host/stalls.h.
TEST_F(MissedLegTest, ShortOutagesAddUp) {
    EXPECT_FALSE(moves_within(seconds(26)));
    reach_leg_for(seconds(35));
    EXPECT_TRUE(moves_within(seconds(26)));
}

TEST_F(MissedLegTest, OutagesFarApartDoNotAddUp) {
    EXPECT_FALSE(moves_within(seconds(26)));
    reach_leg_for(timers::kPathRecovered);
    EXPECT_FALSE(moves_within(seconds(26)));
}

TEST_F(MissedLegTest, LegFollowsFrontendThatCannotStartOnWinningSide) {
    v1::VolumeStatus& reported = *statuses.online["n2"].mutable_volumes(0);
    reported.clear_unreached();
    reported.set_waits("waits for a connection to leg v on node n1");
    top().mutable_owner_change()->set_forced(true);
    model::record_decision(top(), 1);
    EXPECT_FALSE(moves_within(timers::kPathLost * 2)) << "no side has won";
    volume().mutable_placement()->set_preferred_site("a");
    for (const char* node : {"n2", "n3"}) {
        (*cluster.nodes[node].mutable_labels())["site"] = "a";
    }
    ASSERT_TRUE(moves_within(timers::kPathLost + seconds(1)));
    EXPECT_EQ(moved.owner_change().reason(), "node n2 cannot reach node n1");
    top().mutable_owner_change()->set_forced(false);
    top().mutable_owner_change()->set_released(true);
    EXPECT_FALSE(moves_within(timers::kPathLost)) << "a planned change is reverted instead";
    top().set_mode(v1::MODE_ACTIVE_ACTIVE);
    EXPECT_TRUE(moves_within(timers::kPathLost + seconds(1))) << "active-active is not reverted";
}

TEST_F(MissedLegTest, LegIsForcedToWinningSideIfItHasACopy) {
    volume().mutable_placement()->set_preferred_site("a");
    (*cluster.nodes["n3"].mutable_labels())["site"] = "a";
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_TRUE(moved.owner_change().forced());
    member(1).set_sync(v1::LogicalDisk::STALE);
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_FALSE(moved.owner_change().forced()) << "that side has no in-sync copy";
}

TEST_F(MissedLegTest, LegStaysWhileUnfencedFrontendIsOffline) {
    volume().mutable_placement()->set_preferred_site("a");
    (*cluster.nodes["n3"].mutable_labels())["site"] = "a";
    v1::Volume& frontend = add_frontend("n4");
    EXPECT_FALSE(moves_within(seconds(600)));
    frontend.set_fenced(true);
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_TRUE(moved.owner_change().forced());
}

TEST_F(MissedLegTest, LegMovesToThirdNode) {
    EXPECT_FALSE(moves_within(timers::kPathLost)) << "a head may request a change first";
    ASSERT_TRUE(moves_within(seconds(1)));
    EXPECT_EQ(moved.owner(), 2U);
    EXPECT_FALSE(moved.owner_change().forced());
    EXPECT_EQ(moved.owner_change().reason(), "node n2 cannot reach node n1");
}

TEST_F(MissedLegTest, LegMovesToFrontendNodeIfRemoteCopyIsInSync) {
    volume().mutable_standbys()->RemoveLast();
    member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_FALSE(moves_within(seconds(600)));
    member(1).set_sync(v1::LogicalDisk::IN_SYNC);
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.owner(), 1U);
}

TEST_F(MissedLegTest, LegStaysIfOwnerCannotReachRemoteCopy) {
    volume().mutable_standbys()->RemoveLast();
    see("n2", {});
    v1::VolumeStatus& reported = *statuses.online["n1"].add_volumes();
    reported.set_uuid("uuid-v");
    reported.add_unreached(member(1).uuid());
    EXPECT_FALSE(moves_within(seconds(600)));
}

TEST_F(MissedLegTest, LegStaysWhileAnotherFrontendReachesIt) {
    v1::Volume& frontend = add_frontend("n3");
    EXPECT_FALSE(moves_within(seconds(600)));
    frontend.set_fenced(true);
    EXPECT_TRUE(moves_within(seconds(60)));
}

TEST_F(MissedLegTest, FrontendThatCannotStartDoesNotBlockMove) {
    top().set_mode(v1::MODE_ACTIVE_ACTIVE);
    v1::Volume& frontend = add_frontend("n1");
    frontend.mutable_owner_change()->set_released(true);
    model::record_decision(frontend, 1);
    EXPECT_FALSE(moves_within(seconds(600))) << "the frontend may be about to start";
    v1::VolumeStatus& reported = *statuses.online["n1"].add_volumes();
    reported.set_uuid("uuid-frontend");
    reported.set_waits("waits for a connection to another leg");
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.owner_change().reason(), "node n2 cannot reach node n1");
}

TEST_F(MissedLegTest, LegDoesNotLeavePreferredSite) {
    volume().mutable_placement()->set_preferred_site("a");
    (*cluster.nodes["n1"].mutable_labels())["site"] = "a";
    EXPECT_FALSE(moves_within(seconds(600)));
}

TEST_F(MissedLegTest, OnlyManualChangeIsCorrectedWithoutBackoff) {
    ASSERT_TRUE(moves_within(seconds(60)));
    move_and_serve();
    EXPECT_FALSE(moves_within(seconds(60)));
    v1::ActivateVolumeRequest request;
    request.set_volume("v");
    moved = std::get<v1::Volume>(by_hand(request).value().edits.at(0));
    move_and_serve();
    EXPECT_TRUE(moves_within(timers::kPathLost + seconds(1)));
}

}  // namespace
}  // namespace dnvme::daemon
