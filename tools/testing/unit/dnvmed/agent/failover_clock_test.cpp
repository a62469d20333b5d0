// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "fixtures/three_nodes.h"
#include "model/owner_change.h"

namespace dnvme::daemon {
namespace {

using FailoverTimeline = ThreeNodes;

TEST_F(FailoverTimeline, StaysInOrderIfTheDecidingClockIsAhead) {
    const std::int64_t decided = unix_now_ms() + 3'600'000;
    ASSERT_TRUE(eventually([&] {
        const store::Loaded now = loaded();
        v1::Volume changed = now.cluster.volumes.at("v1");
        model::change_owner(changed, 1);
        model::record_decision(changed, decided);
        return store::Change(now).put(changed).commit(*store_).has_value();
    }));
    ASSERT_TRUE(wires_.eventually([&] { return model::has_served(volume()); }));
    const v1::OwnerChange steps = volume().owner_change();
    EXPECT_GE(steps.released_unix_ms(), decided);
    EXPECT_GE(steps.receipts(0).at_unix_ms(), decided);
    EXPECT_GE(steps.served_unix_ms(), decided);
}

}  // namespace
}  // namespace dnvme::daemon
