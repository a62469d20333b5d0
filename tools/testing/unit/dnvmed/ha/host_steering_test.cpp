// SPDX-License-Identifier: Apache-2.0
#include "ha/host_steering.h"

#include <gmock/gmock.h>

#include "model/attachments.h"
#include "model/failover_timers.h"
#include "model/feature_level.h"
#include "model/frontends.h"
#include "model/owner_change.h"

namespace dnvme::daemon {
namespace {

/// The frontends f0 on node n0 and f1 on n1. The host h reaches both, and is steered to f0.
struct HostSteeringTest : testing::Test {
    HostSteeringTest() {
        cluster.self.set_feature_level(model::kHostViewLevel);
        host().set_name("h");
        host().set_nqn("nqn.h");
        for (const std::uint32_t number : {0U, 1U}) {
            v1::Volume& made = frontend(number);
            made.set_name(model::frontend_name("v", number));
            made.set_uuid("f" + std::to_string(number));
            made.set_mode(v1::MODE_ACTIVE_ACTIVE);
            made.set_node("n" + std::to_string(number));
            if (number != 0) {
                made.mutable_frontend_of()->set_volume_uuid("f0");
                made.mutable_frontend_of()->set_number(number);
            }
            made.set_redundancy(v1::REDUNDANCY_MULTI_ACTIVE);
            v1::LogicalDisk& member = *made.add_legs()->add_members();
            member.set_uuid("gate");
            member.set_sync(v1::LogicalDisk::IN_SYNC);
            v1::NodeStatus& status = statuses.online[made.node()];
            status.add_volumes()->set_uuid(made.uuid());
            status.mutable_volumes(0)->set_health(v1::HEALTH_OK);
            auto& group = *status.mutable_host_connections()->add_groups();
            group.add_controllers(made.uuid());
            group.add_host_nqns("nqn.h");
        }
        frontend(0).add_hosts("h");
    }
    v1::Host& host() { return cluster.hosts["h"]; }
    v1::Volume& frontend(std::uint32_t number) {
        return cluster.volumes[model::frontend_name("v", number)];
    }
    void disconnect(const std::string& node) {
        statuses.online.at(node).mutable_host_connections()->clear_groups();
    }
    void complete_fence() {
        model::record_release(frontend(0));
        model::record_receipt(frontend(0), "gate");
    }
    /// Records the first change, and returns the seconds until it; -1 if there is none in a minute.
    int wait() {
        for (int second = 0; second < 60; ++second, time += std::chrono::seconds(1)) {
            const auto changes = steering.decide(cluster, statuses, true, time, 1);
            if (!changes.empty()) {
                for (const v1::Volume& volume : changes.front().volumes) {
                    cluster.volumes.at(volume.name()) = volume;
                }
                return second;
            }
        }
        return -1;
    }
    std::string steered_to() {
        return model::frontend_for(frontend(0), model::attachment_of(frontend(0), "nqn.h"));
    }

    model::Cluster cluster;
    store::Statuses statuses;
    HostSteering steering;
    HostSteering::Time time;
};

TEST_F(HostSteeringTest, HostMovesOnlyAfterTheFenceIsComplete) {
    EXPECT_EQ(wait(), -1);
    model::fence(frontend(0));
    EXPECT_EQ(wait(), -1);
    complete_fence();
    EXPECT_EQ(wait(), 0);
    EXPECT_EQ(steered_to(), "f1");
    EXPECT_EQ(wait(), -1);
}

TEST_F(HostSteeringTest, FrontendIsFencedForAHostThatReachesOnlyAnother) {
    disconnect("n0");
    EXPECT_EQ(std::chrono::seconds(wait()), timers::kOwnerCutOff);
    EXPECT_TRUE(frontend(0).fenced());
    EXPECT_EQ(steered_to(), "f0");
}

TEST_F(HostSteeringTest, FrontendThatLacksALegIsFencedOnlyIfAnotherServes) {
    for (auto& [node, status] : statuses.online) {
        status.mutable_volumes(0)->add_unreached("gate");
    }
    EXPECT_EQ(wait(), -1);
    statuses.online.at("n1").mutable_volumes(0)->clear_unreached();
    EXPECT_EQ(std::chrono::seconds(wait()), timers::kOwnerCutOff);
    EXPECT_TRUE(frontend(0).fenced());
}

TEST_F(HostSteeringTest, DisconnectedHostCausesNoFence) {
    disconnect("n0");
    disconnect("n1");
    EXPECT_EQ(wait(), -1);
}

TEST_F(HostSteeringTest, HostWaitsForTheOnlyFrontendThatItReaches) {
    disconnect("n1");
    model::fence(frontend(0));
    complete_fence();
    EXPECT_EQ(wait(), -1);
}

}  // namespace
}  // namespace dnvme::daemon
