// SPDX-License-Identifier: Apache-2.0
// Each side of a network partition owns one leg of the same volume.
#include <gmock/gmock.h>

#include "agent/store_actions.h"
#include "fixtures/mirror.h"
#include "ha/frontend_choice.h"
#include "ha/owner_choice.h"
#include "ha/standby_choice.h"
#include "model/controllers.h"
#include "model/failover_timers.h"
#include "model/owner_change.h"
#include "model/tie_breaker.h"
#include "store/records.h"
#include "store/sqlite_store.h"

namespace dnvme::daemon {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using v1::LogicalDisk;

/// Legs v and w are mirrors over n1 and n2. n1 owns v and the volume on top, and n2 owns w.
struct TwoSidesTest : Mirror {
    TwoSidesTest() {
        volume().mutable_standbys()->RemoveLast();
        v1::Volume& top = copy_as("top");
        top.set_redundancy(v1::REDUNDANCY_MULTI_ACTIVE);
        top.clear_legs();
        volume().mutable_leg_of()->set_volume_uuid(top.uuid());
        copy_as("w").set_owner(1);
        for (const std::string leg : {"v", "w"}) {
            v1::Leg& added = *top.add_legs();
            added.set_formatted(true);
            LogicalDisk& above = *added.add_members() = member(0);
            above.set_uuid("member-" + leg);
            above.set_disk_uuid("uuid-" + leg);
        }
    }
    v1::Volume& copy_as(const std::string& name) {
        v1::Volume& copy = cluster.volumes[name] = volume();
        copy.set_name(name);
        copy.set_uuid("uuid-" + name);
        return copy;
    }
    void give_up(const std::string& leg, int number) {
        cluster.volumes.at(leg).mutable_legs(0)->mutable_members(number)->set_sync(
            LogicalDisk::STALE);
    }
    std::vector<std::string> winners(const std::string& part) {
        const model::Topology topology(cluster);
        const model::TieBreaker winner(topology, cluster.volumes.at(part));
        std::vector<std::string> nodes{"n1", "n2", "n3"};
        std::erase_if(nodes, [&](const std::string& node) { return !winner.has(node); });
        return nodes;
    }
    void label(const std::string& node, const std::string& site) {
        (*cluster.nodes.at(node).mutable_labels())["site"] = site;
    }
    void n1_misses(const std::string& part, const std::string& member) {
        v1::VolumeStatus& reported = *statuses.online.at("n1").add_volumes();
        reported.set_uuid("uuid-" + part);
        reported.add_unreached(member);
    }
    /// The names of the volumes that the leader fails over to n2.
    std::vector<std::string> taken(
        const std::string& winner = "node n2, the only one with all the data") {
        OwnerChoice choice(std::chrono::seconds(0));
        EXPECT_THAT(choice.moves(cluster, statuses, {}, 0), IsEmpty());
        std::vector<std::string> names;
        for (const auto& moved :
             choice.moves(cluster, statuses, OwnerChoice::Time(timers::kOwnerStuck), 0)) {
            EXPECT_EQ(moved.owner(), 1U);
            EXPECT_TRUE(moved.owner_change().forced());
            EXPECT_EQ(moved.owner_change().reason(), "node n1 cannot reach " + winner);
            names.push_back(moved.name());
        }
        return names;
    }
};

TEST_F(TwoSidesTest, SideWithOnlyCopyOfOneLegWinsAllParts) {
    EXPECT_THAT(winners("v"), IsEmpty());
    give_up("w", 0);
    for (const char* part : {"v", "w", "top"}) {
        EXPECT_THAT(winners(part), ElementsAre("n2")) << part;
    }
    give_up("v", 1);
    EXPECT_THAT(winners("v"), IsEmpty()) << "neither side could serve the volume";
}

TEST_F(TwoSidesTest, PreferredSiteWinsUnlessItLacksData) {
    volume().mutable_placement()->set_preferred_site("a");
    label("n1", "a");
    label("n2", "a");
    EXPECT_THAT(winners("v"), IsEmpty()) << "the sides race in the store";
    label("n2", "b");
    EXPECT_THAT(winners("v"), ElementsAre("n1"));
    give_up("w", 0);
    EXPECT_THAT(winners("v"), ElementsAre("n2"));
}

TEST_F(TwoSidesTest, MoreThanTwoNodesNeedExactlyTwoSites) {
    give_up("w", 0);
    cluster.volumes.at("top").add_standbys()->set_node("n3");
    label("n2", "b");
    EXPECT_THAT(winners("v"), IsEmpty()) << "nodes without a label are no site";
    label("n1", "a");
    label("n3", "c");
    EXPECT_THAT(winners("v"), IsEmpty());
    label("n3", "b");
    EXPECT_THAT(winners("v"), ElementsAre("n2", "n3"));
}

TEST_F(TwoSidesTest, LeaderMovesRemainingPartsToWinner) {
    n1_misses("v", "member-n2");
    n1_misses("top", "member-w");
    EXPECT_THAT(taken(), IsEmpty());
    give_up("w", 0);
    EXPECT_THAT(taken(), ElementsAre("top", "v"));
}

TEST_F(TwoSidesTest, LegStaysIfPreferredSiteHasLostItsHostsToo) {
    label("n2", "a");
    volume().mutable_placement()->set_preferred_site("a");
    n1_misses("v", "member-n2");
    EXPECT_THAT(taken("site a, which is preferred"), ElementsAre("v"));
    connect("n1", 1);
    statuses.online.at("n1").mutable_connected(0)->set_volumes(0, "uuid-top");
    EXPECT_THAT(taken(), IsEmpty());
}

TEST_F(TwoSidesTest, PendingChangeToWinnerIsForced) {
    give_up("w", 0);
    n1_misses("v", "member-n2");
    model::change_owner(volume(), 1);
    EXPECT_THAT(taken(), ElementsAre("v"));
}

TEST_F(TwoSidesTest, LegThatIsNotServedYetDoesNotCountAsUnreachable) {
    give_up("v", 0);
    model::change_owner(volume(), 1);
    n1_misses("top", "member-v");
    EXPECT_THAT(taken(), IsEmpty());
}

/// n3 has a standby of the upper volume, and n1 reaches neither of the other nodes.
struct IsolatedSideTest : TwoSidesTest {
    IsolatedSideTest() {
        cluster.volumes.at("top").add_standbys()->set_node("n3");
        cluster.isolated = {"n1"};
    }
};

TEST_F(IsolatedSideTest, IsolatedNodeLosesAllItsParts) {
    n1_misses("v", "member-n2");
    n1_misses("top", "member-w");
    EXPECT_THAT(taken("any other node"), ElementsAre("top", "v"));
    cluster.isolated.clear();
    EXPECT_THAT(taken(), IsEmpty());
}

TEST_F(IsolatedSideTest, IsolatedStandbyIsLastChoice) {
    const auto best = [this] {
        return best_standby(model::Topology(cluster), statuses, cluster.volumes.at("top"), {1, 2});
    };
    EXPECT_EQ(best(), 1U);
    cluster.isolated = {"n2"};
    EXPECT_EQ(best(), 2U);
}

TEST_F(IsolatedSideTest, NoWinnerIfIsolatedNodeHasOnlyCopy) {
    give_up("v", 1);
    EXPECT_THAT(winners("w"), IsEmpty());
}

TEST_F(IsolatedSideTest, NoWinnerIfAllCopiesAreIsolated) {
    cluster.isolated.insert("n2");
    EXPECT_THAT(winners("v"), IsEmpty());
}

TEST_F(IsolatedSideTest, IsolatedNodeWinsIfItIsTheWholePreferredSite) {
    volume().mutable_placement()->set_preferred_site("a");
    label("n1", "a");
    EXPECT_THAT(winners("v"), ElementsAre("n1"));
    label("n3", "a");
    EXPECT_THAT(winners("v"), ElementsAre("n2", "n3"));
}

TEST_F(IsolatedSideTest, NoWinnerIfIsolatedNodeIsOneOfTwoSites) {
    label("n1", "a");
    label("n2", "b");
    label("n3", "b");
    EXPECT_THAT(winners("v"), IsEmpty()) << "the sides race in the store";
    label("n3", "a");
    EXPECT_THAT(winners("v"), ElementsAre("n2", "n3"));
}

TEST_F(IsolatedSideTest, NoWinnerForVolumeWithSingleOwner) {
    volume().clear_leg_of();
    EXPECT_THAT(winners("v"), IsEmpty());
}

/// Each side has a frontend. The one on n2 is fenced, and n1 has marked the member on n2 as stale.
struct FrontendOfLoserTest : TwoSidesTest {
    FrontendOfLoserTest() {
        v1::Volume& top = cluster.volumes.at("top");
        top.set_mode(v1::MODE_ACTIVE_ACTIVE);
        top.clear_standbys();
        v1::Volume& frontend = cluster.volumes["top/frontend1"] = top;
        frontend.set_name("top/frontend1");
        frontend.set_uuid("uuid-frontend");
        frontend.mutable_frontend_of()->set_volume_uuid(top.uuid());
        frontend.set_node("n2");
        model::fence(frontend);
        frontend.mutable_owner_change()->set_released(true);
        for (auto& receipt : *frontend.mutable_owner_change()->mutable_receipts()) {
            receipt.set_drained(true);
        }
        give_up("v", 1);
        member(1).set_fault_reason(LogicalDisk::ABSENT);
        for (const char* uuid : {"uuid-v", "uuid-top"}) {
            v1::VolumeStatus& reported = *statuses.online.at("n1").add_volumes();
            reported.set_uuid(uuid);
            reported.set_health(v1::HEALTH_DEGRADED);
        }
    }
    bool is_reinstated() {
        FrontendChoice choice;
        choice.reinstated(cluster, statuses, {});
        return !choice.reinstated(cluster, statuses, FrontendChoice::Time(timers::kReinstateDelay))
                    .empty();
    }
};

TEST_F(FrontendOfLoserTest, StaysFencedUntilRebuildMakesProgress) {
    EXPECT_FALSE(is_reinstated());
    member(1).set_sync(LogicalDisk::REBUILDING);
    EXPECT_FALSE(is_reinstated());
    statuses.online.at("n1").mutable_volumes(0)->add_rebuilds();
    EXPECT_TRUE(is_reinstated());
}

TEST_F(FrontendOfLoserTest, DoesNotBlockMoveOfLegToWinner) {
    v1::Volume& frontend = cluster.volumes.at("top/frontend1");
    frontend.set_fenced(false);
    frontend.clear_owner_change();
    for (const std::string node : {"n1", "n2"}) {
        statuses.online.at(node).add_disks()->set_uuid("uuid-" + node);
    }
    statuses.online.at("n1").mutable_volumes(1)->add_unreached("member-w");
    const auto moves = [this] {
        OwnerChoice choice(std::chrono::seconds(0));
        choice.moves(cluster, statuses, {}, 0);
        return choice.moves(cluster, statuses, OwnerChoice::Time(timers::kPathLost), 0);
    };
    EXPECT_THAT(moves(), IsEmpty()) << "the frontend on n2 still serves";
    v1::VolumeStatus& reported = *statuses.online.at("n2").add_volumes();
    reported.set_uuid("uuid-frontend");
    reported.add_unreached("member-v");
    EXPECT_THAT(moves(), ElementsAre(testing::Property(&v1::Volume::name, "w")));
}

TEST_F(FrontendOfLoserTest, IsReinstatedIfMemberFailedWithErrors) {
    member(1).set_fault_reason(LogicalDisk::ERRORS);
    EXPECT_TRUE(is_reinstated());
}

TEST_F(FrontendOfLoserTest, StaysFencedWhileItsNodeIsIsolated) {
    member(1).set_disk_uuid("uuid-n3");
    EXPECT_TRUE(is_reinstated());
    cluster.isolated = {"n2"};
    EXPECT_FALSE(is_reinstated());
}

TEST_F(FrontendOfLoserTest, IsReinstatedIfOtherFrontendIsDown) {
    statuses.online.at("n1").mutable_volumes(1)->set_health(v1::HEALTH_DOWN);
    EXPECT_TRUE(is_reinstated());
}

TEST_F(FrontendOfLoserTest, IsReinstatedIfHostReachesNoOtherFrontend) {
    for (const auto& [node, hosts, uuid] :
         {std::tuple{"n1", 0, "uuid-top"}, {"n2", 1, "uuid-frontend"}}) {
        connect(node, hosts);
        statuses.online.at(node).mutable_connected(0)->set_volumes(0, uuid);
    }
    EXPECT_TRUE(is_reinstated());
}

/// Both owners have read the store before either writes.
struct RaceOfSidesTest : TwoSidesTest {
    RaceOfSidesTest() {
        store::Change change(known);
        for (const auto& [name, disk] : cluster.disks) {
            change.put(disk);
        }
        for (const auto& [name, part] : cluster.volumes) {
            change.put(part);
        }
        EXPECT_TRUE(change.commit(*records));
        known = store::load(*records).value();
    }
    bool excludes(const std::string& leg, const std::string& node, bool races = true) {
        plan::RecordMember record;
        record.volume_uuid = "uuid-" + leg;
        record.member_uuid = "member-" + node;
        record.from = LogicalDisk::IN_SYNC;
        record.to = LogicalDisk::STALE;
        record.rival = races ? node : "";
        const auto error =
            run_store_actions(*records, known.scope, &known, std::vector<plan::Action>{record})
                .error;
        EXPECT_TRUE(!error || error->code() == Code::conflict) << error->message();
        return !error;
    }

    std::unique_ptr<store::Store> records = store::open_sqlite(":memory:").value();
    store::Loaded known = store::load(*records).value();
};

TEST_F(RaceOfSidesTest, ExactlyOneWins) {
    EXPECT_TRUE(excludes("v", "n2"));
    EXPECT_FALSE(excludes("w", "n1"));
    EXPECT_TRUE(excludes("w", "n2")) << "the winning side may still write";
}

TEST_F(RaceOfSidesTest, BothSidesWinWithoutRivalCheck) {
    EXPECT_TRUE(excludes("v", "n2", false));
    EXPECT_TRUE(excludes("w", "n1", false));
}

}  // namespace
}  // namespace dnvme::daemon
