// SPDX-License-Identifier: Apache-2.0
// A volume whose owner changes from one node to another.
#include "model/owner_change.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/dm-dnvme.h>

#include "fixtures/kernel_rules.h"
#include "fixtures/multi_node_world.h"
#include "fixtures/random_cluster.h"
#include "fixtures/sample.h"
#include "model/controllers.h"
#include "model/failover_timers.h"
#include "model/names.h"
#include "model/topology.h"
#include "plan/layers/stack.h"
#include "plan/policy/members.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;

/// Invariants 1 and 3: at most one node reaches a member, and no write of another node is in flight
/// to it.
void expect_one_client(const World& world) {
    EXPECT_THAT(world.exposed(), IsEmpty());
    for (const auto& [name, volume] : world.store.volumes) {
        for (const v1::Leg& leg : volume.legs()) {
            for (const v1::LogicalDisk& member : leg.members())
                EXPECT_LE(world.clients_of(member).size(), 1U) << member.uuid();
        }
    }
}

TEST(MultiNode, StandbysExportTheVolumeIdentityOnInaccessiblePorts) {
    MultiNode world;
    EXPECT_TRUE(world.has_legs("n1", 0));
    const std::string nqn = model::subsystem_nqn(world.volume().uuid());
    std::set<std::uint16_t> ids;
    for (const char* node : {"n1", "n2", "n4"}) {
        const NvmetSubsystem& subsystem = world.kernels.at(node).subsystems.at(nqn);
        EXPECT_EQ(subsystem.namespaces.at(1).uuid, world.volume().uuid());
        EXPECT_EQ(subsystem.namespaces.at(1).nguid, world.volume().uuid());
        EXPECT_EQ(subsystem.serial, model::subsystem_serial(world.volume().uuid()));
        EXPECT_TRUE(ids.insert(subsystem.ids.first).second);
        for (const auto& [id, port] : world.kernels.at(node).ports) {
            if (port.subsystems.contains(nqn)) {
                EXPECT_EQ(port.inaccessible, std::string(node) != "n1") << node;
            }
        }
    }
    EXPECT_FALSE(world.has_legs("n2", 1));
    EXPECT_THAT(world.kernels.at("n4").connections, IsEmpty());
    EXPECT_THAT(world.kernels.at("n3").dm, IsEmpty());
    expect_one_client(world);
}

TEST(MultiNode, SwitchoverRunsReleaseFenceAndConnectInOrder) {
    MultiNode world;
    model::change_owner(world.volume(), 2);
    EXPECT_EQ(world.down("n4"), "waits for node n1 to release it");
    EXPECT_THAT(world.sentences_of("n4"), testing::ElementsAre(StartsWith("connect")));
    EXPECT_THAT(world.sentences_of("n2"), Not(Contains(HasSubstr("-gate-"))))
        << "n1 still uses the gate";

    EXPECT_THAT(world.sentences_of("n1"), Contains(StartsWith("fence dm device dnvme-frontend-")));
    EXPECT_THAT(world.sentences_of("n1"), Contains("record that this node has released volume v0"));
    world.run("n1");
    EXPECT_TRUE(world.volume().owner_change().released());
    EXPECT_FALSE(world.has_legs("n1", 0));
    EXPECT_THAT(world.down("n4"), HasSubstr("the receipt of disk d1 on node n2"))
        << "n1 has recorded the receipt of its own member with the release";

    EXPECT_THAT(world.sentences_of("n2").front(), StartsWith("fence dm device dnvme-gate-"));
    world.run("n2");
    EXPECT_EQ(world.down("n4"),
              "waits for a connection to disk d0 on node n1, a connection to disk d1 on node n2");
    world.settle();
    EXPECT_TRUE(model::is_taken_over(world.volume()));
    EXPECT_EQ(world.down("n4"), "");
    EXPECT_TRUE(world.has_legs("n4", 2));
    EXPECT_TRUE(world.volume().legs(0).formatted());
    expect_one_client(world);
}

/// Two volumes move to n4, which has all receipts and connections but has not built them yet.
struct TakingTwo : MultiNode {
    TakingTwo() {
        v1::Volume& other = add_volume(store, "v1", 1, v1::REDUNDANCY_RAID1);
        other.set_port_offset(free_offset(store));
        for (const char* node : {"n2", "n4"})
            add_standby(other, node);
        place(store, other, "n1");
        attach(other, "h0");
        settle();
        for (auto& [name, volume] : store.volumes)
            model::change_owner(volume, 2);
        for (int round = 0; round < 2; round++) {
            for (const char* node : {"n1", "n2", "n3"})
                run(node);
        }
        run("n4");
    }
    /// The order in which the plan creates arrays and opens ports.
    [[nodiscard]] std::string arrays_and_ports() const {
        std::string steps;
        for (const Action& action : plan("n4")) {
            if (const auto* create = std::get_if<CreateDm>(&action))
                steps += is_array(create->device) ? "array " : "";
            steps += std::holds_alternative<SetAccess>(action) ? "port " : "";
        }
        return steps;
    }
};

TEST(TakingTwo, EachPortOpensRightAfterItsOwnArray) {
    TakingTwo world;
    EXPECT_EQ(world.arrays_and_ports(), "array port array port ");
    world.settle();
    EXPECT_TRUE(world.has_legs("n4", 2));
}

TEST(TakingTwo, PortStaysInaccessibleUntilTheSizeIsAnnounced) {
    TakingTwo world;
    world.kernels["n4"]
        .subsystems.at(model::subsystem_nqn(world.volume().uuid()))
        .namespaces.at(model::exported_nsid)
        .size_bytes = 0;
    EXPECT_EQ(world.arrays_and_ports(), "array array port port ");
}

/// A node on which a volume is down refuses activation by a head.
TEST(MultiNode, StandbyDoesNotWaitForTheDiskOfAStaleMember) {
    MultiNode world;
    std::set<std::string> disks = all_disks(world.store);
    disks.erase(world.member(1).disk_uuid());
    Settings settings = sample_settings();
    settings.node = "n2";
    const auto desire = [&] {
        return build_desired(world.store, disks, settings, {}, world.probe("n2"));
    };
    EXPECT_EQ(desire().down[world.volume().uuid()], "waits for disk d1 on node n2");
    world.member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_THAT(desire().down, IsEmpty());
    EXPECT_FALSE(
        desire().kernel.subsystems.contains(model::logical_disk_nqn(world.member(1).uuid())));
}

/// Checks the rules of StrictMachine, on which the other tests rely.
TEST(MultiNode, StrictMachineDetectsPrematureReleaseAndReceipt) {
    MultiNode world;
    model::change_owner(world.volume(), 2);
    const v1::Volume& volume = world.volume();
    StrictMachine owner(world.store, world.probe("n1"));
    EXPECT_EQ(owner.run(RecordRelease{volume.uuid(), volume.epoch(), "v0", "n1"}),
              "IT STILL HAS THE LEGS");
    model::record_release(world.volume());
    StrictMachine other(world.store, world.probe("n2"));
    EXPECT_EQ(other.run(RecordReceipt{volume.uuid(), volume.epoch(),
                                      volume.legs(0).members(1).uuid(), "disk d1 on node n2"}),
              "AN OWNER BEFORE STILL REACHES THE MEMBER");
}

/// Only a releasing owner may fail an in-sync member. The next owner would continue without it.
TEST(MultiNode, StrictMachineDetectsNewOwnerFailingAnInSyncMember) {
    MultiNode world;
    model::change_owner(world.volume(), 2);
    world.settle();
    KernelState kernel = world.probe("n4");
    kernel.ports.clear();
    const FailMember step{.uuid = kRdataKind.dm_uuid(world.member(0).uuid())};
    EXPECT_EQ(StrictMachine(world.store, kernel, "n4").run(step), "FAILS A MEMBER THAT IS IN-SYNC");
}

/// A gate that was lost in a restart of its node admits no I/O.
TEST(MultiNode, GateLostInARestartCountsAsFenced) {
    MultiNode world;
    model::change_owner(world.volume(), 2);
    world.run("n1");
    world.kernels["n2"] = {};
    world.settle();
    EXPECT_TRUE(world.has_legs("n4", 2));
}

/// The node of the owner is unreachable. Its in-flight I/O can no longer reach the members.
TEST(MultiNode, FailoverDoesNotWaitForTheLostOwner) {
    MultiNode world;
    model::change_owner(world.volume(), 2);
    model::force_owner_change(world.volume());
    v1::LogicalDisk& lost = *world.volume().mutable_legs(0)->mutable_members(0);
    lost.set_sync(v1::LogicalDisk::STALE);
    for (int i = 0; i < 4; i++) {
        for (const char* node : {"n2", "n3", "n4"})
            world.run(node);
    }
    EXPECT_TRUE(world.has_legs("n4", 2));
    EXPECT_TRUE(world.has_legs("n1", 0)) << "n1 has not noticed the failover yet";
    EXPECT_THAT(world.clients_of(world.volume().legs(0).members(1)), testing::ElementsAre("n4"));

    // When n1 returns, it disconnects its hosts before they can see an error.
    const auto plan = world.sentences_of("n1");
    EXPECT_THAT(plan, Not(Contains(StartsWith("fence dm device dnvme-frontend-"))));
    const auto at = [&](const std::string& what) {
        return std::find_if(plan.begin(), plan.end(),
                            [&](const auto& sentence) { return sentence.starts_with(what); });
    };
    EXPECT_LT(at("unlink nvmet subsystem"), at("fail all I/O to"));
    EXPECT_NE(at("fence dm device dnvme-gate-"), plan.end());
    EXPECT_LT(at("unlink nvmet subsystem"), at("fence dm device dnvme-gate-")) << "a disk may hang";
    world.settle();
    EXPECT_FALSE(world.has_legs("n1", 0));
    EXPECT_TRUE(world.volume().owner_change().released());
    expect_one_client(world);
}

TEST(MultiNode, DeletionCleansUpAllNodes) {
    MultiNode world;
    model::change_owner(world.volume(), 1);
    world.settle();
    world.volume().clear_hosts();
    world.volume().set_deleting(true);
    world.settle();
    EXPECT_THAT(world.store.volumes, IsEmpty());
    for (const auto& [name, kernel] : world.kernels) {
        EXPECT_THAT(kernel.dm, IsEmpty()) << name;
        EXPECT_THAT(kernel.subsystems, IsEmpty()) << name;
        EXPECT_THAT(kernel.connections, IsEmpty()) << name;
    }
}

TEST(MultiNode, AFrontendHasItsLegsThroughAGateThatProbesAllMembers) {
    MultiNode world(v1::REDUNDANCY_RAID1, 2);
    EXPECT_EQ(world.lease("n1"), "1 8 1 {dm:" + kThinKind.dm_uuid(world.volume().legs(0).uuid()) +
                                     "} 0 6 lease_ms 1000 probe 2 " + world.part(kRdataKind, 0) +
                                     " " + world.part(kRdataKind, 1));
    EXPECT_THAT(world.lease("n1", 1), HasSubstr("probe 2"));
    EXPECT_EQ(world.lease("n2"), "") << "the standby has no leg";
}

TEST(MultiNode, ConfirmReadsStaysSetWhileAMemberIsDropped) {
    MultiNode world;
    world.confirm_reads = true;
    world.settle();
    EXPECT_THAT(world.lease("n1"), HasSubstr(" 7 lease_ms 1000 confirm_reads probe 2 "));

    world.member(1).set_sync(v1::LogicalDisk::STALE);
    for (int steps = 0; world.run("n1", 1) > 0; steps++) {
        ASSERT_THAT(world.lease("n1"), HasSubstr("confirm_reads")) << "after step " << steps;
        ASSERT_LT(steps, 100);
    }
    EXPECT_THAT(world.lease("n1"), HasSubstr(" 6 lease_ms 1000 confirm_reads probe 1 "));
}

/// A lease gate that still probed the member would hold all I/O and keep the member gate in use.
TEST(MultiNode, StaleMemberIsDroppedAfterADaemonCrashAtAnyStep) {
    for (const auto redundancy : {v1::REDUNDANCY_RAID1, v1::REDUNDANCY_RAID5}) {
        MultiNode before(redundancy);
        before.member(1).set_sync(v1::LogicalDisk::STALE);
        ASSERT_FALSE(before.plan("n1").empty());
        for (std::size_t steps = 0; steps < before.plan("n1").size(); steps++) {
            MultiNode world = before;
            world.run("n1", steps);
            world.settle();
            EXPECT_THAT(world.lease("n1"), testing::Not(HasSubstr(world.part(kRdataKind, 1))))
                << "after step " << steps;
        }
    }
}

/// Invariant 5: dm-thin answers a read of an unmapped block without reading a member.
TEST(MultiNode, VolumeWithoutRedundancyHasLeaseAndMemberGates) {
    MultiNode world(v1::REDUNDANCY_NONE);
    EXPECT_THAT(world.lease("n1"), testing::EndsWith("probe 1 " + world.part(kRdataKind, 0)));
    model::change_owner(world.volume(), 2);
    world.settle();
    const std::string gate = kRdataKind.dm_uuid(world.member(0).uuid());
    auto& devices = world.kernels["n4"].dm;
    EXPECT_THAT(devices.at(gate).table.at(0).params,
                testing::EndsWith("2 hold_on_error pass_medium_errors"));
    for (const DeviceKind& kind : {kTmetaKind, kTdataKind}) {
        const DmDevice& part = devices.at(kind.dm_uuid(world.volume().legs(0).uuid()));
        EXPECT_THAT(dm_devices_below(part), testing::ElementsAre(gate));
    }

    devices.at(gate).leg = DNVME_STATE_HELD;
    EXPECT_THAT(world.decide("n4").release, testing::ElementsAre(world.member(0).uuid()));
    world.lose_power("n1");
    EXPECT_THAT(world.decide("n4").release, IsEmpty());
    EXPECT_THAT(world.decide("n4").records, IsEmpty()) << "the last member never becomes stale";
    EXPECT_EQ(world.down("n4"), "waits for a connection to disk d0 on node n1, and holds I/O");
}

TEST(MultiNode, StaleMemberIsNoLongerProbed) {
    MultiNode world;
    world.member(1).set_sync(v1::LogicalDisk::STALE);
    const auto plan = world.sentences_of("n1");
    const auto at = [&](const std::string& what) {
        return std::find_if(plan.begin(), plan.end(),
                            [&](const auto& sentence) { return sentence.starts_with(what); });
    };
    EXPECT_LT(at("fail all I/O to member gate"), at("reload dm device dnvme-leg-"));
    EXPECT_LT(at("reload dm device dnvme-raid-"), at("reload dm device dnvme-leg-"));
    EXPECT_LT(at("reload dm device dnvme-leg-"), at("remove dm device dnvme-rdata-"));
    EXPECT_EQ(std::count_if(plan.begin(), plan.end(),
                            [](const auto& sentence) {
                                return sentence.starts_with("reload dm device dnvme-leg-");
                            }),
              1);
    world.settle();
    EXPECT_THAT(world.lease("n1"), testing::EndsWith("probe 1 " + world.part(kRdataKind, 0)));

    world.member(1).set_sync(v1::LogicalDisk::REBUILDING);
    world.settle();
    EXPECT_THAT(world.lease("n1"), HasSubstr("probe 2")) << "before it is recorded in-sync";
    EXPECT_THAT(world.sentences_of("n1"), IsEmpty());
}

TEST(MultiNode, ResizeCompletesWhileAMemberIsLost) {
    MultiNode world;
    grow(world.store, "v0", model::kGiB);
    world.member(1).set_sync(v1::LogicalDisk::STALE);
    world.run("n1");
    const auto sectors = [&](const DeviceKind& kind) {
        const std::string uuid = kind.dm_uuid(world.volume().legs(0).uuid());
        return world.kernels["n1"].dm.at(uuid).sectors();
    };
    EXPECT_EQ(sectors(kLegKind), sectors(kThinKind));
    EXPECT_THAT(world.lease("n1"), HasSubstr("probe 1"));
    EXPECT_THAT(world.sentences_of("n1"), IsEmpty());
}

/// Invariant 5: the lease must cover the member first, so that an isolated owner stops serving
/// reads.
TEST(MultiNode, AMemberThatIsNotProbedIsNotRecordedInSync) {
    MultiNode world;
    world.member(1).set_sync(v1::LogicalDisk::REBUILDING);
    world.settle();
    KernelState& kernel = world.kernels["n1"];
    const std::string leg = world.volume().legs(0).uuid();
    kernel.dm.at(kRaidKind.dm_uuid(leg)).raid = {.letters = "AA", .idle = true};
    MemberHistory history;
    history.synced = {world.member(1).uuid()};
    ASSERT_THAT(world.decide("n1", history).records, testing::SizeIs(1));

    DmDevice& gate = kernel.dm.at(kLegKind.dm_uuid(leg));
    gate.table = lease_device({.volume = world.volume(), .leg = world.volume().legs(0)},
                              kThinKind.reference(leg), {world.member(1).uuid()})
                     .table;
    EXPECT_THAT(world.decide("n1", history).records, IsEmpty());
    world.settle();
    kernel.dm.at(kRaidKind.dm_uuid(leg)).raid = {.letters = "AA", .idle = true};
    EXPECT_THAT(world.decide("n1", history).records, testing::SizeIs(1));
}

/// An owner that must release its legs while a member gate holds writes.
struct Leaving : MultiNode {
    Leaving() {
        gate().leg = DNVME_STATE_HELD;
        model::change_owner(volume(), 2);
    }
    DmDevice& gate() { return kernels["n1"].dm.at(kRdataKind.dm_uuid(member(1).uuid())); }
    /// The plan of n1 with these member decisions, without its preconnect exports.
    std::vector<std::string> sentences_with(const MemberDecisions& decisions) {
        Desired desired = desire("n1");
        desired.preconnects.clear();
        return sentences(make_plan(store, desired, probe("n1"), decisions));
    }
};

TEST(Leaving, ResubmitsHeldIoBeforeTheFence) {
    Leaving world;
    const MemberDecisions decisions = world.decide("n1");
    EXPECT_THAT(decisions.release, testing::ElementsAre(world.member(1).uuid()));
    const auto plan = world.sentences_with(decisions);
    ASSERT_GE(plan.size(), 2U);
    EXPECT_THAT(plan[0], testing::AllOf(StartsWith("resubmit the I/O that member gate"),
                                        HasSubstr("resubmit")));
    EXPECT_THAT(plan[1], StartsWith("fence"));
    EXPECT_THAT(plan, Not(Contains(StartsWith("fail all I/O to member gate"))));
    EXPECT_THAT(world.decide("n4").release, IsEmpty()) << "n4 has no legs yet";
}

TEST(Leaving, LostMemberIsRecordedStaleAndFailedBeforeTheFence) {
    Leaving world;
    world.lose_power("n2");
    const MemberDecisions decisions = world.decide("n1");
    ASSERT_THAT(decisions.records, testing::SizeIs(1));
    EXPECT_EQ(decisions.records[0].to, v1::LogicalDisk::STALE);
    model::Cluster forced = world.store;
    model::force_owner_change(forced.volumes.at("v0"));
    EXPECT_FALSE(may_record(forced.volumes.at("v0"), decisions.records[0]))
        << "another node may have the legs by now";

    world.store = with_records(world.store, decisions.records, 0);
    const auto plan = world.sentences_with(world.decide("n1"));
    ASSERT_GE(plan.size(), 4U);
    EXPECT_THAT(plan[0], StartsWith("fail all I/O to member gate"));
    EXPECT_THAT(plan[1], StartsWith("fail all I/O to member gate"))
        << "the second gate is failed although it holds no I/O yet";
    EXPECT_THAT(plan[2],
                testing::AllOf(StartsWith("reload dm device dnvme-leg-"), HasSubstr("probe 1")))
        << "I/O that waits for the lease keeps the frontend from draining";
    EXPECT_THAT(plan[3], StartsWith("fence"));
    world.settle();
    EXPECT_TRUE(world.has_legs("n4", 2));
}

/// Controller 0 and member 0 are lost together with n1.
struct Lost : MultiNode {
    explicit Lost(v1::Redundancy redundancy = v1::REDUNDANCY_RAID1) : MultiNode(redundancy) {
        model::change_owner(volume(), 2);
        model::force_owner_change(volume());
    }
    void run_the_others() {
        for (int i = 0; i < 4; i++) {
            for (const char* node : {"n2", "n3", "n4"})
                run(node);
        }
    }
};

/// The previous owner could still answer reads of blocks that are unmapped in its metadata.
TEST(Lost, NewOwnerWaitsForTheLeaseEvenWithAllReceipts) {
    Lost world;
    for (const int index : {0, 1})
        model::record_receipt(world.volume(), world.member(index).uuid());
    const MemberDecisions waits = world.decide("n4");
    EXPECT_THAT(waits.leased, testing::ElementsAre(world.volume().uuid()));
    EXPECT_THAT(world.decide("n4", waited_out(waits.leases)).leased, IsEmpty());
    model::note_unreleased(world.volume());
    EXPECT_THAT(world.decide("n4").leased, testing::SizeIs(1))
        << "the same applies after a further owner change";
    model::record_release_of(world.volume(), "n1");
    EXPECT_THAT(world.decide("n4").leased, IsEmpty()) << "n1 has released its legs";
}

TEST(Lost, MemberWithoutReceiptBecomesStaleAfterTheLeaseExpires) {
    Lost world;
    EXPECT_THAT(world.decide("n4").unreceipted, IsEmpty()) << "the lease can still be renewed";
    world.run_the_others();
    EXPECT_THAT(world.down("n4"), HasSubstr("the receipt of disk d0 on node n1"));
    const MemberDecisions waits = world.decide("n4");
    EXPECT_THAT(waits.unreceipted, testing::SizeIs(1));
    EXPECT_THAT(waits.records, IsEmpty());
    EXPECT_TRUE(waits.pending());

    const MemberDecisions over = world.decide("n4", waited_out(waits.unreceipted));
    ASSERT_THAT(over.records, testing::SizeIs(1));
    EXPECT_EQ(over.records[0].member_uuid, world.member(0).uuid());
    EXPECT_EQ(over.records[0].to, v1::LogicalDisk::STALE);
    world.store = with_records(world.store, over.records, 0);
    world.run_the_others();
    EXPECT_TRUE(world.has_legs("n4", 2));
    EXPECT_THAT(world.decide("n4").unreceipted, IsEmpty());

    world.settle();
    EXPECT_FALSE(world.has_legs("n1", 0));
    expect_one_client(world);
}

TEST(Lost, NoWaitIfAReceiptShowsThatTheLeaseHasExpired) {
    Lost world;
    world.run_the_others();
    EXPECT_THAT(world.decide("n4").records, IsEmpty());
    for (v1::Receipt& receipt : *world.volume().mutable_owner_change()->mutable_receipts())
        receipt.set_idle_ms(receipt.drained() ? 2500 : 0);
    EXPECT_THAT(world.decide("n4").records, testing::SizeIs(1));
}

TEST(Lost, OnlineNodeGetsATimeoutForItsReceipt) {
    Lost world;
    world.run_the_others();
    for (v1::Receipt& receipt : *world.volume().mutable_owner_change()->mutable_receipts())
        receipt.set_idle_ms(receipt.drained() ? 2500 : 0);
    MemberHistory history;
    history.online = {"n1"};
    const MemberDecisions waits = world.decide("n4", history);
    EXPECT_THAT(waits.records, IsEmpty());
    EXPECT_THAT(waits.unreceipted,
                testing::ElementsAre(testing::Pair(testing::_, timers::kReceiptTimeout)));
    history.expired = waited_out(waits.unreceipted).expired;
    EXPECT_THAT(world.decide("n4", history).records, testing::SizeIs(1))
        << "the timeout has expired";
}

/// n4 is lost before it has served. The next owner must still wait for the lease of n1.
TEST(Lost, TheNextOwnerCanBeLostToo) {
    Lost world;
    EXPECT_FALSE(model::may_change_owner(world.volume(), 0));
    ASSERT_TRUE(model::may_change_owner(world.volume(), 1));
    model::change_owner(world.volume(), 1);
    EXPECT_FALSE(model::may_change_owner(world.volume(), 0));
    for (int i = 0; i < 4; i++)
        world.run("n2");
    MemberHistory impatient;
    impatient.given_up = {world.member(0).uuid()};
    EXPECT_THAT(world.decide("n2", impatient).records, IsEmpty());
    world.do_without_the_unreceipted();
    world.run("n2");
    EXPECT_TRUE(world.has_legs("n2", 1));
    EXPECT_TRUE(world.has_legs("n1", 0)) << "n1 has not noticed the failover yet";

    world.settle();
    EXPECT_FALSE(world.has_legs("n1", 0));
    EXPECT_TRUE(model::may_change_owner(world.volume(), 0));
    expect_one_client(world);
}

TEST(Lost, CancelledChangeKeepsTrackOfMissingReceipts) {
    Lost world;
    world.run_the_others();
    world.do_without_the_unreceipted();
    world.run_the_others();
    model::change_owner(world.volume(), 1);
    model::change_owner(world.volume(), 2);
    EXPECT_TRUE(model::is_taken_over(world.volume()));
    EXPECT_FALSE(model::is_fenced_off(world.volume(), world.member(0)));
    world.settle();
    EXPECT_TRUE(world.has_legs("n4", 2));
    EXPECT_TRUE(model::is_fenced_off(world.volume(), world.member(0)));
    expect_one_client(world);
}

/// The previous owner has released the legs, but the node of the member has sent no receipt.
TEST(TakenBack, StaleMemberNeedsAReceiptEvenAfterAllReleases) {
    Lost world;
    world.run_the_others();
    world.do_without_the_unreceipted();
    world.run_the_others();
    world.lose_power("n1");
    model::record_release_of(world.volume(), "n1");
    model::change_owner(world.volume(), 1);
    model::change_owner(world.volume(), 2);
    EXPECT_FALSE(model::is_fenced_off(world.volume(), world.member(0)));
    world.settle();
    EXPECT_TRUE(world.has_legs("n4", 2));
    EXPECT_TRUE(model::is_over(world.volume()));
    expect_one_client(world);
}

/// The designated owner is offline, so the change can only be cancelled with force.
TEST(TakenBack, ForcedCancellationNeedsNoRelease) {
    MultiNode world;
    model::change_owner(world.volume(), 2);
    model::change_owner(world.volume(), 0);
    model::force_owner_change(world.volume());
    EXPECT_TRUE(model::is_over(world.volume()));
    world.settle();
    EXPECT_THAT(world.clients_of(world.member(1)), testing::ElementsAre("n1"));
}

TEST(Lost, WaitThatExpiredInAnEarlierEpochIsIgnored) {
    Lost world;
    world.run_the_others();
    const auto waited = world.decide("n4").unreceipted;
    world.volume().set_epoch(world.volume().epoch() + 1);
    EXPECT_THAT(world.decide("n4", waited_out(waited)).records, IsEmpty());
}

TEST(Lost, AllReceiptsAreAwaitedIfTheOtherMembersDoNotSuffice) {
    for (const auto redundancy : {v1::REDUNDANCY_NONE, v1::REDUNDANCY_RAID5}) {
        Lost world(redundancy);
        world.run_the_others();
        EXPECT_THAT(world.decide("n4").unreceipted, IsEmpty());
    }
    Lost world;
    world.member(1).set_sync(v1::LogicalDisk::STALE);
    world.run_the_others();
    EXPECT_THAT(world.decide("n4").unreceipted, IsEmpty()) << "n1 has the last in-sync copy";
}

/// I/O that waits for a lease that can never be renewed would block the removal of the frontend.
TEST(Lost, ReturningOwnerFailsHeldIoBeforeRemovingDevices) {
    Lost world;
    world.run_the_others();
    for (auto& [uuid, device] : world.kernels["n1"].dm) {
        if (uuid.find("-leg-") != std::string::npos)
            device.leg = DNVME_STATE_EXPIRED;
    }
    const auto plan = world.sentences_of("n1");
    const auto fail = std::find_if(plan.begin(), plan.end(), [](const auto& sentence) {
        return sentence.starts_with("fail all I/O to leg gate");
    });
    ASSERT_NE(fail, plan.end());
    EXPECT_TRUE(std::none_of(plan.begin(), fail, [](const auto& sentence) {
        return sentence.starts_with("remove dm device");
    }));
}

TEST(MultiNode, RemovedStandbyFailsHeldIoBeforeItsExportIsRemoved) {
    MultiNode world;
    world.volume().mutable_standbys()->RemoveLast();
    const auto plan = world.plan("n4");
    const auto first = std::ranges::find_if(plan, [](const Action& action) {
        return std::holds_alternative<FailAll>(action) ||
               std::holds_alternative<RemoveNamespace>(action);
    });
    ASSERT_NE(first, plan.end());
    EXPECT_TRUE(std::holds_alternative<FailAll>(*first));
}

class FirstStandby : public testing::TestWithParam<v1::Redundancy> {};
INSTANTIATE_TEST_SUITE_P(Redundancies, FirstStandby,
                         testing::Values(v1::REDUNDANCY_NONE, v1::REDUNDANCY_RAID1,
                                         v1::REDUNDANCY_RAID5));

/// Invariant 5, with an agent that crashes after any step.
TEST_P(FirstStandby, MayTakeOverOnlyAfterTheFrontendHasALeaseGate) {
    for (std::size_t steps = 0; steps < 30 && !HasFailure(); steps++) {
        MultiNode world(GetParam());
        world.volume().clear_standbys();
        world.run("n1", steps);
        world.settle();
        ASSERT_EQ(world.lease("n1"), "");
        add_standby(world.volume(), "n2");
        model::gain_lease(world.volume(), 1);
        world.run("n1", steps);
        const auto is_leased = [&] {
            return dm_devices_below(world.kernels.at("n1").dm.at(world.frontend(0)))
                .contains(kLegKind.dm_uuid(world.volume().legs(0).uuid()));
        };
        EXPECT_TRUE(is_leased() || !model::may_change_owner(world.volume(), 1)) << steps;
        world.settle();
        EXPECT_TRUE(is_leased() && model::may_change_owner(world.volume(), 1)) << steps;
    }
}

class MultiNodeAtRandom : public testing::TestWithParam<unsigned> {};
INSTANTIATE_TEST_SUITE_P(Seeds, MultiNodeAtRandom, testing::Range(0U, 60U));

/// Agents run in any order and crash after any step, nodes lose power, and owners change before the
/// previous change is complete.
TEST_P(MultiNodeAtRandom, AtMostOneNodeReachesEachMember) {
    Random random{GetParam()};
    constexpr v1::Redundancy redundancies[] = {v1::REDUNDANCY_NONE, v1::REDUNDANCY_RAID1,
                                               v1::REDUNDANCY_RAID5, v1::REDUNDANCY_RAID10};
    MultiNode world(redundancies[GetParam() % 4], static_cast<int>(1 + random() % 2));
    std::uint64_t epoch = world.volume().epoch();
    for (int i = 0; i < 40 && !testing::Test::HasFailure(); i++) {
        const auto next = static_cast<std::uint32_t>(random() % 3);
        if (model::may_change_owner(world.volume(), next) && one_in(random, 6))
            model::change_owner(world.volume(), next);
        if (world.volume().has_owner_change() && one_in(random, 8))
            model::force_owner_change(world.volume());
        if (one_in(random, 6))
            world.do_without_the_unreceipted();
        const std::string node = "n" + std::to_string(1 + random() % 4);
        if (one_in(random, 10))
            world.lose_power(node);
        world.run(node, one_in(random, 2) ? random() % 12 : SIZE_MAX);
        expect_one_client(world);
        EXPECT_GE(world.volume().epoch(), epoch);
        epoch = world.volume().epoch();
    }
    world.settle();
    const std::uint32_t owner = world.volume().owner();
    for (std::uint32_t number = 0; number < 3; number++) {
        const std::string node = model::Topology(world.store).node_of(world.volume(), number);
        EXPECT_EQ(world.has_legs(node, number), number == owner);
        EXPECT_FALSE(model::must_release(world.volume(), node));
    }
}

}  // namespace
}  // namespace dnvme::plan
