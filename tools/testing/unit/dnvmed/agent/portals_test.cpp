// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "fixtures/machine.h"
#include "fixtures/nodes.h"
#include "model/layout.h"

namespace dnvme::daemon {
namespace {

constexpr std::uint16_t kFirst = 1;
constexpr std::uint16_t kSecond = kFirst + model::kMaxPortOffset + 1;

bool is_open(const plan::KernelState& kernel, std::uint16_t port) {
    const auto there = kernel.ports.find(port);
    return there != kernel.ports.end() && !there->second.inaccessible;
}

/// The kernel raises no event when a host connects.
TEST(Portals, OpensPortalThatMostHostsHaveReached) {
    TestNode node("n1", std::make_unique<Line>(std::move(store::open_sqlite(":memory:").value())),
                  std::make_shared<sys::Simulator>());
    v1::CreateNodeRequest request;
    request.set_name("n1");
    for (const char* address : {"192.0.2.1", "198.51.100.1"}) {
        v1::Portal* portal = request.add_portals();
        portal->set_address(address);
        portal->set_port(4420);
    }
    ASSERT_DONE(node.run(create_node, request));
    ASSERT_DONE(node.create_disk("/dev/sim0", "d1"));
    ASSERT_DONE(node.create_volume("v1"));
    ASSERT_DONE(node.create_host("h1"));
    ASSERT_DONE(node.attach("v1", "h1"));
    EXPECT_TRUE(is_open(node.kernel(), kFirst));
    EXPECT_FALSE(is_open(node.kernel(), kSecond));
    node.inject([](sys::Simulator& machine) {
        machine.have_peers({"198.51.100.9"}, {.address = "198.51.100.1", .service = 4420});
    });
    EXPECT_TRUE(eventually([&] { return is_open(node.kernel(), kSecond); }));
    EXPECT_FALSE(is_open(node.kernel(), kFirst));

    const auto listens = [&] { return !node.kernel().ports[kSecond].subsystems.empty(); };
    node.inject([](sys::Simulator& machine) { machine.have_addresses({"192.0.2.1"}); });
    EXPECT_TRUE(eventually([&] { return is_open(node.kernel(), kFirst) && !listens(); }));
    node.inject([](sys::Simulator& machine) {
        machine.have_addresses({"192.0.2.1", "198.51.100.1"});
    });
    EXPECT_TRUE(eventually(listens)) << "a new address must be detected without an event too";
}

}  // namespace
}  // namespace dnvme::daemon
