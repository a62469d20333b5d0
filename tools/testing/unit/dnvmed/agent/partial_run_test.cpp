// SPDX-License-Identifier: Apache-2.0
#include <cerrno>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "fixtures/machine.h"
#include "health/node_status.h"
#include "model/names.h"
#include "plan/layers/stack.h"

namespace dnvme::daemon {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Key;

/// A node with mirrors v0, v1 and so on, which are attached to h1.
class PartialRunTest : public Machine {
  protected:
    struct Cost {
        std::size_t volumes_planned = 0;
        std::size_t devices_read = 0;

        bool operator==(const Cost&) const = default;
    };

    void SetUp() override {
        set_up_node();
        grow_to(2);
    }
    void grow_to(int count) {
        for (; volumes_ < count; ++volumes_) {
            const std::string name = fmt::format("v{}", volumes_);
            ASSERT_DONE(create_mirror(name));
            ASSERT_DONE(attach(name, "h1"));
        }
        ASSERT_EQ(agent_->reconcile().done, 0U);
    }
    Status create_mirror(const std::string& name) {
        return create_volume(name, 1ULL << 30, 1, v1::REDUNDANCY_RAID1);
    }
    Status clone(const std::string& name, const std::string& source) {
        v1::CreateVolumeRequest request;
        request.set_name(name);
        request.set_source(source);
        return run(daemon::create_volume, request);
    }
    Cost cost_of(const std::function<Status()>& request) {
        EXPECT_EQ(agent_->reconcile().done, 0U);
        const std::size_t before = sim_.devices_read();
        EXPECT_TRUE(request());
        EXPECT_TRUE(agent_->last().is_partial);
        return {agent_->last().planned, sim_.devices_read() - before};
    }
    Outcome run_partially() { return agent_->reconcile({}, {.is_partial = true}); }
    std::string member_of(const std::string& volume) {
        return cluster().volumes.at(volume).legs(0).members(0).uuid();
    }

  private:
    int volumes_ = 0;
};

TEST_F(PartialRunTest, RequestsCostTheSameBeside10And300Volumes) {
    const auto costs_beside = [&](int volumes, const std::string& name) {
        grow_to(volumes);
        return std::vector{cost_of([&] { return create_mirror(name); }),
                           cost_of([&] { return clone(name + "-clone", name); }),
                           cost_of([&] { return delete_volume(name + "-clone"); }),
                           cost_of([&] { return attach(name, "h1"); })};
    };
    const std::vector<Cost> few = costs_beside(10, "a");
    EXPECT_EQ(few.front().volumes_planned, 1U);
    EXPECT_EQ(costs_beside(300, "b"), few);
}

TEST_F(PartialRunTest, FinishedVolumeIsPlannedOnceMore) {
    ASSERT_DONE(create_mirror("new"));
    EXPECT_EQ(run_partially().planned, 1U);
    EXPECT_EQ(run_partially().planned, 0U);
}

TEST_F(PartialRunTest, AgentKeepsTheStateOfTheWholeNode) {
    ASSERT_DONE(create_mirror("new"));
    ASSERT_DONE(detach("v0", "h1"));
    ASSERT_DONE(delete_volume("v0"));
    ASSERT_TRUE(run_partially().is_partial);
    EXPECT_THAT(agent_->records().cluster.volumes, ElementsAre(Key("new"), Key("v1")));
    EXPECT_TRUE(agent_->kernel() == sim_.state());
}

TEST_F(PartialRunTest, NvmetHostStaysUntilItsLastVolumeIsDetached) {
    ASSERT_DONE(detach("v0", "h1"));
    ASSERT_TRUE(agent_->last().is_partial);
    EXPECT_THAT(sim_.state().hosts, ElementsAre(kHostNqn));
    ASSERT_DONE(detach("v1", "h1"));
    ASSERT_TRUE(agent_->last().is_partial);
    EXPECT_THAT(sim_.state().hosts, IsEmpty());
}

TEST_F(PartialRunTest, FailedVolumeStaysInEveryRun) {
    const std::string uuid = cluster().volumes.at("v0").uuid();
    ASSERT_DONE(detach("v0", "h1"));
    sim_.fail_matching(member_of("v0"), EIO);
    ASSERT_FALSE(delete_volume("v0"));
    for (const char* name : {"a", "b", "c"}) {
        ASSERT_DONE(create_mirror(name));
        EXPECT_TRUE(agent_->last().is_partial);
        EXPECT_TRUE(agent_->last().failed.contains(uuid));
    }
    sim_.fail_matching("", 0);
    EXPECT_TRUE(run_partially().settled());
    EXPECT_FALSE(cluster().volumes.contains("v0"));
}

TEST_F(PartialRunTest, RunIsFullAfterADiskHasGone) {
    sim_.unplug("/dev/sim3");
    EXPECT_FALSE(run_partially().is_partial);
}

TEST_F(PartialRunTest, RunIsFullOnceAMinute) {
    now_ += std::chrono::seconds(59);
    EXPECT_TRUE(run_partially().is_partial);
    now_ += std::chrono::seconds(1);
    EXPECT_FALSE(run_partially().is_partial);
}

TEST_F(PartialRunTest, PortRemovalNoticesHeldIoOfAnotherVolume) {
    sim_.err_member(member_of("v1"));
    const std::size_t ports = sim_.state().ports.size();
    v1::AttachRequest request;
    request.set_volume("v0");
    request.set_host("h1");
    request.set_dry_run(true);
    ASSERT_DONE(run(detach_volume, request));
    EXPECT_THAT(last_.plan(),
                testing::Not(testing::Contains(testing::HasSubstr("remove nvmet port"))));
    EXPECT_EQ(sim_.state().ports.size(), ports);
    EXPECT_TRUE(agent_->sees_members_change()) << "the dry run has consumed the event";
    EXPECT_FALSE(run_partially().is_partial);
}

TEST_F(PartialRunTest, DeviceWithoutARecordMakesRunsFull) {
    const std::string gate = plan::kGateKind.dm_uuid(member_of("v0"));
    ASSERT_DONE(detach("v0", "h1"));
    sim_.open_device(gate);
    const store::Loaded loaded = store::load(*store_).value();
    ASSERT_TRUE(store::Change(loaded).erase(loaded.cluster.volumes.at("v0")).commit(*store_));
    run_partially();
    ASSERT_TRUE(sim_.state().dm.contains(gate));
    sim_.open_device(gate, -1);
    EXPECT_FALSE(run_partially().is_partial);
    EXPECT_FALSE(sim_.state().dm.contains(gate));
}

TEST_F(PartialRunTest, StatusIsUpdatedFromThePlannedVolumesAlone) {
    const Observation all = agent_->observe().value();
    const v1::NodeStatus before = make_status(all, {}, 0);
    agent_->note_reported(all);
    ASSERT_DONE(create_mirror("new"));
    const Observation seen = agent_->observe_unreported().value();
    EXPECT_THAT(seen.cluster.volumes, ElementsAre(Key("new")));
    v1::NodeStatus status = make_status(seen, before, 0);
    add_unobserved(before, *agent_->unreported(), status);
    v1::NodeStatus full = make_status(agent_->observe().value(), before, 0);
    for (v1::NodeStatus* one : {&status, &full}) {
        for (v1::VolumeStatus& volume : *one->mutable_volumes()) {
            volume.clear_used_bytes();  // only a full observation measures the space
            volume.clear_pools();
        }
    }
    EXPECT_EQ(status.DebugString(), full.DebugString());
}

}  // namespace
}  // namespace dnvme::daemon
