// SPDX-License-Identifier: Apache-2.0
// Daemons that share a store: in memory, and a real etcd.
#include <algorithm>
#include <cerrno>
#include <future>
#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/member_watch.h"
#include "base/unix_time.h"
#include "etcd_server.h"
#include "files.h"
#include "fixtures/machine.h"
#include "fixtures/nodes.h"
#include "model/owner_change.h"
#include "status/view.h"
#include "store/election.h"
#include "store/records.h"
#include "store/statuses.h"

namespace dnvme::daemon {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::IsEmpty;

/// The store that the daemons of a test share.
class Meeting {
  public:
    virtual ~Meeting() = default;
    virtual std::shared_ptr<store::Store> open(const std::string& node) = 0;
    /// Stops or resumes the store's answers to all clients.
    virtual void set_silent(bool silent) = 0;
};

class InMemory : public Meeting {
  public:
    std::shared_ptr<store::Store> open(const std::string& /*node*/) override { return store_; }
    void set_silent(bool /*silent*/) override {}

  private:
    std::shared_ptr<store::Store> store_ = std::move(store::open_sqlite(":memory:").value());
};

class InEtcd : public Meeting {
  public:
    InEtcd() : servers_(directory_ / "", 1) {}
    std::shared_ptr<store::Store> open(const std::string& node) override {
        auto options = servers_.options(node);
        options.attempt_timeout = std::chrono::milliseconds(1000);
        options.timeout = std::chrono::milliseconds(3000);
        return std::move(store::open_etcd(options).value());
    }
    void set_silent(bool silent) override { silent ? servers_.stop(0) : servers_.resume(0); }

  private:
    const TempDir directory_;
    store::EtcdServers servers_;
};

class ClusterTest : public testing::TestWithParam<std::string> {
  protected:
    void SetUp() override {
        if (GetParam() == "etcd" && !store::has_etcd()) {
            GTEST_SKIP() << "there is no etcd on this machine";
        }
        meeting_ = GetParam() == "etcd" ? std::unique_ptr<Meeting>(std::make_unique<InEtcd>())
                                        : std::make_unique<InMemory>();
        store_ = meeting_->open("test");
        n1_ = start("n1", sim1_);
        n2_ = start("n2", sim2_);
        ASSERT_DONE(n1_->create_node("n1"));
        ASSERT_DONE(n1_->create_node("n2"));
        ASSERT_DONE(n1_->create_host("h1"));
        ASSERT_DONE(n2_->create_disk("/dev/sim0", "d2"));
        // The disk appears in the node's status, which is published later.
        ASSERT_TRUE(eventually([&] { return knows_disk(); }));
    }

    std::unique_ptr<TestNode> start(const std::string& name, const Sim& sim) {
        return std::make_unique<TestNode>(name, std::make_unique<Line>(meeting_->open(name)), sim);
    }
    bool knows_disk() {
        const auto status = store::load(*store_).value().statuses.online["n2"];
        return status.disks_size() == 1;
    }
    model::Cluster cluster() { return store::load(*store_).value().cluster; }
    v1::VolumeView view(TestNode& node, const std::string& volume) {
        const auto seen = node.observe();
        return view_volume(seen, seen.cluster.volumes.at(volume));
    }
    /// Creates a mirror on both nodes, owned by n1. The simulated network runs during the request.
    Status create_mirror(std::uint32_t standbys = 0) {
        return Wires(nodes_).during(
            [&] { return n1_->create_volume("v1", standbys, v1::REDUNDANCY_RAID1); });
    }
    static bool has_frontend(TestNode& node) {
        const auto kernel = node.kernel();
        return std::ranges::any_of(kernel.dm, [](const auto& device) {
            return device.first.starts_with("DNVME-frontend-");
        });
    }
    v1::NodeView view_of_node(TestNode& node, const std::string& name) {
        const auto seen = node.observe();
        return view_node(seen, seen.cluster.nodes.at(name));
    }

    std::unique_ptr<Meeting> meeting_;
    std::shared_ptr<store::Store> store_;
    Sim sim1_ = std::make_shared<sys::Simulator>();
    Sim sim2_ = std::make_shared<sys::Simulator>();
    TestNodes nodes_;
    std::unique_ptr<TestNode>& n1_ = nodes_["n1"];
    std::unique_ptr<TestNode>& n2_ = nodes_["n2"];
};

/// No request, store write or kernel event triggers the retry.
TEST_P(ClusterTest, FailedStepIsRetriedWithoutTrigger) {
    ASSERT_DONE(n1_->create_volume("v1"));
    n2_->inject([](sys::Simulator& machine) {
        machine.reboot();
        machine.fail_matching("create dm device dnvme-frontend", EIO);
    });
    n2_->plug("/dev/sim0");
    ASSERT_TRUE(eventually([&] { return view(*n1_, "v1").health() == v1::HEALTH_DOWN; }));
    EXPECT_FALSE(has_frontend(*n2_));
    n2_->inject([](sys::Simulator& machine) { machine.fail_matching("", 0); });
    EXPECT_TRUE(eventually([&] { return has_frontend(*n2_); }));
}

INSTANTIATE_TEST_SUITE_P(Stores, ClusterTest, testing::Values("memory", "etcd"),
                         [](const auto& kind) { return kind.param; });

TEST_P(ClusterTest, CreatesAttachesAndDeletesVolumeOnAnotherNode) {
    ASSERT_DONE(n1_->create_volume("v1"));
    EXPECT_THAT(n1_->kernel().dm, IsEmpty());
    EXPECT_FALSE(n2_->kernel().dm.empty());
    ASSERT_EQ(n1_->events.back().volume().health(), v1::HEALTH_OK)
        << n1_->events.back().volume().problem();
    ASSERT_DONE(n1_->attach("v1", "h1"));
    EXPECT_FALSE(n2_->kernel().ports.empty());
    ASSERT_DONE(n1_->detach("v1", "h1"));
    EXPECT_TRUE(n2_->kernel().ports.empty());
    ASSERT_DONE(n1_->delete_volume("v1"));
    EXPECT_THAT(cluster().volumes, IsEmpty());
    EXPECT_THAT(n2_->kernel().dm, IsEmpty());
}

/// Further reconciles have nothing to do and run before the status is published.
TEST_P(ClusterTest, AwaitedStatusIsPublishedDespiteLaterIdleRuns) {
    ASSERT_DONE(n1_->create_volume("v1"));
    std::promise<void> begun;
    std::thread busy([&] {
        (void)n2_->ask<bool>([&](Daemon& daemon) -> Result<bool> {
            begun.set_value();
            const bool there =
                eventually([&] { return cluster().volumes.at("v1").hosts_size() == 1; });
            for (int run = 0; run < 3; ++run) {
                daemon.agent().reconcile();
            }
            return there;
        });
    });
    begun.get_future().wait();
    const Status attached = n1_->attach("v1", "h1");
    busy.join();
    ASSERT_TRUE(attached) << attached.error().message();
}

TEST_P(ClusterTest, ErrorOfAnotherNodeIsReportedAndUndone) {
    n2_->inject([](sys::Simulator& sim) { sim.fail_matching("create thin volume", EIO); });
    const Status done = n1_->create_volume("v1");
    ASSERT_FALSE(done);
    EXPECT_THAT(done.error().message(),
                AllOf(HasSubstr("node 'n2'"), HasSubstr("Input/output error"),
                      HasSubstr("the change was rolled back")));
    n2_->inject([](sys::Simulator& sim) { sim.fail_matching("", 0); });
    EXPECT_TRUE(eventually([&] { return cluster().volumes.empty(); }));
    EXPECT_THAT(n2_->kernel().dm, IsEmpty());
}

TEST_P(ClusterTest, OfflineNodeIsReportedAndBlocksAttach) {
    ASSERT_DONE(n1_->create_volume("v1"));
    n2_.reset();
    ASSERT_TRUE(eventually([&] {
        const auto node = view_of_node(*n1_, "n2");
        return node.registration() == v1::REGISTRATION_OFFLINE && node.since_unix_s() != 0;
    }));
    const Status attached = n1_->attach("v1", "h1");
    ASSERT_FALSE(attached);
    EXPECT_THAT(attached.error().message(), HasSubstr("node 'n2' is offline since"));
    EXPECT_THAT(cluster().volumes["v1"].hosts(), IsEmpty());
    EXPECT_EQ(view(*n1_, "v1").health(), v1::HEALTH_UNKNOWN);
    n2_ = start("n2", sim2_);
    ASSERT_TRUE(eventually([&] { return store::load(*store_).value().statuses.absent.empty(); }));
    ASSERT_TRUE(eventually([&] { return view(*n1_, "v1").health() == v1::HEALTH_OK; }));
    ASSERT_DONE(n1_->attach("v1", "h1"));
}

TEST_P(ClusterTest, VolumeTakesDisksOfSeveralNodes) {
    ASSERT_DONE(n1_->create_disk("/dev/sim0", "d1"));
    ASSERT_DONE(create_mirror());
    EXPECT_EQ(cluster().volumes["v1"].node(), "n1");
    EXPECT_TRUE(has_frontend(*n1_));
    EXPECT_EQ(n2_->kernel().dm.size(), 2U) << "the checksums and the gate of the member";
    EXPECT_EQ(n2_->kernel().subsystems.size(), 1U);
}

// The daemon of n2 receives no request for the deletion.
TEST_P(ClusterTest, AgentAppliesRecordsWrittenDirectlyToStore) {
    ASSERT_DONE(n2_->create_volume("v1"));
    auto loaded = store::load(*store_).value();
    v1::Volume volume = loaded.cluster.volumes["v1"];
    volume.set_deleting(true);
    ASSERT_DONE(store::Change(loaded).put(volume).commit(*store_));
    EXPECT_TRUE(eventually([&] { return n2_->kernel().dm.empty(); }));
    EXPECT_TRUE(eventually([&] { return cluster().volumes.empty(); }));
}

TEST_P(ClusterTest, OtherNodeBecomesLeaderWhenLeaderStops) {
    ASSERT_TRUE(eventually([&] { return !n1_->status().leader().empty(); }));
    const bool first = n1_->status().leader() == "n1";
    (first ? n1_ : n2_).reset();
    TestNode& left = first ? *n2_ : *n1_;
    EXPECT_TRUE(eventually([&] { return left.status().leader() == (first ? "n2" : "n1"); }));
}

TEST_P(ClusterTest, StoreOutageIsReportedAndKernelIsUnchanged) {
    ASSERT_DONE(n1_->create_volume("v1"));
    const auto before = n2_->kernel();
    n2_->cut(true);
    meeting_->set_silent(true);
    const Status done = n2_->create_host("h2");
    ASSERT_FALSE(done);
    EXPECT_EQ(done.error().code(), Code::conflict);
    EXPECT_THAT(done.error().message(),
                AllOf(HasSubstr(":memory:"), HasSubstr("has not answered since")));
    const auto status = n2_->status();
    EXPECT_FALSE(status.store().reachable());
    EXPECT_NE(status.store().since_unix_s(), 0);
    EXPECT_TRUE(n2_->kernel() == before);
    meeting_->set_silent(false);
    n2_->cut(false);
    EXPECT_TRUE(eventually([&] { return n2_->create_host("h2").has_value(); }));
    EXPECT_TRUE(n2_->kernel() == before);
}

TEST_P(ClusterTest, DaemonThatStartsWithoutItsStoreWaitsForIt) {
    ASSERT_DONE(n1_->create_volume("v1"));
    n2_.reset();
    sim2_->reboot();
    auto line = std::make_unique<Line>(meeting_->open("n2"));
    *line->cut = true;
    n2_ = std::make_unique<TestNode>("n2", std::move(line), sim2_);
    EXPECT_FALSE(n2_->create_host("h2"));
    EXPECT_THAT(n2_->kernel().dm, IsEmpty());
    n2_->cut(false);
    EXPECT_TRUE(eventually([&] { return !n2_->kernel().dm.empty(); }));
}

/// The simulated machines share no disks. owner_change_test.cpp covers the individual steps.
TEST_P(ClusterTest, StandbyIsOnTheOtherNode) {
    ASSERT_DONE(n1_->create_volume("v1", 1));
    const v1::VolumeView seen = view(*n1_, "v1");
    EXPECT_EQ(seen.controllers(0).node(), "n2") << "the node that has the disk";
    EXPECT_EQ(seen.controllers(1).node(), "n1");
    EXPECT_EQ(seen.controllers(1).subsystem_nqn(), seen.controllers(0).subsystem_nqn());
    EXPECT_TRUE(has_frontend(*n1_));
    EXPECT_TRUE(has_frontend(*n2_));
    EXPECT_EQ(seen.health(), v1::HEALTH_OK);
    ASSERT_DONE(n1_->delete_volume("v1"));
    EXPECT_TRUE(eventually([&] { return n1_->kernel().dm.empty() && n2_->kernel().dm.empty(); }));
}

TEST_P(ClusterTest, RejectsForcedActivateIfOwnerIsOnline) {
    ASSERT_DONE(n1_->create_volume("v1", 1));
    const Status refused = n1_->activate("v1", 1, true);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(),
                HasSubstr("is online: repeat the command without --force"));
    EXPECT_EQ(cluster().volumes.at("v1").epoch(), 1U);
}

/// The owner's node has the only member, so no other node can fence it.
TEST_P(ClusterTest, RejectsForcedActivateIfOnlyMemberIsOffline) {
    ASSERT_DONE(n1_->create_volume("v1", 1));
    n2_->cut(true);
    ASSERT_TRUE(eventually(
        [&] { return view_of_node(*n1_, "n2").registration() == v1::REGISTRATION_OFFLINE; }));
    const Status refused = n1_->activate("v1", 1, true);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(),
                HasSubstr("too few members on online nodes: it needs n2"));
    EXPECT_EQ(cluster().volumes.at("v1").epoch(), 1U);
    n2_->cut(false);
}

TEST_P(ClusterTest, VolumeOfALostNodeGetsAnotherOwner) {
    ASSERT_DONE(n1_->create_disk("/dev/sim0", "d1"));
    ASSERT_DONE(create_mirror(1));
    ASSERT_EQ(view(*n1_, "v1").controllers(0).node(), "n1");
    n2_->inject([](sys::Simulator& machine) { machine.have_peers({"192.0.2.1"}); });
    n1_->cut(true);
    ASSERT_TRUE(eventually(
        [&] { return view_of_node(*n2_, "n1").registration() == v1::REGISTRATION_OFFLINE; }));
    std::this_thread::sleep_for(std::chrono::seconds(2));
    EXPECT_EQ(cluster().volumes.at("v1").owner(), 0U) << "the owner's data path is still alive";
    n2_->inject([](sys::Simulator& machine) {
        machine.idle_for(model::lease_over({}));
        machine.have_peers({});
    });
    EXPECT_TRUE(eventually([&] { return cluster().volumes.at("v1").owner() == 1; }));
    EXPECT_TRUE(eventually([&] {
        const v1::Volume volume = cluster().volumes.at("v1");
        return model::lease_left(volume, volume.legs(0)).count() == 0;
    }));
    EXPECT_THAT(view_of_node(*n2_, "n1").problem(),
                HasSubstr("node n2 no longer receives its heartbeats"));
    EXPECT_TRUE(cluster().volumes.at("v1").owner_change().forced());
    n1_->cut(false);
    EXPECT_TRUE(eventually([&] { return cluster().volumes.at("v1").owner_change().released(); }));
}

/// The owner may have renewed its lease with the last I/O through the gate.
TEST_P(ClusterTest, ReceiptOfRecentlyUsedGateDoesNotEndLease) {
    ASSERT_DONE(n1_->create_disk("/dev/sim0", "d1"));
    ASSERT_DONE(create_mirror(1));
    const v1::Leg leg = cluster().volumes.at("v1").legs(0);
    EXPECT_EQ(leg.lease_ms(), model::kDefaultLeaseMs) << "recorded, as defaults can differ by node";
    n2_->inject([&](sys::Simulator& machine) {
        machine.idle_for(model::lease_over(leg) - std::chrono::milliseconds(1));
        machine.have_peers({});
    });
    n1_->cut(true);
    ASSERT_TRUE(eventually([&] {
        const v1::Volume volume = cluster().volumes.at("v1");
        const auto& receipts = volume.owner_change().receipts();
        return std::ranges::any_of(receipts, &v1::Receipt::drained);
    }));
    const v1::Volume volume = cluster().volumes.at("v1");
    EXPECT_EQ(model::lease_left(volume, volume.legs(0)).count(), 1);
    n1_->cut(false);
}

TEST_P(ClusterTest, SecondDaemonOfOneNameIsRefused) {
    TestNode second("n2", std::make_unique<Line>(meeting_->open("n2")),
                    std::make_shared<sys::Simulator>());
    EXPECT_FALSE(second.create_host("h2"));
    const auto why = second.refusal();
    ASSERT_TRUE(why);
    EXPECT_THAT(why->message(),
                AllOf(HasSubstr("node 'n2' is registered by a running daemon on another machine"),
                      HasSubstr("node.name")));
    ASSERT_DONE(n2_->create_host("h2"));
}

TEST_P(ClusterTest, DaemonWithoutNodeCanWaitForOnlyNode) {
    v1::DeleteRequest no_node;
    no_node.set_name("n1");
    ASSERT_DONE(n1_->run(delete_node, no_node));
    ASSERT_DONE(n2_->create_volume("v1"));
    ASSERT_DONE(n1_->attach("v1", "h1"));
    ASSERT_DONE(n1_->detach("v1", "h1"));
}

TEST_P(ClusterTest, RequestThatWaitsForAnotherNodeIsAnsweredWhenTheDaemonStops) {
    ASSERT_DONE(n1_->create_volume("v1"));
    std::promise<void> go_on;
    std::promise<void> stands;
    const std::jthread stalled([&] {
        n2_->inject([&](sys::Simulator& /*sim*/) {
            stands.set_value();
            go_on.get_future().wait();
        });
    });
    stands.get_future().wait();
    auto attached = std::async(std::launch::async, [&] { return n1_->attach("v1", "h1"); });
    EXPECT_TRUE(eventually([&] { return !cluster().volumes.at("v1").hosts().empty(); }));
    (void)n1_->ask<bool>([](Daemon& daemon) {
        daemon.stop();
        return true;
    });
    const Status answer = attached.get();
    go_on.set_value();
    ASSERT_FALSE(answer);
    EXPECT_THAT(answer.error().message(), HasSubstr("dnvmed is stopping (the change is recorded"));
}

TEST_P(ClusterTest, DuplicateMachineIdIsReported) {
    const Identity n3{.node = "n3", .instance = "i3", .machine = "m", .boot = "b3"};
    const Identity n4{.node = "n4", .instance = "i4", .machine = "m", .boot = "b4"};
    TestNode one("n3", std::make_unique<Line>(meeting_->open("n3")),
                 std::make_shared<sys::Simulator>(), n3);
    TestNode copy("n4", std::make_unique<Line>(meeting_->open("n4")),
                  std::make_shared<sys::Simulator>(), n4);
    ASSERT_DONE(n1_->create_node("n4"));
    EXPECT_THAT(view_of_node(*n1_, "n4").problem(),
                HasSubstr("has the same machine id as node 'n3'"));
}

TEST_P(ClusterTest, ClockSkewIsReported) {
    v1::NodeStatus status;
    status.set_node("n3");
    status.set_reported_unix_s(unix_now() + 3600);
    ASSERT_TRUE(store_->transact(
        {}, {{.key = store::status_key("n3"), .value = status.SerializeAsString()}}));
    ASSERT_DONE(n1_->create_node("n3"));
    EXPECT_TRUE(eventually([&] {
        return view_of_node(*n1_, "n3").problem().find("s ahead of that of node") !=
               std::string::npos;
    }));
}

TEST_P(ClusterTest, LostPortalAddressIsReported) {
    n2_->inject([](sys::Simulator& machine) {
        machine.have_addresses({"127.0.0.1", "192.0.2.1"});
    });
    ASSERT_DONE(n2_->create_host("h2"));  // makes n2 probe and publish its status
    EXPECT_EQ(view_of_node(*n1_, "n2").problem(), "");
    n2_->inject([](sys::Simulator& machine) { machine.have_addresses({"127.0.0.1"}); });
    ASSERT_DONE(n2_->create_host("h3"));
    EXPECT_TRUE(eventually([&] {
        return view_of_node(*n1_, "n2")
                   .problem()
                   .find("has the portal address 192.0.2.1, so the node is unreachable there") !=
               std::string::npos;
    }));
}

// The connection to the member stays up and is idle.
TEST_P(ClusterTest, MirrorIsDegradedWhileRemoteDiskIsMissing) {
    ASSERT_DONE(n1_->create_disk("/dev/sim0", "d1"));
    ASSERT_DONE(create_mirror());
    ASSERT_TRUE(
        Wires(nodes_).eventually([&] { return view(*n1_, "v1").health() == v1::HEALTH_OK; }));
    n2_->inject([](sys::Simulator& sim) { sim.unplug("/dev/sim0"); });
    ASSERT_DONE(n2_->create_host("h2"));  // makes n2 probe and publish its status
    ASSERT_TRUE(eventually([&] { return view(*n1_, "v1").health() == v1::HEALTH_DEGRADED; }));
    EXPECT_EQ(view(*n1_, "v1").problem(), "disk d2 on node n2 is missing");
}

TEST_P(ClusterTest, DiskMovedToAnotherNodeIsReported) {
    const std::string uuid = cluster().disks.at("d2").uuid();
    n2_->inject([](sys::Simulator& sim) { sim.unplug("/dev/sim0"); });
    n1_->inject([&](sys::Simulator& sim) {
        ASSERT_DONE(sim.disks().write_label("/dev/sim3", uuid, cluster().self.uuid()));
    });
    ASSERT_DONE(n2_->create_host("h2"));  // makes n2 probe and publish its status
    const auto view = [&] {
        const auto seen = n1_->observe();
        return view_disk(seen, seen.cluster.disks.at("d2"));
    };
    ASSERT_TRUE(eventually([&] { return view().health() == v1::HEALTH_DOWN; }));
    EXPECT_THAT(view().problem(), HasSubstr("moved to node 'n1', where it is /dev/sim3"));
}

// The instance lock proves that the previous daemon is dead, even if its lease has not expired.
TEST_P(ClusterTest, DaemonOfTheSameBootIsReplacedAtOnce) {
    const Identity before{.node = "n3", .instance = "i1", .machine = "m", .boot = "b"};
    const Identity after{.node = "n3", .instance = "i2", .machine = "m", .boot = "b"};
    Registration dead(*store_, before, std::chrono::seconds(600), {});
    ASSERT_TRUE(dead.try_take().value());
    store::Election led(*store_, "/test/leader", "n3", *dead.lease());
    ASSERT_TRUE(led.campaign({}).value());
    Registration next(*store_, after, std::chrono::seconds(600), {});
    EXPECT_TRUE(next.try_take().value());
    EXPECT_FALSE(led.leader().value()) << "the lease of the dead daemon is revoked";
    const Identity reboot{.node = "n3", .instance = "i3", .machine = "m", .boot = "c"};
    Registration other(*store_, reboot, std::chrono::seconds(600), {});
    EXPECT_FALSE(other.try_take().value());
}

// The agent must not fall back on the records that it read earlier.
TEST(Records, UnreadableRecordStopsAgentUntilRemoved) {
    const std::shared_ptr<store::Store> store = std::move(store::open_sqlite(":memory:").value());
    TestNode node("n1", std::make_unique<Line>(store), std::make_shared<sys::Simulator>());
    ASSERT_TRUE(node.create_node("n1"));
    const auto is_broken = [&] {
        return node
            .ask<bool>([](Daemon& daemon) { return daemon.agent().last().broken.has_value(); })
            .value();
    };
    EXPECT_FALSE(is_broken());
    ASSERT_TRUE(store->transact({}, {{.key = "/dnvme/volumes/odd", .value = "?"}}));
    EXPECT_TRUE(eventually(is_broken));
    ASSERT_TRUE(store->transact({}, {{.key = "/dnvme/volumes/odd", .value = std::nullopt}}));
    EXPECT_TRUE(eventually([&] { return !is_broken(); }));
}

}  // namespace
}  // namespace dnvme::daemon
