// SPDX-License-Identifier: Apache-2.0
#include "owner_choice.h"

#include <gmock/gmock.h>

#include "mirror.h"
#include "model/controllers.h"
#include "model/handover.h"
#include "operations/volumes.h"
#include "plan/activation.h"
#include "plan/members.h"
#include "planned_move.h"
#include "sys/disks.h"
#include "sys/sim.h"

namespace dnvme::daemon {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

constexpr seconds kFailback{600};

/// As the leader sees it: once a second, for hosts that both nodes have seen already.
struct OwnerChoiceTest : Mirror {
    OwnerChoiceTest() {
        see("n1", {"h1", "h2", "h3"});
        see("n2", {"h1", "h2", "h3"});
        EXPECT_FALSE(moves_within(seconds(600)));
    }
    /// The node says who is connected to its controller.
    void see(const std::string& node, const std::vector<std::string>& hosts) {
        auto& connected = *statuses.online[node].mutable_connected();
        connected.Clear();
        v1::ConnectedHosts& told = *connected.Add();
        told.add_volumes("uuid-v");
        told.mutable_addresses()->Assign(hosts.begin(), hosts.end());
    }
    /// Looks until the volume is to move; false: it is not.
    bool moves_within(seconds most) {
        for (const seconds end = time + most; time < end; ++time) {
            const auto found = choice.moves(cluster, statuses, OwnerChoice::Time(time),
                                            std::chrono::milliseconds(time).count());
            if (!found.empty()) {
                EXPECT_THAT(found, SizeIs(1));
                moved = found[0];
                return true;
            }
        }
        return false;
    }
    /// It is recorded, and all nodes but the last have done their part.
    void hand_over() {
        volume() = moved;
        model::record_let_go(volume());
        for (const auto& receipt : moved.handover().receipts()) {
            model::record_receipt(volume(), receipt.member());
        }
    }
    void move_and_serve() {
        hand_over();
        model::record_served(volume(), 1);
    }

    Result<Intent> by_hand(const v1::ActivateVolumeRequest& request) {
        sys::Simulator kernel;
        return activate_volume({cluster, kernel.disks(), kernel.heads(), "n2", statuses}, request);
    }
    /// The mirror becomes the leg of another volume, with the same controllers.
    void put_volume_on_top() {
        top() = volume();
        top().set_name("top");
        top().set_uuid("uuid-top");
        top().set_redundancy(v1::REDUNDANCY_SPREAD);
        top().mutable_legs(0)->mutable_members()->RemoveLast();
        top().mutable_legs(0)->mutable_members(0)->set_disk_uuid("uuid-v");
        volume().set_leg_of("uuid-top");
        volume().clear_hosts();
    }
    v1::Volume& top() { return cluster.volumes["top"]; }
    /// Its owner says that it does not reach that leg.
    void miss_leg(int number) {
        v1::VolumeStatus& told = *statuses.online[top().node()].add_volumes();
        told.set_uuid("uuid-top");
        told.add_unreached(top().legs(number).members(0).uuid());
    }

    seconds time{1'800'000'000};
    OwnerChoice choice{seconds(0)};
    v1::Volume moved;
};

TEST_F(OwnerChoiceTest, ChangeByHandGoesToTheHostsOrSaysThatItDoesNot) {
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

TEST_F(OwnerChoiceTest, ChangeByHandIsRefusedToANodeThatIsCutOffFromTheOnlyCopy) {
    put_volume_on_top();
    member(1).set_sync(v1::LogicalDisk::STALE);
    v1::VolumeStatus& told = *statuses.online["n1"].add_volumes();
    told.set_uuid("uuid-v");
    told.set_health(v1::HEALTH_DEGRADED);
    v1::ActivateVolumeRequest request;
    request.set_controller(1);
    for (const char* name : {"v", "top"}) {
        request.set_volume(name);
        member(1).set_trouble(v1::LogicalDisk::ERRORS);
        EXPECT_TRUE(by_hand(request)) << "that says nothing of the network";
        member(1).set_trouble(v1::LogicalDisk::ABSENT);
        const auto refused = by_hand(request);
        ASSERT_FALSE(refused);
        EXPECT_THAT(refused.error().message(), testing::HasSubstr("does not reach node 'n2'"));
    }
    told.set_health(v1::HEALTH_DOWN);
    EXPECT_TRUE(by_hand(request)) << "nothing is lost by an attempt";
}

TEST_F(OwnerChoiceTest, VolumeFollowsHostsThatHaveLostItsOwner) {
    see("n1", {});
    EXPECT_FALSE(moves_within(OwnerChoice::kLost)) << "they may be back at once";
    ASSERT_TRUE(moves_within(seconds(2)));
    EXPECT_EQ(moved.owner(), 1U);
    EXPECT_GT(moved.epoch(), volume().epoch());
    EXPECT_FALSE(model::has_let_go(moved)) << "a planned change waits for the owner before";
    EXPECT_EQ(moved.handover().reason(), "hosts connected: 3 to node n2, 0 to node n1");
    EXPECT_NE(moved.handover().decided_unix_ms(), 0);
    move_and_serve();
    see("n1", {"h1", "h2", "h3"});
    EXPECT_FALSE(moves_within(OwnerChoice::kNeverThere * 2)) << "all reach both: it stays";
}

/// n2 is the preferred site; n1 owns the volume, and does not reach the member there.
struct SitesApartTest : OwnerChoiceTest {
    SitesApartTest() {
        volume().mutable_placement()->set_preferred_site("a");
        (*cluster.nodes["n2"].mutable_labels())["site"] = "a";
        v1::VolumeStatus& told = *statuses.online["n1"].add_volumes();
        told.set_uuid("uuid-v");
        told.add_unreached("member-n2");
    }
};

TEST_F(SitesApartTest, ThePreferredOneWins) {
    model::note_own_move(volume(), std::chrono::milliseconds(time).count());
    EXPECT_FALSE(moves_within(OwnerChoice::kStuck)) << "it may have died";
    ASSERT_TRUE(moves_within(seconds(1)));
    EXPECT_EQ(moved.owner(), 1U);
    EXPECT_TRUE(moved.handover().forced());
    EXPECT_EQ(moved.handover().reason(), "node n1 does not reach site a, which is preferred");
    static_assert(OwnerChoice::kStuck * 2 < plan::kHeadStart);
}

TEST_F(SitesApartTest, TheWinnerHasTwiceTheTimeToServe) {
    const auto usual = std::chrono::duration_cast<seconds>(plan::kTimeToServe);
    ASSERT_TRUE(moves_within(seconds(60)));
    hand_over();
    EXPECT_FALSE(moves_within(2 * usual));
    ASSERT_TRUE(moves_within(seconds(2)));
    EXPECT_EQ(moved.handover().reason(), "node n2 could not serve it");
}

TEST_F(SitesApartTest, OfItsStandbysTheOneThatMostHostsReach) {
    (*cluster.nodes["n3"].mutable_labels())["site"] = "a";
    see("n2", {"h1"});
    see("n3", {"h1", "h2"});
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.owner(), 2U);
}

TEST_F(SitesApartTest, OfItsStandbysOneThatStays) {
    (*cluster.nodes["n3"].mutable_labels())["site"] = "a";
    cluster.nodes["n2"].mutable_leave();
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.owner(), 2U);
}

TEST_F(SitesApartTest, NotIfItIsTooLate) {
    member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(SitesApartTest, NotIfAnotherMemberInThereIsReached) {
    (*cluster.nodes["n3"].mutable_labels())["site"] = "a";
    v1::LogicalDisk& third = *volume().mutable_legs(0)->add_members() = member(1);
    third.set_uuid("member-n3");
    third.set_disk_uuid("uuid-n3");
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(SitesApartTest, NotIfNoHostReachesIt) {
    volume().add_hosts("h1");
    see("n2", {});
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(SitesApartTest, NotIfItsDiskIsGone) {
    statuses.online["n2"].mutable_disks(0)->clear_path();
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// Its other leg is still owned outside.
TEST_F(SitesApartTest, VolumeOnTopGoesWhereItsLegIs) {
    volume().set_redundancy(v1::REDUNDANCY_SPREAD);
    volume().mutable_legs(0)->mutable_members()->SwapElements(0, 1);
    v1::Leg& other = *volume().add_legs() = volume().legs(0);
    other.mutable_members()->DeleteSubrange(0, 1);
    volume().mutable_legs(0)->mutable_members()->RemoveLast();
    for (const std::string node : {"n1", "n2"}) {
        cluster.disks.erase("d-" + node);
        v1::Volume& leg = cluster.volumes["on-" + node];
        leg.set_uuid("uuid-" + node);
        leg.set_node(node);
        leg.set_leg_of(volume().uuid());
    }
    ASSERT_TRUE(moves_within(OwnerChoice::kStuck + seconds(1)));
    EXPECT_EQ(moved.owner(), 1U);
}

TEST_F(SitesApartTest, NotIfItsRecordIsSenseless) {
    volume().mutable_legs(0)->clear_pool_block_bytes();
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// n1 has lost the network, but for that to the store.
struct CutOffTest : OwnerChoiceTest {
    CutOffTest() {
        volume().add_hosts("h1");
        see("n1", {});
        v1::VolumeStatus& told = *statuses.online["n1"].add_volumes();
        told.set_uuid("uuid-v");
        told.add_unreached("member-n2");
    }
};

TEST_F(CutOffTest, VolumeIsTakenFromItsOwner) {
    EXPECT_FALSE(moves_within(OwnerChoice::kCutOff)) << "it may be so with all nodes";
    ASSERT_TRUE(moves_within(seconds(1)));
    EXPECT_EQ(moved.owner(), 1U);
    EXPECT_TRUE(moved.handover().forced());
    EXPECT_EQ(moved.handover().reason(), "node n1 reaches no member on another node");
    static_assert(OwnerChoice::kCutOff * 2 <= plan::kHeadStartOfOthers);
}

TEST_F(CutOffTest, NotIfHostsReachNobodyElse) {
    see("n1", {"h1"});
    see("n2", {});
    EXPECT_FALSE(moves_within(seconds(600)));
}

TEST_F(CutOffTest, NotIfTheOtherCopyIsOld) {
    member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_FALSE(moves_within(OwnerChoice::kLost));
}

TEST_F(CutOffTest, NotIfItReachesAnother) {
    v1::LogicalDisk& third = *volume().mutable_legs(0)->add_members() = member(1);
    third.set_uuid("member-n3");
    third.set_disk_uuid("uuid-n3");
    EXPECT_FALSE(moves_within(OwnerChoice::kLost));
}

TEST_F(CutOffTest, ChangeThatWasAskedForIsForced) {
    model::change_owner(volume(), 1);
    ASSERT_TRUE(moves_within(OwnerChoice::kCutOff + seconds(1)));
    EXPECT_EQ(moved.epoch(), volume().epoch());
    EXPECT_TRUE(moved.handover().forced());
}

TEST_F(CutOffTest, LegGoesIfHostsReachWhatStandsOnItElsewhere) {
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

/// The disk of n1 does not answer, and the lease of the mirror has run out over it.
struct StuckOwnerTest : OwnerChoiceTest {
    StuckOwnerTest() {
        hang("n1");
        told().set_uuid("uuid-v");
        told().set_built(true);
        told().set_health(v1::HEALTH_DOWN);
    }
    void hang(const std::string& node) {
        statuses.online[node].mutable_disks(0)->set_problem(sys::kDiskHangs);
    }
    v1::VolumeStatus& told() {
        auto& volumes = *statuses.online["n1"].mutable_volumes();
        return volumes.empty() ? *volumes.Add() : volumes[0];
    }
};

TEST_F(StuckOwnerTest, VolumeIsTakenFromItsOwner) {
    model::note_own_move(volume(), std::chrono::milliseconds(time).count());
    EXPECT_FALSE(moves_within(OwnerChoice::kStuck)) << "it may be about to give the member up";
    ASSERT_TRUE(moves_within(seconds(1)));
    EXPECT_EQ(moved.owner(), 1U);
    EXPECT_TRUE(moved.handover().forced());
    EXPECT_EQ(moved.handover().reason(), "disk d-n1 on node n1: it does not answer");
}

TEST_F(StuckOwnerTest, NotWhileItServes) {
    told().set_health(v1::HEALTH_DEGRADED);
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// That member is given up by its owner.
TEST_F(StuckOwnerTest, NotForErrors) {
    statuses.online["n1"].mutable_disks(0)->set_problem("it answers with errors");
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(StuckOwnerTest, AlsoIfItHasNotServedSinceAChangeWasTakenBack) {
    volume().mutable_handover()->set_released(true);
    ASSERT_TRUE(model::lacks_served(volume()));
    EXPECT_TRUE(moves_within(seconds(60)));
}

TEST_F(StuckOwnerTest, AlsoIfItIsNewAndCannotStartTheLegs) {
    told().set_built(false);
    EXPECT_FALSE(moves_within(seconds(60)));
    volume().mutable_handover()->set_released(true);
    ASSERT_TRUE(moves_within(2 * OwnerChoice::kStuck));
    EXPECT_TRUE(moved.handover().forced());
}

TEST_F(StuckOwnerTest, NotIfTheOtherCopyIsOld) {
    member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(StuckOwnerTest, NotIfTheOtherCopyHangsToo) {
    hang("n2");
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(StuckOwnerTest, NotWithParity) {
    volume().set_redundancy(v1::REDUNDANCY_RAID5);
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// Its owner gives that member up, with the connection.
TEST_F(StuckOwnerTest, NotForTheDiskOfAnotherNode) {
    statuses.online["n1"].mutable_disks(0)->clear_problem();
    hang("n2");
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(StuckOwnerTest, OnlyToWhereSomeHostIs) {
    volume().add_hosts("h1");
    see("n2", {});
    EXPECT_FALSE(moves_within(seconds(60)));
    see("n3", {"h1"});
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.owner(), 2U);
}

TEST_F(StuckOwnerTest, NotToANodeWhoseDiskHangsToo) {
    v1::LogicalDisk& third = *volume().mutable_legs(0)->add_members() = member(1);
    third.set_uuid("member-n3");
    third.set_disk_uuid("uuid-n3");
    volume().set_members(3);
    hang("n2");
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.owner(), 2U);
}

TEST_F(StuckOwnerTest, AlsoForAMemberThatIsBeingRebuilt) {
    member(0).set_sync(v1::LogicalDisk::REBUILDING);
    EXPECT_TRUE(moves_within(seconds(60)));
}

TEST_F(StuckOwnerTest, NotIfTheOtherCopyIsOnThatNodeToo) {
    cluster.disks["d-n2"].set_node("n1");
    *statuses.online["n1"].add_disks() = statuses.online["n2"].disks(0);
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// As by a head whose I/O has timed out: n1 would never let go.
TEST_F(StuckOwnerTest, ChangeThatWasAskedForIsForced) {
    model::change_owner(volume(), 2);
    statuses.online["n1"].clear_volumes();
    EXPECT_FALSE(moves_within(OwnerChoice::kStuck));
    ASSERT_TRUE(moves_within(seconds(1)));
    EXPECT_EQ(moved.owner(), 2U);
    EXPECT_EQ(moved.epoch(), volume().epoch());
    EXPECT_TRUE(moved.handover().forced());
    volume() = moved;
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// Its gate may still have what an owner before had sent.
TEST_F(StuckOwnerTest, StaleMemberCountsOnlyWhenItIsToLetGo) {
    member(0).set_sync(v1::LogicalDisk::STALE);
    EXPECT_FALSE(moves_within(seconds(60)));
    model::change_owner(volume(), 1);
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_TRUE(moved.handover().forced());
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

/// What it has sent there is as stuck as the leg.
TEST_F(HungLegTest, VolumeOnTopFollows) {
    move_leg();
    ASSERT_TRUE(moves_within(OwnerChoice::kStuck + seconds(1)));
    EXPECT_EQ(moved.name(), "top");
    EXPECT_TRUE(moved.handover().forced());
}

TEST_F(HungLegTest, OneOfSeveralFrontsIsShut) {
    top().set_mode(v1::MODE_ACTIVE_ACTIVE);
    top().clear_standbys();
    move_leg();
    ASSERT_TRUE(moves_within(OwnerChoice::kStuck + seconds(1)));
    EXPECT_EQ(moved.name(), "top");
    EXPECT_TRUE(moved.shut());
    EXPECT_TRUE(moved.handover().forced());
    EXPECT_GT(moved.epoch(), top().epoch());
    EXPECT_FALSE(model::is_shut_off(moved)) << "no host sends anything again without the receipts";
}

TEST_F(HungLegTest, FrontThatAHostHasHadShutIsForcedOnce) {
    top().set_mode(v1::MODE_ACTIVE_ACTIVE);
    top().clear_standbys();
    model::shut(top());
    move_leg();
    ASSERT_TRUE(moves_within(OwnerChoice::kStuck + seconds(1)));
    EXPECT_TRUE(moved.handover().forced());
    EXPECT_EQ(moved.epoch(), top().epoch());
    top() = moved;
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(HungLegTest, VolumeOnTopStaysIfItHasComeLater) {
    move_leg();
    v1::Handover& handover = *top().mutable_handover();
    handover.set_released(true);
    handover.set_decided_unix_ms(volume().handover().decided_unix_ms() + 1);
    handover.set_served_unix_ms(handover.decided_unix_ms());
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(HungLegTest, VolumeOnTopStaysWithALegThatCannotLeave) {
    move_leg();
    v1::Volume& other = cluster.volumes["w"];
    other.set_uuid("uuid-w");
    other.set_node("n1");
    other.set_leg_of("uuid-top");
    v1::Leg& second = *top().add_legs() = top().legs(0);
    second.mutable_members(0)->set_disk_uuid("uuid-w");
    EXPECT_FALSE(moves_within(seconds(60)));
}

TEST_F(HungLegTest, LegStaysWhereNobodyCouldFollowIt) {
    top().set_node("n3");
    lose("n3", {});
    EXPECT_FALSE(moves_within(seconds(60)));
}

/// n1 owns a second leg, on sound disks of n2 and n3. The first one has left.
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

TEST_F(SecondLegTest, GoesTooAndThenTheVolumeOnTop) {
    ASSERT_EQ(next_to_move(), "w");
    EXPECT_TRUE(moved.handover().forced());
    second() = moved;
    EXPECT_EQ(next_to_move(), "top");
}

TEST_F(SecondLegTest, StaysWhileItIsUsedFromElsewhere) {
    top().set_node("n3");
    EXPECT_EQ(next_to_move(), "");
    miss_leg(1);
    EXPECT_EQ(next_to_move(), "w");
}

TEST_F(SecondLegTest, GoesIfItsReceiptIsWaitedFor) {
    top().set_node("n3");
    model::change_owner(top(), 1);
    EXPECT_EQ(next_to_move(), "w");
}

TEST_F(SecondLegTest, NobodyCanSendItThere) {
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

/// The mirror is a leg of what n2 serves to a host, and only the link between n1 and n2 is broken.
struct MissedLegTest : OwnerChoiceTest {
    MissedLegTest() {
        put_volume_on_top();
        top().set_node("n2");
        top().clear_standbys();
        member(1).set_disk_uuid("uuid-n3");
        miss_leg(0);
    }
    v1::Volume& add_front(const std::string& node) {
        v1::Volume& front = cluster.volumes["top/front1"] = top();
        front.set_uuid("uuid-front");
        front.set_front_of("uuid-top");
        front.set_node(node);
        return front;
    }
    void reach_leg_for(seconds while_so) {
        statuses.online["n2"].clear_volumes();
        EXPECT_FALSE(moves_within(while_so));
        miss_leg(0);
    }
};

/// As over a link that carries no block: see sys/stalls.h.
TEST_F(MissedLegTest, ShortBreaksAddUp) {
    EXPECT_FALSE(moves_within(seconds(26)));
    reach_leg_for(seconds(35));
    EXPECT_TRUE(moves_within(seconds(26)));
}

TEST_F(MissedLegTest, NotThoseThatAreFarApart) {
    EXPECT_FALSE(moves_within(seconds(26)));
    reach_leg_for(OwnerChoice::kMended);
    EXPECT_FALSE(moves_within(seconds(26)));
}

TEST_F(MissedLegTest, FollowsAFrontThatCannotStartOnTheWinningSide) {
    v1::VolumeStatus& told = *statuses.online["n2"].mutable_volumes(0);
    told.clear_unreached();
    told.set_waits("waits for a connection to leg v on node n1");
    top().mutable_handover()->set_forced(true);
    model::record_decision(top(), 1);
    EXPECT_FALSE(moves_within(OwnerChoice::kLost * 2)) << "nobody has won";
    volume().mutable_placement()->set_preferred_site("a");
    for (const char* node : {"n2", "n3"}) {
        (*cluster.nodes[node].mutable_labels())["site"] = "a";
    }
    ASSERT_TRUE(moves_within(OwnerChoice::kLost + seconds(1)));
    EXPECT_EQ(moved.handover().reason(), "node n2 does not reach node n1");
    top().mutable_handover()->set_forced(false);
    top().mutable_handover()->set_released(true);
    EXPECT_FALSE(moves_within(OwnerChoice::kLost)) << "a planned change is taken back";
    top().set_mode(v1::MODE_ACTIVE_ACTIVE);
    EXPECT_TRUE(moves_within(OwnerChoice::kLost + seconds(1))) << "one of several fronts is not";
}

TEST_F(MissedLegTest, ComesToTheWinningSideByForce) {
    volume().mutable_placement()->set_preferred_site("a");
    (*cluster.nodes["n3"].mutable_labels())["site"] = "a";
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_TRUE(moved.handover().forced());
    member(1).set_sync(v1::LogicalDisk::STALE);
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_FALSE(moved.handover().forced()) << "that side cannot do without the owner";
}

TEST_F(MissedLegTest, NotEvenByForceWhileAFrontHasNoDaemonToFollowIt) {
    volume().mutable_placement()->set_preferred_site("a");
    (*cluster.nodes["n3"].mutable_labels())["site"] = "a";
    v1::Volume& front = add_front("n4");
    EXPECT_FALSE(moves_within(seconds(600)));
    front.set_shut(true);
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_TRUE(moved.handover().forced());
}

TEST_F(MissedLegTest, GoesToAThirdNode) {
    EXPECT_FALSE(moves_within(OwnerChoice::kLost)) << "a head may ask for it";
    ASSERT_TRUE(moves_within(seconds(1)));
    EXPECT_EQ(moved.owner(), 2U);
    EXPECT_FALSE(moved.handover().forced());
    EXPECT_EQ(moved.handover().reason(), "node n2 does not reach node n1");
}

TEST_F(MissedLegTest, OrToWhoMissesItIfThatNeedsNoMemberOfTheOwner) {
    volume().mutable_standbys()->RemoveLast();
    member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_FALSE(moves_within(seconds(600)));
    member(1).set_sync(v1::LogicalDisk::IN_SYNC);
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.owner(), 1U);
}

TEST_F(MissedLegTest, NotThereWhileItsOwnerIsAboutToGiveThatCopyUp) {
    volume().mutable_standbys()->RemoveLast();
    see("n2", {});
    v1::VolumeStatus& told = *statuses.online["n1"].add_volumes();
    told.set_uuid("uuid-v");
    told.add_unreached(member(1).uuid());
    EXPECT_FALSE(moves_within(seconds(600)));
}

TEST_F(MissedLegTest, NotWhileAnotherFrontReachesIt) {
    v1::Volume& front = add_front("n3");
    EXPECT_FALSE(moves_within(seconds(600)));
    front.set_shut(true);
    EXPECT_TRUE(moves_within(seconds(60)));
}

TEST_F(MissedLegTest, AFrontThatCannotStartDoesNotKeepIt) {
    top().set_mode(v1::MODE_ACTIVE_ACTIVE);
    v1::Volume& front = add_front("n1");
    front.mutable_handover()->set_released(true);
    model::record_decision(front, 1);
    EXPECT_FALSE(moves_within(seconds(600))) << "it may be about to";
    v1::VolumeStatus& told = *statuses.online["n1"].add_volumes();
    told.set_uuid("uuid-front");
    told.set_waits("waits for a connection to another leg");
    ASSERT_TRUE(moves_within(seconds(60)));
    EXPECT_EQ(moved.handover().reason(), "node n2 does not reach node n1");
}

TEST_F(MissedLegTest, NotOutOfItsPreferredSite) {
    volume().mutable_placement()->set_preferred_site("a");
    (*cluster.nodes["n1"].mutable_labels())["site"] = "a";
    EXPECT_FALSE(moves_within(seconds(600)));
}

TEST_F(MissedLegTest, OnlyAChangeByHandIsMendedWithoutAPause) {
    ASSERT_TRUE(moves_within(seconds(60)));
    move_and_serve();
    EXPECT_FALSE(moves_within(seconds(60)));
    v1::ActivateVolumeRequest request;
    request.set_volume("v");
    moved = std::get<v1::Volume>(by_hand(request).value().edits.at(0));
    move_and_serve();
    EXPECT_TRUE(moves_within(OwnerChoice::kLost + seconds(1)));
}

/// Of hosts with different views the majority decides, and only a strict one moves anything.
TEST_F(OwnerChoiceTest, MoreHostsThanReachTheOwnerDecide) {
    see("n1", {"h1"});
    see("n2", {"h2"});
    EXPECT_FALSE(moves_within(OwnerChoice::kNeverThere * 2)) << "one each";
    see("n1", {"h1", "h3"});
    EXPECT_FALSE(moves_within(OwnerChoice::kNeverThere * 2)) << "more at the owner";
    see("n1", {"h1"});
    see("n2", {"h2", "h3"});
    ASSERT_TRUE(moves_within(OwnerChoice::kLost + seconds(2)));
    EXPECT_EQ(moved.owner(), 1U);
    move_and_serve();
    EXPECT_FALSE(moves_within(OwnerChoice::kNeverThere * 2)) << "h1 alone does not get it back";
}

TEST_F(OwnerChoiceTest, OfSeveralStandbysTheOneThatMostReach) {
    see("n1", {});
    see("n2", {"h1"});
    see("n3", {"h1", "h2"});
    ASSERT_TRUE(moves_within(OwnerChoice::kLost + seconds(2)));
    EXPECT_EQ(moved.owner(), 2U);
}

TEST_F(OwnerChoiceTest, HostsAreNotFollowedToADiskThatHangs) {
    statuses.online["n2"].mutable_disks(0)->set_problem(sys::kDiskHangs);
    see("n1", {});
    see("n3", {"h1"});
    ASSERT_TRUE(moves_within(OwnerChoice::kLost + seconds(2)));
    EXPECT_EQ(moved.owner(), 2U);
}

/// Nobody has lost anything: somebody may be about to type the next line.
TEST_F(OwnerChoiceTest, HostThatWasNeverAtTheOwnerHasToWait) {
    see("n1", {});
    see("n2", {});
    EXPECT_FALSE(moves_within(OwnerChoice::kNeverThere));
    see("n2", {"h1"});
    EXPECT_FALSE(moves_within(OwnerChoice::kNeverThere));
    EXPECT_TRUE(moves_within(seconds(2))) << "but not for ever";
}

TEST_F(OwnerChoiceTest, HostThatRebootsMovesNothing) {
    see("n1", {"h2"});
    EXPECT_FALSE(moves_within(OwnerChoice::kLost - seconds(5)));
    see("n2", {"h2"});
    EXPECT_FALSE(moves_within(seconds(120)));
    see("n2", {"h1", "h2"});
    EXPECT_FALSE(moves_within(OwnerChoice::kLost * 2));
    see("n1", {"h1", "h2"});
    EXPECT_FALSE(moves_within(OwnerChoice::kNeverThere * 2));
}

TEST_F(OwnerChoiceTest, NodeThatCannotTellCountsForNothing) {
    statuses.online["n1"].clear_connected();
    EXPECT_FALSE(moves_within(OwnerChoice::kNeverThere * 2));
    see("n1", {});
    statuses.online["n2"].clear_connected();
    EXPECT_FALSE(moves_within(OwnerChoice::kNeverThere * 2));
}

/// The daemon of the owner's node has to hand over.
TEST_F(OwnerChoiceTest, OwnerThatIsOfflineIsNotForThis) {
    see("n1", {});
    EXPECT_FALSE(moves_within(seconds(10)));
    const v1::NodeStatus told = statuses.online["n1"];
    lose("n1", {});
    EXPECT_FALSE(moves_within(OwnerChoice::kNeverThere * 2));
    statuses.online["n1"] = told;
    EXPECT_TRUE(moves_within(seconds(2))) << "the hosts have waited long enough";
}

TEST_F(OwnerChoiceTest, NothingMovesToWhereItCouldNotStart) {
    see("n1", {});
    member(0).set_disk_uuid("uuid-n3");
    lose("n3", {});
    EXPECT_FALSE(moves_within(OwnerChoice::kNeverThere * 2)) << "no receipt from n3";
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

TEST_F(OwnerChoiceTest, NewOwnerHasMoreTimeThanItWaitsForAMember) {
    constexpr seconds kLongPatience{300};
    choice = OwnerChoice(seconds(0), kLongPatience);
    see("n1", {"h1"});
    ASSERT_TRUE(moves_within(OwnerChoice::kNeverThere + seconds(2)));
    hand_over();
    EXPECT_FALSE(moves_within(kLongPatience + seconds(10)));
    EXPECT_TRUE(moves_within(plan::kTimeToServe));
}

TEST_F(OwnerChoiceTest, VolumeGoesBackIfItIsNotServed) {
    see("n1", {"h1"});
    ASSERT_TRUE(moves_within(OwnerChoice::kLost + seconds(2)));
    hand_over();
    EXPECT_FALSE(moves_within(plan::kTimeToServe));
    ASSERT_TRUE(moves_within(seconds(2)));
    EXPECT_EQ(moved.owner(), 0U);
    EXPECT_EQ(moved.handover().reason(), "node n2 could not serve it");
    hand_over();
    EXPECT_FALSE(moves_within(2 * plan::kTimeToServe)) << "it may just take long";
}

/// Somebody has given it to n3, which has all receipts and reaches no member.
struct NotServedTest : OwnerChoiceTest {
    NotServedTest() {
        moved = volume();
        model::change_owner(moved, 2);
        model::record_decision(moved, 1);
        hand_over();
        for (const char* node : {"n1", "n2", "n3"}) {
            v1::VolumeStatus& told = *statuses.online[node].add_volumes();
            told.set_uuid("uuid-v");
            told.set_waits("waits for a connection");
        }
    }
};

TEST_F(NotServedTest, VolumeGoesBack) {
    model::note_own_move(volume(), std::chrono::milliseconds(time).count());
    EXPECT_FALSE(moves_within(plan::kTimeToServe));
    ASSERT_TRUE(moves_within(seconds(2)));
    EXPECT_EQ(moved.owner(), 0U);
    EXPECT_FALSE(moved.handover().forced());
    EXPECT_EQ(moved.handover().reason(), "node n3 could not serve it");
}

TEST_F(NotServedTest, OrToAnotherIfTheOwnerBeforeIsGone) {
    member(0).set_sync(v1::LogicalDisk::STALE);
    lose("n1", {});
    ASSERT_TRUE(moves_within(2 * plan::kTimeToServe));
    EXPECT_EQ(moved.owner(), 1U);
}

TEST_F(NotServedTest, ThirdNodeIsTriedWhenTwoCouldNot) {
    see("n3", {"h1"});
    ASSERT_TRUE(moves_within(2 * plan::kTimeToServe));
    hand_over();
    ASSERT_TRUE(moves_within(2 * plan::kTimeToServe));
    EXPECT_EQ(moved.owner(), 1U);
}

TEST_F(NotServedTest, NotIfNobodyCouldServeIt) {
    statuses.online["n2"].mutable_disks(0)->clear_path();
    EXPECT_FALSE(moves_within(10 * plan::kTimeToServe));
}

TEST_F(NotServedTest, NotIfItsOwnerWaitsForNothing) {
    statuses.online["n3"].clear_volumes();
    EXPECT_FALSE(moves_within(10 * plan::kTimeToServe));
}

TEST_F(NotServedTest, TimeCountsFromTheLastReceipt) {
    volume() = moved;
    EXPECT_FALSE(moves_within(10 * plan::kTimeToServe));
    hand_over();
    EXPECT_FALSE(moves_within(plan::kTimeToServe - seconds(1)));
}

TEST_F(NotServedTest, AttemptsBecomeRare) {
    int moves = 0;
    for (const seconds end = time + std::chrono::hours(4); moves_within(end - time); ++moves) {
        hand_over();
    }
    EXPECT_EQ(moves, 15) << "back; then there and back, with pauses of 2 to 64 minutes";
}

/// Its first owner is lost, and comes back.
struct FailbackTest : OwnerChoiceTest {
    FailbackTest() {
        choice = OwnerChoice(kFailback);
        volume().add_hosts("h");
        model::take_elsewhere(volume(), 1);
        moved = volume();
        move_and_serve();
    }
};

TEST_F(FailbackTest, VolumeGoesHomeAfterAWhile) {
    EXPECT_FALSE(moves_within(kFailback));
    ASSERT_TRUE(moves_within(seconds(2)));
    EXPECT_EQ(moved.owner(), 0U);
    EXPECT_FALSE(moved.has_home());
    EXPECT_EQ(moved.handover().reason(), "node n1, where it belongs, has been well for 600 s");
    move_and_serve();
    EXPECT_FALSE(moves_within(kFailback * 2));
}

TEST_F(FailbackTest, FirstOwnerHasToBeWellAllTheTime) {
    EXPECT_FALSE(moves_within(kFailback - seconds(5)));
    member(0).set_sync(v1::LogicalDisk::REBUILDING);
    EXPECT_FALSE(moves_within(kFailback)) << "not all copies are there";
    member(0).set_sync(v1::LogicalDisk::IN_SYNC);
    EXPECT_FALSE(moves_within(kFailback - seconds(5)));
    see("n1", {"h1", "h2"});
    EXPECT_FALSE(moves_within(kFailback * 2)) << "h3 would lose its way";
    see("n1", {"h1", "h2", "h3"});
    EXPECT_FALSE(moves_within(kFailback - seconds(5)));
    lose("n1", {});
    EXPECT_FALSE(moves_within(kFailback));
}

TEST_F(FailbackTest, VolumeStaysIfNobodyWantsItBack) {
    choice = OwnerChoice(seconds(0));
    EXPECT_FALSE(moves_within(kFailback * 2));
}

TEST_F(FailbackTest, PreferredSiteGetsItsVolumesBackUnasked) {
    choice = OwnerChoice(seconds(0));
    (*cluster.nodes["n1"].mutable_labels())["site"] = "a";
    volume().mutable_placement()->set_preferred_site("a");
    EXPECT_FALSE(moves_within(OwnerChoice::kPreferred));
    ASSERT_TRUE(moves_within(seconds(62))) << "two minutes after the last change";
    EXPECT_EQ(moved.owner(), 0U);
}

TEST_F(FailbackTest, VolumeDoesNotLeaveItsPreferredSite) {
    (*cluster.nodes["n2"].mutable_labels())["site"] = "a";
    volume().mutable_placement()->set_preferred_site("a");
    EXPECT_FALSE(moves_within(kFailback * 2));
}

TEST_F(FailbackTest, LegLeavesItsPreferredSiteIfAllGoBack) {
    (*cluster.nodes["n2"].mutable_labels())["site"] = "a";
    volume().mutable_placement()->set_preferred_site("a");
    volume().set_leg_of("uuid-top");
    choice = OwnerChoice(seconds(0));
    EXPECT_FALSE(moves_within(kFailback * 2));
    choice = OwnerChoice(kFailback);
    EXPECT_TRUE(moves_within(kFailback * 2));
}

TEST_F(FailbackTest, VolumeStaysWhereItWasToldToBe) {
    model::change_owner(volume(), 0);
    moved = volume();
    move_and_serve();
    model::change_owner(volume(), 1);
    moved = volume();
    move_and_serve();
    EXPECT_FALSE(moves_within(kFailback * 2));
}

/// Who asked for a change has to say what comes next.
TEST_F(OwnerChoiceTest, WhatSomebodyAskedForIsNotTakenBack) {
    see("n1", {"h1"});
    ASSERT_TRUE(moves_within(OwnerChoice::kLost + seconds(2)));
    hand_over();
    volume().mutable_handover()->set_decided_unix_ms(1);
    EXPECT_FALSE(moves_within(OwnerChoice::kNeverThere * 2));
}

/// The worst of all networks: whoever owns the volume has just lost the hosts.
TEST_F(OwnerChoiceTest, VolumeDoesNotGoBackAndForthForEver) {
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
