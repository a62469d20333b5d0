// SPDX-License-Identifier: Apache-2.0
// Faults on an online node are reported by every other node.
#include <gmock/gmock.h>

#include "fixtures/three_nodes.h"
#include "health/node_status.h"
#include "model/controllers.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "plan/layers/gate/gate.h"
#include "status/jobs.h"

namespace dnvme::daemon {
namespace {

using testing::AllOf;
using testing::HasSubstr;

class DiskFaultTest : public ThreeNodes {
  protected:
    void set_fault_reason(const std::string& name, const std::string& fault_reason) {
        node(name).inject(
            [&](sys::Simulator& sim) { sim.set_fault_reason("/dev/sim0", fault_reason); });
        node(name).reconcile();
    }
    v1::DiskView disk(const std::string& name, const std::string& asked) {
        const Observation seen = node(asked).observe();
        return view_disk(seen, seen.cluster.disks.at(name));
    }
    bool becomes(v1::Health health) {
        return wires_.eventually([&] { return view().health() == health; });
    }
};

TEST_F(DiskFaultTest, UnresponsiveDiskIsReportedAndGetsNoNewMembers) {
    set_fault_reason("n2", "it does not answer");
    set_fault_reason("n3", "it does not answer");
    ASSERT_TRUE(eventually([&] { return disk("d3", "n1").health() == v1::HEALTH_DOWN; }));
    EXPECT_EQ(disk("d3", "n1").problem(), "it does not answer");
    EXPECT_EQ(view_of("n3").problem(), "disk d3: it does not answer");
    v1::ReplaceDiskRequest replace;
    replace.set_name("d2");
    replace.set_with("d3");
    const Status refused = node("n1").run(replace_disk, replace);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(), HasSubstr("disk 'd3': it does not answer"));
    ASSERT_TRUE(becomes(v1::HEALTH_DEGRADED));
    EXPECT_EQ(view().problem(), "disk d2 on node n2: it does not answer");
    EXPECT_NE(view().since_unix_s(), 0);
    ASSERT_DONE(wires_.during([&] { return node("n3").create_volume("v2"); }));
    const model::Cluster cluster = loaded().cluster;
    EXPECT_EQ(cluster.volumes.at("v2").legs(0).members(0).disk_uuid(),
              cluster.disks.at("d1").uuid());

    set_fault_reason("n1", "it returns I/O errors");
    EXPECT_EQ(disk("d1", "n1").health(), v1::HEALTH_DOWN);
    const v1::VolumeView only = view_volume(node("n1").observe(), cluster.volumes.at("v2"));
    EXPECT_EQ(only.health(), v1::HEALTH_DOWN);
    EXPECT_THAT(only.problem(), HasSubstr("waits for disk d1 on node n1: it returns I/O errors"));
}

TEST_F(DiskFaultTest, DiskThatCanBeReadAgainIsUsedWithoutAnyEvent) {
    const std::string nqn = model::logical_disk_nqn(make_stale(v1::LogicalDisk::ERRORS));
    const auto is_exported = [&] { return node("n2").observe().kernel.subsystems.contains(nqn); };
    node("n2").inject([](sys::Simulator& sim) { sim.unplug("/dev/sim0"); });
    node("n2").reconcile();
    ASSERT_FALSE(is_exported());
    ASSERT_TRUE(eventually([&] { return disk("d2", "n1").health() != v1::HEALTH_OK; }));
    node("n2").inject([](sys::Simulator& sim) { sim.plug("/dev/sim0"); });
    EXPECT_TRUE(eventually(is_exported));
}

TEST_F(DiskFaultTest, DiskThatFailedWhileBeingUnpluggedIsRebuiltWhenItReturns) {
    const std::int64_t failed_at = unix_now() - 1;
    const std::string uuid = make_stale(v1::LogicalDisk::ERRORS, failed_at);
    const auto member = [&] {
        const v1::Leg leg = volume().legs(0);
        return *std::ranges::find(leg.members(), uuid, &v1::LogicalDisk::uuid);
    };
    ASSERT_TRUE(becomes(v1::HEALTH_DEGRADED));
    node("n1").reconcile();
    EXPECT_EQ(member().fault_reason(), v1::LogicalDisk::ERRORS);
    node("n2").inject([](sys::Simulator& sim) { sim.unplug("/dev/sim0"); });
    node("n2").reconcile();
    ASSERT_TRUE(
        wires_.eventually([&] { return member().fault_reason() == v1::LogicalDisk::ABSENT; }));
    EXPECT_EQ(member().sync_since_unix_s(), failed_at);
    node("n2").inject([](sys::Simulator& sim) { sim.plug("/dev/sim0"); });
    EXPECT_TRUE(wires_.eventually([&] { return member().sync() != v1::LogicalDisk::STALE; }));
}

TEST_F(DiskFaultTest, VolumeIsDownWhileItsLeaseIsNotRenewed) {
    const std::string gate = plan::kLegKind.dm_uuid(volume().legs(0).uuid());
    node("n1").inject([&](sys::Simulator& sim) { sim.expire_lease(gate); });
    node("n1").look_around();
    ASSERT_TRUE(becomes(v1::HEALTH_DOWN));
    EXPECT_THAT(view().problem(), HasSubstr("for longer than the lease"));
    node("n1").inject([&](sys::Simulator& sim) { sim.renew_lease(gate); });
    node("n1").look_around();
    EXPECT_TRUE(becomes(v1::HEALTH_OK)) << view().problem();
}

TEST_F(DiskFaultTest, StandbyBuildFailureShowsKernelError) {
    v1::SetVolumeRequest request;
    request.set_name("v1");
    request.set_standbys(2);
    node("n3").inject([](sys::Simulator& sim) { sim.fail_matching("dnvme-frontend", EIO); });
    EXPECT_FALSE(wires_.during([&] { return node("n1").run(set_volume, request); }));
    ASSERT_TRUE(becomes(v1::HEALTH_DEGRADED));
    EXPECT_THAT(view().problem(), AllOf(HasSubstr("node 'n3'"), HasSubstr("Input/output error")));
    EXPECT_THAT(view_of("n3").problem(),
                AllOf(HasSubstr("volume v1"), HasSubstr("Input/output error")));
    node("n3").inject([](sys::Simulator& sim) { sim.fail_matching("", 0); });
    EXPECT_TRUE(becomes(v1::HEALTH_OK)) << view().problem();
}

TEST_F(DiskFaultTest, HealthIsUnknownIfKernelProbeFails) {
    node("n1").inject([](sys::Simulator& sim) { sim.fail_probes(EIO); });
    node("n1").reconcile();
    ASSERT_TRUE(eventually([&] { return view().health() == v1::HEALTH_UNKNOWN; }));
    EXPECT_THAT(view().problem(), HasSubstr("node 'n1' cannot determine the state"));
    EXPECT_THAT(view_of("n1").problem(), HasSubstr("Input/output error"));
    node("n1").inject([](sys::Simulator& sim) { sim.fail_probes(0); });
    EXPECT_TRUE(becomes(v1::HEALTH_OK)) << view().problem();
}

TEST_F(DiskFaultTest, LeaderThatCannotLoadRecordsResigns) {
    ASSERT_TRUE(eventually([&] { return !loaded().statuses.leader.empty(); }));
    const std::string first = loaded().statuses.leader;
    const std::string other = first == "n1" ? "n2" : "n1";
    // In the state thread, so that no read that is already in progress returns the new record.
    node(first).inject([&](sys::Simulator&) { node(first).line().garbled = true; });
    ASSERT_DONE(node(other).create_host("h1"));
    EXPECT_TRUE(eventually([&] {
        const std::string leader = loaded().statuses.leader;
        return !leader.empty() && leader != first;
    }));
    EXPECT_TRUE(eventually([&] {
        const Observation seen = node(other).observe();
        return view_node(seen, seen.cluster.nodes.at(first)).problem().ends_with("is too new");
    }));

    node(first).line().garbled = false;
    std::erase_if(nodes_, [&](const auto& entry) { return entry.first != first; });
    EXPECT_TRUE(eventually([&] { return loaded().statuses.leader == first; }));
}

TEST_F(DiskFaultTest, DaemonReportsFullStoreAtStartAndWaits) {
    nodes_.erase("n3");
    auto line = std::make_unique<Line>(store_);
    line->full = true;
    nodes_["n3"] = std::make_unique<TestNode>("n3", std::move(line), machines_.at("n3"),
                                              std::nullopt, kLeaseS);
    const Status refused = node("n3").create_host("h1");
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(), HasSubstr("node 'n3' yet: the store is full"));
    EXPECT_THAT(node("n3").status().nodes(2).problem(), HasSubstr("the store is full"));
    node("n3").line().full = false;
    EXPECT_TRUE(eventually([&] { return node("n3").create_host("h1").has_value(); }));
}

TEST_F(DiskFaultTest, DaemonOnClonedMachineExits) {
    nodes_.erase("n3");  // restarted with a short lease, which the clone waits out
    nodes_["n3"] =
        std::make_unique<TestNode>("n3", std::make_unique<Line>(store_), machines_.at("n3"));
    Identity copied = identify("n3", true).value();
    copied.machine = loaded().statuses.online.at("n3").machine();
    TestNode copy("n3", std::make_unique<Line>(store_), std::make_shared<sys::Simulator>(), copied);
    EXPECT_THAT(copy.refusal().value().message(), HasSubstr("a clone of this machine"));
}

TEST_F(DiskFaultTest, DiskMovedFromDeadNodeIsReported) {
    Observation seen = node("n3").observe();
    v1::FoundDisk& found = *seen.statuses.online.at("n1").add_disks();
    found = seen.statuses.online.at("n2").disks(0);
    seen.statuses.online.erase("n2");
    EXPECT_THAT(view_disk(seen, seen.cluster.disks.at("d2")).problem(),
                HasSubstr("was moved to node 'n1'"));
}

TEST_F(DiskFaultTest, FaultTimestampSurvivesDaemonRestart) {
    const std::int64_t then = unix_now() - 100;
    make_stale(v1::LogicalDisk::ERRORS, then);
    nodes_.erase("n1");
    start("n1");
    ASSERT_TRUE(wires_.eventually([&] { return view().problem().ends_with("I/O errors"); }));
    EXPECT_EQ(view().since_unix_s(), then);
}

TEST_F(DiskFaultTest, OperationsInProgressAreListedAsJobs) {
    const Observation calm = node("n3").observe();
    const auto job_after = [&](const std::function<void(v1::Volume&)>& change) {
        Observation seen = calm;
        change(seen.cluster.volumes.at("v1"));
        const v1::JobList list = list_jobs(seen);
        return list.jobs_size() == 1 ? list.jobs(0) : v1::Job();
    };
    EXPECT_EQ(job_after([](auto& v) { v.mutable_legs(0)->set_formatted(false); }).kind(),
              v1::Job::CREATE);
    EXPECT_EQ(job_after([](auto& v) { v.set_deleting(true); }).kind(), v1::Job::DELETE);
    EXPECT_EQ(job_after([](auto& v) { model::change_owner(v, 1); }).kind(), v1::Job::OWNER_CHANGE);
    const v1::Job resize = job_after([](v1::Volume& v) {
        v.add_earlier_sizes()->set_size_bytes(v.size_bytes());
        v.set_size_bytes(4 * v.size_bytes());
    });
    EXPECT_EQ(resize.kind(), v1::Job::RESIZE);
    EXPECT_EQ(resize.percent(), 25U);
}

}  // namespace
}  // namespace dnvme::daemon
