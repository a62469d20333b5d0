// SPDX-License-Identifier: Apache-2.0
// How records and statuses concern other nodes, tested without daemons.
#include "operations/remote_nodes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/watch_filter.h"
#include "fixtures/machine.h"
#include "leader/coordinator.h"

namespace dnvme::daemon {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

/// Disk d<n> is on node n<n>. Volume v has one leg on each of @p disks.
store::Loaded records(std::initializer_list<int> disks) {
    store::Loaded loaded;
    v1::Volume volume;
    volume.set_name("v");
    volume.set_uuid("uuid-v");
    for (const int n : {1, 2, 3}) {
        v1::Disk disk;
        disk.set_name("d" + std::to_string(n));
        disk.set_uuid("uuid-" + disk.name());
        disk.set_node("n" + std::to_string(n));
        loaded.cluster.disks[disk.name()] = disk;
        loaded.revisions[store::key_of(disk)] = 1;
    }
    for (const int n : disks) {
        volume.add_legs()->add_members()->set_disk_uuid("uuid-d" + std::to_string(n));
    }
    loaded.cluster.volumes["v"] = volume;
    loaded.revisions[store::key_of(volume)] = 5;
    return loaded;
}

v1::NodeStatus status_at(std::int64_t revision) {
    v1::NodeStatus status;
    status.set_revision(revision);
    return status;
}

TEST(WatchFilter, ChangeConcernsOnlyNodesWithAPart) {
    const auto before = records({1, 2});
    auto now = before;
    EXPECT_EQ(relevance_of("n1", before, now), Relevance::none);
    now.revisions["/dnvme/legsets/uuid-v"] = 6;
    EXPECT_EQ(relevance_of("n1", before, now), Relevance::change);
    EXPECT_EQ(relevance_of("n3", before, now), Relevance::none);
    EXPECT_EQ(relevance_of("n1", now, now), Relevance::none);
}

TEST(WatchFilter, DeletionConcernsNodesThatHadAPart) {
    const auto before = records({1});
    auto now = before;
    now.cluster.volumes.clear();
    now.revisions.erase("/dnvme/legsets/uuid-v");
    EXPECT_EQ(relevance_of("n1", before, now), Relevance::change);
    EXPECT_EQ(relevance_of("n2", before, now), Relevance::none);
}

TEST(WatchFilter, OwnerBookkeepingIsOnlyANoteForMemberNodes) {
    const auto before = records({1, 2});
    auto now = before;
    now.revisions["/dnvme/legsets/uuid-v"] = 6;
    now.cluster.volumes["v"].set_boot("boot");
    now.cluster.volumes["v"].mutable_legs(0)->set_formatted(true);
    EXPECT_EQ(relevance_of("n1", before, now), Relevance::change);
    EXPECT_EQ(relevance_of("n2", before, now), Relevance::note);
    now.cluster.volumes["v"].set_epoch(2);
    EXPECT_EQ(relevance_of("n2", before, now), Relevance::part);
    now.cluster.volumes["v"].add_standbys()->set_node("n2");
    EXPECT_EQ(relevance_of("n2", before, now), Relevance::change);
}

TEST(WatchFilter, ReceiptIsOnlyANoteForMemberNodes) {
    auto before = records({1, 2});
    before.cluster.volumes["v"].mutable_owner_change()->add_receipts();
    auto now = before;
    now.revisions["/dnvme/legsets/uuid-v"] = 6;
    now.cluster.volumes["v"].mutable_owner_change()->set_released(true);
    EXPECT_EQ(relevance_of("n2", before, now), Relevance::part);
    before.cluster = now.cluster;
    now.cluster.volumes["v"].mutable_owner_change()->mutable_receipts(0)->set_drained(true);
    EXPECT_EQ(relevance_of("n1", before, now), Relevance::change);
    EXPECT_EQ(relevance_of("n2", before, now), Relevance::note);
}

TEST(WatchFilter, OnlyRecentPlannedOwnerChangeHasPriority) {
    constexpr std::int64_t kDecided = 1'000'000;
    model::Cluster cluster = records({1, 2}).cluster;
    EXPECT_FALSE(is_in_owner_change("n2", cluster, kDecided));
    v1::OwnerChange& owner_change = *cluster.volumes["v"].mutable_owner_change();
    owner_change.set_decided_unix_ms(kDecided);
    EXPECT_TRUE(is_in_owner_change("n2", cluster, kDecided + 500));
    EXPECT_FALSE(is_in_owner_change("n3", cluster, kDecided + 500));
    EXPECT_FALSE(is_in_owner_change("n2", cluster, kDecided + 5000));
    EXPECT_FALSE(is_in_owner_change("n2", cluster, kDecided - 5000)) << "a clock is wrong";
    owner_change.set_forced(true);
    EXPECT_FALSE(is_in_owner_change("n2", cluster, kDecided));
    owner_change.set_forced(false);
    owner_change.set_released(true);
    owner_change.set_served_unix_ms(kDecided);
    EXPECT_FALSE(is_in_owner_change("n2", cluster, kDecided));
}

TEST(WatchFilter, OwnWriteIsOnlyANote) {
    const auto before = records({1, 2});
    auto now = before;
    now.revisions["/dnvme/legsets/uuid-v"] = 6;
    EXPECT_EQ(relevance_of("n1", before, now, {6}), Relevance::note);
    EXPECT_EQ(relevance_of("n3", before, now, {6}), Relevance::none);
    EXPECT_EQ(relevance_of("n1", before, now, {5, 7}), Relevance::change);
    now.revisions.erase("/dnvme/legsets/uuid-v");
    now.cluster.volumes.clear();
    EXPECT_EQ(relevance_of("n1", before, now, {6}), Relevance::change);
}

// A host was attached and detached, for example, and two requests wait for an answer.
TEST(WatchFilter, RevertedChangeIsStillRelevant) {
    const auto before = records({1, 2});
    auto now = before;
    now.revisions["/dnvme/legsets/uuid-v"] = 7;
    EXPECT_EQ(relevance_of("n2", before, now), Relevance::part);
}

// A disk may have moved to another node, and a leg to another owner.
TEST(WatchFilter, DiskAndLegChangesConcernAllNodes) {
    const auto before = records({1});
    auto now = before;
    now.revisions["/dnvme/disks/d2"] = 2;
    EXPECT_EQ(relevance_of("n1", before, now), Relevance::change);
    now = before;
    now.revisions["/dnvme/legsets/uuid-v"] = 6;
    now.cluster.volumes["v"].mutable_leg_of()->set_volume_uuid("uuid-w");
    EXPECT_EQ(relevance_of("n3", before, now), Relevance::change);
}

TEST(Others, IncludeOldAndNewNodesOfEditedVolume) {
    const auto before = records({1, 2}).cluster;
    const auto after = records({3}).cluster.volumes["v"];
    store::Statuses statuses;
    EXPECT_THAT(others_of(before, {after}, statuses, "n1"), ElementsAre("n3"));
    statuses.online["n2"] = status_at(7);
    EXPECT_THAT(others_of(before, {after}, statuses, "n1"), ElementsAre("n2", "n3"));
    EXPECT_THAT(others_of(before, {v1::Host()}, statuses, "n1"), IsEmpty());
}

TEST(Others, ResultOfNodesWaitsForRevisionAndReportsFailures) {
    store::Statuses statuses;
    statuses.online["n1"] = status_at(7);
    statuses.online["n2"] = status_at(6);
    EXPECT_FALSE(result_of_nodes({"n1", "n2"}, statuses, 7, {"v"}));
    statuses.online["n2"] = status_at(8);
    EXPECT_TRUE(result_of_nodes({"n1", "n2"}, statuses, 7, {"v"}).value());
    v1::Failure& failure = *statuses.online["n2"].add_failures();
    failure.set_owner("v");
    failure.set_message("no such device");
    EXPECT_THAT(result_of_nodes({"n1", "n2"}, statuses, 7, {"v"})->error().message(),
                HasSubstr("node 'n2': no such device"));
    EXPECT_TRUE(result_of_nodes({"n1", "n2"}, statuses, 7, {"w"}).value());
    statuses.online.erase("n1");
    EXPECT_THAT(result_of_nodes({"n1", "n2"}, statuses, 7, {"w"})->error().message(),
                HasSubstr("node 'n1' is offline"));
}

TEST(Absences, OfflineMarkerIsWrittenAndCleared) {
    store::Statuses statuses;
    statuses.online["n1"] = status_at(1);
    auto writes = write_offline_markers({"n1", "n2"}, statuses, 1000);
    ASSERT_EQ(writes.size(), 1U);
    EXPECT_EQ(writes[0].key, "/dnvme/absent/n2");
    take({.key = writes[0].key, .value = *writes[0].value}, statuses);
    EXPECT_EQ(statuses.absent["n2"].since_unix_s(), 1000);
    EXPECT_THAT(write_offline_markers({"n1", "n2"}, statuses, 2000), IsEmpty());
    statuses.online["n2"] = status_at(1);
    writes = write_offline_markers({"n1", "n2"}, statuses, 2000);
    ASSERT_EQ(writes.size(), 1U);
    EXPECT_FALSE(writes[0].value);
}

using OwnWrites = Machine;

// Otherwise each reconcile that writes would trigger another one.
TEST_F(OwnWrites, AgentKnowsRevisionsThatItWrote) {
    set_up_node();
    ASSERT_DONE(create_volume("v1"));
    const std::int64_t revision = store_->list("").value().revision;
    EXPECT_TRUE(agent_->knows(revision));
    EXPECT_FALSE(agent_->knows(revision + 1));
}

}  // namespace
}  // namespace dnvme::daemon
