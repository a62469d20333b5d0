// SPDX-License-Identifier: Apache-2.0
// A failed or healthy disk is replaced by another one.
#include <cerrno>

#include <gmock/gmock.h>

#include "fixtures/machine.h"
#include "plan/layers/gate/gate.h"
#include "scheduler/new_member.h"
#include "status/view.h"
#include "store/records.h"

namespace dnvme::daemon {
namespace {

using std::chrono::seconds;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

class ReplaceTest : public Machine {
  protected:
    /// Members on sim0 and sim1; sim2 and sim3 are free.
    void set_up_mirror(v1::Redundancy redundancy = v1::REDUNDANCY_RAID1) {
        set_up_node();
        ASSERT_DONE(create_volume("v1", 1ULL << 30, 1, redundancy));
    }
    Status replace(const std::string& name, const std::string& with, bool dry_run = false) {
        v1::ReplaceDiskRequest request;
        request.set_name(name);
        request.set_with(with);
        request.set_dry_run(dry_run);
        request.set_rebuild(rebuilds_);
        return run(daemon::replace_disk, request);
    }
    /// Replaces member 0 in the store, as a node would that does not know the latest local state.
    void replace_on_record(const std::string& with) {
        const store::Loaded loaded = store::load(*store_).value();
        v1::Volume volume = loaded.cluster.volumes.at("v1");
        const v1::Disk& disk = loaded.cluster.disks.at(with);
        plan::replace_member(
            volume, {},
            plan::new_member({}, disk, disk.data_offset_bytes(), member(0).size_bytes(), 1));
        ASSERT_DONE(store::Change(loaded).put(volume).commit(*store_));
    }
    Status create_on(const std::string& disk) {
        v1::CreateVolumeRequest request;
        request.set_redundancy(v1::REDUNDANCY_NONE);
        request.set_name("v2");
        request.set_size_bytes(1ULL << 30);
        request.add_pins()->set_disk(disk);
        return run(daemon::create_volume, request);
    }
    v1::LogicalDisk member(int index) { return cluster().volumes.at("v1").legs(0).members(index); }
    std::string disk_of(int index) {
        for (const auto& [name, disk] : cluster().disks) {
            if (disk.uuid() == member(index).disk_uuid()) {
                return name;
            }
        }
        return {};
    }
    v1::VolumeView shown() {
        const Observation seen = observe();
        return view_volume(seen, seen.cluster.volumes.at("v1"));
    }
    void finish_rebuild() {
        agent_->reconcile();
        sim_.finish_rebuilds();
        agent_->reconcile();
        now_ += seconds(2);
        agent_->reconcile();
    }
    /// Whether no dm device has @p uuid in its name.
    bool is_gone(const std::string& uuid) {
        const auto state = sim_.state();
        for (const auto& [name, device] : state.dm) {
            if (name.find(uuid) != std::string::npos) {
                return false;
            }
        }
        return true;
    }

    bool rebuilds_ = true;
};

/// Without --rebuild.
class MirrorMoveTest : public ReplaceTest {
  protected:
    /// Member 0 is being copied to sim3.
    void SetUp() override {
        rebuilds_ = false;
        set_up_mirror();
        old_ = member(0).uuid();
        ASSERT_DONE(replace(disk_of(0), "sim3"));
        agent_->reconcile();
        ASSERT_EQ(member(0).successor().sync(), v1::LogicalDisk::REBUILDING);
    }

    std::string old_;
};

TEST_F(MirrorMoveTest, TheArrayNeverLacksAMember) {
    EXPECT_EQ(member(0).uuid(), old_);
    EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
    finish_rebuild();
    EXPECT_EQ(disk_of(0), "sim3");
    EXPECT_EQ(member(0).sync(), v1::LogicalDisk::IN_SYNC);
    EXPECT_FALSE(sim_.state().dm.contains(plan::kGateKind.dm_uuid(old_)));
    EXPECT_THAT(sim_.history(), Not(Contains(HasSubstr("fail all I/O"))));
    EXPECT_EQ(agent_->reconcile().done, 0U);
    reboot();
    EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
}

TEST_F(MirrorMoveTest, MovedCorruptionStillBlocksReplacingGoodCopy) {
    const store::Loaded loaded = store::load(*store_).value();
    v1::Volume volume = loaded.cluster.volumes.at("v1");
    v1::ScrubFinding& finding = *volume.mutable_scrub()->add_findings();
    finding.set_kind(v1::ScrubFinding::CORRUPT);
    finding.add_disks(disk_of(0));
    finding.add_offsets_bytes(0);
    ASSERT_DONE(store::Change(loaded).put(volume).commit(*store_));
    finish_rebuild();
    ASSERT_EQ(disk_of(0), "sim3");

    rebuilds_ = true;
    const Status replaced = replace(disk_of(1), "sim2");
    ASSERT_FALSE(replaced);
    EXPECT_THAT(replaced.error().message(), HasSubstr("volume repair"));
    v1::FlattenVolumeRequest layout;
    layout.set_name("v1");
    layout.set_legs(2);
    const Status changed = run(daemon::flatten_volume, layout);
    ASSERT_FALSE(changed);
    EXPECT_THAT(changed.error().message(), HasSubstr("volume repair"));
}

TEST_F(MirrorMoveTest, MoveCompletesIfOtherMemberFails) {
    sim_.unplug("/dev/" + disk_of(1));
    sim_.err_member(member(1).uuid());
    agent_->reconcile();
    finish_rebuild();
    EXPECT_EQ(disk_of(0), "sim3");
    EXPECT_EQ(member(0).sync(), v1::LogicalDisk::IN_SYNC);
    EXPECT_EQ(shown().health(), v1::HEALTH_DEGRADED) << shown().problem();
}

TEST_F(MirrorMoveTest, TheSuccessorOfALostMemberIsRebuilt) {
    sim_.unplug("/dev/" + disk_of(0));
    sim_.err_member(old_);
    for (int round = 0; round < 3; ++round) {
        finish_rebuild();
    }
    EXPECT_EQ(disk_of(0), "sim3");
    EXPECT_THAT(sim_.history(), Contains(HasSubstr("rebuild 0")));
    EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
}

TEST_F(MirrorMoveTest, ALostSuccessorDoesNotAffectTheArray) {
    sim_.unplug("/dev/sim3");
    sim_.err_member(member(0).successor().uuid());
    finish_rebuild();
    EXPECT_EQ(member(0).uuid(), old_);
    EXPECT_EQ(member(0).sync(), v1::LogicalDisk::IN_SYNC);
    EXPECT_THAT(shown().problem(), HasSubstr("has stopped, and will restart"));
}

TEST_F(MirrorMoveTest, TheSuccessorCanBeReplaced) {
    ASSERT_DONE(replace("sim3", "sim2"));
    finish_rebuild();
    EXPECT_EQ(disk_of(0), "sim2");
    EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
}

TEST_F(MirrorMoveTest, ReverseReplaceCancelsMove) {
    const std::string successor = member(0).successor().uuid();
    ASSERT_DONE(replace("sim3", disk_of(0)));
    EXPECT_EQ(member(0).uuid(), old_);
    EXPECT_TRUE(is_gone(successor));
    EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
}

TEST_F(ReplaceTest, MemberOfFailedDiskIsRebuilt) {
    set_up_mirror();
    const std::string broken = disk_of(1);
    const v1::LogicalDisk old = member(1);
    sim_.unplug("/dev/" + broken);
    sim_.err_member(old.uuid());
    agent_->reconcile();
    ASSERT_EQ(member(1).sync(), v1::LogicalDisk::STALE);
    ASSERT_DONE(replace(broken, "sim3"));
    EXPECT_EQ(disk_of(1), "sim3");
    EXPECT_NE(member(1).uuid(), old.uuid());
    EXPECT_EQ(member(1).size_bytes(), old.size_bytes());
    finish_rebuild();
    EXPECT_EQ(member(1).sync(), v1::LogicalDisk::IN_SYNC);
    EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
    EXPECT_TRUE(is_gone(old.uuid()));
    EXPECT_EQ(agent_->reconcile().done, 0U);
    ASSERT_DONE(delete_disk(broken));
}

/// The record is written first. From then on the old member receives no I/O.
TEST_F(ReplaceTest, AHealthyDiskIsReplacedWhileItIsUsed) {
    for (const auto redundancy : {v1::REDUNDANCY_RAID1, v1::REDUNDANCY_RAID10}) {
        if (redundancy == v1::REDUNDANCY_RAID1) {
            set_up_mirror();
        } else {
            ASSERT_DONE(delete_volume("v1"));
            ASSERT_DONE(create_disk("/dev/sim4"));
            ASSERT_DONE(create_volume("v1", 1ULL << 30, 1, redundancy));
        }
        const std::string from = disk_of(0);
        const std::string to = redundancy == v1::REDUNDANCY_RAID1 ? "sim3" : "sim4";
        const v1::LogicalDisk old = member(0);
        ASSERT_DONE(replace(from, to));
        EXPECT_THAT(last_.steps(), Contains(HasSubstr("fail all I/O to member gate")));
        EXPECT_THAT(last_.events.front().plan().notes(),
                    ElementsAre(HasSubstr("member 0.0 of volume v1 is rebuilt on disk " + to)));
        EXPECT_TRUE(is_gone(old.uuid()));
        finish_rebuild();
        EXPECT_EQ(member(0).sync(), v1::LogicalDisk::IN_SYNC);
        EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
        EXPECT_EQ(agent_->reconcile().done, 0U);
        reboot();
        EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
    }
}

TEST_F(ReplaceTest, ReverseReplaceRebuildsOnOriginalDisk) {
    set_up_mirror();
    const std::string from = disk_of(0);
    ASSERT_DONE(replace(from, "sim3"));
    agent_->reconcile();
    const v1::LogicalDisk begun = member(0);
    ASSERT_EQ(begun.sync(), v1::LogicalDisk::REBUILDING);
    ASSERT_DONE(replace("sim3", from));
    EXPECT_TRUE(is_gone(begun.uuid()));
    EXPECT_NE(member(0).sync(), v1::LogicalDisk::IN_SYNC) << "it has missed writes";
    finish_rebuild();
    EXPECT_EQ(disk_of(0), from);
    EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
    ASSERT_DONE(delete_disk("sim3"));
}

/// The space of the old member is free, and may belong to another volume when I/O resumes.
TEST_F(ReplaceTest, ReplacedMemberGetsNoIoEvenIfVolumeIsDown) {
    set_up_mirror();
    const std::string old = member(0).uuid();
    const std::string other = disk_of(1);
    sim_.unplug("/dev/" + other);
    sim_.err_member(member(1).uuid());
    replace_on_record("sim3");
    agent_->reconcile();
    ASSERT_NE(member(0).uuid(), old);
    ASSERT_EQ(shown().health(), v1::HEALTH_DOWN);
    for (const auto kind : {plan::kRmetaKind, plan::kRdataKind}) {
        EXPECT_EQ(sim_.state().dm.at(kind.dm_uuid(old)).leg, 'D');
    }
}

TEST_F(ReplaceTest, RejectsDiskExcludedByPlacementRules) {
    set_up_mirror();
    const store::Loaded loaded = store::load(*store_).value();
    v1::Volume volume = loaded.cluster.volumes.at("v1");
    volume.mutable_placement()->add_rules("class=fast");
    ASSERT_DONE(store::Change(loaded).put(volume).commit(*store_));
    EXPECT_REFUSED(replace(disk_of(0), "sim3"), Code::invalid,
                   "its placement rules (class=fast) exclude disk 'sim3'");
}

TEST_F(ReplaceTest, RejectsVolumeWithInvalidRecord) {
    set_up_mirror();
    const store::Loaded loaded = store::load(*store_).value();
    v1::Volume volume = loaded.cluster.volumes.at("v1");
    volume.mutable_legs(0)->clear_pool_block_bytes();
    ASSERT_DONE(store::Change(loaded).put(volume).commit(*store_));
    EXPECT_REFUSED(replace(disk_of(0), "sim3"), Code::precondition, "has no block size");
}

TEST_F(ReplaceTest, DryRunShowsPlanAndChangesNothing) {
    set_up_mirror();
    const Fingerprint before = fingerprint();
    ASSERT_DONE(replace(disk_of(0), "sim3", true));
    EXPECT_TRUE(fingerprint() == before);
    EXPECT_THAT(last_.plan(), Not(IsEmpty()));
}

TEST_F(ReplaceTest, RejectsInvalidRequestsAndDataLoss) {
    set_up_mirror();
    const std::string first = disk_of(0);
    const std::string other = disk_of(1);
    EXPECT_REFUSED(replace("sim9", "sim3"), Code::not_found, "disk 'sim9' does not exist");
    EXPECT_REFUSED(replace(first, "sim9"), Code::not_found, "disk 'sim9' does not exist");
    EXPECT_REFUSED(replace(first, first), Code::invalid, "cannot replace itself");
    EXPECT_REFUSED(replace("sim2", "sim3"), Code::precondition, "holds no member of a volume");
    EXPECT_REFUSED(replace(first, other), Code::invalid,
                   "volume 'v1': leg 0 already has a member on disk '" + other + "'");
    sim_.unplug("/dev/sim3");
    EXPECT_REFUSED(replace(first, "sim3"), Code::precondition, "disk 'sim3' is missing");
    sim_.plug("/dev/sim3");
    sim_.unplug("/dev/" + other);
    ASSERT_EQ(member(1).sync(), v1::LogicalDisk::IN_SYNC) << "no I/O has failed yet";
    EXPECT_REFUSED(replace(first, "sim3"), Code::precondition,
                   "leg 0 has no complete copy of its data without disk '" + first + "'");
    sim_.err_member(member(1).uuid());
    agent_->reconcile();
    EXPECT_REFUSED(replace(first, "sim3"), Code::precondition,
                   "leg 0 has no complete copy of its data without disk '" + first + "'");
    ASSERT_DONE(create_volume("v2", 1ULL << 30, 1, v1::REDUNDANCY_NONE));
}

TEST_F(ReplaceTest, RejectsDiskWithoutEnoughSpace) {
    set_up_node();
    ASSERT_DONE(create_volume("v1", 600ULL << 30, 1, v1::REDUNDANCY_RAID1));
    ASSERT_DONE(create_disk("/dev/sim4"));
    v1::CreateVolumeRequest request;
    request.set_redundancy(v1::REDUNDANCY_NONE);
    request.set_name("v2");
    request.set_size_bytes(600ULL << 30);
    request.add_pins()->set_disk("sim4");
    ASSERT_DONE(run(daemon::create_volume, request));
    ASSERT_DONE(delete_disk("sim2"));
    ASSERT_DONE(delete_disk("sim3"));
    EXPECT_REFUSED(replace(disk_of(0), "sim4"), Code::no_space, "volume 'v1': member 0.0 needs ",
                   "do not fit on disk 'sim4'");
}

/// Invariant 1: a write that is still in flight there would corrupt the next volume.
TEST_F(ReplaceTest, SpaceIsNotReusedUntilOldDeviceIsRemoved) {
    set_up_mirror();
    const std::string disk = disk_of(0);
    const std::string old = plan::kGateKind.dm_name(member(0).uuid());
    sim_.fail_matching(old, EBUSY);
    (void)replace(disk, "sim3");
    const Status early = create_on(disk);
    ASSERT_FALSE(early);
    EXPECT_THAT(early.error().message(), HasSubstr(old + " still uses that part of the disk"));
    sim_.fail_matching("", 0);
    ASSERT_DONE(create_on(disk));
}

}  // namespace
}  // namespace dnvme::daemon
