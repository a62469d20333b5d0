// SPDX-License-Identifier: Apache-2.0
// Adding and removing standbys of an existing volume.
#include <future>

#include <gmock/gmock.h>

#include "fixtures/machine.h"
#include "fixtures/three_nodes.h"
#include "health/node_status.h"
#include "model/owner_change.h"
#include "plan/layers/gate/gate.h"

namespace dnvme::daemon {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;

class StandbysTest : public ThreeNodes {
  protected:
    Status ask_for(std::uint32_t count, const std::vector<std::string>& nodes = {}) {
        v1::SetVolumeRequest request;
        request.set_name("v1");
        request.set_standbys(count);
        request.mutable_standby_nodes()->Assign(nodes.begin(), nodes.end());
        return node("n3").run(set_volume, request);
    }
    Status set(std::uint32_t count, const std::vector<std::string>& nodes = {}) {
        return wires_.during([&] { return ask_for(count, nodes); });
    }
    std::string refusal(std::uint32_t count, const std::vector<std::string>& nodes = {}) {
        const std::string before = volume().SerializeAsString();
        const Status done = set(count, nodes);
        EXPECT_EQ(volume().SerializeAsString(), before);
        return done ? "" : done.error().message();
    }
    Status activate(std::uint32_t controller, bool force = false) {
        return wires_.during([&] { return node("n3").activate("v1", controller, force); });
    }
    bool has_lease_gate(const std::string& name) {
        return node(name).kernel().dm.contains(plan::kLegKind.dm_uuid(volume().legs(0).uuid()));
    }
    bool has_served() {
        return wires_.eventually([&] { return !model::lacks_served(volume()); });
    }
};

TEST_F(StandbysTest, AddingAndRemovingSecondStandbyKeepsEpoch) {
    const std::uint64_t epoch = volume().epoch();
    ASSERT_DONE(set(2));
    EXPECT_THAT(node("n3").events.front().plan().notes(),
                Contains("controller 2 is added on node n3"));
    EXPECT_EQ(node("n3").kernel().subsystems.size(), 1U);
    ASSERT_DONE(set(1));
    EXPECT_THAT(node("n3").kernel().dm, IsEmpty());
    EXPECT_THAT(node("n3").kernel().subsystems, IsEmpty());
    EXPECT_EQ(volume().epoch(), epoch);
}

TEST_F(StandbysTest, LeaseGateExistsOnlyWithAStandby) {
    ASSERT_DONE(set(0));
    EXPECT_FALSE(has_lease_gate("n1"));
    ASSERT_DONE(set(1, {"n3"}));
    EXPECT_TRUE(has_lease_gate("n1"));
    ASSERT_TRUE(has_served());
    ASSERT_DONE(activate(1));
    EXPECT_TRUE(wires_.eventually([&] { return is_served_by("n3"); })) << view().problem();
}

/// Invariant 5: the owner's daemon dies before it builds the lease gate, so its kernel serves
/// without a lease.
TEST_F(StandbysTest, RejectsFailoverIfOwnerMayHaveNoLease) {
    ASSERT_DONE(set(0));
    node("n1").die_after(0);
    auto asked = std::async(std::launch::async, [&] { return ask_for(1); });
    ASSERT_TRUE(eventually([&] { return volume().standbys_size() == 1; }));
    nodes_.erase("n1");
    EXPECT_FALSE(asked.get());
    ASSERT_TRUE(eventually([&] { return !loaded().statuses.online.contains("n1"); }));
    const Status forced = activate(1, true);
    ASSERT_FALSE(forced);
    EXPECT_THAT(forced.error().message(), HasSubstr("has not been served since it got a standby"));
    start("n1");
    ASSERT_TRUE(has_served());
    EXPECT_TRUE(has_lease_gate("n1"));
    EXPECT_EQ(volume().owner(), 0U);
}

/// The daemon of a member dies before the member has grown, so the owner keeps its old size.
TEST_F(StandbysTest, FirstStandbyIsRejectedDuringResize) {
    const auto owner_shows = [&](std::uint64_t bytes) {
        const store::Loaded now = loaded();
        const v1::VolumeStatus* reported = find_volume(now.statuses, "n1", volume().uuid());
        return reported != nullptr && reported->size_bytes() == bytes;
    };
    ASSERT_DONE(set(0));
    const std::uint64_t before = volume().size_bytes();
    node("n2").die_after(0);
    v1::ResizeVolumeRequest more;
    more.set_name("v1");
    more.set_add_bytes(before);
    auto asked =
        std::async(std::launch::async, [&] { return node("n3").run(resize_volume, more); });
    ASSERT_TRUE(eventually([&] { return volume().size_bytes() > before; }));
    nodes_.erase("n2");
    EXPECT_FALSE(asked.get());
    ASSERT_TRUE(eventually([&] { return owner_shows(before); }));
    EXPECT_THAT(refusal(1, {"n3"}), HasSubstr("it is being resized"));

    start("n2");
    ASSERT_TRUE(wires_.eventually([&] { return owner_shows(volume().size_bytes()); }));
    ASSERT_DONE(set(1, {"n3"}));
}

TEST_F(StandbysTest, PreviousOwnerCanBeRemovedButNotCurrentOwner) {
    ASSERT_DONE(activate(1));
    ASSERT_TRUE(has_served());
    EXPECT_THAT(refusal(0), HasSubstr("controller 1 would be removed, but it is the owner"));
    ASSERT_DONE(activate(0));
    ASSERT_TRUE(has_served());
    ASSERT_DONE(set(0));
    EXPECT_FALSE(volume().has_owner_change());
    EXPECT_TRUE(wires_.eventually([&] { return is_served_by("n1"); })) << view().problem();
}

TEST_F(StandbysTest, InvalidRequestsChangeNothing) {
    EXPECT_THAT(refusal(5), HasSubstr("5 standbys are not possible: expected 0 to 4"));
    EXPECT_THAT(refusal(3), HasSubstr("3 standbys need 4 nodes, and the cluster has 3"));
    EXPECT_THAT(refusal(2, {"n2"}), HasSubstr("node 'n2' would have two controllers"));
    EXPECT_THAT(refusal(2, {"n9"}), HasSubstr("node 'n9' does not exist"));
    EXPECT_THAT(refusal(1, {"n3"}), HasSubstr("1 nodes are named for 0 additional standbys"));
}

}  // namespace
}  // namespace dnvme::daemon
