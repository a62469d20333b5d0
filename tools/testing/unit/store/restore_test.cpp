// SPDX-License-Identifier: Apache-2.0
// A restore adds lost records, and never replaces a record with an older one.
#include "store/restore.h"

#include <memory>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "etcd_server.h"
#include "files.h"
#include "model/leg_sets.h"
#include "model/roles.h"
#include "store/codec.h"
#include "store/guarded_store.h"
#include "store/records.h"

namespace dnvme::store {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Key;

v1::Disk disk() {
    v1::Disk disk;
    disk.set_uuid("d1");
    disk.set_name("d1");
    return disk;
}

/// One leg of one member at @p offset of disk d1.
v1::Volume volume(const std::string& name, std::uint64_t epoch, std::uint64_t offset = 0) {
    v1::Volume volume;
    volume.set_uuid("v-" + name);
    volume.set_name(name);
    volume.set_epoch(epoch);
    volume.set_port_offset(static_cast<std::uint32_t>(offset));
    v1::Leg& leg = *volume.add_legs();
    leg.set_uuid("l-" + name);
    leg.set_epoch(epoch);
    v1::LogicalDisk& member = *leg.add_members();
    member.set_uuid("m-" + name);
    member.set_disk_uuid("d1");
    member.set_offset_bytes(offset << 20U);
    member.set_size_bytes(1U << 20U);
    return volume;
}

v1::Host host(const std::string& name, const std::string& nqn) {
    v1::Host host;
    host.set_uuid("h-" + name);
    host.set_name(name);
    host.set_nqn(nqn);
    return host;
}

class RestoreTest : public testing::Test {
  protected:
    void SetUp() override {
        open_new();
        put(disk());
        put(host("h1", "nqn.1"));
        put(volume("v1", 4));
    }

    /// Opens an empty store with an empty rollback guard.
    void open_new() {
        store_.reset();
        directory_ = std::make_unique<TempDir>();
        open(std::move(open_sqlite(*directory_ / "store.db").value()));
    }

    void open(std::unique_ptr<Store> store) {
        store_ = std::make_unique<GuardedStore>(std::move(store), *directory_ / "seen");
    }

    /// Deletes the store but keeps the node's rollback guard.
    void lose_store() {
        store_.reset();
        for (const char* file : {"store.db", "store.db-wal", "store.db-shm"}) {
            std::filesystem::remove(*directory_ / file);
        }
        open(std::move(open_sqlite(*directory_ / "store.db").value()));
    }

    template <class Record>
    void put(const Record& record) {
        const auto loaded = load(*store_);
        ASSERT_TRUE(loaded) << loaded.error().message();
        ASSERT_TRUE(Change(*loaded).put(record).commit(*store_));
        ASSERT_TRUE(load(*store_));
    }

    /// Takes a volume, or the key of another record.
    template <class Record>
    void erase(const Record& record) {
        const auto loaded = load(*store_);
        ASSERT_TRUE(Change(*loaded).erase(record).commit(*store_));
        ASSERT_TRUE(load(*store_));
    }

    Backup take() {
        return decode_backup(encode(take_backup(*store_->list(kRoot), "now").value())).value();
    }

    Result<Restoration> plan(const Backup& backup, bool force = false, Limits limits = kNoLimits) {
        return plan_restore({.now = *store_->poll(), .seen = *store_->seen()}, backup,
                            {.force = force, .limits = limits});
    }

    void expect_refused(const Backup& backup, bool force, const std::string& words) {
        const auto before = store_->poll();
        const auto planned = plan(backup, force);
        ASSERT_FALSE(planned);
        EXPECT_EQ(planned.error().code(), Code::precondition);
        EXPECT_THAT(planned.error().message(), HasSubstr(words));
    }

    void restore(const Backup& backup, bool force = false) {
        const auto planned = plan(backup, force);
        ASSERT_TRUE(planned) << planned.error().message();
        ASSERT_TRUE(write_steps(*store_, planned->steps, kNoLimits));
        ASSERT_TRUE(store_->believe());
        const auto loaded = load(*store_);
        ASSERT_TRUE(loaded) << loaded.error().message();
    }

    model::Cluster cluster() { return load(*store_).value().cluster; }

    std::unique_ptr<TempDir> directory_;
    std::unique_ptr<GuardedStore> store_;
};

TEST_F(RestoreTest, CurrentBackupIsRestoredByteForByte) {
    const Backup backup = take();
    const std::string uuid = cluster().self.uuid();
    lose_store();
    EXPECT_FALSE(load(*store_)) << "the empty store must be refused before the restore";
    restore(backup);
    const Backup again = take();
    ASSERT_EQ(again.records.size(), backup.records.size());
    for (std::size_t i = 0; i < again.records.size(); ++i) {
        EXPECT_EQ(again.records[i].value, backup.records[i].value) << again.records[i].key;
    }
    EXPECT_EQ(cluster().self.uuid(), uuid);
}

TEST_F(RestoreTest, CountsTheSameRecordsAsTheBackup) {
    const Backup backup = take();
    EXPECT_EQ(plan(backup, /*force=*/true)->kept, backup.header.records());
    lose_store();
    EXPECT_EQ(plan(backup)->added, backup.header.records());
}

TEST_F(RestoreTest, RestoredStorePassesRollbackGuardOfOtherNodes) {
    for (std::uint64_t epoch = 5; epoch < 20; ++epoch) {
        put(volume("v1", epoch));
    }
    const RollbackGuard other_node = *store_->seen();
    const Backup backup = take();
    lose_store();
    restore(backup);
    EXPECT_TRUE(check_rollback_guard(other_node, rollback_guard_of(*store_->poll())));
}

// Invariant 4: the other node may have seen a member become stale after the backup.
TEST_F(RestoreTest, NodeWithNewerGuardRefusesRestoredStoreEvenAfterWrites) {
    const Backup backup = take();
    const RollbackGuard behind = *store_->seen();
    put(volume("v1", 4));
    const RollbackGuard other_node = *store_->seen();
    ASSERT_TRUE(RollbackGuardFile(*directory_ / "seen").write(behind));
    lose_store();
    restore(backup);
    put(host("h2", "nqn.2"));
    EXPECT_FALSE(check_rollback_guard(other_node, rollback_guard_of(*store_->poll())));
}

// A merge would keep the outdated records, and the daemon would trust them.
TEST_F(RestoreTest, RolledBackStoreIsRefusedEvenWithForce) {
    const Snapshot old = *store_->poll();
    put(volume("v1", 9));
    const auto planned =
        plan_restore({.now = old, .seen = *store_->seen()}, take(), {.force = true});
    ASSERT_FALSE(planned);
    EXPECT_THAT(planned.error().message(), HasSubstr("restore into an empty store"));
}

TEST_F(RestoreTest, StoreWithRecordsIsRefused) {
    expect_refused(take(), false, "--force adds the missing");
}

TEST_F(RestoreTest, OlderBackupIsRefused) {
    const Backup backup = take();
    put(volume("v1", 9));
    lose_store();
    expect_refused(backup, false, "use a newer backup");
}

// Invariant 3: the next epoch fences every owner that the volume had after the backup.
TEST_F(RestoreTest, OlderBackupRaisesEpochsAboveAllSeenEpochs) {
    const Backup backup = take();
    put(volume("v1", 9));
    const RollbackGuard other_node = *store_->seen();
    lose_store();
    restore(backup, true);
    EXPECT_EQ(cluster().volumes.at("v1").epoch(), 10U);
    EXPECT_EQ(cluster().volumes.at("v1").legs(0).epoch(), 10U);
    EXPECT_TRUE(check_rollback_guard(other_node, rollback_guard_of(*store_->poll())));
}

/// Otherwise a node that was offline during the deletion would refuse the store.
TEST_F(RestoreTest, OlderBackupAlsoRaisesEpochsOfDeletedVolume) {
    const Backup backup = take();
    put(volume("v1", 9));
    erase(volume("v1", 9));
    put(host("h2", "nqn.2"));
    lose_store();
    restore(backup, true);
    EXPECT_GT(cluster().volumes.at("v1").epoch(), 9U);
    EXPECT_GT(cluster().volumes.at("v1").legs(0).epoch(), 9U);
}

// Invariant 1: after the backup, another boot may have sent writes to the members on other nodes.
// Those writes may still be in flight.
TEST_F(RestoreTest, OlderBackupAssumesInFlightWritesFromAnotherBoot) {
    v1::Volume wide = volume("v1", 4);
    wide.set_node("n1");
    put(wide);
    const Backup backup = take();
    wide.set_boot("since");
    put(wide);
    lose_store();
    restore(backup, true);
    EXPECT_NE(cluster().volumes.at("v1").boot(), "");
}

TEST_F(RestoreTest, OlderBackupDoesNotResumeAFlatten) {
    v1::Volume copied = volume("v1", 4);
    copied.mutable_flatten()->mutable_attempt()->set_destination("new-legs");
    put(copied);
    const Backup backup = take();
    put(host("h2", "nqn.2"));
    lose_store();
    restore(backup, true);
    EXPECT_TRUE(cluster().volumes.at("v1").has_flatten());
    EXPECT_FALSE(cluster().volumes.at("v1").flatten().has_attempt());
}

// A leg that was being created when the backup was taken may hold data by now.
TEST_F(RestoreTest, OlderBackupNeverWipesALeg) {
    ASSERT_FALSE(cluster().volumes.at("v1").legs(0).formatted());
    const Backup backup = take();
    put(volume("v1", 4));
    lose_store();
    restore(backup, true);
    EXPECT_TRUE(cluster().volumes.at("v1").legs(0).formatted());
}

// Since the backup, the in-sync member may have missed more writes than the stale member.
TEST_F(RestoreTest, OlderBackupClearsBitmapCoverageOfMembers) {
    v1::Volume before = cluster().volumes.at("v1");
    before.mutable_legs(0)->add_members()->set_bitmap_covers(true);
    put(before);
    const Backup backup = take();
    put(volume("v1", 4));
    lose_store();
    restore(backup, true);
    const v1::Volume after = cluster().volumes.at("v1");
    ASSERT_EQ(after.legs(0).members_size(), before.legs(0).members_size());
    for (const v1::LogicalDisk& member : after.legs(0).members())
        EXPECT_FALSE(member.bitmap_covers());
}

TEST_F(RestoreTest, BackupIsTreatedAsOutdatedOnNewMachine) {
    const Backup backup = take();
    open_new();
    ASSERT_TRUE(load(*store_)) << "the first load creates a new cluster record";
    ASSERT_NE(cluster().self.uuid(), backup.header.cluster_uuid());
    restore(backup);
    EXPECT_EQ(cluster().self.uuid(), backup.header.cluster_uuid());
    EXPECT_EQ(cluster().volumes.at("v1").epoch(), 5U);
    EXPECT_TRUE(cluster().volumes.at("v1").legs(0).formatted());
}

TEST_F(RestoreTest, MergeKeepsExistingRecordsAndAddsMissingOnes) {
    put(volume("v2", 1, 1));
    const Backup backup = take();
    erase(volume("v2", 1));
    put(volume("v1", 9));
    put(volume("v3", 1, 2));
    restore(backup, true);
    EXPECT_EQ(cluster().volumes.at("v1").epoch(), 9U) << "the newer record must be kept";
    EXPECT_EQ(cluster().volumes.at("v2").epoch(), 2U) << "a restored epoch must be raised";
    EXPECT_TRUE(cluster().volumes.contains("v3"));
    const auto again = plan(backup, true);
    EXPECT_EQ(again->added, 0U);
    EXPECT_THAT(again->actions, Contains("keep volume v2"));
}

TEST_F(RestoreTest, RemovedFrontendIsRestoredOnlyWithItsVolume) {
    v1::Volume frontend = volume("v1/frontend1", 1, 1);
    model::make_frontend_of(frontend, volume("v1", 4), 1);
    put(frontend);
    const Backup backup = take();
    erase(frontend);
    EXPECT_EQ(plan(backup, true)->added, 0U);
    EXPECT_THAT(plan(backup, true)->steps, testing::IsEmpty());
    erase(volume("v1", 4));
    restore(backup, true);
    EXPECT_EQ(cluster().volumes.at("v1/frontend1").legs_size(), 1)
        << "the frontend must be restored with its volume";
}

TEST_F(RestoreTest, MergeDoesNotDuplicateRenamedVolume) {
    const Backup backup = take();
    v1::Volume renamed = volume("v1", 4);
    renamed.set_name("v9");
    put(renamed);
    EXPECT_EQ(plan(backup, true)->added, 0U);
}

TEST_F(RestoreTest, MergeIsRefusedIfNameExtentPortOrNqnWasReused) {
    const Backup backup = take();
    erase(volume("v1", 4));
    v1::Volume other = volume("v1", 1);
    other.set_uuid("another");
    put(other);
    expect_refused(backup, true, "its name is now in use");
    other.set_name("v7");
    put(other);
    expect_refused(backup, true, "volume 'v7' now uses its space on a disk");
    other.mutable_legs(0)->mutable_members(0)->set_offset_bytes(1U << 20U);
    put(other);
    expect_refused(backup, true, "volume 'v7' now uses its TCP port");
    other.set_port_offset(1);
    other.mutable_legs(0)->mutable_members(0)->set_port_offset(0);
    put(other);
    expect_refused(backup, true, "volume 'v7' now uses its TCP port");
    other.mutable_legs(0)->mutable_members(0)->clear_port_offset();
    put(other);
    EXPECT_EQ(plan(backup, true)->added, 1U);
    erase(key_of(disk()));
    put(host("h2", "nqn.1"));
    erase(key_of(host("h1", "")));
    expect_refused(backup, true, "host 'h2' now has its NQN");
}

/// Volume v1 has the snapshot v1@s and the clone c, which has the snapshot c@s.
class RestoreOfClones : public RestoreTest {
  protected:
    void SetUp() override {
        RestoreTest::SetUp();
        v1::Volume clone = volume("v1", 4);
        clone.set_leg_set(clone.uuid());
        clone.set_uuid("v-c");
        clone.set_name("c");
        clone.set_port_offset(1);
        clone.set_thin_id(2);
        clone.set_last_thin_id(3);
        put(clone);
        add_snapshot("v1", 1);
        add_snapshot("c", 3);
    }
    void add_snapshot(const std::string& volume, std::uint32_t thin_id) {
        v1::Snapshot snapshot;
        snapshot.set_uuid("s-" + volume);
        snapshot.set_name(volume + "@s");
        snapshot.set_volume_uuid("v-" + volume);
        v1::Snapshot::Part& part = *snapshot.add_parts();
        part.set_leg_set("v-v1");
        part.set_thin_id(thin_id);
        part.set_state(v1::Snapshot::Part::COMPLETE);
        put(snapshot);
    }
    void erase_all() {
        const model::Cluster before = cluster();
        for (const auto& [name, snapshot] : before.snapshots)
            erase(key_of(snapshot));
        for (const auto& [name, volume] : before.volumes)
            erase(volume);
    }
    void expect_complete() {
        const model::Cluster now = cluster();
        ASSERT_THAT(now.volumes, ElementsAre(Key("c"), Key("v1")));
        ASSERT_THAT(now.snapshots, ElementsAre(Key("c@s"), Key("v1@s")));
        EXPECT_EQ(now.volumes.at("c").thin_id(), 2U);
        EXPECT_EQ(now.volumes.at("c").legs_size(), 1);
        EXPECT_EQ(&model::base_of(now, now.volumes.at("c")), &now.volumes.at("v1"));
        EXPECT_EQ(now.snapshots.at("c@s").parts(0).thin_id(), 3U);
    }
};

TEST_F(RestoreOfClones, RestoresAllClonesAndSnapshotsIntoEmptyStore) {
    const Backup backup = take();
    lose_store();
    EXPECT_THAT(plan(backup)->actions,
                testing::IsSupersetOf({"add snapshot c@s", "add snapshot v1@s",
                                       "add volume c, epoch 4", "add volume v1, epoch 4"}));
    restore(backup);
    expect_complete();
    EXPECT_EQ(cluster().volumes.at("v1").last_thin_id(), 3U);
}

/// A new clone would otherwise expose the data of a thin device that was created after the backup.
TEST_F(RestoreOfClones, OlderBackupNeverReusesAThinId) {
    const Backup backup = take();
    v1::Volume later = cluster().volumes.at("v1");
    later.set_last_thin_id(1000);
    put(later);
    lose_store();
    restore(backup, true);
    expect_complete();
    EXPECT_GE(cluster().volumes.at("c").last_thin_id(), 1000U);
    EXPECT_EQ(cluster().volumes.at("c").epoch(), 5U);
}

TEST_F(RestoreOfClones, MergeSkipsClonesAndSnapshotsDeletedFromTheirPools) {
    const Backup backup = take();
    erase(key_of(cluster().snapshots.at("c@s")));
    erase(cluster().volumes.at("c"));
    const auto planned = plan(backup, true);
    ASSERT_TRUE(planned) << planned.error().message();
    EXPECT_THAT(planned->steps, testing::IsEmpty());
    EXPECT_THAT(planned->actions, Contains(HasSubstr("skip volume c: it was deleted")));
    EXPECT_THAT(planned->actions, Contains(HasSubstr("skip snapshot c@s: it was deleted")));
    EXPECT_THAT(planned->actions, Contains("keep snapshot v1@s"));
}

TEST_F(RestoreOfClones, MergeBringsBackAWholeLegSet) {
    const Backup backup = take();
    erase_all();
    EXPECT_EQ(plan(backup, true)->added, 4U);
    restore(backup, true);
    expect_complete();
}

TEST_F(RestoreOfClones, InterruptedMergeCanBeResumed) {
    // In the backup, one clone precedes the base volume and one follows it.
    v1::Volume last = cluster().volumes.at("c");
    last.set_uuid("v-z");
    last.set_name("z");
    last.set_port_offset(2);
    put(last);
    const Backup backup = take();
    erase_all();
    const std::size_t all = plan(backup, true)->steps.size();
    ASSERT_GT(all, 1U);
    for (std::size_t done = 1; done < all; ++done) {
        SCOPED_TRACE(done);
        erase_all();
        auto steps = plan(backup, true)->steps;
        steps.resize(done);
        ASSERT_TRUE(write_steps(*store_, steps, kNoLimits));
        restore(backup, true);
        EXPECT_EQ(cluster().volumes.size(), 3U);
        EXPECT_EQ(cluster().snapshots.size(), 2U);
        EXPECT_EQ(cluster().volumes.at("v1").legs_size(), 1);
    }
}

TEST_F(RestoreTest, AnotherClusterIsRefused) {
    const Backup backup = take();
    open_new();
    put(disk());
    expect_refused(backup, true, "but the store to cluster");
    put(volume("v1", 1));
    lose_store();
    expect_refused(backup, true, "but this node has volumes of cluster");
}

// After every prefix of the transactions the store is refused. Repeating the restore completes it.
TEST_F(RestoreTest, InterruptedRestoreCanBeResumed) {
    const Backup backup = take();
    open_new();
    ASSERT_TRUE(load(*store_));
    constexpr Limits one{.writes = 1, .bytes = 1U << 20U};
    const auto planned = plan(backup, false, one);
    ASSERT_TRUE(planned);
    ASSERT_GT(planned->steps.size(), 1U);
    for (std::size_t i = 0; i + 1 < planned->steps.size(); ++i) {
        ASSERT_TRUE(write_steps(*store_, {planned->steps[i]}, one));
        EXPECT_FALSE(load(*store_)) << planned->actions[i];
        const auto rest = plan(backup, false, one);
        ASSERT_TRUE(rest) << rest.error().message();
    }
    restore(backup);
    EXPECT_EQ(cluster().volumes.at("v1").epoch(), 5U);
}

TEST_F(RestoreTest, InterruptedRestoreAcceptsOtherEncodingOfSameRecord) {
    const Backup backup = take();
    open_new();
    Step step = plan(backup)->steps[0];
    v1::Record repeated_field;
    repeated_field.set_schema_version(kSchemaVersion);
    *step.write.value += repeated_field.SerializeAsString();
    ASSERT_TRUE(write_steps(*store_, {step}, kNoLimits));
    restore(backup);
    EXPECT_EQ(cluster().volumes.at("v1").epoch(), 5U);
}

TEST_F(RestoreTest, InterruptedRestoreOfAnotherFileIsRefused) {
    const Backup backup = take();
    put(volume("v1", 9));
    const Backup newer = take();
    open_new();
    ASSERT_TRUE(write_steps(*store_, {plan(backup)->steps[2]}, kNoLimits));
    expect_refused(newer, false, "with the same file");
}

TEST_F(RestoreTest, RestoresIntoEtcdInSeveralTransactions) {
    if (!has_etcd()) {
        GTEST_SKIP() << "no etcd: install the package etcd-server";
    }
    for (int i = 0; i < 250; ++i) {
        put(host("x" + std::to_string(i), "nqn.x" + std::to_string(i)));
    }
    const Backup backup = take();
    open_new();
    const EtcdServers servers(*directory_ / "", 1);
    open(std::move(open_etcd(servers.options("n1")).value()));
    ASSERT_TRUE(load(*store_));
    const auto planned = plan(backup, false, kEtcdLimits);
    ASSERT_TRUE(planned) << planned.error().message();
    ASSERT_TRUE(write_steps(*store_, planned->steps, kEtcdLimits));
    ASSERT_TRUE(store_->believe());
    EXPECT_EQ(cluster().hosts.size(), 251U);
    EXPECT_EQ(take().header.records(), backup.header.records());
}

}  // namespace
}  // namespace dnvme::store
