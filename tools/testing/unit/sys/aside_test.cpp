// SPDX-License-Identifier: Apache-2.0
#include "sys/aside.h"

#include <latch>
#include <vector>

#include <gtest/gtest.h>

#include "base/result.h"

namespace dnvme::sys {
namespace {

TEST(AsideTest, TellsWhatCameOfIt) {
    EXPECT_EQ(
        run_aside([]() -> Status { return fail(Code::exists, "taken"); }).get().error().code(),
        Code::exists);
}

/// More each time than there are threads from the time before.
TEST(AsideTest, NothingWaitsForWhatIsUnderWay) {
    for (int count = 1; count < 30; count++) {
        std::latch all(count);
        std::vector<std::future<Status>> ended(count);
        for (auto& one : ended) {
            one = run_aside([&all] {
                all.arrive_and_wait();
                return Status();
            });
        }
        for (auto& one : ended)
            EXPECT_TRUE(one.get());
    }
}

TEST(AsideTest, AThreadThatIsDoneTakesMore) {
    const auto has_worked_before = [] {
        thread_local bool has = false;
        return std::exchange(has, true) ? Status() : fail(Code::not_found, "a new one");
    };
    int tries = 0;
    while (!run_aside(has_worked_before).get())
        ASSERT_LT(++tries, 1000);
}

}  // namespace
}  // namespace dnvme::sys
