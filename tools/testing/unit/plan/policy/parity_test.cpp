// SPDX-License-Identifier: Apache-2.0
// A leg with parity that has stopped, and lacks a member.
#include "model/parity.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/sample.h"
#include "fixtures/world.h"
#include "model/controllers.h"
#include "model/layout.h"
#include "model/owner_change.h"
#include "model/topology.h"
#include "plan/layers/stack.h"
#include "plan/policy/members.h"

namespace dnvme::plan {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::SizeIs;

/// An assembled volume of n1 with its members spread over all nodes. n2, if it exists, is a
/// standby.
struct Parity : World {
    Parity(v1::Redundancy redundancy, int nodes) : World(nodes_with_disks(nodes)) {
        v1::Volume& added = add_volume(store, "v0", 1, redundancy);
        if (nodes > 1)
            add_standby(added, "n2");
        place(store, added, "n1");
        settle();
    }
    v1::Volume& volume() { return store.volumes.at("v0"); }
    v1::LogicalDisk& member(int number) {
        return *volume().mutable_legs(0)->mutable_members(number);
    }
    bool runs(const std::string& node) {
        return kernels[node].dm.contains(kThinKind.dm_uuid(volume().legs(0).uuid()));
    }
    void trust() {
        model::restart(volume(), "");
        model::trust_parity(volume());
    }
    /// The owner n1 is lost together with member 0.
    void lose_the_owner() {
        lose_power("n1");
        model::change_owner(volume(), 1);
        model::force_owner_change(volume());
    }
    void run_the_others() {
        for (int i = 0; i < 4; i++) {
            for (const char* node : {"n2", "n3", "n4"})
                run(node);
        }
    }
};

class WithParity : public testing::TestWithParam<std::tuple<v1::Redundancy, int>> {
  protected:
    /// The leg was running without member 1 when its owner lost power.
    static Parity stopped() {
        Parity world(std::get<0>(GetParam()), std::get<1>(GetParam()));
        world.member(1).set_sync(v1::LogicalDisk::STALE);
        world.member(1).set_bitmap_covers(true);
        world.lose_power("n1");
        world.settle();
        return world;
    }
};
INSTANTIATE_TEST_SUITE_P(Nodes, WithParity,
                         testing::Combine(testing::Values(v1::REDUNDANCY_RAID5,
                                                          v1::REDUNDANCY_RAID6),
                                          testing::Values(1, 4)));

TEST_P(WithParity, DegradedLegStartsOnlyIfParityIsTrusted) {
    Parity world = stopped();
    EXPECT_FALSE(world.runs("n1"));
    world.trust();
    world.settle();
    EXPECT_TRUE(world.runs("n1"));
    EXPECT_FALSE(world.member(1).bitmap_covers());
}

/// The first leg has grown, and the second one loses a member before it has.
TEST(Raid6, DegradedLegDoesNotGrow) {
    World world(nodes_with_disks(1));
    add_volume(world.store, "v0", 2, v1::REDUNDANCY_RAID6);
    world.settle();
    const auto leg = [&](int number) { return world.store.volumes.at("v0").mutable_legs(number); };
    const auto first_of = [&](int number) { return leg(number)->mutable_members(0); };
    const auto sectors = [&](int number) {
        const std::string uuid = kRaidKind.dm_uuid(leg(number)->uuid());
        return world.kernels["n1"].dm.at(uuid).sectors();
    };
    const std::uint64_t before = sectors(1);
    grow(world.store, "v0", model::kGiB);
    world.run("n1", world.plan("n1").size() / 2);
    ASSERT_GT(sectors(0), before);
    first_of(1)->set_sync(v1::LogicalDisk::STALE);
    world.settle();
    EXPECT_GT(sectors(0), before);
    EXPECT_EQ(sectors(1), before);
    for (const auto sync : {v1::LogicalDisk::STALE, v1::LogicalDisk::REBUILDING}) {
        first_of(0)->set_sync(sync);
        world.settle();
    }
    EXPECT_EQ(world.kernels["n1"].dm.at(kGateKind.dm_uuid(first_of(0)->uuid())).sectors(),
              first_of(0)->size_bytes() / model::kSector);
    first_of(0)->set_sync(v1::LogicalDisk::IN_SYNC);
    first_of(1)->set_sync(v1::LogicalDisk::REBUILDING);
    world.settle();
    EXPECT_EQ(sectors(1), before);
    first_of(1)->set_sync(v1::LogicalDisk::IN_SYNC);
    world.settle();
    EXPECT_EQ(sectors(1), sectors(0));
}

TEST(Raid6, LeaseGateDropsAMemberBeforeTheArrayDoes) {
    Parity world(v1::REDUNDANCY_RAID6, 4);
    world.member(1).set_sync(v1::LogicalDisk::STALE);
    std::vector<std::string> reloads = sentences(world.plan("n1"));
    std::erase_if(reloads, [](const std::string& line) { return !line.starts_with("reload"); });
    EXPECT_THAT(reloads, testing::ElementsAre(HasSubstr("device dnvme-leg-"),
                                              HasSubstr("device dnvme-raid-")));
}

TEST_P(WithParity, TrustInParityLastsForOneStart) {
    Parity world = stopped();
    world.trust();
    world.settle();
    world.lose_power("n1");
    world.settle();
    EXPECT_FALSE(world.runs("n1"));
}

/// The leg may have been written to before the store records that it serves.
TEST_P(WithParity, TrustInParityEndsWithAPowerLossDuringTheStart) {
    int begun = 0;
    for (std::size_t steps = 1; steps < 40; steps++) {
        Parity world = stopped();
        world.trust();
        while (!testing::Value(sentences(world.plan("n1")), Contains(HasSubstr("all parity")))) {
            for (const auto& [name, node] : model::Cluster(world.store).nodes)
                world.run(name, name == "n1" ? 1 : SIZE_MAX);
        }
        world.run("n1", steps);
        if (!world.runs("n1") || !model::trusts_parity(world.volume()))
            continue;
        begun++;
        world.lose_power("n1");
        world.settle();
        EXPECT_FALSE(world.runs("n1")) << steps;
    }
    EXPECT_GT(begun, 0);
}

/// Invariant 5: the previous owner may still read from its local member.
TEST(Parity, MemberLostWithTheOwnerBecomesStaleAfterTheLeaseExpires) {
    Parity world(v1::REDUNDANCY_RAID5, 4);
    world.lose_the_owner();
    world.run_the_others();
    EXPECT_THAT(world.decide("n2").unreceipted, IsEmpty());

    model::trust_parity(world.volume());
    const MemberDecisions waits = world.decide("n2");
    EXPECT_THAT(waits.records, IsEmpty());
    ASSERT_THAT(waits.unreceipted, SizeIs(1));
    MemberHistory history;
    history.expired = {waits.unreceipted.begin()->first};
    world.store = with_records(world.store, world.decide("n2", history).records, 0);
    EXPECT_EQ(world.member(0).sync(), v1::LogicalDisk::STALE);
    EXPECT_FALSE(world.member(0).bitmap_covers());
    world.run_the_others();
    EXPECT_TRUE(world.runs("n2"));
}

TEST(Parity, IsResynchronizedIfAllMembersReturnInTime) {
    Parity world(v1::REDUNDANCY_RAID5, 1);
    world.lose_power("n1");
    world.trust();
    std::vector<std::string> all;
    for (int i = 0; i < 4; i++) {
        std::ranges::copy(sentences(world.plan("n1")), std::back_inserter(all));
        world.run("n1");
    }
    EXPECT_TRUE(world.runs("n1"));
    EXPECT_THAT(all, Contains(HasSubstr("resynchronize the dirty regions")));
    EXPECT_THAT(all, Not(Contains(HasSubstr("all parity"))));
}

}  // namespace
}  // namespace dnvme::plan
