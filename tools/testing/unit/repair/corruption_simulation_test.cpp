// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fake_leg.h"

namespace dnvme::repair {
namespace {

constexpr unsigned kSeeds = 40;
constexpr int kRounds = 12;

/// Damages, rewrites and repairs the rows of a leg at random.
class CorruptionSimulation {
  public:
    CorruptionSimulation(model::Shape shape, unsigned seed) : leg_(shape, seed % 2 == 0) {
        leg_.random.seed(seed);
    }

    /// Returns whether the round had more damage than the redundancy covers.
    bool run_round() {
        const std::size_t block = FakeLeg::kFilled.at(below(FakeLeg::kFilled.size()));
        leg_.fill(block);
        const Row written = leg_.row(block);
        std::vector<bool> intact(written.size(), true);
        for (std::size_t count = below(written.size() + 1); count > 0; count--) {
            const std::size_t member = below(written.size());
            damage(leg_.members[member].blocks.at(block));
            intact[member] = false;
        }
        const Outcome outcome = leg_.repair({.awaited = {block}});
        EXPECT_FALSE(outcome.is_undecided);
        EXPECT_THAT(outcome.failed, testing::IsEmpty());
        const bool is_covered = model::survives(leg_.shape.redundancy, intact);
        if (is_covered) {
            EXPECT_EQ(leg_.row(block), written);
            EXPECT_THAT(outcome.lost, testing::IsEmpty());
        }
        for (std::size_t member = 0; member < written.size(); member++)
            expect_data_or_marker(member, block, written[member], outcome);
        leg_.fill(block);
        return !is_covered;
    }

  private:
    std::size_t below(std::size_t limit) { return leg_.random() % limit; }

    /// A changed bit, other data, or a lost checksum together with the data.
    void damage(FakeMember::Block& block) {
        const std::size_t kind = below(3);
        if (kind == 0)
            block.data[below(kBlockBytes)] ^= 4;
        else
            block.data = leg_.noise();
        if (kind == 2)
            block.crc.reset();
    }

    /// Checks the result of the read that md now retries.
    void expect_data_or_marker(std::size_t member, std::size_t block, const std::string& written,
                               const Outcome& outcome) {
        FakeMember& fake = leg_.members[member];
        const auto substitute = fake.substitutes.extract(block);
        ASSERT_TRUE(substitute || fake.verdict(block) == Verdict::good);
        const std::string read = substitute ? substitute.mapped() : fake.blocks.at(block).data;
        if (const auto offset = leg_.on_array(member, block); offset && read != written) {
            EXPECT_TRUE(leg_.marker().is_in(read, *offset));
            EXPECT_TRUE(outcome.lost.contains(*offset));
        }
    }

    FakeLeg leg_;
};

TEST(CorruptionSimulation, ReadsGiveTheWrittenDataOrAListedMarker) {
    for (const model::Shape shape : {model::Shape{v1::REDUNDANCY_NONE, 1},
                                     {v1::REDUNDANCY_RAID1, 2},
                                     {v1::REDUNDANCY_RAID1, 3},
                                     {v1::REDUNDANCY_RAID5, 3},
                                     {v1::REDUNDANCY_RAID6, 5},
                                     {v1::REDUNDANCY_RAID10, 4}}) {
        int losses = 0;
        for (unsigned seed = 0; seed < kSeeds && !HasFailure(); seed++) {
            SCOPED_TRACE(testing::Message() << shape.members << " members, seed " << seed);
            CorruptionSimulation simulation(shape, seed);
            for (int round = 0; round < kRounds; round++)
                losses += simulation.run_round() ? 1 : 0;
        }
        EXPECT_GT(losses, 0);
    }
}

}  // namespace
}  // namespace dnvme::repair
