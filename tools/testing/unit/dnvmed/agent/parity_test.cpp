// SPDX-License-Identifier: Apache-2.0
// A volume with parity that loses a member together with its owner, or before it.
#include <gmock/gmock.h>

#include "fixtures/three_nodes.h"
#include "model/controllers.h"
#include "model/owner_change.h"
#include "status/remote_status.h"

namespace dnvme::daemon {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::HasSubstr;

/// Volume v1 is a raid5 over all three nodes, owned by n1, with a standby on n2.
class Parity : public ThreeNodes {
  protected:
    void SetUp() override {
        for (const char* name : {"n1", "n2", "n3"}) {
            start(name);
        }
        create_nodes();
        ASSERT_DONE(node("n3").create_disk("/dev/sim0", "d3"));
        ASSERT_TRUE(eventually([&] { return has_found_disk("n3"); }));
        ASSERT_DONE(
            wires_.during([&] { return node("n1").create_volume("v1", 1, v1::REDUNDANCY_RAID5); }));
        ASSERT_TRUE(wires_.eventually([&] { return is_served_by("n1"); })) << view().problem();
    }
    void stop(const std::string& name) {
        nodes_.erase(name);
        ASSERT_TRUE(eventually([&] { return !loaded().statuses.online.contains(name); }));
    }
    bool becomes(v1::Health health) {
        return wires_.eventually([&] { return view().health() == health; });
    }
    /// Makes the member on n2 stale because of I/O errors.
    void degrade() {
        make_stale(v1::LogicalDisk::ERRORS);
        ASSERT_TRUE(becomes(v1::HEALTH_DEGRADED)) << view().problem();
    }
    Status force_stale(std::uint32_t controller) {
        v1::ActivateVolumeRequest request;
        request.set_volume("v1");
        request.set_controller(controller);
        request.set_force_stale(true);
        return wires_.during([&] { return node("n3").run(activate_volume, request); });
    }
    static std::string why_not(const Status& done) {
        return done ? "it was done" : done.error().message();
    }
};

TEST_F(Parity, CreateWarnsThatFailoverIsNotAutomatic) {
    EXPECT_THAT(node("n1").events.front().plan().warnings(),
                Contains(HasSubstr("v1 does not fail over automatically if node n1 is lost")));
}

TEST_F(Parity, RejectsRebuildingReplaceDuringOwnerChange) {
    ASSERT_DONE(node("n3").create_disk("/dev/sim1", "d4"));
    ASSERT_TRUE(eventually([&] { return loaded().statuses.online["n3"].disks_size() == 2; }));
    node("n1").inject([](sys::Simulator& sim) { sim.fail_matching("remove", EBUSY); });
    ASSERT_TRUE(eventually([&] {
        const store::Loaded now = loaded();
        v1::Volume moved = now.cluster.volumes.at("v1");
        model::change_owner(moved, 1);
        return store::Change(now).put(moved).commit(*store_).has_value();
    }));
    v1::ReplaceDiskRequest request;
    request.set_name("d3");
    request.set_with("d4");
    request.set_rebuild(true);
    EXPECT_THAT(why_not(node("n3").run(replace_disk, request)),
                HasSubstr("an owner change is in progress"));
}

TEST_F(Parity, RejectsForceStaleIfNoneOrTooManyMembersAreMissing) {
    EXPECT_THAT(why_not(force_stale(1)), HasSubstr("nothing is missing"));
    stop("n1");
    stop("n2");
    EXPECT_THAT(why_not(force_stale(1)), HasSubstr("lacks more members than its parity"));
    EXPECT_THAT(view().problem(), testing::Not(HasSubstr("--force-stale")));
}

TEST_F(Parity, ForceStaleStartsOnAnotherNodeAndRebuilds) {
    stop("n1");
    EXPECT_THAT(view().problem(), HasSubstr("activate v1 --controller N --force-stale"));
    EXPECT_THAT(why_not(node("n3").activate("v1", 1, true)),
                AllOf(HasSubstr("too few members"), HasSubstr("--controller 1 --force-stale")));
    // The request times out before the lease expires.
    (void)force_stale(1);
    EXPECT_THAT(node("n3").events.front().plan().notes(),
                Contains(HasSubstr("leg 0 starts without disk d1 on node n1")));
    ASSERT_TRUE(becomes(v1::HEALTH_DEGRADED)) << view().problem();
    EXPECT_EQ(volume().owner_change().reason(), "started from possibly inconsistent parity");

    start("n1");
    ASSERT_TRUE(wires_.eventually([&] { return is_served_by("n2"); })) << view().problem();
}

TEST_F(Parity, ForceStaleStartsIfPreviousOwnerDiedWithoutReleasing) {
    stop("n1");
    ASSERT_TRUE(eventually([&] {
        const store::Loaded now = loaded();
        v1::Volume moved = now.cluster.volumes.at("v1");
        model::change_owner(moved, 1);
        return store::Change(now).put(moved).commit(*store_).has_value();
    }));
    ASSERT_TRUE(becomes(v1::HEALTH_DOWN));
    EXPECT_THAT(why_not(force_stale(1)), testing::Not(HasSubstr("reboot that node first")));
    ASSERT_TRUE(model::must_release(volume(), "n1"));
    ASSERT_TRUE(becomes(v1::HEALTH_DEGRADED)) << view().problem();
}

TEST_F(Parity, RejectsSwitchoverWhileDegraded) {
    degrade();
    const std::uint64_t epoch = volume().epoch();
    EXPECT_THAT(why_not(node("n3").activate("v1", 1)), HasSubstr("cannot start on node 'n2'"));
    EXPECT_EQ(volume().epoch(), epoch);
}

TEST_F(Parity, ForceStaleRestartsOnSameNodeAfterReboot) {
    degrade();
    stop("n1");
    machines_.at("n1")->reboot();
    start("n1");
    ASSERT_TRUE(becomes(v1::HEALTH_DOWN));
    EXPECT_THAT(view().problem(), HasSubstr("activate v1 --controller 0 --force-stale"));
    ASSERT_DONE(force_stale(0));
    EXPECT_EQ(view().health(), v1::HEALTH_DEGRADED);
}

TEST_F(Parity, SuggestsForceStaleOnlyIfLegIsWaiting) {
    degrade();
    Observation seen;
    seen.cluster = loaded().cluster;
    seen.statuses = loaded().statuses;
    v1::VolumeStatus& reported = *seen.statuses.online.at("n1").mutable_volumes(0);
    ASSERT_TRUE(reported.built());
    reported.set_health(v1::HEALTH_DOWN);
    EXPECT_THAT(volume_state(seen, volume()).problem, testing::Not(HasSubstr("--force-stale")));
    reported.set_waits("another leg waits for disk d2");
    EXPECT_THAT(volume_state(seen, volume()).problem, HasSubstr("--force-stale"));
}

}  // namespace
}  // namespace dnvme::daemon
