// SPDX-License-Identifier: Apache-2.0
// Volumes with standbys, and manual owner changes.
#include <gmock/gmock.h>

#include "fixtures/machine.h"
#include "model/controllers.h"
#include "operations/completion.h"
#include "plan/layers/frontend/frontend.h"
#include "status/view.h"

namespace dnvme::daemon {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::Not;

class OwnerOfAVolume : public Machine {
  protected:
    v1::Volume volume() { return cluster().volumes.at("v1"); }
    v1::VolumeView view() { return view_volume(observe(), volume()); }
    std::string frontend(std::uint32_t controller) {
        return plan::kFrontendKind.dm_uuid(model::controllers_of(volume()).at(controller).uuid());
    }
};

TEST_F(OwnerOfAVolume, HasRequestedNumberOfControllers) {
    set_up_volume(4);
    EXPECT_EQ(volume().standbys_size(), 4);
    const v1::VolumeView seen = view();
    ASSERT_EQ(seen.controllers_size(), 5);
    std::set<std::uint32_t> ports;
    for (const auto& controller : seen.controllers()) {
        EXPECT_EQ(controller.role(), controller.number() == 0 ? v1::ROLE_ACTIVE : v1::ROLE_STANDBY);
        EXPECT_TRUE(ports.insert(controller.portals(0).port()).second);
    }
    EXPECT_EQ(seen.health(), v1::HEALTH_OK);
}

TEST_F(OwnerOfAVolume, PendingRequestIgnoresRecordsOlderThanItself) {
    set_up_volume(1);
    const store::Loaded before = store::load(*store_).value();
    ASSERT_FALSE(before.statuses.online.contains("n2")) << "n2 joined just before the request";
    ASSERT_DONE(activate("v1", 1));
    Pending pending{.intent = {},
                    .scope = {.is_everything = true},
                    .nodes = {"n2"},
                    .revision = fingerprint().revision};
    pending.intent.check_stands = check_keeps_owner(volume());
    EXPECT_FALSE(operations_->poll(pending, false, last_, &before).has_value());
    ASSERT_DONE(activate("v1", 0));
    const Status taken_back = operations_->poll(pending, false, last_).value_or(Status());
    ASSERT_FALSE(taken_back);
    EXPECT_THAT(taken_back.error().message(), HasSubstr("moved to controller 0"));
}

TEST_F(OwnerOfAVolume, CreateRejectsTooManyStandbys) {
    set_up_node();
    EXPECT_REFUSED(create_volume("v1", 1 << 30, 1, v1::REDUNDANCY_NONE, 5), Code::invalid,
                   "5 standbys are not possible", "0 to 4");
}

/// Without the module, a retried write could be overtaken by its own first attempt.
TEST_F(OwnerOfAVolume, CreateFailsWithoutWriteOrderingModule) {
    set_up_node();
    sim_.fail_matching("load module nvmet_mpath_ext", ENOENT);
    const Status made = create_volume("v1");
    ASSERT_FALSE(made);
    EXPECT_THAT(made.error().message(), HasSubstr("nvmet_mpath_ext"));
    EXPECT_FALSE(cluster().volumes.contains("v1"));
}

TEST_F(OwnerOfAVolume, ActivateChangesOwnerAndEpoch) {
    set_up_volume(1);
    const std::uint64_t epoch = volume().epoch();
    ASSERT_DONE(activate("v1", 1));
    EXPECT_EQ(volume().owner(), 1U);
    EXPECT_EQ(volume().epoch(), epoch + 1);
    EXPECT_EQ(last_.plan(), last_.steps());
    EXPECT_EQ(view().health(), v1::HEALTH_OK);
    EXPECT_EQ(view().controllers(1).role(), v1::ROLE_ACTIVE);
    ASSERT_DONE(activate("v1", 0));
    EXPECT_EQ(volume().epoch(), epoch + 2);
    ASSERT_DONE(detach("v1", "h1"));
    ASSERT_DONE(delete_volume("v1"));
    EXPECT_TRUE(sim_.state().dm.empty());
    EXPECT_TRUE(sim_.state().subsystems.empty());
}

TEST_F(OwnerOfAVolume, NewOwnerPersistsAcrossReboot) {
    set_up_volume(2);
    ASSERT_DONE(activate("v1", 2));
    reboot();
    EXPECT_EQ(view().health(), v1::HEALTH_OK);
    EXPECT_THAT(sim_.state().dm.at(frontend(2)).table.at(0).params, HasSubstr("{dm:DNVME-thin-"));
}

TEST_F(OwnerOfAVolume, RejectsInvalidActivateRequests) {
    set_up_volume(1);
    EXPECT_REFUSED(activate("v2", 1), Code::not_found, "volume 'v2' does not exist");
    EXPECT_REFUSED(activate("v1", 2), Code::not_found, "no controller 2",
                   "it has 2, numbered from 0");
    EXPECT_REFUSED(activate("v1", 0), Code::exists, "controller 0 already owns volume 'v1'");
    sim_.unplug("/dev/sim0");
    reboot();
    EXPECT_REFUSED(activate("v1", 1), Code::precondition, "waits for disk sim0");
}

/// All standbys are on the owner's node, so they can only fail together with the owner.
TEST_F(OwnerOfAVolume, RejectsForcedActivateOnSingleNode) {
    set_up_volume(1);
    v1::ActivateVolumeRequest request;
    request.set_volume("v1");
    request.set_controller(1);
    request.set_force(true);
    const std::uint64_t epoch = volume().epoch();
    EXPECT_FALSE(run(activate_volume, request));
    EXPECT_EQ(volume().epoch(), epoch);
    EXPECT_FALSE(volume().has_owner_change());
}

/// Invariant 1: without a receipt the new owner does not start, and the old owner's devices stay
/// unchanged.
TEST_F(OwnerOfAVolume, NewOwnerWaitsForFenceReceipt) {
    set_up_volume(1);
    const std::string old_frontend = frontend(0);
    sim_.leave_in_flight(old_frontend, 3);
    const std::size_t before = sim_.history().size();
    const Status activated = activate("v1", 1);
    ASSERT_FALSE(activated);
    EXPECT_EQ(activated.error().code(), Code::conflict);
    EXPECT_THAT(activated.error().message(), HasSubstr("of its 3 in-flight I/Os completed"));
    EXPECT_THAT(activated.error().message(), HasSubstr("dnvmed keeps retrying"));
    EXPECT_EQ(sim_.history().size(), before);
    EXPECT_EQ(volume().owner(), 1U);
    EXPECT_EQ(view().health(), v1::HEALTH_DOWN);

    EXPECT_FALSE(agent_->reconcile().settled());
    sim_.leave_in_flight(old_frontend, 0);
    EXPECT_TRUE(agent_->reconcile().settled());
    EXPECT_EQ(view().health(), v1::HEALTH_OK);
}

TEST_F(OwnerOfAVolume, OldOwnerMustDrainBeforeItServesAgain) {
    set_up_volume(1);
    const std::string old_frontend = frontend(0);
    sim_.leave_in_flight(old_frontend, 1);
    EXPECT_FALSE(activate("v1", 1));
    EXPECT_FALSE(activate("v1", 0));
    EXPECT_EQ(view().health(), v1::HEALTH_DOWN);
    sim_.leave_in_flight(old_frontend, 0);
    EXPECT_TRUE(agent_->reconcile().settled());
    EXPECT_EQ(volume().owner(), 0U);
    EXPECT_EQ(view().health(), v1::HEALTH_OK);
}

TEST_F(OwnerOfAVolume, PendingFenceDoesNotBlockOtherVolumes) {
    set_up_volume(1);
    sim_.leave_in_flight(frontend(0), 1);
    EXPECT_FALSE(activate("v1", 1));
    ASSERT_DONE(create_volume("v2"));
    ASSERT_DONE(attach("v2", "h1"));
}

}  // namespace
}  // namespace dnvme::daemon
