// SPDX-License-Identifier: Apache-2.0
// Volumes that several controllers serve to hosts at the same time.
#include "model/frontends.h"

#include <gmock/gmock.h>

#include "api/inventory.h"
#include "fixtures/machine.h"
#include "fixtures/three_nodes.h"
#include "ha/evacuation.h"
#include "ha/failover.h"
#include "ha/frontend_choice.h"
#include "model/controllers.h"
#include "model/failover_timers.h"
#include "model/layout.h"
#include "model/owner_change.h"
#include "plan/layers/frontend/frontend.h"
#include "rebalance/drain.h"

namespace dnvme::daemon {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

class FrontendsTest : public ThreeNodes {
  protected:
    void SetUp() override {
        ThreeNodes::SetUp();
        ASSERT_DONE(
            wires_.during([&] { return node("n3").run(daemon::create_volume, request()); }));
        ASSERT_TRUE(is_whole_soon()) << view_of_joint().problem();
    }
    static v1::CreateVolumeRequest request() {
        return with_two_actives("joint", v1::MODE_ACTIVE_ACTIVE);
    }
    /// The view from n1, which knows the parts on other nodes only from their statuses.
    v1::VolumeView view_of_joint() {
        const Observation seen = node("n1").observe();
        return view_volume(seen, seen.cluster.volumes.at("joint"));
    }
    v1::Volume second_frontend() { return loaded().cluster.volumes.at("joint/frontend1"); }
    bool is_whole_soon() {
        return wires_.eventually([&] { return view_of_joint().health() == v1::HEALTH_OK; });
    }
    /// The names of the nodes with an active controller.
    std::vector<std::string> served_by() {
        const v1::VolumeView view = view_of_joint();
        std::vector<std::string> nodes;
        for (const v1::ControllerView& controller : view.controllers()) {
            if (controller.role() == v1::ROLE_ACTIVE) {
                nodes.push_back(controller.node());
            }
        }
        return nodes;
    }
    /// The sizes in bytes of the frontend devices in the kernel of a node.
    std::vector<std::uint64_t> sizes_of_frontends(const std::string& name) {
        std::vector<std::uint64_t> sizes;
        const plan::KernelState kernel = node(name).kernel();
        for (const auto& [uuid, device] : kernel.dm) {
            if (uuid.starts_with(plan::kFrontendKind.dm_uuid(""))) {
                sizes.push_back(device.sectors() * model::kSector);
            }
        }
        return sizes;
    }
    Status attach(v1::Retries retries) {
        v1::AttachRequest request;
        request.set_volume("joint");
        request.set_host("h1");
        request.set_retries(retries);
        return wires_.during([&] { return node("n1").run(attach_volume, request); });
    }
    /// Attaches the volume and stops the node of its first frontend. Returns the node of the
    /// second.
    std::string lose_the_first() {
        EXPECT_TRUE(node("n1").create_host("h1"));
        EXPECT_TRUE(attach(v1::RETRIES_ASK));
        const std::vector<std::string> nodes = served_by();
        nodes_.erase(nodes.at(0));
        EXPECT_TRUE(eventually([&] { return loaded().statuses.absent.contains(nodes.at(0)); }));
        return nodes.at(1);
    }
    Status delete_by_force(const std::string& asked) {
        v1::DeleteRequest request;
        request.set_name("joint");
        request.set_force(true);
        return wires_.during([&] { return node(asked).run(delete_volume, request); });
    }
    Status set_maintenance(const std::string& name, bool on) {
        v1::SetMaintenanceRequest request;
        request.set_name(name);
        request.set_on(on);
        return wires_.during([&] { return node("n3").run(daemon::set_maintenance, request); });
    }
};

TEST_F(FrontendsTest, ListIncludesPartsOnRequest) {
    v1::ListRequest request;
    request.add_names("joint");
    request.set_with_parts(true);
    const auto list = list_volumes(node("n1").observe(), request);
    ASSERT_TRUE(list);
    std::vector<std::string> names;
    for (const v1::VolumeView& view : list->volumes()) {
        names.push_back(view.volume().name());
    }
    EXPECT_THAT(names, testing::ElementsAre("joint", "joint/0", "joint/1", "joint/frontend1"));
}

TEST_F(FrontendsTest, AttachAndDetachApplyToAllFrontends) {
    ASSERT_THAT(served_by(), SizeIs(2));
    ASSERT_DONE(node("n1").create_host("h1"));
    ASSERT_DONE(attach(v1::RETRIES_UNSPECIFIED));
    const std::string nqn = view_of_joint().subsystem_nqn();
    std::size_t passive = 0;
    for (const std::string& name : served_by()) {
        const plan::NvmetSubsystem subsystem = node(name).kernel().subsystems.at(nqn);
        EXPECT_THAT(subsystem.allowed_hosts, SizeIs(1)) << name;
        passive += subsystem.views.size();
    }
    EXPECT_EQ(passive, 1U);
    ASSERT_DONE(wires_.during([&] { return node("n1").detach("joint", "h1"); }));
    for (const std::string& name : served_by()) {
        EXPECT_THAT(node(name).kernel().subsystems.at(nqn).allowed_hosts, IsEmpty()) << name;
    }
}

/// The host has another volume on that node, so that only the unlink step of this volume fails.
TEST_F(FrontendsTest, DetachFailsIfOneFrontendCannotDisconnectHost) {
    ASSERT_DONE(node("n1").create_host("h1"));
    const std::string first = served_by().at(0);
    const std::string second = served_by().at(1);
    ASSERT_DONE(wires_.during([&] { return node(second).create_volume("v2"); }));
    ASSERT_DONE(wires_.during([&] { return node(second).attach("v2", "h1"); }));
    ASSERT_DONE(attach(v1::RETRIES_AT_ONCE));
    node(second).inject([](sys::Simulator& sim) { sim.fail_matching("unlink", EIO); });
    const Status detached = wires_.during([&] { return node(first).detach("joint", "h1"); });
    ASSERT_FALSE(detached);
    EXPECT_THAT(detached.error().message(), HasSubstr("node '" + second + "': "));
}

/// The attached host is disconnected before the frontend fails its held I/O.
TEST_F(FrontendsTest, MaintenanceFencesFrontendAndReinstatesItAfterwards) {
    ASSERT_DONE(node("n1").create_host("h1"));
    ASSERT_DONE(attach(v1::RETRIES_AT_ONCE));
    const std::string leaves = served_by().at(1);
    ASSERT_DONE(set_maintenance(leaves, true));
    EXPECT_TRUE(model::is_fence_complete(second_frontend()))
        << "otherwise it is not safe to stop the node yet";
    ASSERT_TRUE(wires_.eventually([&] { return served_by().size() == 1; }));
    EXPECT_NE(served_by().at(0), leaves);
    EXPECT_TRUE(wires_.eventually([&] { return view_of_joint().health() == v1::HEALTH_DEGRADED; }));
    EXPECT_THAT(view_of_joint().problem(), HasSubstr("is fenced"));
    ASSERT_DONE(set_maintenance(leaves, false));
    ASSERT_TRUE(wires_.eventually([&] { return served_by().size() == 2; }));
    EXPECT_TRUE(is_whole_soon()) << view_of_joint().problem();
}

/// The node still sends heartbeats and owns a leg, whose receipt only a daemon can issue.
TEST_F(FrontendsTest, FrontendOfDeadDaemonCanBeFencedByForce) {
    const std::string asked = served_by().at(0);
    const std::string dead = served_by().at(1);
    EXPECT_FALSE(node(asked).activate("joint/frontend1", 0, true)) << "its node is online";
    nodes_.erase(dead);
    ASSERT_TRUE(eventually([&] { return !loaded().statuses.online.contains(dead); }));
    // The request may time out before the receipts arrive.
    (void)wires_.during([&] { return node(asked).activate("joint/frontend1", 0, true); });
    ASSERT_TRUE(second_frontend().fenced());
    EXPECT_TRUE(wires_.eventually([&] { return model::is_fence_complete(second_frontend()); }));
}

/// The node still sends heartbeats, and its frontend would hold I/O to the moved leg forever.
TEST_F(FrontendsTest, FrontendOfOfflineNodeIsFencedWhenItsLegMoves) {
    store::Loaded now = loaded();
    const std::string dead = model::Topology(now.cluster).node_of(second_frontend());
    now.statuses.online.erase(dead);
    now.statuses.absent[dead].set_node(dead);
    EXPECT_THAT(takeovers(now.cluster, now.statuses), IsEmpty());
    for (const char* name : {"joint/0", "joint/1"}) {
        v1::Volume& leg = now.cluster.volumes.at(name);
        if (model::Topology(now.cluster).node_of(leg) == dead) {
            model::change_owner(leg, 1);
            model::force_owner_change(leg);
        }
    }
    const auto found = takeovers(now.cluster, now.statuses);
    ASSERT_THAT(found, SizeIs(1));
    EXPECT_TRUE(found[0].volume.fenced());
}

TEST_F(FrontendsTest, LegDoesNotMoveWhileOfflineFrontendIsUnfenced) {
    store::Loaded now = loaded();
    const auto may_move = [&] {
        const std::string owner =
            model::Topology(now.cluster).node_of(now.cluster.volumes.at("joint/0"));
        return std::ranges::any_of(
            prospects(now.cluster, now.statuses, owner),
            [](const Prospect& one) { return one.volume == "joint/0" && one.successor; });
    };
    EXPECT_TRUE(may_move());
    now.cluster.volumes.at("joint/frontend1").set_node("offline");
    EXPECT_FALSE(may_move());
    model::fence(now.cluster.volumes.at("joint/frontend1"));
    EXPECT_TRUE(may_move());
}

TEST_F(FrontendsTest, DrainMovesFrontendToAnotherNode) {
    const std::string leaves = served_by().at(0);
    v1::DrainNodeRequest request;
    request.set_name(leaves);
    ASSERT_DONE(node("n3").run(drain_node, request));
    ASSERT_TRUE(wires_.eventually([&] { return view_of(leaves).volume_count() == 0; }))
        << view_of_joint().problem();
    ASSERT_TRUE(wires_.eventually([&] { return served_by().size() == 2; }));
    EXPECT_TRUE(is_whole_soon()) << view_of_joint().problem();
    const model::Cluster cluster = loaded().cluster;
    EXPECT_THAT((std::vector{cluster.volumes.at("joint").id_range(),
                             cluster.volumes.at("joint/frontend1").id_range()}),
                testing::AnyOf(testing::ElementsAre(2, 1), testing::ElementsAre(0, 2)));
}

TEST_F(FrontendsTest, RenameAndDeleteApplyToAllParts) {
    v1::RenameVolumeRequest renamed;
    renamed.set_name("joint");
    renamed.set_new_name("other");
    ASSERT_DONE(wires_.during([&] { return node("n1").run(rename_volume, renamed); }));
    EXPECT_TRUE(loaded().cluster.volumes.contains("other/frontend1"));
    EXPECT_TRUE(loaded().cluster.volumes.contains("other/0"));
    const Status alone = node("n3").delete_volume("other/frontend1");
    ASSERT_FALSE(alone);
    EXPECT_THAT(alone.error().message(), HasSubstr("is a frontend of another"));
    ASSERT_DONE(wires_.during([&] { return node("n1").delete_volume("other"); }));
    EXPECT_THAT(loaded().cluster.volumes, SizeIs(1)) << "only v1 is left";
}

TEST_F(FrontendsTest, ResizeGrowsAllFrontends) {
    ASSERT_TRUE(grow_soon("joint", 1ULL << 29)) << "some node still waits for a connection";
    const v1::VolumeView view = view_of_joint();
    ASSERT_FALSE(view.controllers().empty());
    for (const v1::ControllerView& controller : view.controllers()) {
        const auto sizes = sizes_of_frontends(controller.node());
        EXPECT_THAT(sizes, Contains(3ULL << 29)) << controller.node();
    }
    EXPECT_FALSE(loaded().cluster.volumes.at("joint/frontend1").has_growth());
}

TEST_F(FrontendsTest, RejectsActiveActiveWithOneActive) {
    v1::CreateVolumeRequest one = request();
    one.set_name("one");
    one.set_actives(1);
    const Status alone = node("n2").run(daemon::create_volume, one);
    ASSERT_FALSE(alone);
    EXPECT_THAT(alone.error().message(), HasSubstr("at least 2"));
}

/// Frontends of one volume, on n1 and n2, over one leg.
struct FrontendChoiceTest : testing::Test {
    FrontendChoiceTest() {
        for (std::uint32_t number : {0U, 1U}) {
            v1::Volume& frontend = cluster.volumes[model::frontend_name("v", number)];
            frontend.set_name(model::frontend_name("v", number));
            frontend.set_uuid(frontend.name());
            frontend.set_mode(v1::MODE_ACTIVE_ACTIVE);
            frontend.set_node(number == 0 ? "n1" : "n2");
            if (number != 0) {
                frontend.mutable_frontend_of()->set_volume_uuid(model::frontend_name("v", 0));
                frontend.mutable_frontend_of()->set_number(number);
            }
            frontend.set_redundancy(v1::REDUNDANCY_MULTI_ACTIVE);
            v1::LogicalDisk& member = *frontend.add_legs()->add_members();
            member.set_uuid("gate");
            member.set_sync(v1::LogicalDisk::IN_SYNC);
            statuses.online[frontend.node()] = {};
        }
    }
    v1::Volume& frontend(std::uint32_t number) {
        return cluster.volumes.at(model::frontend_name("v", number));
    }
    void fence(std::uint32_t number) {
        model::fence(frontend(number));
        model::record_release(frontend(number));
        model::record_receipt(frontend(number), "gate");
    }
    /// Returns the seconds until a frontend is reinstated, or -1 if none is within a minute.
    int wait() {
        for (int second = 0; second < 60; ++second, ++time) {
            found = choice.reinstated(cluster, statuses, FrontendChoice::Time(time));
            if (!found.empty()) {
                return second;
            }
        }
        return -1;
    }

    model::Cluster cluster;
    store::Statuses statuses;
    FrontendChoice choice;
    std::chrono::seconds time{1000};
    std::vector<v1::Volume> found;
};

TEST_F(FrontendChoiceTest, FrontendThatIsDownCannotReplaceAnother) {
    EXPECT_TRUE(is_served_without(cluster, statuses, frontend(0)));
    v1::VolumeStatus& reported = *statuses.online.at("n2").add_volumes();
    reported.set_uuid(frontend(1).uuid());
    reported.set_health(v1::HEALTH_DOWN);
    EXPECT_FALSE(is_served_without(cluster, statuses, frontend(0)));
}

TEST_F(FrontendChoiceTest, FrontendIsEvacuatedOnlyWhenHostsReachAnother) {
    cluster.nodes["n1"].mutable_evacuation()->set_kind(v1::Evacuation::MAINTENANCE);
    for (const std::uint32_t number : {0U, 1U}) {
        statuses.online.at(frontend(number).node())
            .add_connected()
            ->add_volumes(frontend(number).uuid());
    }
    statuses.online.at("n1").mutable_connected(0)->add_addresses("192.0.2.100");
    EXPECT_THAT(next_steps(cluster, statuses), IsEmpty());
    EXPECT_THAT(
        obstacles(cluster, statuses, "n1"),
        Contains(HasSubstr("waits for its hosts to connect to node n2 (0 of 1 connected)")));
    statuses.online.at("n2").mutable_connected(0)->add_addresses("192.0.2.100");
    EXPECT_THAT(next_steps(cluster, statuses), SizeIs(1));
}

TEST_F(FrontendChoiceTest, FencedFrontendIsReinstatedAfterDelay) {
    EXPECT_EQ(wait(), -1);
    fence(1);
    EXPECT_EQ(wait(), timers::kReinstateDelay.count());
    ASSERT_THAT(found, SizeIs(1));
    EXPECT_FALSE(found[0].fenced());
    EXPECT_EQ(model::frontend_number(found[0]), 1U);
}

TEST_F(FrontendChoiceTest, ReinstatesOneImmediatelyIfAllAreFenced) {
    fence(0);
    fence(1);
    EXPECT_EQ(wait(), 0);
    EXPECT_THAT(found, SizeIs(1));
}

TEST_F(FrontendChoiceTest, FrontendWithInvalidRecordStaysFenced) {
    fence(1);
    frontend(1).clear_legs();
    EXPECT_EQ(wait(), -1);
}

TEST_F(FrontendChoiceTest, ReinstatesOnlyOnOnlineNodeOutsideMaintenance) {
    fence(1);
    statuses.online.erase("n2");
    EXPECT_EQ(wait(), -1);
    statuses.online["n2"] = {};
    cluster.nodes["n2"].mutable_evacuation()->set_kind(v1::Evacuation::MAINTENANCE);
    EXPECT_EQ(wait(), -1);
    cluster.nodes["n2"].clear_evacuation();
    EXPECT_EQ(wait(), timers::kReinstateDelay.count());
}

TEST_F(FrontendChoiceTest, ForciblyFencedFrontendMustReleaseFirst) {
    model::fence(frontend(1));
    model::force_owner_change(frontend(1));
    model::record_receipt(frontend(1), "gate");
    EXPECT_EQ(wait(), -1);
    model::record_release(frontend(1));
    EXPECT_EQ(wait(), timers::kReinstateDelay.count());
}

TEST_F(FrontendChoiceTest, RetiringFrontendIsRemovedAfterLastReceipt) {
    model::fence(frontend(1));
    model::record_release(frontend(1));
    frontend(1).set_retires(true);
    EXPECT_THAT(retired_frontends(cluster), IsEmpty()) << "a write may still be in flight";
    model::record_receipt(frontend(1), "gate");
    EXPECT_THAT(retired_frontends(cluster), SizeIs(1));
    EXPECT_EQ(wait(), -1);
    frontend(1).clear_retires();
    EXPECT_THAT(retired_frontends(cluster), IsEmpty());
}

/// The volume cannot be detached, because the lost leg issues no receipt for the lost frontend.
TEST_F(FrontendsTest, ForceDeletesVolumeWithPermanentlyLostLeg) {
    v1::SetVolumeRequest bare;
    bare.set_name("joint");
    bare.set_standbys(0);
    ASSERT_DONE(wires_.during([&] { return node("n3").run(set_volume, bare); }));
    ASSERT_TRUE(is_whole_soon()) << view_of_joint().problem();
    const std::string left = lose_the_first();
    // The delete succeeds once the remaining frontend has reported that it is down.
    EXPECT_TRUE(wires_.eventually([&] {
        (void)delete_by_force(left);
        return loaded().cluster.volumes.size() == 1;
    }));
}

TEST_F(FrontendsTest, ForceDeletesNothingThatHostsStillUse) {
    const Status deleted = delete_by_force(lose_the_first());
    ASSERT_FALSE(deleted);
    EXPECT_THAT(deleted.error().message(), HasSubstr("is attached"));
}

}  // namespace
}  // namespace dnvme::daemon
