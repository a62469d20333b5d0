// SPDX-License-Identifier: Apache-2.0
#include "agent/isolation.h"

#include <gmock/gmock.h>

#include "fixtures/mirror.h"
#include "model/failover_timers.h"

namespace dnvme::daemon {
namespace {

/// A leg has controllers on three nodes. n1 has a broken connection, and its probes get no answer.
struct IsolationTest : Mirror {
    IsolationTest() {
        volume().mutable_leg_of()->set_volume_uuid("uuid-top");
        for (auto& [name, node] : cluster.nodes) {
            node.clear_portals();
            node.add_portals()->set_address(name);
            node.add_portals()->set_address("for hosts");
        }
        actual.connections["member"].live = false;
    }
    bool probe_portal(const std::vector<v1::Portal>& portals) {
        std::ranges::transform(portals, std::back_inserter(asked), &v1::Portal::address);
        return is_answered;
    }
    bool is_isolated() {
        store::Loaded records;
        records.cluster = cluster;
        records.statuses = statuses;
        isolation.poll(records, actual);
        return records.cluster.isolated.contains("n1");
    }

    plan::KernelState actual;
    std::vector<std::string> asked;
    bool is_answered = false;
    std::chrono::steady_clock::time_point now;
    Isolation isolation{"n1", std::bind_front(&IsolationTest::probe_portal, this),
                        [this] { return now; }};
};

TEST_F(IsolationTest, ProbesOnlyFirstPortalsAndNotOnEveryPoll) {
    EXPECT_TRUE(is_isolated());
    EXPECT_TRUE(is_isolated());
    EXPECT_THAT(asked, testing::ElementsAre("n2", "n3"));
}

TEST_F(IsolationTest, StaysIsolatedWithoutConnectionsUntilProbeSucceeds) {
    EXPECT_TRUE(is_isolated());
    actual.connections.clear();
    now += timers::kUnreachableFor;
    EXPECT_TRUE(is_isolated());
    is_answered = true;
    now += timers::kUnreachableFor;
    EXPECT_FALSE(is_isolated());
}

TEST_F(IsolationTest, SendsNoProbeWhileConnectionsAreLive) {
    actual.connections["member"].live = true;
    cluster.isolated = {"n1"};
    EXPECT_FALSE(is_isolated()) << "the report of the previous daemon is ignored";
    EXPECT_THAT(asked, testing::IsEmpty());
}

TEST_F(IsolationTest, NotIsolatedWithoutMultiActiveLegs) {
    volume().clear_leg_of();
    EXPECT_FALSE(is_isolated());
}

TEST_F(IsolationTest, NotIsolatedWithoutThirdOnlineNode) {
    statuses.online.erase("n3");
    EXPECT_FALSE(is_isolated());
}

}  // namespace
}  // namespace dnvme::daemon
