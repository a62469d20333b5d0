// SPDX-License-Identifier: Apache-2.0
#include "model/validity.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dnvme::model {
namespace {

/// Volume `top` is stacked on volume `leg`, which is on a disk.
struct ValidityTest : testing::Test {
    ValidityTest() {
        v1::Disk& disk = cluster.disks["disk"];
        disk.set_uuid("disk");
        disk.set_name("disk");
        disk.set_node("n1");
        leg.mutable_leg_of()->set_volume_uuid("top");
    }
    v1::Volume& add(const std::string& name, v1::Redundancy redundancy, const std::string& below) {
        v1::Volume& volume = cluster.volumes[name];
        volume.set_name(name);
        volume.set_uuid(name);
        volume.set_redundancy(redundancy);
        v1::Leg& only = *volume.add_legs();
        only.set_uuid("0");
        only.set_pool_block_bytes(64 << 10);
        only.add_members()->set_disk_uuid(below);
        return volume;
    }
    [[nodiscard]] std::string why(const v1::Volume& volume) const {
        return why_invalid(Topology(cluster), volume);
    }

    Cluster cluster;
    v1::Volume& top = add("top", v1::REDUNDANCY_MULTI_ACTIVE, "leg");
    v1::Volume& leg = add("leg", v1::REDUNDANCY_NONE, "disk");
};

TEST_F(ValidityTest, ValidRecordsAreAccepted) {
    EXPECT_EQ(why(top), "");
    EXPECT_EQ(why(leg), "");
    EXPECT_TRUE(check_valid(cluster, top));
}

TEST_F(ValidityTest, CurrentAndPreviousOwnerMustBeControllers) {
    top.set_owner(1);
    EXPECT_EQ(why(top),
              "its record names controller 1 as owner, but the number of controllers is 1");
    top.add_standbys();
    top.mutable_owner_change()->set_from(2);
    EXPECT_EQ(
        why(top),
        "its record names controller 2 as the previous owner, but the number of controllers is 2");
}

TEST_F(ValidityTest, LegStackedOnItselfIsInvalid) {
    leg.mutable_legs(0)->mutable_members(0)->set_disk_uuid("leg");
    EXPECT_EQ(why(leg), "in its record, leg 0 is stacked on itself");
}

TEST_F(ValidityTest, MultiActiveVolumeMustBeStackedOnItsOwnLegs) {
    leg.mutable_leg_of()->set_volume_uuid("another");
    EXPECT_EQ(why(top), "in its record, leg 0 cannot be stacked on leg leg on node n1");
    top.mutable_legs(0)->mutable_members(0)->set_disk_uuid("disk");
    EXPECT_EQ(why(top), "in its record, leg 0 cannot be stacked on disk disk on node n1");
}

TEST_F(ValidityTest, InvalidLegFailsTheCheckOfTheWholeVolume) {
    leg.mutable_legs(0)->clear_members();
    EXPECT_EQ(why(top), "");
    const Status checked = check_valid(cluster, top);
    ASSERT_FALSE(checked);
    EXPECT_THAT(
        checked.error().message(),
        testing::StartsWith("volume 'leg': in its record, leg 0 has 0 members instead of 1"));
}

}  // namespace
}  // namespace dnvme::model
