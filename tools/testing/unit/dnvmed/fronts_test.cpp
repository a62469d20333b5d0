// SPDX-License-Identifier: Apache-2.0
// Volumes that several controllers serve to hosts at the same time.
#include "model/fronts.h"

#include <gmock/gmock.h>

#include "departure.h"
#include "drain.h"
#include "failover.h"
#include "front_choice.h"
#include "inventory.h"
#include "machine.h"
#include "model/controllers.h"
#include "model/handover.h"
#include "model/layout.h"
#include "three_nodes.h"

namespace dnvme::daemon {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

class FrontsTest : public ThreeNodes {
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
    /// As a node sees it that it is asked of, which has only heard of the others' parts.
    v1::VolumeView view_of_joint() {
        const Observation seen = node("n1").observe();
        return view_volume(seen, seen.cluster.volumes.at("joint"));
    }
    v1::Volume second_front() { return loaded().cluster.volumes.at("joint/front1"); }
    bool is_whole_soon() {
        return wires_.eventually([&] { return view_of_joint().health() == v1::HEALTH_OK; });
    }
    /// Names of the nodes that serve it.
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
    /// In bytes, of those in the kernel of a node.
    std::vector<std::uint64_t> sizes_of_fronts(const std::string& name) {
        std::vector<std::uint64_t> sizes;
        const plan::KernelState kernel = node(name).kernel();
        for (const auto& [uuid, device] : kernel.dm) {
            if (uuid.starts_with(model::dm_uuid(model::DmKind::front, ""))) {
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
    /// Attached, and the node of its first front gone for good. Returns that of the second.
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

TEST_F(FrontsTest, IsListedWithItsPartsIfTheseAreWanted) {
    v1::ListRequest request;
    request.add_names("joint");
    request.set_with_parts(true);
    const auto list = list_volumes(node("n1").observe(), request);
    ASSERT_TRUE(list);
    std::vector<std::string> names;
    for (const v1::VolumeView& view : list->volumes()) {
        names.push_back(view.volume().name());
    }
    EXPECT_THAT(names, testing::ElementsAre("joint", "joint/0", "joint/1", "joint/front1"));
}

TEST_F(FrontsTest, HostsUseAllOfItsControllers) {
    ASSERT_THAT(served_by(), SizeIs(2));
    ASSERT_DONE(node("n1").create_host("h1"));
    const Status unsaid = attach(v1::RETRIES_UNSPECIFIED);
    ASSERT_FALSE(unsaid);
    EXPECT_THAT(unsaid.error().message(), HasSubstr("--retries ask"));
    ASSERT_DONE(attach(v1::RETRIES_AT_ONCE));
    EXPECT_THAT(node("n1").events.front().plan().notes(0), HasSubstr("can be overtaken"));
    const std::string nqn = view_of_joint().subsystem_nqn();
    for (const std::string& name : served_by()) {
        EXPECT_THAT(node(name).kernel().subsystems.at(nqn).allowed_hosts, SizeIs(1)) << name;
    }
    ASSERT_DONE(wires_.during([&] { return node("n1").detach("joint", "h1"); }));
    for (const std::string& name : served_by()) {
        EXPECT_THAT(node(name).kernel().subsystems.at(nqn).allowed_hosts, IsEmpty()) << name;
    }
}

/// The host has another volume there, so that nothing else fails in its name.
TEST_F(FrontsTest, HostThatOneOfThemCannotCutOffIsNotCalledDetached) {
    ASSERT_DONE(node("n1").create_host("h1"));
    const std::string first = served_by().at(0);
    const std::string second = served_by().at(1);
    ASSERT_DONE(wires_.during([&] { return node(second).create_volume("v2"); }));
    ASSERT_DONE(wires_.during([&] { return node(second).attach("v2", "h1"); }));
    ASSERT_DONE(attach(v1::RETRIES_AT_ONCE));
    node(second).hurt([](sys::Simulator& sim) { sim.fail_matching("unlink", EIO); });
    const Status detached = wires_.during([&] { return node(first).detach("joint", "h1"); });
    ASSERT_FALSE(detached);
    EXPECT_THAT(detached.error().message(), HasSubstr("node '" + second + "': "));
}

/// Though a host is connected: that one is cut off before the front fails what it holds.
TEST_F(FrontsTest, OneOfThemLeavesForMaintenance) {
    ASSERT_DONE(node("n1").create_host("h1"));
    ASSERT_DONE(attach(v1::RETRIES_AT_ONCE));
    const std::string leaves = served_by().at(1);
    ASSERT_DONE(set_maintenance(leaves, true));
    EXPECT_TRUE(model::is_shut_off(second_front())) << "or the node must not be stopped yet";
    ASSERT_TRUE(wires_.eventually([&] { return served_by().size() == 1; }));
    EXPECT_NE(served_by().at(0), leaves);
    EXPECT_TRUE(wires_.eventually([&] { return view_of_joint().health() == v1::HEALTH_DEGRADED; }));
    EXPECT_THAT(view_of_joint().problem(), HasSubstr("is shut"));
    ASSERT_DONE(set_maintenance(leaves, false));
    ASSERT_TRUE(wires_.eventually([&] { return served_by().size() == 2; }));
    EXPECT_TRUE(is_whole_soon()) << view_of_joint().problem();
}

/// Its kernel is heard, and has a leg, of which only a daemon can give the receipt.
TEST_F(FrontsTest, OneWhoseDaemonIsDeadIsShutOffByForce) {
    const std::string asked = served_by().at(0);
    const std::string dead = served_by().at(1);
    EXPECT_FALSE(node(asked).activate("joint/front1", 0, true)) << "it is online";
    nodes_.erase(dead);
    ASSERT_TRUE(eventually([&] { return !loaded().statuses.online.contains(dead); }));
    // Receipts may be waited for longer than the request does.
    (void)wires_.during([&] { return node(asked).activate("joint/front1", 0, true); });
    ASSERT_TRUE(second_front().shut());
    EXPECT_TRUE(wires_.eventually([&] { return model::is_shut_off(second_front()); }));
}

/// Its kernel is heard, and would hold for ever what hosts send to that leg.
TEST_F(FrontsTest, OneWhoseNodeHasLostALegIsShut) {
    store::Loaded now = loaded();
    const std::string dead = model::Places(now.cluster).node_of(second_front());
    now.statuses.online.erase(dead);
    now.statuses.absent[dead].set_node(dead);
    EXPECT_THAT(takeovers(now.cluster, now.statuses), IsEmpty());
    for (const char* name : {"joint/0", "joint/1"}) {
        v1::Volume& leg = now.cluster.volumes.at(name);
        if (model::Places(now.cluster).node_of(leg) == dead) {
            model::change_owner(leg, 1);
            model::force_handover(leg);
        }
    }
    const auto found = takeovers(now.cluster, now.statuses);
    ASSERT_THAT(found, SizeIs(1));
    EXPECT_TRUE(found[0].volume.shut());
}

TEST_F(FrontsTest, NoLegLeavesOneThatCouldNotFollow) {
    store::Loaded now = loaded();
    const auto may_move = [&] {
        const std::string owner =
            model::Places(now.cluster).node_of(now.cluster.volumes.at("joint/0"));
        return std::ranges::any_of(
            prospects(now.cluster, now.statuses, owner),
            [](const Prospect& one) { return one.volume == "joint/0" && one.successor; });
    };
    EXPECT_TRUE(may_move());
    now.cluster.volumes.at("joint/front1").set_node("offline");
    EXPECT_FALSE(may_move());
    model::shut(now.cluster.volumes.at("joint/front1"));
    EXPECT_TRUE(may_move());
}

TEST_F(FrontsTest, OneOfThemIsDrainedAndServesElsewhere) {
    const std::string leaves = served_by().at(0);
    v1::DrainNodeRequest request;
    request.set_name(leaves);
    ASSERT_DONE(node("n3").run(drain_node, request));
    ASSERT_TRUE(wires_.eventually([&] { return view_of(leaves).volume_count() == 0; }))
        << view_of_joint().problem();
    ASSERT_TRUE(wires_.eventually([&] { return served_by().size() == 2; }));
    EXPECT_TRUE(is_whole_soon()) << view_of_joint().problem();
}

TEST_F(FrontsTest, TheyAreRenamedAndGoTogether) {
    v1::RenameVolumeRequest renamed;
    renamed.set_name("joint");
    renamed.set_new_name("other");
    ASSERT_DONE(wires_.during([&] { return node("n1").run(rename_volume, renamed); }));
    EXPECT_TRUE(loaded().cluster.volumes.contains("other/front1"));
    EXPECT_TRUE(loaded().cluster.volumes.contains("other/0"));
    const Status alone = node("n3").delete_volume("other/front1");
    ASSERT_FALSE(alone);
    EXPECT_THAT(alone.error().message(), HasSubstr("is a front of another"));
    ASSERT_DONE(wires_.during([&] { return node("n1").delete_volume("other"); }));
    EXPECT_THAT(loaded().cluster.volumes, SizeIs(1)) << "only v1 is left";
}

TEST_F(FrontsTest, HostsSeeTheNewSizeThroughAllOfThem) {
    ASSERT_TRUE(grow_soon("joint", 1ULL << 29)) << "some node still waits for a connection";
    const v1::VolumeView view = view_of_joint();
    for (const v1::ControllerView& controller : view.controllers()) {
        const auto sizes = sizes_of_fronts(controller.node());
        EXPECT_THAT(sizes, Contains(3ULL << 29)) << controller.node();
    }
    EXPECT_FALSE(loaded().cluster.volumes.at("joint/front1").has_growth());
}

TEST_F(FrontsTest, WhatCannotBeIsRefused) {
    v1::CreateVolumeRequest one = request();
    one.set_name("one");
    one.set_actives(1);
    const Status alone = node("n2").run(daemon::create_volume, one);
    ASSERT_FALSE(alone);
    EXPECT_THAT(alone.error().message(), HasSubstr("at least 2"));
}

// ---- when they may serve again ------------------------------------------------------------------

/// Fronts of one volume, on n1 and n2, over one leg.
struct FrontChoiceTest : testing::Test {
    FrontChoiceTest() {
        for (std::uint32_t number : {0U, 1U}) {
            v1::Volume& front = cluster.volumes[model::front_name("v", number)];
            front.set_name(model::front_name("v", number));
            front.set_uuid(front.name());
            front.set_mode(v1::MODE_ACTIVE_ACTIVE);
            front.set_front(number);
            front.set_node(number == 0 ? "n1" : "n2");
            front.set_front_of(number == 0 ? "" : model::front_name("v", 0));
            front.set_redundancy(v1::REDUNDANCY_SPREAD);
            v1::LogicalDisk& member = *front.add_legs()->add_members();
            member.set_uuid("gate");
            member.set_sync(v1::LogicalDisk::IN_SYNC);
            statuses.online[front.node()] = {};
        }
    }
    v1::Volume& front(std::uint32_t number) {
        return cluster.volumes.at(model::front_name("v", number));
    }
    void shut(std::uint32_t number) {
        model::shut(front(number));
        model::record_let_go(front(number));
        model::record_receipt(front(number), "gate");
    }
    /// Seconds until some are reopened; -1: none within a minute.
    int wait() {
        for (int second = 0; second < 60; ++second, ++time) {
            found = choice.reopened(cluster, statuses, FrontChoice::Time(time));
            if (!found.empty()) {
                return second;
            }
        }
        return -1;
    }

    model::Cluster cluster;
    store::Statuses statuses;
    FrontChoice choice;
    std::chrono::seconds time{1000};
    std::vector<v1::Volume> found;
};

TEST_F(FrontChoiceTest, OneThatIsDownServesInNobodysPlace) {
    EXPECT_TRUE(is_served_without(cluster, statuses, front(0)));
    v1::VolumeStatus& told = *statuses.online.at("n2").add_volumes();
    told.set_uuid(front(1).uuid());
    told.set_health(v1::HEALTH_DOWN);
    EXPECT_FALSE(is_served_without(cluster, statuses, front(0)));
}

TEST_F(FrontChoiceTest, OneLeavesOnlyWhenItsHostsReachAnother) {
    cluster.nodes["n1"].mutable_leave()->set_kind(v1::Leave::MAINTENANCE);
    for (const std::uint32_t number : {0U, 1U}) {
        statuses.online.at(front(number).node()).add_connected()->add_volumes(front(number).uuid());
    }
    statuses.online.at("n1").mutable_connected(0)->add_addresses("192.0.2.100");
    EXPECT_THAT(next_steps(cluster, statuses), IsEmpty());
    EXPECT_THAT(obstacles(cluster, statuses, "n1"),
                Contains(HasSubstr("waits for its hosts to connect to node n2, as 0 of 1 have")));
    statuses.online.at("n2").mutable_connected(0)->add_addresses("192.0.2.100");
    EXPECT_THAT(next_steps(cluster, statuses), SizeIs(1));
}

TEST_F(FrontChoiceTest, HostsHaveTimeToAsk) {
    EXPECT_EQ(wait(), -1);
    shut(1);
    EXPECT_EQ(wait(), FrontChoice::kQuiet.count());
    ASSERT_THAT(found, SizeIs(1));
    EXPECT_FALSE(found[0].shut());
    EXPECT_EQ(found[0].front(), 1U);
}

TEST_F(FrontChoiceTest, WhereNobodyServesOneDoesAtOnce) {
    shut(0);
    shut(1);
    EXPECT_EQ(wait(), 0);
    EXPECT_THAT(found, SizeIs(1));
}

TEST_F(FrontChoiceTest, SenselessOneStaysShut) {
    shut(1);
    front(1).clear_legs();
    EXPECT_EQ(wait(), -1);
}

TEST_F(FrontChoiceTest, ItsNodeHasToBeThereAndToStay) {
    shut(1);
    statuses.online.erase("n2");
    EXPECT_EQ(wait(), -1);
    statuses.online["n2"] = {};
    cluster.nodes["n2"].mutable_leave()->set_kind(v1::Leave::MAINTENANCE);
    EXPECT_EQ(wait(), -1);
    cluster.nodes["n2"].clear_leave();
    EXPECT_EQ(wait(), FrontChoice::kQuiet.count());
}

TEST_F(FrontChoiceTest, ANodeThatWasLostLetsGoFirst) {
    model::shut(front(1));
    model::force_handover(front(1));
    model::record_receipt(front(1), "gate");
    EXPECT_EQ(wait(), -1);
    model::record_let_go(front(1));
    EXPECT_EQ(wait(), FrontChoice::kQuiet.count());
}

TEST_F(FrontChoiceTest, OneThatRetiresStaysShutAndGoesWithItsLastReceipt) {
    model::shut(front(1));
    model::record_let_go(front(1));
    front(1).set_retires(true);
    EXPECT_THAT(retired_fronts(cluster), IsEmpty()) << "a write of it may still land";
    model::record_receipt(front(1), "gate");
    EXPECT_THAT(retired_fronts(cluster), SizeIs(1));
    EXPECT_EQ(wait(), -1);
    front(1).clear_retires();
    EXPECT_THAT(retired_fronts(cluster), IsEmpty());
}

/// It cannot be detached: that leg gives no receipt for the front that is lost with it.
TEST_F(FrontsTest, ForceDeletesOneWhoseLegIsLostForGood) {
    v1::SetVolumeRequest bare;
    bare.set_name("joint");
    bare.set_standbys(0);
    ASSERT_DONE(wires_.during([&] { return node("n3").run(set_volume, bare); }));
    ASSERT_TRUE(is_whole_soon()) << view_of_joint().problem();
    const std::string left = lose_the_first();
    // As soon as the front that is left has said that it is down.
    EXPECT_TRUE(wires_.eventually([&] {
        (void)delete_by_force(left);
        return loaded().cluster.volumes.size() == 1;
    }));
}

TEST_F(FrontsTest, ForceDeletesNothingThatHostsStillUse) {
    const Status deleted = delete_by_force(lose_the_first());
    ASSERT_FALSE(deleted);
    EXPECT_THAT(deleted.error().message(), HasSubstr("is attached"));
}

}  // namespace
}  // namespace dnvme::daemon
