// SPDX-License-Identifier: Apache-2.0
#include "model/migration.h"

#include <gtest/gtest.h>

namespace dnvme::model {
namespace {

v1::MigrationSide side_at(std::int64_t revision, std::uint64_t term) {
    v1::MigrationSide side;
    side.set_revision(revision);
    side.set_term(term);
    side.set_left_identical(true);
    return side;
}

TEST(MigrationTermTest, DestinationTakesAReleasedTerm) {
    v1::Migration destination;
    ASSERT_TRUE(receive(destination, side_at(5, 0)));
    EXPECT_FALSE(has_term(destination));
    ASSERT_TRUE(receive(destination, side_at(7, 1)));
    EXPECT_TRUE(has_term(destination));
    EXPECT_EQ(destination.basis(), v1::Migration::IDENTICAL);
    EXPECT_FALSE(receive(destination, side_at(6, 0))) << "a delayed message";
}

TEST(MigrationTermTest, RestoredSourceStopsServing) {
    v1::Migration source;
    source.set_is_source(true);
    source.mutable_own()->set_in_sync(true);
    ASSERT_TRUE(has_term(source));
    ASSERT_TRUE(receive(source, side_at(7, 1)));
    EXPECT_FALSE(has_term(source));
    EXPECT_FALSE(source.own().in_sync());
}

}  // namespace
}  // namespace dnvme::model
