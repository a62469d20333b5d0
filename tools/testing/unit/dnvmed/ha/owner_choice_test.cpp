// SPDX-License-Identifier: Apache-2.0
// The choice of the owner: manual changes, moves that follow the hosts, and failback.
#include "ha/owner_choice_fixture.h"
#include "model/failover_timers.h"
#include "plan/policy/activation.h"

namespace dnvme::daemon {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr std::chrono::seconds kFailback{600};

TEST_F(OwnerChoiceTest, ManualChangeWarnsOrPicksStandbyWithMostHosts) {
    see("n2", {"h1"});
    see("n3", {"h1", "h2", "h3"});
    v1::ActivateVolumeRequest request;
    request.set_volume("v");
    request.set_controller(1);
    EXPECT_THAT(by_hand(request).value().notes,
                ElementsAre(testing::HasSubstr("connected to node n2 than to node n1")));
    request.set_any_standby(true);
    EXPECT_EQ(by_hand(request).value().what, "activate controller 2 of volume 'v'");
    EXPECT_THAT(by_hand(request).value().notes, IsEmpty());
}

TEST_F(OwnerChoiceTest, RejectsManualChangeToNodeCutOffFromOnlyCopy) {
    put_volume_on_top();
    member(1).set_sync(v1::LogicalDisk::STALE);
    v1::VolumeStatus& reported = *statuses.online["n1"].add_volumes();
    reported.set_uuid("uuid-v");
    reported.set_health(v1::HEALTH_DEGRADED);
    v1::ActivateVolumeRequest request;
    request.set_controller(1);
    for (const char* name : {"v", "top"}) {
        request.set_volume(name);
        member(1).set_fault_reason(v1::LogicalDisk::ERRORS);
        EXPECT_TRUE(by_hand(request)) << "I/O errors do not imply a partition";
        member(1).set_fault_reason(v1::LogicalDisk::ABSENT);
        const auto refused = by_hand(request);
        ASSERT_FALSE(refused);
        EXPECT_THAT(refused.error().message(), testing::HasSubstr("cannot reach node 'n2'"));
    }
    reported.set_health(v1::HEALTH_DOWN);
    EXPECT_TRUE(by_hand(request)) << "the volume is down anyway";
}

/// The request would revert the change and leave no owner change that could start from stale
/// copies.
TEST_F(OwnerChoiceTest, RejectsForceStaleOnUnreleasedPreviousOwner) {
    model::change_owner(volume(), 1);
    v1::ActivateVolumeRequest request;
    request.set_volume("v");
    request.set_controller(0);
    request.set_force_stale(true);
    const auto refused = by_hand(request);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(), testing::HasSubstr("--controller 0 --force'"));
}

TEST_F(OwnerChoiceTest, VolumeFollowsHostsThatHaveLostItsOwner) {
    see("n1", {});
    EXPECT_FALSE(moves_within(timers::kPathLost)) << "the hosts may reconnect soon";
    ASSERT_TRUE(moves_within(seconds(2)));
    EXPECT_EQ(moved.owner(), 1U);
    EXPECT_GT(moved.epoch(), volume().epoch());
    EXPECT_FALSE(model::is_release_settled(moved)) << "a planned change waits for the release";
    EXPECT_EQ(moved.owner_change().reason(), "hosts connected: 3 to node n2, 0 to node n1");
    EXPECT_NE(moved.owner_change().decided_unix_ms(), 0);
    move_and_serve();
    see("n1", {"h1", "h2", "h3"});
    EXPECT_FALSE(moves_within(timers::kPathNeverConnected * 2)) << "all hosts reach both nodes";
}

TEST_F(OwnerChoiceTest, MovesOnlyIfMoreHostsReachStandbyThanOwner) {
    see("n1", {"h1"});
    see("n2", {"h2"});
    EXPECT_FALSE(moves_within(timers::kPathNeverConnected * 2)) << "one host reaches each node";
    see("n1", {"h1", "h3"});
    EXPECT_FALSE(moves_within(timers::kPathNeverConnected * 2)) << "more hosts reach the owner";
    see("n1", {"h1"});
    see("n2", {"h2", "h3"});
    ASSERT_TRUE(moves_within(timers::kPathLost + seconds(2)));
    EXPECT_EQ(moved.owner(), 1U);
    move_and_serve();
    EXPECT_FALSE(moves_within(timers::kPathNeverConnected * 2)) << "h1 alone does not get it back";
}

TEST_F(OwnerChoiceTest, ChoosesStandbyThatMostHostsReach) {
    see("n1", {});
    see("n2", {"h1"});
    see("n3", {"h1", "h2"});
    ASSERT_TRUE(moves_within(timers::kPathLost + seconds(2)));
    EXPECT_EQ(moved.owner(), 2U);
}

TEST_F(OwnerChoiceTest, SkipsStandbyWhoseDiskHangs) {
    statuses.online["n2"].mutable_disks(0)->set_problem("any wording");
    statuses.online["n2"].mutable_disks(0)->set_unresponsive(true);
    see("n1", {});
    see("n3", {"h1"});
    ASSERT_TRUE(moves_within(timers::kPathLost + seconds(2)));
    EXPECT_EQ(moved.owner(), 2U);
}

/// No host has lost a path. The administrator may be about to connect the next one.
TEST_F(OwnerChoiceTest, WaitsLongerIfHostNeverConnectedToOwner) {
    see("n1", {});
    see("n2", {});
    EXPECT_FALSE(moves_within(timers::kPathNeverConnected));
    see("n2", {"h1"});
    EXPECT_FALSE(moves_within(timers::kPathNeverConnected));
    EXPECT_TRUE(moves_within(seconds(2))) << "the wait is bounded";
}

TEST_F(OwnerChoiceTest, HostThatRebootsMovesNothing) {
    see("n1", {"h2"});
    EXPECT_FALSE(moves_within(timers::kPathLost - seconds(5)));
    see("n2", {"h2"});
    EXPECT_FALSE(moves_within(seconds(120)));
    see("n2", {"h1", "h2"});
    EXPECT_FALSE(moves_within(timers::kPathLost * 2));
    see("n1", {"h1", "h2"});
    EXPECT_FALSE(moves_within(timers::kPathNeverConnected * 2));
}

TEST_F(OwnerChoiceTest, NoMoveIfNodeDoesNotReportItsHosts) {
    statuses.online["n1"].clear_connected();
    EXPECT_FALSE(moves_within(timers::kPathNeverConnected * 2));
    see("n1", {});
    statuses.online["n2"].clear_connected();
    EXPECT_FALSE(moves_within(timers::kPathNeverConnected * 2));
}

/// A switchover needs the daemon of the owner's node.
TEST_F(OwnerChoiceTest, NoSwitchoverWhileOwnerIsOffline) {
    see("n1", {});
    EXPECT_FALSE(moves_within(seconds(10)));
    const v1::NodeStatus reported = statuses.online["n1"];
    lose("n1", {});
    EXPECT_FALSE(moves_within(timers::kPathNeverConnected * 2));
    statuses.online["n1"] = reported;
    EXPECT_TRUE(moves_within(seconds(2))) << "the hosts have waited long enough";
}

TEST_F(OwnerChoiceTest, NoMoveIfNewOwnerCouldNotStart) {
    see("n1", {});
    member(0).set_disk_uuid("uuid-n3");
    lose("n3", {});
    EXPECT_FALSE(moves_within(timers::kPathNeverConnected * 2)) << "no receipt from n3";
    member(0).set_sync(v1::LogicalDisk::STALE);
    *volume().mutable_legs(0)->add_members() = member(1);
    volume().set_members(3);
    volume().set_redundancy(v1::REDUNDANCY_RAID5);
    EXPECT_FALSE(moves_within(seconds(10))) << "parity starts with all members";
    volume().set_redundancy(v1::REDUNDANCY_RAID1);
    volume().set_deleting(true);
    EXPECT_FALSE(moves_within(seconds(10)));
    volume().set_deleting(false);
    EXPECT_TRUE(moves_within(seconds(10)));
}

TEST_F(OwnerChoiceTest, TimeToServeExceedsMemberTimeout) {
    constexpr seconds kLongTimeout{300};
    choice = OwnerChoice(seconds(0), kLongTimeout);
    see("n1", {"h1"});
    ASSERT_TRUE(moves_within(timers::kPathNeverConnected + seconds(2)));
    begin_owner_change();
    EXPECT_FALSE(moves_within(kLongTimeout + seconds(10)));
    EXPECT_TRUE(moves_within(timers::kTimeToServe));
}

TEST_F(OwnerChoiceTest, VolumeGoesBackIfItIsNotServed) {
    see("n1", {"h1"});
    ASSERT_TRUE(moves_within(timers::kPathLost + seconds(2)));
    begin_owner_change();
    EXPECT_FALSE(moves_within(timers::kTimeToServe));
    ASSERT_TRUE(moves_within(seconds(2)));
    EXPECT_EQ(moved.owner(), 0U);
    EXPECT_EQ(moved.owner_change().reason(), "node n2 could not serve it");
    begin_owner_change();
    EXPECT_FALSE(moves_within(2 * timers::kTimeToServe)) << "the start may just be slow";
}

/// The volume was switched over to n3, which has all receipts but reaches no member.
struct NotServedTest : OwnerChoiceTest {
    NotServedTest() {
        moved = volume();
        model::change_owner(moved, 2);
        model::record_decision(moved, 1);
        begin_owner_change();
        for (const char* node : {"n1", "n2", "n3"}) {
            v1::VolumeStatus& reported = *statuses.online[node].add_volumes();
            reported.set_uuid("uuid-v");
            reported.set_waits("waits for a connection");
        }
    }
};

TEST_F(NotServedTest, VolumeReturnsToPreviousOwner) {
    model::note_own_move(volume(), std::chrono::milliseconds(time).count());
    EXPECT_FALSE(moves_within(timers::kTimeToServe));
    ASSERT_TRUE(moves_within(seconds(2)));
    EXPECT_EQ(moved.owner(), 0U);
    EXPECT_FALSE(moved.owner_change().forced());
    EXPECT_EQ(moved.owner_change().reason(), "node n3 could not serve it");
}

TEST_F(NotServedTest, MovesToAnotherStandbyIfPreviousOwnerIsOffline) {
    member(0).set_sync(v1::LogicalDisk::STALE);
    lose("n1", {});
    ASSERT_TRUE(moves_within(2 * timers::kTimeToServe));
    EXPECT_EQ(moved.owner(), 1U);
}

TEST_F(NotServedTest, ThirdNodeIsTriedWhenTwoCouldNot) {
    see("n3", {"h1"});
    ASSERT_TRUE(moves_within(2 * timers::kTimeToServe));
    begin_owner_change();
    ASSERT_TRUE(moves_within(2 * timers::kTimeToServe));
    EXPECT_EQ(moved.owner(), 1U);
}

TEST_F(NotServedTest, NoMoveIfNoNodeCouldServe) {
    statuses.online["n2"].mutable_disks(0)->clear_path();
    EXPECT_FALSE(moves_within(10 * timers::kTimeToServe));
}

TEST_F(NotServedTest, NoMoveIfOwnerReportsNoWait) {
    statuses.online["n3"].clear_volumes();
    EXPECT_FALSE(moves_within(10 * timers::kTimeToServe));
}

TEST_F(NotServedTest, TimeCountsFromTheLastReceipt) {
    volume() = moved;
    EXPECT_FALSE(moves_within(10 * timers::kTimeToServe));
    begin_owner_change();
    EXPECT_FALSE(moves_within(timers::kTimeToServe - seconds(1)));
}

TEST_F(NotServedTest, RetriesBackOff) {
    int moves = 0;
    for (const seconds end = time + std::chrono::hours(4); moves_within(end - time); ++moves) {
        begin_owner_change();
    }
    EXPECT_EQ(moves, 15) << "back; then there and back, with pauses of 2 to 64 minutes";
}

/// The first owner of the volume was lost and has returned.
struct FailbackTest : OwnerChoiceTest {
    FailbackTest() {
        choice = OwnerChoice(kFailback);
        volume().add_hosts("h");
        model::move_owner(volume(), 1);
        moved = volume();
        move_and_serve();
    }
};

TEST_F(FailbackTest, VolumeReturnsToPreferredOwnerAfterDelay) {
    EXPECT_FALSE(moves_within(kFailback));
    ASSERT_TRUE(moves_within(seconds(2)));
    EXPECT_EQ(moved.owner(), 0U);
    EXPECT_FALSE(moved.has_preferred_owner());
    EXPECT_EQ(moved.owner_change().reason(),
              "node n1, the preferred owner, has been healthy for 600 s");
    move_and_serve();
    EXPECT_FALSE(moves_within(kFailback * 2));
}

TEST_F(FailbackTest, PreferredOwnerMustBeHealthyForWholeDelay) {
    EXPECT_FALSE(moves_within(kFailback - seconds(5)));
    member(0).set_sync(v1::LogicalDisk::REBUILDING);
    EXPECT_FALSE(moves_within(kFailback)) << "a member is not in sync";
    member(0).set_sync(v1::LogicalDisk::IN_SYNC);
    EXPECT_FALSE(moves_within(kFailback - seconds(5)));
    see("n1", {"h1", "h2"});
    EXPECT_FALSE(moves_within(kFailback * 2)) << "h3 would lose its path";
    see("n1", {"h1", "h2", "h3"});
    EXPECT_FALSE(moves_within(kFailback - seconds(5)));
    lose("n1", {});
    EXPECT_FALSE(moves_within(kFailback));
}

TEST_F(FailbackTest, NoFailbackIfDisabled) {
    choice = OwnerChoice(seconds(0));
    EXPECT_FALSE(moves_within(kFailback * 2));
}

TEST_F(FailbackTest, PreferredSiteFailsBackEvenIfFailbackIsDisabled) {
    choice = OwnerChoice(seconds(0));
    (*cluster.nodes["n1"].mutable_labels())["site"] = "a";
    volume().mutable_placement()->set_preferred_site("a");
    EXPECT_FALSE(moves_within(timers::kSiteFailback));
    ASSERT_TRUE(moves_within(seconds(62))) << "two minutes after the last change";
    EXPECT_EQ(moved.owner(), 0U);
}

TEST_F(FailbackTest, VolumeDoesNotLeaveItsPreferredSite) {
    (*cluster.nodes["n2"].mutable_labels())["site"] = "a";
    volume().mutable_placement()->set_preferred_site("a");
    EXPECT_FALSE(moves_within(kFailback * 2));
}

TEST_F(FailbackTest, LegLeavesPreferredSiteOnlyIfFailbackIsEnabled) {
    (*cluster.nodes["n2"].mutable_labels())["site"] = "a";
    volume().mutable_placement()->set_preferred_site("a");
    volume().mutable_leg_of()->set_volume_uuid("uuid-top");
    choice = OwnerChoice(seconds(0));
    EXPECT_FALSE(moves_within(kFailback * 2));
    choice = OwnerChoice(kFailback);
    EXPECT_TRUE(moves_within(kFailback * 2));
}

TEST_F(FailbackTest, NoFailbackAfterManualChange) {
    model::change_owner(volume(), 0);
    moved = volume();
    move_and_serve();
    model::change_owner(volume(), 1);
    moved = volume();
    move_and_serve();
    EXPECT_FALSE(moves_within(kFailback * 2));
}

/// The requester of a change decides what happens next.
TEST_F(OwnerChoiceTest, RequestedChangeIsNotReverted) {
    see("n1", {"h1"});
    ASSERT_TRUE(moves_within(timers::kPathLost + seconds(2)));
    begin_owner_change();
    volume().mutable_owner_change()->set_decided_unix_ms(1);
    EXPECT_FALSE(moves_within(timers::kPathNeverConnected * 2));
}

/// The worst case: each new owner loses its hosts right after the move.
TEST_F(OwnerChoiceTest, RepeatedMovesBackOffExponentially) {
    std::vector<long> hours;
    const seconds begin = time;
    const seconds end = begin + std::chrono::hours(20);
    while (time < end) {
        const bool first = volume().owner() == 0;
        see("n1", {"h1"});
        see("n2", {"h1"});
        EXPECT_FALSE(moves_within(seconds(10)));
        see(first ? "n1" : "n2", {});
        if (moves_within(end - time)) {
            hours.push_back(std::chrono::duration_cast<std::chrono::hours>(time - begin).count());
            move_and_serve();
        }
    }
    EXPECT_THAT(hours, ElementsAre(0, 0, 0, 0, 0, 1, 2, 4, 8, 17));
}

}  // namespace
}  // namespace dnvme::daemon
