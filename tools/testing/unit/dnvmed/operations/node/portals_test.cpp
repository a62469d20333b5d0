// SPDX-License-Identifier: Apache-2.0
// node set --portal, --add-portal and --remove-portal.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/three_nodes.h"
#include "model/portal_list.h"

namespace dnvme::daemon {
namespace {

v1::SetNodeRequest replace_portal(const std::string& node, const std::string& address,
                                  std::uint32_t port = 4420) {
    v1::SetNodeRequest request;
    request.set_name(node);
    v1::Portal& portal = *request.add_portals();
    portal.set_address(address);
    portal.set_port(port);
    return request;
}

v1::SetNodeRequest add_portal(const std::string& node, const std::string& address) {
    v1::SetNodeRequest request = replace_portal(node, address);
    request.mutable_add_portals()->Swap(request.mutable_portals());
    return request;
}

class NodePortals : public Machine {
  protected:
    void SetUp() override {
        set_up_volume(0);
        sim_.have_addresses({"192.0.2.1", "192.0.2.2", "2001:db8::1"});
    }
    Status remove(const std::string& address, bool force = false) {
        v1::SetNodeRequest request;
        request.set_name("n1");
        request.add_remove_portals(address);
        request.set_force(force);
        return run(set_node, request);
    }
    std::string portals() { return model::portal_list(cluster().nodes.at("n1")); }
};

TEST_F(NodePortals, AddingPortalDoesNotDisturbHosts) {
    ASSERT_DONE(run(set_node, add_portal("n1", "2001:DB8:0::0001")));
    EXPECT_EQ(portals(), "192.0.2.1:4420, [2001:db8::1]:4420");
    EXPECT_THAT(last_.steps(), testing::Not(testing::Contains(testing::HasSubstr("unlink"))));
    EXPECT_TRUE(sim_.state().ports.at(16385).inaccessible);
    ASSERT_DONE(remove("2001:db8:0:0::1"));
    EXPECT_THAT(last_.steps(), testing::Each(testing::HasSubstr("16385")));
}

TEST_F(NodePortals, ReplacingMovesTheExports) {
    ASSERT_DONE(run(set_node, replace_portal("n1", "::ffff:192.0.2.2", 5000)));
    EXPECT_EQ(portals(), "192.0.2.2:5000");
    EXPECT_THAT(last_.events.front().plan().warnings(),
                testing::ElementsAre(testing::HasSubstr("the paths of volume v1 change")));
    const plan::NvmetPort port = sim_.state().ports.at(1);
    EXPECT_EQ(port.address, "192.0.2.2");
    EXPECT_EQ(port.service, 5000);
    EXPECT_EQ(port.subsystems.size(), 1U);
}

TEST_F(NodePortals, RejectsInvalidPortalChanges) {
    ASSERT_DONE(create_volume("v2"));
    EXPECT_REFUSED(remove("192.0.2.1"), Code::invalid, "has 0 portals");
    EXPECT_REFUSED(remove("192.0.2.2"), Code::not_found, "it has 192.0.2.1:4420");
    EXPECT_REFUSED(run(set_node, add_portal("n1", "::ffff:192.0.2.1")), Code::invalid, "twice");
    EXPECT_REFUSED(run(set_node, add_portal("n1", "192.0.2.7")), Code::precondition,
                   "no active interface", "--force");
    EXPECT_REFUSED(run(set_node, replace_portal("n1", "192.0.2.1", 65535)), Code::invalid,
                   "too high");
    for (const char* address : {"FE80::1", "febf::1", "ff02::1", "0::0", "224.0.0.1", "0.0.0.0"}) {
        EXPECT_REFUSED(run(set_node, add_portal("n1", address)), Code::invalid,
                       "cannot be a portal");
    }
}

TEST_F(NodePortals, OnlyPathOfAHostIsRemovedOnlyByForce) {
    ASSERT_DONE(run(set_node, add_portal("n1", "192.0.2.2")));
    sim_.have_peers({"192.0.2.8", "192.0.2.9"}, {.address = "192.0.2.1", .service = 4420});
    sim_.have_peers({"192.0.2.8"}, {.address = "192.0.2.2", .service = 4420});
    EXPECT_REFUSED(remove("192.0.2.1"), Code::precondition, "hosts of volume v1", "--add-portal");
    ASSERT_DONE(remove("192.0.2.1", true));
    EXPECT_EQ(portals(), "192.0.2.2:4420");
}

/// Invariant 6: the creation of a port waits for the commands that came through the removed one.
TEST_F(NodePortals, RemainingPortalOpensOnlyAfterTheOpenOneHasDrained) {
    ASSERT_DONE(run(set_node, add_portal("n1", "192.0.2.2")));
    sim_.have_peers({"192.0.2.8"}, {.address = "192.0.2.2", .service = 4420});
    agent_->reconcile();
    sim_.have_peers({"192.0.2.8"}, {.address = "192.0.2.1", .service = 4420});
    ASSERT_FALSE(sim_.state().ports.at(16385).inaccessible);
    ASSERT_DONE(remove("192.0.2.2"));
    EXPECT_THAT(
        last_.steps(),
        testing::ElementsAre(testing::StartsWith("unlink"), testing::StartsWith("unlink"),
                             "remove nvmet port 1", "remove nvmet port 16385",
                             "create nvmet port 1 at 192.0.2.1:4420", testing::StartsWith("link")));
}

using PortalsOfOtherNodes = ThreeNodes;

/// Invariant 6: another node cannot reach a member at two addresses at the same time.
TEST_F(PortalsOfOtherNodes, MembersListenOnlyOnFirstPortal) {
    v1::RelayedRequest request;
    *request.mutable_set_node() = add_portal("n2", "192.0.2.2");
    const grpc::Status done = node("n1").relay(request);
    ASSERT_TRUE(done.ok()) << done.error_message();
    EXPECT_EQ(loaded().cluster.nodes.at("n2").portals_size(), 2);
    EXPECT_EQ(node("n2").kernel().ports.size(), 1U);
}

TEST_F(PortalsOfOtherNodes, OfflineNodeNeedsForce) {
    nodes_.erase("n3");
    v1::SetNodeRequest request = replace_portal("n3", "192.0.2.3");
    const Status refused = node("n1").run(set_node, request);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(), testing::HasSubstr("is offline"));
    request.set_force(true);
    ASSERT_DONE(node("n1").run(set_node, request));
}

TEST_F(PortalsOfOtherNodes, AddressOfAnotherNodeIsRefused) {
    ASSERT_DONE(node("n3").run(set_node, replace_portal("n3", "192.0.2.3")));
    const Status refused = node("n2").run(set_node, add_portal("n2", "192.0.2.3"));
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(), testing::HasSubstr("is a portal of node 'n3'"));
}

}  // namespace
}  // namespace dnvme::daemon
