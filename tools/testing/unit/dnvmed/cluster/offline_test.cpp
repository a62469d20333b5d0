// SPDX-License-Identifier: Apache-2.0
// Operations while one of three nodes is offline, temporarily or permanently.
#include <future>

#include <gmock/gmock.h>

#include "fixtures/machine.h"
#include "fixtures/three_nodes.h"
#include "health/node_status.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/topology.h"
#include "plan/layers/gate/gate.h"

namespace dnvme::daemon {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

class OfflineTest : public ThreeNodes {
  protected:
    void stop(const std::string& name) {
        nodes_.erase(name);
        ASSERT_TRUE(eventually([&] { return !loaded().statuses.online.contains(name); }));
    }
    Status create(v1::CreateVolumeRequest request) {
        request.set_name("v2");
        request.set_size_bytes(1ULL << 30);
        return wires_.during([&] { return node("n3").run(daemon::create_volume, request); });
    }
    std::set<std::string> nodes_of(const std::string& volume) {
        const model::Cluster cluster = loaded().cluster;
        return model::Topology(cluster).nodes_of(cluster.volumes.at(volume));
    }
    Status remove(Result<Intent> (*verb)(const Context&, const v1::DeleteRequest&),
                  const std::string& name, bool force = false) {
        v1::DeleteRequest request;
        request.set_name(name);
        request.set_force(force);
        return wires_.during([&] { return node("n3").run(verb, request); });
    }
    /// For EXPECT_REFUSED. Covers only the records.
    Fingerprint fingerprint() {
        Fingerprint print{};
        for (const auto& [key, revision] : loaded().revisions) {
            print.revision += revision;
        }
        return print;
    }
    /// Ignores the result of the request, because a simulated machine finds the thin volume of a
    /// pool only at the second attempt.
    bool is_given_to(std::uint32_t controller, bool force) {
        (void)wires_.during([&] { return node("n3").activate("v1", controller, force); });
        return volume().owner() == controller &&
               wires_.eventually([&] { return volume().owner_change().served_unix_ms() != 0; });
    }
    bool becomes_empty(const std::string& name) {
        return wires_.eventually([&] {
            const plan::KernelState kernel = node(name).kernel();
            return kernel.dm.empty() && kernel.subsystems.empty() && kernel.connections.empty();
        });
    }
};

v1::CreateVolumeRequest mirror_with_standby() {
    v1::CreateVolumeRequest request;
    request.set_redundancy(v1::REDUNDANCY_RAID1);
    request.set_standbys(1);
    return request;
}

TEST_F(OfflineTest, NewVolumeAvoidsOfflineNode) {
    stop("n1");
    ASSERT_DONE(create(mirror_with_standby()));
    EXPECT_THAT(nodes_of("v2"), ElementsAre("n2", "n3"));
}

TEST_F(OfflineTest, NodeWithoutModulesCountsAsOffline) {
    for (const char* name : {"n2", "n3"}) {
        node(name).inject([](sys::Simulator& sim) { sim.have_peers({}); });
    }
    nodes_.erase("n1");
    machines_.at("n1")->reboot();
    machines_.at("n1")->set_node_modules(fail(Code::not_found, "module dm_dnvme is missing"));
    start("n1");
    ASSERT_TRUE(wires_.eventually([&] {
        return loaded().statuses.without_modules.contains("n1") && volume().owner() == 1 &&
               view().health() == v1::HEALTH_DEGRADED;
    })) << view().problem();
    for (const char* name : {"n1", "n3"}) {
        const v1::ClusterStatus status = node(name).status();
        EXPECT_EQ(std::ranges::count(status.problems(), "NODE_MODULE_MISSING", &v1::Problem::code),
                  1);
        EXPECT_EQ(status.nodes(0).registration(), v1::REGISTRATION_OFFLINE);
        EXPECT_THAT(status.nodes(0).problem(), HasSubstr("dm_dnvme"));
    }
    EXPECT_REFUSED(node("n3").activate("v1", 0), Code::precondition, "n1");
    ASSERT_DONE(
        wires_.during([&] { return node("n1").create_volume("v2", 1, v1::REDUNDANCY_RAID1); }));
    EXPECT_THAT(nodes_of("v2"), ElementsAre("n2", "n3"));
    EXPECT_THAT(node("n1").kernel().dm, IsEmpty());

    node("n1").inject([](sys::Simulator& sim) { sim.set_node_modules({}); });
    EXPECT_TRUE(wires_.eventually([&] { return is_served_by("n2"); })) << view().problem();
    EXPECT_EQ(view_of("n1").registration(), v1::REGISTRATION_ONLINE);
}

TEST_F(OfflineTest, NodeWithoutModulesRefusesASnapshotOfItsVolume) {
    ASSERT_DONE(
        wires_.during([&] { return node("n1").create_volume("v2", 0, v1::REDUNDANCY_RAID1); }));
    const model::Cluster cluster = loaded().cluster;
    const std::string owner = model::Topology(cluster).node_of(cluster.volumes.at("v2"));
    nodes_.erase(owner);
    machines_.at(owner)->reboot();
    machines_.at(owner)->set_node_modules(fail(Code::not_found, "module dm_dnvme is missing"));
    start(owner);
    ASSERT_TRUE(
        wires_.eventually([&] { return loaded().statuses.without_modules.contains(owner); }));
    v1::CreateSnapshotRequest request;
    request.add_volumes("v2");
    request.set_name("s1");
    EXPECT_REFUSED(node(owner).run(create_snapshot, request), Code::precondition,
                   "is offline (module dm_dnvme is missing)");
}

TEST_F(OfflineTest, CopiesDoNotShareANodeBecauseOthersAreOffline) {
    ASSERT_DONE(node("n3").create_disk("/dev/sim1", "d4"));
    stop("n1");
    stop("n2");
    v1::CreateVolumeRequest request;
    request.set_standbys(0);
    request.set_redundancy(v1::REDUNDANCY_RAID1);
    EXPECT_REFUSED(create(request), Code::precondition, "node 'n2' is offline");
}

TEST_F(OfflineTest, CopiesDoNotShareANodeBecauseOthersAreInMaintenance) {
    ASSERT_DONE(node("n3").create_disk("/dev/sim1", "d4"));
    ASSERT_DONE(remove(delete_volume, "v1"));
    for (const char* name : {"n1", "n2"}) {
        v1::SetMaintenanceRequest pause;
        pause.set_name(name);
        pause.set_on(true);
        ASSERT_DONE(wires_.during([&] { return node("n3").run(set_maintenance, pause); }));
    }
    v1::CreateVolumeRequest request;
    request.set_standbys(0);
    request.set_redundancy(v1::REDUNDANCY_RAID1);
    EXPECT_REFUSED(create(request), Code::precondition, "node 'n2' is in maintenance");
}

/// The missing disk is the only empty one, so it would be the first choice.
TEST_F(OfflineTest, NewVolumeAvoidsMissingDiskOfAnotherNode) {
    node("n3").inject([](sys::Simulator& sim) { sim.unplug("/dev/sim0"); });
    node("n3").look_around();
    ASSERT_TRUE(wires_.eventually([&] {
        const store::Loaded now = loaded();
        return is_unsound(now.statuses, &now.cluster.disks.at("d3"));
    }));
    ASSERT_DONE(wires_.during([&] { return node("n1").create_volume("v2"); }));
    EXPECT_FALSE(nodes_of("v2").contains("n3"));
}

TEST_F(OfflineTest, CopiesDoNotShareANodeBecauseOtherDisksAreMissing) {
    ASSERT_DONE(node("n3").create_disk("/dev/sim1", "d4"));
    for (const char* name : {"n1", "n2"}) {
        node(name).inject([](sys::Simulator& sim) { sim.unplug("/dev/sim0"); });
        node(name).reconcile();
    }
    ASSERT_TRUE(eventually([&] {
        const store::Loaded now = loaded();
        return is_unsound(now.statuses, &now.cluster.disks.at("d1")) &&
               is_unsound(now.statuses, &now.cluster.disks.at("d2"));
    }));
    v1::CreateVolumeRequest request;
    request.set_standbys(0);
    request.set_redundancy(v1::REDUNDANCY_RAID1);
    const Status refused = create(request);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(), HasSubstr("unavailable disks: d1, d2; until"));
}

TEST_F(OfflineTest, ReplaceNotesThatCopiesWillShareANode) {
    ASSERT_DONE(node("n2").create_disk("/dev/sim1", "d4"));
    v1::ReplaceDiskRequest request;
    request.set_name("d1");
    request.set_with("d4");
    ASSERT_DONE(wires_.during([&] { return node("n2").run(replace_disk, request); }));
    EXPECT_THAT(node("n2").events.front().plan().notes(0),
                HasSubstr("shares that node with another member"));
}

TEST_F(OfflineTest, NodeViewNamesNodesThatCannotReachItsDisks) {
    Observation seen = node("n3").observe();
    const auto problem = [&] { return view_node(seen, seen.cluster.nodes.at("n2")).problem(); };
    const std::string disk = seen.cluster.disks.at("d2").uuid();
    auto& members = *seen.cluster.volumes.at("v1").mutable_legs(0)->mutable_members();
    v1::LogicalDisk& far = *std::ranges::find(members, disk, &v1::LogicalDisk::disk_uuid);
    EXPECT_THAT(problem(), Not(HasSubstr("cannot reach")));
    v1::VolumeStatus& reported = *seen.statuses.online.at("n1").mutable_volumes(0);
    reported.add_unreached(far.uuid());
    EXPECT_THAT(problem(), HasSubstr("node n1 cannot reach its disks"));
    reported.clear_unreached();
    far.set_sync(v1::LogicalDisk::STALE);
    far.set_fault_reason(v1::LogicalDisk::ABSENT);
    EXPECT_THAT(problem(), HasSubstr("node n1 cannot reach its disks"));
    seen.statuses.online.at("n2").mutable_disks(0)->clear_path();
    EXPECT_THAT(problem(), Not(HasSubstr("cannot reach")))
        << "the disk is missing, not unreachable";
}

v1::ReplaceDiskRequest by_d3(const std::string& disk) {
    v1::ReplaceDiskRequest request;
    request.set_name(disk);
    request.set_with("d3");
    return request;
}

TEST_F(OfflineTest, ReplacesDiskOfOfflineStandbyNode) {
    stop("n2");
    ASSERT_TRUE(nodes_of("v1").contains("n2"));
    ASSERT_DONE(wires_.during([&] { return node("n3").run(replace_disk, by_d3("d2")); }));
    EXPECT_THAT(nodes_of("v1"), ElementsAre("n1", "n2", "n3"));
    EXPECT_TRUE(wires_.eventually([&] { return model::is_in_sync(volume()); }));
}

TEST_F(OfflineTest, RejectsDiskReplaceWhileOwnerIsOffline) {
    v1::CreateVolumeRequest request;
    request.set_redundancy(v1::REDUNDANCY_NONE);
    request.set_node("n1");
    request.add_pins()->set_disk("d2");
    ASSERT_DONE(remove(delete_volume, "v1"));
    ASSERT_DONE(create(request));
    stop("n1");
    EXPECT_REFUSED(node("n3").run(replace_disk, by_d3("d2")), Code::precondition,
                   "node 'n1' is offline");
}

TEST_F(OfflineTest, StandbyAvoidsNodeExcludedByPlacementRule) {
    v1::CreateVolumeRequest request;
    request.set_redundancy(v1::REDUNDANCY_NONE);
    request.set_standbys(1);
    request.mutable_placement()->add_rules("node!=n1");
    ASSERT_DONE(create(request));
    EXPECT_THAT(nodes_of("v2"), ElementsAre("n2", "n3"));
}

/// The test reverts the change as the leader does if n2 was briefly offline. n1 stalls until then.
TEST_F(OfflineTest, ActivateFailsIfOwnerChangeIsReverted) {
    const auto take_back = [this] {
        const store::Loaded now = loaded();
        v1::Volume changed = now.cluster.volumes.at("v1");
        if (changed.owner() == 0) {
            return false;
        }
        model::move_owner(changed, 0);
        return store::Change(now).put(changed).commit(*store_).has_value();
    };
    std::future<Status> answer;
    node("n1").inject([&](sys::Simulator& /*machine*/) {
        answer = std::async(std::launch::async, [this] { return node("n3").activate("v1", 1); });
        EXPECT_TRUE(eventually(take_back));
    });
    const Status changed = wires_.during([&] { return answer.get(); });
    ASSERT_FALSE(changed);
    EXPECT_EQ(changed.error().code(), Code::conflict);
    EXPECT_THAT(changed.error().message(), HasSubstr("moved to controller 0 on node 'n1'"));
}

TEST_F(OfflineTest, AttachDetachAndDeleteWorkWhileStandbyIsOffline) {
    ASSERT_DONE(node("n3").create_host("h1"));
    stop("n2");
    ASSERT_DONE(wires_.during([&] { return node("n3").attach("v1", "h1"); }));
    ASSERT_DONE(wires_.during([&] { return node("n3").detach("v1", "h1"); }));
    ASSERT_DONE(remove(delete_volume, "v1"));
    EXPECT_THAT(loaded().cluster.volumes, IsEmpty());
    start("n2");
    EXPECT_TRUE(becomes_empty("n2"));
}

/// The kernel of the offline owner may still serve the host.
TEST_F(OfflineTest, RejectsDetachWhileOwnerIsOffline) {
    ASSERT_DONE(node("n3").create_host("h1"));
    ASSERT_DONE(wires_.during([&] { return node("n3").attach("v1", "h1"); }));
    stop("n1");
    EXPECT_REFUSED(node("n3").detach("v1", "h1"), Code::precondition, "node 'n1' is offline");
}

TEST_F(OfflineTest, DetachSucceedsDespiteFailureOnMemberOnlyNode) {
    ASSERT_DONE(node("n3").create_host("h1"));
    ASSERT_DONE(
        wires_.during([&] { return node("n1").create_volume("v2", 0, v1::REDUNDANCY_RAID1); }));
    ASSERT_DONE(wires_.during([&] { return node("n1").attach("v2", "h1"); }));
    const model::Cluster cluster = loaded().cluster;
    const model::Topology topology(cluster);
    const v1::Volume& volume = cluster.volumes.at("v2");
    const v1::LogicalDisk member =
        topology.remote_members(volume).contains(volume.legs(0).members(0).uuid())
            ? volume.legs(0).members(0)
            : volume.legs(0).members(1);
    const plan::DisallowHost step{.nqn = model::logical_disk_nqn(member.uuid()),
                                  .host_nqn = node(topology.node_of(volume)).nqn()};
    TestNode& ailing = node(topology.node_of(member));
    ailing.inject([&](sys::Simulator& sim) {
        ASSERT_DONE(sim.run(step));
        sim.fail_matching("allow host", EIO);
    });
    const auto fails = ailing.ask<bool>(
        [&](Daemon& daemon) { return daemon.agent().reconcile().failed.contains(volume.uuid()); });
    ASSERT_TRUE(fails.value());
    ASSERT_DONE(node(topology.node_of(volume)).detach("v2", "h1"));
}

TEST_F(OfflineTest, DeletingVolumeOfOfflineOwnerNeedsForce) {
    stop("n1");
    EXPECT_REFUSED(remove(delete_volume, "v1"), Code::precondition, "use --force");
    ASSERT_DONE(remove(delete_volume, "v1", true));
    EXPECT_TRUE(becomes_empty("n2"));
    ASSERT_DONE(remove(delete_disk, "d1"));
    ASSERT_DONE(remove(delete_node, "n1"));
}

class RescueTest : public OfflineTest {
  protected:
    Status set_standbys(std::uint32_t count) {
        v1::SetVolumeRequest request;
        request.set_name("v1");
        request.set_standbys(count);
        return wires_.during([&] { return node("n3").run(set_volume, request); });
    }
    Status force_stale() {
        v1::ActivateVolumeRequest request;
        request.set_volume("v1");
        request.set_controller(1);
        request.set_force_stale(true);
        return wires_.during([&] { return node("n3").run(activate_volume, request); });
    }
    /// Stops only the daemon of the owner. Its kernel keeps its state.
    void lose_the_only_controller() {
        ASSERT_DONE(set_standbys(0));
        stop("n1");
        EXPECT_THAT(view().problem(), HasSubstr("'dnvmectl volume set v1 --standbys 1' and then"));
        ASSERT_DONE(set_standbys(1));
    }
};

TEST_F(RescueTest, FailoverHistorySurvivesStandbyRemoval) {
    ASSERT_DONE(set_standbys(0));
    ASSERT_DONE(set_standbys(1));
    ASSERT_TRUE(wires_.eventually([&] { return model::has_served(volume()); }));
    ASSERT_DONE(set_standbys(0));
    ASSERT_EQ(volume().past_failovers_size(), 1);
    EXPECT_EQ(volume().past_failovers(0).node(), "n1");
}

TEST_F(RescueTest, MirrorWithoutStandbyIsRecoveredWithForceStale) {
    ASSERT_NO_FATAL_FAILURE(lose_the_only_controller());
    EXPECT_REFUSED(node("n3").activate("v1", 1, true), Code::precondition,
                   "--controller 1 --force-stale");
    // The request times out before the receipts arrive.
    (void)force_stale();
    EXPECT_THAT(node("n3").events.front().plan().notes(),
                ElementsAre(HasSubstr("node n1 has no lease")));
    ASSERT_TRUE(wires_.eventually([&] { return view().health() == v1::HEALTH_DEGRADED; }))
        << view().problem();
    start("n1");
    EXPECT_TRUE(wires_.eventually([&] { return is_served_by("n2"); })) << view().problem();
}

/// The disk failed before the owner rebooted, so its member has never issued a fence receipt.
TEST_F(RescueTest, MissingReceiptOfStaleMemberDoesNotBlockNewStandby) {
    ASSERT_DONE(set_standbys(0));
    const std::string stale = make_stale(v1::LogicalDisk::ERRORS);
    node("n2").inject([](sys::Simulator& sim) { sim.unplug("/dev/sim0"); });
    nodes_.erase("n1");
    machines_.at("n1")->reboot();
    start("n1");
    ASSERT_TRUE(wires_.eventually(
        [&] { return volume().has_owner_change() && model::has_served(volume()); }));
    ASSERT_FALSE(model::is_over(volume()));
    ASSERT_DONE(set_standbys(1));
    const v1::Volume after = volume();
    ASSERT_EQ(after.owner_change().receipts_size(), 1);
    EXPECT_EQ(after.owner_change().receipts(0).member(), stale);
    EXPECT_FALSE(after.owner_change().receipts(0).drained());
}

TEST_F(RescueTest, OwnerThatReturnsBeforeForceStaleKeepsVolume) {
    ASSERT_NO_FATAL_FAILURE(lose_the_only_controller());
    start("n1");
    ASSERT_TRUE(wires_.eventually([&] { return !model::lacks_lease(volume()); }));
    EXPECT_REFUSED(force_stale(), Code::precondition, "nothing is missing");
    EXPECT_TRUE(wires_.eventually([&] { return is_served_by("n1"); })) << view().problem();
}

TEST_F(OfflineTest, OfflineOwnerIsDrainedAndDeleted) {
    stop("n1");
    ASSERT_TRUE(is_given_to(1, true));
    v1::DrainNodeRequest request;
    request.set_name("n1");
    ASSERT_DONE(node("n3").run(drain_node, request));
    ASSERT_TRUE(wires_.eventually([&] { return is_served_by("n2"); })) << view().problem();
    EXPECT_THAT(nodes_of("v1"), ElementsAre("n2", "n3"));
    EXPECT_TRUE(is_given_to(0, false));
    ASSERT_DONE(remove(delete_disk, "d1"));
    EXPECT_TRUE(model::must_release(volume(), "n1"));
    ASSERT_DONE(remove(delete_node, "n1"));
    EXPECT_TRUE(wires_.eventually([&] { return model::is_over(volume()); }))
        << "otherwise each later owner change would wait for the lease of n1";

    machines_.at("n1")->fail_matching("remove", EBUSY);
    start("n1");
    ASSERT_TRUE(eventually([&] { return loaded().statuses.online["n1"].failures_size() != 0; }));
    EXPECT_REFUSED(node("n3").create_node("n1"), Code::precondition,
                   "still has devices of earlier volumes");
    node("n1").inject([](sys::Simulator& sim) { sim.fail_matching("", 0); });
    EXPECT_TRUE(eventually([&] { return node("n1").kernel().dm.empty(); }));
}

/// The disk of the stale member hangs, but the volume does not need that member.
TEST_F(OfflineTest, StandbyServesThoughItsStaleMemberDoesNotDrain) {
    const std::string gate = plan::kGateKind.dm_uuid(make_stale(v1::LogicalDisk::ERRORS));
    node("n2").inject([&](sys::Simulator& sim) { sim.leave_in_flight(gate, 1); });
    EXPECT_TRUE(is_given_to(1, false)) << view().problem();
    EXPECT_FALSE(model::is_over(volume())) << "the stale member has no receipt yet";
    node("n2").inject([&](sys::Simulator& sim) { sim.leave_in_flight(gate, 0); });
    EXPECT_TRUE(wires_.eventually([&] { return model::is_over(volume()); }));
}

TEST_F(OfflineTest, StandbyWithFailedDiskAllowsNewHosts) {
    make_stale(v1::LogicalDisk::ERRORS);
    node("n2").inject([](sys::Simulator& sim) { sim.unplug("/dev/sim0"); });
    ASSERT_DONE(node("n3").create_host("h1"));
    ASSERT_DONE(wires_.during([&] { return node("n3").attach("v1", "h1"); }));
    const std::string nqn = model::subsystem_nqn(volume().uuid());
    EXPECT_THAT(node("n2").kernel().subsystems.at(nqn).allowed_hosts, testing::SizeIs(1));
}

TEST_F(OfflineTest, HeadCanBeDeletedAfterItsOfflineNodeIsDeleted) {
    start("n4");
    ASSERT_DONE(node("n4").create_node("n4"));
    v1::CreateHeadRequest request;
    request.set_name("m1");
    ASSERT_DONE(node("n4").run(create_head, request));
    stop("n4");
    EXPECT_REFUSED(remove(delete_head, "m1"), Code::precondition, "offline");
    ASSERT_DONE(remove(delete_node, "n4"));
    ASSERT_DONE(remove(delete_head, "m1"));
    EXPECT_THAT(loaded().cluster.heads, IsEmpty());
}

}  // namespace
}  // namespace dnvme::daemon
