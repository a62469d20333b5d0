// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "fixtures/mirror.h"
#include "model/checksums.h"
#include "model/feature_level.h"
#include "model/moves.h"
#include "model/slices.h"
#include "rebalance/conversion.h"
#include "scheduler/new_member.h"

namespace dnvme::daemon {
namespace {

struct ChecksumConversionTest : Mirror {
    ChecksumConversionTest() {
        cluster.self.set_feature_level(model::kChecksumLevel);
        report_health(v1::HEALTH_OK);
    }
    /// Applies the next step. Returns false if there is none.
    bool step() {
        const auto steps = conversion_steps(cluster, statuses);
        if (!steps.empty()) {
            volume() = steps[0].volume;
        }
        return !steps.empty();
    }
};

TEST_F(ChecksumConversionTest, MovesOneMemberAtATimeOnItsOwnDisk) {
    volume().mutable_placement()->set_pinned(true);
    for (const int number : {0, 1}) {
        ASSERT_TRUE(step());
        EXPECT_FALSE(step());
        const v1::LogicalDisk successor = member(number).successor();
        EXPECT_TRUE(successor.checksums());
        EXPECT_EQ(successor.disk_uuid(), member(number).disk_uuid());
        EXPECT_EQ(model::data_bytes(successor), model::data_bytes(member(number)));
        model::end_move(member(number));
    }
    EXPECT_TRUE(step());
    EXPECT_TRUE(volume().legs(0).has_sparse());
    EXPECT_FALSE(step());
    EXPECT_TRUE(model::has_checksums(volume()));
    EXPECT_NE(volume().scrub().interval_s(), 0U);
}

TEST_F(ChecksumConversionTest, AbsentMemberKeepsItsData) {
    ASSERT_TRUE(step());
    member(0).set_fault_reason(v1::LogicalDisk::ABSENT);
    model::end_move_of_stale(member(0));
    EXPECT_EQ(member(0).uuid(), "member-n1");
    EXPECT_FALSE(member(0).has_successor());
}

TEST_F(ChecksumConversionTest, NeedsTheFeatureLevel) {
    cluster.self.clear_feature_level();
    EXPECT_FALSE(step());
}

TEST_F(ChecksumConversionTest, CanBeLimitedToRequestedVolumes) {
    EXPECT_TRUE(conversion_steps(cluster, statuses, /*converts_all=*/false).empty());
    begin_conversion(volume());
    EXPECT_EQ(conversion_steps(cluster, statuses, /*converts_all=*/false).size(), 1U);
}

TEST_F(ChecksumConversionTest, RespectsTheChoiceOfTheUser) {
    volume().mutable_legs(0)->set_checksums(false);
    EXPECT_FALSE(step());
}

TEST_F(ChecksumConversionTest, WaitsWhileAMemberIsStaleOrAScrubRunsOrHasFindings) {
    const v1::Volume calm = volume();
    member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_FALSE(step());
    volume() = calm;
    volume().mutable_scrub()->mutable_current();
    EXPECT_FALSE(step());
    volume() = calm;
    volume().mutable_scrub()->add_findings();
    EXPECT_FALSE(step());
}

TEST_F(ChecksumConversionTest, LeavesAReserveAndReportsTheLackOfSpaceOnce) {
    for (auto& [name, disk] : cluster.disks) {
        disk.set_size_bytes(4 << 20);
    }
    ASSERT_TRUE(step());
    EXPECT_TRUE(member(0).lacks_space_to_convert() && member(1).lacks_space_to_convert());
    EXPECT_FALSE(volume().legs(0).has_checksums());
    EXPECT_FALSE(step());

    cluster.disks.at("d-n2").set_size_bytes(5 << 20);
    ASSERT_TRUE(step());
    EXPECT_TRUE(member(1).has_successor());
    EXPECT_FALSE(member(1).lacks_space_to_convert());
}

TEST_F(ChecksumConversionTest, CombinesTheFreeSpaceOfTwoDisks) {
    v1::Disk& second = cluster.disks["second"] = cluster.disks.at("d-n1");
    second.set_name("second");
    second.set_uuid("uuid-second");
    second.set_size_bytes(20 << 20);
    v1::FoundDisk& found = *statuses.online.at("n1").add_disks();
    found.set_uuid(second.uuid());
    found.set_path("/dev/sim1");
    cluster.disks.at("d-n1").set_size_bytes(31 << 20);
    member(0).set_size_bytes(20 << 20);
    ASSERT_TRUE(step());
    EXPECT_EQ(model::disks_of(member(0).successor()),
              (std::vector<std::string>{"uuid-n1", "uuid-second"}));
}

TEST_F(ChecksumConversionTest, ReplacementKeepsTheFormatOfItsMember) {
    volume().mutable_legs(0)->set_checksums(true);
    const v1::LogicalDisk placed =
        plan::place_member(cluster, volume(), {.leg = 0, .member = 1}, {}, 1).value();
    EXPECT_FALSE(placed.checksums());
    EXPECT_EQ(placed.size_bytes(), member(1).size_bytes());
}

}  // namespace
}  // namespace dnvme::daemon
