// SPDX-License-Identifier: Apache-2.0
// Resume tokens, on the log that issued them and on that of another node.
#include "status/event_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dnvme::daemon {
namespace {

class ResumeTokenTest : public testing::Test {
  protected:
    ResumeTokenTest() {
        log_.begin("a-store", 10);
        add(log_, "ab", 12);
        add(log_, "", 13);
        add(log_, "c", 15);
    }

    /// Adds one event for each letter of @p names.
    static void add(EventLog& log, const std::string& names, std::int64_t revision) {
        std::vector<v1::ClusterEvent> events;
        for (const char name : names) {
            events.emplace_back().set_name(std::string(1, name));
        }
        log.add(std::move(events), revision);
    }
    static std::string names_after(EventLog& log, const std::string& token) {
        const auto first = log.find(token);
        if (!first) {
            return first.error().code() == Code::compacted ? "out of range" : "invalid";
        }
        std::string names;
        for (const v1::ClusterEvent& event : log.read(*first, {}).events) {
            names += event.name();
        }
        return names;
    }
    std::string token_of(std::size_t index) {
        return log_.read(index, {}).events[0].resume_token();
    }

    EventLog log_;
    EventLog other_;
};

TEST_F(ResumeTokenTest, ContinuesAfterTheLastCompleteRevision) {
    EXPECT_EQ(names_after(log_, ""), "abc");
    EXPECT_EQ(names_after(log_, token_of(0)), "abc");
    EXPECT_EQ(names_after(log_, token_of(1)), "c");
    EXPECT_EQ(names_after(log_, token_of(2)), "");
}

TEST_F(ResumeTokenTest, NodeThatSawLargerStepsRepeatsEvents) {
    other_.begin("a-store", 5);
    add(other_, "a", 11);
    add(other_, "bc", 15);
    EXPECT_EQ(names_after(other_, token_of(1)), "bc");
}

TEST_F(ResumeTokenTest, NodeThatStartedLaterRefusesOlderTokens) {
    other_.begin("a-store", 13);
    add(other_, "c", 15);
    EXPECT_EQ(names_after(other_, token_of(1)), "out of range");
    EXPECT_EQ(names_after(other_, token_of(2)), "");
}

TEST_F(ResumeTokenTest, TokenExpiresWhenALaterEventIsDiscarded) {
    const std::string within = token_of(0);
    const std::string after = token_of(1);
    add(log_, std::string(EventLog::kMost - 1, 'x'), 16);
    EXPECT_EQ(names_after(log_, within), "out of range");
    EXPECT_THAT(names_after(log_, after), testing::StartsWith("cx"));
    add(log_, "y", 17);
    EXPECT_EQ(names_after(log_, after), "out of range");
}

TEST_F(ResumeTokenTest, RefusesForeignAndMalformedTokens) {
    other_.begin("another-store", 1);
    EXPECT_EQ(names_after(other_, token_of(2)), "out of range");
    EXPECT_EQ(names_after(log_, "12"), "invalid");
    EXPECT_EQ(names_after(log_, "a-store-x"), "invalid");
}

}  // namespace
}  // namespace dnvme::daemon
