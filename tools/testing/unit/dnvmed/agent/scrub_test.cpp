// SPDX-License-Identifier: Apache-2.0
// Requests, scheduling and bookkeeping of scrubs. The test simulates the scrub steps.
#include <deque>

#include <gmock/gmock.h>

#include "agent/scrubber.h"
#include "base/unix_time.h"
#include "fixtures/machine.h"
#include "scrub/findings.h"
#include "status/scrub_report.h"
#include "tasks/schedule.h"

namespace dnvme::daemon {
namespace {

class ScrubRequests : public Machine {
  protected:
    struct Started {
        scrub::Step step;
        std::promise<Result<scrub::Progress>> result;
    };

    void SetUp() override {
        set_up_node();
        ASSERT_DONE(create_volume("v1", 1ULL << 30, 1, v1::REDUNDANCY_RAID1));
        restart_scrubber();
    }
    void restart_scrubber() {
        started_.clear();
        scrubber_.emplace(*store_, "n1", [this](scrub::Step step) {
            started_.push_back({.step = std::move(step), .result = {}});
            return started_.back().result.get_future();
        });
    }
    static v1::ScrubVolumeRequest request_for(const std::string& name) {
        v1::ScrubVolumeRequest request;
        request.set_name(name);
        return request;
    }
    Status start(const std::string& name = "v1") { return run(scrub_volume, request_for(name)); }
    Status cancel() {
        auto request = request_for("v1");
        request.set_cancel(true);
        return run(scrub_volume, request);
    }
    /// Repairs the parity if @p disks is empty.
    Status repair(const std::vector<std::string>& disks, const std::string& name = "v1") {
        v1::RepairVolumeRequest request;
        request.set_name(name);
        request.mutable_disks()->Assign(disks.begin(), disks.end());
        request.set_parity(disks.empty());
        return run(repair_volume, request);
    }
    /// Issues the requests that the task runner would issue now.
    void start_due_scrubs() {
        for (const auto& [key, planner] :
             schedule_of(store::load(*store_).value(), "n1", {}, unix_ms_).due) {
            EXPECT_TRUE(operations_->begin(planner, false, last_));
        }
    }
    void tick(int milliseconds = 20000) {
        scrubber_->update(cluster(), agent_->disks(), agent_->kernel());
        tick_without_update(milliseconds);
    }
    void tick_without_update(int milliseconds = 20000) {
        now_ += std::chrono::milliseconds(milliseconds);
        unix_ms_ += milliseconds;
        scrubber_->run(now_, unix_ms_);
    }
    /// Ends the oldest step, which has read 100 MiB and may have found a fault.
    void end_step(bool ends_leg, std::optional<v1::ScrubFinding::Kind> fault = {}) {
        ASSERT_FALSE(started_.empty());
        const scrub::Step& step = started_.front().step;
        scrub::Progress progress{.pass = step.pass, .read_bytes = 100 << 20};
        progress.pass.set_in_data(true);
        progress.pass.set_position_bytes(step.pass.position_bytes() + progress.read_bytes);
        progress.pass.set_leg(step.pass.leg() + (ends_leg ? 1 : 0));
        if (fault) {
            v1::ScrubFinding& finding = *progress.pass.add_findings();
            finding.set_kind(*fault);
            finding.set_leg(step.pass.leg());
            finding.set_size_bytes(4096);
            finding.add_disks(step.members[0].disks.begin()->second.name);
            if (fault == v1::ScrubFinding::MISMATCH) {
                finding.add_disks(step.members[1].disks.begin()->second.name);
            }
        }
        started_.front().result.set_value(progress);
        started_.pop_front();
    }
    void complete_scrub(const std::string& name, std::optional<v1::ScrubFinding::Kind> fault) {
        restart_scrubber();
        ASSERT_DONE(start(name));
        tick();
        end_step(true, fault);
        tick();
    }
    void edit_volume(const std::function<void(v1::Volume&)>& change) {
        const store::Loaded loaded = store::load(*store_).value();
        v1::Volume changed = loaded.cluster.volumes.at("v1");
        change(changed);
        ASSERT_DONE(store::Change(loaded).put(changed).commit(*store_));
    }
    v1::Volume record(const std::string& name = "v1") { return cluster().volumes.at(name); }
    std::string disk_of_member(int member, const std::string& name = "v1") {
        const std::string uuid = record(name).legs(0).members(member).disk_uuid();
        for (const auto& [disk, found] : cluster().disks) {
            if (found.uuid() == uuid) {
                return disk;
            }
        }
        return "";
    }
    std::string problem_codes() {
        std::string codes;
        for (const v1::Problem& problem : scrub_problems(cluster(), record())) {
            codes += problem.code();
        }
        return codes;
    }

    std::optional<Scrubber> scrubber_;
    std::deque<Started> started_;
    std::int64_t unix_ms_ = unix_now_ms();
};

TEST_F(ScrubRequests, RateLimitsTheSteps) {
    ASSERT_DONE(start());
    tick();
    end_step(false);
    tick(999);
    EXPECT_TRUE(started_.empty());
    tick(1);
    EXPECT_EQ(started_.size(), 1U);
}

TEST_F(ScrubRequests, NextDaemonContinuesFromTheSavedPosition) {
    ASSERT_DONE(start());
    tick();
    end_step(false, v1::ScrubFinding::MISMATCH);
    tick();
    EXPECT_EQ(view_scrub(cluster(), record()).value().percent(), 9U);
    EXPECT_EQ(problem_codes(), "VOLUME_MISMATCH") << "reported before the end";
    restart_scrubber();
    tick();
    EXPECT_EQ(started_.at(0).step.pass.position_bytes(), 100U << 20);
    end_step(true);
    tick();
    EXPECT_FALSE(record().scrub().has_current());
    EXPECT_EQ(view_scrub(cluster(), record()).value().mismatch_bytes(), 4096U);
}

TEST_F(ScrubRequests, OnlyACompletePassClearsFindings) {
    complete_scrub("v1", v1::ScrubFinding::UNREADABLE);
    ASSERT_DONE(start());
    const v1::Volume running = record();
    ASSERT_DONE(cancel());
    EXPECT_THAT(scrub_events(running, record()), testing::ElementsAre("scrub was cancelled"));
    EXPECT_EQ(problem_codes(), "VOLUME_UNREADABLE");
    EXPECT_REFUSED(cancel(), Code::precondition, "nothing to cancel");
    complete_scrub("v1", std::nullopt);
    EXPECT_EQ(problem_codes(), "");
}

TEST_F(ScrubRequests, ResultsOfAFormerOwnerAreDiscarded) {
    ASSERT_DONE(start());
    tick();
    edit_volume([](v1::Volume& volume) { volume.set_epoch(volume.epoch() + 1); });
    end_step(true, v1::ScrubFinding::MISMATCH);
    tick_without_update();
    EXPECT_EQ(problem_codes(), "");
    EXPECT_TRUE(record().scrub().has_current());
}

TEST_F(ScrubRequests, PausesWhileDegraded) {
    const auto set_sync = [this](v1::LogicalDisk::Sync sync) {
        edit_volume([&](v1::Volume& v) { v.mutable_legs(0)->mutable_members(1)->set_sync(sync); });
    };
    ASSERT_DONE(start());
    tick();
    set_sync(v1::LogicalDisk::STALE);
    end_step(true, v1::ScrubFinding::MISMATCH);
    tick();
    EXPECT_TRUE(started_.empty());
    EXPECT_EQ(problem_codes(), "") << "the member has missed writes during the step";
    EXPECT_THAT(record().scrub().current().paused(), testing::HasSubstr("is not in sync"));
    EXPECT_REFUSED(repair({disk_of_member(0)}), Code::precondition, "degraded");
    set_sync(v1::LogicalDisk::IN_SYNC);
    tick();
    EXPECT_EQ(started_.size(), 1U);
}

TEST_F(ScrubRequests, ThirdScrubWaitsUnlessAnotherHangs) {
    ASSERT_DONE(create_volume("v2"));
    ASSERT_DONE(create_volume("v3"));
    for (const char* name : {"v1", "v2", "v3"}) {
        ASSERT_DONE(start(name));
    }
    tick();
    tick();
    EXPECT_EQ(started_.size(), 2U);
    tick(60000);
    tick();
    EXPECT_EQ(started_.size(), 3U);
}

TEST_F(ScrubRequests, ScheduleStartsAPassInEachInterval) {
    auto request = request_for("v1");
    request.set_interval_s(3599);
    EXPECT_REFUSED(run(scrub_volume, request), Code::invalid, "at least one hour");
    request.set_interval_s(7200);
    ASSERT_DONE(run(scrub_volume, request));
    for (int round = 0; round < 2; ++round) {
        tick(3600 * 1000);
        start_due_scrubs();
        EXPECT_FALSE(record().scrub().has_current());
        tick(4000 * 1000);
        start_due_scrubs();
        tick();
        end_step(true);
        tick();
        EXPECT_EQ(record().scrub().completed_unix_ms(), unix_ms_);
    }
}

TEST_F(ScrubRequests, ScheduleSurvivesClockThatIsSetBack) {
    auto request = request_for("v1");
    request.set_interval_s(7200);
    ASSERT_DONE(run(scrub_volume, request));
    unix_ms_ -= std::int64_t{30} * 24 * 3600 * 1000;
    start_due_scrubs();
    EXPECT_TRUE(record().scrub().has_current());
}

TEST_F(ScrubRequests, RepairRebuildsAllOfTheNamedMemberOnly) {
    complete_scrub("v1", v1::ScrubFinding::MISMATCH);
    ASSERT_DONE(repair({disk_of_member(1)}));
    const v1::Leg leg = record().legs(0);
    EXPECT_EQ(leg.members(0).sync(), v1::LogicalDisk::IN_SYNC);
    EXPECT_NE(leg.members(1).sync(), v1::LogicalDisk::IN_SYNC);
    EXPECT_FALSE(leg.members(1).bitmap_covers());
    EXPECT_TRUE(record().scrub().has_current());
    EXPECT_EQ(problem_codes(), "VOLUME_MISMATCH") << "not verified yet";
}

TEST_F(ScrubRequests, RepairThatWouldSpreadDamageIsRefused) {
    const std::string bad = disk_of_member(0);
    const std::string good = disk_of_member(1);
    complete_scrub("v1", v1::ScrubFinding::UNREADABLE);
    EXPECT_REFUSED(repair({good}), Code::precondition, "would read from disk " + bad);
    EXPECT_REFUSED(repair({bad, good}), Code::precondition, "do not hold all data");
    EXPECT_REFUSED(repair({bad, "typo"}), Code::invalid, "no member on disk 'typo'");
    EXPECT_REFUSED(repair({}), Code::invalid, "has no parity");
    ASSERT_DONE(create_volume("plain"));
    EXPECT_REFUSED(repair({bad}, "plain"), Code::precondition, "no redundancy");
}

TEST_F(ScrubRequests, OnlyTheBadDiskCanBeReplaced) {
    complete_scrub("v1", v1::ScrubFinding::CORRUPT);
    v1::ReplaceDiskRequest request;
    request.set_name(disk_of_member(1));
    request.set_with("sim3");
    EXPECT_REFUSED(run(replace_disk, request), Code::precondition, "is needed, because");
    request.set_name(disk_of_member(0));
    ASSERT_DONE(run(replace_disk, request));
    EXPECT_TRUE(record().scrub().has_current()) << "the findings name a replaced disk";
}

TEST_F(ScrubRequests, NeitherOfTwoDifferentCopiesCanBeReplaced) {
    complete_scrub("v1", v1::ScrubFinding::MISMATCH);
    edit_volume([this](v1::Volume& volume) {
        v1::ScrubFinding& finding = *volume.mutable_scrub()->mutable_findings(0);
        finding.clear_disks();
        finding.add_disks(disk_of_member(0));
        finding.add_disks(disk_of_member(1));
    });
    for (const int member : {0, 1}) {
        v1::ReplaceDiskRequest request;
        request.set_name(disk_of_member(member));
        request.set_with("sim3");
        EXPECT_REFUSED(run(replace_disk, request), Code::precondition, "may be needed");
    }
}

TEST_F(ScrubRequests, ParityIsRecomputedOnlyIfNoDataMemberIsKnownToBeBad) {
    ASSERT_DONE(create_volume("v6", 1ULL << 30, 1, v1::REDUNDANCY_RAID6));
    EXPECT_REFUSED(repair({}, "v6"), Code::precondition, "no known mismatch");
    complete_scrub("v6", v1::ScrubFinding::CORRUPT);
    EXPECT_REFUSED(repair({}, "v6"), Code::precondition, "use --disk");
    complete_scrub("v6", v1::ScrubFinding::MISMATCH);
    ASSERT_DONE(repair({}, "v6"));
    EXPECT_THAT(record("v6").scrub().current().recompute_parity(), testing::ElementsAre(0U));
}

}  // namespace
}  // namespace dnvme::daemon
