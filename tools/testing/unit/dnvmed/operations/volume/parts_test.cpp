// SPDX-License-Identifier: Apache-2.0
// The small parts of the daemon, each on its own.
#include <array>
#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "agent/failure_scopes.h"
#include "model/names.h"
#include "operations/disk/checks.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"
#include "runtime/backoff.h"
#include "runtime/event_sources.h"
#include "runtime/operation_events.h"
#include "runtime/state_thread.h"

namespace dnvme::daemon {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

TEST(BackoffTest, DoublesUpToAMinute) {
    Backoff backoff(1);
    for (const int longest : {1000, 2000, 4000, 8000, 16000, 32000, 60000, 60000}) {
        const auto delay = backoff.next().count();
        EXPECT_LE(delay, longest);
        EXPECT_GE(delay, longest * 3 / 4);
    }
    backoff.reset();
    EXPECT_LE(backoff.next(), Backoff::kFirst);
}

TEST(BackoffTest, NewFailureResetsDelay) {
    Backoff backoff(1);
    for (int attempt = 0; attempt < 8; ++attempt) {
        (void)backoff.next({"old"});
    }
    EXPECT_GT(backoff.next({"old"}), Backoff::kMost / 2);
    EXPECT_LE(backoff.next({"new", "old"}), Backoff::kFirst);
    EXPECT_GT(backoff.next({"new"}), Backoff::kFirst);
}

TEST(BackoffTest, DiffersBetweenNodes) {
    Backoff one(1);
    Backoff other(2);
    bool differs = false;
    for (int i = 0; i < 8; ++i) {
        differs = one.next() != other.next() || differs;
    }
    EXPECT_TRUE(differs);
}

TEST(StateThreadTest, RunsTasksInTheirOrder) {
    auto thread = std::move(StateThread::make().value());
    std::vector<int> ran;
    for (const int i : {1, 2, 3}) {
        thread->post([&ran, i] { ran.push_back(i); });
    }
    thread->post([&] { thread->stop(); });
    ASSERT_TRUE(thread->run());
    EXPECT_THAT(ran, ElementsAre(1, 2, 3));
}

TEST(StateThreadTest, AnswersOtherThreads) {
    auto thread = std::move(StateThread::make().value());
    const auto loop_thread = std::this_thread::get_id();
    std::thread client([&] {
        const auto where = thread->ask<std::thread::id>(
            []() -> Result<std::thread::id> { return std::this_thread::get_id(); });
        EXPECT_EQ(where.value(), loop_thread);
        thread->post([&] { thread->stop(); });
    });
    ASSERT_TRUE(thread->run());
    client.join();
}

TEST(StateThreadTest, AskFailsAfterStop) {
    auto thread = std::move(StateThread::make().value());
    thread->post([&] { thread->stop(); });
    ASSERT_TRUE(thread->run());
    const auto answer = thread->ask<int>([]() -> Result<int> { return 1; });
    ASSERT_FALSE(answer);
    EXPECT_EQ(answer.error().code(), Code::unavailable);
}

TEST(StateThreadTest, PendingTasksAreDroppedOnStop) {
    auto thread = std::move(StateThread::make().value());
    auto queue = std::make_shared<EventQueue>();
    bool ran = false;
    thread->post([&] { thread->stop(); });
    thread->post([&ran, sink = std::make_shared<QueueSink>(queue)] { ran = true; });
    ASSERT_TRUE(thread->run());
    EXPECT_FALSE(ran);
    EXPECT_FALSE(queue->take());
    EXPECT_EQ(queue->result().error().code(), Code::unavailable);
}

TEST(AlarmTest, CallbackCanRearmAlarm) {
    auto thread = std::move(StateThread::make().value());
    Alarm alarm(*thread);
    int rang = 0;
    alarm.set(std::chrono::milliseconds(1), [&] {
        ++rang;
        alarm.set(std::chrono::milliseconds(1), [&] {
            ++rang;
            thread->stop();
        });
    });
    ASSERT_TRUE(thread->run());
    EXPECT_EQ(rang, 2);
}

TEST(AlarmTest, SettingAgainCancelsEarlierAlarm) {
    auto thread = std::move(StateThread::make().value());
    Alarm alarm(*thread);
    bool old_rang = false;
    alarm.set(std::chrono::milliseconds(1), [&] { old_rang = true; });
    alarm.set(std::chrono::milliseconds(20), [&] { thread->stop(); });
    ASSERT_TRUE(thread->run());
    EXPECT_FALSE(old_rang);
}

TEST(FdWatchTest, CallsBackWhileFdIsReadable) {
    auto thread = std::move(StateThread::make().value());
    std::array<int, 2> ends{};
    ASSERT_EQ(pipe(ends.data()), 0);
    FdWatch watch(*thread);
    int woken = 0;
    ASSERT_TRUE(watch.set(ends[0], [&] {
        char letter = 0;
        EXPECT_EQ(read(ends[0], &letter, 1), 1);
        if (++woken == 2) {
            thread->stop();
        }
    }));
    ASSERT_EQ(write(ends[1], "ab", 2), 2);
    ASSERT_TRUE(thread->run());
    EXPECT_EQ(woken, 2);
    watch.clear();
    close(ends[0]);
    close(ends[1]);
}

TEST(EventQueueTest, ReturnsEventsThenFirstResult) {
    EventQueue queue;
    v1::Event event;
    event.mutable_step()->set_done(1);
    queue.push(event);
    queue.finish({});
    queue.finish(fail(Code::internal, "too late"));
    EXPECT_EQ(queue.take()->at(0).step().done(), 1U);
    EXPECT_FALSE(queue.take());
    EXPECT_TRUE(queue.result());
}

TEST(EventQueueTest, BatchesQueuedEvents) {
    EventQueue queue;
    queue.push({});
    EXPECT_EQ(queue.take()->size(), 1U);
    queue.push({});
    queue.push({});
    EXPECT_EQ(queue.take()->size(), 2U);
}

TEST(EventQueueTest, MergesConsecutiveSteps) {
    EventQueue queue;
    v1::Event event;
    for (const std::uint32_t done : {1U, 2U, 3U, 1U}) {
        event.mutable_step()->set_done(done);
        event.mutable_step()->clear_actions();
        event.mutable_step()->add_actions("step " + std::to_string(done));
        queue.push(event);
    }
    const Burst burst = queue.take().value();
    ASSERT_EQ(burst.size(), 2U) << "the next plan restarts the count";
    EXPECT_EQ(burst[0].step().done(), 3U);
    EXPECT_EQ(burst[0].step().actions_size(), 3);
    EXPECT_EQ(burst[1].step().actions(0), "step 1");
}

TEST(DiskName, ComesFromThePath) {
    EXPECT_EQ(name_from_path("/dev/nvme0n1"), "nvme0n1");
    EXPECT_EQ(name_from_path("/dev/disk/by-id/nvme-ACME_SSD:1"), "nvme-acme_ssd-1");
    EXPECT_EQ(name_from_path("sda"), "sda");
    EXPECT_EQ(name_from_path("/dev/--x"), "x");
    EXPECT_EQ(name_from_path("/dev/" + std::string(80, 'a')), std::string(63, 'a'));
    EXPECT_EQ(name_from_path("/dev/"), "");
}

class DeviceCheck : public testing::TestWithParam<std::string> {};

TEST_P(DeviceCheck, DiskOfAnotherManagerIsRefusedEvenWithForce) {
    sys::BlockDevice device;
    device.path = "/dev/sda";
    device.size_bytes = 1ULL << 40;
    device.signature = GetParam();
    const auto checked = check_device({}, device, true);
    ASSERT_FALSE(checked);
    EXPECT_THAT(checked.error().message(), HasSubstr("/dev/sda belongs to "));
    EXPECT_THAT(checked.error().message(), HasSubstr(GetParam()));
}

INSTANTIATE_TEST_SUITE_P(Managers, DeviceCheck,
                         testing::Values("LVM2_member", "linux_raid_member", "zfs_member",
                                         "ceph_bluestore", "drbd", "bcache"),
                         [](const auto& signature) { return signature.param; });

TEST(DeviceSize, MinimumIsSixteenMebibytes) {
    sys::BlockDevice device;
    device.path = "/dev/sda";
    device.size_bytes = (16 << 20) - 512;
    const auto checked = check_device({}, device, true);
    ASSERT_FALSE(checked);
    EXPECT_THAT(checked.error().message(), HasSubstr("at least 16 MiB"));
    device.size_bytes = 16 << 20;
    EXPECT_TRUE(check_device({}, device, false));
}

constexpr const char* kVolume = "00000000-0000-4000-8000-000000000001";
constexpr const char* kLeg = "00000000-0000-4000-8000-000000000002";
constexpr const char* kMember = "00000000-0000-4000-8000-000000000003";
constexpr const char* kStandby = "00000000-0000-4000-8000-000000000005";
constexpr const char* kGone = "00000000-0000-4000-8000-000000000004";

class OwnersTest : public testing::Test {
  protected:
    OwnersTest() {
        v1::Volume volume;
        volume.set_uuid(kVolume);
        volume.set_name("v1");
        volume.add_legs()->set_uuid(kLeg);
        volume.mutable_legs(0)->add_members()->set_uuid(kMember);
        cluster_.volumes["v1"] = volume;
        desired_.ports[7].subsystems = {model::subsystem_nqn(kVolume)};
    }

    [[nodiscard]] std::string of(const plan::Action& action) const {
        return FailureScopes(cluster_, desired_, {}).of(action);
    }

    static plan::CreateDm create(const plan::DeviceKind& kind, const std::string& uuid) {
        plan::CreateDm action;
        action.device.uuid = kind.dm_uuid(uuid);
        return action;
    }

    model::Cluster cluster_;
    plan::KernelState desired_;
};

TEST_F(OwnersTest, EveryPartBelongsToItsVolume) {
    EXPECT_EQ(of(create(plan::kGateKind, kMember)), kVolume);
    EXPECT_EQ(of(create(plan::kPoolKind, kLeg)), kVolume);
    EXPECT_EQ(of(create(plan::kFrontendKind, kVolume)), kVolume);
    EXPECT_EQ(of(plan::CreateThin{.pool_uuid = plan::kPoolKind.dm_uuid(kLeg)}), kVolume);
    EXPECT_EQ(of(plan::LinkSubsystem{.port = 7, .nqn = model::subsystem_nqn(kVolume)}), kVolume);
    plan::CreatePort port;
    port.port.id = 7;
    EXPECT_EQ(of(port), kVolume);
    EXPECT_EQ(of(plan::ResyncDirty{.rmeta_uuid = plan::kRmetaKind.dm_uuid(kMember)}), kVolume);
    EXPECT_EQ(of(plan::MarkFormatted{.volume_uuid = kVolume, .volume = "v1"}), kVolume);
    plan::RecordMember record;
    record.volume_uuid = kVolume;
    EXPECT_EQ(of(record), kVolume);
    const std::string gate = plan::kRdataKind.dm_uuid(kMember);
    EXPECT_EQ(of(plan::FailMember{.uuid = gate}), kVolume);
    EXPECT_EQ(of(plan::ReleaseMember{.uuid = gate}), kVolume);
    EXPECT_EQ(of(plan::HoldErrors{.uuid = plan::kRaidKind.dm_uuid(kLeg), .gates = {}}), kVolume);
    EXPECT_EQ(of(plan::ForgetVolume{.uuid = kVolume, .name = "v1"}), kVolume);
}

TEST_F(OwnersTest, LeftoversBelongToThemselves) {
    EXPECT_EQ(of(create(plan::kFrontendKind, kGone)), kGone);
    EXPECT_EQ(of(plan::RemoveSubsystem{.nqn = "nqn.x"}), "nqn.x");
    EXPECT_EQ(of(plan::RemovePort{.id = 9}), "port 9");
    EXPECT_EQ(of(plan::RemoveNvmetHost{.nqn = "nqn.host"}), "nqn.host");
}

TEST_F(OwnersTest, GatesOfUnrecordedFrontendShareScopeWithItsUnlink) {
    const std::string nqn = model::subsystem_nqn(kVolume);
    const std::string frontend = plan::kFrontendKind.dm_uuid(kStandby);
    const std::string gate = plan::kRdataKind.dm_uuid(kGone);
    desired_.subsystems[nqn].namespaces[1].device_uuid = frontend;
    desired_.dm[frontend].table.emplace_back().params = plan::dm_reference(gate);
    EXPECT_EQ(of(plan::FailMember{.uuid = gate}), of(plan::UnlinkSubsystem{.port = 7, .nqn = nqn}));
}

TEST_F(OwnersTest, EachModuleIsItsOwnOwner) {
    EXPECT_EQ(of(plan::LoadModule{.module = "nvmet"}), "nvmet");
    EXPECT_EQ(of(plan::LoadModule{.module = "nvmet_mpath_ext"}), "nvmet_mpath_ext");
}

TEST_F(OwnersTest, StandbysBelongToTheirVolume) {
    cluster_.volumes["v1"].add_standbys()->set_uuid(kStandby);
    EXPECT_EQ(of(create(plan::kFrontendKind, kStandby)), kVolume);
    EXPECT_EQ(of(plan::Fence{.uuid = plan::kFrontendKind.dm_uuid(kStandby)}), kVolume);
    EXPECT_EQ(of(plan::RemoveSubsystem{.nqn = model::subsystem_nqn(kStandby)}), kVolume);
    EXPECT_EQ(of(plan::SetAccess{.port = 7, .inaccessible = true}), kVolume);
}

/// Its hosts must be disconnected before it fails held I/O, so both steps need the same scope.
TEST_F(OwnersTest, RemovedStandbyBelongsToVolumeThatExportsIt) {
    const std::string frontend = plan::kFrontendKind.dm_uuid(kStandby);
    plan::KernelState actual;
    actual.subsystems[model::subsystem_nqn(kVolume)].namespaces[1].device_uuid = frontend;
    EXPECT_EQ(FailureScopes(cluster_, desired_, actual).of(plan::FailAll{.uuid = frontend}),
              kVolume);
}

}  // namespace
}  // namespace dnvme::daemon
