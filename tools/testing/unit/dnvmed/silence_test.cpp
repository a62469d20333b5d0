// SPDX-License-Identifier: Apache-2.0
#include "silence.h"

#include <gmock/gmock.h>

#include "mirror.h"

namespace dnvme::daemon {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// The daemon of n1 is gone, and n2 listens.
struct SilenceTest : Mirror {
    SilenceTest() {
        cluster.nodes["n1"].add_portals()->set_address("a");
        lose("n1", {});
    }
    /// How long it goes on waiting, with this lease, when it has heard nothing for so long.
    std::optional<milliseconds> waits(seconds lease, milliseconds unheard) {
        const plan::Peers peers = {{{"", 4420}, {{"a", unheard}, {"host", {}}}},
                                   {{"", 4421}, {{"a", unheard + seconds(1)}}}};
        const auto left = Silence("n2", lease).tell(cluster, statuses, peers, told);
        EXPECT_EQ(tells_of_absent(statuses, told), !left);
        return left;
    }

    v1::NodeStatus told;
};

TEST_F(SilenceTest, LastsLongerThanKeepAlivesAreApart) {
    EXPECT_EQ(waits(seconds(5), milliseconds(5400)), milliseconds(100));
    EXPECT_EQ(waits(seconds(5), milliseconds(5500)), std::nullopt);
    EXPECT_EQ(waits(seconds(60), milliseconds(5500)), std::nullopt);
}

TEST_F(SilenceTest, IsAsShortAsTheLeaseWhereMembersAreProbed) {
    EXPECT_EQ(waits(seconds(2), milliseconds(2400)), milliseconds(100));
    EXPECT_EQ(waits(seconds(2), milliseconds(2500)), std::nullopt);
}

TEST_F(SilenceTest, IsNoShorterWhereOnlyKeepAlivesCome) {
    const v1::Volume probed = volume();
    member(1).set_sync(v1::LogicalDisk::STALE);
    EXPECT_EQ(waits(seconds(2), milliseconds(2500)), seconds(3));
    volume() = probed;
    volume().clear_standbys();
    EXPECT_EQ(waits(seconds(2), milliseconds(2500)), seconds(3));
    volume() = probed;
    volume().mutable_legs(0)->set_lease_ms(9000);
    EXPECT_EQ(waits(seconds(2), milliseconds(2500)), seconds(3));
    volume() = probed;
    volume().set_owner(2);
    EXPECT_EQ(waits(seconds(2), milliseconds(2500)), seconds(3));
}

TEST_F(SilenceTest, NoConnectionIsSilenceButNoKnowledgeIsNone) {
    const Silence silence("n2", seconds(5));
    silence.tell(cluster, statuses, plan::Peers(), told);
    EXPECT_THAT(told.silent(), testing::ElementsAre("n1"));
    silence.tell(cluster, statuses, std::nullopt, told);
    EXPECT_THAT(told.silent(), testing::IsEmpty());
}

TEST_F(SilenceTest, OnlyWhoShouldHaveStayedHasHungUp) {
    const auto hung_up = [&](const std::string& witness, const std::string& address) {
        return Silence(witness, seconds(5)).hung_up(cluster, {{{"", 4420}, {{address, {}}}}});
    };
    EXPECT_THAT(hung_up("n2", "a"), testing::ElementsAre("n1"));
    EXPECT_THAT(hung_up("n2", "host"), testing::IsEmpty());
    EXPECT_THAT(hung_up("n1", "a"), testing::IsEmpty()) << "itself";
    EXPECT_THAT(hung_up("n3", "a"), testing::IsEmpty()) << "it has no member";
    const v1::Volume served = volume();
    const std::vector<std::function<void()>> reasons = {
        [&] { volume().set_deleting(true); },
        [&] { volume().clear_standbys(); },
        [&] { volume().mutable_legs(0)->set_formatted(false); },
        [&] { volume().mutable_handover()->set_released(false); },
        [&] { volume().mutable_handover()->set_released(true); },
        [&] { member(1).set_sync(v1::LogicalDisk::STALE); },
    };
    for (const auto& reason : reasons) {
        volume() = served;
        reason();
        EXPECT_THAT(hung_up("n2", "a"), testing::IsEmpty()) << volume().DebugString();
    }
}

}  // namespace
}  // namespace dnvme::daemon
