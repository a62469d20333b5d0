// SPDX-License-Identifier: Apache-2.0
#include "rebalance/auto_rebuild.h"

#include <gtest/gtest.h>

#include "fixtures/mirror.h"
#include "model/disk_damage.h"
#include "model/slices.h"

namespace dnvme::daemon {
namespace {

/// Node n2 was lost at second 0, and the delay is 100 seconds.
struct AutoRebuildTest : Mirror {
    AutoRebuildTest() {
        lose("n2", {});
        report_health(v1::HEALTH_DEGRADED);
        EXPECT_EQ(new_disk_at(0), "");
    }
    /// The uuid of the disk that replaces that of n2 at this second; empty if none does.
    std::string new_disk_at(int second) {
        const auto steps =
            rebuild.steps(cluster, statuses, AutoRebuild::Time(std::chrono::seconds(second)));
        return steps.empty() ? "" : steps[0].volume.legs(0).members(1).disk_uuid();
    }

    const store::Statuses all_online = statuses;
    AutoRebuild rebuild{std::chrono::seconds(100)};
};

TEST_F(AutoRebuildTest, ReplacesAMemberAfterTheDelay) {
    EXPECT_EQ(new_disk_at(99), "");
    EXPECT_EQ(new_disk_at(100), "uuid-n3");
}

TEST_F(AutoRebuildTest, ReplacesTwoDiskMemberWhoseSecondDiskIsLost) {
    statuses = all_online;
    report_health(v1::HEALTH_DEGRADED);
    for (const std::string node : {"n1", "n2", "n3"}) {
        v1::Disk& disk = cluster.disks["e-" + node] = cluster.disks.at("d-" + node);
        disk.set_name("e-" + node);
        disk.set_uuid("second-" + node);
        v1::FoundDisk& found = *statuses.online.at(node).add_disks();
        found.set_uuid(disk.uuid());
        found.set_path(node == "n2" ? "" : "/dev/sim1");
    }
    model::add_slice(member(0), {"second-n1", 1 << 20, 7 << 20});
    model::add_slice(member(1), {"second-n2", 1 << 20, 7 << 20});
    EXPECT_EQ(new_disk_at(1), "");
    const auto steps =
        rebuild.steps(cluster, statuses, AutoRebuild::Time(std::chrono::seconds(101)));
    ASSERT_EQ(steps.size(), 1U);
    EXPECT_EQ(model::slices_of(steps[0].volume.legs(0).members(1)),
              (std::vector<model::DiskSlice>{{"uuid-n3", 1 << 20, 7 << 20},
                                             {"second-n3", 1 << 20, 1 << 20}}));
}

TEST_F(AutoRebuildTest, CanBeDisabled) {
    rebuild = AutoRebuild(std::chrono::seconds(0));
    EXPECT_EQ(new_disk_at(0), "");
    EXPECT_EQ(new_disk_at(100000), "");
}

TEST_F(AutoRebuildTest, DelayRestartsWhenTheDiskWasBack) {
    statuses.online["n2"] = all_online.online.at("n2");
    EXPECT_EQ(new_disk_at(50), "");
    statuses.online["n2"].mutable_disks(0)->clear_path();
    EXPECT_EQ(new_disk_at(100), "");
    EXPECT_EQ(new_disk_at(200), "uuid-n3");
}

TEST_F(AutoRebuildTest, DelayStartsOnlyAfterMaintenance) {
    cluster.nodes.at("n2").mutable_evacuation()->set_kind(v1::Evacuation::MAINTENANCE);
    EXPECT_EQ(new_disk_at(1000), "");
    cluster.nodes.at("n2").clear_evacuation();
    EXPECT_EQ(new_disk_at(1001), "");
    EXPECT_EQ(new_disk_at(1101), "uuid-n3");
}

TEST_F(AutoRebuildTest, KeepsAMemberThatWorksWithoutItsDaemon) {
    report_health(v1::HEALTH_OK);
    EXPECT_EQ(new_disk_at(100), "");
}

TEST_F(AutoRebuildTest, KeepsTheLastInSyncCopy) {
    member(0).set_sync(v1::LogicalDisk::STALE);
    EXPECT_EQ(new_disk_at(100), "");
}

TEST_F(AutoRebuildTest, KeepsAMemberWhileAScrubHasFindings) {
    volume().mutable_scrub()->add_findings();
    EXPECT_EQ(new_disk_at(100), "");
}

TEST_F(AutoRebuildTest, KeepsPinnedMembers) {
    volume().mutable_placement()->set_pinned(true);
    EXPECT_EQ(new_disk_at(100), "");
}

TEST_F(AutoRebuildTest, DoesNotPutBothCopiesOnOneNode) {
    cluster.disks.at("d-n3").set_node("n1");
    *statuses.online.at("n1").add_disks() = statuses.online.at("n3").disks(0);
    EXPECT_EQ(new_disk_at(100), "");
}

TEST_F(AutoRebuildTest, WaitsForADiskInAnotherSite) {
    (*cluster.nodes.at("n2").mutable_labels())["site"] = "b";
    EXPECT_EQ(new_disk_at(100), "");
    (*cluster.nodes.at("n3").mutable_labels())["site"] = "c";
    EXPECT_EQ(new_disk_at(160), "uuid-n3");
}

/// All nodes are online, and the disk of n2 is failing.
struct FailingDiskTest : Mirror {
    FailingDiskTest() {
        report_health(v1::HEALTH_OK);
        cluster.disks.at("d-n2").set_failing(true);
    }
    std::vector<Step> steps(int delay_s = 100) {
        return AutoRebuild(std::chrono::seconds(delay_s)).steps(cluster, statuses, {});
    }
};

TEST_F(FailingDiskTest, MemberStaysInUseWhileItIsCopied) {
    const v1::LogicalDisk moved = steps().at(0).volume.legs(0).members(1);
    EXPECT_EQ(moved.uuid(), "member-n2");
    EXPECT_EQ(moved.sync(), v1::LogicalDisk::IN_SYNC);
    EXPECT_EQ(moved.successor().disk_uuid(), "uuid-n3");
}

TEST_F(FailingDiskTest, StaleMemberIsRebuilt) {
    member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_EQ(steps().at(0).volume.legs(0).members(1).disk_uuid(), "uuid-n3");
}

TEST_F(FailingDiskTest, MemberWaitsForTheOtherCopy) {
    member(0).set_sync(v1::LogicalDisk::REBUILDING);
    EXPECT_TRUE(steps().empty());
}

TEST_F(FailingDiskTest, MemberDoesNotMoveToAnotherFailingDisk) {
    cluster.disks.at("d-n3").set_failing(true);
    EXPECT_TRUE(steps().empty());
}

TEST_F(FailingDiskTest, MoveToADiskThatFailsTooIsUndone) {
    volume() = steps().at(0).volume;
    EXPECT_TRUE(steps().empty());
    cluster.disks.at("d-n3").set_failing(true);
    EXPECT_FALSE(steps().at(0).volume.legs(0).members(1).has_successor());
}

TEST_F(FailingDiskTest, OnlyCopyStaysOnItsNode) {
    volume().set_redundancy(v1::REDUNDANCY_NONE);
    volume().clear_standbys();
    volume().mutable_legs(0)->mutable_members()->RemoveLast();
    cluster.disks.at("d-n1").set_failing(true);
    cluster.disks.at("d-n2").set_failing(false);
    cluster.disks.at("d-n2").set_size_bytes(1 << 30);
    cluster.disks.at("d-n3").set_node("n1");
    *statuses.online.at("n1").add_disks() = statuses.online.at("n3").disks(0);
    EXPECT_EQ(steps().at(0).volume.legs(0).members(0).successor().disk_uuid(), "uuid-n3");
}

TEST_F(FailingDiskTest, MemberStaysIfPinnedOrIfReplacementIsDisabled) {
    EXPECT_TRUE(steps(0).empty());
    volume().mutable_placement()->set_pinned(true);
    EXPECT_TRUE(steps().empty());
}

TEST(DiskDamage, DiskFailsAfterDamageInManyMinutesOfOneSeries) {
    v1::Disk disk;
    std::int64_t now = 1'800'000'000;
    const auto damage_in_minutes = [&](std::uint32_t minutes) {
        for (std::uint32_t i = 0; i < minutes; i++, now += 60) {
            model::count_damage(disk, 1, now);
            model::count_damage(disk, 1, now + 1);
        }
    };
    damage_in_minutes(model::kFailingMinutes - 1);
    now += model::kRecentDamageSeconds;
    damage_in_minutes(model::kFailingMinutes - 1);
    EXPECT_FALSE(disk.failing());
    damage_in_minutes(1);
    EXPECT_TRUE(disk.failing());
    EXPECT_EQ(disk.damaged_blocks(), 4 * model::kFailingMinutes - 2);
    model::clear_damage(disk);
    EXPECT_EQ(disk.ByteSizeLong(), 0U);
}

TEST(DiskDamage, DiskFailsAfterALargeAmount) {
    v1::Disk disk;
    model::count_damage(disk, model::kFailingBlocks - 1, 1'800'000'000);
    EXPECT_FALSE(disk.failing());
    model::count_damage(disk, 1, 1'800'000'000);
    EXPECT_TRUE(disk.failing());
}

}  // namespace
}  // namespace dnvme::daemon
