// SPDX-License-Identifier: Apache-2.0
// Tasks in a cluster of three daemons.
#include <gmock/gmock.h>

#include "fixtures/three_nodes.h"
#include "tasks/task_store.h"

namespace dnvme::daemon {
namespace {

class TasksInCluster : public ThreeNodes {
  protected:
    std::vector<v1::Task> scrubs() {
        std::vector<v1::Task> tasks;
        const StoredTasks all = TaskStore(*store_).all("scrub:").value();
        for (const StoredTask& stored : all) {
            tasks.push_back(stored.task);
        }
        return tasks;
    }
    bool has_one_successful_scrub() {
        const auto tasks = scrubs();
        return tasks.size() == 1 && tasks[0].state() == v1::Job::SUCCEEDED;
    }
    Status scrub(std::uint64_t bytes_per_s) {
        v1::ScrubVolumeRequest request;
        request.set_name("v1");
        request.set_bytes_per_s(bytes_per_s);
        return node("n3").run(scrub_volume, request);
    }
};

TEST_F(TasksInCluster, TaskIsStoredWithItsRequestAndEndsOnTheNextOwner) {
    ASSERT_DONE(scrub(1 << 20));
    ASSERT_EQ(scrubs().size(), 1U);
    EXPECT_EQ(scrubs()[0].node(), "n1");
    ASSERT_DONE(wires_.during([&] { return node("n3").activate("v1", 1); }));
    ASSERT_TRUE(wires_.eventually([&] { return is_served_by("n2"); }));
    ASSERT_DONE(scrub(1ULL << 40));
    EXPECT_TRUE(wires_.eventually([&] { return has_one_successful_scrub(); }));
}

TEST_F(TasksInCluster, RunnerStartsATaskAtItsTime) {
    const std::int64_t due = unix_now() + 2;
    ASSERT_TRUE(eventually([&] {
        const store::Loaded now = loaded();
        v1::Volume scheduled = now.cluster.volumes.at("v1");
        scheduled.mutable_scrub()->set_bytes_per_s(1ULL << 40);
        scheduled.mutable_scrub()->set_interval_s(3600);
        scheduled.mutable_scrub()->set_next_unix_s(due);
        return store::Change(now).put(scheduled).commit(*store_).has_value();
    }));
    ASSERT_TRUE(eventually([&] { return has_one_successful_scrub(); }));
    EXPECT_GE(scrubs()[0].since_unix_s(), due);
    EXPECT_EQ(volume().scrub().next_unix_s(), scrubs()[0].since_unix_s() + 3600);
}

}  // namespace
}  // namespace dnvme::daemon
