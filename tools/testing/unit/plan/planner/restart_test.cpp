// SPDX-License-Identifier: Apache-2.0
// A node restarts while its writes to remote members are still in flight.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/random_cluster.h"
#include "fixtures/sample.h"
#include "fixtures/world.h"
#include "model/owner_change.h"
#include "model/topology.h"
#include "plan/layers/frontend/frontend.h"
#include "plan/layers/gate/gate.h"

namespace dnvme::plan {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

/// An assembled volume without standbys, with a member on each of n1, n2, ...
struct Spread : World {
    explicit Spread(v1::Redundancy redundancy = v1::REDUNDANCY_RAID1, int nodes = 3,
                    const std::string& owner = "n1")
        : World(nodes_with_disks(nodes)) {
        v1::Volume& added = add_volume(store, "v0", 1, redundancy);
        place(store, added, owner);
        attach(added, "h0");
        settle();
        EXPECT_TRUE(serves(owner));
    }
    v1::Volume& volume() { return store.volumes.at("v0"); }
    const v1::LogicalDisk& member(int number) { return volume().legs(0).members(number); }
    bool serves(const std::string& node) {
        return kernels[node].dm.contains(kFrontendKind.dm_uuid(volume().uuid()));
    }
    std::string down(const std::string& node) {
        const Desired desired = desire(node);
        const auto why = desired.down.find(volume().uuid());
        return why == desired.down.end() ? "" : why->second;
    }
};

TEST(Restart, TheMembersOnOtherNodesAreFencedOffFirst) {
    Spread world;
    const std::uint64_t epoch = world.volume().legs(0).epoch();
    world.lose_power("n1");
    EXPECT_THAT(sentences(world.plan("n1")), ElementsAre(HasSubstr("must be fenced")))
        << "nothing is built in this run";
    EXPECT_THAT(world.down("n1"), HasSubstr("before its restart"));
    world.run("n1");
    EXPECT_EQ(world.volume().legs(0).epoch(), epoch + 1);
    world.run("n1");
    EXPECT_EQ(world.down("n1"), "waits for the receipt of disk d1 on node n2");
    EXPECT_FALSE(world.serves("n1"));

    EXPECT_THAT(sentences(world.plan("n2")).front(),
                testing::StartsWith("fence dm device dnvme-gate-"));
    world.settle();
    EXPECT_TRUE(world.serves("n1"));
    EXPECT_THAT(world.exposed(), IsEmpty());
    for (const v1::Receipt& receipt : world.volume().owner_change().receipts())
        EXPECT_TRUE(receipt.drained());
}

/// Checks the fixture on which the other tests rely: World detects a missing fence.
TEST(Restart, WithoutBootIdsAnOldWriteCanReachAMember) {
    Spread world;
    world.volume().clear_boot();
    world.tells_boots = false;
    world.lose_power("n1");
    world.settle();
    EXPECT_TRUE(world.serves("n1"));
    EXPECT_THAT(world.exposed(), ElementsAre(kGateKind.dm_uuid(world.member(1).uuid())));
}

/// The recorded boot id does not matter, because the store may have been restored from a backup.
TEST(Restart, DaemonRestartChangesNoDevice) {
    Spread world;
    EXPECT_THAT(world.plan("n1"), IsEmpty());
    const v1::Volume before = world.volume();
    model::record_boot(world.volume(), "another");
    EXPECT_THAT(sentences(world.plan("n1")),
                ElementsAre("record that volume v0 is assembled in this boot of the node"));
    world.settle();
    EXPECT_EQ(world.volume().SerializeAsString(), before.SerializeAsString());
}

/// No write to a local member can survive the restart.
TEST(Restart, VolumeWithOnlyLocalMembersNeedsNoFencing) {
    Spread world(v1::REDUNDANCY_RAID1, 1);
    const v1::Volume before = world.volume();
    world.lose_power("n1");
    world.run("n1");
    EXPECT_TRUE(world.serves("n1"));
    EXPECT_EQ(world.volume().SerializeAsString(), before.SerializeAsString());
}

TEST(Restart, SecondRestartDiscardsEarlierReceipts) {
    Spread world;
    world.lose_power("n1");
    world.run("n1");
    world.run("n2");
    ASSERT_TRUE(model::is_fenced_off(world.volume(), world.member(1)));
    world.run("n2");
    world.lose_power("n1");
    world.run("n1");
    EXPECT_FALSE(model::is_fenced_off(world.volume(), world.member(1)));
    world.settle();
    EXPECT_TRUE(world.serves("n1"));
    EXPECT_THAT(world.exposed(), IsEmpty());
}

/// The node of the member is offline. Old writes must not reach the member when it rejoins.
TEST(Restart, MemberWithoutReceiptBecomesStaleAndIsFencedOnReturn) {
    Spread world;
    world.lose_power("n1");
    for (int i = 0; i < 3; i++)
        world.run("n1");
    const MemberDecisions waits = world.decide("n1");
    EXPECT_THAT(waits.absent, ElementsAre(world.member(1).uuid()));
    EXPECT_THAT(waits.records, IsEmpty());

    MemberHistory history;
    history.given_up = waits.absent;
    const MemberDecisions over = world.decide("n1", history);
    ASSERT_THAT(over.records, SizeIs(1));
    EXPECT_EQ(over.records[0].to, v1::LogicalDisk::STALE);
    world.store = with_records(world.store, over.records, 0);
    world.run("n1");
    EXPECT_TRUE(world.serves("n1"));
    EXPECT_THAT(world.exposed(), IsEmpty());

    world.settle();
    EXPECT_TRUE(model::is_fenced_off(world.volume(), world.member(1)));
    EXPECT_THAT(world.exposed(), IsEmpty());
}

TEST(Restart, AllReceiptsAreAwaitedIfTheOtherMembersDoNotSuffice) {
    for (const auto redundancy : {v1::REDUNDANCY_NONE, v1::REDUNDANCY_RAID5}) {
        Spread world(redundancy, 3, redundancy == v1::REDUNDANCY_NONE ? "n2" : "n1");
        const std::string owner = model::Topology(world.store).node_of(world.volume());
        world.lose_power(owner);
        for (int i = 0; i < 3; i++)
            world.run(owner);
        EXPECT_THAT(world.down(owner), HasSubstr("the receipt of disk"));
        EXPECT_THAT(world.decide(owner).absent, IsEmpty());
        world.settle();
        EXPECT_TRUE(world.serves(owner));
        EXPECT_THAT(world.exposed(), IsEmpty());
    }
}

class RestartAtRandom : public testing::TestWithParam<unsigned> {};
INSTANTIATE_TEST_SUITE_P(Seeds, RestartAtRandom, testing::Range(0U, 40U));

/// Nodes lose power at any moment, and agents crash after any step.
TEST_P(RestartAtRandom, NoOldWriteReachesAMemberInUse) {
    Random random{GetParam()};
    constexpr v1::Redundancy redundancies[] = {v1::REDUNDANCY_NONE, v1::REDUNDANCY_RAID1,
                                               v1::REDUNDANCY_RAID5, v1::REDUNDANCY_RAID10};
    const std::string owner = "n" + std::to_string(1 + random() % 3);
    Spread world(redundancies[GetParam() % 4], 3, owner);
    for (int i = 0; i < 40 && !testing::Test::HasFailure(); i++) {
        const std::string node = "n" + std::to_string(1 + random() % 3);
        if (one_in(random, 6))
            world.lose_power(node);
        world.run(node, one_in(random, 2) ? random() % 12 : SIZE_MAX);
        EXPECT_THAT(world.exposed(), IsEmpty());
    }
    world.settle();
    EXPECT_TRUE(world.serves(owner));
}

}  // namespace
}  // namespace dnvme::plan
