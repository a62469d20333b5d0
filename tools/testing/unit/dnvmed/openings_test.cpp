// SPDX-License-Identifier: Apache-2.0
#include "openings.h"

#include <gtest/gtest.h>

#include "sys/sim.h"

namespace dnvme::daemon {
namespace {

constexpr const char* kFront = "front";

struct OpeningsTest : testing::Test {
    OpeningsTest() {
        volume.set_uuid("u");
        volume.add_hosts("h1");
        sim.do_io(kFront);
    }
    [[nodiscard]] const v1::Opening& opening() const { return openings.all().at("u"); }

    sys::Simulator sim;
    std::chrono::steady_clock::time_point now;
    Openings openings{sim, [this] { return now; }};
    v1::Volume volume;
};

TEST_F(OpeningsTest, TellTheFirstIoAfterTheLegsWereThere) {
    openings.note(volume, kFront);
    EXPECT_GT(opening().assembled_unix_ms(), 0);
    EXPECT_TRUE(openings.look());
    EXPECT_EQ(opening().first_io_unix_ms(), 0) << "what was done before does not count";
    sim.do_io(kFront);
    EXPECT_FALSE(openings.look());
    EXPECT_GE(opening().first_io_unix_ms(), opening().assembled_unix_ms());
}

TEST_F(OpeningsTest, TellWhenThePortOfThatFrontWasOptimized) {
    openings.note(volume, kFront);
    openings.note_optimized("another");
    EXPECT_EQ(opening().optimized_unix_ms(), 0);
    openings.note_optimized(kFront);
    EXPECT_GE(opening().optimized_unix_ms(), opening().assembled_unix_ms());
}

TEST_F(OpeningsTest, LookNowAndThenWhileFurtherOnesAreOpened) {
    openings.note(volume, kFront);
    openings.look();
    sim.do_io(kFront);
    const auto open = [this](const std::string& name) {
        volume.set_uuid(name);
        openings.note(volume, name);
        openings.note_optimized(name);
    };
    open("second");
    EXPECT_EQ(opening().first_io_unix_ms(), 0);
    now += std::chrono::seconds(1);
    open("third");
    EXPECT_GT(opening().first_io_unix_ms(), 0);
}

TEST_F(OpeningsTest, NobodyLooksForEver) {
    openings.note(volume, kFront);
    now += std::chrono::minutes(2);
    EXPECT_FALSE(openings.look());
    sim.do_io(kFront);
    EXPECT_FALSE(openings.look());
    EXPECT_EQ(opening().first_io_unix_ms(), 0);
}

TEST_F(OpeningsTest, WithoutHostsThereIsNothingToLookFor) {
    volume.clear_hosts();
    openings.note(volume, kFront);
    EXPECT_GT(opening().assembled_unix_ms(), 0);
    EXPECT_FALSE(openings.look());
}

TEST_F(OpeningsTest, VolumesThatAreGoneAreForgotten) {
    openings.note(volume, kFront);
    openings.keep({});
    EXPECT_TRUE(openings.all().empty());
    EXPECT_FALSE(openings.look());
}

}  // namespace
}  // namespace dnvme::daemon
