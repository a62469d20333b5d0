// SPDX-License-Identifier: Apache-2.0
// Scrubs of legs in memory. The guest tests check these formats against the kernel's.
#include "scrub/step.h"

#include <cstring>
#include <random>
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/evp.h>

#include "keys/cipher.h"
#include "model/encryption.h"
#include "model/layout.h"
#include "model/slices.h"
#include "plan/layers/raid/raid.h"
#include "scrub/compare.h"
#include "scrub/findings.h"
#include "scrub/thin_metadata.h"

namespace dnvme::scrub {
namespace {

using model::kMiB;
using model::kRaidChunk;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;

template <class Number>
void put(std::string& block, std::size_t at, Number number) {
    std::memcpy(&block[at], &number, sizeof(number));
}

/// A mirror on disks a and b, which hold different garbage. Its pool has 1 MiB of metadata, of
/// which blocks 0 to 11 are used. Thin device 7 maps four blocks through a tree with two leaves.
/// Its snapshot 8 shares one of these leaves, and maps one more block.
class MirrorScrub : public testing::Test, public LegIo {
  protected:
    static constexpr std::uint64_t kMetadata = plan::kRaidMetadata;
    static constexpr std::uint64_t kData = kMetadata + kMiB;
    static constexpr std::uint64_t kAllocated = 12 * kBlock + 5 * kRaidChunk;

    MirrorScrub() {
        step_.redundancy = v1::REDUNDANCY_RAID1;
        step_.budget_bytes = 1;
        step_.leg.set_pool_data_bytes(kMiB);
        step_.leg.set_pool_metadata_bytes(kMiB);
        step_.leg.set_pool_block_bytes(kRaidChunk);
        add_member("a");
        add_member("b");
        format_pool();
    }
    void add_member(const std::string& disk) {
        step_.leg.add_members()->set_size_bytes(kData + kMiB);
        step_.members.push_back({.disks = {{"", {.name = disk, .path = ""}}}, .is_remote = false});
        members_.emplace_back(kData + kMiB, disk[0]);
    }
    void write(std::uint64_t offset, const std::string& bytes) {
        for (std::string& member : members_)
            member.replace(offset, bytes.size(), bytes);
    }
    void write_metadata(std::uint64_t number, std::uint32_t salt, std::string block) {
        put(block, 8, number);
        put(block, 0, metadata_crc(block) ^ salt);
        write(kMetadata + number * kBlock, block);
    }
    void write_node(std::uint64_t number, bool is_leaf,
                    const std::map<std::uint64_t, std::uint64_t>& entries,
                    std::uint32_t value_size = 8) {
        const std::uint32_t capacity = value_size == 8 ? 252 : 168;
        std::string block(kBlock, '\0');
        put<std::uint32_t>(block, 4, is_leaf ? 2 : 1);
        put(block, 16, static_cast<std::uint32_t>(entries.size()));
        put(block, 20, capacity);
        put(block, 24, value_size);
        std::size_t index = 0;
        for (const auto& [key, value] : entries) {
            put(block, 32 + index * 8, key);
            put(block, 32 + std::size_t{capacity} * 8 + index * value_size, value);
            index++;
        }
        write_metadata(number, 121107, block);
    }
    /// @p counts maps the blocks that the bitmap covers to their two bits.
    void write_bitmap(std::uint64_t number, const std::map<std::size_t, unsigned>& counts) {
        std::string block(kBlock, '\0');
        for (const auto& [slot, count] : counts)
            block[16 + slot / 4] = static_cast<char>(
                static_cast<unsigned char>(block[16 + slot / 4]) | count << (2 * (slot % 4)));
        write_metadata(number, 240779, block);
    }
    void write_superblock(std::uint64_t data_blocks) {
        std::string block(kBlock, '\0');
        put(block, 64, data_blocks);
        put<std::uint64_t>(block, 80, 9);
        put<std::uint64_t>(block, 192, kMiB / kBlock);
        put<std::uint64_t>(block, 208, 1);
        put<std::uint64_t>(block, 320, 3);
        write_metadata(0, 160774, block);
    }
    void format_pool() {
        write_superblock(kMiB / kRaidChunk);
        std::string block(kBlock, '\0');
        put<std::uint64_t>(block, 16, 2);
        write_metadata(1, 160478, block);
        put<std::uint64_t>(block, 16, 0xaaaaaa);
        write_metadata(2, 240779, block);
        write_node(3, true, {{7, 4}, {8, 7}});
        write_node(4, false, {{1, 5}, {8, 6}});
        write_node(5, true, {{1, 3 << 24}, {2, 0 << 24}});
        write_node(6, true, {{9, 1 << 24}, {15, 5 << 24}});
        write_node(7, false, {{1, 5}, {8, 8}});
        write_node(8, true, {{9, 1 << 24}, {15, 4 << 24}});
        write_node(9, false, {{0, 10}});
        write_node(10, true, {{0, 11}}, 16);
        write_bitmap(11, {{0, 2}, {1, 1}, {3, 3}, {4, 2}, {5, 2}});
        for (const std::uint64_t mapped : {0, 1, 3, 4, 5})
            write(kData + mapped * kRaidChunk, std::string(kRaidChunk, 'x'));
    }

    bool read(std::size_t member, std::uint64_t offset, std::span<char> buffer) override {
        before_read_();
        const auto bad = bad_.lower_bound({member, offset});
        if (dead_ == member ||
            (bad != bad_.end() && *bad < std::pair(member, offset + buffer.size())))
            return false;
        members_[member].copy(buffer.data(), buffer.size(), offset);
        return true;
    }
    Status drain() override {
        drains_++;
        on_drain_();
        return {};
    }

    /// Runs a whole pass in the smallest possible steps, and describes its findings.
    std::vector<std::string> findings() {
        step_.pass.Clear();
        while (step_.pass.leg() == 0)
            step_.pass = run_step(step_, *this).value().pass;
        std::vector<std::string> texts;
        for (const v1::ScrubFinding& finding : step_.pass.findings())
            texts.push_back(describe(finding, step_.redundancy));
        return texts;
    }

    Step step_;
    std::vector<std::string> members_;
    std::set<std::pair<std::size_t, std::uint64_t>> bad_;
    std::optional<std::size_t> dead_;
    std::function<void()> before_read_ = [] {};
    std::function<void()> on_drain_ = [] {};
    int drains_ = 0;
};

TEST_F(MirrorScrub, ChecksEachAllocatedBlockOnceAndNoOther) {
    EXPECT_THAT(findings(), IsEmpty());
    EXPECT_EQ(step_.pass.checked_bytes(), 2 * kAllocated);
    EXPECT_EQ(drains_, 0) << "hosts were disturbed";
    step_.budget_bytes = 100 * kMiB;
    EXPECT_THAT(findings(), IsEmpty());
    EXPECT_EQ(step_.pass.checked_bytes(), 2 * kAllocated);
}

class EncryptedMirrorScrub : public MirrorScrub, public testing::WithParamInterface<std::uint32_t> {
  protected:
    /// Encrypts the metadata on all members as dm-crypt would.
    EncryptedMirrorScrub() {
        const std::uint32_t sector = GetParam();
        step_.leg.set_sector_bytes(sector);
        step_.leg.mutable_key()->set_key_id("any");
        step_.key = keys::random_secret(model::kPoolKeyBytes).value();
        std::string metadata = members_[0].substr(kMetadata, 12 * kBlock);
        EVP_CIPHER_CTX* context = EVP_CIPHER_CTX_new();
        for (std::size_t at = 0; at < metadata.size(); at += sector) {
            std::string tweak(16, '\0');
            tweak[0] = static_cast<char>(at / sector);
            unsigned char* bytes = keys::bytes_of(metadata) + at;
            int length = 0;
            EVP_EncryptInit_ex(context, EVP_aes_256_xts(), nullptr,
                               keys::bytes_of(step_.key.reveal()), keys::bytes_of(tweak));
            EVP_EncryptUpdate(context, bytes, &length, bytes, static_cast<int>(sector));
        }
        EVP_CIPHER_CTX_free(context);
        write(kMetadata, metadata);
    }
};

INSTANTIATE_TEST_SUITE_P(SectorSizes, EncryptedMirrorScrub, testing::Values(512, 4096));

TEST_P(EncryptedMirrorScrub, FindsTheAllocatedBlocksAndTheDamagedCopy) {
    EXPECT_THAT(findings(), IsEmpty());
    EXPECT_EQ(step_.pass.checked_bytes(), 2 * kAllocated);
    members_[1][kMetadata + 10 * kBlock + 100] ^= 1;
    EXPECT_THAT(findings(), ElementsAre(StartsWith("4 KiB are corrupt on disk b ")));
}

TEST_F(MirrorScrub, ResumesWithinALargePoolBlock) {
    step_.leg.set_pool_block_bytes(2 * kRaidChunk);
    write(kData, std::string(12 * kRaidChunk, 'x'));
    members_[0][kData + 11 * kRaidChunk] ^= 1;
    EXPECT_THAT(findings(), ElementsAre(StartsWith("4 KiB differ")));
    EXPECT_EQ(step_.pass.checked_bytes(), 2 * (kAllocated + 5 * kRaidChunk));
}

TEST_F(MirrorScrub, ReportsTheDiskOfAFurtherSlice) {
    v1::LogicalDisk& member = *step_.leg.mutable_members(1);
    member.set_size_bytes(kData);
    model::add_slice(member, {"uuid-c", 8 * kMiB, kMiB});
    step_.members[1].disks["uuid-c"].name = "c";
    members_[1][kData + 6 * kRaidChunk - 1] ^= 1;
    EXPECT_THAT(
        findings(),
        ElementsAre(
            "4 KiB differ between disks a, c (leg 0, first at disk offset 5632000, 8777728)"));
}

TEST_F(MirrorScrub, FindsOneBitAndReportsItsDiskOffsets) {
    step_.leg.mutable_members(1)->set_offset_bytes(kMiB);
    members_[1][kData + 6 * kRaidChunk - 1] ^= 1;
    EXPECT_THAT(findings(), ElementsAre("4 KiB differ between disks a, b (leg 0, first at disk "
                                        "offset 5632000, 6680576)"));
}

TEST_F(MirrorScrub, MajorityIdentifiesTheBadCopy) {
    add_member("c");
    format_pool();
    members_[0][kData] ^= 1;
    EXPECT_THAT(findings(), ElementsAre(HasSubstr("corrupt on disk a ")));
}

TEST_F(MirrorScrub, WriteThatIsStuckOnOneMemberIsNoMismatch) {
    members_[0][kData] = 'y';
    on_drain_ = [this] { members_[1][kData] = 'y'; };
    EXPECT_THAT(findings(), IsEmpty());
}

TEST_F(MirrorScrub, BusyBlockIsNoMismatchAndDoesNotHideItsNeighbour) {
    before_read_ = [this, writes = 0U]() mutable { put(members_[0], kData, ++writes); };
    members_[0][kData + kBlock] ^= 1;
    EXPECT_THAT(findings(), ElementsAre(StartsWith("4 KiB differ")));
}

TEST_F(MirrorScrub, DamagedMetadataIsReadFromTheOtherCopy) {
    members_[0][kMetadata + 100] ^= 1;
    members_[0][kMetadata + 10 * kBlock + 100] ^= 1;
    EXPECT_THAT(findings(), ElementsAre(StartsWith("8 KiB are corrupt on disk a ")));
    EXPECT_EQ(step_.pass.checked_bytes(), 2 * kAllocated);
}

TEST_F(MirrorScrub, FindsAFaultInABlockThatOnlyASnapshotMaps) {
    members_[1][kData + 4 * kRaidChunk] ^= 1;
    EXPECT_THAT(findings(), ElementsAre(StartsWith("4 KiB differ")));
}

TEST_F(MirrorScrub, CountsAFaultInASharedBlockOnce) {
    members_[1][kData + 3 * kRaidChunk] ^= 1;
    EXPECT_THAT(findings(), ElementsAre(StartsWith("4 KiB differ")));
}

/// A crash leaves such blocks if their first write was in flight.
TEST_F(MirrorScrub, BlockThatWasAllocatedButNeverWrittenIsNoMismatch) {
    write_bitmap(11, {{0, 2}, {2, 2}});
    EXPECT_THAT(findings(), IsEmpty());
    EXPECT_EQ(drains_, 0);
    step_.budget_bytes = 100 * kMiB;
    members_[0][kData] ^= 1;
    EXPECT_THAT(findings(), ElementsAre(StartsWith("4 KiB differ")));
}

TEST_F(MirrorScrub, SearchForAMappingReadsSharedNodesOnce) {
    std::multiset<std::uint64_t> numbers;
    const auto read = [&](std::uint64_t number) -> Result<std::string> {
        numbers.insert(number);
        return members_[0].substr(kMetadata + number * kBlock, kBlock);
    };
    EXPECT_THAT(unmapped_data(read, {0, 2, 4}).value(), ElementsAre(2));
    EXPECT_THAT(numbers, ElementsAre(0, 3, 4, 5, 6, 7, 8));
}

TEST_F(MirrorScrub, LostMappingsHideNoFault) {
    write(kMetadata + 5 * kBlock, "garbage");
    members_[0][kData] ^= 1;
    EXPECT_THAT(findings(),
                ElementsAre(HasSubstr("corrupt on disks a, b"), StartsWith("4 KiB differ")));
    EXPECT_EQ(step_.pass.checked_bytes(), 2 * kAllocated);
}

TEST_F(MirrorScrub, MisplacedBtreeNodeIsNotFollowed) {
    write_node(5, true, {{9, 7 << 24}});
    members_[0][kData] ^= 1;
    EXPECT_THAT(findings(), ElementsAre(StartsWith("4 KiB differ")));
    write_node(10, true, {{0, 11}});
    EXPECT_THAT(findings(), ElementsAre(HasSubstr("not all data was checked")));
}

TEST_F(MirrorScrub, LostBitmapIsReported) {
    write(kMetadata + 11 * kBlock, "garbage");
    EXPECT_THAT(findings(), ElementsAre(HasSubstr("corrupt on disks a, b"),
                                        HasSubstr("not all data was checked")));
}

TEST_F(MirrorScrub, DataSpaceMapContinuesAfterALostBitmap) {
    constexpr std::uint64_t kPerBitmap = 16320;
    write_superblock(2 * kPerBitmap + 10);
    write_node(9, false, {{0, 10}, {2, 12}});
    write_node(10, true, {{0, 13}, {1, 14}}, 16);
    write_node(12, true, {{2, 11}}, 16);
    write_bitmap(14, {{0, 2}, {kPerBitmap - 1, 2}});
    const auto read = [&](std::uint64_t number) -> Result<std::string> {
        return members_[0].substr(kMetadata + number * kBlock, kBlock);
    };
    const Allocations lost = used_data(read, 0).value();
    EXPECT_TRUE(lost.damaged);
    const Allocations second = used_data(read, lost.next.value()).value();
    EXPECT_THAT(second.blocks, ElementsAre(kPerBitmap, 2 * kPerBitmap - 1));
    const Allocations last = used_data(read, second.next.value() + 4).value();
    EXPECT_THAT(last.blocks, ElementsAre(2 * kPerBitmap + 4, 2 * kPerBitmap + 5));
    EXPECT_FALSE(last.next || last.damaged);
}

TEST_F(MirrorScrub, ProgressIsRelativeToTheDataArea) {
    step_.leg.set_size_bytes(kMiB / 4);
    step_.budget_bytes = kMiB / 2;
    v1::Volume volume;
    *volume.add_legs() = step_.leg;
    *volume.mutable_scrub()->mutable_current() = step_.pass = run_simulated_step(step_)->pass;
    EXPECT_EQ(percent_done(volume), 50U);
    *volume.mutable_scrub()->mutable_current() = run_simulated_step(step_)->pass;
    EXPECT_EQ(percent_done(volume), 100U);
}

TEST_F(MirrorScrub, UnreadableSectorCountsOnlyWhereAllocated) {
    bad_ = {{1, kData + kBlock}, {1, kData + 2 * kRaidChunk}};
    EXPECT_THAT(findings(), ElementsAre(StartsWith("4 KiB cannot be read on disk b ")));
}

TEST_F(MirrorScrub, LostMemberIsAnErrorAndNoFinding) {
    dead_ = 1;
    const auto progress = run_step(step_, *this);
    ASSERT_FALSE(progress);
    EXPECT_EQ(progress.error().message(), "disk b fails all reads");
}

/// Computes Q bytewise, from its definition.
std::vector<std::string> raid6_stripe(std::size_t members, std::size_t p, std::size_t q) {
    std::mt19937 random(static_cast<unsigned>(p));
    std::vector<std::string> stripe(members, std::string(kBlock, '\0'));
    for (std::size_t i = 0; i < members; i++) {
        for (std::size_t at = 0; at < kBlock && i != p && i != q; at++) {
            unsigned byte = random() & 0xffU;
            stripe[i][at] = static_cast<char>(byte);
            stripe[p][at] = static_cast<char>(stripe[p][at] ^ stripe[i][at]);
            for (std::size_t power = 0; power < i; power++)
                byte = (byte << 1) ^ ((byte & 0x80U) != 0 ? 0x11dU : 0);
            stripe[q][at] = static_cast<char>(stripe[q][at] ^ static_cast<char>(byte));
        }
    }
    return stripe;
}

TEST(ParityScrub, Raid6IdentifiesEachMemberInEachRotation) {
    constexpr std::size_t kMembers = 6;
    for (std::size_t p = 0; p < kMembers; p++) {
        const std::size_t q = (p + 1) % kMembers;
        auto stripe = raid6_stripe(kMembers, p, q);
        const Blocks blocks(stripe.begin(), stripe.end());
        EXPECT_FALSE(compare_raid6(blocks, kMembers + p));
        for (std::size_t bad = 0; bad < kMembers; bad++) {
            stripe[bad][77] ^= 0x71;
            const bool is_parity = bad == p || bad == q;
            EXPECT_TRUE(
                compare_raid6(blocks, p) ==
                (Fault{is_parity ? v1::ScrubFinding::MISMATCH : v1::ScrubFinding::CORRUPT, {bad}}));
            stripe[bad][77] ^= 0x71;
        }
    }
}

}  // namespace
}  // namespace dnvme::scrub
