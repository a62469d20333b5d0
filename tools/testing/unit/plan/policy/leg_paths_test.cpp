// SPDX-License-Identifier: Apache-2.0
// The paths to a leg of a multi-active volume, the head over them, and the answers to its
// activation commands.
#include "plan/policy/leg_paths.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/dm-dnvme.h>
#include <linux/nvme-mpath-ext.h>

#include "fixtures/multi_active_world.h"
#include "fixtures/sample.h"
#include "model/controllers.h"
#include "model/multi_active.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "plan/layers/gate/gate.h"
#include "plan/policy/activation.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Key;
using testing::Not;

/// The volume is on n1. Leg 1 is on n2, and n3 stands by.
class HeadOverLeg : public testing::Test {
  protected:
    std::string path_to(const std::string& node) {
        return model::logical_disk_nqn(model::path_uuid(world.top().legs(1), node));
    }
    Head head() { return world.kernels["n1"].heads.at(model::leg_head_dir(world.member(1))); }
    bool leads_to_the_leg(const std::string& node) {
        const KernelState& kernel = world.kernels[node];
        const std::string gate = kernel.subsystems.at(path_to(node)).namespaces.at(1).device_uuid;
        return !dm_devices_below(kernel.dm.at(gate)).empty();
    }
    /// Runs all nodes until they have converged, and returns the steps of @p node.
    std::vector<std::string> steps_of(const std::string& node) {
        std::vector<std::string> all;
        for (int i = 0; i < 8; i++) {
            for (const char* other : {"n1", "n2", "n3"}) {
                if (other == node)
                    std::ranges::copy(sentences(world.plan(node)), std::back_inserter(all));
                world.run(other);
            }
        }
        return all;
    }

    ActivationCommand activate(const std::string& node, std::uint64_t epoch) {
        return {.action = NVME_MPATH_EXT_ACTIVATE,
                .flags = 0,
                .epoch = epoch,
                .nsid = 1,
                .subsystem_nqn = path_to(node),
                .host_nqn = model::node_nqn(world.store.nodes.at("n1").uuid())};
    }
    Verdict ask(const std::string& node, const ActivationCommand& command) {
        readiness.node = node;
        readiness.kernel = &world.kernels[node];
        return decide(command, world.store, readiness);
    }
    Verdict ask(const std::string& node, std::uint64_t epoch) {
        return ask(node, activate(node, epoch));
    }
    static void expect_refusal(const Verdict& verdict) {
        EXPECT_EQ(verdict.answer.status, final(NVME_MPATH_EXT_SC_REFUSED));
        EXPECT_EQ(verdict.answer.epoch, 0U);
        EXPECT_THAT(verdict.changes, IsEmpty());
    }

    MultiActiveWorld world{/*heads=*/true};
    Readiness readiness{
        .down = {}, .failed = {}, .busy = {}, .node = "", .online = {"n1", "n2", "n3"}};
};

TEST_F(HeadOverLeg, HasAPathToTheOwnerAndOneToTheStandby) {
    EXPECT_THAT(world.way("n1", 1), HasSubstr(head_reference(world.member(1))));
    ASSERT_THAT(head().paths, ElementsAre(Key("n2"), Key("n3")));
    EXPECT_GT(head().paths.at("n2").priority, head().paths.at("n3").priority);
    EXPECT_EQ(head().attributes.at("activation"), "nvme");
    EXPECT_TRUE(leads_to_the_leg("n2"));
    EXPECT_FALSE(leads_to_the_leg("n3"));
}

TEST_F(HeadOverLeg, IsOmittedWithOnePathOrWithNativeMultipath) {
    model::change_owner(world.leg(0), 1);
    world.settle();
    EXPECT_THAT(world.way("n1", 0), HasSubstr("{nvme:")) << "its standby is n1 itself";
    MultiActiveWorld native;
    EXPECT_THAT(native.way("n1", 1), HasSubstr("{nvme:"));
    EXPECT_THAT(native.kernels["n1"].heads, IsEmpty());
}

TEST_F(HeadOverLeg, FollowsAnOwnerChangeWithoutReconnectOrReload) {
    model::change_owner(world.leg(1), 1);
    EXPECT_THAT(steps_of("n1"),
                testing::Each(Not(testing::AnyOf(HasSubstr("connect"),
                                                 HasSubstr("dnvme-rdata-" + world.member(1))))));
    EXPECT_TRUE(leads_to_the_leg("n3"));
    EXPECT_EQ(world.address("n1", 1), "192.0.2.3");
}

/// The answer to the activation command arrives on that path.
TEST_F(HeadOverLeg, KeepsItsPathToTheNewOwner) {
    model::change_owner(world.leg(1), 1);
    EXPECT_THAT(steps_of("n3"),
                Not(Contains(AllOf(HasSubstr("unlink"), HasSubstr(path_to("n3"))))));
}

/// Invariant 6: a write may still be in flight on that connection when the leg returns.
TEST_F(HeadOverLeg, IsDisconnectedFromThePreviousOwner) {
    model::change_owner(world.leg(1), 1);
    EXPECT_THAT(steps_of("n2"),
                Contains(AllOf(HasSubstr("remove"), HasSubstr("subsystem " + path_to("n2")),
                               Not(HasSubstr("namespace")))));
    EXPECT_FALSE(leads_to_the_leg("n2"));
}

/// Invariant 1: a standby gives no receipt, and the restarted node is admitted as before.
TEST_F(HeadOverLeg, StandbyRejectsThePathFromBeforeARestart) {
    const Connection old = world.kernels["n1"].connections.at(path_to("n3"));
    world.lose_power("n1");
    world.settle();
    EXPECT_THAT(head().paths, ElementsAre(Key("n2"), Key("n3")));
    EXPECT_FALSE(world.is_exported(old));
    world.expect_one_client();
}

/// Invariant 1: the standby sees both owner changes only when it gets the leg.
TEST_F(HeadOverLeg, PathOfThePreviousVolumeOwnerIsRemovedBeforeTheGateOpens) {
    const std::string old = path_to("n3");
    model::change_owner(world.top(), 1);
    model::change_owner(world.leg(1), 1);
    for (int i = 0; i < 4; i++) {
        world.run("n1");
        world.run("n2");
    }
    ASSERT_NE(path_to("n3"), old);
    const auto steps = steps_of("n3");
    const auto opens = std::ranges::find_if(
        steps, testing::Matches(AllOf(HasSubstr("dm device dnvme-gate-" + world.member(1)),
                                      HasSubstr("DNVME-frontend-"))));
    ASSERT_NE(opens, steps.end());
    EXPECT_THAT(std::vector(steps.begin(), opens),
                Contains(HasSubstr("remove nvmet subsystem " + old)));
}

TEST_F(HeadOverLeg, DoesNotWaitForAnOfflineStandby) {
    KernelState kernel = world.probe("n1");
    kernel.connections.erase(path_to("n3"));
    const Desired desired = build_desired(world.store, {}, {.node = "n1"}, {}, kernel, {}, {"n3"});
    EXPECT_FALSE(desired.kernel.connections.contains(path_to("n3")));
    EXPECT_THAT(desired.awaited, ElementsAre("n3"));
}

TEST_F(HeadOverLeg, OwnerAcknowledgesActivationDespiteOtherFailures) {
    readiness.failed = {world.leg(1).uuid()};
    EXPECT_EQ(ask("n2", 0).answer,
              (ActivationAnswer{.state = NVME_MPATH_EXT_STATE_ACTIVE, .epoch = 1}));
}

TEST_F(HeadOverLeg, StandbyAcknowledgesOnlyAfterTheOwnerHasReleased) {
    const Verdict verdict = ask("n3", 1);
    ASSERT_EQ(verdict.changes.size(), 1U);
    world.leg(1) = verdict.changes[0];
    EXPECT_EQ(world.leg(1).owner_change().reason(), "node n1 has lost its path to node n2");
    for (int i = 0; i < 4; i++)
        world.run("n3");
    EXPECT_EQ(ask("n3", 1).answer.status, NVME_MPATH_EXT_SC_IN_PROGRESS);
    expect_refusal(ask("n2", 1));
    world.settle();
    EXPECT_EQ(ask("n3", 1).answer,
              (ActivationAnswer{.state = NVME_MPATH_EXT_STATE_ACTIVE, .epoch = 2}));
}

TEST_F(HeadOverLeg, MovesTheLegOnlyWithTheCurrentEpoch) {
    expect_refusal(ask("n3", 0));
    model::change_owner(world.leg(1), 1);
    world.settle();
    expect_refusal(ask("n2", 1));
    EXPECT_EQ(ask("n2", 2).changes.size(), 1U);
}

/// Leg 1 prefers site a.
class HeadOverLegInSites : public HeadOverLeg {
  protected:
    void put_into_site(std::initializer_list<const char*> nodes) {
        world.leg(1).mutable_placement()->set_preferred_site("a");
        for (const char* node : nodes)
            (*world.store.nodes.at(node).mutable_labels())["site"] = "a";
    }
};

/// Otherwise the owner would record the members in that site as stale to complete its I/O.
TEST_F(HeadOverLegInSites, MoveIntoThePreferredSiteIsForced) {
    EXPECT_FALSE(ask("n3", 1).changes.at(0).owner_change().forced());
    put_into_site({"n1", "n3"});
    world.leg(1) = ask("n3", 1).changes.at(0);
    EXPECT_TRUE(world.leg(1).owner_change().forced());
    world.settle();
    EXPECT_TRUE(leads_to_the_leg("n3"));
}

TEST_F(HeadOverLegInSites, OnlyAHeadInThePreferredSiteMovesTheLegOut) {
    put_into_site({"n2"});
    expect_refusal(ask("n3", 1));
    put_into_site({"n1"});
    EXPECT_FALSE(ask("n3", 1).changes.at(0).owner_change().forced());
}

/// That would happen if the pool of the leg failed every write on every node.
TEST_F(HeadOverLeg, DoesNotMoveTheLegBackAndForth) {
    readiness.now_unix_ms = 1;
    world.leg(1) = ask("n3", 1).changes.at(0);
    EXPECT_EQ(world.leg(1).own_moves().last_unix_ms(),
              world.leg(1).owner_change().decided_unix_ms())
        << "the leader needs this to recognize the move that it may undo";
    world.settle();
    expect_refusal(ask("n2", 2));
    readiness.now_unix_ms += 120'000;
    EXPECT_EQ(ask("n2", 2).changes.size(), 1U);
}

TEST_F(HeadOverLeg, IsBypassedIfIoIsHeldAndTheOwnerDaemonIsOffline) {
    const auto steps = [&](const std::set<std::string>& offline) {
        const KernelState kernel = world.probe("n1");
        const std::set<std::string> disks{world.store.disks.at("d0").uuid(),
                                          world.store.disks.at("d3").uuid()};
        const Settings settings{.node = "n1", .boot = world.top().boot()};
        return sentences(make_plan(
            world.store, build_desired(world.store, disks, settings, {}, kernel, {}, offline),
            kernel));
    };
    const auto steps_off = Contains(
        AllOf(HasSubstr("reload dm device dnvme-rdata-" + world.member(1)), HasSubstr("{nvme:")));
    EXPECT_THAT(steps({"n2"}), IsEmpty());
    world.kernels["n1"].dm.at(kRdataKind.dm_uuid(world.member(1))).leg = DNVME_STATE_HELD;
    EXPECT_THAT(steps({}), Not(steps_off));
    EXPECT_THAT(steps({"n2"}), steps_off);
}

/// Linux would queue the in-flight I/O for as long as that path is inaccessible.
TEST(WithoutAHead, PathToTheFormerLegOwnerIsDisconnectedBeforeTheFence) {
    MultiActiveWorld world;
    model::change_owner(world.leg(1), 1);
    model::change_owner(world.top(), 1);
    const std::vector<Action> steps = world.plan("n1");
    const auto fence = std::ranges::find_if(
        steps, [](const Action& step) { return std::holds_alternative<Fence>(step); });
    ASSERT_NE(fence, steps.end());
    EXPECT_THAT(sentences({steps.begin(), fence}),
                Contains(AllOf(HasSubstr("disconnect"),
                               HasSubstr(model::path_uuid(world.top().legs(1), "n2")))));
}

TEST_F(HeadOverLeg, LeavesFailoverFromAnOfflineNodeToTheLeader) {
    readiness.online.erase("n2");
    expect_refusal(ask("n3", 1));
}

TEST_F(HeadOverLeg, DoesNotMoveTheLegWhileTheVolumeChangesItsOwner) {
    model::change_owner(world.top(), 1);
    expect_refusal(ask("n3", 1));
    EXPECT_EQ(ask("n2", 1).answer.status, 0)
        << "the releasing owner must still complete its writes";
}

TEST_F(HeadOverLeg, CommandsFromOtherNodesAndHostsAreRefused) {
    for (const std::string& nqn :
         {model::node_nqn(world.store.nodes.at("n2").uuid()), world.store.hosts.at("h0").nqn()}) {
        ActivationCommand command = activate("n3", 1);
        command.host_nqn = nqn;
        expect_refusal(ask("n3", command));
    }
}

TEST_F(HeadOverLeg, QueryChangesNothing) {
    ActivationCommand query = activate("n3", 1);
    query.action = NVME_MPATH_EXT_QUERY;
    const Verdict verdict = ask("n3", query);
    EXPECT_EQ(verdict.answer, ActivationAnswer{.state = NVME_MPATH_EXT_STATE_STANDBY});
    EXPECT_THAT(verdict.changes, IsEmpty());
}

}  // namespace
}  // namespace dnvme::plan
