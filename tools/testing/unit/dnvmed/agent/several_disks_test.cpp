// SPDX-License-Identifier: Apache-2.0
// Members that grow onto further disks of their node.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/machine.h"
#include "health/node_status.h"
#include "model/slices.h"
#include "model/topology.h"
#include "plan/layers/thin/thin.h"
#include "rebalance/auto_rebuild.h"
#include "scheduler/grow_legs.h"
#include "status/space.h"
#include "status/view.h"
#include "store/records.h"

namespace dnvme::daemon {
namespace {

using model::kGiB;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::SizeIs;
using testing::StartsWith;

/// Volume v1 is thin and has 16 GiB. It starts with 2 GiB and grows by 1 GiB at a time.
class SeveralDisks : public Machine {
  protected:
    void add_disk(int number, std::uint64_t bytes) {
        const std::string path = "/dev/sim" + std::to_string(number);
        sim_.resize_disk(path, bytes);
        ASSERT_DONE(create_disk(path));
        report_status();
    }
    void report_status() {
        const std::string status = make_status(observe(), {}, 0).SerializeAsString();
        ASSERT_TRUE(store_->transact({}, {{.key = store::status_key("n1"), .value = status}}));
    }
    /// Each member gets a disk of 3 GiB.
    void create(v1::Redundancy redundancy, int members) {
        ASSERT_DONE(create_node());
        for (int i = 0; i < members; ++i) {
            add_disk(i, 3 * kGiB);
        }
        v1::CreateVolumeRequest request;
        request.set_name("v1");
        request.set_size_bytes(16 * kGiB);
        request.set_redundancy(redundancy);
        request.set_thin(true);
        ASSERT_DONE(run(daemon::create_volume, request));
    }
    /// A mirror on sim0+sim2 and sim1+sim3.
    void create_spanning_mirror() {
        create(v1::REDUNDANCY_RAID1, 2);
        add_disk(2, 3 * kGiB);
        add_disk(3, 3 * kGiB);
        fill();
        ASSERT_EQ(disks(0) + " " + disks(1), "sim0+sim2 sim1+sim3");
    }
    void fill() {
        sim_.fill_pool(pool());
        agent_->reconcile();
    }
    void fill_disks() {
        for (int piece = 0; piece < 30 && agent_->last().settled(); ++piece) {
            fill();
        }
    }
    void finish_rebuild() {
        for (int round = 0; round < 4; ++round) {
            agent_->reconcile();
            sim_.finish_rebuilds();
            now_ += std::chrono::seconds(2);
        }
    }
    void put(const v1::Volume& changed) {
        ASSERT_TRUE(store::Change(*store::load(*store_)).put(changed).commit(*store_));
    }
    Status replace(const std::string& name, const std::string& with) {
        v1::ReplaceDiskRequest request;
        request.set_name(name);
        request.set_with(with);
        return run(daemon::replace_disk, request);
    }

    v1::Volume volume() { return cluster().volumes.at("v1"); }
    v1::LogicalDisk member(int index) { return volume().legs(0).members(index); }
    std::string disks(int index) {
        const model::Cluster records = cluster();
        return model::Topology(records).disk_names(member(index));
    }
    std::string pool() { return plan::kPoolKind.dm_uuid(volume().legs(0).uuid()); }
    std::uint64_t pool_bytes() { return sim_.state().dm.at(pool()).sectors() * 512; }
    std::string problem() { return view_volume(observe(), volume()).problem(); }
};

TEST_F(SeveralDisks, FullPoolWarnsAndGrowsOntoNewDisk) {
    create(v1::REDUNDANCY_NONE, 1);
    fill_disks();
    const std::uint64_t full = pool_bytes();
    ASSERT_LT(full, 3 * kGiB);
    sim_.use_space(pool(), full);
    now_ += std::chrono::minutes(1);
    agent_->reconcile();
    EXPECT_THAT(space_problems(observe()), SizeIs(2)) << "the pool and the disk";

    Observation seen = observe();
    v1::Disk& spare = seen.cluster.disks["spare"] = seen.cluster.disks.at("sim0");
    spare.set_name("spare");
    spare.set_uuid("spare");
    EXPECT_THAT(space_problems(seen), IsEmpty()) << "the pool can grow onto the spare disk";

    add_disk(1, 100 * kGiB);
    EXPECT_TRUE(agent_->reconcile().settled());
    EXPECT_THAT(last_.steps(), Not(Contains(StartsWith("remove"))));
    EXPECT_EQ(disks(0), "sim0+sim1");
    EXPECT_EQ(pool_bytes(), full + kGiB);
    const auto allocated = [&](const char* name) {
        return disk_space(observe(), cluster().disks.at(name)).allocated_bytes();
    };
    EXPECT_EQ(allocated("sim0") + allocated("sim1"), member(0).size_bytes());
    EXPECT_REFUSED(delete_disk("sim1"), Code::precondition, "v1");

    sim_.unplug("/dev/sim1");
    reboot();
    EXPECT_THAT(problem(), HasSubstr("waits for disk sim1 on node n1"));
    sim_.plug("/dev/sim1");
    agent_->reconcile();
    EXPECT_EQ(pool_bytes(), full + kGiB);
    ASSERT_DONE(delete_volume("v1"));
    EXPECT_THAT(sim_.state().dm, IsEmpty());
}

TEST_F(SeveralDisks, OnlySuitableDisksAreUsed) {
    create(v1::REDUNDANCY_NONE, 1);
    add_disk(1, 100 * kGiB);
    const auto spans = [&](auto change) {
        model::Cluster records = cluster();
        v1::Volume& v1 = records.volumes.at("v1");
        change(records, *v1.mutable_placement(), records.disks.at("sim1"));
        return model::disks_of(plan::refill_pools(records, v1).value().legs(0).members(0)).size() >
               1;
    };
    EXPECT_TRUE(spans([](auto&, auto&, auto&) {}));
    EXPECT_FALSE(spans([](auto&, auto& rules, auto&) { rules.set_pinned(true); }));
    EXPECT_FALSE(spans([](auto&, auto& rules, auto&) { rules.add_rules("media=tlc"); }));
    EXPECT_FALSE(spans([](auto&, auto&, auto& disk) { disk.set_sector_bytes(4096); }));
    EXPECT_FALSE(spans([](auto& all, auto&, auto& disk) {
        all.nodes["n2"];
        disk.set_node("n2");
    }));
    EXPECT_FALSE(spans([](auto& all, auto&, auto& disk) { all.unusable_disks = {disk.uuid()}; }));
    sim_.unplug("/dev/sim1");
    report_status();
    EXPECT_FALSE(spans([](auto&, auto&, auto&) {}));
    ASSERT_TRUE(store_->transact({}, {{.key = store::status_key("n1"), .value = std::nullopt}}));
    EXPECT_FALSE(spans([](auto&, auto&, auto&) {})) << "a restarted daemon has not reported yet";
}

TEST_F(SeveralDisks, TwoCopiesNeverShareADisk) {
    create(v1::REDUNDANCY_RAID1, 2);
    add_disk(2, 100 * kGiB);
    fill_disks();
    EXPECT_LT(pool_bytes(), 3 * kGiB);
    EXPECT_EQ(disks(1), "sim1");
    add_disk(3, 100 * kGiB);
    agent_->reconcile();
    EXPECT_EQ(disks(0) + " " + disks(1), "sim0+sim2 sim1+sim3");
    EXPECT_REFUSED(replace("sim0", "sim3"), Code::invalid, "already has a member on disk 'sim3'");
}

TEST_F(SeveralDisks, ResizeSpansSeveralDisks) {
    set_up_node();
    report_status();
    ASSERT_DONE(create_volume("v1", 600 * kGiB));
    v1::ResizeVolumeRequest request;
    request.set_name("v1");
    request.set_size_bytes(2500 * kGiB);
    ASSERT_DONE(run(resize_volume, request));
    EXPECT_THAT(model::disks_of(member(0)), SizeIs(3));
    EXPECT_GE(pool_bytes(), 2500 * kGiB);
}

TEST_F(SeveralDisks, MemberIsStaleIfOneDiskIsLostAndIsReplacedWhole) {
    create_spanning_mirror();
    sim_.unplug("/dev/sim3");
    agent_->reconcile();
    EXPECT_EQ(member(1).sync(), v1::LogicalDisk::STALE) << "although no I/O has failed";
    add_disk(4, kGiB);
    ASSERT_DONE(replace("sim3", "sim4"));
    finish_rebuild();
    EXPECT_EQ(disks(1), "sim4+sim1") << "the new member needs the space of the old one";
    EXPECT_EQ(problem(), "");
    ASSERT_DONE(delete_disk("sim3"));
}

TEST_F(SeveralDisks, OnlyCopyMovesOffItsSecondDisk) {
    create(v1::REDUNDANCY_NONE, 1);
    add_disk(1, 3 * kGiB);
    fill();
    add_disk(2, 100 * kGiB);
    ASSERT_DONE(replace("sim1", "sim2"));
    finish_rebuild();
    EXPECT_EQ(disks(0), "sim2");
    ASSERT_DONE(delete_disk("sim1"));
}

class DegradedGrowth : public SeveralDisks, public testing::WithParamInterface<int> {};

/// The disk of the last member is unplugged and full, and no other disk is free for that member.
TEST_P(DegradedGrowth, PoolGrowsWithoutStaleMemberWhichRebuildsOnNewDisk) {
    const int last = GetParam() - 1;
    create(last == 1 ? v1::REDUNDANCY_RAID1 : v1::REDUNDANCY_RAID10, last + 1);
    const std::string lost = "/dev/" + disks(last);
    sim_.unplug(lost);
    sim_.err_member(member(last).uuid());
    agent_->reconcile();
    ASSERT_EQ(member(last).sync(), v1::LogicalDisk::STALE);
    for (int i = 0; i < last; ++i) {
        add_disk(last + 1 + i, 100 * kGiB);
    }
    fill_disks();
    EXPECT_EQ(pool_bytes(), 16 * kGiB);
    sim_.plug(lost);
    finish_rebuild();
    EXPECT_THAT(problem(), HasSubstr("more, so free space or add a disk on that node"));

    AutoRebuild leader(std::chrono::seconds(0));
    EXPECT_THAT(leader.steps(cluster(), {}, now_), IsEmpty());
    add_disk(7, 100 * kGiB);
    const auto steps = leader.steps(cluster(), {}, now_ + std::chrono::minutes(1));
    ASSERT_THAT(steps, SizeIs(1));
    put(steps[0].volume);
    finish_rebuild();
    EXPECT_EQ(problem(), "");
}

INSTANTIATE_TEST_SUITE_P(Members, DegradedGrowth, testing::Values(2, 4));

}  // namespace
}  // namespace dnvme::daemon
