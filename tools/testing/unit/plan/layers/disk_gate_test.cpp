// SPDX-License-Identifier: Apache-2.0
// The gate that maps the slices of a member on its disk.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/dm-dnvme.h>

#include "fixtures/multi_node_world.h"
#include "fixtures/sample.h"
#include "model/controllers.h"
#include "model/growth.h"
#include "model/owner_change.h"
#include "plan/actions/slices.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"

namespace dnvme::plan {
namespace {

using model::DmKind;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

v1::Leg leg_at(std::uint64_t epoch) {
    v1::Leg leg;
    leg.set_epoch(epoch);
    return leg;
}

v1::LogicalDisk member_on(const std::string& disk, const std::vector<Extent>& slices, int id = 0) {
    v1::LogicalDisk member;
    member.set_uuid(sample_uuid("ab", id));
    member.set_disk_uuid(disk);
    member.set_offset_bytes(slices[0].offset * model::kSector);
    member.set_size_bytes(slices[0].length * model::kSector);
    for (std::size_t i = 1; i < slices.size(); i++)
        model::add_slice(member, slices[i].offset * model::kSector,
                         slices[i].length * model::kSector);
    return member;
}

DmDevice gate_on(const std::string& disk, const std::vector<Extent>& slices, int id = 0) {
    return gate_device(leg_at(7), member_on(disk, slices, id), 3000);
}

const std::vector<Extent> kSlices = {{2048, 1000}, {9000, 200}, {5000, 400}};

TEST(DiskGate, MapsOneSliceByItsOffset) {
    EXPECT_THAT(
        gate_on("d", {{2048, 1000}}).table,
        ElementsAre(DmTarget{0, 1000, "dnvme",
                             "7 8 1 {disk:d} 2048 4 write_through drain_ms 3000 idle_time"}));
}

TEST(DiskGate, ListsFurtherSlicesAsExtents) {
    const DmDevice gate = gate_on("d", kSlices);
    EXPECT_THAT(gate.table,
                ElementsAre(DmTarget{0, 1600, "dnvme",
                                     "7 8 1 {disk:d} 2048 10 write_through drain_ms 3000 idle_time "
                                     "extents 2 1000 9000 1200 5000"}));
    EXPECT_EQ(extents_of(gate.table[0]), kSlices);
}

TEST(DiskGate, ExtentsFollowTheBlockSize) {
    v1::Leg leg = leg_at(7);
    leg.set_sector_bytes(4096);
    const DmDevice gate = gate_device(leg, member_on("d", kSlices), 3000);
    EXPECT_EQ(gate.table[0].params,
              "7 8 1 {disk:d} 2048 12 write_through drain_ms 3000 idle_time block_size 4096 "
              "extents 2 1000 9000 1200 5000");
    EXPECT_EQ(cut_to(gate, 1000), gate_device(leg, member_on("d", {kSlices[0]}), 3000));
}

TEST(DiskGate, TruncationDropsTheExtentsBeyondTheEnd) {
    const DmDevice gate = gate_on("d", kSlices);
    EXPECT_EQ(cut_to(gate, 2000), gate);
    EXPECT_EQ(cut_to(gate, 1208), gate_on("d", {kSlices[0], kSlices[1], {5000, 8}}));
    EXPECT_EQ(cut_to(gate, 1200), gate_on("d", {kSlices[0], kSlices[1]}));
    EXPECT_EQ(cut_to(gate, 1008), gate_on("d", {kSlices[0], {9000, 8}}));
    EXPECT_EQ(cut_to(gate, 1000), gate_on("d", {kSlices[0]}));
    EXPECT_EQ(cut_to(gate, 8), gate_on("d", {{2048, 8}}));
}

TEST(DiskGate, NeedsTheDiskUpToItsHighestSector) {
    const auto sizes = size_requirements(gate_on("d", kSlices).table[0]);
    ASSERT_EQ(sizes.size(), 1U);
    EXPECT_EQ(sizes[0].reference, "{disk:d}");
    EXPECT_EQ(sizes[0].sectors, 9200U);
}

TEST(DiskGate, IsNotLoadedOverSectorsOfAnotherGate) {
    const v1::LogicalDisk other = member_on("d", {{0, 100000}}, 2);
    KernelState actual;
    for (const DmDevice& gate :
         {gate_on("d", kSlices), gate_on("d", {{8000, 8}}, 1), standby_gate(leg_at(7), other, 0),
          gate_over_frontend(leg_at(7), member_on("d", {{0, 100000}}, 3), "f", 0)})
        actual.dm[gate.uuid] = gate;
    const auto is_free = [&](const DmDevice& gate) {
        return slice_in_the_way(CreateDm{gate}, actual) == nullptr;
    };
    EXPECT_TRUE(is_free(gate_on("d", {{3048, 1952}, {9200, 8}}, 4)));
    EXPECT_TRUE(is_free(gate_on("e", kSlices, 4)));
    EXPECT_TRUE(is_free(gate_on("d", kSlices)));
    EXPECT_TRUE(is_free(gate_over_frontend(leg_at(7), other, "f", 0)));
    EXPECT_FALSE(is_free(gate_on("d", {{3040, 16}}, 4)));
    EXPECT_FALSE(is_free(gate_on("d", {{4000, 8}, {5392, 8}}, 4)));
    EXPECT_NE(slice_in_the_way(ReloadDm{gate_on("d", {{8000, 1008}}, 1)}, actual), nullptr);
}

/// A mirror on n1 and n2. The disk of a member has returned under another device number.
struct ReturnedDisk : MultiNode {
    ReturnedDisk(const std::string& node, int number)
        : uuid(model::dm_uuid(DmKind::gate, member(number).uuid())),
          before(kernels.at(node).dm.at(uuid)),
          reload("reload dm device " + before.name) {
        const std::string_view disk = leg_device(before);
        std::string& params = kernels.at(node).dm.at(uuid).table[0].params;
        params.replace(params.find(disk), disk.size(), "259:9");
    }
    void hold(int number) {
        kernels.at("n1").dm.at(model::dm_uuid(DmKind::rdata, member(number).uuid())).leg =
            DNVME_STATE_HELD;
    }
    /// The plan of n1 if it retries the held I/O of member 0.
    std::vector<std::string> plan_with_release() {
        MemberDecisions decisions;
        decisions.release.insert(member(0).uuid());
        return sentences(make_plan(store, desire("n1"), probe("n1"), decisions));
    }

    std::string uuid;
    DmDevice before;
    std::string reload;
};

TEST(ReturnedDiskGate, IsReloadedOnTheNodeOfTheDisk) {
    ReturnedDisk world("n2", 1);
    EXPECT_THAT(world.sentences_of("n2"), ElementsAre(describe(ReloadDm{world.before})));
}

TEST(ReturnedDiskGate, IsReloadedBeforeAReleasingOwnerDrains) {
    ReturnedDisk world("n1", 0);
    world.hold(0);
    model::change_owner(world.volume(), 1);
    const auto plan = world.plan_with_release();
    ASSERT_GE(plan.size(), 2U);
    EXPECT_EQ(plan[0], describe(ReloadDm{world.before}));
    EXPECT_THAT(plan[1], StartsWith("resubmit"));
    EXPECT_THAT(plan, Contains("remove dm device " + world.before.name));
}

TEST(ReturnedDiskGate, IsFencedAndNotReloadedAfterTheRelease) {
    ReturnedDisk world("n1", 0);
    world.hold(0);
    model::change_owner(world.volume(), 1);
    model::record_release(world.volume());
    const auto plan = world.plan_with_release();
    EXPECT_THAT(plan, Contains(StartsWith("fence dm device " + world.before.name)));
    EXPECT_THAT(plan, Not(Contains(StartsWith(world.reload))));
}

/// The rollback makes n2 fence the gate, whose epoch is still that of the leg.
TEST(ReturnedDiskGate, OfAStaleMemberIsNotReloadedWhileItMayBeFenced) {
    ReturnedDisk world("n2", 1);
    world.member(1).set_sync(v1::LogicalDisk::STALE);
    model::change_owner(world.volume(), 2);
    model::change_owner(world.volume(), 0);
    ASSERT_THAT(world.sentences_of("n2"),
                Contains(StartsWith("fence dm device " + world.before.name)));
    model::change_owner(world.volume(), 2);
    ASSERT_FALSE(model::is_release_settled(world.volume()));
    EXPECT_THAT(world.sentences_of("n2"), Not(Contains(HasSubstr(world.before.name))));
}

}  // namespace
}  // namespace dnvme::plan
