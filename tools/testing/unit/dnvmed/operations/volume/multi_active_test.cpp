// SPDX-License-Identifier: Apache-2.0
// Volumes with several active controllers, each of which owns some of the legs.
#include "model/multi_active.h"

#include <gmock/gmock.h>

#include "fixtures/machine.h"
#include "fixtures/three_nodes.h"
#include "model/controllers.h"
#include "model/layout.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "model/topology.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/thin/thin.h"
#include "plan/policy/reach.h"
#include "plan/state/references.h"
#include "rebalance/drain.h"

namespace dnvme::daemon {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

class MultiActiveTest : public ThreeNodes {
  protected:
    void SetUp() override {
        ThreeNodes::SetUp();
        ASSERT_DONE(wires_.during([&] { return create(request()); }));
        ASSERT_TRUE(wires_.eventually([&] { return is_whole(); }))
            << view_of_multi_active().problem();
    }
    static v1::CreateVolumeRequest request(std::uint32_t actives = 2) {
        v1::CreateVolumeRequest request = with_two_actives("big");
        request.set_actives(actives);
        return request;
    }
    Status create(const v1::CreateVolumeRequest& wanted) {
        return node("n3").run(daemon::create_volume, wanted);
    }
    v1::VolumeView view_of_multi_active() {
        const Observation seen = node("n3").observe();
        return view_volume(seen, seen.cluster.volumes.at("big"));
    }
    bool is_whole() { return view_of_multi_active().health() == v1::HEALTH_OK; }
    v1::Volume record(const std::string& name) { return loaded().cluster.volumes.at(name); }
    std::string owner(int leg) {
        const v1::VolumeView view = view_of_multi_active().legs(leg);
        return view.controllers(static_cast<int>(view.volume().owner())).node();
    }
};

TEST_F(MultiActiveTest, EachActiveControllerOwnsALeg) {
    EXPECT_EQ(view_of_multi_active().legs_size(), 2);
    EXPECT_NE(owner(0), owner(1));
    const Status alone = node("n3").delete_volume("big/0");
    ASSERT_FALSE(alone);
    EXPECT_THAT(alone.error().message(), HasSubstr("is a leg of another"));
}

/// The owner of a leg was lost while its volume was being deleted.
TEST_F(MultiActiveTest, LeftoverLegKeepsItsNameUntilDeletedByForce) {
    v1::CreateVolumeRequest old = request();
    old.set_name("old");
    ASSERT_DONE(wires_.during([&] { return create(old); }));
    const auto owner_of = [&](const std::string& name) {
        return model::Topology(loaded().cluster).node_of(record(name));
    };
    const std::string left = owner_of("old/0") == owner_of("old") ? "old/1" : "old/0";
    const std::string asked = owner_of("old");
    const std::string lost = owner_of(left);
    node(lost).inject([](sys::Simulator& sim) { sim.fail_matching("remove", EBUSY); });
    ASSERT_TRUE(eventually([&] {
        const store::Loaded records = loaded();
        v1::Volume top = records.cluster.volumes.at("old");
        top.set_deleting(true);
        return store::Change(records).put(top).commit(*store_).has_value();
    }));
    ASSERT_TRUE(wires_.eventually([&] { return loaded().cluster.volumes.size() == 5; }));
    v1::RenameVolumeRequest rename;
    rename.set_name("big");
    rename.set_new_name("old");
    const Status renamed = node(asked).run(rename_volume, rename);
    ASSERT_FALSE(renamed);
    EXPECT_THAT(renamed.error().message(), HasSubstr(left + ", a part of an earlier volume"));

    nodes_.erase(lost);
    ASSERT_TRUE(eventually([&] { return !loaded().statuses.online.contains(lost); }));
    v1::DeleteRequest wanted;
    wanted.set_name(left);
    EXPECT_FALSE(node(asked).run(delete_volume, wanted));
    wanted.set_force(true);
    ASSERT_DONE(node(asked).run(delete_volume, wanted));
    EXPECT_FALSE(loaded().cluster.volumes.contains(left));
}

TEST_F(MultiActiveTest, HealthIsThatOfWorstLeg) {
    Observation seen = node("n3").observe();
    const v1::Volume& big = seen.cluster.volumes.at("big");
    for (auto& [name, status] : seen.statuses.online) {
        for (v1::VolumeStatus& reported : *status.mutable_volumes()) {
            if (reported.uuid() != big.uuid()) {
                reported.set_health(v1::HEALTH_DOWN);
            }
        }
    }
    EXPECT_EQ(view_volume(seen, big).health(), v1::HEALTH_DOWN);
}

TEST_F(MultiActiveTest, LegCanSwitchOverOnItsOwn) {
    const std::string before = owner(1);
    ASSERT_DONE(wires_.during([&] { return node("n3").activate("big/1", 1); }));
    ASSERT_TRUE(wires_.eventually([&] { return is_whole(); })) << view_of_multi_active().problem();
    EXPECT_NE(owner(1), before);
    EXPECT_EQ(record("big").epoch(), 1U) << "the upper volume keeps its owner";
}

/// Removing the export would block the daemon until in-flight I/O completes.
TEST_F(MultiActiveTest, ALegIsExportedUntilItsFrontendHasDrained) {
    TestNode& before = node(owner(1));
    const std::string nqn =
        model::logical_disk_nqn(model::path_uuid(record("big").legs(1), owner(1)));
    const std::string gate = plan::kGateKind.dm_uuid(record("big").legs(1).members(0).uuid());
    const auto is_exported = [&] {
        const plan::KernelState kernel = before.kernel();
        return kernel.subsystems.contains(nqn) && kernel.dm.contains(gate) &&
               !plan::dm_devices_below(kernel.dm.at(gate)).empty();
    };
    ASSERT_TRUE(is_exported());
    before.inject([](sys::Simulator& machine) { machine.fail_matching("fence dm device", EBUSY); });
    v1::Volume moved = record("big/1");
    model::change_owner(moved, 1);
    ASSERT_TRUE(store::Change(loaded()).put(moved).commit(*store_));
    before.look_around();
    EXPECT_TRUE(is_exported());
    before.inject([](sys::Simulator& machine) { machine.fail_matching("", 0); });
    ASSERT_TRUE(wires_.eventually([&] { return !is_exported(); }));
    ASSERT_TRUE(wires_.eventually([&] { return is_whole(); })) << view_of_multi_active().problem();
}

TEST_F(MultiActiveTest, AddingStandbysAllowsMaintenanceOfLegOwner) {
    v1::CreateVolumeRequest wanted = request();
    wanted.set_name("bare");
    wanted.set_standbys(0);
    ASSERT_DONE(wires_.during([&] { return create(wanted); }));
    const auto owner_of_leg = [&] {
        return model::Topology(loaded().cluster).node_of(record("bare/1"));
    };
    v1::SetMaintenanceRequest pause;
    pause.set_name(owner_of_leg());
    pause.set_on(true);
    const Status refused = node("n3").run(set_maintenance, pause);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(), HasSubstr("'dnvmectl volume set bare --standbys 1'"));

    v1::SetVolumeRequest more;
    more.set_name("bare");
    more.set_standbys(1);
    ASSERT_DONE(wires_.during([&] { return node("n3").run(set_volume, more); }));
    EXPECT_THAT(node("n3").events.front().plan().notes(1),
                HasSubstr("leg bare/1: controller 1 is added on node"));
    ASSERT_TRUE(wires_.eventually([&] {
        return model::has_served(record("bare/0")) && model::has_served(record("bare/1"));
    }));
    (void)wires_.during([&] { return node("n3").run(set_maintenance, pause); });
    EXPECT_TRUE(wires_.eventually([&] {
        const Observation seen = node("n3").observe();
        return owner_of_leg() != pause.name() &&
               view_volume(seen, seen.cluster.volumes.at("bare")).health() == v1::HEALTH_OK;
    }));
}

TEST_F(MultiActiveTest, LegWithoutStandbyIsRecoveredWithForceStale) {
    v1::CreateVolumeRequest wanted = request();
    wanted.set_name("bare");
    wanted.set_standbys(0);
    ASSERT_DONE(wires_.during([&] { return create(wanted); }));
    const std::string asked = record("bare").node();
    const std::string leg = record("bare/0").node() == asked ? "bare/1" : "bare/0";
    const std::string lost = record(leg).node();
    const auto seen = [&] {
        const Observation now = node(asked).observe();
        return view_volume(now, now.cluster.volumes.at("bare"));
    };
    nodes_.erase(lost);
    ASSERT_TRUE(eventually([&] { return !loaded().statuses.online.contains(lost); }));
    EXPECT_THAT(seen().problem(), HasSubstr("'dnvmectl volume set bare --standbys 1' and then "
                                            "'dnvmectl volume activate " +
                                            leg));
    v1::SetVolumeRequest more;
    more.set_name("bare");
    more.set_standbys(1);
    ASSERT_DONE(wires_.during([&] { return node(asked).run(set_volume, more); }));
    v1::ActivateVolumeRequest taken;
    taken.set_volume(leg);
    taken.set_controller(1);
    taken.set_force_stale(true);
    // The request times out before the receipts arrive.
    (void)wires_.during([&] { return node(asked).run(activate_volume, taken); });
    ASSERT_EQ(record(leg).owner(), 1U);
    EXPECT_TRUE(wires_.eventually([&] { return seen().health() == v1::HEALTH_DEGRADED; }))
        << seen().problem();
}

TEST_F(MultiActiveTest, OwnerOfVolumeWithoutRedundancyCanBeDrained) {
    v1::CreateVolumeRequest wanted = request();
    wanted.set_name("plain");
    wanted.set_redundancy(v1::REDUNDANCY_NONE);
    wanted.set_node("n1");
    wanted.add_pins()->set_disk("d1");
    auto& second = *wanted.add_pins();
    second.set_leg(1);
    second.set_disk("d2");
    ASSERT_DONE(wires_.during([&] { return create(wanted); }));
    Observation seen = node("n3").observe();
    seen.cluster.nodes.at("n1").mutable_evacuation()->set_kind(v1::Evacuation::DRAIN);
    for (auto& [name, volume] : seen.cluster.volumes) {
        volume.mutable_placement()->clear_pinned();
    }
    const auto steps = all_steps(seen.cluster, seen.statuses, "n1");
    ASSERT_TRUE(steps) << steps.error().message();
    EXPECT_THAT(*steps, testing::Contains(HasSubstr("volume plain moves to node")));
}

/// The leg is not fenced in this case, so removing its export would wait for the held I/O.
TEST_F(MultiActiveTest, LegWithHeldIoStaysExportedWhenItGainsLease) {
    Observation seen = node(owner(1)).observe();
    v1::Volume& leg = seen.cluster.volumes.at("big/1");
    model::gain_lease(leg, 1);
    const auto is_offered = [&] {
        return plan::Reach(seen.cluster, seen.disks.uuids(), seen.node, seen.kernel)
            .has(seen.cluster.volumes.at("big").legs(1).members(0));
    };
    EXPECT_FALSE(is_offered());
    seen.kernel.dm.at(plan::kRdataKind.dm_uuid(leg.legs(0).members(0).uuid())).leg = 'H';
    EXPECT_TRUE(is_offered());
}

TEST_F(MultiActiveTest, ResizeGrowsVolumeAndLegs) {
    ASSERT_TRUE(grow_soon("big", 1ULL << 29)) << "some node still waits for a connection";
    EXPECT_EQ(record("big").size_bytes(), 3ULL << 29);
    ASSERT_TRUE(wires_.eventually([&] { return is_whole(); })) << view_of_multi_active().problem();
    EXPECT_FALSE(record("big/1").has_growth());
}

TEST_F(MultiActiveTest, ThinLegsFillOneByOneAndAreResizedTogether) {
    v1::CreateVolumeRequest wanted = request();
    wanted.set_name("thin");
    wanted.set_size_bytes(32 * model::kGiB);
    wanted.set_thin(true);
    ASSERT_DONE(wires_.during([&] { return create(wanted); }));
    const auto taken = [&](const char* leg) { return record(leg).legs(0).pool_data_bytes(); };
    const v1::Volume second = record("thin/1");
    machines_.at(second.node())->fill_pool(plan::kPoolKind.dm_uuid(second.legs(0).uuid()));
    node(second.node()).look_around();
    ASSERT_TRUE(wires_.eventually([&] { return taken("thin/1") > 128 * model::kMiB; }));
    EXPECT_EQ(taken("thin/0"), 128 * model::kMiB);
    const std::uint64_t larger = taken("thin/1");
    ASSERT_TRUE(grow_soon("thin", 32 * model::kGiB));
    EXPECT_EQ(record("thin").size_bytes(), 64 * model::kGiB);
    EXPECT_EQ(taken("thin/0"), larger);
    EXPECT_EQ(taken("thin/1"), larger);
}

TEST_F(MultiActiveTest, DeleteLeavesNothingOnAnyNode) {
    ASSERT_DONE(wires_.during([&] { return node("n1").delete_volume("big"); }));
    EXPECT_EQ(loaded().cluster.volumes.size(), 1U) << "only v1 is left";
    ASSERT_DONE(wires_.during([&] { return node("n1").delete_volume("v1"); }));
    for (const char* name : {"n1", "n2", "n3"}) {
        ASSERT_TRUE(wires_.eventually([&] { return node(name).kernel().dm.empty(); })) << name;
        EXPECT_THAT(node(name).kernel().connections, IsEmpty()) << name;
        EXPECT_THAT(node(name).kernel().subsystems, IsEmpty()) << name;
    }
}

/// No store write or closed connection triggers another reconcile in this case.
TEST_F(MultiActiveTest, DeleteRemovesLegOnSameNode) {
    v1::CreateVolumeRequest wanted = request();
    wanted.set_name("narrow");
    wanted.set_legs(1);
    ASSERT_DONE(wires_.during([&] { return create(wanted); }));
    ASSERT_EQ(record("narrow").node(), record("narrow/0").node());
    ASSERT_DONE(node(record("narrow").node()).delete_volume("narrow"));
    EXPECT_FALSE(loaded().cluster.volumes.contains("narrow/0"));
}

TEST_F(MultiActiveTest, DrainMovesLegToAnotherNode) {
    const std::string leaves = owner(0);
    v1::DrainNodeRequest request;
    request.set_name(leaves);
    ASSERT_DONE(node("n3").run(drain_node, request));
    ASSERT_TRUE(wires_.eventually([&] { return view_of(leaves).volume_count() == 0; }))
        << view_of_multi_active().problem();
    ASSERT_TRUE(wires_.eventually([&] { return is_whole(); })) << view_of_multi_active().problem();
    ASSERT_TRUE(wires_.eventually([&] { return node(leaves).kernel().dm.empty(); }));
    EXPECT_NE(owner(0), leaves);
}

/// Each leg has a controller on each node, and all nodes support heads.
class HeadsOverLegsTest : public MultiActiveTest {
  protected:
    void SetUp() override {
        ThreeNodes::SetUp();
        inject_all([](sys::Simulator& machine) { machine.take_heads(); });
    }
    void inject_all(const std::function<void(sys::Simulator&)>& how) {
        for (const auto& [name, one] : nodes_) {
            one->inject(how);
        }
    }
    void create_with_paths() {
        v1::CreateVolumeRequest wanted = request();
        wanted.set_standbys(2);
        ASSERT_DONE(wires_.during([&] { return create(wanted); }));
        ASSERT_TRUE(wires_.eventually([&] { return is_whole(); }))
            << view_of_multi_active().problem();
    }
    static std::size_t paths_of(TestNode& one) {
        std::size_t count = 0;
        for (const auto& [name, head] : one.kernel().heads) {
            count += head.paths.size();
        }
        return count;
    }
    /// The number of paths on the owner of the volume.
    std::size_t paths() { return paths_of(node(record("big").node())); }
};

TEST_F(HeadsOverLegsTest, HeadsAreCreatedGrownAndRemovedWithVolume) {
    create_with_paths();
    ASSERT_TRUE(wires_.eventually([&] { return paths() == 2; }));
    ASSERT_TRUE(grow_soon("big", 1ULL << 29));
    ASSERT_TRUE(wires_.eventually([&] { return is_whole() && !record("big").has_growth(); }));
    TestNode& top = node(record("big").node());
    ASSERT_DONE(wires_.during([&] { return node("n1").delete_volume("big"); }));
    ASSERT_TRUE(wires_.eventually([&] { return top.kernel().heads.empty(); }));
}

/// The maximum number of active controllers. Each has a head over each leg of the other nodes.
TEST_F(HeadsOverLegsTest, SixteenActivesAreAFullMesh) {
    constexpr std::uint32_t kLegs = 2;
    for (std::uint32_t i = 4; i <= model::kMaxActives; ++i) {
        const std::string name = "n" + std::to_string(i);
        start(name);
        ASSERT_DONE(node("n1").create_node(name));
    }
    inject_all([](sys::Simulator& machine) { machine.take_heads(); });
    v1::CreateVolumeRequest wanted = request(model::kMaxActives);
    wanted.set_legs(kLegs);
    wanted.set_mode(v1::MODE_ACTIVE_ACTIVE);
    ASSERT_DONE(wires_.during([&] { return create(wanted); }));
    const auto all_paths = [this] {
        std::size_t count = 0;
        for (const auto& [name, one] : nodes_) {
            count += paths_of(*one);
        }
        return count;
    };
    // Each node except the owner and the standby of a leg has paths to both.
    ASSERT_TRUE(wires_.eventually(
        [&] { return all_paths() == std::size_t{2} * kLegs * (model::kMaxActives - 2); }));
    ASSERT_TRUE(wires_.eventually([&] { return is_whole(); })) << view_of_multi_active().problem();
}

TEST_F(HeadsOverLegsTest, WorksWithoutHeadsIfModuleIsMissing) {
    inject_all([](sys::Simulator& machine) { machine.fail_matching(model::head_module, ENOENT); });
    create_with_paths();
    EXPECT_EQ(paths(), 0U);
}

/// Host I/O waits until the fallback is complete.
TEST_F(HeadsOverLegsTest, FallsBackImmediatelyIfPathsAreRejected) {
    create_with_paths();
    TestNode& top = node(record("big").node());
    ASSERT_TRUE(wires_.eventually([&] { return paths() == 2; }));
    const std::string head = top.kernel().heads.begin()->first;
    top.inject([&](sys::Simulator& machine) {
        ASSERT_TRUE(machine.run(plan::DisableHead{.head = head}));
        machine.fail_matching("/dev/simld-", EINVAL);
    });
    top.plug("/dev/sim1");
    EXPECT_THAT(top.kernel().heads, IsEmpty());
}

TEST_F(HeadsOverLegsTest, WorksWithoutHeadsIfPathsAreRejected) {
    inject_all([](sys::Simulator& machine) { machine.fail_matching("/dev/simld-", EINVAL); });
    create_with_paths();
    ASSERT_TRUE(wires_.eventually([&] { return paths() == 0; }));
}

TEST_F(MultiActiveTest, RejectsMoreActivesThanNodes) {
    v1::CreateVolumeRequest wanted = request(4);
    wanted.set_name("wide");
    const Status wide = create(wanted);
    ASSERT_FALSE(wide);
    EXPECT_THAT(wide.error().message(), HasSubstr("4 active controllers"));
    EXPECT_FALSE(loaded().cluster.volumes.contains("wide"));
}

}  // namespace
}  // namespace dnvme::daemon
