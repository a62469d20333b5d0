// SPDX-License-Identifier: Apache-2.0
// A module that fails to load stops only the steps that need it.
#include <gmock/gmock.h>

#include "fixtures/machine.h"
#include "model/controllers.h"
#include "model/names.h"
#include "plan/layers/frontend/frontend.h"
#include "plan/layers/gate/gate.h"

namespace dnvme::daemon {
namespace {

constexpr const char* kNoModule = "module dm_dnvme is missing";

class MissingModule : public Machine {
  protected:
    void lose_module(const std::string& module) {
        sim_.unload_module(module);
        sim_.fail_matching("load module " + module, ENOENT);
    }
    std::string first_frontend() {
        return plan::kFrontendKind.dm_uuid(
            model::controllers_of(cluster().volumes.at("v1")).at(0).uuid());
    }
    /// How many steps so far have @p text in their description.
    std::ptrdiff_t steps_with(const std::string& text) {
        return std::ranges::count_if(sim_.history(), [&](const std::string& step) {
            return step.find(text) != std::string::npos;
        });
    }
};

TEST_F(MissingModule, HeldMemberIsReleased) {
    set_up_node();
    ASSERT_DONE(create_volume("v1", 1ULL << 30, 1, v1::REDUNDANCY_RAID1));
    const std::string member = cluster().volumes.at("v1").legs(0).members(1).uuid();
    lose_module(model::command_module);
    sim_.err_member(member);
    EXPECT_FALSE(agent_->reconcile().settled());
    EXPECT_EQ(sim_.state().dm.at(plan::kRdataKind.dm_uuid(member)).leg, 'L');
}

TEST_F(MissingModule, SuspendedDeviceIsResumed) {
    set_up_volume(0);
    lose_module(model::command_module);
    sim_.suspend(first_frontend());
    EXPECT_FALSE(agent_->reconcile().settled());
    EXPECT_FALSE(sim_.state().dm.at(first_frontend()).suspended);
}

TEST_F(MissingModule, OldOwnerIsFencedButNoExportIsOpened) {
    set_up_volume(1);
    lose_module(model::command_module);
    const auto fences = steps_with("fence dm device");
    const Status activated = activate("v1", 1);
    ASSERT_FALSE(activated);
    EXPECT_THAT(activated.error().message(), testing::HasSubstr(model::command_module));
    EXPECT_GT(steps_with("fence dm device"), fences);
    for (const auto& [id, port] : sim_.state().ports) {
        EXPECT_TRUE(port.inaccessible || port.subsystems.empty()) << "port " << id;
    }

    sim_.fail_matching("", 0);
    EXPECT_TRUE(agent_->reconcile().settled());
}

TEST_F(MissingModule, NoHostIsAdmitted) {
    set_up_volume(0);
    ASSERT_DONE(create_host("h2", kOtherNqn));
    lose_module(model::command_module);
    EXPECT_FALSE(attach("v1", "h2"));
    ASSERT_EQ(sim_.state().subsystems.size(), 1U);
    EXPECT_THAT(sim_.state().subsystems.begin()->second.allowed_hosts,
                testing::ElementsAre(kHostNqn));
}

TEST_F(MissingModule, NodeWithDevicesStaysOnline) {
    set_up_volume(0);
    sim_.set_node_modules(fail(Code::not_found, kNoModule));
    restart_daemon();
    EXPECT_FALSE(agent_->reconcile().module_error);
}

TEST_F(MissingModule, NodeWithoutDevicesBuildsOnlyHeads) {
    set_up_volume(0);
    v1::CreateHeadRequest head;
    head.set_name("m1");
    head.set_identity("4389147d-4643-40c2-bf11-7daadc66b2c5");
    ASSERT_DONE(run(create_head, head));
    sim_.set_node_modules(fail(Code::not_found, kNoModule));
    reboot();
    EXPECT_TRUE(agent_->reconcile().module_error);
    EXPECT_THAT(sim_.state().dm, testing::IsEmpty());
    EXPECT_EQ(sim_.state().heads.size(), 1U);
    EXPECT_REFUSED(create_volume("v2"), Code::precondition, kNoModule);

    sim_.set_node_modules({});
    EXPECT_TRUE(agent_->reconcile().settled());
    EXPECT_TRUE(sim_.state().dm.contains(first_frontend()));
}

TEST_F(MissingModule, VolumeWithoutRaidComesUpWithoutDmRaid) {
    set_up_volume(0);
    ASSERT_DONE(create_volume("plain"));
    ASSERT_DONE(attach("plain", "h1"));
    sim_.fail_matching("load module dm_raid", ENOENT);
    reboot();
    const Outcome outcome = agent_->reconcile();
    EXPECT_THAT(outcome.failed.at(cluster().volumes.at("v1").uuid()).message(),
                testing::HasSubstr("load module dm_raid"));
    EXPECT_FALSE(outcome.failed.contains(cluster().volumes.at("plain").uuid()));
    EXPECT_EQ(sim_.state().ports.size(), 1U);
}

}  // namespace
}  // namespace dnvme::daemon
