// SPDX-License-Identifier: Apache-2.0
#include "inspector/pool_inspector.h"

#include <deque>

#include <gtest/gtest.h>

#include "plan/layers/thin/thin.h"

namespace dnvme::daemon {
namespace {

using namespace std::chrono_literals;

class PoolInspectorTest : public testing::Test {
  protected:
    struct Call {
        bool has_snapshots;
        std::shared_ptr<sys::ToolRunner> runner;
        std::promise<Result<thin::Listing>> result{};
    };

    PoolInspectorTest() {
        cluster_.nodes["n1"].set_name("n1");
        volume().set_name("v1");
        volume().set_uuid("v");
        volume().set_node("n1");
        volume().set_last_thin_id(1);
        volume().add_legs()->set_uuid("leg");
        kernel_.dm[pool_];
        v1::Snapshot::Part& part = *cluster_.snapshots["v1@s1"].add_parts();
        part.set_leg_set("v");
        part.set_thin_id(1);
        part.set_state(v1::Snapshot::Part::COMPLETE);
    }

    v1::Volume& volume() { return cluster_.volumes["v1"]; }
    void advance(std::chrono::seconds time) {
        inspector_.update(cluster_, kernel_, space_, now_);
        inspector_.run(now_ += time);
    }
    void finish(std::uint64_t exclusive) {
        calls_.back().result.set_value(thin::Listing{{0, {9, 9}}, {1, {100, exclusive}}});
        inspector_.run(now_);
    }
    std::uint64_t exclusive() { return inspector_.usage(cluster_).at("v").at(0).exclusive_bytes(); }

    const std::string pool_ = plan::kPoolKind.dm_uuid("leg");
    model::Cluster cluster_;
    plan::KernelState kernel_;
    std::map<std::string, v1::PoolSpace> space_;
    PoolInspector::TimePoint now_{1h};
    std::deque<Call> calls_;
    PoolInspector inspector_{"n1", [this](const auto& /*legs*/, bool has_snapshots, auto runner) {
                                 calls_.push_back({has_snapshots, std::move(runner)});
                                 return calls_.back().result.get_future();
                             }};
};

TEST_F(PoolInspectorTest, ListsAgainOnlyAfterAChange) {
    advance(2s);
    ASSERT_EQ(calls_.size(), 1);
    finish(40);
    EXPECT_EQ(exclusive(), 40);
    advance(1h);
    EXPECT_EQ(calls_.size(), 1);
    space_[pool_].set_data_bytes(1);
    advance(0s);
    ASSERT_EQ(calls_.size(), 2);
    finish(50);
    EXPECT_EQ(exclusive(), 50);
    space_[pool_].set_data_bytes(2);
    advance(29s);
    EXPECT_EQ(calls_.size(), 2);
}

TEST_F(PoolInspectorTest, WaitsForAMultipleOfTheLastListingDuration) {
    advance(2s);
    advance(10s);
    finish(40);
    cluster_.snapshots.clear();
    advance(99s);
    EXPECT_EQ(calls_.size(), 1);
    advance(1s);
    ASSERT_EQ(calls_.size(), 2);
    EXPECT_FALSE(calls_.back().has_snapshots);
}

TEST_F(PoolInspectorTest, WaitsWhileASnapshotIsBeingTaken) {
    cluster_.snapshots["v1@s1"].mutable_parts(0)->set_state(v1::Snapshot::Part::STARTED);
    advance(1h);
    EXPECT_TRUE(calls_.empty());
}

TEST_F(PoolInspectorTest, AttachedSnapshotKeepsItsExclusiveUsage) {
    advance(2s);
    finish(40);
    v1::Volume& clone = cluster_.volumes["v1@s1"] = volume();
    clone.set_uuid("c");
    clone.set_leg_set("v");
    clone.set_thin_id(2);
    clone.mutable_attached_snapshot();
    advance(2s);
    ASSERT_EQ(calls_.size(), 2);
    finish(0);
    EXPECT_EQ(exclusive(), 40);
}

TEST_F(PoolInspectorTest, NewEpochAndDeletionCancelTheTool) {
    advance(2s);
    volume().set_epoch(2);
    advance(2s);
    ASSERT_EQ(calls_.size(), 2);
    EXPECT_FALSE(calls_[0].runner->check_not_cancelled());
    EXPECT_TRUE(calls_[1].runner->check_not_cancelled());
    volume().set_deleting(true);
    inspector_.cancel_obsolete(cluster_);
    EXPECT_FALSE(calls_[1].runner->check_not_cancelled());
}

}  // namespace
}  // namespace dnvme::daemon
