// SPDX-License-Identifier: Apache-2.0
//
// An export is cut while the kernel's own host connects to it anew. In a guest: see vm_test.cpp.
#include <array>
#include <chrono>
#include <functional>
#include <string_view>
#include <thread>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "base/fd.h"
#include "eventually.h"
#include "sys/initiator.h"
#include "sys/modules.h"
#include "sys/nvmet_configfs.h"
#include "sys/text_file.h"
#include "vm_node.h"

namespace dnvme::sys {
namespace {

using namespace std::chrono_literals;

constexpr const char* kNvmet = "/sys/kernel/config/nvmet";
constexpr const char* kNiceOfResets = "/sys/devices/virtual/workqueue/nvme-reset-wq/nice";
/// The guest has no others.
constexpr const char* kController = "/sys/class/nvme/nvme0";
constexpr const char* kDevice = "/dev/nvme0n1";

bool is_live() {
    return text_of(Path(kController) / "state") == "live";
}

/// Returns when the controller is set up anew, or has failed to be.
void reset() {
    (void)ConfigFs().write(Path(kController) / "reset_controller", "1");
}

bool can_read() {
    const Fd device(::open(kDevice, O_RDONLY));
    char byte = 0;
    return ::read(device.get(), &byte, 1) == 1;
}

/// The kernel says so when all queues are connected, and some grace periods before it is live.
bool has_mapped_queues(const Fd& log) {
    std::array<char, 1024> record{};
    const ssize_t length = ::read(log.get(), record.data(), record.size());
    return length > 0 && std::string_view(record.data()).find(": mapped ") != std::string::npos;
}

class CutOnKernel : public ::testing::Test {
  protected:
    void SetUp() override {
        node_.add_volume(1, v1::REDUNDANCY_NONE);
        node_.reconcile();
        port_ = node_.actual().ports.begin()->second;
        plan::Connection connection;
        connection.nqn = nqn_ = *port_.subsystems.begin();
        connection.address = port_.address;
        connection.service = port_.service;
        connection.host_nqn = node_.cluster().hosts.at("h0").nqn();
        ASSERT_TRUE(load_module("nvme-tcp"));
        const Status connected = connect_by_fabrics(connection, true);
        ASSERT_TRUE(connected) << connected.error().message();
        ASSERT_TRUE(eventually(can_read));
        ASSERT_TRUE(fs_.write(kNiceOfResets, "19"));
    }
    void TearDown() override {
        EXPECT_TRUE(fs_.write(Path(kController) / "delete_controller", "1"));
        EXPECT_TRUE(eventually([] { return !ConfigFs::exists(kController); }));
        node_.restart();
        node_.tear_down();
    }

    /// Asks for the cut just before the controller is live again; the host then does @p next.
    /// It gets little of the processor meanwhile, so that the target is done first.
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

  private:
    VmNode node_;
    ConfigFs fs_;
    plan::NvmetPort port_;
    std::string nqn_;
};

TEST_F(CutOnKernel, IsNoticedByAHostThatWasConnecting) {
    cut_during_reset(kTestPatience, can_read);
    EXPECT_TRUE(eventually([] { return !is_live(); }));
}

/// The negative run. No I/O: it would go round and round, and leave the guest no time for more.
TEST_F(CutOnKernel, IsOverlookedIfItComesAtOnce) {
    constexpr int kTries = 10;
    for (int tries = 0; tries < kTries; ++tries) {
        cut_during_reset(0ms, [] {});
        // Longer than the keep-alive time-out.
        if (!eventually([] { return !is_live(); }, 8s))
            return;
        export_again();
    }
    GTEST_SKIP() << "this kernel has noticed all of " << kTries << " cuts: is it mended?";
}

}  // namespace
}  // namespace dnvme::sys
