// SPDX-License-Identifier: Apache-2.0
// The life of stored tasks. The test plays the leader, and changes the records by hand.
#include "tasks/recorder.h"

#include <gmock/gmock.h>

#include "base/unix_time.h"
#include "fixtures/mirror.h"
#include "scrub/findings.h"
#include "status/jobs.h"
#include "tasks/kinds.h"
#include "tasks/listing.h"

namespace dnvme::daemon {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

struct TaskLife : Mirror {
    TaskLife() {
        volume().set_size_bytes(1 << 20);
        v1::VolumeStatus& reported = *statuses.online["n1"].add_volumes();
        reported.set_uuid(volume().uuid());
        reported.set_health(v1::HEALTH_OK);
    }
    store::Loaded records() {
        // Any write gives the records a new revision.
        const auto revision = store->transact({}, {{.key = "/dnvme/.test", .value = ""}});
        return {.revision = *revision, .cluster = cluster, .revisions = {}, .statuses = statuses};
    }
    /// Each update of the leader is ten seconds after the previous one.
    void lead(int updates = 1) {
        for (int i = 0; i < updates; ++i) {
            store::Loaded loaded = records();
            ASSERT_TRUE(recorder->update(loaded, leads, now_ms += 10000));
        }
    }
    std::vector<std::string> stored() {
        std::vector<std::string> lines;
        const StoredTasks all = TaskStore(*store).all().value();
        for (const auto& [task, revision] : all) {
            lines.push_back(fmt::format("{} {} {}{}", task.id(), v1::Job::State_Name(task.state()),
                                        task.result(), task.error()));
        }
        return lines;
    }
    v1::JobList listed(bool all, std::uint32_t page_size = 0, const std::string& token = "") {
        Observation seen;
        seen.cluster = cluster;
        seen.statuses = statuses;
        v1::ListJobsRequest request;
        request.set_all(all);
        request.set_page_size(page_size);
        request.set_page_token(token);
        return list_jobs(seen, TaskStore(*store).all().value(), request).value();
    }
    void start_rebuild(std::uint32_t percent) {
        member(1).set_sync(v1::LogicalDisk::REBUILDING);
        v1::VolumeStatus& reported = *statuses.online["n1"].mutable_volumes(0);
        reported.clear_rebuilds();
        reported.add_rebuilds()->set_uuid(member(1).uuid());
        reported.mutable_rebuilds(0)->set_percent(percent);
    }
    v1::Task task_for(v1::Job::Kind kind, const std::string& part = "") {
        v1::Job job;
        job.set_kind(kind);
        job.set_id(job_id(kind, volume().uuid(), part));
        job.set_node("n1");
        return make_task(cluster, job, ++now_ms);
    }

    const std::unique_ptr<store::Store> store = store::open_sqlite(":memory:").value();
    std::optional<TaskRecorder> recorder{*store};
    const store::Compare leads{.key = "/dnvme/.other_leader"};
    std::int64_t now_ms = unix_now_ms();
};

TEST_F(TaskLife, ProgressSurvivesTheOwnerAndTheLeader) {
    start_rebuild(10);
    lead();
    EXPECT_THAT(stored(), IsEmpty()) << "work that lasts only a moment is not stored";
    lead();
    start_rebuild(60);
    lead();
    recorder.emplace(*store);
    lose("n1", {});
    lead(2);
    ASSERT_EQ(listed(false).jobs_size(), 1);
    EXPECT_EQ(listed(false).jobs(0).percent(), 60U);
    EXPECT_THAT(stored(), ElementsAre("rebuild:uuid-v:member-n2 RUNNING "));

    member(1).set_sync(v1::LogicalDisk::IN_SYNC);
    EXPECT_THAT(listed(false).jobs(), IsEmpty());
    EXPECT_EQ(listed(true).jobs(0).state(), v1::Job::SUCCEEDED) << "before the leader stores it";
    lead();
    EXPECT_THAT(stored(), ElementsAre("rebuild:uuid-v:member-n2 SUCCEEDED in sync on disk d-n2"));
}

TEST_F(TaskLife, EachPassOfAScrubHasItsOwnResult) {
    for (const bool completes : {true, false}) {
        scrub::start_pass(*volume().mutable_scrub(), now_ms);
        ASSERT_TRUE(TaskStore(*store).save(task_for(v1::Job::SCRUB)));
        if (completes) {
            scrub::complete_pass(*volume().mutable_scrub(), now_ms);
        }
    }
    lead();
    scrub::cancel_pass(*volume().mutable_scrub());
    lead();
    EXPECT_THAT(stored(), ElementsAre(testing::ContainsRegex("SUCCEEDED .*no problem found"),
                                      "scrub:uuid-v CANCELLED "));
}

TEST_F(TaskLife, ScrubThatALayoutChangeEndsIsCancelled) {
    volume().mutable_scrub()->set_completed_unix_ms(1);
    volume().mutable_legs(0)->set_uuid("old");
    ASSERT_TRUE(TaskStore(*store).save(task_for(v1::Job::SCRUB)));
    ASSERT_TRUE(TaskStore(*store).save(task_for(v1::Job::FLATTEN)));
    volume().clear_scrub();
    volume().mutable_legs(0)->set_uuid("new");
    lead();
    EXPECT_THAT(stored(), ElementsAre("flatten:uuid-v SUCCEEDED the volume is on its new legs",
                                      "scrub:uuid-v CANCELLED the volume has moved to new legs"));
}

TEST_F(TaskLife, TaskThatIsNewerThanTheRecordsStaysOpen) {
    store::Loaded earlier = records();
    ASSERT_TRUE(TaskStore(*store).save(task_for(v1::Job::SCRUB)));
    ASSERT_TRUE(recorder->update(earlier, leads, now_ms));
    EXPECT_THAT(stored(), ElementsAre("scrub:uuid-v RUNNING "));
}

TEST_F(TaskLife, FormerLeaderStoresNothing) {
    ASSERT_TRUE(TaskStore(*store).save(task_for(v1::Job::SCRUB)));
    ASSERT_TRUE(store->transact({}, {{.key = leads.key, .value = ""}}));
    store::Loaded loaded = records();
    EXPECT_FALSE(recorder->update(loaded, leads, now_ms));
    EXPECT_THAT(stored(), ElementsAre("scrub:uuid-v RUNNING "));
}

TEST_F(TaskLife, ResyncOfAVolumeThatIsNotServedHasNotEnded) {
    ASSERT_TRUE(TaskStore(*store).save(task_for(v1::Job::RESYNC)));
    lose("n1", {});
    lead();
    EXPECT_THAT(stored(), ElementsAre("resync:uuid-v RUNNING "));
    cluster.volumes.clear();
    lead();
    EXPECT_THAT(stored(), ElementsAre(testing::HasSubstr("CANCELLED the volume was deleted")));
}

TEST_F(TaskLife, TransferFailsWithItsDaemon) {
    cluster.hosts["transfer:n1:1"].set_uuid("call");
    ASSERT_TRUE(TaskStore(*store).save(task_for(v1::Job::EXPORT, "call")));
    lose("n1", {});
    statuses.absent["n1"].set_since_unix_s(unix_now());
    lead();
    EXPECT_EQ(listed(false).jobs_size(), 1) << "the node may lack only the store";
    statuses.absent["n1"].set_since_unix_s(unix_now() - 3600);
    lead();
    EXPECT_THAT(stored(), ElementsAre(testing::HasSubstr("FAILED the daemon of node n1")));
}

TEST_F(TaskLife, HistoryIsLimitedForEachKindAndByAge) {
    ASSERT_TRUE(TaskStore(*store).save(task_for(v1::Job::SCRUB)));
    lead();
    for (std::size_t i = 0; i < TaskStore::kMostKept + 30; ++i) {
        ASSERT_TRUE(TaskStore(*store).save(task_for(v1::Job::REBUILD, std::to_string(i))));
    }
    lead(5);
    EXPECT_EQ(stored().size(), TaskStore::kMostKept + 1);
    std::set<std::string> ids;
    std::string token;
    do {
        const v1::JobList page = listed(true, 7, token);
        for (const v1::Job& job : page.jobs()) {
            EXPECT_TRUE(ids.insert(job.id()).second);
        }
        token = page.next_page_token();
    } while (!token.empty());
    EXPECT_EQ(ids.size(), TaskStore::kMostKept + 1);
    EXPECT_TRUE(ids.contains("scrub:uuid-v"));
    now_ms += TaskStore::kKeptS * 1000;
    lead();
    EXPECT_THAT(stored(), IsEmpty());
}

TEST_F(TaskLife, EveryKindEndsWithoutItsObject) {
    for (int kind = 1; kind <= v1::Job::Kind_MAX; ++kind) {
        if (v1::Job::Kind_IsValid(kind)) {
            ASSERT_TRUE(TaskStore(*store).save(task_for(static_cast<v1::Job::Kind>(kind))));
        }
    }
    cluster.volumes.clear();
    lead();
    EXPECT_EQ(std::ssize(stored()), v1::Job::Kind_descriptor()->value_count() - 1);
    EXPECT_THAT(TaskStore(*store).running().value(), IsEmpty());
}

}  // namespace
}  // namespace dnvme::daemon
