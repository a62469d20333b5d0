// SPDX-License-Identifier: Apache-2.0
#include "agent/disk_trimmer.h"

#include <thread>

#include <gtest/gtest.h>

#include "agent/grown_disks.h"
#include "fixtures/machine.h"
#include "model/layout.h"
#include "sim/sim_disks.h"

namespace dnvme::daemon {
namespace {

class DiskTrimmerTest : public Machine {
  protected:
    static constexpr std::chrono::seconds kDelay{3600};

    /// Runs the trimmer as the daemon would for @p duration. Returns all bytes discarded so far.
    std::uint64_t trim(std::chrono::seconds duration = std::chrono::seconds(2)) {
        agent_->reconcile();
        for (const auto end = time_ + duration; time_ < end; time_ += std::chrono::seconds(1)) {
            const auto delay =
                trimmer_.run(agent_->records(), agent_->disks(), agent_->kernel(), time_);
            if (delay && *delay <= std::chrono::seconds(1)) {
                std::this_thread::sleep_for(std::chrono::milliseconds(1));
            }
        }
        std::uint64_t bytes = 0;
        for (const char* path : {"/dev/sim0", "/dev/sim1", "/dev/sim2", "/dev/sim3"}) {
            bytes += static_cast<sys::SimDisks&>(sim_.disks()).discarded(path);
        }
        return bytes;
    }
    std::uint64_t member_bytes(const std::string& volume) {
        return cluster().volumes.at(volume).legs(0).members(0).size_bytes();
    }

    DiskTrimmer trimmer_{sim_.disks(), kDelay};
    DiskTrimmer::TimePoint time_ = std::chrono::steady_clock::now();
};

TEST_F(DiskTrimmerTest, DiscardsADeletedVolumeOnceAfterTheDelay) {
    set_up_node();
    ASSERT_DONE(create_volume("v1", 512 * model::kMiB));
    const std::uint64_t bytes = member_bytes("v1");
    EXPECT_EQ(trim(3 * kDelay), 0U) << "space that was never seen allocated";
    ASSERT_DONE(delete_volume("v1"));
    EXPECT_EQ(trim(kDelay - std::chrono::seconds(1)), 0U);
    EXPECT_EQ(trim(2 * kDelay), bytes);
    EXPECT_EQ(trim(3 * kDelay), bytes);
}

TEST_F(DiskTrimmerTest, SkipsSpaceThatIsAllocatedAgain) {
    set_up_node();
    ASSERT_DONE(create_volume("v1", 512 * model::kMiB));
    trim();
    ASSERT_DONE(delete_volume("v1"));
    trim();
    ASSERT_DONE(create_volume("v2", 512 * model::kMiB));
    EXPECT_EQ(trim(3 * kDelay), 0U);
}

TEST_F(DiskTrimmerTest, SkipsTheNewPartOfAGrownDisk) {
    set_up_node();
    trim();
    sim_.resize_disk("/dev/sim0", 2ULL << 40);
    trim();
    ASSERT_DONE(record_grown_disks(*store_, agent_->records(), agent_->disks()));
    EXPECT_TRUE(std::ranges::any_of(
        cluster().disks, [](const auto& disk) { return disk.second.size_bytes() == 2ULL << 40; }));
    EXPECT_EQ(trim(3 * kDelay), 0U);
}

}  // namespace
}  // namespace dnvme::daemon
