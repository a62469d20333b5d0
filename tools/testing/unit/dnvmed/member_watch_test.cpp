// SPDX-License-Identifier: Apache-2.0
#include "member_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dnvme::daemon {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::IsEmpty;

static_assert(model::kLeaseOver > milliseconds(model::kLeaseMs),
              "clocks do not run alike: the lease alone is too short");

struct MemberWatchTest : testing::Test {
    void note(const std::set<std::string>& unreceipted, milliseconds left = model::kLeaseOver) {
        plan::MemberDecisions decisions;
        for (const std::string& member : unreceipted) {
            decisions.unreceipted[member] = left;
        }
        watch.note(decisions);
    }
    [[nodiscard]] std::set<std::string> expired() const { return watch.history().expired; }

    std::chrono::steady_clock::time_point now{};
    MemberWatch watch{milliseconds(1), [this] { return now; }};
};

TEST_F(MemberWatchTest, TheLeaseIsWaitedOut) {
    note({"m 1"});
    now += model::kLeaseOver - milliseconds(1);
    EXPECT_THAT(expired(), IsEmpty());
    note({"m 1"});
    now += milliseconds(1);
    EXPECT_THAT(expired(), ElementsAre("m 1"));
}

/// Counted from when that receipt is known: it may have been given just then.
TEST_F(MemberWatchTest, WaitsForNoMoreThanAReceiptHasLeftOfTheLease) {
    note({"m 1"});
    now += milliseconds(500);
    note({"m 1"}, milliseconds(300));
    now += milliseconds(299);
    note({"m 1"}, milliseconds(300));
    EXPECT_THAT(expired(), IsEmpty());
    now += milliseconds(1);
    EXPECT_THAT(expired(), ElementsAre("m 1"));
}

TEST_F(MemberWatchTest, SaysWhenToLook) {
    EXPECT_EQ(watch.due(), std::nullopt);
    note({"m 1"});
    now += milliseconds(100);
    note({"m 1", "m 2"});
    EXPECT_EQ(watch.due(), model::kLeaseOver - milliseconds(100)) << "the first of both";
    now += model::kLeaseOver - milliseconds(1) + std::chrono::nanoseconds(1);
    EXPECT_EQ(watch.due(), milliseconds(1)) << "not too early";
    now += milliseconds(1);
    EXPECT_EQ(watch.due(), std::nullopt);
}

TEST_F(MemberWatchTest, AWaitThatWasBrokenOffBeginsAnew) {
    note({"m 1"});
    now += model::kLeaseOver;
    note({"m 2"});
    EXPECT_THAT(expired(), IsEmpty()) << "another epoch";
    note({"m 1"});
    EXPECT_THAT(expired(), IsEmpty());
}

}  // namespace
}  // namespace dnvme::daemon
