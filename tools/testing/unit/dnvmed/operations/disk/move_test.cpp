// SPDX-License-Identifier: Apache-2.0
// A member moves to another disk while it is in use.
#include <gmock/gmock.h>

#include "fixtures/machine.h"
#include "model/moves.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"
#include "status/jobs.h"
#include "status/view.h"

namespace dnvme::daemon {
namespace {

using std::chrono::seconds;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using v1::LogicalDisk;

/// Volume v1 is on sim0, and attached.
class MoveTest : public Machine {
  protected:
    void SetUp() override {
        set_up_node();
        v1::CreateVolumeRequest request;
        request.set_redundancy(v1::REDUNDANCY_NONE);
        request.set_name("v1");
        request.set_size_bytes(8ULL << 30);
        request.set_thin(true);
        request.add_pins()->set_disk("sim0");
        ASSERT_DONE(run(daemon::create_volume, request));
        ASSERT_DONE(attach("v1", "h1"));
        old_ = leg().members(0).uuid();
        devices_ = sim_.state().dm.size();
        began_ = sim_.history().size();
    }
    Status replace(const std::string& name, const std::string& with) {
        v1::ReplaceDiskRequest request;
        request.set_name(name);
        request.set_with(with);
        return run(daemon::replace_disk, request);
    }
    v1::Leg leg() { return cluster().volumes.at("v1").legs(0); }
    LogicalDisk successor() { return leg().members(0).successor(); }
    std::string part(const plan::DeviceKind& kind) { return kind.dm_uuid(leg().uuid()); }
    static std::string gate_of(const std::string& member) {
        return plan::kRdataKind.dm_uuid(member);
    }
    std::set<std::string> below(const plan::DeviceKind& kind) {
        const auto devices = sim_.state().dm;
        const auto device = devices.find(part(kind));
        return device == devices.end() ? std::set<std::string>()
                                       : plan::dm_devices_below(device->second);
    }
    std::string table_of(const std::string& uuid) {
        return sim_.state().dm.at(uuid).table[0].params;
    }
    v1::VolumeView shown() {
        const Observation seen = observe();
        return view_volume(seen, seen.cluster.volumes.at("v1"));
    }
    static std::string copy_to(const LogicalDisk& successor) {
        return plan::kCopyKind.dm_uuid(successor.uuid());
    }
    bool copies() {
        const auto devices = sim_.state().dm;
        const auto copy = devices.find(copy_to(successor()));
        return copy != devices.end() && copy->second.copy.state != DNVME_COPY_IDLE;
    }
    /// Reconciles once, and expects that no write can bypass a started copy, even after a failure.
    void go_on() {
        now_ += seconds(2);
        agent_->reconcile();
        if (copies() && successor().sync() == LogicalDisk::REBUILDING) {
            const std::string gate = gate_of(model::gate_uuid(leg().members(0)));
            EXPECT_THAT(plan::dm_devices_below(sim_.state().dm.at(gate)),
                        ElementsAre(copy_to(successor())));
            EXPECT_THAT(below(plan::kTmetaKind), ElementsAre(gate));
            EXPECT_THAT(below(plan::kTdataKind), ElementsAre(gate));
        }
    }
    void go_until_it_copies() {
        for (int run = 0; run < 4 && !copies(); ++run) {
            go_on();
        }
        ASSERT_TRUE(copies());
    }
    void begin_copy() {
        ASSERT_DONE(replace("sim0", "sim1"));
        go_until_it_copies();
    }
    void finish() {
        for (int run = 0; run < 10; ++run) {
            go_on();
            sim_.finish_rebuilds();
        }
    }
    /// Expects the same devices as for a volume created on @p disk, and no disruption for hosts.
    void expect_plain_on(const std::string& disk) {
        ASSERT_EQ(leg().members_size(), 1);
        ASSERT_FALSE(leg().members(0).has_successor());
        const LogicalDisk member = leg().members(0);
        EXPECT_EQ(member.disk_uuid(), cluster().disks.at(disk).uuid());
        EXPECT_EQ(member.sync(), LogicalDisk::IN_SYNC);
        EXPECT_THAT(below(plan::kTdataKind), ElementsAre(plan::kGateKind.dm_uuid(member.uuid())));
        EXPECT_EQ(sim_.state().dm.size(), devices_);
        expect_undisturbed();
    }
    void expect_undisturbed() {
        EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
        EXPECT_EQ(agent_->reconcile().done, 0U);
        const std::vector steps(sim_.history().begin() + static_cast<std::ptrdiff_t>(began_),
                                sim_.history().end());
        EXPECT_THAT(steps, Not(Contains(HasSubstr("unlink"))));
    }

    std::string old_;
    std::size_t devices_ = 0;
    std::size_t began_ = 0;
};

TEST_F(MoveTest, MemberStaysUntilCopyIsComplete) {
    begin_copy();
    for (int run = 0; run < 3; ++run) {
        go_on();
    }
    EXPECT_EQ(leg().members(0).uuid(), old_);
    EXPECT_EQ(successor().sync(), LogicalDisk::REBUILDING);
    EXPECT_EQ(shown().health(), v1::HEALTH_OK) << "a move does not reduce the redundancy";
    EXPECT_THAT(list_jobs(observe()).jobs(0).what(), HasSubstr("on disk sim1"));
    EXPECT_FALSE(delete_disk("sim0"));
    finish();
    expect_plain_on("sim1");
    EXPECT_THAT(list_jobs(observe()).jobs(), IsEmpty());
    ASSERT_DONE(delete_disk("sim0"));
    reboot();
    expect_plain_on("sim1");
}

TEST_F(MoveTest, ErrorsOfTheCopyAreHeldAndBothSidesWriteThrough) {
    begin_copy();
    EXPECT_THAT(table_of(gate_of(old_)), HasSubstr("hold_on_error"));
    for (const std::string& member : {old_, successor().uuid()}) {
        EXPECT_THAT(table_of(plan::kGateKind.dm_uuid(member)), HasSubstr("write_through"));
    }
}

TEST_F(MoveTest, MoveCompletesAfterAnyFailedStep) {
    std::string from = "sim0";
    std::string to = "sim1";
    for (int step = 1; step <= 20; ++step) {
        SCOPED_TRACE(step);
        ASSERT_DONE(replace(from, to));
        sim_.fail_action(step, EIO);
        finish();
        sim_.fail_action(0, 0);
        expect_plain_on(to);
        std::swap(from, to);
    }
}

TEST_F(MoveTest, CopyRestartsAfterReboot) {
    begin_copy();
    reboot();
    EXPECT_FALSE(copies());
    EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
    finish();
    expect_plain_on("sim1");
}

TEST_F(MoveTest, LostSuccessorStopsCopyButNotVolume) {
    begin_copy();
    sim_.unplug("/dev/sim1");
    sim_.err_member(successor().uuid());
    go_on();
    EXPECT_EQ(successor().sync(), LogicalDisk::STALE);
    EXPECT_THAT(below(plan::kTdataKind), ElementsAre(gate_of(old_)));
    EXPECT_EQ(shown().health(), v1::HEALTH_DEGRADED);
    EXPECT_THAT(shown().problem(), HasSubstr("to disk sim1 on node n1 has stopped"));
    ASSERT_DONE(replace("sim1", "sim2"));
    finish();
    expect_plain_on("sim2");
}

TEST_F(MoveTest, ErrorsOfTheMemberEndTheCopy) {
    begin_copy();
    for (int error = 0; error < 2; ++error) {
        sim_.err_member(old_);
        go_on();
    }
    EXPECT_EQ(successor().fault_reason(), LogicalDisk::ERRORS);
    EXPECT_FALSE(sim_.state().dm.contains(copy_to(successor())));
    EXPECT_THAT(table_of(gate_of(old_)), HasSubstr("pass_medium_errors"));
    for (int run = 0; run < 4; ++run) {
        go_on();
    }
    EXPECT_THAT(below(plan::kTdataKind), ElementsAre(gate_of(old_)));
    EXPECT_THAT(shown().problem(), HasSubstr("one of the two disks returned I/O errors"));
}

TEST_F(MoveTest, MoveCompletesIfSourceIsLostAfterCopy) {
    begin_copy();
    sim_.finish_rebuilds();
    sim_.unplug("/dev/sim0");
    sim_.err_member(old_);
    finish();
    expect_plain_on("sim1");
}

TEST_F(MoveTest, MoveWaitsIfSourceIsLostDuringCopy) {
    begin_copy();
    sim_.unplug("/dev/sim0");
    sim_.err_member(old_);
    for (int run = 0; run < 10; ++run) {
        go_on();
    }
    EXPECT_EQ(leg().members(0).uuid(), old_);
    EXPECT_THAT(shown().problem(), HasSubstr("waits for disk sim0"));
    sim_.plug("/dev/sim0");
    finish();
    expect_plain_on("sim1");
}

TEST_F(MoveTest, FullPoolGrowsDuringMove) {
    begin_copy();
    const std::uint64_t before = leg().pool_data_bytes();
    sim_.fill_pool(part(plan::kPoolKind));
    go_on();
    EXPECT_GT(sim_.state().dm.at(part(plan::kPoolKind)).sectors() * 512, before);
    finish();
    expect_plain_on("sim1");
}

TEST_F(MoveTest, ReverseReplaceCancelsMove) {
    begin_copy();
    ASSERT_DONE(replace("sim1", "sim0"));
    EXPECT_THAT(last_.events.front().plan().notes(), ElementsAre(HasSubstr("stays on disk sim0")));
    expect_plain_on("sim0");
    EXPECT_EQ(leg().members(0).uuid(), old_);
}

TEST_F(MoveTest, VolumeCanBeDeletedDuringMove) {
    begin_copy();
    ASSERT_DONE(detach("v1", "h1"));
    ASSERT_DONE(delete_volume("v1"));
    EXPECT_THAT(sim_.state().dm, IsEmpty());
}

TEST_F(MoveTest, RejectsMissingSourceAndSecondMove) {
    sim_.unplug("/dev/sim0");
    EXPECT_REFUSED(replace("sim0", "sim1"), Code::precondition,
                   "leg 0 has no complete copy of its data without disk 'sim0'");
    sim_.plug("/dev/sim0");
    begin_copy();
    EXPECT_REFUSED(replace("sim0", "sim2"), Code::conflict,
                   "leg 0 is being copied to another disk");
    EXPECT_REFUSED(replace("sim0", "sim1"), Code::conflict, "are being copied to 'sim1'");
}

}  // namespace
}  // namespace dnvme::daemon
