// SPDX-License-Identifier: Apache-2.0
// DNVME_TEST_SIMULATIONS sets the number of runs, and DNVME_TEST_SEED the first seed. A single run
// prints its log.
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

/// Tries seeds until the first violation of a run starts with @p words, and returns that violation.
std::string first_violation(const Protections& protections, const std::string& words = "") {
    for (unsigned seed = 0; seed < 5 * kRuns; seed++) {
        const Verdict verdict = live(seed, protections);
        if (!verdict.violations.empty() && verdict.violations.front().starts_with(words))
            return verdict.violations.front();
    }
    return "none";
}

TEST(Simulation, RandomRunsKeepTheInvariantsAndRecover) {
    const unsigned first = setting("DNVME_TEST_SEED", 0);
    const unsigned count = setting("DNVME_TEST_SIMULATIONS", kRuns);
    ASSERT_GT(count, 0U);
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
    EXPECT_TRUE(count < kRuns || writes > count) << "too few host writes were acknowledged";
}

TEST(Simulation, PartialRunsFindTheSameWorkAsFullRuns) {
    const unsigned first = setting("DNVME_TEST_SEED", 0);
    const unsigned count = setting("DNVME_TEST_SIMULATIONS", kRuns / 6);
    std::size_t compared = 0;
    for (unsigned seed = first; seed < first + count; seed++) {
        const Verdict verdict = live(seed, {.plans_partially = true});
        if (count == 1)
            std::cout << verdict.story;
        if (!verdict.violations.empty())
            ADD_FAILURE() << "seed " << seed << ": " << verdict.violations.front();
        compared += verdict.compared_plans;
    }
    std::cout << compared << " plans compared\n";
    EXPECT_GT(compared, 20U * count) << "too few runs were partial";
}

/// With these seeds a daemon once waited forever. They reproduce that only while the sequence of
/// random draws stays the same.
TEST(Simulation, RegressionSeedsHaveNoViolations) {
    for (const unsigned seed : {213U, 388U, 1040U, 1239U, 1665U, 1691U})
        EXPECT_THAT(live(seed).violations, testing::IsEmpty()) << seed;
}

TEST(Simulation, SameSeedGivesTheSameRun) {
    EXPECT_EQ(live(1).story, live(1).story);
}

TEST(Simulation, WithoutFencesALateWriteLands) {
    EXPECT_THAT(first_violation({.fences = false}), testing::StartsWith("invariant 1"));
}

TEST(Simulation, WithoutBootIdsAWriteFromBeforeARestartLands) {
    EXPECT_THAT(first_violation({.boot_ids = false}), testing::StartsWith("invariant 1"));
}

TEST(Simulation, WithoutHoldingGatesAnInSyncMemberMissesAWrite) {
    EXPECT_THAT(first_violation({.holds = false}), testing::ContainsRegex("^invariant [27]"));
    EXPECT_THAT(first_violation({.holds = false}, "invariant 2"),
                testing::HasSubstr("lacks a write"));
}

TEST(Simulation, WithoutLeasesOldDataIsRead) {
    EXPECT_THAT(first_violation({.leases = false}), testing::HasSubstr("invariant 5"));
}

TEST(Simulation, WithoutChecksumsCorruptDataIsRead) {
    EXPECT_THAT(first_violation({.checksums = false}), testing::HasSubstr("reads corrupt data"));
}

TEST(Simulation, WithoutALeaderAVolumeIsLostWithItsNode) {
    EXPECT_THAT(first_violation({.takeovers = false}), testing::HasSubstr("nobody serves"));
}

}  // namespace
}  // namespace dnvme::lives
