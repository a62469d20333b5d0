// SPDX-License-Identifier: Apache-2.0
// Volumes with TLS: their records, their hosts, and nodes that cannot use TLS.
#include "model/tls.h"

#include <gmock/gmock.h>

#include "fixtures/machine.h"
#include "fixtures/three_nodes.h"
#include "ha/stuck_owner.h"
#include "scheduler/cluster_inventory.h"
#include "transfer/transfer_steps.h"

namespace dnvme::daemon {
namespace {

v1::CreateVolumeRequest with_tls(const std::string& name, v1::Tls tls) {
    v1::CreateVolumeRequest request;
    request.set_name(name);
    request.set_size_bytes(1ULL << 30);
    request.set_tls(tls);
    return request;
}

class TlsTest : public Machine {
  protected:
    void SetUp() override {
        set_up_node();
        ASSERT_TRUE(ring_->generate(cluster().self.uuid(), 0));
        agent_->use_keys(ring_);
    }
    Status create(v1::Tls tls) { return run(daemon::create_volume, with_tls("v1", tls)); }
    Status set_tls(v1::Tls tls) {
        v1::SetVolumeRequest request;
        request.set_name("v1");
        request.set_tls(tls);
        return run(set_volume, request);
    }
    Status authenticate(bool on) {
        v1::SetHostRequest request;
        request.set_name("h1");
        request.set_authenticate(on);
        return run(set_host, request);
    }
    v1::Volume volume(const std::string& name = "v1") { return cluster().volumes.at(name); }

    std::shared_ptr<keys::KeyRing> ring_ = std::make_shared<keys::KeyRing>();
};

TEST_F(TlsTest, HostsNeedASecret) {
    ASSERT_DONE(create(v1::TLS_HOSTS));
    EXPECT_REFUSED(attach("v1", "h1"), Code::precondition, "requires TLS", "--authenticate");
    ASSERT_DONE(authenticate(true));
    ASSERT_DONE(attach("v1", "h1"));
    EXPECT_TRUE(sim_.state().ports.begin()->second.tls);
    EXPECT_REFUSED(authenticate(false), Code::precondition, "requires TLS");
}

TEST_F(TlsTest, OnlyHostTlsCanChangeAndOnlyWhileDetached) {
    ASSERT_DONE(create(v1::TLS_NONE));
    EXPECT_REFUSED(set_tls(v1::TLS_ALL), Code::invalid, "--tls hosts or none");
    ASSERT_DONE(attach("v1", "h1"));
    EXPECT_REFUSED(set_tls(v1::TLS_HOSTS), Code::precondition, "detach it from h1");
    ASSERT_DONE(detach("v1", "h1"));
    ASSERT_DONE(set_tls(v1::TLS_HOSTS));
    EXPECT_TRUE(volume().tls_hosts() && volume().placement().needs_tls());
    ASSERT_DONE(set_tls(v1::TLS_NONE));
    EXPECT_FALSE(volume().tls_hosts() || volume().placement().needs_tls());
}

TEST_F(TlsTest, ANodeWithoutTlshdIsRefused) {
    sim_.lack_tls("tlshd is not running");
    EXPECT_THAT(create(v1::TLS_NODES).error().message(),
                testing::HasSubstr("node 'n1' cannot use TLS: tlshd is not running"));
    ASSERT_DONE(create(v1::TLS_NONE));
    EXPECT_REFUSED(set_tls(v1::TLS_HOSTS), Code::precondition, "node 'n1' cannot use TLS");
}

TEST_F(TlsTest, TheLossOfTlshdLeavesAVolumeManageable) {
    ASSERT_DONE(create(v1::TLS_ALL));
    ASSERT_DONE(authenticate(true));
    sim_.lack_tls("tlshd is not running");
    ASSERT_DONE(attach("v1", "h1"));
    ASSERT_DONE(detach("v1", "h1"));
    ASSERT_DONE(delete_volume("v1"));
}

TEST_F(TlsTest, FlattenedCloneKeepsHostAndNodeTls) {
    ASSERT_DONE(create(v1::TLS_ALL));
    v1::CreateVolumeRequest request;
    request.set_name("c1");
    request.set_source("v1");
    request.set_independent(true);
    ASSERT_DONE(run(daemon::create_volume, request));
    for (int round = 0; round < 12; ++round) {
        now_ += std::chrono::seconds(2);
        agent_->reconcile();
        sim_.finish_rebuilds();
    }
    const v1::Volume clone = volume("c1");
    ASSERT_NE(clone.legs(0).uuid(), volume().legs(0).uuid());
    EXPECT_TRUE(clone.tls_hosts());
    EXPECT_TRUE(model::has_tls_between_nodes(clone));
    EXPECT_TRUE(clone.placement().needs_tls());
}

TEST_F(TlsTest, SnapshotsAreAttachedAndExportedWithTls) {
    ASSERT_DONE(create(v1::TLS_HOSTS));
    v1::CreateSnapshotRequest snapshot;
    snapshot.add_volumes("v1");
    snapshot.set_name("s");
    ASSERT_DONE(run(create_snapshot, snapshot));
    EXPECT_REFUSED(attach("v1@s", "h1"), Code::precondition, "requires TLS");
    Transfer transfer = make_transfer("n1");
    v1::ExportRequest request;
    request.set_snapshot("v1@s");
    ASSERT_TRUE(operations_->begin(
        {[&](const Context& context) { return begin_export(context, request, transfer); }}, false,
        last_));
    EXPECT_TRUE(sim_.state().ports.begin()->second.tls);
    EXPECT_EQ(sim_.state().host_secrets.at(transfer.host.nqn()), transfer.secret);
}

class TlsOnThreeNodes : public ThreeNodes {
  protected:
    void lose_tlshd(const std::string& name) {
        nodes_.erase(name);  // a running daemon would report it only after ten seconds
        machines_.at(name)->lack_tls("tlshd is not running");
        start(name);
        ASSERT_TRUE(eventually([&] { return !model::why_no_tls(loaded().cluster, name).empty(); }));
    }
    Status create(const v1::CreateVolumeRequest& request) {
        return wires_.during([&] { return node("n1").run(daemon::create_volume, request); });
    }
};

TEST_F(TlsOnThreeNodes, PlacementAvoidsANodeWithoutTlsAndRefusesItByName) {
    lose_tlshd("n3");
    ASSERT_DONE(create(with_tls("v2", v1::TLS_NODES)));
    const model::Cluster records = loaded().cluster;
    const v1::Volume& made = records.volumes.at("v2");
    EXPECT_EQ(model::nodes_with_tls(records, model::Topology(records), made),
              (std::set<std::string>{"n1", "n2"}));
    EXPECT_EQ(plan::excluded_nodes(records, made.placement()), std::set<std::string>{"n3"});
    EXPECT_FALSE(plan::is_let_in(records, made.placement(), records.disks.at("d3")));

    v1::CreateVolumeRequest request = with_tls("v3", v1::TLS_HOSTS);
    request.add_standby_nodes("n3");
    EXPECT_THAT(create(request).error().message(), testing::HasSubstr("'n3' cannot use TLS"));
}

TEST_F(TlsOnThreeNodes, NodeThatLosesTlshdWarnsAndCannotTakeOver) {
    lose_tlshd("n3");
    ASSERT_DONE(create(with_tls("v2", v1::TLS_NODES)));
    const auto warnings = [&] {
        return std::ranges::count(node("n1").status().problems(), "TLS_UNAVAILABLE",
                                  &v1::Problem::code);
    };
    EXPECT_EQ(warnings(), 0);
    lose_tlshd("n2");
    EXPECT_TRUE(eventually([&] { return warnings() == 1; }));
    const store::Loaded now = loaded();
    const model::Topology topology(now.cluster);
    EXPECT_EQ(why_unfit(topology, now.statuses, now.cluster.volumes.at("v2"), "n2"),
              "it cannot use TLS");
    EXPECT_EQ(why_unfit(topology, now.statuses, now.cluster.volumes.at("v1"), "n2"), std::nullopt);
}

TEST_F(TlsOnThreeNodes, AllPortsOfAnActiveActiveVolumeRequireTls) {
    v1::CreateHostRequest host;
    host.set_name("h1");
    host.set_nqn(kHostNqn);
    host.set_authenticate(true);
    ASSERT_TRUE(eventually([&] { return node("n1").run(create_host, host).has_value(); }));
    ASSERT_DONE(wires_.during([&] { return node("n1").delete_volume("v1"); }));
    v1::CreateVolumeRequest request = with_two_actives("big", v1::MODE_ACTIVE_ACTIVE);
    request.set_tls(v1::TLS_ALL);
    ASSERT_DONE(create(request));
    v1::AttachRequest attachment;
    attachment.set_volume("big");
    attachment.set_host("h1");
    attachment.set_retries(v1::RETRIES_ASK);
    ASSERT_DONE(wires_.during([&] { return node("n1").run(attach_volume, attachment); }));
    std::size_t ports = 0;
    for (const auto& [name, one] : nodes_) {
        const plan::KernelState kernel = one->kernel();
        for (const auto& [id, port] : kernel.ports) {
            EXPECT_TRUE(port.tls || port.subsystems.empty()) << name << " " << id;
            ports += port.subsystems.size();
        }
        for (const auto& [nqn, connection] : kernel.connections) {
            EXPECT_TRUE(connection.tls) << name;
        }
    }
    EXPECT_GE(ports, 4U);
}

}  // namespace
}  // namespace dnvme::daemon
