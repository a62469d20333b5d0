// SPDX-License-Identifier: Apache-2.0
// A volume that takes space from its disks as it fills.
#include "plan/layers/thin/thin.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/machine.h"
#include "model/growth.h"
#include "model/slices.h"
#include "model/topology.h"
#include "plan/layers/frontend/frontend.h"
#include "scheduler/cluster_inventory.h"
#include "scheduler/grow_legs.h"
#include "scheduler/place_legs.h"
#include "status/view.h"
#include "store/records.h"

namespace dnvme::daemon {
namespace {

using testing::HasSubstr;

class ThinTest : public Machine {
  protected:
    Status create_thin(std::uint64_t size, std::uint32_t legs = 1) {
        v1::CreateVolumeRequest request;
        request.set_name("v1");
        request.set_size_bytes(size);
        request.set_legs(legs);
        request.set_redundancy(v1::REDUNDANCY_RAID1);
        request.set_thin(true);
        return run(daemon::create_volume, request);
    }
    v1::Volume volume() { return cluster().volumes.at("v1"); }
    std::string pool(int leg = 0) { return plan::kPoolKind.dm_uuid(volume().legs(leg).uuid()); }
    std::uint64_t pool_bytes() { return sim_.state().dm.at(pool()).sectors() * 512; }
    std::uint64_t frontend_bytes() {
        const std::string frontend = plan::kFrontendKind.dm_uuid(volume().uuid());
        return sim_.state().dm.at(frontend).sectors() * 512;
    }
};

TEST_F(ThinTest, AllocatesOneEighthThenGrowsBySixteenths) {
    set_up_node();
    ASSERT_DONE(create_thin(16 * model::kGiB));
    EXPECT_EQ(frontend_bytes(), 16 * model::kGiB);
    EXPECT_EQ(pool_bytes(), 2 * model::kGiB);
    for (std::uint64_t taken = 3; taken <= 16; taken++) {
        sim_.fill_pool(pool());
        agent_->reconcile();
        ASSERT_TRUE(agent_->last().settled());
        EXPECT_EQ(pool_bytes(), taken * model::kGiB);
        EXPECT_EQ(volume().legs(0).pool_data_bytes(), taken * model::kGiB);
    }
    EXPECT_EQ(frontend_bytes(), 16 * model::kGiB);
    // The pool has its maximum size, so it does not grow again.
    const std::int64_t revision = store_->list("").value().revision;
    sim_.fill_pool(pool());
    agent_->reconcile();
    EXPECT_EQ(store_->list("").value().revision, revision);
    const auto built = sim_.state();
    reboot();
    EXPECT_EQ(pool_bytes(), 16 * model::kGiB);
    ASSERT_DONE(delete_volume("v1"));
    EXPECT_TRUE(sim_.state().dm.empty());
}

/// Crashes can leak pool blocks.
TEST_F(ThinTest, ExhaustedPoolOfThickVolumeGetsSpareBlocks) {
    set_up_node();
    ASSERT_DONE(create_volume("v1", model::kGiB, 1, v1::REDUNDANCY_RAID1));
    for (const std::uint64_t spare : {16 * model::kMiB, 32 * model::kMiB}) {
        sim_.exhaust_pool(pool());
        EXPECT_TRUE(agent_->sees_members_change());
        EXPECT_TRUE(agent_->reconcile().settled());
        EXPECT_EQ(pool_bytes(), model::kGiB + spare);
    }
    EXPECT_EQ(frontend_bytes(), model::kGiB);
    EXPECT_FALSE(model::is_thin(volume()));
    v1::ResizeVolumeRequest request;
    request.set_name("v1");
    request.set_size_bytes(2 * model::kGiB);
    ASSERT_DONE(run(resize_volume, request));
    EXPECT_EQ(pool_bytes(), 2 * model::kGiB + 32 * model::kMiB);
}

TEST_F(ThinTest, AllLegsGrowWhenOneRunsFull) {
    set_up_node();
    ASSERT_DONE(create_thin(32 * model::kGiB, 2));
    sim_.fill_pool(pool(1));
    agent_->reconcile();
    EXPECT_EQ(sim_.state().dm.at(pool(0)).sectors() * 512, 3 * model::kGiB);
    EXPECT_EQ(sim_.state().dm.at(pool(1)).sectors() * 512, 3 * model::kGiB);
}

TEST_F(ThinTest, StaysThinWhenItIsResized) {
    set_up_node();
    ASSERT_DONE(create_thin(16 * model::kGiB));
    v1::ResizeVolumeRequest request;
    request.set_name("v1");
    request.set_size_bytes(32 * model::kGiB);
    ASSERT_DONE(run(resize_volume, request));
    EXPECT_EQ(frontend_bytes(), 32 * model::kGiB);
    EXPECT_EQ(pool_bytes(), 2 * model::kGiB);
    sim_.fill_pool(pool());
    agent_->reconcile();
    EXPECT_EQ(pool_bytes(), 4 * model::kGiB);
}

TEST_F(ThinTest, PoolsThatGrowInOneRunDoNotOverlap) {
    set_up_node();
    ASSERT_DONE(create_thin(16 * model::kGiB));
    v1::CreateVolumeRequest request;
    request.set_standbys(0);
    request.set_name("v2");
    request.set_size_bytes(16 * model::kGiB);
    request.set_redundancy(v1::REDUNDANCY_RAID1);
    request.set_thin(true);
    ASSERT_DONE(run(daemon::create_volume, request));
    for (const char* name : {"v1", "v2"}) {
        const v1::Volume filled = cluster().volumes.at(name);
        sim_.fill_pool(plan::kPoolKind.dm_uuid(filled.legs(0).uuid()));
    }
    agent_->reconcile();
    const model::Cluster all = cluster();
    ASSERT_EQ(all.volumes.size(), 2U);
    std::map<std::string, std::vector<model::DiskSlice>> taken;
    for (const auto& [name, volume] : all.volumes) {
        EXPECT_EQ(volume.legs(0).pool_data_bytes(), 3 * model::kGiB);
        for (const v1::LogicalDisk& member : volume.legs(0).members()) {
            for (const model::DiskSlice& piece : model::slices_of(member)) {
                for (const model::DiskSlice& other : taken[piece.disk_uuid]) {
                    EXPECT_TRUE(piece.offset + piece.size <= other.offset ||
                                other.offset + other.size <= piece.offset);
                }
                taken[piece.disk_uuid].push_back(piece);
            }
        }
    }
}

TEST_F(ThinTest, ReportsFullDiskAndGrowsWhenSpaceIsFreed) {
    set_up_node();
    ASSERT_DONE(create_thin(800 * model::kGiB));
    // Fill the remaining space of the disks.
    const model::Cluster before = cluster();
    int number = 0;
    for (const auto& [name, disk] : before.disks) {
        v1::CreateVolumeRequest request;
        request.set_name("full" + std::to_string(number++));
        request.set_size_bytes(plan::free_bytes(cluster(), disk) * 99 / 100);
        v1::Pin& pin = *request.add_pins();
        pin.set_disk(name);
        ASSERT_DONE(run(daemon::create_volume, request));
    }
    // The pool first takes the rest of its disks, in ever smaller pieces.
    for (int piece = 0; piece < 20 && agent_->last().settled(); piece++) {
        sim_.fill_pool(pool());
        agent_->reconcile();
    }
    EXPECT_FALSE(agent_->last().settled());
    const std::uint64_t reached = pool_bytes();
    EXPECT_GT(reached, 108 * model::kGiB);
    EXPECT_LT(reached, 110 * model::kGiB);
    const v1::VolumeView seen = view_volume(observe(), volume());
    EXPECT_THAT(seen.problem(), HasSubstr("pool is filling up"));
    EXPECT_THAT(seen.problem(), HasSubstr("add a disk to the node"));
    // There is room again.
    ASSERT_DONE(delete_volume("full0"));
    ASSERT_DONE(delete_volume("full1"));
    ASSERT_DONE(delete_volume("full2"));
    ASSERT_DONE(delete_volume("full3"));
    agent_->reconcile();
    EXPECT_EQ(pool_bytes(), reached + 50 * model::kGiB);
    EXPECT_EQ(view_volume(observe(), volume()).problem(), "");
}

TEST_F(ThinTest, RebuildRestartsWhenMirrorGrows) {
    set_up_node();
    ASSERT_DONE(create_thin(16 * model::kGiB));
    v1::Volume rebuilding = volume();
    rebuilding.mutable_legs(0)->mutable_members(1)->set_sync(v1::LogicalDisk::REBUILDING);
    const auto grown = plan::refill_pools(cluster(), rebuilding);
    ASSERT_TRUE(grown) << grown.error().message();
    EXPECT_EQ(grown->legs(0).members(1).sync(), v1::LogicalDisk::STALE);
    EXPECT_EQ(grown->legs(0).members(1).size_bytes(), grown->legs(0).members(0).size_bytes());
}

TEST_F(ThinTest, MirrorGrowsWithoutMissingMember) {
    set_up_node();
    ASSERT_DONE(create_thin(16 * model::kGiB));
    v1::Volume degraded = volume();
    degraded.mutable_legs(0)->mutable_members(1)->set_sync(v1::LogicalDisk::STALE);
    ASSERT_TRUE(store::Change(*store::load(*store_)).put(degraded).commit(*store_));
    sim_.unplug("/dev/sim1");
    for (std::uint64_t taken = 3; taken <= 4; taken++) {
        sim_.fill_pool(pool());
        agent_->reconcile();
        EXPECT_EQ(pool_bytes(), taken * model::kGiB);
    }
}

}  // namespace
}  // namespace dnvme::daemon
