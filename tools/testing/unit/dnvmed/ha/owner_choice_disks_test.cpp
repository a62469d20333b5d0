// SPDX-License-Identifier: Apache-2.0
// The choice of the owner when a disk of the current owner hangs.
#include "ha/owner_choice_fixture.h"
#include "model/failover_timers.h"

namespace dnvme::daemon {
namespace {

/// The disk of n1 hangs, which has made the lease of the mirror expire.
struct StuckOwnerTest : OwnerChoiceTest {
    StuckOwnerTest() {
        hang("n1");
        reported().set_uuid("uuid-v");
        reported().set_built(true);
        reported().set_health(v1::HEALTH_DOWN);
    }
    void hang(const std::string& node) {
        statuses.online[node].mutable_disks(0)->set_problem("any wording");
        statuses.online[node].mutable_disks(0)->set_unresponsive(true);
    }
    v1::VolumeStatus& reported() {
        auto& volumes = *statuses.online["n1"].mutable_volumes();
        return volumes.empty() ? *volumes.Add() : volumes[0];
    }
};

TEST_F(StuckOwnerTest, ForcesFailoverAfterTimeout) {
    model::note_own_move(volume(), std::chrono::milliseconds(time).count());
    EXPECT_FALSE(moves_within(timers::kOwnerStuck)) << "the owner may still drop the member";
    ASSERT_TRUE(moves_within(seconds(1)));
    EXPECT_EQ(moved.owner(), 1U);
    EXPECT_TRUE(moved.owner_change().forced());
    EXPECT_EQ(moved.owner_change().reason(), "disk d-n1 on node n1: it does not answer");
}

TEST_F(StuckOwnerTest, NoFailoverWhileOwnerServes) {
    reported().set_health(v1::HEALTH_DEGRADED);
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// The owner itself marks a member with errors as stale.
TEST_F(StuckOwnerTest, NoFailoverIfDiskReturnsErrors) {
    statuses.online["n1"].mutable_disks(0)->set_problem("it returns I/O errors");
    statuses.online["n1"].mutable_disks(0)->clear_unresponsive();
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(StuckOwnerTest, FailsOverIfOwnerHasNotServedSinceRevertedChange) {
    volume().mutable_owner_change()->set_released(true);
    ASSERT_TRUE(model::lacks_served(volume()));
    EXPECT_TRUE(moves_within(seconds(60)));
}

TEST_F(StuckOwnerTest, FailsOverIfNewOwnerCannotStartLegs) {
    reported().set_built(false);
    EXPECT_FALSE(moves_within(seconds(60)));
    volume().mutable_owner_change()->set_released(true);
    ASSERT_TRUE(moves_within(2 * timers::kOwnerStuck));
    EXPECT_TRUE(moved.owner_change().forced());
}

TEST_F(StuckOwnerTest, NoFailoverIfOtherCopyIsStale) {
    member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(StuckOwnerTest, NoFailoverIfOtherCopyHangsToo) {
    hang("n2");
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(StuckOwnerTest, NoFailoverOfParityVolume) {
    volume().set_redundancy(v1::REDUNDANCY_RAID5);
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// The owner closes the connection and marks the remote member as stale.
TEST_F(StuckOwnerTest, NoFailoverIfHungDiskIsOnAnotherNode) {
    statuses.online["n1"].mutable_disks(0)->clear_problem();
    statuses.online["n1"].mutable_disks(0)->clear_unresponsive();
    hang("n2");
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(StuckOwnerTest, FailsOverOnlyToNodeThatHostsReach) {
    volume().add_hosts("h1");
    see("n2", {});
    EXPECT_FALSE(moves_within(seconds(60)));
    see("n3", {"h1"});
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.owner(), 2U);
}

TEST_F(StuckOwnerTest, SkipsStandbyWhoseDiskHangsToo) {
    v1::LogicalDisk& third = *volume().mutable_legs(0)->add_members() = member(1);
    third.set_uuid("member-n3");
    third.set_disk_uuid("uuid-n3");
    volume().set_members(3);
    hang("n2");
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.owner(), 2U);
}

TEST_F(StuckOwnerTest, FailsOverIfHungMemberIsRebuilding) {
    member(0).set_sync(v1::LogicalDisk::REBUILDING);
    EXPECT_TRUE(moves_within(seconds(60)));
}

TEST_F(StuckOwnerTest, NoFailoverIfOtherCopyIsOnSameNode) {
    cluster.disks["d-n2"].set_node("n1");
    *statuses.online["n1"].add_disks() = statuses.online["n2"].disks(0);
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// A head requests such a change when its I/O times out. n1 would never release the legs.
TEST_F(StuckOwnerTest, RequestedOwnerChangeIsForced) {
    model::change_owner(volume(), 2);
    statuses.online["n1"].clear_volumes();
    EXPECT_FALSE(moves_within(timers::kOwnerStuck));
    ASSERT_TRUE(moves_within(seconds(1)));
    EXPECT_EQ(moved.owner(), 2U);
    EXPECT_EQ(moved.epoch(), volume().epoch());
    EXPECT_TRUE(moved.owner_change().forced());
    volume() = moved;
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// The gate of the stale member may still have in-flight I/O from a previous owner.
TEST_F(StuckOwnerTest, HungStaleMemberMattersOnlyDuringOwnerChange) {
    member(0).set_sync(v1::LogicalDisk::STALE);
    EXPECT_FALSE(moves_within(seconds(60)));
    model::change_owner(volume(), 1);
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_TRUE(moved.owner_change().forced());
}

/// The mirror is the leg of another volume, which is on n1, too.
struct HungLegTest : StuckOwnerTest {
    HungLegTest() { put_volume_on_top(); }
    void move_leg() {
        ASSERT_TRUE(moves_within(seconds(60)));
        ASSERT_EQ(moved.name(), "v");
        volume() = moved;
        member(0).set_sync(v1::LogicalDisk::STALE);
    }
};

/// The I/O that the upper volume has sent to the leg is stuck too.
TEST_F(HungLegTest, UpperVolumeFailsOverAfterItsLeg) {
    move_leg();
    ASSERT_TRUE(moves_within(timers::kOwnerStuck + seconds(1)));
    EXPECT_EQ(moved.name(), "top");
    EXPECT_TRUE(moved.owner_change().forced());
}

TEST_F(HungLegTest, ActiveActiveFrontendIsFencedByForce) {
    top().set_mode(v1::MODE_ACTIVE_ACTIVE);
    top().clear_standbys();
    move_leg();
    ASSERT_TRUE(moves_within(timers::kOwnerStuck + seconds(1)));
    EXPECT_EQ(moved.name(), "top");
    EXPECT_TRUE(moved.fenced());
    EXPECT_TRUE(moved.owner_change().forced());
    EXPECT_GT(moved.epoch(), top().epoch());
    EXPECT_FALSE(model::is_fence_complete(moved))
        << "hosts must not retry I/O before the receipts arrive";
}

TEST_F(HungLegTest, FenceRequestedByHostIsForcedOnce) {
    top().set_mode(v1::MODE_ACTIVE_ACTIVE);
    top().clear_standbys();
    model::fence(top());
    move_leg();
    ASSERT_TRUE(moves_within(timers::kOwnerStuck + seconds(1)));
    EXPECT_TRUE(moved.owner_change().forced());
    EXPECT_EQ(moved.epoch(), top().epoch());
    top() = moved;
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(HungLegTest, UpperVolumeStaysIfItArrivedAfterLegMoved) {
    move_leg();
    v1::OwnerChange& owner_change = *top().mutable_owner_change();
    owner_change.set_released(true);
    owner_change.set_decided_unix_ms(volume().owner_change().decided_unix_ms() + 1);
    owner_change.set_served_unix_ms(owner_change.decided_unix_ms());
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(HungLegTest, UpperVolumeStaysWithLegThatCannotMove) {
    move_leg();
    v1::Volume& other = cluster.volumes["w"];
    other.set_uuid("uuid-w");
    other.set_node("n1");
    other.mutable_leg_of()->set_volume_uuid("uuid-top");
    v1::Leg& second = *top().add_legs() = top().legs(0);
    second.mutable_members(0)->set_disk_uuid("uuid-w");
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(HungLegTest, LegStaysIfUpperVolumeIsOnOfflineNode) {
    top().set_node("n3");
    lose("n3", {});
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// n1 owns a second leg, on healthy disks of n2 and n3. The first leg has failed over.
struct SecondLegTest : HungLegTest {
    SecondLegTest() {
        second() = volume();
        second().set_name("w");
        second().set_uuid("uuid-w");
        second().mutable_legs(0)->mutable_members(0)->set_disk_uuid("uuid-n3");
        v1::Leg& above = *top().add_legs() = top().legs(0);
        above.mutable_members(0)->set_uuid("member-w");
        above.mutable_members(0)->set_disk_uuid("uuid-w");
        move_leg();
    }
    v1::Volume& second() { return cluster.volumes["w"]; }
    std::string next_to_move() { return moves_within(seconds(60)) ? moved.name() : ""; }
};

TEST_F(SecondLegTest, FailsOverBeforeUpperVolume) {
    ASSERT_EQ(next_to_move(), "w");
    EXPECT_TRUE(moved.owner_change().forced());
    second() = moved;
    EXPECT_EQ(next_to_move(), "top");
}

TEST_F(SecondLegTest, StaysWhileAnotherNodeCanUseIt) {
    top().set_node("n3");
    EXPECT_EQ(next_to_move(), "");
    miss_leg(1);
    EXPECT_EQ(next_to_move(), "w");
}

TEST_F(SecondLegTest, FailsOverIfOwnerChangeNeedsItsReceipt) {
    top().set_node("n3");
    model::change_owner(top(), 1);
    EXPECT_EQ(next_to_move(), "w");
}

TEST_F(SecondLegTest, ActivateAvoidsNodeWithHungDisk) {
    second().set_owner(1);
    v1::ActivateVolumeRequest request;
    request.set_volume("w");
    const auto refused = by_hand(request);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(),
                testing::HasSubstr("disk d-n1 on node n1: it does not answer"));
    request.set_any_standby(true);
    EXPECT_EQ(by_hand(request).value().what, "activate controller 2 of volume 'w'");
}

}  // namespace
}  // namespace dnvme::daemon
