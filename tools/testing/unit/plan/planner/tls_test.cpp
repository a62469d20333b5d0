// SPDX-License-Identifier: Apache-2.0
// NVMe/TCP with TLS: ports, connections and their keys.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/sample.h"
#include "fixtures/world.h"
#include "model/cluster_keys.h"
#include "model/names.h"
#include "model/topology.h"

namespace dnvme::plan {
namespace {

using testing::Each;
using testing::ElementsAre;
using testing::Field;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;
using testing::SizeIs;

/// n1 owns a mirror with TLS on all connections. It has a member on n2.
class TlsPlan : public testing::Test {
  protected:
    TlsPlan() {
        v1::Volume& made = add_volume(world_.store, "v0", 1, v1::REDUNDANCY_RAID1);
        place(world_.store, made, "n1");
        made.set_tls_hosts(true);
        made.mutable_legs(0)->set_tls(true);
        attach(made, "h0");
        world_.store.key_ring = ring_;
        const std::string id = rotate();
        for (const char* node : {"n1", "n2"})
            world_.store.node_keys[node] = {.key_ids = {id}, .export_key_id = id};
        give_host_a_secret();
    }
    std::string rotate() { return ring_->generate(world_.store.self.uuid(), 1).value(); }
    v1::Volume& volume() { return world_.store.volumes.at("v0"); }
    v1::Host& host() { return world_.store.hosts.at("h0"); }
    KernelState& kernel(const std::string& node) { return world_.kernels[node]; }
    void give_host_a_secret() {
        *host().mutable_secret() =
            model::new_wrapped_key(world_.store, keys::kDhchapKeyBytes, host().uuid()).value();
    }

    World world_{nodes_with_disks(2)};
    std::shared_ptr<keys::KeyRing> ring_ = std::make_shared<keys::KeyRing>();
};

TEST_F(TlsPlan, BothEndsUseTlsAndHaveTheSameKey) {
    world_.settle();
    for (const char* node : {"n1", "n2"}) {
        EXPECT_THAT(kernel(node).ports,
                    ElementsAre(Pair(testing::_, Field(&NvmetPort::tls, true))));
    }
    EXPECT_THAT(kernel("n1").connections,
                ElementsAre(Pair(testing::_, Field(&Connection::tls, true))));
    ASSERT_THAT(kernel("n2").psks, SizeIs(1));
    EXPECT_THAT(kernel("n1").psks, testing::Contains(*kernel("n2").psks.begin()));
    EXPECT_THAT(kernel("n1").psks, SizeIs(3)) << "the host has a key for each kind of labels";
}

TEST_F(TlsPlan, AHostWithoutASecretIsNotAdmitted) {
    host().clear_secret();
    world_.settle();
    EXPECT_THAT(kernel("n1").subsystems.at(model::subsystem_nqn(volume().uuid())).allowed_hosts,
                IsEmpty());
    EXPECT_THAT(kernel("n1").ports, IsEmpty());
}

TEST_F(TlsPlan, ANodeThatStopsAuthenticatingIsNotAdmitted) {
    world_.store.node_keys["n1"].no_authentication = "turned off";
    world_.run("n2");
    EXPECT_THAT(kernel("n2").ports, IsEmpty());
}

TEST_F(TlsPlan, ANewKeyIsAddedBeforeTheOldOneIsRemoved) {
    world_.settle();
    const std::string second = rotate();
    EXPECT_THAT(sentences(world_.plan("n2")),
                ElementsAre(HasSubstr("add a TLS key"), HasSubstr("set the secret"),
                            HasSubstr("remove a TLS key")));
    world_.settle();
    world_.store.node_keys["n2"].export_key_id = second;
    EXPECT_THAT(sentences(world_.plan("n1")),
                ElementsAre(HasSubstr("add a TLS key"), HasSubstr("with a new secret"),
                            HasSubstr("remove a TLS key")));
    world_.settle();
    EXPECT_THAT(kernel("n1").psks, testing::IsSupersetOf(kernel("n2").psks));
}

TEST_F(TlsPlan, TheKeysOfAHostChangeWithItsSecretAndEndWithItsAttachment) {
    world_.settle();
    const std::set<std::string> before = kernel("n1").psks;
    give_host_a_secret();
    world_.settle();
    EXPECT_THAT(kernel("n1").psks, SizeIs(before.size()));
    EXPECT_NE(kernel("n1").psks, before);
    volume().clear_hosts();
    world_.settle();
    EXPECT_EQ(kernel("n1").psks, kernel("n2").psks);
}

TEST_F(TlsPlan, TheKeysStayWithoutTheClusterKey) {
    world_.settle();
    world_.store.key_ring = std::make_shared<keys::KeyRing>();
    EXPECT_THAT(sentences(world_.plan("n1")), IsEmpty());
    EXPECT_THAT(sentences(world_.plan("n2")), IsEmpty());
}

TEST_F(TlsPlan, APortWithoutTlsIsReplaced) {
    volume().set_tls_hosts(false);
    world_.settle();
    volume().set_tls_hosts(true);
    world_.settle();
    EXPECT_THAT(kernel("n1").ports, ElementsAre(Pair(testing::_, Field(&NvmetPort::tls, true))));
}

TEST_F(TlsPlan, NoConnectIsTriedToANodeWithoutTlshdButAnExistingOneStays) {
    world_.store.node_keys["n2"].no_tls = "tlshd is suspended";
    world_.run("n2");
    EXPECT_THAT(sentences(world_.plan("n1")), Each(testing::Not(HasSubstr("connect to"))));
    world_.store.node_keys["n2"].no_tls.clear();
    world_.settle();
    world_.store.node_keys["n2"].no_tls = "tlshd is not running";
    EXPECT_THAT(sentences(world_.plan("n1")), IsEmpty());
}

}  // namespace
}  // namespace dnvme::plan
