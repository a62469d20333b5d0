// SPDX-License-Identifier: Apache-2.0
// Events that occur while another operation is in progress. ../simulation covers more of them.
#include <algorithm>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/dm-dnvme.h>

#include "fixtures/kernel_rules.h"
#include "fixtures/multi_active_world.h"
#include "fixtures/multi_node_world.h"
#include "fixtures/sample.h"
#include "model/controllers.h"
#include "model/growth.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/topology.h"
#include "plan/layers/stack.h"
#include "scheduler/new_member.h"

namespace dnvme::plan {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

/// Returns the steps before the first one that starts with @p words.
std::vector<std::string> steps_before(std::vector<std::string> steps, const std::string& words) {
    const auto found =
        std::ranges::find_if(steps, [&](const auto& step) { return step.starts_with(words); });
    EXPECT_NE(found, steps.end()) << words;
    steps.erase(found, steps.end());
    return steps;
}

std::vector<std::string> steps_before(const World& world, const std::string& node,
                                      const std::string& words) {
    return steps_before(sentences(world.plan(node)), words);
}

/// Runs the plan as if the daemon crashed before the step that starts with @p words.
void run_until(World& world, const std::string& node, const std::string& words) {
    world.run(node, steps_before(world, node, words).size());
}

DmDevice& device_of(World& world, const std::string& node, const DeviceKind& kind,
                    const std::string& uuid) {
    return world.kernels.at(node).dm.at(kind.dm_uuid(uuid));
}

/// Otherwise the lease would expire, and the I/O held by its gate would keep the frontend from
/// draining.
TEST(WhileTheOwnerLetsGo, ReplacedMemberIsNoLongerProbedBeforeTheFence) {
    MultiNode world;
    model::change_owner(world.volume(), 2);
    const MemberNumber second{.leg = 0, .member = 1};
    replace_member(world.volume(), second,
                   place_member(world.store, world.volume(), second, {}, 0).value());
    EXPECT_THAT(steps_before(world, "n1", "fence"),
                Contains(AllOf(StartsWith("reload dm device dnvme-leg-"), HasSubstr("probe 1"))));
}

/// Otherwise the previous owner would wait for the member, and the next owner for the release.
TEST(WhileTheOwnerLetsGo, RestartedNextOwnerStillExportsTheLastCopy) {
    MultiNode world;
    world.member(0).set_sync(v1::LogicalDisk::STALE);
    world.settle();
    model::change_owner(world.volume(), 1);
    world.lose_power("n2");
    world.run("n2");
    EXPECT_TRUE(
        world.probe("n1").connections.at(model::logical_disk_nqn(world.member(1).uuid())).live);
}

/// Otherwise the other member would get writes that no bitmap records, while both count as in-sync.
TEST(WhileTheOwnerLetsGo, OtherMembersAreFailedBeforeALostMember) {
    MultiNode world;
    model::change_owner(world.volume(), 2);
    run_until(world, "n1", "remove dm device dnvme-pool-");
    const DmDevice& lost = device_of(world, "n1", kRdataKind, world.member(1).uuid());
    device_of(world, "n1", kRdataKind, world.member(1).uuid()).leg = DNVME_STATE_HELD;
    EXPECT_THAT(steps_before(world, "n1", "fail all I/O to member gate " + lost.name),
                Contains(HasSubstr("dnvme-rdata-" + world.member(0).uuid())));
    world.settle();
    EXPECT_TRUE(world.has_legs("n4", 2));
}

/// Otherwise the frontend would never drain: its I/O is held for a connection to the former owner
/// of the leg.
TEST(WhileTheOwnerLetsGo, IoToAMovedLegIsFailedInsteadOfDrained) {
    MultiActiveWorld world;
    model::change_owner(world.leg(1), 1);
    world.run("n2");
    device_of(world, "n1", kRdataKind, world.member(1)).leg = DNVME_STATE_HELD;
    model::change_owner(world.top(), 1);
    EXPECT_THAT(
        steps_before(world, "n1", "fail all I/O to member gate dnvme-rdata-" + world.member(1)),
        AllOf(Not(Contains(StartsWith("fence dm device dnvme-frontend-"))),
              Contains(StartsWith("unlink"))));
    EXPECT_THAT(steps_before(world, "n1", "remove namespace"),
                Contains(StartsWith("fail all I/O to member gate dnvme-rdata-" + world.member(0))))
        << "this gate may hold I/O by then, which would block the daemon";
    world.settle();
    world.expect_one_client();
    EXPECT_EQ(world.address("n2", 1), "192.0.2.3");
}

/// Otherwise hosts would get errors from the failed gates.
TEST(WhileTheOwnerLetsGo, CancelledChangeReloadsFailedGatesBeforeHostsConnect) {
    MultiNode world(v1::REDUNDANCY_NONE);
    const std::string leg = world.volume().legs(0).uuid();
    device_of(world, "n1", kRdataKind, world.member(0).uuid()).leg = DNVME_STATE_HELD;
    device_of(world, "n1", kLegKind, leg).leg = DNVME_STATE_EXPIRED;
    model::change_owner(world.volume(), 2);
    run_until(world, "n1", "remove dm device dnvme-leg-");
    ASSERT_EQ(device_of(world, "n1", kLegKind, leg).leg, DNVME_STATE_DEAD);
    model::change_owner(world.volume(), 0);
    EXPECT_THAT(world.decide("n1").release, Contains(world.member(0).uuid()));
    EXPECT_THAT(steps_before(world, "n1", "link"),
                Contains(StartsWith("reload dm device dnvme-leg-")));
}

/// Otherwise the node could become the owner again with a pool whose cached metadata is outdated.
TEST(WhileTheOwnerLetsGo, ReleaseCompletesWithoutTheLocalDisk) {
    MultiNode world;
    model::change_owner(world.volume(), 2);
    model::force_owner_change(world.volume());
    const KernelState kernel = world.probe("n1");
    const Desired desired = build_desired(world.store, {}, {.node = "n1"}, {}, kernel);
    StrictMachine machine(world.store, kernel, "n1");
    for (const Action& action : make_plan(world.store, desired, kernel))
        ASSERT_EQ(machine.run(action), "") << describe(action);
    EXPECT_FALSE(model::must_release(machine.cluster().volumes.at("v0"), "n1"));
}

/// n4 is assembling the array, and its member gates do not hold errors yet.
struct WhileAnArrayIsMade : testing::Test {
    WhileAnArrayIsMade() {
        model::change_owner(world.volume(), 2);
        for (const char* node : {"n1", "n1", "n1", "n2", "n2", "n4"})
            world.run(node);
    }
    MultiNode world;
};

/// Invariant 2: otherwise a write would be acknowledged without a member that is in-sync in the
/// store.
TEST_F(WhileAnArrayIsMade, VolumeStaysDownUntilAFailedMemberIsRecordedStale) {
    run_until(world, "n4", "reload dm device dnvme-frontend-");
    device_of(world, "n4", kRaidKind, world.volume().legs(0).uuid()).raid = {.letters = "DA"};
    world.lose_power("n2");
    ASSERT_TRUE(world.decide("n4").records.empty());
    world.run("n4");
    EXPECT_FALSE(world.has_legs("n4", 2));
    EXPECT_EQ(world.down("n4"),
              "waits for enough members to run without disk d0 on node n1, which has failed");

    world.run("n2");
    world.store = with_records(world.store, world.decide("n4").records, 0);
    EXPECT_EQ(world.member(0).sync(), v1::LogicalDisk::STALE);
    world.run("n4");
    EXPECT_TRUE(world.has_legs("n4", 2));
}

/// The array may fail a member after the next daemon has probed the kernel.
TEST_F(WhileAnArrayIsMade, RestartedDaemonMakesGatesHoldErrorsBeforeServing) {
    run_until(world, "n4", "create dm device dnvme-leg-");
    EXPECT_THAT(steps_before(world, "n4", "reload dm device dnvme-frontend-"),
                Contains(StartsWith("make the members of dm device dnvme-raid-")));
}

/// The gate still uses the copy device, whose source is no longer a member.
TEST(WhileAMoveEnds, VolumeStaysUpAfterADaemonCrash) {
    MultiNode world(v1::REDUNDANCY_NONE);
    const MemberNumber only{.leg = 0, .member = 0};
    move_member(world.volume(), only,
                place_member(world.store, world.volume(), only, {}, 0).value());
    place(world.store, world.volume(), "n1");
    world.settle();
    world.member(0).mutable_successor()->set_sync(v1::LogicalDisk::REBUILDING);
    world.settle();
    model::end_move(world.member(0));
    run_until(world, "n1", "remove dm device dnvme-copy-");
    EXPECT_EQ(world.down("n1"), "");
}

/// A plan that shrinks a device is refused as a whole, and the volume would then wait for n1.
TEST(WhileItGrows, NodeWithAnAlreadyGrownMemberCanBecomeTheOwner) {
    MultiNode world;
    model::change_owner(world.volume(), 1);
    for (const char* node : {"n1", "n1", "n1"})
        world.run(node);
    model::begin_growth(world.volume());
    grow(world.store, "v0", model::kGiB);
    world.kernels["n2"].dm.at(kGateKind.dm_uuid(world.member(1).uuid())).table =
        disk_devices({.volume = world.volume(),
                      .leg = world.volume().legs(0),
                      .drain_ms = world.desire("n2").drain_ms},
                     world.member(1))
            .back()
            .table;
    for (int i = 0; i < 4; i++)
        world.run("n2");
    EXPECT_TRUE(world.has_legs("n2", 1));
}

/// The other node has not grown the member yet. A larger table would fail to load, and the held I/O
/// would never be resubmitted.
TEST(WhileItGrows, HeldIoIsResubmittedWithoutAReload) {
    MultiNode world;
    model::begin_growth(world.volume());
    grow(world.store, "v0", model::kGiB);
    device_of(world, "n1", kRdataKind, world.member(1).uuid()).leg = DNVME_STATE_HELD;
    EXPECT_THAT(sentences(make_plan(world.store, world.desire("n1"), world.probe("n1"),
                                    world.decide("n1"))),
                AllOf(Contains(HasSubstr("resubmit")), Not(Contains(StartsWith("reload")))));
}

/// The leg is deleted only after the volume, whose export could not be removed while the member is
/// absent.
TEST(WhileALegThatIsAVolumeHolds, DeletingTheVolumeFailsHeldIoBeforeTheExportIsRemoved) {
    MultiActiveWorld world;
    const std::string member = world.leg(0).legs(0).members(0).uuid();
    device_of(world, "n1", kRdataKind, member).leg = DNVME_STATE_HELD;
    const auto is_failed = StartsWith("fail all I/O to member gate dnvme-rdata-" + member);
    world.top().clear_hosts();
    EXPECT_THAT(sentences(world.plan("n1")), Not(Contains(is_failed)));
    world.top().set_deleting(true);
    EXPECT_THAT(steps_before(world, "n1", "remove namespace"), Contains(is_failed));
}

/// Removing the lease gate also removes the export, which would wait for the expired lease.
TEST(WhileTheLastStandbyGoes, StaleMemberIsNoLongerProbedBeforeTheExportIsRemoved) {
    MultiNode world;
    device_of(world, "n1", kRdataKind, world.member(1).uuid()).leg = DNVME_STATE_HELD;
    world.member(1).set_sync(v1::LogicalDisk::STALE);
    world.volume().clear_standbys();
    EXPECT_THAT(steps_before(world, "n1", "remove namespace"),
                Contains(AllOf(StartsWith("reload dm device dnvme-leg-"), HasSubstr("probe 1"))));
}

/// The frontend over both legs is removed together with one leg. Removing its export would wait for
/// I/O that the other leg holds.
TEST(WhileTheLastStandbyGoes, IoHeldForAnotherLegIsFailedBeforeTheExportIsRemoved) {
    MultiActiveWorld world;
    device_of(world, "n1", kRdataKind, world.member(1)).leg = DNVME_STATE_HELD;
    world.leg(0).clear_standbys();
    const MemberDecisions decisions = world.decide("n1");
    ASSERT_THAT(decisions.release, Contains(world.member(1)));
    const auto steps =
        sentences(make_plan(world.store, world.desire("n1"), world.probe("n1"), decisions));
    EXPECT_THAT(
        steps_before(steps, "remove namespace"),
        AllOf(Contains(StartsWith("fail all I/O to member gate dnvme-rdata-" + world.member(1))),
              Not(Contains(HasSubstr("resubmit")))));
}

/// Removing a standby also removes the record of the owner change, without a new epoch. If a late
/// step recreated that record, it would claim that the owner has not released the legs.
TEST(WhileAStoreWriteIsInFlight, LateStepDoesNotRecreateARemovedOwnerChange) {
    v1::Volume volume;
    model::record_served(volume, 1);
    model::record_receipt(volume, "some member");
    EXPECT_TRUE(model::is_release_settled(volume));
}

}  // namespace
}  // namespace dnvme::plan
