// SPDX-License-Identifier: Apache-2.0
#include "status/page.h"

#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dnvme::daemon {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

/// Returns the page of @p keys that @p token selects, and replaces the token by the next one.
std::vector<std::string> read_page(const std::vector<std::string>& keys, std::uint32_t size,
                                   std::string& token) {
    Page page = Page::open("volume", size, token).value();
    std::vector<std::string> taken;
    for (const std::string& key : keys) {
        if (page.takes(key)) {
            taken.push_back(key);
        }
    }
    token = page.next_token();
    return taken;
}

TEST(PageTest, SizeZeroSelectsEverything) {
    std::string token;
    EXPECT_THAT(read_page({"a", "b", "c"}, 0, token), ElementsAre("a", "b", "c"));
    EXPECT_THAT(token, IsEmpty());
}

TEST(PageTest, FullLastPageHasNoToken) {
    std::string token;
    EXPECT_THAT(read_page({"a", "b", "c", "d"}, 2, token), ElementsAre("a", "b"));
    EXPECT_THAT(read_page({"a", "b", "c", "d"}, 2, token), ElementsAre("c", "d"));
    EXPECT_THAT(token, IsEmpty());
}

TEST(PageTest, ChangesBetweenPagesShiftNothing) {
    std::string token;
    EXPECT_THAT(read_page({"b", "d", "f", "h", "j"}, 2, token), ElementsAre("b", "d"));
    EXPECT_THAT(read_page({"f", "h", "j"}, 1, token), ElementsAre("f"));
    EXPECT_THAT(read_page({"a", "c", "f", "h", "j"}, 0, token), ElementsAre("h", "j"));
}

TEST(PageTest, RefusesForeignTokens) {
    std::string token;
    read_page({"a", "b"}, 1, token);
    for (const std::string& foreign : {token, std::string("!"), std::string("AAAA")}) {
        const auto page = Page::open("host", 1, foreign);
        ASSERT_FALSE(page) << foreign;
        EXPECT_EQ(page.error().code(), Code::invalid);
    }
}

}  // namespace
}  // namespace dnvme::daemon
