// SPDX-License-Identifier: Apache-2.0
//
// Cuts or removes an export while the kernel's NVMe host is connected. Runs in a guest: see
// vm_test.cpp.
#include <array>
#include <chrono>
#include <functional>
#include <future>
#include <string_view>
#include <thread>

#include <fcntl.h>
#include <gmock/gmock.h>
#include <linux/dm-dnvme.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/uuid.h"
#include "eventually.h"
#include "executor/vm_node.h"
#include "model/names.h"
#include "plan/layers/frontend/frontend.h"
#include "plan/layers/gate/gate.h"
#include "sys/blockdev/zero.h"
#include "sys/nvme_host/initiator.h"
#include "sys/nvmet/nvmet_configfs.h"
#include "sys/os/modules.h"
#include "sys/os/text_file.h"
#include "sys/os/thread_pool.h"

namespace dnvme::sys {
namespace {

using namespace std::chrono_literals;

constexpr const char* kNvmet = "/sys/kernel/config/nvmet";
constexpr const char* kNiceOfResets = "/sys/devices/virtual/workqueue/nvme-reset-wq/nice";
/// The guest has no other NVMe controllers.
constexpr const char* kController = "/sys/class/nvme/nvme0";
constexpr const char* kSubsystem = "/sys/class/nvme-subsystem/nvme-subsys0";
constexpr const char* kIoTimeoutFile = "/sys/class/nvme/nvme0/nvme0c0n1/queue/io_timeout";
constexpr const char* kDevice = "/dev/nvme0n1";

bool is_live() {
    return text_of(Path(kController) / "state") == "live";
}

bool is_gone() {
    return !ConfigFs::exists(kController);
}

Status delete_controller() {
    return ConfigFs().write(Path(kController) / "delete_controller", "1");
}

/// Returns when the controller reset has completed or failed.
void reset() {
    (void)ConfigFs().write(Path(kController) / "reset_controller", "1");
}

bool can_read() {
    const Fd device(::open(kDevice, O_RDONLY));
    char byte = 0;
    return ::read(device.get(), &byte, 1) == 1;
}

/// The kernel logs this line when all queues are connected, a few RCU grace periods before the
/// controller is live.
bool has_mapped_queues(const Fd& log) {
    std::array<char, 1024> record{};
    const ssize_t length = ::read(log.get(), record.data(), record.size());
    return length > 0 && std::string_view(record.data()).find(": mapped ") != std::string::npos;
}

/// A volume, and the host connected to it.
class HostOnKernel : public ::testing::Test {
  protected:
    void connect(v1::Redundancy redundancy) {
        volume_ = node_.add_volume(1, redundancy);
        node_.reconcile();
        port_ = node_.actual().ports.begin()->second;
        plan::Connection connection;
        connection.nqn = nqn_ = *port_.subsystems.begin();
        connection.address = port_.address;
        connection.service = port_.service;
        connection.host_nqn = node_.cluster().hosts.at("h0").nqn();
        ASSERT_TRUE(load_module("nvme-tcp"));
        // The previous test's controller is no longer visible, but keeps its number until its
        // subsystem is gone.
        ASSERT_TRUE(eventually([] { return !ConfigFs::exists(kSubsystem); }));
        const Status connected = connect_by_fabrics(connection, {});
        ASSERT_TRUE(connected) << connected.error().message();
        ASSERT_TRUE(eventually(can_read));
        ASSERT_TRUE(eventually([] { return ConfigFs::exists(kIoTimeoutFile); }));
    }
    void TearDown() override {
        EXPECT_TRUE(is_gone() || delete_controller());
        EXPECT_TRUE(eventually(is_gone));
        if (write_.valid())
            write_.wait();
        node_.restart();
        node_.tear_down();
    }

    VmNode node_;
    ConfigFs fs_;
    v1::Volume volume_;
    plan::NvmetPort port_;
    std::string nqn_;
    std::future<Status> write_;  ///< a host write; may block until its controller is deleted
};

class RefusalOnKernel : public HostOnKernel {
  protected:
    void SetUp() override { ASSERT_NO_FATAL_FAILURE(connect(v1::REDUNDANCY_NONE)); }
    static std::string words_of(const Status& done) { return done ? "" : done.error().message(); }
};

TEST_F(RefusalOnKernel, RefusedConnectionQuotesKernelLog) {
    plan::Connection stranger;
    stranger.nqn = nqn_;
    stranger.address = port_.address;
    stranger.service = port_.service;
    stranger.host_nqn = model::node_nqn(make_uuid());
    EXPECT_THAT(words_of(connect_by_fabrics(stranger, {})),
                ::testing::ContainsRegex("kernel log: Connect for subsystem .* not allowed"));
}

TEST_F(RefusalOnKernel, FailedPortBindQuotesKernelLog) {
    NvmetConfigfs nvmet(fs_, kNvmet);
    plan::NvmetPort elsewhere = port_;
    elsewhere.id++;
    elsewhere.address = "192.0.2.99";
    ASSERT_TRUE(nvmet.create_port(elsewhere));
    EXPECT_THAT(words_of(nvmet.link(elsewhere.id, nqn_)),
                ::testing::HasSubstr("kernel log: failed to bind port socket"));
    EXPECT_TRUE(nvmet.remove_port(elsewhere.id));
}

class CutOnKernel : public HostOnKernel {
  protected:
    void SetUp() override {
        ASSERT_NO_FATAL_FAILURE(connect(v1::REDUNDANCY_NONE));
        ASSERT_TRUE(fs_.write(kNiceOfResets, "19"));
    }
    /// Restores the priority of resets first. The deletion of a controller waits for a reset, and
    /// the kernel requeues I/O in a high-priority loop meanwhile.
    void TearDown() override {
        EXPECT_TRUE(fs_.write(kNiceOfResets, "0"));
        HostOnKernel::TearDown();
    }

    /// Requests the cut just before the controller is live again. The host then runs @p next. A
    /// busy thread slows the reset down, so that the target finishes first.
    void cut_during_reset(std::chrono::milliseconds settling, const std::function<void()>& next) {
        const Fd log(::open("/dev/kmsg", O_RDONLY));
        ::lseek(log.get(), 0, SEEK_END);
        const std::jthread busy([](const std::stop_token& stop) {
            while (!stop.stop_requested()) {
            }
        });
        const std::jthread host([&] {
            reset();
            next();
        });
        while (!has_mapped_queues(log)) {
        }
        EXPECT_TRUE(NvmetConfigfs(fs_, kNvmet, {}, settling).unlink(port_.id, nqn_));
    }
    void export_again() {
        EXPECT_TRUE(NvmetConfigfs(fs_, kNvmet).link(port_.id, nqn_));
        EXPECT_TRUE(eventually(is_live));
    }
};

TEST_F(CutOnKernel, ConnectingHostDetectsCutAfterSettling) {
    cut_during_reset(kTestTimeout, can_read);
    EXPECT_TRUE(eventually([] { return !is_live(); }));
}

/// Negative control. It issues no I/O, because the requeue loop would starve the guest.
TEST_F(CutOnKernel, ConnectingHostMissesCutWithoutSettling) {
    constexpr int kTries = 10;
    for (int tries = 0; tries < kTries; ++tries) {
        cut_during_reset(0ms, [] {});
        // Longer than the keep-alive time-out.
        if (!eventually([] { return !is_live(); }, 8s))
            return;
        export_again();
    }
    GTEST_SKIP() << "this kernel has noticed all of " << kTries << " cuts: is the bug fixed?";
}

class ExportOnKernel : public HostOnKernel {
  protected:
    void SetUp() override { connect(v1::REDUNDANCY_RAID1); }

    [[nodiscard]] std::string frontend() const {
        return plan::kFrontendKind.dm_uuid(volume_.uuid());
    }
    DnvmeStatus status_of_frontend() { return dm_.gate_status(frontend()).value(); }
    Status write_to_frontend() { return zero_device(frontend_path(volume_), 0, kBlock); }
    void tell_member(const std::string& verb) {
        const std::string& member = volume_.legs(0).members(0).uuid();
        EXPECT_TRUE(dm_.message(plan::kRdataKind.dm_uuid(member), "leg 0 " + verb));
    }
    /// Starts a host write that a member's gate holds. The write does not time out during the test.
    void have_a_write_held() {
        EXPECT_TRUE(fs_.write(kIoTimeoutFile, "3600000"));
        tell_member("hold");
        write_ = run_in_pool([] { return zero_device(kDevice, 0, kBlock); });
        EXPECT_TRUE(eventually([&] { return status_of_frontend().in_flight > 0; }));
    }
    /// Disconnects the host while a write is held. No I/O timeout can unblock the disconnect.
    void leave_unanswered(bool is_below_gate) {
        have_a_write_held();
        // A slow disconnect continues in the background, so its result is ignored.
        (void)node_.kernel().run(plan::Disconnect{.nqn = nqn_,
                                                  .host_nqn = node_.cluster().hosts.at("h0").nqn(),
                                                  .is_below_gate = is_below_gate});
        EXPECT_TRUE(eventually(is_gone));
        tell_member("release");
    }
    void cut_with_a_write_held() {
        have_a_write_held();
        EXPECT_TRUE(node_.kernel().run(plan::UnlinkSubsystem{.port = port_.id, .nqn = nqn_}));
    }

    static constexpr std::uint64_t kBlock = 4096;
    DmClient dm_;
};

/// Only the daemon can release the gate, so it would deadlock if it waited for the write.
TEST_F(ExportOnKernel, NamespaceIsNotRemovedWhileLowerGateHoldsAWrite) {
    const plan::RemoveNamespace end{
        .nqn = nqn_, .nsid = model::exported_nsid, .device_uuid = frontend()};
    cut_with_a_write_held();
    const Status refused = node_.kernel().run(end);
    EXPECT_TRUE(!refused && refused.error().code() == Code::unavailable);
    EXPECT_TRUE(node_.actual().subsystems.at(nqn_).namespaces.at(end.nsid).enabled);
    EXPECT_EQ(status_of_frontend().state, DNVME_STATE_LIVE);

    tell_member("release");
    const Status ended = node_.kernel().run(end);
    EXPECT_TRUE(ended) << ended.error().message();
    EXPECT_TRUE(node_.actual().subsystems.at(nqn_).namespaces.empty());
}

/// Negative control.
TEST_F(ExportOnKernel, NamespaceRemovalWithoutDrainBlocksOnHeldWrite) {
    cut_with_a_write_held();
    auto ended = run_in_pool(
        [&] { return NvmetConfigfs(fs_, kNvmet).remove_namespace(nqn_, model::exported_nsid); });
    EXPECT_EQ(ended.wait_for(3 * SlowSteps::kTimeout), std::future_status::timeout);
    tell_member("release");
    EXPECT_TRUE(ended.get());
}

/// Models the connection to the previous owner of a leg.
TEST_F(ExportOnKernel, HostDisconnectBelowGateDoesNotWaitForHeldWrite) {
    leave_unanswered(true);
}

/// Models the connection to a member, whose node may cut it and stop responding.
TEST_F(ExportOnKernel, HostDisconnectWithoutGateDoesNotWaitForHeldWrite) {
    leave_unanswered(false);
}

/// Negative control.
TEST_F(ExportOnKernel, PlainControllerDeletionByHostBlocksOnHeldWrite) {
    have_a_write_held();
    auto deleted = run_in_pool(delete_controller);
    EXPECT_EQ(deleted.wait_for(5 * SlowSteps::kTimeout), std::future_status::timeout);
    tell_member("release");
    EXPECT_TRUE(deleted.get());
    EXPECT_TRUE(eventually(is_gone));
}

/// A lower gate could hold the new write, and the removal of the export would then block on it.
TEST_F(ExportOnKernel, RunDrainedFailsNewWritesDuringTheStep) {
    Status written;
    const Status ended = node_.kernel().run_drained(frontend(), [&] {
        written = write_to_frontend();
        return Status();
    });
    EXPECT_TRUE(ended) << ended.error().message();
    EXPECT_FALSE(written);
    EXPECT_TRUE(write_to_frontend());
}

/// Negative control: without a gate UUID, no gate is set to hold I/O.
TEST_F(ExportOnKernel, RunDrainedWithoutGatePassesNewWrites) {
    EXPECT_TRUE(node_.kernel().run_drained("", [&] { return write_to_frontend(); }));
}

TEST_F(ExportOnKernel, StartupCheckReleasesFrontendHeldByCrashedDaemon) {
    ASSERT_TRUE(dm_.message(frontend(), DNVME_MSG_HOLD));
    ASSERT_TRUE(dm_.message(frontend(), DNVME_MSG_FAIL_ALL));
    node_.restart();
    node_.reconcile();
    EXPECT_EQ(status_of_frontend().state, DNVME_STATE_HELD) << "the planner does not see the hold";
    EXPECT_TRUE(node_.kernel().check());
    EXPECT_EQ(status_of_frontend().state, DNVME_STATE_LIVE);
    EXPECT_TRUE(write_to_frontend());
}

/// A daemon has cut the export, set its frontend to fail held I/O, and crashed.
class FailingOnKernel : public ExportOnKernel {
  protected:
    void SetUp() override {
        ASSERT_NO_FATAL_FAILURE(ExportOnKernel::SetUp());
        ASSERT_TRUE(dm_.message(frontend(), DNVME_MSG_HOLD));
        ASSERT_TRUE(node_.kernel().run(plan::UnlinkSubsystem{.port = port_.id, .nqn = nqn_}));
        ASSERT_TRUE(node_.kernel().run(plan::FailAll{.uuid = frontend()}));
        node_.restart();
    }
    /// Starts a write, releases the frontend once the write has reached it, and returns whether the
    /// write failed.
    bool fails_a_write() {
        write_ = run_in_pool([this] { return write_to_frontend(); });
        EXPECT_TRUE(eventually([&] {
            return status_of_frontend().held > 0 ||
                   write_.wait_for(0s) == std::future_status::ready;
        }));
        EXPECT_TRUE(dm_.message(frontend(), DNVME_MSG_RELEASE));
        return !write_.get();
    }
};

/// A thread of the crashed daemon may wait for the write and keep the next daemon from starting.
/// This is also the negative control for the following tests.
TEST_F(FailingOnKernel, FailAllStaysInEffectWithoutDaemon) {
    EXPECT_TRUE(fails_a_write());
}

TEST_F(FailingOnKernel, FailAllEndsWhenSubsystemIsLinked) {
    EXPECT_TRUE(node_.kernel().run(plan::LinkSubsystem{.port = port_.id, .nqn = nqn_}));
    EXPECT_FALSE(fails_a_write());
}

TEST_F(FailingOnKernel, FailAllEndsWhenNamespaceIsCreated) {
    const auto [nsid, ns] = *node_.actual().subsystems.at(nqn_).namespaces.begin();
    EXPECT_TRUE(node_.kernel().run(
        plan::RemoveNamespace{.nqn = nqn_, .nsid = nsid, .device_uuid = frontend()}));
    EXPECT_TRUE(node_.kernel().run(plan::CreateNamespace{.nqn = nqn_, .nsid = nsid, .ns = ns}));
    EXPECT_FALSE(fails_a_write());
}

}  // namespace
}  // namespace dnvme::sys
