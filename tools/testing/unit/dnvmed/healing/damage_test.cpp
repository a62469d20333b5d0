// SPDX-License-Identifier: Apache-2.0
#include "healing/damage.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "status/damage_report.h"

namespace dnvme::daemon {
namespace {

class DamageRecordTest : public testing::Test {
  protected:
    static constexpr std::uint64_t kPoolMetadata = 4 << 20;

    DamageRecordTest() {
        volume_.set_name("v1");
        volume_.set_uuid("v");
        volume_.set_chunk_bytes(8192);
        for (const char* uuid : {"leg0", "leg1"}) {
            v1::Leg& leg = *volume_.add_legs();
            leg.set_uuid(uuid);
            leg.set_pool_metadata_bytes(kPoolMetadata);
            leg.set_pool_data_bytes(1 << 30);
        }
    }

    /// Three blocks of leg 1, at the start of its pool's data.
    static DamageReport loss() {
        DamageReport report{.volume_uuid = "v", .leg_uuid = "leg1"};
        for (const std::uint64_t at : {0, 4096, 8192}) {
            report.outcome.lost[kPoolMetadata + at] = {"d0"};
        }
        return report;
    }

    v1::DamageView view() { return view_damage({}, volume_).value(); }

    v1::Volume volume_;
};

TEST_F(DamageRecordTest, CountsEachRepairAndEachLostBlockOnce) {
    DamageReport report = loss();
    report.outcome.repaired["d1"] = 2;
    EXPECT_THAT(apply_damage(report, volume_, 1),
                testing::ElementsAre(testing::Pair("d0", 3), testing::Pair("d1", 2)));
    EXPECT_THAT(apply_damage(loss(), volume_, 1), testing::IsEmpty());
    EXPECT_EQ(view().repaired_bytes(), 8192);
    EXPECT_TRUE(view().is_incomplete());
}

TEST_F(DamageRecordTest, ListsLocatedRangesAtTheirOffsetsInTheStripe) {
    DamageReport report = loss();
    report.uses[kPoolMetadata].emplace_back().set_offset_bytes(65536);
    apply_damage(report, volume_, 1);
    const auto ranges = [this] {
        std::vector<std::pair<std::uint64_t, std::uint64_t>> all;
        const v1::DamageView shown = view();
        for (const auto& range : shown.lost()) {
            all.emplace_back(range.offset_bytes(), range.size_bytes());
        }
        return all;
    };
    EXPECT_THAT(ranges(), testing::ElementsAre(std::pair(139264, 8192), std::pair(155648, 4096)));

    const v1::Volume before = volume_;
    apply_damage({.volume_uuid = "v", .leg_uuid = "leg1", .examined = {kPoolMetadata}}, volume_, 1);
    EXPECT_THAT(ranges(), testing::ElementsAre(std::pair(143360, 4096), std::pair(155648, 4096)));
    EXPECT_THAT(damage_events(before, volume_), testing::IsEmpty());
}

TEST_F(DamageRecordTest, LostPoolMetadataRefersToCheckPool) {
    DamageReport report{.volume_uuid = "v", .leg_uuid = "leg0"};
    report.outcome.lost[4096] = {};
    apply_damage(report, volume_, 1);
    v1::VolumeView shown;
    *shown.mutable_damage() = view();
    EXPECT_THAT(damage_problems(shown).at(0).message(), testing::HasSubstr("check-pool"));
}

TEST_F(DamageRecordTest, LimitsTheNumberOfRanges) {
    DamageReport report = loss();
    for (int i = 0; i <= kMaxLostRanges; i++) {
        report.outcome.lost[kPoolMetadata + i * kLostUnit] = {};
    }
    apply_damage(report, volume_, 1);
    EXPECT_EQ(volume_.scrub().damage().lost_size(), kMaxLostRanges);
    EXPECT_TRUE(volume_.scrub().damage().is_incomplete());
}

TEST_F(DamageRecordTest, BlocksThatAFullListOmitsCountOnceForEachReport) {
    DamageReport report = loss();
    for (int i = 0; i < 2 * kMaxLostRanges; i++) {
        report.outcome.lost[kPoolMetadata + i * kLostUnit] = {"d0"};
    }
    apply_damage(report, volume_, 1);
    EXPECT_THAT(apply_damage(report, volume_, 1), testing::ElementsAre(testing::Pair("d0", 1)));
}

TEST_F(DamageRecordTest, MarkersEndAPartialRebuild) {
    v1::LogicalDisk& member = *volume_.mutable_legs(1)->add_members();
    member.set_sync(v1::LogicalDisk::REBUILDING);
    member.set_bitmap_covers(true);
    DamageReport report = loss();
    report.outcome.needs_full_rebuild = true;
    apply_damage(report, volume_, 1);
    EXPECT_EQ(member.sync(), v1::LogicalDisk::STALE);
    EXPECT_FALSE(member.bitmap_covers());
}

}  // namespace
}  // namespace dnvme::daemon
