// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/thin/pool_layout.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/growth.h"
#include "model/leg_sets.h"
#include "model/slices.h"
#include "plan/layers/raid/raid.h"

namespace dnvme::model {
namespace {

using namespace plan;
using testing::ElementsAre;
using testing::HasSubstr;

v1::Volume volume_of(std::uint64_t size, std::uint32_t legs, Shape shape, bool thin = false) {
    auto layout = layout_volume(size, legs, kDefaultChunk, shape);
    if (thin)
        layout->leg = thin_layout(layout->leg, shape);
    v1::Volume volume;
    volume.set_uuid("base");
    volume.set_name("base");
    volume.set_size_bytes(layout->size);
    volume.set_chunk_bytes(kDefaultChunk);
    volume.set_redundancy(shape.redundancy);
    volume.set_members(recorded_members(shape));
    for (std::uint32_t l = 0; l < legs; l++) {
        v1::Leg& leg = *volume.add_legs();
        leg.set_size_bytes(layout->leg.size);
        set_pool_sizes(leg, layout->leg);
        leg.set_region_bytes(raid_region(layout->leg, shape));
        for (std::uint32_t m = 0; m < shape.members; m++) {
            v1::LogicalDisk& member = *leg.add_members();
            member.set_offset_bytes(kMiB);
            member.set_size_bytes(layout->leg.member);
        }
    }
    return volume;
}

/// Extends every member in place, assuming that the space directly after it is free.
void extend(v1::Volume& volume, const LegLayout& layout) {
    for (v1::Leg& leg : *volume.mutable_legs()) {
        set_pool_sizes(leg, layout);
        for (v1::LogicalDisk& member : *leg.mutable_members()) {
            const DiskSlice last = slices_of(member).back();
            add_slice(member, {last.disk_uuid, last.offset + last.size,
                               layout.member - member.size_bytes()});
        }
    }
}

void resize(v1::Volume& volume, const VolumeLayout& layout) {
    extend(volume, layout.leg);
    note_resize(volume, volume.legs(0));
    volume = with_size(volume, layout.size);
}

/// For a volume without snapshots and clones.
Result<VolumeLayout> layout_grown(const v1::Volume& volume, std::uint64_t size_bytes) {
    return plan::layout_grown(Cluster(), volume, size_bytes);
}

TEST(Growth, AdjacentSlicesAreMerged) {
    v1::LogicalDisk member;
    member.set_disk_uuid("a");
    member.set_offset_bytes(10);
    member.set_size_bytes(5);
    for (const DiskSlice& slice :
         {DiskSlice{"a", 15, 5}, {"a", 40, 5}, {"a", 45, 5}, {"b", 50, 3}, {"a", 2, 1}})
        add_slice(member, slice);
    EXPECT_THAT(slices_of(member), ElementsAre(DiskSlice{"a", 10, 10}, DiskSlice{"a", 40, 10},
                                               DiskSlice{"b", 50, 3}, DiskSlice{"a", 2, 1}));
    EXPECT_EQ(member.size_bytes(), 24U);
    EXPECT_THAT(disks_of(member), ElementsAre("a", "b"));
    EXPECT_EQ(bytes_on(member, "a"), 21U);
    EXPECT_EQ(locate(member, 21), (DiskSlice{"b", 51, 2}));
    EXPECT_FALSE(is_within(member, {"a"}));
    cut_member(member, 20);
    EXPECT_THAT(slices_of(member), ElementsAre(DiskSlice{"a", 10, 10}, DiskSlice{"a", 40, 10}));
}

TEST(Growth, ThinPoolGrowsInIncrements) {
    const Shape shape{v1::REDUNDANCY_RAID1, 2};
    const v1::Volume full = volume_of(kGiB * 16, 1, shape);
    EXPECT_FALSE(is_thin(full));
    EXPECT_EQ(full.legs(0).pool_data_bytes(), 16 * kGiB);
    EXPECT_FALSE(layout_filled({}, full, kGiB)) << "the pool is already fully provisioned";
    const v1::Volume volume = volume_of(kGiB * 16, 1, shape, true);
    EXPECT_TRUE(is_thin(volume));
    const auto layout = layout_filled({}, volume, pool_margin(volume.legs(0)));
    ASSERT_TRUE(layout) << layout.error().message();
    EXPECT_EQ(layout->size, volume.size_bytes());
    EXPECT_EQ(layout->pool_data, 3 * kGiB);
    EXPECT_EQ(layout->pool_metadata, volume.legs(0).pool_metadata_bytes());
}

TEST(Growth, TruncatingMembersToAnEarlierSizeRestoresThatLayout) {
    v1::Volume volume = volume_of(10 * kGiB, 2, {v1::REDUNDANCY_RAID1, 2});
    std::vector<v1::Volume> history{volume};
    for (int i = 0; i < 5; i++) {
        resize(volume, layout_grown(volume, volume.size_bytes() + kGiB).value());
        if (i % 2 == 0) {
            // Member 0 grows into a slice that is not adjacent to its last one.
            v1::LogicalDisk& member = *volume.mutable_legs(0)->mutable_members(0);
            v1::LogicalDisk moved = history.back().legs(0).members(0);
            add_slice(moved, {moved.disk_uuid(), static_cast<std::uint64_t>(i + 1) * 100 * kGiB,
                              member.size_bytes() - moved.size_bytes()});
            member = moved;
        }
        history.push_back(volume);
    }
    for (const v1::Volume& then : history) {
        const v1::Volume cut = on_members_of(volume, then.legs(0).members(0).size_bytes());
        EXPECT_EQ(cut.size_bytes(), then.size_bytes());
        for (int i = 0; i < then.legs_size(); i++) {
            v1::Leg leg = cut.legs(i);
            leg.set_pool_demand_bytes(then.legs(i).pool_demand_bytes());
            EXPECT_EQ(leg.DebugString(), then.legs(i).DebugString());
        }
    }
}

std::uint64_t total(const std::vector<Piece>& pieces) {
    std::uint64_t bytes = 0;
    for (const Piece& piece : pieces)
        bytes += piece.size;
    return bytes;
}

bool overlap(const Piece& a, const Piece& b) {
    return a.offset < b.offset + b.size && b.offset < a.offset + a.size;
}

/// The pool areas are disjoint, fit on the members and hold every block.
TEST(Growth, PoolAreasFitOnTheMembersForEveryShape) {
    const Shape shapes[] = {{v1::REDUNDANCY_NONE, 1},   {v1::REDUNDANCY_RAID1, 2},
                            {v1::REDUNDANCY_RAID1, 4},  {v1::REDUNDANCY_RAID5, 3},
                            {v1::REDUNDANCY_RAID5, 16}, {v1::REDUNDANCY_RAID6, 5},
                            {v1::REDUNDANCY_RAID10, 6}};
    for (const Shape& shape : shapes) {
        for (const std::uint32_t legs : {1U, 3U}) {
            v1::Volume volume = volume_of(5 * kGiB, legs, shape);
            for (const std::uint64_t more : {1 * kGiB, 3 * kMiB, 1000 * kGiB, 777 * kMiB}) {
                const auto layout = layout_grown(volume, volume.size_bytes() + more);
                ASSERT_TRUE(layout) << layout.error().message();
                resize(volume, *layout);
                const v1::Leg& leg = volume.legs(0);
                const PoolAreas areas = pool_areas(leg);
                EXPECT_EQ(total(areas.metadata), leg.pool_metadata_bytes());
                EXPECT_GE(total(areas.data), leg.size_bytes());
                EXPECT_EQ(total(areas.data) % leg.pool_block_bytes(), 0U);
                EXPECT_EQ(volume.size_bytes(), leg.size_bytes() * legs);
                std::vector<Piece> all = areas.metadata;
                all.insert(all.end(), areas.data.begin(), areas.data.end());
                const std::uint64_t room = has_raid(shape.redundancy)
                                               ? raid_bytes(leg.members(0).size_bytes(), shape)
                                               : leg.members(0).size_bytes();
                for (std::size_t i = 0; i < all.size(); i++) {
                    EXPECT_LE(all[i].offset + all[i].size, room);
                    for (std::size_t j = 0; j < i; j++)
                        EXPECT_FALSE(overlap(all[i], all[j]));
                }
            }
        }
    }
}

TEST(Growth, RejectsSameOrSmallerSize) {
    const v1::Volume volume = volume_of(10 * kGiB, 1, {v1::REDUNDANCY_NONE, 1});
    const auto same = layout_grown(volume, 10 * kGiB - 1);
    ASSERT_FALSE(same);
    EXPECT_EQ(same.error().message(), "its size is already 10 GiB");
    const auto less = layout_grown(volume, 9 * kGiB);
    ASSERT_FALSE(less);
    EXPECT_EQ(less.error().code(), Code::invalid);
    EXPECT_THAT(less.error().message(), HasSubstr("it has 10 GiB and cannot shrink to 9 GiB"));
}

TEST(Growth, RejectsSizeBeyondThePoolLimitAndNamesTheLimit) {
    v1::Volume volume = volume_of(10 * kGiB, 1, {v1::REDUNDANCY_NONE, 1});
    EXPECT_TRUE(layout_grown(volume, 4096 * kGiB));
    const auto blocks = layout_grown(volume, 4096 * kGiB + 1);
    ASSERT_FALSE(blocks);
    EXPECT_THAT(blocks.error().message(), HasSubstr("hold 4 TiB each at most"));
}

/// Every byte of @p before is at the same place in @p after.
void expect_prefix(const std::vector<Piece>& before, const std::vector<Piece>& after) {
    ASSERT_LE(before.size(), after.size());
    for (std::size_t i = 0; i < before.size(); i++) {
        ASSERT_EQ(after[i].offset, before[i].offset);
        ASSERT_TRUE(after[i].size == before[i].size ||
                    (i + 1 == before.size() && after[i].size > before[i].size));
    }
}

std::size_t stored_bytes(const v1::Volume& volume) {
    v1::VolumeRecord record;
    add_device(record, volume);
    return record.ByteSizeLong() + split_leg_set(volume).ByteSizeLong();
}

TEST(Growth, AThousandResizesMoveNothingAndKeepTheRecordsSmall) {
    v1::Volume volume = volume_of(kGiB, 1, {v1::REDUNDANCY_RAID5, 3});
    for (int i = 0; i < 1000; i++) {
        const PoolAreas before = pool_areas(volume.legs(0));
        resize(volume, layout_grown(volume, volume.size_bytes() + kGiB).value());
        expect_prefix(before.metadata, pool_areas(volume.legs(0)).metadata);
        expect_prefix(before.data, pool_areas(volume.legs(0)).data);
    }
    EXPECT_EQ(volume.legs(0).pool_data_bytes(), 1001 * kGiB);
    EXPECT_LE(pool_areas(volume.legs(0)).metadata.size(), 25U);
    EXPECT_LE(pool_areas(volume.legs(0)).data.size(), 25U);
    EXPECT_LE(stored_bytes(volume), 1024U);
}

TEST(Growth, AThousandPoolGrowthsAddNoExtent) {
    v1::Volume volume = volume_of(100 * kGiB, 1, {v1::REDUNDANCY_RAID1, 2}, true);
    const std::uint64_t data = volume.legs(0).pool_data_bytes();
    const std::size_t stored = stored_bytes(volume);
    for (int i = 0; i < 1000; i++)
        extend(volume, layout_filled({}, volume, 64 * kMiB).value());
    EXPECT_THAT(pool_areas(volume.legs(0)).data,
                ElementsAre(Piece{volume.legs(0).pool_metadata_bytes(), data + 64000 * kMiB}));
    EXPECT_FALSE(was_resized(volume));
    EXPECT_LE(stored_bytes(volume), stored + 8);
}

/// An array must always be loaded with the region size that it was created with.
TEST(Growth, KeepsTheRegionsOfTheWriteIntentBitmap) {
    const Shape shape{v1::REDUNDANCY_RAID1, 2};
    v1::Volume volume = volume_of(kGiB, 1, shape);
    volume.mutable_legs(0)->set_pool_block_bytes(kMiB);  // so that the pool is not the limit
    EXPECT_EQ(volume.legs(0).region_bytes(), 4 * kMiB);
    resize(volume, layout_grown(volume, 8000 * kGiB).value());
    EXPECT_EQ(volume.legs(0).region_bytes(), 4 * kMiB);
    const auto more = layout_grown(volume, 8192 * kGiB);
    ASSERT_FALSE(more);
    EXPECT_THAT(more.error().message(),
                HasSubstr("the write-intent bitmap of its legs covers at most 8 TiB per leg"));
}

TEST(Growth, SpareBlocksCountTowardTheBitmapLimit) {
    const Shape shape{v1::REDUNDANCY_RAID1, 2};
    constexpr std::uint64_t kCovered = kMaxRegions * kGiB;
    EXPECT_TRUE(layout_with_spare(volume_of(kCovered - 1024 * kGiB, 1, shape)));
    EXPECT_FALSE(layout_with_spare(volume_of(kCovered - kGiB, 1, shape)));
}

TEST(Growth, AThinVolumeCanBeFilledAfterAnyNumberOfResizes) {
    v1::Volume volume = volume_of(10 * kGiB, 1, {v1::REDUNDANCY_NONE, 1}, true);
    const std::uint64_t data = volume.legs(0).pool_data_bytes();
    for (int i = 0; i < 200; i++)
        resize(volume, layout_grown(volume, volume.size_bytes() + kGiB).value());
    EXPECT_EQ(volume.legs(0).pool_data_bytes(), data);
    while (const auto more = layout_filled({}, volume, pool_margin(volume.legs(0))))
        extend(volume, *more);
    EXPECT_EQ(volume.legs(0).pool_data_bytes(), volume.size_bytes());
}

/// A volume of 10 GiB to whose pool the tests add snapshots and clones.
class PoolDemand : public testing::Test {
  protected:
    PoolDemand() { base() = volume_of(10 * kGiB, 1, {v1::REDUNDANCY_RAID1, 2}); }

    v1::Volume& base() { return cluster_.volumes["base"]; }
    v1::Volume& add_clone(const std::string& name, std::uint64_t size) {
        v1::Volume& clone = cluster_.volumes[name] = with_size(base(), size);
        clone.set_uuid(name);
        clone.set_name(name);
        clone.set_leg_set("base");
        return clone;
    }
    /// Completes a snapshot at a time when the pool has this much in use.
    void take_snapshot(const std::string& name, std::uint64_t data, std::uint64_t metadata = 0) {
        v1::Snapshot::Part& part = *cluster_.snapshots[name].add_parts();
        part.set_leg_set("base");
        v1::PoolSpace used;
        used.set_data_bytes(data);
        used.set_metadata_bytes(metadata);
        note_snapshot_space(cluster_, base(), used);
        part.set_state(v1::Snapshot::Part::COMPLETE);
    }
    LegLayout needed() { return layout_needed(cluster_, base()).value(); }

    Cluster cluster_;
};

TEST_F(PoolDemand, CountsEachWritableVolumeInFull) {
    EXPECT_EQ(needed().member, base().legs(0).members(0).size_bytes());
    const v1::Volume& clone = add_clone("clone", 12 * kGiB);
    add_clone("attached", 10 * kGiB).mutable_attached_snapshot();
    EXPECT_EQ(needed().pool_demand, 22 * kGiB);
    EXPECT_EQ(needed().pool_data, 22 * kGiB);
    EXPECT_GE(needed().pool_metadata, pool_metadata_for(22 * kGiB / kMinPoolBlock));
    EXPECT_EQ(layout_needed(cluster_, clone)->pool_demand, 22 * kGiB);
    EXPECT_EQ(plan::layout_grown(cluster_, clone, 15 * kGiB)->leg.pool_data, 25 * kGiB);
    base().mutable_retained();
    EXPECT_EQ(needed().pool_demand, 12 * kGiB);
}

TEST_F(PoolDemand, CountsBlocksSharedBySnapshotsOnce) {
    take_snapshot("a", 3 * kGiB, 20 * kMiB);
    EXPECT_EQ(needed().pool_data, 13 * kGiB);
    EXPECT_GE(needed().pool_metadata,
              base().legs(0).pool_metadata_bytes() + mapping_bytes(10 * kGiB / kMinPoolBlock));
    take_snapshot("b", 3 * kGiB);
    EXPECT_EQ(needed().pool_data, 13 * kGiB) << "nothing was written in between";
    take_snapshot("c", 5 * kGiB);
    EXPECT_EQ(needed().pool_data, 15 * kGiB);
}

TEST_F(PoolDemand, ASnapshotAddsAtMostItsOwnSize) {
    add_clone("clone", 50 * kGiB);
    take_snapshot("a", 55 * kGiB);
    EXPECT_EQ(needed().pool_demand, 70 * kGiB);
    take_snapshot("b", 55 * kGiB);
    EXPECT_EQ(needed().pool_demand, 80 * kGiB);
}

TEST_F(PoolDemand, FallsWithTheLastSnapshotAndThePoolIsReused) {
    take_snapshot("a", 8 * kGiB);
    extend(base(), needed());
    cluster_.snapshots.clear();
    EXPECT_EQ(needed().pool_demand, 10 * kGiB);
    EXPECT_EQ(needed().pool_data, 18 * kGiB);
    take_snapshot("b", 2 * kGiB);
    EXPECT_EQ(needed().pool_demand, 12 * kGiB);
    EXPECT_EQ(needed().member, base().legs(0).members(0).size_bytes());
}

TEST_F(PoolDemand, OnlyRaisesTheLimitOfAThinPool) {
    base() = volume_of(10 * kGiB, 1, {v1::REDUNDANCY_RAID1, 2}, true);
    add_clone("clone", 10 * kGiB);
    take_snapshot("a", kGiB);
    EXPECT_EQ(needed().pool_data, base().legs(0).pool_data_bytes());
    extend(base(), needed());
    EXPECT_FALSE(has_all_blocks(base().legs(0)));
    extend(base(), layout_filled(cluster_, base(), 100 * kGiB).value());
    EXPECT_EQ(base().legs(0).pool_data_bytes(), 21 * kGiB);
    EXPECT_TRUE(has_all_blocks(base().legs(0)));
}

}  // namespace
}  // namespace dnvme::model
