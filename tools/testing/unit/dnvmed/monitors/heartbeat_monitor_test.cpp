// SPDX-License-Identifier: Apache-2.0
#include "monitors/heartbeat_monitor.h"

#include <gmock/gmock.h>

#include "fixtures/mirror.h"

namespace dnvme::daemon {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// The daemon of n1 is offline, and n2 monitors its heartbeats.
struct HeartbeatMonitorTest : Mirror {
    HeartbeatMonitorTest() {
        cluster.nodes["n1"].add_portals()->set_address("a");
        lose("n1", {});
    }
    /// The remaining wait for @p lease after a silence of @p silence, or none if n1 counts as
    /// silent.
    std::optional<milliseconds> waits(seconds lease, milliseconds silence) {
        const plan::Peers peers = {{{"", 4420}, {{"a", silence}, {"host", {}}}},
                                   {{"", 4421}, {{"a", silence + seconds(1)}}}};
        const auto left = HeartbeatMonitor("n2", lease).report(cluster, statuses, peers, reported);
        EXPECT_EQ(reports_offline_nodes(statuses, reported), !left);
        return left;
    }

    v1::NodeStatus reported;
};

TEST_F(HeartbeatMonitorTest, TimeoutExceedsKeepAliveInterval) {
    EXPECT_EQ(waits(seconds(5), milliseconds(5400)), milliseconds(100));
    EXPECT_EQ(waits(seconds(5), milliseconds(5500)), std::nullopt);
    EXPECT_EQ(waits(seconds(60), milliseconds(5500)), std::nullopt);
}

TEST_F(HeartbeatMonitorTest, TimeoutFollowsLeaseIfMembersAreProbed) {
    EXPECT_EQ(waits(seconds(2), milliseconds(2400)), milliseconds(100));
    EXPECT_EQ(waits(seconds(2), milliseconds(2500)), std::nullopt);
}

TEST_F(HeartbeatMonitorTest, TimeoutIsNotShortenedWithoutMemberProbes) {
    const v1::Volume probed = volume();
    member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_EQ(waits(seconds(2), milliseconds(2500)), seconds(3));
    volume() = probed;
    volume().clear_standbys();
    EXPECT_EQ(waits(seconds(2), milliseconds(2500)), seconds(3));
    volume() = probed;
    volume().mutable_legs(0)->set_lease_ms(9000);
    EXPECT_EQ(waits(seconds(2), milliseconds(2500)), seconds(3));
    volume() = probed;
    volume().set_owner(2);
    EXPECT_EQ(waits(seconds(2), milliseconds(2500)), seconds(3));
}

TEST_F(HeartbeatMonitorTest, NoConnectionIsSilenceButUnknownPeersAreNot) {
    const HeartbeatMonitor monitor("n2", seconds(5));
    monitor.report(cluster, statuses, plan::Peers(), reported);
    EXPECT_THAT(reported.silent(), testing::ElementsAre("n1"));
    monitor.report(cluster, statuses, std::nullopt, reported);
    EXPECT_THAT(reported.silent(), testing::IsEmpty());
}

TEST_F(HeartbeatMonitorTest, ReportsOnlyUnexpectedDisconnects) {
    const auto hung_up = [&](const std::string& observer, const std::string& address) {
        return HeartbeatMonitor(observer, seconds(5))
            .hung_up(cluster, {{{"", 4420}, {{address, {}}}}});
    };
    EXPECT_THAT(hung_up("n2", "a"), testing::ElementsAre("n1"));
    EXPECT_THAT(hung_up("n2", "host"), testing::IsEmpty());
    EXPECT_THAT(hung_up("n1", "a"), testing::IsEmpty()) << "a node does not report itself";
    EXPECT_THAT(hung_up("n3", "a"), testing::IsEmpty()) << "n3 has no member";
    const v1::Volume served = volume();
    const std::vector<std::function<void()>> reasons = {
        [&] { volume().set_deleting(true); },
        [&] { volume().clear_standbys(); },
        [&] { volume().mutable_legs(0)->set_formatted(false); },
        [&] { volume().mutable_owner_change()->set_released(false); },
        [&] { volume().mutable_owner_change()->set_released(true); },
        [&] { member(1).set_sync(v1::LogicalDisk::STALE); },
    };
    for (const auto& reason : reasons) {
        volume() = served;
        reason();
        EXPECT_THAT(hung_up("n2", "a"), testing::IsEmpty()) << volume().DebugString();
    }
}

}  // namespace
}  // namespace dnvme::daemon
