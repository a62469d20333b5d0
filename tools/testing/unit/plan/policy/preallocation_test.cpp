// SPDX-License-Identifier: Apache-2.0
#include "plan/policy/preallocation.h"

#include <gmock/gmock.h>

#include "model/layout.h"
#include "plan/layers/stack.h"
#include "plan/layers/thin/layout.h"

namespace dnvme::plan {
namespace {

/// A volume of two legs whose frontend has just got its table.
class PreallocationTest : public testing::Test {
  protected:
    static constexpr std::uint64_t kLegSectors = 2048;

    PreallocationTest() {
        volume_.set_uuid("eeeeeeee-0000-4000-8000-000000000000");
        volume_.set_size_bytes(2 * model::kMiB);
        volume_.set_chunk_bytes(model::kDefaultChunk);
        for (const std::string number : {"0", "1"}) {
            v1::Leg& leg = *volume_.add_legs();
            leg.set_uuid("aaaaaaaa-0000-4000-8000-00000000000" + number);
            leg.set_size_bytes(model::kMiB);
            leg.set_pool_block_bytes(kMinPoolBlock);
            leg.set_preallocate(true);
            DmDevice thin = make_device(kThinKind, leg.uuid(), model::kMiB, "thin", "");
            thin.mapped_sectors = 0;
            actual_.dm[thin.uuid] = thin;
        }
        frontend() = frontend_device(volume_, 0, 0);
        frontend().preallocation = "--";
    }
    DmDevice& frontend() { return actual_.dm[kFrontendKind.dm_uuid(volume_.uuid())]; }
    DmDevice& thin(int leg) { return actual_.dm.at(kThinKind.dm_uuid(volume_.legs(leg).uuid())); }
    std::vector<Preallocate> steps() { return preallocation_steps(actual_, frontend()); }
    Preallocate step(std::uint32_t leg, std::uint64_t sector, bool is_complete = false) {
        return {.uuid = frontend().uuid, .leg = leg, .sector = sector, .is_complete = is_complete};
    }

    v1::Volume volume_;
    KernelState actual_;
};

TEST_F(PreallocationTest, StartsAtTheMappedAmountAndThenAtZero) {
    thin(1).mapped_sectors = 512;
    EXPECT_THAT(steps(), testing::ElementsAre(step(0, 0), step(1, 512)));
    frontend().preallocation = "RE";
    EXPECT_THAT(steps(), testing::ElementsAre(step(1, 0)));
    EXPECT_EQ(preallocation_left(actual_, volume_), (2 * kLegSectors - 512) * model::kSector);
}

TEST_F(PreallocationTest, IsCompleteOnlyWhenTheFrontendReportsIt) {
    thin(0).mapped_sectors = thin(1).mapped_sectors = kLegSectors;
    frontend().preallocation = "CR";
    EXPECT_THAT(steps(), testing::ElementsAre(step(1, kLegSectors, true)));
    EXPECT_GT(preallocation_left(actual_, volume_), 0U);
    frontend().preallocation = "CC";
    EXPECT_FALSE(needs_preallocation_steps(actual_));
    EXPECT_EQ(preallocation_left(actual_, volume_), 0U);
}

TEST_F(PreallocationTest, WaitsForAThinDeviceWithoutStatusOrOfAnotherSize) {
    thin(0).mapped_sectors.reset();
    thin(1).table[0].length_sectors *= 2;
    EXPECT_THAT(steps(), testing::IsEmpty());
    EXPECT_EQ(preallocation_left(actual_, volume_), std::nullopt);
}

TEST_F(PreallocationTest, ReplacesUnmapZeroesInTheTable) {
    EXPECT_THAT(frontend().table[0].params, testing::EndsWith(" thin_block 128 preallocate"));
    volume_.mutable_legs(0)->set_preallocate(false);
    const DmDevice plain = frontend_device(volume_, 0, 0);
    EXPECT_THAT(plain.table[0].params, testing::EndsWith(" thin_block 128 unmap_zeroes"));
    EXPECT_THAT(preallocated_thins(plain), testing::IsEmpty());
}

}  // namespace
}  // namespace dnvme::plan
