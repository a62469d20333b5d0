// SPDX-License-Identifier: Apache-2.0
// Multi-active volumes, whose legs have their own owners.
#include "model/multi_active.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/dm-dnvme.h>

#include "fixtures/multi_active_world.h"
#include "model/controllers.h"
#include "model/growth.h"
#include "model/owner_change.h"
#include "model/topology.h"
#include "plan/layers/frontend/frontend.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/thin/pool_layout.h"
#include "plan/state/references.h"
#include "scheduler/grow_legs.h"

namespace dnvme::plan {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

/// The parameter selects whether nodes use heads.
class MultiActiveLegs : public testing::TestWithParam<bool> {};
INSTANTIATE_TEST_SUITE_P(Heads, MultiActiveLegs, testing::Bool());

TEST_P(MultiActiveLegs, FrontendReachesEachLegThroughItsOwner) {
    MultiActiveWorld world(GetParam());
    EXPECT_THAT(world.way("n1", 0),
                HasSubstr(world.local(0) + " 0 2 hold_on_error pass_medium_errors"));
    EXPECT_THAT(world.way("n1", 1), HasSubstr("} 0 2 hold_on_error pass_medium_errors"));
    EXPECT_EQ(world.address("n1", 1), "192.0.2.2");
    EXPECT_EQ(world.way("n2", 1), "") << "n2 does not own the volume";
    EXPECT_FALSE(world.kernels["n2"].subsystems.contains(model::subsystem_nqn(world.leg(1).uuid())))
        << "a leg is not exported to hosts";
    world.expect_one_client();
}

TEST_P(MultiActiveLegs, ALegMovesFromOneNodeToAnother) {
    MultiActiveWorld world(GetParam());
    model::change_owner(world.leg(1), 1);
    world.settle_without_a_break();
    EXPECT_EQ(world.address("n1", 1), "192.0.2.3");
    EXPECT_THAT(world.way("n1", 0), HasSubstr(world.local(0)));
}

TEST_P(MultiActiveLegs, ALegLeavesTheNodeOfTheVolumeAndReturns) {
    MultiActiveWorld world(GetParam());
    model::change_owner(world.leg(0), 1);
    world.settle_without_a_break();
    EXPECT_EQ(world.address("n1", 0), "192.0.2.3");
    EXPECT_FALSE(world.kernels["n1"].dm.contains(kGateKind.dm_uuid(world.member(0))));

    model::change_owner(world.leg(0), 0);
    world.settle_without_a_break();
    EXPECT_THAT(world.way("n1", 0), HasSubstr(world.local(0)));
    EXPECT_FALSE(world.kernels["n1"].connections.contains(
        model::logical_disk_nqn(model::path_uuid(world.top().legs(0), "n3"))));
}

/// Leg 0 returns to n1, which fails to assemble it but runs the rest of its plan.
class LegThatFailsToStart : public testing::Test {
  protected:
    void SetUp() override {
        model::change_owner(world.leg(0), 1);
        world.settle();
        model::change_owner(world.leg(0), 0);
        for (int i = 0; i < 12 && !position_of("create dm device " + gate_name()); i++) {
            for (const char* node : {"n1", "n2", "n3"})
                world.run(node);
        }
        const DmDevice bare = world.kernels["n1"].dm.at(frontend_uuid());
        ASSERT_THAT(dm_devices_below(bare), IsEmpty());
        world.run("n1");
        world.kernels["n1"].dm.at(frontend_uuid()) = bare;
        ASSERT_THAT(world.way("n1", 0), HasSubstr(world.local(0)));
    }
    std::string frontend_uuid() { return kFrontendKind.dm_uuid(world.leg(0).uuid()); }
    std::string gate_name() { return kGateKind.dm_name(world.member(0)); }
    /// The 1-based position of the first step in the plan of n1 that contains @p words; 0 if none.
    std::size_t position_of(const std::string& words) {
        const auto steps = world.plan("n1");
        const auto step = std::ranges::find_if(steps, [&](const Action& action) {
            return describe(action).find(words) != std::string::npos;
        });
        return step == steps.end() ? 0 : step - steps.begin() + 1;
    }
    void expect_that_nothing_waits_in_it() {
        EXPECT_EQ(position_of(gate_name()), 1U);
        EXPECT_EQ(position_of(LegsWorld::frontend(world.leg(0)) + " holds"), 2U);
    }

    MultiActiveWorld world;
};

TEST_F(LegThatFailsToStart, GateFailsIoUntilTheLegIsServed) {
    expect_that_nothing_waits_in_it();
    world.settle_without_a_break();
    const DmDevice& gate = world.kernels["n1"].dm.at(kGateKind.dm_uuid(world.member(0)));
    EXPECT_EQ(gate.leg, DNVME_STATE_LIVE);
}

/// Removing the export of the volume would wait for the host I/O to that leg.
TEST_F(LegThatFailsToStart, DoesNotBlockAFailoverFromItsNode) {
    for (v1::Volume* volume : {&world.top(), &world.leg(0)}) {
        model::change_owner(*volume, volume == &world.top() ? 2 : 1);
        model::force_owner_change(*volume);
    }
    expect_that_nothing_waits_in_it();
    world.settle();
    world.expect_one_client();
}

TEST_P(MultiActiveLegs, TheVolumeMovesAndItsLegsStay) {
    MultiActiveWorld world(GetParam());
    model::change_owner(world.top(), 1);
    world.settle();
    world.expect_one_client();
    EXPECT_EQ(world.way("n1", 0), "");
    EXPECT_EQ(world.address("n2", 0), "192.0.2.1");
    EXPECT_THAT(world.way("n2", 1), HasSubstr(world.local(1)));
    EXPECT_EQ(world.leg(0).epoch(), 1U);
}

/// The frontend of the leg was fenced and has not drained, so it still holds I/O from the volume.
TEST_P(MultiActiveLegs, ForcingASwitchoverOfALegFailsItsHeldIo) {
    MultiActiveWorld world(GetParam());
    const std::string frontend = kFrontendKind.dm_uuid(world.leg(0).uuid());
    model::change_owner(world.leg(0), 1);
    model::force_owner_change(world.leg(0));
    const auto steps = world.plan("n1");
    const auto failed = std::ranges::find(steps, describe(FailAll{.uuid = frontend}), describe);
    ASSERT_NE(failed, steps.end());
    EXPECT_TRUE(std::none_of(steps.begin(), failed, [](const Action& step) {
        return std::holds_alternative<RemoveNamespace>(step) ||
               std::holds_alternative<RemoveDm>(step);
    }));
    world.settle();
    world.expect_one_client();
}

/// The node has one member of each leg, and owns the volume and one leg.
TEST_P(MultiActiveLegs, VolumeAndLegFailOverWhenANodeIsLost) {
    MultiActiveWorld world(GetParam());
    for (v1::Volume* volume : {&world.top(), &world.leg(0)}) {
        model::change_owner(*volume, volume == &world.top() ? 2 : 1);
        model::force_owner_change(*volume);
    }
    const model::Topology topology(world.store);
    for (int i = 0; i < 2; i++) {
        for (v1::LogicalDisk& member : *world.leg(i).mutable_legs(0)->mutable_members()) {
            if (topology.node_of(member) == "n1")
                member.set_sync(v1::LogicalDisk::STALE);
        }
    }
    for (int i = 0; i < 8; i++) {
        for (const char* node : {"n2", "n3"})
            world.run(node);
    }
    EXPECT_THAT(world.way("n3", 0), HasSubstr(world.local(0)));
    EXPECT_EQ(world.address("n3", 1), "192.0.2.2");
    world.settle();
    world.expect_one_client();
    EXPECT_EQ(world.way("n1", 0), "");
}

TEST_P(MultiActiveLegs, ResizeGrowsTheVolumeAndItsLegs) {
    MultiActiveWorld world(GetParam());
    const std::uint64_t wanted = world.top().size_bytes() + model::kGiB;
    v1::Volume whole = model::gathered(world.store, world.top());
    model::begin_growth(whole);
    const auto layout = layout_grown(world.store, whole, wanted);
    const auto grown = grow_legs(world.store, whole, layout.value());
    for (const v1::Volume& part : model::scattered(world.store, world.top(), grown.value().volume))
        world.store.volumes[part.name()] = part;
    world.settle_without_a_break();
    const KernelState& kernel = world.kernels["n1"];
    const std::string frontend = kFrontendKind.dm_uuid(world.top().uuid());
    EXPECT_GE(kernel.dm.at(frontend).sectors() * model::kSector, wanted);
    EXPECT_FALSE(world.top().has_growth());
    EXPECT_FALSE(world.leg(1).has_growth());
}

TEST_P(MultiActiveLegs, LegsAreDeletedWithTheirVolume) {
    MultiActiveWorld world(GetParam());
    world.top().clear_hosts();
    world.top().set_deleting(true);
    world.settle();
    EXPECT_FALSE(world.store.volumes.contains("v0"));
    model::end_parts(world.store);
    world.settle();
    EXPECT_THAT(world.store.volumes, IsEmpty());
    for (const auto& [name, kernel] : world.kernels) {
        EXPECT_THAT(kernel.dm, IsEmpty()) << name;
        EXPECT_THAT(kernel.connections, IsEmpty()) << name;
        EXPECT_THAT(kernel.heads, IsEmpty()) << name;
        EXPECT_THAT(kernel.subsystems, IsEmpty()) << name;
    }
}

}  // namespace
}  // namespace dnvme::plan
