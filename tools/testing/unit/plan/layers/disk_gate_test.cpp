// SPDX-License-Identifier: Apache-2.0
// The gate that maps the slices of a member on its disk.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/dm-dnvme.h>

#include "fixtures/multi_node_world.h"
#include "fixtures/sample.h"
#include "model/controllers.h"
#include "model/owner_change.h"
#include "model/slices.h"
#include "plan/actions/slices.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"

namespace dnvme::plan {
namespace {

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

/// In sectors. The first slice is on the member's own disk.
using Slices = std::vector<model::DiskSlice>;

v1::LogicalDisk member_on(const Slices& slices, int id = 0) {
    v1::LogicalDisk member;
    member.set_uuid(sample_uuid("ab", id));
    member.set_disk_uuid(slices[0].disk_uuid);
    member.set_offset_bytes(slices[0].offset * model::kSector);
    for (const model::DiskSlice& slice : slices)
        model::add_slice(
            member, {slice.disk_uuid, slice.offset * model::kSector, slice.size * model::kSector});
    return member;
}

std::vector<DmDevice> devices_on(const Slices& slices, int id = 0) {
    return disk_devices({.volume = v1::Volume(), .leg = leg_at(7), .drain_ms = 3000},
                        member_on(slices, id));
}

/// The device that maps the disks.
DmDevice device_on(const Slices& slices, int id = 0) {
    return devices_on(slices, id).front();
}

const Slices kSlices = {{"d", 2048, 1000}, {"e", 9000, 200}, {"d", 5000, 400}};

TEST(DiskGate, MapsOneSliceByItsOffset) {
    EXPECT_THAT(
        device_on({{"d", 2048, 1000}}).table,
        ElementsAre(DmTarget{0, 1000, "dnvme",
                             "7 8 1 {disk:d} 2048 4 write_through drain_ms 3000 idle_time"}));
}

TEST(DiskGate, IsStackedOnALinearDeviceForSeveralSlices) {
    const DmDevice slices = device_on(kSlices);
    EXPECT_THAT(slices.table, ElementsAre(DmTarget{0, 1000, "linear", "{disk:d} 2048"},
                                          DmTarget{1000, 200, "linear", "{disk:e} 9000"},
                                          DmTarget{1200, 400, "linear", "{disk:d} 5000"}));
    EXPECT_THAT(devices_on(kSlices).back().table,
                ElementsAre(DmTarget{
                    0, 1600, "dnvme",
                    "7 8 1 {dm:" + slices.uuid + "} 0 4 write_through drain_ms 3000 idle_time"}));
}

TEST(DiskGate, NeedsTheDiskUpToItsLastSector) {
    const auto sizes = size_requirements(device_on({kSlices[0]}).table[0]);
    ASSERT_EQ(sizes.size(), 1U);
    EXPECT_EQ(sizes[0].reference, "{disk:d}");
    EXPECT_EQ(sizes[0].sectors, 3048U);
}

TEST(DiskGate, IsNotLoadedOverSectorsOfAnotherMember) {
    const v1::LogicalDisk other = member_on({{"d", 0, 100000}}, 2);
    KernelState actual;
    for (const DmDevice& device :
         {device_on(kSlices), device_on({{"d", 8000, 8}}, 1), standby_gate(leg_at(7), other, 0),
          gate_over_frontend(leg_at(7), member_on({{"d", 0, 100000}}, 3), "f", 0)})
        actual.dm[device.uuid] = device;
    const auto is_free = [&](const Slices& slices, int id) {
        return slice_in_the_way(CreateDm{device_on(slices, id)}, actual) == nullptr;
    };
    EXPECT_TRUE(is_free({{"d", 3048, 1952}, {"d", 9000, 200}}, 4));
    EXPECT_TRUE(is_free(kSlices, 0));
    EXPECT_TRUE(is_free({{"d", 8000, 8}, {"e", 0, 8}}, 1))
        << "the member's own gate is not a conflict";
    EXPECT_FALSE(is_free({{"d", 3040, 16}}, 4));
    EXPECT_FALSE(is_free({{"e", 9192, 16}}, 4));
    EXPECT_FALSE(is_free({{"e", 0, 8}, {"d", 8000, 8}}, 4));
}

/// A mirror on n1 and n2. The disk of a member has returned under another device number.
struct ReturnedDisk : MultiNode {
    ReturnedDisk(const std::string& node, int number)
        : uuid(kGateKind.dm_uuid(member(number).uuid())),
          before(kernels.at(node).dm.at(uuid)),
          reload("reload dm device " + before.name) {
        const std::string_view disk = leg_device(before);
        std::string& params = kernels.at(node).dm.at(uuid).table[0].params;
        params.replace(params.find(disk), disk.size(), "259:9");
    }
    void hold(int number) {
        kernels.at("n1").dm.at(kRdataKind.dm_uuid(member(number).uuid())).leg = DNVME_STATE_HELD;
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

/// Member 0 gets its last MiB from another place. Returns the dm uuid of its slices.
std::string split_member(MultiNode& world) {
    v1::LogicalDisk& member = world.member(0);
    model::cut_member(member, member.size_bytes() - model::kMiB);
    model::add_slice(member, {member.disk_uuid(), 512 * model::kGiB, model::kMiB});
    return kSlicesKind.dm_uuid(member.uuid());
}

TEST(ReturnedDiskGate, HasItsSlicesReloadedBeforeHeldIoIsRetried) {
    ReturnedDisk world("n1", 0);
    const std::string uuid = split_member(world);
    world.settle();
    DmDevice& slices = world.kernels.at("n1").dm.at(uuid);
    const std::string reload = describe(ReloadDm{slices});
    slices.table[1].params = "259:9 0";
    world.hold(0);
    const auto plan = world.plan_with_release();
    ASSERT_GE(plan.size(), 2U);
    EXPECT_EQ(plan[0], reload);
    EXPECT_THAT(plan[1], StartsWith("resubmit"));
    EXPECT_THAT(plan, Not(Contains(StartsWith(world.reload))));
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
TEST(ReturnedDiskGate, StaleMemberIsNotReloadedWhileItMayBeFenced) {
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
