// SPDX-License-Identifier: Apache-2.0
#include "health/node_status.h"

#include <gmock/gmock.h>

#include "fixtures/mirror.h"
#include "model/names.h"

namespace dnvme::daemon {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

/// n2 has a standby that is exported on two ports. A third port exports another subsystem.
struct NodeStatusTest : Mirror {
    NodeStatusTest() {
        seen.node = "n2";
        volume().add_hosts("h1");
        for (const std::uint16_t service : {4420, 4421, 4422}) {
            plan::NvmetPort& port = seen.kernel.ports[service];
            port.service = service;
            port.subsystems = {service == 4422 ? "other" : model::subsystem_nqn("uuid-v")};
        }
        seen.kernel.peers.emplace();
    }
    v1::NodeStatus status() {
        seen.cluster = cluster;
        return make_status(seen, {}, 0);
    }

    Observation seen;
};

TEST_F(NodeStatusTest, ReportsHostsConnectedToItsControllers) {
    seen.kernel.peers = {
        {{"", 4420}, {{"b", {}}}}, {{"", 4421}, {{"a", {}}, {"b", {}}}}, {{"", 4422}, {{"c", {}}}}};
    v1::Volume& second = cluster.volumes["v2"] = volume();
    second.set_uuid("uuid-v2");
    const v1::NodeStatus reported = status();
    ASSERT_EQ(reported.connected_size(), 2);
    EXPECT_THAT(reported.connected(0).addresses(), IsEmpty()) << "an empty list is reported too";
    EXPECT_THAT(reported.connected(0).volumes(), ElementsAre("uuid-v2"));
    EXPECT_THAT(reported.connected(1).addresses(), ElementsAre("a", "b"));
    EXPECT_THAT(reported.connected(1).volumes(), ElementsAre("uuid-v"));
}

TEST_F(NodeStatusTest, VolumesWithSameHostsShareOneEntry) {
    (cluster.volumes["v2"] = volume()).set_uuid("uuid-v2");
    const v1::NodeStatus reported = status();
    ASSERT_EQ(reported.connected_size(), 1);
    EXPECT_THAT(reported.connected(0).volumes(), ElementsAre("uuid-v", "uuid-v2"));
}

TEST_F(NodeStatusTest, FurtherFrontendHasTheHostsOfTheFirst) {
    v1::Volume& frontend = cluster.volumes["v/frontend1"] = volume();
    frontend.set_uuid("uuid-frontend");
    frontend.set_mode(v1::MODE_ACTIVE_ACTIVE);
    frontend.mutable_frontend_of()->set_volume_uuid(volume().uuid());
    frontend.clear_hosts();
    EXPECT_THAT(status().connected(0).volumes(), ElementsAre("uuid-frontend", "uuid-v"));
}

/// No gate holds I/O for the member, because the leg has not started yet.
TEST_F(NodeStatusTest, MemberThatANewOwnerSparesIsUnreached) {
    volume().set_owner(1);
    member(0).set_uuid("uuid-far");
    EXPECT_THAT(status().volumes(0).unreached(), IsEmpty());
    seen.spared = {"uuid-far"};
    EXPECT_THAT(status().volumes(0).unreached(), ElementsAre("uuid-far"));
}

TEST_F(NodeStatusTest, OmitsConnectedHostsIfUnknownOrIrrelevant) {
    seen.kernel.peers.reset();
    EXPECT_THAT(status().connected(), IsEmpty());
    seen.kernel.peers.emplace();
    seen.node = "n4";
    EXPECT_THAT(status().connected(), IsEmpty()) << "it has no controller";
    seen.node = "n2";
    volume().clear_hosts();
    EXPECT_THAT(status().connected(), IsEmpty());
    volume().add_hosts("h1");
    volume().clear_standbys();
    EXPECT_THAT(status().connected(), IsEmpty()) << "there is no standby to compare with";
}

}  // namespace
}  // namespace dnvme::daemon
