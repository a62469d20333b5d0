// SPDX-License-Identifier: Apache-2.0
// The protocol of `volume check-pool`, and thin devices that are missing from their pool.
// thin/metadata_check_test.cpp tests the work on the metadata.
#include "operations/volume/pool_repair.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/pool_service.h"
#include "fixtures/three_nodes.h"
#include "model/pool_repair.h"
#include "plan/layers/thin/thin.h"

namespace dnvme::daemon {
namespace {

using testing::HasSubstr;
using v1::PoolCheck;

v1::CheckPoolsRequest pool_request(const std::string& volume, bool repair, bool dry_run = false) {
    v1::CheckPoolsRequest request;
    request.set_name(volume);
    request.set_repair(repair);
    request.set_dry_run(dry_run);
    return request;
}

/// Volume v1 has two legs, the snapshots s1 and s2, and the clone c1.
class PoolRepairTest : public Machine {
  protected:
    void SetUp() override {
        set_up_node();
        ASSERT_DONE(create_volume("v1", 1ULL << 30, 2, v1::REDUNDANCY_RAID1));
        ASSERT_DONE(snapshot("s1"));
        ASSERT_DONE(snapshot("s2"));
        ASSERT_DONE(clone("c1", "v1@s1"));
    }
    Status snapshot(const std::string& name) {
        v1::CreateSnapshotRequest request;
        request.add_volumes("v1");
        request.set_name(name);
        return run(create_snapshot, request);
    }
    Status clone(const std::string& name, const std::string& source) {
        v1::CreateVolumeRequest request;
        request.set_name(name);
        request.set_source(source);
        return run(daemon::create_volume, request);
    }
    Status revert(const std::string& snapshot) {
        v1::RevertVolumeRequest request;
        request.set_volume("v1");
        request.set_snapshot(snapshot);
        return run(revert_volume, request);
    }
    Status repair() { return run(repair_pools, pool_request("c1", true)); }
    /// Runs the owner's part with tools that return @p result.
    void work(const PoolCheck& result) {
        std::atomic<int> jobs = 0;
        PoolChecker checker(*store_, "n1", [&](const auto& /*job*/, auto& /*runner*/) {
            ++jobs;
            return result;
        });
        ASSERT_TRUE(eventually([&] {
            checker.run(cluster(), agent_->kernel(), now_);
            return jobs == 2 && cluster().volumes.at("v1").legs(1).repair().has_result();
        }));
        agent_->reconcile();
    }
    static PoolCheck result_of(PoolCheck::Verdict verdict) {
        PoolCheck result;
        result.set_verdict(verdict);
        return result;
    }
    std::ptrdiff_t count(const plan::DeviceKind& kind) {
        return std::ranges::count_if(
            sim_.state().dm, [&](const auto& device) { return plan::is_kind(device.first, kind); });
    }
    std::string problem(const std::string& name) {
        const Observation seen = observe();
        return view_volume(seen, seen.cluster.volumes.at(name)).problem();
    }
    std::uint32_t id_of(const std::string& name) {
        return model::is_snapshot_name(name) ? cluster().snapshots.at(name).parts(0).thin_id()
                                             : cluster().volumes.at(name).thin_id();
    }
    /// Removes the thin device from one of the pools.
    void lose(const std::string& name) {
        sys::Simulator::Thins thins = sim_.thins();
        thins.begin()->second.erase(id_of(name));
        sim_.find_thins(thins);
    }
};

TEST_F(PoolRepairTest, IsRefusedWhileAnythingInThePoolsIsAttached) {
    for (const char* name : {"v1", "c1", "v1@s2"}) {
        ASSERT_DONE(attach(name, "h1"));
        EXPECT_REFUSED(repair(), Code::precondition, name, "detach it first from h1");
        ASSERT_DONE(detach(name, "h1"));
    }
    const Fingerprint before = fingerprint();
    ASSERT_DONE(run(repair_pools, pool_request("v1", true, true)));
    EXPECT_THAT(last_.plan(), testing::Contains(HasSubstr("dnvme-pool-")));
    EXPECT_TRUE(fingerprint() == before);
}

TEST_F(PoolRepairTest, PoolsStayStoppedUntilTheMetadataIsComplete) {
    ASSERT_DONE(repair());
    EXPECT_THAT(problem("c1"), HasSubstr("being repaired"));
    EXPECT_REFUSED(attach("v1", "h1"), Code::conflict, "being repaired");
    EXPECT_REFUSED(attach("v1@s1", "h1"), Code::conflict, "being repaired");
    EXPECT_REFUSED(snapshot("s3"), Code::conflict, "being repaired");
    work(result_of(PoolCheck::INCOMPLETE));
    reboot();
    agent_->reconcile();
    EXPECT_EQ(count(plan::kPoolKind), 0);
    EXPECT_EQ(count(plan::kTmetaKind), 2);
    EXPECT_THAT(problem("v1"), HasSubstr("incomplete"));
}

TEST_F(PoolRepairTest, OnlyThinDevicesLostInRepairAreUnavailable) {
    ASSERT_DONE(repair());
    PoolCheck result = result_of(PoolCheck::REPAIRED);
    for (const char* name : {"v1", "v1@s2"}) {
        lose(name);
        result.add_missing_thin_ids(id_of(name));
    }
    work(result);
    EXPECT_TRUE(agent_->last().settled());
    EXPECT_EQ(problem("c1"), "");
    EXPECT_THAT(problem("v1"), HasSubstr("missing from a thin pool"));
    EXPECT_REFUSED(revert("s2"), Code::precondition, "missing from its thin pool");
    ASSERT_DONE(revert("s1"));
    EXPECT_EQ(problem("v1"), "");
}

/// As after the restore of an older backup of the store: no record says what is missing.
TEST_F(PoolRepairTest, MissingThinDevicesDoNotBlockTheOthers) {
    lose("c1");
    lose("v1@s2");
    reboot();
    EXPECT_TRUE(agent_->reconcile().settled());
    EXPECT_THAT(problem("c1"), HasSubstr("missing from a thin pool"));
    ASSERT_DONE(attach("v1", "h1"));
    ASSERT_DONE(detach("v1", "h1"));
    ASSERT_DONE(delete_volume("c1"));
    EXPECT_THAT(clone("c2", "v1@s2").error().message(), HasSubstr("snapshot is missing"));
    EXPECT_FALSE(revert("s2"));
    ASSERT_DONE(revert("s1"));
    EXPECT_EQ(problem("v1"), "");
}

class RemotePoolRepairTest : public ThreeNodes {
  protected:
    /// Asks node n3, and returns the verdicts.
    std::vector<int> call(const v1::CheckPoolsRequest& request) {
        Daemon* daemon = node("n3").ask<Daemon*>([](Daemon& one) { return &one; }).value();
        const grpc::ServerContext context;
        std::vector<int> verdicts;
        const Status done = wires_.during([&] {
            return check_pools(*daemon, context, request, [&](const Burst& burst) {
                for (const auto& pool : burst.back().pools().pools()) {
                    verdicts.push_back(pool.check().verdict());
                }
                return true;
            });
        });
        EXPECT_TRUE(done) << done.error().message();
        return verdicts;
    }
    bool is_ok(const std::string& name) {
        const Observation seen = node("n3").observe();
        return view_volume(seen, seen.cluster.volumes.at(name)).health() == v1::HEALTH_OK;
    }
};

TEST_F(RemotePoolRepairTest, AnyNodeChecksAndRepairsAllLegs) {
    ASSERT_DONE(wires_.during(
        [&] { return node("n1").run(daemon::create_volume, with_two_actives("m1")); }));
    for (const auto& [name, legs] : std::map<std::string, std::size_t>{{"v1", 1}, {"m1", 2}}) {
        const auto is_healthy = [&, &volume = name] { return is_ok(volume); };
        ASSERT_TRUE(wires_.eventually(is_healthy));
        for (const bool repair : {false, true}) {
            EXPECT_EQ(call(pool_request(name, repair)), std::vector<int>(legs, PoolCheck::HEALTHY));
        }
        EXPECT_TRUE(wires_.eventually(is_healthy));
    }
}

}  // namespace
}  // namespace dnvme::daemon
