// SPDX-License-Identifier: Apache-2.0
#include "rebalance/space_moves.h"

#include <gtest/gtest.h>

#include "fixtures/mirror.h"
#include "model/layout.h"
#include "model/slices.h"

namespace dnvme::daemon {
namespace {

/// The members have 400 MiB on disks of 1 GiB. The delay is 100 seconds.
struct SpaceMovesTest : Mirror {
    SpaceMovesTest() {
        for (const char* node : {"n1", "n2", "n3"}) {
            set_disk_mib(node, 1024);
        }
        member(0).set_size_bytes(400 * model::kMiB);
        member(1).set_size_bytes(400 * model::kMiB);
        report_health(v1::HEALTH_OK);
    }
    void set_disk_mib(const std::string& node, std::uint64_t mib) {
        cluster.disks.at("d-" + node).set_size_bytes(mib * model::kMiB);
    }
    void make_thin() {
        v1::Leg& leg = *volume().mutable_legs(0);
        leg.set_thin(true);
        leg.set_pool_data_bytes(384 * model::kMiB);
        leg.set_pool_demand_bytes(1024 * model::kMiB);
    }
    /// Records the step of this second, and returns its message.
    std::string move_at(int second) {
        const auto steps =
            moves.steps(cluster, statuses, SpaceMoves::Time(std::chrono::seconds(second)));
        if (steps.empty()) {
            return "";
        }
        volume() = steps.at(0).volume;
        return steps[0].words.at(0);
    }

    SpaceMoves moves{std::chrono::seconds(100)};
};

TEST_F(SpaceMovesTest, ThinMemberLeavesAFullNodeAtOnce) {
    make_thin();
    EXPECT_EQ(move_at(0), "");
    set_disk_mib("n2", 420);
    EXPECT_EQ(move_at(10),
              "disk d-n2 on node n2 has no room for growth: member 0.1 of volume v moves to disk "
              "d-n3 on node n3");
    EXPECT_EQ(member(1).successor().disk_uuid(), "uuid-n3");
    EXPECT_EQ(move_at(20), "");
    lose("n3", {});
    EXPECT_EQ(move_at(30), "the move of member 0.1 of volume v is undone");
}

TEST_F(SpaceMovesTest, ThinMemberWaitsForANodeWithRoomToGrow) {
    make_thin();
    set_disk_mib("n2", 420);
    set_disk_mib("n3", 500);
    EXPECT_EQ(move_at(0), "");
    set_disk_mib("n3", 700);
    EXPECT_NE(move_at(10), "");
}

TEST_F(SpaceMovesTest, StaleMemberWithoutSpaceIsRebuiltElsewhere) {
    set_disk_mib("n2", 420);
    member(1).set_sync(v1::LogicalDisk::STALE);
    model::add_slice(member(1), {model::kUnallocated, 0, 100 * model::kMiB});
    EXPECT_NE(move_at(0), "");
    EXPECT_EQ(member(1).disk_uuid(), "uuid-n3");
}

TEST_F(SpaceMovesTest, PinnedMemberStays) {
    make_thin();
    set_disk_mib("n2", 420);
    volume().mutable_placement()->set_pinned(true);
    EXPECT_EQ(move_at(0), "");
    EXPECT_EQ(move_at(1000), "");
}

TEST_F(SpaceMovesTest, EvensOutAfterTheDelay) {
    set_disk_mib("n2", 500);
    EXPECT_EQ(move_at(0), "");
    EXPECT_EQ(move_at(95), "");
    EXPECT_NE(move_at(100), "");
    EXPECT_EQ(member(1).successor().disk_uuid(), "uuid-n3");
    member(1) = v1::LogicalDisk(member(1).successor());
    member(1).set_sync(v1::LogicalDisk::IN_SYNC);
    EXPECT_EQ(move_at(1000), "") << "a member has moved back";
}

TEST_F(SpaceMovesTest, DoesNotMerelySwapTheFullDisk) {
    EXPECT_EQ(move_at(0), "");
    EXPECT_EQ(move_at(1000), "");
}

TEST_F(SpaceMovesTest, KeepsTheMembersInDifferentRacks) {
    set_disk_mib("n1", 4096);
    set_disk_mib("n2", 500);
    for (const auto& [node, rack] : {std::pair("n1", "a"), {"n2", "b"}, {"n3", "a"}}) {
        (*cluster.nodes.at(node).mutable_labels())["rack"] = rack;
    }
    EXPECT_EQ(move_at(0), "");
    EXPECT_EQ(move_at(1000), "");
}

TEST_F(SpaceMovesTest, EveningOutWaitsForMaintenanceAndCanBeDisabled) {
    set_disk_mib("n2", 500);
    cluster.nodes.at("n1").mutable_evacuation()->set_kind(v1::Evacuation::MAINTENANCE);
    EXPECT_EQ(move_at(0), "");
    EXPECT_EQ(move_at(1000), "");
    cluster.nodes.at("n1").clear_evacuation();
    moves = SpaceMoves(std::chrono::seconds(0));
    EXPECT_EQ(move_at(2000), "");
    EXPECT_EQ(move_at(9000), "");
}

}  // namespace
}  // namespace dnvme::daemon
