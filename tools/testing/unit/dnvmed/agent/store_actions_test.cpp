// SPDX-License-Identifier: Apache-2.0
#include "agent/store_actions.h"

#include <vector>

#include "fixtures/machine.h"

namespace dnvme::daemon {
namespace {

class StoreActionsTest : public Machine {};

/// The previous owner stalled before its store write and was replaced in the meantime.
TEST_F(StoreActionsTest, PreviousOwnerCannotRecordLegsAsFormatted) {
    set_up_volume(1);
    const v1::Volume volume = cluster().volumes.at("v1");
    const std::vector<plan::Action> late{
        plan::MarkFormatted{.volume_uuid = volume.uuid(), .volume = "v1", .epoch = volume.epoch()}};
    EXPECT_FALSE(run_store_actions(*store_, {.is_everything = true}, nullptr, late).error);
    ASSERT_DONE(activate("v1", 1));
    EXPECT_TRUE(run_store_actions(*store_, {.is_everything = true}, nullptr, late).error);
}

}  // namespace
}  // namespace dnvme::daemon
