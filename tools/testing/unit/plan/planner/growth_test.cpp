// SPDX-License-Identifier: Apache-2.0
// Volumes that are resized.
#include "model/growth.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/sample.h"
#include "fixtures/world.h"
#include "model/controllers.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "model/slices.h"
#include "model/topology.h"
#include "plan/layers/stack.h"
#include "plan/layers/thin/pool_layout.h"
#include "scheduler/cluster_inventory.h"
#include "scheduler/grow_legs.h"
#include "scheduler/place_legs.h"

namespace dnvme::plan {
namespace {

using model::kGiB;
using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;
using testing::StartsWith;

/// Volume v0 has been resized in the store, but not yet in the kernel.
struct Resized {
    explicit Resized(v1::Redundancy redundancy, int legs = 1, bool standby = false) {
        v1::Volume& volume = add_volume(cluster, "v0", legs, redundancy);
        attach(volume, "h0");
        if (standby)
            add_standby(volume);
        format_all(cluster);
        before = built(cluster);
        grow(cluster, "v0", kGiB);
    }
    std::vector<std::string> plan() { return plan_for(cluster, before); }

    model::Cluster cluster = sample_cluster();
    KernelState before;
};

std::vector<DmTarget> table(const KernelState& kernel, const DeviceKind& kind,
                            const std::string& uuid) {
    return kernel.dm.at(kind.dm_uuid(uuid)).table;
}

TEST(Growth, ReloadsDevicesBottomUp) {
    EXPECT_THAT(
        Resized(v1::REDUNDANCY_RAID1).plan(),
        ElementsAre(
            StartsWith("reload dm device dnvme-gate-"), StartsWith("reload dm device dnvme-gate-"),
            StartsWith("reload dm device dnvme-rdata-"),
            StartsWith("reload dm device dnvme-rdata-"), StartsWith("reload dm device dnvme-raid-"),
            StartsWith("reload dm device dnvme-tmeta-"),
            StartsWith("reload dm device dnvme-tdata-"), StartsWith("reload dm device dnvme-pool-"),
            StartsWith("reload dm device dnvme-thin-"),
            StartsWith("reload dm device dnvme-frontend-"),
            StartsWith("announce that namespace 1 of nvmet subsystem ")));
}

TEST(Growth, SizeIsAnnouncedAfterAllLegsHaveGrown) {
    Resized volume(v1::REDUNDANCY_NONE, 2);
    const auto plan = volume.plan();
    ASSERT_EQ(plan.size(), 12U);
    EXPECT_THAT(plan[10], StartsWith("reload dm device dnvme-frontend-"));
    EXPECT_THAT(plan[11], testing::EndsWith(" has 21 GiB"));
}

/// No host is disconnected, because the frontend keeps its legs and its epoch.
TEST(Growth, VolumeWithStandbysGrowsWithoutFencing) {
    const auto plan = Resized(v1::REDUNDANCY_NONE, 1, true).plan();
    EXPECT_THAT(plan, Each(testing::Not(HasSubstr("fence"))));
    EXPECT_THAT(plan, Each(testing::Not(HasSubstr("unlink"))));
    EXPECT_THAT(plan.at(plan.size() - 2), StartsWith("announce"))
        << "the standby announces the size too";
}

/// Existing data does not move.
TEST(Growth, AppendsNewMetadataAndDataAreas) {
    Resized volume(v1::REDUNDANCY_RAID1);
    const v1::Leg leg = volume.cluster.volumes.at("v0").legs(0);
    const KernelState after = built(volume.cluster);
    const auto old_meta = table(volume.before, kTmetaKind, leg.uuid());
    const auto old_data = table(volume.before, kTdataKind, leg.uuid());
    const auto meta = table(after, kTmetaKind, leg.uuid());
    const auto data = table(after, kTdataKind, leg.uuid());
    ASSERT_EQ(meta.size(), 2U);
    ASSERT_EQ(data.size(), 2U);
    EXPECT_EQ(meta[0], old_meta[0]);
    EXPECT_EQ(data[0], old_data[0]);
    const std::uint64_t end = old_meta[0].length_sectors + old_data[0].length_sectors;
    const std::string raid = "{dm:" + kRaidKind.dm_uuid(leg.uuid()) + "} ";
    EXPECT_EQ(meta[1].params, raid + std::to_string(end));
    EXPECT_EQ(data[1].params, raid + std::to_string(end + meta[1].length_sectors));
    EXPECT_EQ(data[1].length_sectors, kGiB / model::kSector);
}

TEST(Growth, AddsASliceIfAnotherVolumeIsAdjacent) {
    model::Cluster cluster = sample_cluster();
    add_volume(cluster, "v0", 1, v1::REDUNDANCY_NONE);
    for (const char* other : {"v1", "v2", "v3", "v4"})
        add_volume(cluster, other, 1, v1::REDUNDANCY_NONE);
    const v1::LogicalDisk old = cluster.volumes.at("v0").legs(0).members(0);
    grow(cluster, "v0", kGiB);
    const v1::LogicalDisk member = cluster.volumes.at("v0").legs(0).members(0);
    ASSERT_EQ(member.further_slices_size(), 1);
    const auto slices = [&] { return table(built(cluster), kSlicesKind, member.uuid()); };
    const v1::Slice& further = member.further_slices(0);
    const auto at = [&](std::uint64_t offset) {
        return "{disk:" + old.disk_uuid() + "} " + std::to_string(offset / model::kSector);
    };
    const std::uint64_t first = old.size_bytes() / model::kSector;
    EXPECT_THAT(slices(), ElementsAre(DmTarget{0, first, "linear", at(old.offset_bytes())},
                                      DmTarget{first, further.size_bytes() / model::kSector,
                                               "linear", at(further.offset_bytes())}));
    // The next resize extends the new slice.
    grow(cluster, "v0", kGiB);
    EXPECT_EQ(slices().size(), 2U);
    std::uint64_t used = 0;
    for (const auto& [name, volume] : cluster.volumes)
        used += model::bytes_on(volume.legs(0).members(0), member.disk_uuid());
    for (const auto& [name, disk] : cluster.disks) {
        if (disk.uuid() == member.disk_uuid()) {
            EXPECT_EQ(free_bytes(cluster, disk), 1024 * kGiB - model::kMiB - used);
        }
    }
}

TEST(Growth, ErrorNamesTheDiskAndTheMissingSpace) {
    model::Cluster cluster = sample_cluster();
    v1::Volume& volume = add_volume(cluster, "v0", 1, v1::REDUNDANCY_RAID1);
    cluster.disks.at("d1").set_size_bytes(20 * kGiB);
    volume.mutable_placement()->set_pinned(true);
    const auto layout = layout_grown(cluster, volume, 100 * kGiB);
    ASSERT_TRUE(layout);
    const auto grown = grow_legs(cluster, volume, *layout);
    ASSERT_FALSE(grown);
    EXPECT_EQ(grown.error().code(), Code::no_space);
    EXPECT_THAT(
        grown.error().message(),
        StartsWith("member 0.1 needs 90.1 GiB more on disk d1 of node n1, which has 10 GiB free"));
}

/// Volumes v0 to v4 are adjacent on disk d0, which has no other space. v1 and v3 were deleted.
model::Cluster with_two_gaps() {
    model::Cluster cluster = sample_cluster();
    std::erase_if(cluster.disks, [](const auto& disk) { return disk.first != "d0"; });
    for (const char* name : {"v0", "v1", "v2", "v3", "v4"})
        attach(add_volume(cluster, name, 1, v1::REDUNDANCY_NONE), "h0");
    const v1::LogicalDisk last = cluster.volumes.at("v4").legs(0).members(0);
    cluster.disks.at("d0").set_size_bytes(last.offset_bytes() + last.size_bytes());
    cluster.volumes.erase("v1");
    cluster.volumes.erase("v3");
    format_all(cluster);
    return cluster;
}

TEST(Growth, UsesSeveralSlicesIfNoFreeExtentIsLargeEnough) {
    World world(with_two_gaps());
    world.settle();
    const std::uint64_t gap = world.store.volumes.at("v4").legs(0).members(0).size_bytes();
    grow(world.store, "v4", 15 * kGiB);
    const v1::Volume volume = world.store.volumes.at("v4");
    const v1::LogicalDisk& member = volume.legs(0).members(0);
    EXPECT_THAT(model::slices_of(member),
                ElementsAre(model::DiskSlice{member.disk_uuid(), model::kMiB + 4 * gap, gap},
                            model::DiskSlice{member.disk_uuid(), model::kMiB + gap, gap},
                            model::DiskSlice{member.disk_uuid(), model::kMiB + 3 * gap,
                                             member.size_bytes() - 2 * gap}));
    world.settle();
    const KernelState& kernel = world.kernels.at("n1");
    EXPECT_EQ(table(kernel, kSlicesKind, member.uuid()).size(), 3U);
    EXPECT_EQ(table(kernel, kFrontendKind, volume.uuid()).at(0).length_sectors,
              25 * kGiB / model::kSector);
}

TEST(Growth, ThinPoolUsesTheRemainingSpaceOfTheDisk) {
    model::Cluster cluster = sample_cluster();
    v1::Volume& volume = add_volume(cluster, "v0", 1, v1::REDUNDANCY_NONE);
    v1::Leg& leg = *volume.mutable_legs(0);
    leg.set_thin(true);
    leg.set_pool_data_bytes(kGiB);
    leg.mutable_members(0)->set_size_bytes(kGiB + leg.pool_metadata_bytes());
    for (auto& [name, disk] : cluster.disks)
        disk.set_size_bytes(leg.members(0).size_bytes() + 101 * model::kMiB);
    auto grown = refill_pools(cluster, volume);
    for (; grown; grown = refill_pools(cluster, volume))
        volume = *grown;
    EXPECT_EQ(grown.error().code(), Code::no_space);
    EXPECT_GE(volume.legs(0).pool_data_bytes(), kGiB + 96 * model::kMiB);
}

TEST(Growth, AThousandResizesLeaveShortTables) {
    Resized resized(v1::REDUNDANCY_RAID1);
    for (int i = 0; i < 1000; i++)
        grow(resized.cluster, "v0", kGiB);
    EXPECT_EQ(resized.cluster.volumes.at("v0").size_bytes(), 1011 * kGiB);
    for (const auto& [uuid, device] : built(resized.cluster).dm)
        EXPECT_LE(device.table.size(), 25U) << uuid;
    World world(resized.cluster);
    world.kernels["n1"] = resized.before;
    world.run("n1");
    EXPECT_THAT(world.plan("n1"), IsEmpty());
}

TEST(Growth, PlansThatShrinkAreRefused) {
    Resized volume(v1::REDUNDANCY_NONE);
    const KernelState after = built(volume.cluster);
    ASSERT_FALSE(volume.before.dm.empty());
    for (const auto& [uuid, device] : volume.before.dm) {
        const Status checked = check_plan({ReloadDm{.device = device}}, after);
        ASSERT_FALSE(checked) << uuid;
        EXPECT_THAT(checked.error().message(), HasSubstr("it would shrink from "));
    }
}

/// A mirror with a member on n1 and one on n2, served by n1, which was resized.
struct Remote : World {
    Remote() : World(nodes_with_disks(2)) {
        v1::Volume& added = add_volume(store, "v0", 1, v1::REDUNDANCY_RAID1);
        place(store, added, "n1");
        attach(added, "h0");
        settle();
        uuid = store.volumes.at("v0").uuid();
        grow(store, "v0", kGiB);
    }
    std::uint64_t frontend_bytes() {
        return table(kernels.at("n1"), kFrontendKind, uuid).at(0).length_sectors * model::kSector;
    }

    std::string uuid;
};

TEST(Growth, WaitsForMembersOnOtherNodesAndServesMeanwhile) {
    Remote world;
    EXPECT_THAT(world.plan("n1"), IsEmpty());
    const Desired desired = world.desire("n1");
    EXPECT_THAT(desired.down, IsEmpty());
    EXPECT_THAT(desired.growing,
                ElementsAre(Pair(world.uuid,
                                 "waits until its members have grown: disk d1 on node "
                                 "n2")));
    EXPECT_THAT(sentences(world.plan("n2")),
                ElementsAre(StartsWith("reload dm device dnvme-gate-"), StartsWith("announce")));
    // n1 waits for the last step of the other node, which announces the new size.
    world.run("n2", 1);
    EXPECT_THAT(world.plan("n1"), IsEmpty());
    world.run("n2");
    EXPECT_THAT(world.desire("n1").growing, IsEmpty());
    world.settle();
    EXPECT_EQ(world.frontend_bytes(), 11 * kGiB);
}

/// The volume was resized twice, and the other node has applied only the first resize.
TEST(Growth, IsLimitedByTheSizeOfRemoteMembers) {
    Remote world;
    world.run("n2");
    grow(world.store, "v0", kGiB);
    world.run("n1");
    EXPECT_EQ(world.frontend_bytes(), 11 * kGiB);
    EXPECT_EQ(world.desire("n1").growing.size(), 1U);
    world.settle();
    EXPECT_EQ(world.frontend_bytes(), 12 * kGiB);
}

/// The kernel of the owner is empty after a reboot, and the other node has not grown its member
/// yet.
TEST(Growth, RebootedOwnerServesTheOldSizeUntilMembersHaveGrown) {
    Remote world;
    world.kernels.at("n1") = {};
    world.run("n1");
    world.run("n1");
    EXPECT_EQ(world.frontend_bytes(), 10 * kGiB);
    world.settle();
    EXPECT_EQ(world.frontend_bytes(), 11 * kGiB);
}

/// A mirror over n1 and n2, owned by n1, with standbys on n2 and n3, which was resized.
struct OnThreeNodes : World {
    OnThreeNodes() : World(nodes_with_disks(3)) {
        v1::Volume& added = add_volume(store, "v0", 1, v1::REDUNDANCY_RAID1);
        for (const char* node : {"n2", "n3"})
            add_standby(added, node);
        place(store, added, "n1");
        attach(added, "h0");
        settle();
        model::begin_growth(volume());
        grow(store, "v0", kGiB);
    }
    v1::Volume& volume() { return store.volumes.at("v0"); }
    /// The size that a host would read from each controller.
    std::vector<std::uint64_t> shown() {
        std::vector<std::uint64_t> bytes;
        for (const char* node : {"n1", "n2", "n3"})
            bytes.push_back(kernels[node].dm.at(exported(node).device_uuid).sectors() * 512);
        return bytes;
    }
    /// The size that each controller has announced.
    std::vector<std::uint64_t> reported() {
        return {exported("n1").size_bytes, exported("n2").size_bytes, exported("n3").size_bytes};
    }
    const NvmetNamespace& exported(const std::string& node) {
        return kernels[node].subsystems.at(model::subsystem_nqn(volume().uuid())).namespaces.at(1);
    }
    bool has_hosts_rescan(const std::string& node) {
        return std::ranges::any_of(plan(node), [](const Action& action) {
            const auto* announced = std::get_if<AnnounceSize>(&action);
            return announced != nullptr && announced->rescan;
        });
    }
    std::string growing(const std::string& node) {
        const Desired desired = desire(node);
        const auto why = desired.growing.find(volume().uuid());
        return why == desired.growing.end() ? "" : why->second;
    }
};

/// A host that learned the new size from a standby would not use the owner until the owner has
/// grown.
TEST(Growth, OwnerGrowsAfterAStandbyAndAnnouncesTheSizeFirst) {
    OnThreeNodes world;
    const std::uint64_t before = 10 * kGiB;
    const std::uint64_t after = 11 * kGiB;
    EXPECT_THAT(world.plan("n3"), IsEmpty()) << "the legs must grow first";
    world.run("n2");
    world.run("n1");
    EXPECT_THAT(world.shown(), Each(before));
    EXPECT_EQ(world.growing("n1"), "waits until its controllers have grown: node n2, node n3");
    world.run("n2");
    EXPECT_THAT(world.shown(), ElementsAre(before, after, before));
    EXPECT_THAT(world.reported(), Each(before));
    world.run("n1");
    EXPECT_THAT(world.shown(), ElementsAre(after, after, before));
    EXPECT_THAT(world.reported(), ElementsAre(after, before, before));
    EXPECT_EQ(world.growing("n1"), "waits until its controllers have grown: node n3");
    EXPECT_TRUE(world.volume().has_growth());
    world.run("n3");
    EXPECT_THAT(world.shown(), Each(after));
    EXPECT_FALSE(world.volume().has_growth());
    for (const char* node : {"n1", "n2", "n3"}) {
        EXPECT_TRUE(world.has_hosts_rescan(node)) << node;
        world.run(node);
        EXPECT_THAT(world.plan(node), IsEmpty()) << node;
    }
    EXPECT_THAT(world.reported(), Each(after));
    EXPECT_EQ(world.growing("n1"), "");
}

/// A standby that has grown without recording it must not shrink when it becomes the owner. The
/// resize completes when the lost node has grown too.
TEST(Growth, ContinuesAfterAFailover) {
    OnThreeNodes world;
    world.run("n2");
    world.run("n1");
    world.run("n2", world.plan("n2").size() - 1);
    ASSERT_EQ(world.shown().at(1), 11 * kGiB);
    model::change_owner(world.volume(), 1);
    model::force_owner_change(world.volume());
    world.volume().mutable_legs(0)->mutable_members(0)->set_sync(v1::LogicalDisk::STALE);
    for (int i = 0; i < 4; i++) {
        for (const char* node : {"n2", "n3"})
            world.run(node);
    }
    EXPECT_THAT(world.shown(), ElementsAre(10 * kGiB, 11 * kGiB, 11 * kGiB));
    EXPECT_EQ(world.growing("n2"), "waits until its controllers have grown: node n1");
    EXPECT_TRUE(world.volume().has_growth());
    world.settle();
    EXPECT_THAT(world.shown(), Each(11 * kGiB));
    EXPECT_FALSE(world.volume().has_growth());
}

/// Hosts may have written to the new range, and no other controller has grown.
TEST(Growth, GrownStandbyKeepsItsSizeWhenItBecomesTheOwner) {
    OnThreeNodes world;
    for (const char* node : {"n2", "n1", "n2"})
        world.run(node);
    model::change_owner(world.volume(), 1);
    EXPECT_EQ(model::size_to_show(world.volume(), 1), 11 * kGiB);
}

/// A controller may be lost permanently.
TEST(Growth, PoolGrowthDoesNotWaitForControllers) {
    OnThreeNodes world;
    world.settle();
    const auto grown = refill_pools(world.store, world.volume());
    ASSERT_TRUE(grown) << grown.error().message();
    EXPECT_FALSE(grown->has_growth());
}

}  // namespace
}  // namespace dnvme::plan
