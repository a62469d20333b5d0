// SPDX-License-Identifier: Apache-2.0
//
// A suspended slice simulates a disk that hangs without an error. Runs in a guest: see vm_test.cpp.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <future>
#include <string>

#include <fcntl.h>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <linux/dm-dnvme.h>
#include <unistd.h>

#include "base/fd.h"
#include "eventually.h"
#include "executor/vm_dm.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/thin/thin.h"
#include "sys/blockdev/zero.h"
#include "sys/executor/executor.h"
#include "sys/os/modules.h"
#include "sys/os/thread_pool.h"

namespace dnvme::sys {
namespace {

constexpr auto kHungAfter = 2 * SlowSteps::kTimeout;
/// A caller with the timeout kHungAfter has given up after this time.
constexpr auto kLonger = kHungAfter + 3 * SlowSteps::kTimeout;

bool is_left(const Status& step) {
    return !step && step.error().code() == Code::unavailable;
}

/// Writes without a flush. A draining gate would fail the flush, unless it was released first.
bool write_one_bio(const std::string& path) {
    alignas(4096) static constexpr std::array<char, 4096> kZeroes{};
    const Fd device(::open(path.c_str(), O_WRONLY | O_DIRECT | O_CLOEXEC));
    return ::write(device.get(), kZeroes.data(), kZeroes.size()) == std::ssize(kZeroes);
}

class HangOnKernel : public DmOnKernel {
  protected:
    void SetUp() override {
        ASSERT_NO_FATAL_FAILURE(DmOnKernel::SetUp());
        ASSERT_TRUE(load_module("dm_dnvme"));
        const std::string on_slice = fmt::format("1 8 1 {} 0 0", dm.info(uuid).value().number);
        gate = device("dnvme", on_slice, plan::kGateKind);
        ASSERT_TRUE(dm.create(gate));
    }
    void TearDown() override {
        EXPECT_TRUE(dm.remove(gate.uuid));
        DmOnKernel::TearDown();
    }
    void hang() { EXPECT_TRUE(DmTask::by_uuid(DM_DEVICE_SUSPEND, uuid).run()); }
    void wait_for_io() {
        EXPECT_TRUE(eventually([&] { return dm.gate_status(gate.uuid).value().in_flight > 0; }));
    }
    void hang_with_a_write() {
        hang();
        write_ = run_in_pool([path = dm_path(gate.name)] { return write_one_bio(path); });
        wait_for_io();
    }
    /// Creates a leg that is not open and whose probe hangs. Returns its uuid.
    std::string hang_below_a_leg() {
        hang();
        const DmInfo leg = make(plan::kLegKind, "dnvme",
                                fmt::format("1 8 1 {0} 0 5 lease_ms 300 probe 1 {0}",
                                            dm.info(gate.uuid).value().number));
        wait_for_io();
        return leg.uuid;
    }
    void answer() {
        EXPECT_TRUE(dm.resume(uuid));
        EXPECT_TRUE(!write_.valid() || write_.get());
    }
    /// Negative control: expects that @p step, which has a very long timeout, blocks until the disk
    /// responds.
    void expect_waits_for_the_disk(const SlowSteps::Step& step) {
        std::future<Status> done = run_in_pool(step);
        EXPECT_EQ(done.wait_for(kLonger), std::future_status::timeout);
        answer();
        EXPECT_TRUE(done.get());
    }
    Status end_export(LinuxKernel& kernel) {
        return kernel.run_drained(gate.uuid, [&] {
            ++ended;
            return Status();
        });
    }

    plan::DmDevice gate;
    int ended = 0;

  private:
    std::future<bool> write_;
};

TEST_F(HangOnKernel, ReloadTimesOutAndCompletesWhenDiskResponds) {
    DmClient client(kHungAfter);
    hang_with_a_write();
    EXPECT_TRUE(is_left(client.reload(gate)));
    EXPECT_TRUE(client.is_busy(gate.uuid));
    answer();
    EXPECT_TRUE(eventually([&] { return !client.is_busy(gate.uuid); }));
    EXPECT_FALSE(dm.info(gate.uuid).value().suspended);
}

TEST_F(HangOnKernel, ReloadBlocksWithoutTimeout) {
    hang_with_a_write();
    expect_waits_for_the_disk([&] { return DmClient(kTestTimeout).reload(gate); });
}

TEST_F(HangOnKernel, RemovalTimesOutAndCompletesWhenDiskResponds) {
    DmClient client(kHungAfter);
    const std::string leg = hang_below_a_leg();
    EXPECT_TRUE(is_left(client.remove(leg)));
    answer();
    EXPECT_TRUE(eventually([&] { return !client.is_busy(leg); }));
    EXPECT_FALSE(dm.info(leg));
}

TEST_F(HangOnKernel, RemovalBlocksWithoutTimeout) {
    const std::string leg = hang_below_a_leg();
    expect_waits_for_the_disk([&] { return DmClient(kTestTimeout).remove(leg); });
}

TEST_F(HangOnKernel, PoolCreationTimesOutAndCompletesWhenDiskResponds) {
    ASSERT_TRUE(load_module("dm_thin_pool"));
    ASSERT_TRUE(zero_device(dm_path(gate.name), 0, 4096));
    const DmInfo data = make(plan::kTdataKind, "linear", number + " 4096");
    const plan::DmDevice pool = device(
        "thin-pool", fmt::format("{} {} 128 0 0", dm.info(gate.uuid).value().number, data.number),
        plan::kPoolKind);
    DmClient client(kHungAfter);
    hang();
    EXPECT_TRUE(is_left(client.create(pool)));
    EXPECT_EQ(client.inactive_table(pool.uuid).value(), pool.table)
        << "the devices in the pending table must not be removed";
    answer();
    EXPECT_TRUE(eventually([&] { return !client.is_busy(pool.uuid); }));
    EXPECT_EQ(dm.table(pool.uuid).value().size(), 1U);
    EXPECT_TRUE(dm.remove(pool.uuid));

    hang();
    expect_waits_for_the_disk([&] { return DmClient(kTestTimeout).create(pool); });
    EXPECT_TRUE(dm.remove(pool.uuid));
    EXPECT_TRUE(dm.remove(data.uuid));
}

TEST_F(HangOnKernel, SuperblockEditTimesOutAndHoldsMemberExclusively) {
    ASSERT_TRUE(zero_device(dm_path(gate.name), 0, 4096));
    const plan::ResyncDirty step{.rmeta_uuid = gate.uuid};
    const auto reads_it = [&](LinuxKernel& kernel) {
        const Status done = kernel.run(step);
        return !done && done.error().message().ends_with("no dm-raid superblock");
    };
    LinuxKernel kernel(kHungAfter);
    hang();
    EXPECT_TRUE(is_left(kernel.run(step)));
    EXPECT_FALSE(Fd(::open(dm_path(gate.name).c_str(), O_RDONLY | O_EXCL | O_CLOEXEC)).valid());
    answer();
    EXPECT_TRUE(eventually([&] { return reads_it(kernel); }));

    LinuxKernel patient(kTestTimeout);
    hang();
    expect_waits_for_the_disk([&] {
        EXPECT_TRUE(reads_it(patient));
        return Status();
    });
}

TEST_F(HangOnKernel, JoiningMemberIsNotReloadedWhileItsWipeHangs) {
    const plan::DmDevice member =
        device("linear", dm.info(gate.uuid).value().number + " 0", plan::kRmetaKind);
    ASSERT_TRUE(dm.create(member));
    const plan::WipeDm wipe{.uuid = member.uuid, .length_bytes = 4096};
    LinuxKernel kernel;
    hang();
    EXPECT_TRUE(is_left(kernel.run(wipe)));
    EXPECT_TRUE(is_left(kernel.run(plan::ReloadDm{.device = member})));
    EXPECT_TRUE(dm.inactive_table(member.uuid).value().empty())
        << "the reload must not have started";
    answer();
    EXPECT_TRUE(eventually([&] { return kernel.run(wipe).has_value(); }));
    EXPECT_TRUE(dm.remove(member.uuid));
}

TEST_F(HangOnKernel, ExportRemovalRunsOnlyAfterDiskResponds) {
    LinuxKernel kernel(kHungAfter);
    hang_with_a_write();
    EXPECT_TRUE(is_left(end_export(kernel)));
    EXPECT_EQ(ended, 0);
    EXPECT_EQ(dm.gate_status(gate.uuid).value().state, DNVME_STATE_LIVE);
    answer();
    EXPECT_TRUE(end_export(kernel));
    EXPECT_EQ(ended, 1);
}

TEST_F(HangOnKernel, ExportRemovalBlocksWithoutTimeout) {
    LinuxKernel kernel(kTestTimeout);
    hang_with_a_write();
    expect_waits_for_the_disk([&] { return end_export(kernel); });
}

TEST_F(HangOnKernel, RetriedExportRemovalKeepsDrainStartTime) {
    LinuxKernel kernel(kHungAfter);
    hang_with_a_write();
    EXPECT_TRUE(is_left(end_export(kernel)));
    const auto given_up = DmClient::Clock::now();
    EXPECT_TRUE(is_left(end_export(kernel)));
    EXPECT_LT(kernel.draining_since(gate.uuid), given_up);
    answer();
}

/// The first removal was abandoned, and the export has served I/O since.
TEST_F(HangOnKernel, SecondHangOfExportRestartsDrainTimeout) {
    LinuxKernel kernel(kHungAfter);
    hang_with_a_write();
    EXPECT_TRUE(is_left(end_export(kernel)));
    answer();

    hang_with_a_write();
    const auto hung_again = DmClient::Clock::now();
    EXPECT_TRUE(is_left(end_export(kernel)));
    EXPECT_GT(kernel.draining_since(gate.uuid), hung_again);
    answer();
}

/// Two stacked dm devices that do not belong to dnvme. The lower one can be made to hang.
class ForeignHangOnKernel : public testing::Test {
  protected:
    void SetUp() override {
        ASSERT_EQ(
            std::system("dmsetup create lower --table '0 8192 linear /dev/vdb 8192' && "
                        "dmsetup create upper --table '0 4096 linear /dev/mapper/lower 4096'"),
            0);
        ASSERT_TRUE(LinuxDisks().write_label("/dev/mapper/upper", uuid, make_uuid()));
    }
    void TearDown() override {
        EXPECT_TRUE(eventually([] { return std::system("dmsetup remove --retry upper") == 0; }));
        EXPECT_EQ(std::system("dmsetup remove --retry lower"), 0);
    }
    static void hang() { EXPECT_EQ(std::system("udevadm settle; dmsetup suspend lower"), 0); }
    static void answer() { EXPECT_EQ(std::system("dmsetup resume lower"), 0); }
    [[nodiscard]] bool is_found(LinuxDisks& disks) const {
        const auto found = disks.labelled().value();
        return std::ranges::count(found, uuid, &BlockDevice::label_uuid) == 1;
    }
    [[nodiscard]] std::string fault_reason(LinuxDisks& disks) const {
        const auto found = disks.labelled().value();
        const auto disk = std::ranges::find(found, uuid, &BlockDevice::label_uuid);
        return disk == found.end() ? "it is not found" : disk->fault_reason;
    }
    /// Opens the disk as a slice would. This keeps its label in the page cache.
    static Fd keep_open() { return Fd(::open("/dev/mapper/upper", O_RDONLY | O_CLOEXEC)); }
    static void set_lower(const std::string& target) {
        const std::string load = fmt::format("dmsetup load lower --table '0 8192 {}'", target);
        EXPECT_EQ(std::system(load.c_str()), 0);
        answer();
    }

    std::string uuid = make_uuid();
};

TEST_F(ForeignHangOnKernel, DiskThatFailsIsNoticedThoughItsLabelIsCached) {
    LinuxDisks disks(kTestTimeout, kTestTimeout);
    const Fd in_use = keep_open();
    EXPECT_EQ(fault_reason(disks), "");
    set_lower("error");
    EXPECT_TRUE(
        eventually([&] { return fault_reason(disks).starts_with("it returns I/O errors"); }));
    set_lower("linear /dev/vdb 8192");
    EXPECT_TRUE(eventually([&] { return fault_reason(disks).empty(); }));
}

TEST_F(ForeignHangOnKernel, DiskThatHangsIsNoticedThoughItsLabelIsCached) {
    LinuxDisks disks(kTestTimeout, kHungAfter);
    const Fd in_use = keep_open();
    EXPECT_EQ(fault_reason(disks), "");
    hang();
    EXPECT_TRUE(eventually([&] { return fault_reason(disks) == "it does not answer"; }));
    EXPECT_EQ(std::ranges::count(disks.labelled().value(), true, &BlockDevice::is_unresponsive), 1);
    answer();
    EXPECT_TRUE(eventually([&] { return fault_reason(disks).empty(); }));
}

TEST_F(ForeignHangOnKernel, HungDiskKeepsItsLastKnownLabel) {
    LinuxDisks disks(kHungAfter);
    EXPECT_TRUE(eventually([&] { return is_found(disks); }));
    hang();
    EXPECT_TRUE(is_found(disks));
    const auto found = disks.labelled().value();
    const std::string path = std::ranges::find(found, uuid, &BlockDevice::label_uuid)->path;
    EXPECT_TRUE(disks.is_at(uuid, path));
    EXPECT_FALSE(disks.is_at(make_uuid(), path));
    LinuxDisks later(kHungAfter);
    EXPECT_FALSE(is_found(later));
    answer();
    EXPECT_TRUE(eventually([&] { return is_found(later); }));
}

TEST_F(ForeignHangOnKernel, LabelScanBlocksWithoutTimeout) {
    LinuxDisks disks(kTestTimeout);
    hang();
    auto found = run_in_pool([&] { return is_found(disks); });
    EXPECT_EQ(found.wait_for(kLonger), std::future_status::timeout);
    answer();
    EXPECT_TRUE(found.get());
}

// The device has no holder, like a member that is exported to another node while its volume is
// down.
TEST_F(DmOnKernel, InspectRejectsDnvmeDeviceAsDisk) {
    const auto seen = LinuxDisks().inspect(dm_path(slice(0).name));
    ASSERT_FALSE(seen);
    EXPECT_EQ(seen.error().code(), Code::invalid);
}

// An array would mistake the other device for its member.
TEST_F(DmOnKernel, TableIsNotLoadedIfReferencedDeviceNumberWasReused) {
    const DmInfo named = make(plan::kRdataKind, "error", "");
    DmInfo other;
    const Status loaded = dm.reload_stopped(device("linear", named.number + " 0"), [&] {
        EXPECT_TRUE(dm.remove(named.uuid));
        other = make(plan::kRmetaKind, "error", "");
        return Status();
    });
    EXPECT_EQ(other.number, named.number);
    EXPECT_FALSE(loaded);
    expect_live(0);
    EXPECT_TRUE(dm.reload(slice(0)));
    EXPECT_TRUE(dm.remove(other.uuid));
}

}  // namespace
}  // namespace dnvme::sys
