// SPDX-License-Identifier: Apache-2.0
#include "sys/dm/raid_superblock.h"

#include <algorithm>
#include <limits>

#include <gtest/gtest.h>

namespace dnvme::sys {
namespace {

RaidSuperblock superblock_in_sync() {
    RaidSuperblock superblock;
    superblock.bytes.fill(0xff);
    const std::string magic = "DmRd";
    std::copy(magic.begin(), magic.end(), superblock.bytes.begin());
    return superblock;
}

TEST(RaidSuperblock, DistrustSyncChangesOnlyResyncOffset) {
    RaidSuperblock edited = superblock_in_sync();
    ASSERT_TRUE(distrust_sync(edited));
    RaidSuperblock expected = superblock_in_sync();
    for (std::size_t at = 40; at < 48; ++at)
        expected.bytes[at] = 0;
    EXPECT_EQ(edited.bytes, expected.bytes);
}

TEST(RaidSuperblock, TrustSyncUndoesDistrustSync) {
    RaidSuperblock edited = superblock_in_sync();
    ASSERT_TRUE(distrust_sync(edited));
    ASSERT_TRUE(trust_sync(edited));
    EXPECT_EQ(edited.bytes, superblock_in_sync().bytes);
    RaidSuperblock foreign;
    EXPECT_FALSE(trust_sync(foreign));
}

/// The metadata of an array with an event count of 116. In its bitmap, both the event count and
/// events_cleared are @p events.
RaidHead head_with(std::uint8_t events) {
    RaidHead head{.superblock = superblock_in_sync(), .bitmap = {}};
    std::fill_n(&head.superblock.bytes[16], 8, 0);
    head.superblock.bytes[16] = 116;
    std::ranges::copy(std::string("bitm"), head.bitmap.bytes.begin());
    head.bitmap.bytes[24] = events;
    head.bitmap.bytes[32] = events;
    head.bitmap.bytes[256] = 0b101;  // dirty bits
    return head;
}

TEST(RaidSuperblock, BitmapIsOutdatedIfEventCountIsLowerOrStaleFlagIsSet) {
    EXPECT_TRUE(has_outdated_marks(head_with(115)));
    EXPECT_FALSE(has_outdated_marks(head_with(117)));
    RaidHead head = head_with(116);
    EXPECT_FALSE(has_outdated_marks(head));
    head.bitmap.bytes[48] = 0b10;
    EXPECT_TRUE(has_outdated_marks(head));
}

TEST(RaidSuperblock, KeepMarksMakesBitmapCurrentAndResetsEventsCleared) {
    RaidHead edited = head_with(115);
    edited.bitmap.bytes[48] = 0b110;
    ASSERT_TRUE(keep_marks(edited));
    RaidHead expected = head_with(0);
    std::fill_n(&expected.bitmap.bytes[24], 8, 0xff);
    expected.bitmap.bytes[48] = 0b100;
    EXPECT_EQ(edited.bitmap.bytes, expected.bitmap.bytes);
    EXPECT_EQ(edited.superblock.bytes, expected.superblock.bytes);
    edited.bitmap.bytes[0] = 'X';
    EXPECT_EQ(keep_marks(edited).error().code(), Code::internal);
}

TEST(RaidSuperblock, ReturningMemberHasZeroEventsAndRecoveryOffset) {
    RaidSuperblock edited = superblock_in_sync();
    ASSERT_TRUE(make_returning(edited, 3, 1));
    RaidSuperblock expected = superblock_in_sync();
    const std::array<std::uint8_t, 4> position{3, 0, 0, 0};
    std::copy(position.begin(), position.end(), &expected.bytes[12]);
    std::fill_n(&expected.bytes[16], 8, 0);  // events
    std::fill_n(&expected.bytes[32], 8, 0);  // disk_recovery_offset
    EXPECT_EQ(edited.bytes, expected.bytes);
}

/// Otherwise md would treat the dirty bits as outdated and copy nothing.
TEST(RaidSuperblock, MemberReturnsOnlyIfArrayHasRecordedItsFailure) {
    RaidSuperblock others = superblock_in_sync();
    EXPECT_EQ(make_returning(others, 3, std::numeric_limits<std::uint64_t>::max()).error().code(),
              Code::unavailable);
    others.bytes[24] = 0b11110111;  // failed_devices
    EXPECT_EQ(make_returning(others, 3, 1).error().code(), Code::unavailable);
    EXPECT_TRUE(make_returning(others, 4, 1));
}

TEST(RaidSuperblock, SetSizesChangesOnlyTheSizes) {
    RaidSuperblock edited = superblock_in_sync();
    ASSERT_TRUE(set_sizes(edited, {.array = 0x0123456789abcdef, .member = 0x1000}));
    RaidSuperblock expected = superblock_in_sync();
    const std::array<std::uint8_t, 8> array{0xef, 0xcd, 0xab, 0x89, 0x67, 0x45, 0x23, 0x01};
    const std::array<std::uint8_t, 8> member{0, 0x10, 0, 0, 0, 0, 0, 0};
    std::copy(array.begin(), array.end(), expected.bytes.begin() + 88);
    std::copy(member.begin(), member.end(), expected.bytes.begin() + 112);
    EXPECT_EQ(edited.bytes, expected.bytes);
    EXPECT_FALSE(set_sizes(edited, {.array = 0x0123456789abcdef, .member = 0x1000}));
}

TEST(RaidSuperblock, OnlyParityArrayWithUnfinishedResyncMayLackParity) {
    RaidSuperblock superblock = superblock_in_sync();
    superblock.bytes[48] = 5;
    EXPECT_FALSE(may_lack_parity(superblock));
    superblock.bytes[47] = 0;
    EXPECT_TRUE(may_lack_parity(superblock));
    superblock.bytes[48] = 1;
    EXPECT_FALSE(may_lack_parity(superblock));
}

TEST(RaidSuperblock, GrowthIsSkippedWhereAResyncBeginsAtTheStart) {
    RaidSuperblock superblock = superblock_in_sync();
    set_sizes(superblock, {.array = 200, .member = 100});
    const RaidSizes larger{.array = 400, .member = 200};
    EXPECT_FALSE(would_skip_growth(superblock, larger));
    ASSERT_TRUE(distrust_sync(superblock));
    EXPECT_TRUE(would_skip_growth(superblock, larger));
    EXPECT_FALSE(would_skip_growth(superblock, {.array = 200, .member = 100}));
    EXPECT_FALSE(would_skip_growth({}, larger)) << "a new array";
}

TEST(RaidSuperblock, CountEventMakesPreviousBitmapOutdated) {
    RaidHead head = head_with(116);
    const RaidSuperblock before = head.bitmap;
    ASSERT_TRUE(count_event(head));
    EXPECT_FALSE(has_outdated_marks(head));
    head.bitmap = before;
    EXPECT_TRUE(has_outdated_marks(head));
    ASSERT_TRUE(count_event(head));
    EXPECT_TRUE(has_outdated_marks(head)) << "an outdated bitmap must stay outdated";
    RaidHead none;
    EXPECT_FALSE(count_event(none));
}

TEST(RaidSuperblock, FailuresOfOtherMembersAreKept) {
    RaidSuperblock edited = superblock_in_sync();
    EXPECT_TRUE(forget_failures(edited, 0b1110));
    RaidSuperblock expected = superblock_in_sync();
    expected.bytes[24] = 0xf1;
    EXPECT_EQ(edited.bytes, expected.bytes);
    EXPECT_FALSE(forget_failures(edited, 0b1110));
}

TEST(RaidSuperblock, SetSizesIgnoresWipedMetadata) {
    RaidSuperblock wiped;
    EXPECT_FALSE(set_sizes(wiped, {.array = 1, .member = 1}));
    EXPECT_EQ(wiped.bytes, RaidSuperblock().bytes);
}

TEST(RaidSuperblock, DistrustSyncRefusesForeignContent) {
    RaidSuperblock foreign = superblock_in_sync();
    foreign.bytes[0] = 'X';
    const RaidSuperblock before = foreign;
    const Status edited = distrust_sync(foreign);
    ASSERT_FALSE(edited);
    EXPECT_EQ(edited.error().code(), Code::internal);
    EXPECT_EQ(foreign.bytes, before.bytes);
}

TEST(RaidSuperblock, EditMarksSetsRangesAndClearsAllBeyondTheSpan) {
    constexpr std::uint64_t kRegion = 1 << 16;
    RaidHead head = head_with(116);
    auto& bytes = head.bitmap.bytes;
    bytes[54] = 1;  // the region size
    bytes[257] = 0b1111'0000;
    bytes[300] = 1;
    const RaidMarks marks{.size = 1000 * kRegion,
                          .span = 12 * kRegion + 1,
                          .dirty = {{.offset = 5 * kRegion - 1, .size = 2},
                                    {.offset = 11 * kRegion, .size = 9 * kRegion}}};
    EXPECT_TRUE(edit_marks(bytes, marks).value());
    EXPECT_EQ(bytes[256], 0b0011'0101);
    EXPECT_EQ(bytes[257], 0b0001'1000);
    EXPECT_EQ(bytes[300], 0);
    EXPECT_FALSE(edit_marks(bytes, marks).value());
    EXPECT_FALSE(edit_marks(bytes, {.size = 100'000 * kRegion})) << "the bitmap is too short";
}

}  // namespace
}  // namespace dnvme::sys
