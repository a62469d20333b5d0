// SPDX-License-Identifier: Apache-2.0
// What nodes have to do with each other, without any daemon.
#include "operations/others.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "concerns.h"
#include "coordinator.h"
#include "machine.h"

namespace dnvme::daemon {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

/// Disk d<n> on node n<n>; volume v on those given.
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

TEST(Concerns, AreOfThoseWhoHaveAPart) {
    const auto before = records({1, 2});
    auto now = before;
    EXPECT_EQ(concern_of("n1", before, now), Concern::none);
    now.revisions["/dnvme/volumes/v"] = 6;
    EXPECT_EQ(concern_of("n1", before, now), Concern::change);
    EXPECT_EQ(concern_of("n3", before, now), Concern::none);
    EXPECT_EQ(concern_of("n1", now, now), Concern::none);
}

TEST(Concerns, CountWhatIsGone) {
    const auto before = records({1});
    auto now = before;
    now.cluster.volumes.clear();
    now.revisions.erase("/dnvme/volumes/v");
    EXPECT_EQ(concern_of("n1", before, now), Concern::change);
    EXPECT_EQ(concern_of("n2", before, now), Concern::none);
}

TEST(Concerns, AreLessWhereOnlyTheOneWithTheLegsHasNoted) {
    const auto before = records({1, 2});
    auto now = before;
    now.revisions["/dnvme/volumes/v"] = 6;
    now.cluster.volumes["v"].set_boot("boot");
    now.cluster.volumes["v"].mutable_legs(0)->set_formatted(true);
    EXPECT_EQ(concern_of("n1", before, now), Concern::change);
    EXPECT_EQ(concern_of("n2", before, now), Concern::note);
    now.cluster.volumes["v"].set_epoch(2);
    EXPECT_EQ(concern_of("n2", before, now), Concern::part);
    now.cluster.volumes["v"].add_standbys()->set_node("n2");
    EXPECT_EQ(concern_of("n2", before, now), Concern::change);
}

TEST(Concerns, AreLessWhereOnlyAReceiptHasCome) {
    auto before = records({1, 2});
    before.cluster.volumes["v"].mutable_handover()->add_receipts();
    auto now = before;
    now.revisions["/dnvme/volumes/v"] = 6;
    now.cluster.volumes["v"].mutable_handover()->set_released(true);
    EXPECT_EQ(concern_of("n2", before, now), Concern::part);
    before.cluster = now.cluster;
    now.cluster.volumes["v"].mutable_handover()->mutable_receipts(0)->set_drained(true);
    EXPECT_EQ(concern_of("n1", before, now), Concern::change);
    EXPECT_EQ(concern_of("n2", before, now), Concern::note);
}

TEST(Concerns, AHandoverGoesFirstOnlyWhileItIsYoungAndPlanned) {
    constexpr std::int64_t kDecided = 1'000'000;
    model::Cluster cluster = records({1, 2}).cluster;
    EXPECT_FALSE(is_in_handover("n2", cluster, kDecided));
    v1::Handover& handover = *cluster.volumes["v"].mutable_handover();
    handover.set_decided_unix_ms(kDecided);
    EXPECT_TRUE(is_in_handover("n2", cluster, kDecided + 500));
    EXPECT_FALSE(is_in_handover("n3", cluster, kDecided + 500));
    EXPECT_FALSE(is_in_handover("n2", cluster, kDecided + 5000));
    EXPECT_FALSE(is_in_handover("n2", cluster, kDecided - 5000)) << "a clock is wrong";
    handover.set_forced(true);
    EXPECT_FALSE(is_in_handover("n2", cluster, kDecided));
    handover.set_forced(false);
    handover.set_released(true);
    handover.set_served_unix_ms(kDecided);
    EXPECT_FALSE(is_in_handover("n2", cluster, kDecided));
}

TEST(Concerns, AreLessWhereTheNodeItselfHasWritten) {
    const auto before = records({1, 2});
    auto now = before;
    now.revisions["/dnvme/volumes/v"] = 6;
    EXPECT_EQ(concern_of("n1", before, now, {6}), Concern::note);
    EXPECT_EQ(concern_of("n3", before, now, {6}), Concern::none);
    EXPECT_EQ(concern_of("n1", before, now, {5, 7}), Concern::change);
    now.revisions.erase("/dnvme/volumes/v");
    now.cluster.volumes.clear();
    EXPECT_EQ(concern_of("n1", before, now, {6}), Concern::change);
}

// A host was attached and detached, for example, and two requests wait for an answer.
TEST(Concerns, AreChangesThatWereTakenBack) {
    const auto before = records({1, 2});
    auto now = before;
    now.revisions["/dnvme/volumes/v"] = 7;
    EXPECT_EQ(concern_of("n2", before, now), Concern::part);
}

// A disk may have moved to another node, and a leg to another owner.
TEST(Concerns, AreWhatOthersRecordsReferTo) {
    const auto before = records({1});
    auto now = before;
    now.revisions["/dnvme/disks/d2"] = 2;
    EXPECT_EQ(concern_of("n1", before, now), Concern::change);
    now = before;
    now.revisions["/dnvme/volumes/v"] = 6;
    now.cluster.volumes["v"].set_leg_of("uuid-w");
    EXPECT_EQ(concern_of("n3", before, now), Concern::change);
}

TEST(Others, AreOldAndNewNodesOfWhatIsEdited) {
    const auto before = records({1, 2}).cluster;
    const auto after = records({3}).cluster.volumes["v"];
    store::Statuses statuses;
    EXPECT_THAT(others_of(before, {after}, statuses, "n1"), ElementsAre("n3"));
    statuses.online["n2"] = status_at(7);
    EXPECT_THAT(others_of(before, {after}, statuses, "n1"), ElementsAre("n2", "n3"));
    EXPECT_THAT(others_of(before, {v1::Host()}, statuses, "n1"), IsEmpty());
}

TEST(Others, AreHeardWhenAllHaveComeFarEnough) {
    store::Statuses statuses;
    statuses.online["n1"] = status_at(7);
    statuses.online["n2"] = status_at(6);
    EXPECT_FALSE(heard_from({"n1", "n2"}, statuses, 7, {"v"}));
    statuses.online["n2"] = status_at(8);
    EXPECT_TRUE(heard_from({"n1", "n2"}, statuses, 7, {"v"}).value());
    v1::Failure& failure = *statuses.online["n2"].add_failures();
    failure.set_owner("v");
    failure.set_message("no such device");
    EXPECT_THAT(heard_from({"n1", "n2"}, statuses, 7, {"v"})->error().message(),
                HasSubstr("node 'n2': no such device"));
    EXPECT_TRUE(heard_from({"n1", "n2"}, statuses, 7, {"w"}).value());
    statuses.online.erase("n1");
    EXPECT_THAT(heard_from({"n1", "n2"}, statuses, 7, {"w"})->error().message(),
                HasSubstr("node 'n1' is offline"));
}

TEST(Absences, AreNotedAndForgotten) {
    store::Statuses statuses;
    statuses.online["n1"] = status_at(1);
    auto writes = note_absences({"n1", "n2"}, statuses, 1000);
    ASSERT_EQ(writes.size(), 1U);
    EXPECT_EQ(writes[0].key, "/dnvme/absent/n2");
    take({.key = writes[0].key, .value = *writes[0].value}, statuses);
    EXPECT_EQ(statuses.absent["n2"].since_unix_s(), 1000);
    EXPECT_THAT(note_absences({"n1", "n2"}, statuses, 2000), IsEmpty());
    statuses.online["n2"] = status_at(1);
    writes = note_absences({"n1", "n2"}, statuses, 2000);
    ASSERT_EQ(writes.size(), 1U);
    EXPECT_FALSE(writes[0].value);
}

using OwnWrites = Machine;

// Else every run that writes would be followed by another one.
TEST_F(OwnWrites, AreKnown) {
    furnish();
    ASSERT_DONE(create_volume("v1"));
    const std::int64_t revision = store_->list("").value().revision;
    EXPECT_TRUE(agent_->knows(revision));
    EXPECT_FALSE(agent_->knows(revision + 1));
}

}  // namespace
}  // namespace dnvme::daemon
