// SPDX-License-Identifier: Apache-2.0
// DNVME_TEST_SIMULATIONS: how many; DNVME_TEST_SEED: that of the first. A single one tells its
// story.
#include <cstdlib>
#include <iostream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "run.h"

namespace dnvme::lives {
namespace {

constexpr unsigned kRuns = 60;

unsigned setting(const char* name, unsigned otherwise) {
    const char* given = std::getenv(name);
    return given != nullptr ? static_cast<unsigned>(std::stoul(given)) : otherwise;
}

/// The first violation of the first life that has one, and that begins with these words.
std::string first_violation(const Protections& protections, const std::string& words = "") {
    for (unsigned seed = 0; seed < 5 * kRuns; seed++) {
        const Verdict verdict = live(seed, protections);
        if (!verdict.violations.empty() && verdict.violations.front().starts_with(words))
            return verdict.violations.front();
    }
    return "none";
}

TEST(Simulation, KeepTheLawsAndEndWell) {
    const unsigned first = setting("DNVME_TEST_SEED", 0);
    const unsigned count = setting("DNVME_TEST_SIMULATIONS", kRuns);
    std::size_t writes = 0;
    for (unsigned seed = first; seed < first + count; seed++) {
        const Verdict verdict = live(seed);
        if (count == 1)
            std::cout << verdict.story;
        if (!verdict.violations.empty())
            ADD_FAILURE() << "seed " << seed << ": " << verdict.violations.front();
        writes += verdict.writes;
    }
    std::cout << count << " lives, " << writes << " writes acknowledged among the faults\n";
    EXPECT_TRUE(count < kRuns || writes > count) << "hosts hardly get to write";
}

/// In these a daemon waited for ever, as long as nothing is drawn otherwise than then.
TEST(Simulation, ThatWentWrongOnceEndWell) {
    for (const unsigned seed : {213U, 388U, 1040U, 1239U, 1665U, 1691U})
        EXPECT_THAT(live(seed).violations, testing::IsEmpty()) << seed;
}

TEST(Simulation, AreTheSameForTheSameSeed) {
    EXPECT_EQ(live(1).story, live(1).story);
}

TEST(Simulation, WithoutFencesALateWriteLands) {
    EXPECT_THAT(first_violation({.fences = false}), testing::StartsWith("L1"));
}

TEST(Simulation, WithoutBootIdsAWriteFromBeforeARestartLands) {
    EXPECT_THAT(first_violation({.boot_ids = false}), testing::StartsWith("L1"));
}

TEST(Simulation, WithoutGatesThatHoldAWriteIsMissed) {
    EXPECT_THAT(first_violation({.holds = false}), testing::ContainsRegex("^L[27]"));
    EXPECT_THAT(first_violation({.holds = false}, "L2"), testing::HasSubstr("lacks a write"));
}

TEST(Simulation, WithoutLeasesOldDataIsRead) {
    EXPECT_THAT(first_violation({.leases = false}), testing::HasSubstr("L5"));
}

TEST(Simulation, WithoutALeaderAVolumeIsLostWithItsNode) {
    EXPECT_THAT(first_violation({.takeovers = false}), testing::HasSubstr("nobody serves"));
}

}  // namespace
}  // namespace dnvme::lives
