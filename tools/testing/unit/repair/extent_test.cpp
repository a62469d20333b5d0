// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <numeric>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fake_leg.h"
#include "repair/xts.h"

namespace dnvme::repair {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Key;
using testing::Pair;

constexpr model::Shape kSingle{v1::REDUNDANCY_NONE, 1};
constexpr model::Shape kMirror{v1::REDUNDANCY_RAID1, 2};
constexpr model::Shape kThreeCopies{v1::REDUNDANCY_RAID1, 3};
constexpr model::Shape kRaid5{v1::REDUNDANCY_RAID5, 3};
constexpr model::Shape kRaid6{v1::REDUNDANCY_RAID6, 5};
constexpr model::Shape kRaid10{v1::REDUNDANCY_RAID10, 4};

std::size_t data_member(const FakeLeg& leg, std::size_t block, std::size_t from = 0) {
    return leg.on_array(from, block) ? from : data_member(leg, block, from + 1);
}

TEST(Geometry, EachArrayChunkHasItsCopiesAtItsMemberOffset) {
    for (const model::Shape shape : {kSingle, kMirror, kRaid5, kRaid6, kRaid10}) {
        for (std::uint64_t at = 4096; at < 40 * model::kRaidChunk; at += model::kRaidChunk) {
            std::vector<std::size_t> holders;
            for (std::size_t member = 0; member < shape.members; member++) {
                if (array_offset(shape, member, member_offset(shape, at)) == at)
                    holders.push_back(member);
            }
            ASSERT_FALSE(holders.empty());
            EXPECT_EQ(holders, copies_of(shape, holders[0], member_offset(shape, at)));
        }
    }
}

TEST(Repair, RestoresDifferentBlocksOfEachMember) {
    for (const model::Shape shape : {kMirror, kThreeCopies, kRaid5, kRaid6, kRaid10}) {
        FakeLeg leg(shape);
        std::map<std::size_t, Row> before;
        for (std::size_t i = 0; i < FakeLeg::kFilled.size(); i++) {
            before[FakeLeg::kFilled.at(i)] = leg.row(FakeLeg::kFilled.at(i));
            leg.members[i % shape.members].damage(FakeLeg::kFilled.at(i));
        }
        leg.members[0].blocks[0].crc.reset();
        const Outcome outcome = leg.repair();
        for (const auto& [block, row] : before)
            EXPECT_EQ(leg.row(block), row);
        EXPECT_EQ(outcome.repaired.at("d1"), shape.members == 2 ? 2 : 1);
        EXPECT_THAT(outcome.lost, IsEmpty());
        EXPECT_FALSE(outcome.is_undecided);
    }
}

TEST(Repair, Raid6RestoresAnyTwoMembers) {
    for (std::size_t pair = 0; pair < 25; pair++) {
        FakeLeg leg(kRaid6);
        const Row before = leg.row(17);
        leg.members[pair / 5].damage(17);
        leg.members[pair % 5].blocks[17].data = leg.noise();
        leg.repair();
        EXPECT_EQ(leg.row(17), before) << pair;
    }
}

TEST(Repair, ExaminesOnlyTheNamedMemberIfItIsIntact) {
    FakeLeg leg(kMirror);
    EXPECT_FALSE(leg.repair({.members = {0}}).has_written);
    EXPECT_EQ(leg.members[1].inspections, 0);
}

TEST(Repair, SubstitutesAMarkerAndKeepsTheOnlyCopy) {
    for (const bool encrypts : {false, true}) {
        FakeLeg leg(kSingle, encrypts);
        leg.members[0].damage(17);
        leg.members[0].damage(40);
        const Row damaged = leg.row(17);
        const Outcome outcome = leg.repair({.awaited = {17}});
        EXPECT_THAT(outcome.lost,
                    ElementsAre(Pair(leg.offset(17), ElementsAre("d0")), Key(leg.offset(40))));
        EXPECT_EQ(leg.row(17), damaged);
        ASSERT_THAT(leg.members[0].substitutes, ElementsAre(Key(17)));
        std::string seen = leg.members[0].substitutes[17];
        if (encrypts) {
            ASSERT_TRUE(crypt_sectors(Direction::decrypt, leg.key, 512, leg.offset(17), seen));
        }
        EXPECT_EQ(seen, FakeLeg(kSingle).marker().block_at(0));
    }
}

TEST(Repair, UsesARebuildingMemberOnlyIfTheChecksumMatches) {
    for (const model::Shape shape : {kMirror, kRaid5}) {
        FakeLeg leg(shape);
        leg.valid_bytes[1] = 0;
        const std::size_t block = leg.on_array(0, 0) ? 0 : 17;
        const Row before = leg.row(block);
        leg.members[0].damage(block);
        EXPECT_THAT(leg.repair().lost, IsEmpty());
        EXPECT_EQ(leg.row(block), before);

        leg.members[0].damage(block);
        leg.members[1].put(block, leg.noise());
        EXPECT_TRUE(leg.repair().lost.contains(*leg.on_array(0, block)));
    }
}

TEST(Repair, WaitsForAnInSyncMemberThatDoesNotRespond) {
    for (const model::Shape shape : {kMirror, kRaid5}) {
        FakeLeg leg(shape);
        leg.members[0].damage(17);
        leg.members[1].is_dead = true;
        const Outcome outcome = leg.repair({.awaited = {17}});
        EXPECT_TRUE(outcome.is_undecided);
        EXPECT_FALSE(outcome.has_written);
        EXPECT_THAT(outcome.lost, IsEmpty());
    }
}

TEST(Repair, DoesNotCopyOldDataWhileAWriteIsInFlight) {
    FakeLeg leg(kMirror);
    const std::string written = leg.noise();
    leg.members[0].put(17, written);
    leg.members[0].damage(17);
    leg.on_wait = [&] { leg.members[1].put(17, written); };
    leg.repair();
    EXPECT_THAT(leg.row(17), ElementsAre(written, written));
}

TEST(Repair, DoesNotTrustAHalfWrittenStripe) {
    FakeLeg leg(kRaid5);
    const std::size_t damaged = data_member(leg, 17);
    const std::size_t other = data_member(leg, 17, damaged + 1);
    const Row before = leg.row(17);
    leg.members[other].put(17, leg.noise());
    leg.members[damaged].blocks[17] = {.data = leg.noise()};
    leg.is_quiet = false;
    const Outcome held = leg.repair({.awaited = {17}});
    EXPECT_TRUE(held.is_undecided);
    EXPECT_FALSE(held.has_written);

    leg.is_quiet = true;
    leg.on_wait = [&] { leg.members[other].put(17, before[other]); };
    leg.repair();
    EXPECT_EQ(leg.row(17), before);
}

TEST(Repair, FailsAMemberThatDoesNotKeepTheRepair) {
    FakeLeg leg(kMirror);
    leg.members[1].damage(0);
    leg.members[1].drops_writes = true;
    EXPECT_THAT(leg.repair().failed, ElementsAre(1));
}

/// A write whose checksum was not saved before a crash.
void write_before_crash(FakeMember& member, std::size_t block, const std::string& data) {
    member.blocks.at(block).data = data;
    member.is_unchecked = true;
}

TEST(RepairAfterCrash, PrefersACopyWithAChecksum) {
    FakeLeg leg(kMirror);
    const Row before = leg.row(17);
    write_before_crash(leg.members[0], 17, leg.noise());
    const Outcome outcome = leg.repair();
    EXPECT_EQ(leg.row(17), before);
    EXPECT_EQ(outcome.recomputed, 0);
    EXPECT_THAT(outcome.repaired, IsEmpty());
}

TEST(RepairAfterCrash, AcceptsCopiesThatAgree) {
    FakeLeg leg(kThreeCopies);
    const std::string written = leg.noise();
    write_before_crash(leg.members[0], 17, leg.noise());
    write_before_crash(leg.members[1], 17, written);
    write_before_crash(leg.members[2], 17, written);
    EXPECT_EQ(leg.repair().recomputed, 0);
    EXPECT_THAT(leg.row(17), testing::Each(written));
    EXPECT_EQ(leg.members[0].verdict(17), Verdict::good);
}

TEST(RepairAfterCrash, ReportsABlockThatNoCopyConfirms) {
    FakeLeg leg(kSingle);
    const std::string written = leg.noise();
    write_before_crash(leg.members[0], 17, written);
    EXPECT_EQ(leg.repair().recomputed, 1);
    EXPECT_THAT(leg.row(17), ElementsAre(written));
    EXPECT_EQ(leg.members[0].verdict(17), Verdict::good);
}

TEST(RepairAfterCrash, AcceptsAConsistentStripe) {
    FakeLeg leg(kRaid5);
    const auto old = leg.members;
    leg.fill(17);
    const Row written = leg.row(17);
    leg.members = old;
    for (std::size_t i = 0; i < written.size(); i++)
        write_before_crash(leg.members[i], 17, written[i]);
    leg.is_resyncing = true;
    EXPECT_EQ(leg.repair().recomputed, 0);
    EXPECT_EQ(leg.row(17), written);
    EXPECT_EQ(leg.members[0].verdict(17), Verdict::good);
}

TEST(RepairAfterCrash, DoesNotOverwriteDataFromParityThatAwaitsItsResync) {
    FakeLeg leg(kRaid5);
    const std::size_t member = data_member(leg, 17);
    const std::string written = leg.noise();
    write_before_crash(leg.members[member], 17, written);
    leg.is_resyncing = true;
    EXPECT_EQ(leg.repair().recomputed, 1);
    EXPECT_EQ(leg.row(17)[member], written);
}

/// md computes the missing members from the others, so the marker must survive that.
TEST(RepairOfParity, MarksExactlyTheLostBlocksOfAnyRow) {
    for (const model::Shape shape : {kRaid5, kRaid6}) {
        const std::size_t tolerated = shape.members - model::data_members(shape);
        for (std::size_t seed = 0; seed < 60; seed++) {
            FakeLeg leg(shape, seed % 2 == 1);
            leg.random.seed(seed);
            const std::size_t block = FakeLeg::kFilled.at(seed % 4);
            std::vector<std::size_t> order(shape.members);
            std::iota(order.begin(), order.end(), 0);
            std::shuffle(order.begin(), order.end(), leg.random);
            order.resize(tolerated + 1 + leg.random() % 2);
            const std::vector<std::size_t> missing(
                order.begin(),
                order.begin() + static_cast<std::ptrdiff_t>(leg.random() % (tolerated + 1)));
            const Row before = leg.row(block);
            for (const std::size_t member : order)
                leg.members[member].blocks[block].data = leg.noise();
            leg.absent = {missing.begin(), missing.end()};

            const Outcome outcome = leg.repair({.awaited = {block}});
            const auto equations = parity_equations(shape, leg.offset(block));
            const Row after = reconstructed(equations, leg.row(block), missing);
            EXPECT_TRUE(is_consistent(equations, after)) << seed;
            for (std::size_t member = 0; member < shape.members; member++) {
                const auto at = leg.on_array(member, block);
                if (std::ranges::count(order, member) == 0) {
                    EXPECT_EQ(after[member], before[member]) << seed;
                } else if (at) {
                    EXPECT_TRUE(outcome.lost.contains(*at)) << seed;
                    // Only the last sector is left, as after an overwrite of the others.
                    const std::string rest = leg.noise().substr(512) + after[member].substr(3584);
                    EXPECT_TRUE(leg.marker().is_in(rest, *at)) << seed;
                }
            }
        }
    }
}

TEST(RepairOfParity, KeepsDataThatParityConfirmsAgainstAnOutdatedChecksum) {
    FakeLeg leg(kRaid5);
    const Row before = leg.row(17);
    leg.members[data_member(leg, 17)].blocks[17].crc = 1;
    EXPECT_THAT(leg.repair({.awaited = {17}}).lost, IsEmpty());
    EXPECT_EQ(leg.row(17), before);
}

TEST(RepairOfParity, RequestsNewParityForAMarkerAfterTheWriteHole) {
    FakeLeg leg(kRaid5);
    const std::size_t damaged = data_member(leg, 17);
    leg.members[data_member(leg, 17, damaged + 1)].put(17, leg.noise());
    leg.members[damaged].damage(17);
    const Outcome outcome = leg.repair({.awaited = {17}});
    EXPECT_THAT(outcome.lost, ElementsAre(Key(*leg.on_array(damaged, 17))));
    EXPECT_TRUE(outcome.needs_new_parity);
}

TEST(RepairOfParity, WritesNoMarkerThatAPartialRebuildWouldContradict) {
    FakeLeg leg(kRaid5);
    leg.absent = {1};
    leg.volume.mutable_legs(0)->mutable_members(1)->set_bitmap_covers(true);
    leg.members[0].damage(17);
    const Outcome outcome = leg.repair({.awaited = {17}});
    EXPECT_TRUE(outcome.needs_full_rebuild);
    EXPECT_FALSE(outcome.has_written);
}

TEST(Repair, WatchedBlockStaysLostUntilItsMarkerIsOverwritten) {
    FakeLeg leg(kMirror);
    const std::uint64_t at = *leg.on_array(0, 17);
    for (FakeMember& member : leg.members)
        member.put(17, leg.marker().block_at(at));
    EXPECT_THAT(leg.repair({.watched = {at}}).lost, ElementsAre(Key(at)));
    leg.fill(17);
    EXPECT_THAT(leg.repair({.watched = {at}}).lost, IsEmpty());
}

TEST(RepairOfRaidMetadata, CopiesTheSuperblockWithTheOwnPosition) {
    FakeLeg leg(kRaid5, false, 0);
    std::string expected = leg.row(0)[0];
    expected[12] = 2;
    leg.members[2].damage(0);
    leg.repair();
    EXPECT_EQ(leg.row(0)[2], expected);
}

TEST(RepairOfRaidMetadata, WithoutACopySetsAllBitsAndFailsForTheSuperblock) {
    FakeLeg leg(kMirror, false, 0);
    leg.absent = {1};
    leg.members[0].damage(17);
    EXPECT_THAT(leg.repair().failed, IsEmpty());
    EXPECT_EQ(leg.row(17)[0], std::string(kBlockBytes, '\xff'));
    leg.members[0].damage(0);
    EXPECT_THAT(leg.repair().failed, ElementsAre(0));
}

}  // namespace
}  // namespace dnvme::repair
