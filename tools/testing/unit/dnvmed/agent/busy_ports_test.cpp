// SPDX-License-Identifier: Apache-2.0
// TCP ports and nvmet port ids that other software holds.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/three_nodes.h"
#include "plan/state/portals.h"

namespace dnvme::daemon {
namespace {

std::set<int> listening_ports(const plan::KernelState& kernel) {
    std::set<int> services;
    for (const auto& [id, port] : kernel.ports) {
        if (!port.subsystems.empty()) {
            services.insert(port.service);
        }
    }
    return services;
}

TEST(BusyPortOffsets, CountOnlyConflictsWithAPortal) {
    v1::Node node;
    for (const char* address : {"192.0.2.1", "2001:db8::1"}) {
        v1::Portal& portal = *node.add_portals();
        portal.set_address(address);
        portal.set_port(node.portals_size() == 1 ? 4420 : 30000);
    }
    plan::KernelState kernel;
    kernel.foreign_listeners = {{"0.0.0.0", 22},     {"0.0.0.0", 4421}, {"192.0.2.1", 4422},
                                {"127.0.0.1", 4423}, {"::", 4424},      {"::", 30005}};
    kernel.foreign_ports[7] = {.id = 7, .address = "192.0.2.9", .service = 80, .subsystems = {}};
    kernel.foreign_ports[8] = {.id = 8, .address = "", .service = 0, .subsystems = {}};
    EXPECT_THAT(plan::busy_port_offsets(node, 1, kernel), testing::ElementsAre(1, 2, 5, 6));
}

class BusyPorts : public Machine {
  protected:
    void SetUp() override { set_up_node(); }
    /// Another program gets the port while the node boots.
    void reboot_with_busy_port() {
        ASSERT_DONE(create_volume("v1"));
        ASSERT_DONE(attach("v1", "h1"));
        sim_.reboot();
        sim_.have_listeners({{"0.0.0.0", 4420}});
        restart_daemon();
    }
};

TEST_F(BusyPorts, CreateSkipsBusyPorts) {
    sim_.have_listeners({{"0.0.0.0", 4420}, {"192.0.2.1", 4421}});
    ASSERT_DONE(create_volume("v1"));
    EXPECT_EQ(cluster().volumes.at("v1").port_offset(), 2U);
}

TEST_F(BusyPorts, FirstAttachMovesOffBusyPorts) {
    ASSERT_DONE(create_volume("v1", 1ULL << 30, 1, v1::REDUNDANCY_NONE, 1));
    sim_.have_listeners({{"0.0.0.0", 4420}, {"0.0.0.0", 4421}});
    ASSERT_DONE(attach("v1", "h1"));
    EXPECT_THAT(listening_ports(sim_.state()), testing::ElementsAre(4422, 4423));
}

TEST_F(BusyPorts, AttachedVolumeWaitsForItsPort) {
    reboot_with_busy_port();
    ASSERT_EQ(agent_->last().failed.size(), 1U);
    ASSERT_DONE(create_host("h2", kOtherNqn));
    EXPECT_REFUSED(attach("v1", "h2"), Code::precondition, "listens on TCP port 4420",
                   "node set n1 --move-busy-ports");
    sim_.have_listeners({});
    EXPECT_TRUE(agent_->reconcile().settled());
    EXPECT_THAT(listening_ports(sim_.state()), testing::ElementsAre(4420));
}

TEST_F(BusyPorts, AttachedVolumeMovesOnRequest) {
    reboot_with_busy_port();
    v1::SetNodeRequest request;
    request.set_name("n1");
    request.set_move_busy_ports(true);
    ASSERT_DONE(run(set_node, request));
    EXPECT_THAT(last_.events.front().plan().warnings(),
                testing::ElementsAre(testing::HasSubstr("host connect")));
    EXPECT_TRUE(agent_->last().settled());
    EXPECT_THAT(listening_ports(sim_.state()), testing::ElementsAre(4421));
}

using BusyPortsOfMembers = ThreeNodes;

TEST_F(BusyPortsOfMembers, MemberExportMovesOffBusyPortAutomatically) {
    const std::set<int> before = listening_ports(node("n2").kernel());
    ASSERT_EQ(before.size(), 1U);
    node("n2").inject([&](sys::Simulator& sim) {
        sim.clear_nvmet();
        sim.have_listeners({{"0.0.0.0", static_cast<std::uint16_t>(*before.begin())}});
    });
    node("n2").reconcile();
    EXPECT_TRUE(wires_.eventually([&] {
        const std::set<int> now = listening_ports(node("n2").kernel());
        return now.size() == 1 && now != before && is_served_by("n1");
    }));
}

}  // namespace
}  // namespace dnvme::daemon
