// SPDX-License-Identifier: Apache-2.0
// The sync state of members: when it is recorded, and which kernel actions follow.
#include "plan/policy/members.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/kernel_rules.h"
#include "fixtures/sample.h"
#include "model/failover_timers.h"
#include "plan/layers/stack.h"
#include "plan/planner/planner.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using testing::StartsWith;
using v1::LogicalDisk;

/// A leg with all its members on n1, in use and running.
class Members : public testing::Test {
  protected:
    Members() { make(v1::REDUNDANCY_RAID1); }

    void make(v1::Redundancy redundancy) {
        cluster_ = sample_cluster();
        add_volume(cluster_, "v0", 1, redundancy);
        format_all(cluster_);
        disks_ = all_disks(cluster_);
        run();
    }
    /// Sets the kernel to the desired state of the store, with a healthy array.
    void run() {
        kernel_ = built(cluster_);
        raid().raid =
            RaidHealth{.letters = std::string(static_cast<std::size_t>(leg().members_size()), 'A'),
                       .idle = true,
                       .synced_sectors = 8,
                       .total_sectors = 8};
        for (int i = 0; i < leg().members_size(); i++) {
            if (member(i).sync() != LogicalDisk::IN_SYNC)
                raid().raid->letters[static_cast<std::size_t>(i)] = '-';
        }
    }
    v1::Volume& volume() { return cluster_.volumes.at("v0"); }
    v1::Leg& leg() { return *volume().mutable_legs(0); }
    LogicalDisk& member(int index) { return *leg().mutable_members(index); }
    DmDevice& raid() { return kernel_.dm.at(kRaidKind.dm_uuid(leg().uuid())); }
    DmDevice& gate(int index, const DeviceKind& kind = kRdataKind) {
        return kernel_.dm.at(kind.dm_uuid(member(index).uuid()));
    }
    void letter(int index, char letter) {
        raid().raid->letters[static_cast<std::size_t>(index)] = letter;
    }
    /// Reduces the kernel to the gates, as during assembly before the array exists.
    void stop_at_gates() {
        std::erase_if(kernel_.dm, [](const auto& entry) {
            return !is_kind(entry.first, kGateKind, kRmetaKind, kRdataKind);
        });
        for (auto& [uuid, device] : kernel_.dm) {
            if (is_kind(uuid, kRmetaKind, kRdataKind))
                device = for_assembly(device);
        }
    }
    void unplug(int index) { disks_.erase(member(index).disk_uuid()); }
    void plug(int index) { disks_.insert(member(index).disk_uuid()); }
    MemberDecisions decide() {
        const Reach reach(cluster_, disks_, "n1", kernel_);
        return decide_members(cluster_, "n1", reach, history_);
    }
    /// Describes each record that is decided, such as "1 STALE ABSENT".
    std::vector<std::string> recorded() {
        std::vector<std::string> words;
        for (const RecordMember& change : decide().records) {
            EXPECT_EQ(change.volume_uuid, volume().uuid());
            for (int i = 0; i < leg().members_size(); i++) {
                if (member(i).uuid() == change.member_uuid)
                    words.push_back(std::to_string(i) + " " + LogicalDisk::Sync_Name(change.to) +
                                    (change.to == LogicalDisk::STALE
                                         ? " " + LogicalDisk::FaultReason_Name(change.fault_reason)
                                         : ""));
            }
        }
        return words;
    }
    std::vector<Action> plan() {
        const MemberDecisions decisions = decide();
        const model::Cluster cluster = with_records(cluster_, decisions.records, now_);
        const Desired desired = build_desired(cluster, disks_, sample_settings(), {}, kernel_);
        return make_plan(cluster, desired, kernel_, decisions);
    }
    /// Runs the plan; every step must be safe.
    void carry_out() {
        StrictMachine machine(cluster_, kernel_);
        for (const Action& action : plan())
            ASSERT_EQ(machine.run(action), "") << describe(action);
        cluster_ = machine.cluster();
        kernel_ = machine.kernel();
    }

    model::Cluster cluster_;
    std::set<std::string> disks_;
    KernelState kernel_;
    MemberHistory history_;
    const std::int64_t now_ = 1000;
};

TEST_F(Members, HealthyLegNeedsNoDecision) {
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_FALSE(decide().degraded);
    EXPECT_FALSE(decide().pending());
}

TEST_F(Members, AbsentMemberStaysInSyncUntilItMissesAWrite) {
    unplug(1);
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_TRUE(decide().degraded);
    EXPECT_THAT(sentences(plan()), IsEmpty());
    gate(1).leg = 'H';
    EXPECT_THAT(recorded(), ElementsAre("1 STALE ABSENT"));
}

TEST_F(Members, FailuresKeepTheirOrderIfClockIsSetBack) {
    *leg().add_members() = member(1);
    member(2).set_uuid("failed-first");
    member(2).set_sync(LogicalDisk::STALE);
    member(2).set_sync_since_unix_s(now_ + 5000);
    RecordMember change;
    change.volume_uuid = volume().uuid();
    change.epoch = volume().epoch();
    change.leg_epoch = leg().epoch();
    change.leg_uuid = leg().uuid();
    change.member_uuid = member(1).uuid();
    change.from = LogicalDisk::IN_SYNC;
    change.to = LogicalDisk::STALE;
    cluster_ = with_records(cluster_, {change}, now_);
    ASSERT_EQ(member(1).sync(), LogicalDisk::STALE);
    EXPECT_GT(member(1).sync_since_unix_s(), member(2).sync_since_unix_s());
}

/// Member 1 is on n2, which has a standby and is online; the connection there has broken.
class FarMember : public Members {
  protected:
    FarMember() {
        for (auto& [name, disk] : cluster_.disks) {
            if (disk.uuid() == member(1).disk_uuid())
                disk.set_node("n2");
        }
        volume().set_node("n1");
        add_standby(volume(), "n2");
        attach(volume(), "h0");
        unplug(1);
        gate(1).leg = 'H';
        history_.online = {"n1", "n2"};
        kernel_.peers.emplace();
    }
    void hear_host_after(int seconds) {
        (*kernel_.peers)[{"192.0.2.1", 4420}]["192.0.2.9"] = std::chrono::seconds(seconds);
    }
};

TEST_F(FarMember, IsolatedOwnerDelaysRecordingTheMemberStale) {
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_EQ(decide().fencing_delays.at(member(1).uuid()), timers::kIsolatedFencingDelay);
    EXPECT_TRUE(decide().pending());
    history_.outwaited = {member(1).uuid()};
    EXPECT_THAT(recorded(), ElementsAre("1 STALE ABSENT"));
}

TEST_F(FarMember, IsolatedOwnerAlsoDelaysDuringAssembly) {
    stop_at_gates();
    gate(1).leg = 0;
    EXPECT_THAT(decide().fencing_delays, IsEmpty()) << "the member may only be slow";
    history_.given_up = {member(1).uuid()};
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_THAT(decide().fencing_delays, SizeIs(1));
    history_.outwaited = history_.given_up;
    EXPECT_THAT(recorded(), ElementsAre("1 STALE ABSENT"));
}

TEST_F(FarMember, NoDelayAfterAForcedOwnerChange) {
    stop_at_gates();
    gate(1).leg = 0;
    history_.given_up = {member(1).uuid()};
    volume().mutable_owner_change()->set_forced(true);
    EXPECT_THAT(recorded(), ElementsAre("1 STALE ABSENT"));
}

TEST_F(FarMember, NoDelayWhileAHostIsActive) {
    hear_host_after(1);
    EXPECT_THAT(recorded(), SizeIs(1));
    hear_host_after(6);
    EXPECT_THAT(recorded(), IsEmpty())
        << "a silent host stays connected until its keep-alive timeout";
    kernel_.peers.reset();
    EXPECT_THAT(recorded(), SizeIs(1)) << "host activity is unknown";
}

TEST_F(FarMember, NoDelayIfTheNodeOfTheMemberIsOffline) {
    history_.online.erase("n2");
    EXPECT_THAT(recorded(), SizeIs(1));
}

TEST_F(FarMember, OwnerOutsideThePreferredSiteDelaysDespiteActiveHosts) {
    hear_host_after(1);
    volume().mutable_placement()->set_preferred_site("a");
    (*cluster_.nodes["n2"].mutable_labels())["site"] = "a";
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_EQ(decide().fencing_delays.at(member(1).uuid()), timers::kFencingDelay);
}

TEST_F(FarMember, OwnerDelaysIfTheRivalHasWonAnotherLeg) {
    hear_host_after(1);
    EXPECT_EQ(decide().records.at(0).rival, "") << "a volume with a single record has no rival";
    v1::Volume& top = cluster_.volumes["w"];
    top.set_uuid("top");
    top.set_node("n2");
    top.set_redundancy(v1::REDUNDANCY_MULTI_ACTIVE);
    volume().mutable_leg_of()->set_volume_uuid(top.uuid());
    v1::Volume& other = cluster_.volumes["w/1"] = volume();
    other.set_uuid("other");
    other.set_owner(1);
    for (const std::string& leg : {volume().uuid(), other.uuid()})
        top.add_legs()->add_members()->set_disk_uuid(leg);
    EXPECT_EQ(decide().records.at(0).rival, "n2");
    other.mutable_legs(0)->mutable_members(0)->set_sync(LogicalDisk::STALE);
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_EQ(decide().fencing_delays.at(member(1).uuid()), timers::kFencingDelay);
}

TEST_F(FarMember, PreferredSiteStartsEarlyWithoutTheMemberAfterAFailover) {
    kernel_.dm.clear();
    volume().mutable_owner_change()->set_released(true);
    volume().mutable_owner_change()->set_forced(true);
    history_.late = {member(1).uuid()};
    EXPECT_THAT(recorded(), IsEmpty()) << "no site is preferred";
    volume().mutable_placement()->set_preferred_site("a");
    (*cluster_.nodes["n1"].mutable_labels())["site"] = "a";
    EXPECT_THAT(recorded(), ElementsAre("1 STALE ABSENT"));
    volume().mutable_owner_change()->set_forced(false);
    EXPECT_THAT(recorded(), IsEmpty());
}

TEST_F(Members, HeldMetadataGateAlsoMakesAnAbsentMemberStale) {
    unplug(0);
    gate(0, kRmetaKind).leg = 'H';
    EXPECT_THAT(recorded(), ElementsAre("0 STALE ABSENT"));
}

TEST_F(Members, StaleRecordPrecedesGateFailureAndArrayReload) {
    unplug(1);
    gate(1).leg = 'H';
    const auto lines = sentences(plan());
    ASSERT_GE(lines.size(), 4U);
    EXPECT_THAT(lines[0], StartsWith("record member " + member(1).uuid()));
    EXPECT_THAT(lines[0], HasSubstr("as stale"));
    EXPECT_THAT(lines[1],
                StartsWith("fail all I/O to member gate dnvme-rdata-" + member(1).uuid()));
    EXPECT_THAT(lines[2],
                StartsWith("fail all I/O to member gate dnvme-rmeta-" + member(1).uuid()));
    EXPECT_THAT(lines[3], StartsWith("reload dm device dnvme-raid-"));
    EXPECT_THAT(lines[3], testing::EndsWith(" - -"));
    carry_out();
    EXPECT_EQ(member(1).sync(), LogicalDisk::STALE);
    EXPECT_FALSE(kernel_.dm.contains(kGateKind.dm_uuid(member(1).uuid())));
    EXPECT_THAT(sentences(plan()), IsEmpty());
}

TEST_F(Members, MemberLostDuringParitySyncNeedsAFullRebuild) {
    for (const bool idle : {true, false}) {
        make(v1::REDUNDANCY_RAID5);
        raid().raid->idle = idle;
        unplug(1);
        gate(1).leg = 'H';
        carry_out();
        EXPECT_EQ(member(1).bitmap_covers(), idle);
    }
}

/// Except for raid1, md clears the bit of a region whose copy has failed.
TEST_F(Members, MemberLostDuringCatchUpNeedsAFullRebuildExceptInRaid1) {
    for (const auto redundancy :
         {v1::REDUNDANCY_RAID1, v1::REDUNDANCY_RAID10, v1::REDUNDANCY_RAID5}) {
        make(redundancy);
        member(1).set_sync(LogicalDisk::REBUILDING);
        member(1).set_bitmap_covers(true);
        letter(1, 'a');
        unplug(1);
        gate(1).leg = 'H';
        carry_out();
        ASSERT_EQ(member(1).sync(), LogicalDisk::STALE);
        EXPECT_EQ(member(1).bitmap_covers(), redundancy == v1::REDUNDANCY_RAID1);
    }
}

/// This state occurs if a daemon crashes between two steps.
TEST_F(Members, MemberIsNotInSyncWhileItsGatesPassErrors) {
    member(1).set_sync(LogicalDisk::REBUILDING);
    history_.synced = {member(1).uuid()};
    ASSERT_THAT(recorded(), ElementsAre("1 IN_SYNC"));
    gate(1) = for_assembly(gate(1));
    EXPECT_THAT(recorded(), IsEmpty());
}

TEST_F(Members, TheLastMemberNeverBecomesStale) {
    for (const int first : {0, 1}) {
        make(v1::REDUNDANCY_RAID1);
        member(first).set_sync(LogicalDisk::STALE);
        run();
        unplug(1 - first);
        gate(1 - first).leg = 'H';
        EXPECT_THAT(recorded(), IsEmpty());
        EXPECT_THAT(sentences(plan()), IsEmpty()) << "the gates keep holding I/O";
        history_.given_up.insert(member(1 - first).uuid());
        history_.released.insert(member(1 - first).uuid());
        EXPECT_THAT(recorded(), IsEmpty());
    }
}

TEST_F(Members, NoMemberBecomesStaleWhileBothAreAbsent) {
    for (const int index : {0, 1}) {
        unplug(index);
        gate(index).leg = 'H';
    }
    EXPECT_THAT(recorded(), IsEmpty());
    plug(0);
    EXPECT_THAT(recorded(), IsEmpty()) << "member 0 has not completed any I/O yet";
    EXPECT_THAT(sentences(plan()), ElementsAre("resubmit the I/O that member gate dnvme-rdata-" +
                                               member(0).uuid() + " holds"));
    gate(0).leg = 'L';
    EXPECT_THAT(recorded(), ElementsAre("1 STALE ABSENT"));
}

TEST_F(Members, MembersBecomeStaleOnlyIfTheRedundancyToleratesIt) {
    const auto lost = [this](v1::Redundancy redundancy, std::initializer_list<int> away) {
        make(redundancy);
        for (const int index : away) {
            unplug(index);
            gate(index).leg = 'H';
        }
        return recorded().size();
    };
    EXPECT_EQ(lost(v1::REDUNDANCY_RAID5, {1}), 1U);
    EXPECT_EQ(lost(v1::REDUNDANCY_RAID5, {0, 1}), 0U);
    EXPECT_EQ(lost(v1::REDUNDANCY_RAID6, {0, 1}), 2U);
    EXPECT_EQ(lost(v1::REDUNDANCY_RAID6, {0, 1, 2}), 0U);
    EXPECT_EQ(lost(v1::REDUNDANCY_RAID10, {0, 2}), 2U);
    EXPECT_EQ(lost(v1::REDUNDANCY_RAID10, {0, 1}), 0U);
}

TEST_F(Members, PresentMemberIsRetriedOnceBeforeItBecomesStale) {
    gate(1).leg = 'H';
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_THAT(decide().release, ElementsAre(member(1).uuid()));
    EXPECT_TRUE(decide().pending());
    carry_out();
    EXPECT_EQ(gate(1).leg, 'L');
    history_.released.insert(member(1).uuid());
    EXPECT_THAT(recorded(), IsEmpty()) << "the retry has succeeded";
    gate(1).leg = 'H';
    EXPECT_THAT(recorded(), ElementsAre("1 STALE ERRORS"));
}

/// The disk was plugged in again and has another device number.
TEST_F(Members, GateIsReloadedOntoAReturnedDiskBeforeIoIsResubmitted) {
    member(0).set_sync(LogicalDisk::STALE);
    run();
    unplug(0);
    kernel_.dm.at(kGateKind.dm_uuid(member(1).uuid())).table[0].params = "1 8 1 259:9 2048 0";
    gate(1).leg = 'H';
    EXPECT_THAT(sentences(plan()),
                ElementsAre(StartsWith("reload dm device dnvme-gate-" + member(1).uuid()),
                            StartsWith("resubmit the I/O that member gate dnvme-rdata-")));
}

/// The array still contains the replaced member, and cannot be reloaded while the other gate holds
/// I/O. No further write may reach the replaced member.
TEST_F(Members, ReplacedMemberStaysInTheArrayWhileAnotherGateHoldsIo) {
    const std::string old = member(1).uuid();
    member(1).set_uuid(sample_uuid("ab", 99));
    member(1).set_sync(LogicalDisk::STALE);
    gate(0).leg = 'H';
    history_.released.insert(member(0).uuid());
    EXPECT_THAT(sentences(plan()), ElementsAre("fail all I/O to member gate dnvme-rdata-" + old,
                                               "fail all I/O to member gate dnvme-rmeta-" + old));
    gate(0).leg = 'L';
    EXPECT_THAT(sentences(plan()), Contains(StartsWith("reload dm device dnvme-raid-")));
}

TEST_F(Members, MemberFailedByDmRaidBecomesStale) {
    letter(0, 'D');
    EXPECT_THAT(recorded(), ElementsAre("0 STALE ERRORS"));
}

TEST_F(Members, InSyncMemberMissingFromTheArrayBecomesStale) {
    member(1).set_sync(LogicalDisk::STALE);
    run();
    member(1).set_sync(LogicalDisk::IN_SYNC);
    EXPECT_THAT(recorded(), ElementsAre("1 STALE ERRORS"));
}

/// A concurrent change in the store takes precedence.
TEST_F(Members, OutdatedDecisionIsNotRecorded) {
    unplug(1);
    gate(1).leg = 'H';
    const RecordMember change = decide().records.at(0);
    EXPECT_TRUE(may_record(volume(), change));
    member(0).set_sync(LogicalDisk::STALE);
    EXPECT_FALSE(may_record(volume(), change)) << "member 1 is the last in-sync member";
    member(0).set_sync(LogicalDisk::IN_SYNC);
    member(1).set_sync(LogicalDisk::REBUILDING);
    EXPECT_FALSE(may_record(volume(), change));
    leg().set_uuid(sample_uuid("ff", 99));
    EXPECT_FALSE(may_record(volume(), change));
}

// --- start ---

TEST_F(Members, ALegWaitsForAMemberThatIsInSyncAndThenStartsWithoutIt) {
    kernel_ = {};
    unplug(1);
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_THAT(decide().absent, ElementsAre(member(1).uuid()));
    EXPECT_THAT(sentences(plan()), IsEmpty());
    EXPECT_EQ(build_desired(cluster_, disks_, sample_settings()).down.at(volume().uuid()),
              "waits for disk d1 on node n1");
    history_.given_up.insert(member(1).uuid());
    EXPECT_THAT(recorded(), ElementsAre("1 STALE ABSENT"));
    carry_out();
    EXPECT_THAT(raid().table[0].params, testing::EndsWith(" - -"));
    EXPECT_TRUE(kernel_.dm.contains(kFrontendKind.dm_uuid(volume().uuid())));
}

TEST_F(Members, ALegNeverStartsWithOldData) {
    member(0).set_sync(LogicalDisk::STALE);
    kernel_ = {};
    unplug(1);
    history_.given_up.insert(member(1).uuid());
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_THAT(sentences(plan()), IsEmpty());
    EXPECT_EQ(build_desired(cluster_, disks_, sample_settings()).down.at(volume().uuid()),
              "waits for disk d1 on node n1");
}

TEST_F(Members, ALegStartsWithoutItsStaleMember) {
    member(0).set_sync(LogicalDisk::STALE);
    kernel_ = {};
    carry_out();
    EXPECT_THAT(raid().table[0].params, HasSubstr(" 2 - - {dm:"));
    EXPECT_EQ(member(0).sync(), LogicalDisk::STALE);
}

/// After a crash, data reconstructed from parity may be wrong.
TEST_F(Members, ParityLegStartsOnlyWithAllMembers) {
    make(v1::REDUNDANCY_RAID5);
    kernel_ = {};
    unplug(1);
    history_.given_up.insert(member(1).uuid());
    EXPECT_THAT(recorded(), IsEmpty());
    plug(1);
    member(1).set_sync(LogicalDisk::STALE);
    EXPECT_EQ(build_desired(cluster_, disks_, sample_settings()).down.at(volume().uuid()),
              "waits for an in-sync copy of the member on disk d1 on node n1");
}

// --- return ---

TEST_F(Members, AnArrayNamesItsMembersByPosition) {
    const auto rmeta = [this](int i) { return kRmetaKind.dm_uuid(member(i).uuid()); };
    make(v1::REDUNDANCY_RAID10);
    const DmDevice without = without_member(raid(), member(1));
    EXPECT_THAT(raid_metadata(without.table[0]), ElementsAre(rmeta(0), "", rmeta(2), rmeta(3)));
}

TEST_F(Members, PresentStaleMemberIsRebuilt) {
    member(1).set_sync(LogicalDisk::STALE);
    member(1).set_fault_reason(LogicalDisk::ABSENT);
    run();
    unplug(1);
    EXPECT_THAT(recorded(), IsEmpty());
    plug(1);
    EXPECT_THAT(recorded(), ElementsAre("1 REBUILDING"));
    const auto lines = sentences(plan());
    EXPECT_THAT(lines.at(0), HasSubstr("as rebuilding"));
    const auto raid = std::find_if(lines.begin(), lines.end(), [](const std::string& line) {
        return line.starts_with("reload dm device dnvme-raid-");
    });
    ASSERT_NE(raid, lines.end());
    EXPECT_THAT(*raid, HasSubstr(" raid1 5 0 rebuild 1 region_size "));
    EXPECT_THAT(raid[-1], StartsWith("wipe dm device dnvme-rmeta-" + member(1).uuid()));
    carry_out();
    EXPECT_EQ(member(1).sync(), LogicalDisk::REBUILDING);
    EXPECT_THAT(gate(1).table[0].params, HasSubstr("hold_on_error"));
}

/// The bitmaps of the other members record the missed writes. Only these regions are copied, even
/// after an interrupted attempt.
TEST_F(Members, ReturningMemberIsResynchronizedFromTheBitmap) {
    for (const bool crashed : {false, true}) {
        unplug(1);
        gate(1).leg = 'H';
        carry_out();
        EXPECT_TRUE(member(1).bitmap_covers());
        if (crashed) {
            member(1).set_sync(LogicalDisk::REBUILDING);
            kernel_ = {};
            carry_out();
        }
        raid().raid = RaidHealth{.letters = "A-", .idle = true};
        plug(1);
        const auto lines = sentences(plan());
        EXPECT_THAT(lines, testing::Not(Contains(StartsWith("wipe "))));
        EXPECT_THAT(lines, Contains(testing::AllOf(
                               HasSubstr(" raid1 3 0 region_size "),
                               testing::EndsWith("; member 1 is resynchronized from its bitmap"))));
        carry_out();
        EXPECT_EQ(member(1).sync(), LogicalDisk::REBUILDING);
        EXPECT_THAT(gate(1).table[0].params, HasSubstr("hold_on_error"));
        raid().raid = RaidHealth{.letters = "AA", .idle = true};
        history_.synced.insert(member(1).uuid());
        carry_out();
        EXPECT_EQ(member(1).sync(), LogicalDisk::IN_SYNC);
        EXPECT_FALSE(member(1).bitmap_covers());
        history_.synced.clear();
    }
}

/// The bitmap does not cover unreadable sectors. A full rebuild rewrites them.
TEST_F(Members, MemberWithIoErrorsGetsAFullRebuild) {
    gate(1).leg = 'H';
    history_.released.insert(member(1).uuid());
    ASSERT_THAT(recorded(), ElementsAre("1 STALE ERRORS"));
    carry_out();
    EXPECT_FALSE(member(1).bitmap_covers());
    raid().raid = RaidHealth{.letters = "A-", .idle = true};
    history_.rested_unix_s = now_;
    EXPECT_THAT(sentences(plan()), Contains(HasSubstr(" rebuild 1 ")));
    carry_out();
    EXPECT_FALSE(member(1).bitmap_covers());
}

/// An example is a worn-out disk that rejects all writes.
TEST_F(Members, MemberThatFailsToJoinBecomesStaleAgain) {
    member(1).set_sync(LogicalDisk::STALE);
    const DmDevice meta = for_assembly(gate(1, kRmetaKind));
    run();
    member(1).set_sync(LogicalDisk::REBUILDING);
    kernel_.dm[meta.uuid] = meta;
    EXPECT_THAT(decide().release, IsEmpty());
    gate(1, kRmetaKind).has_erred = true;
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_THAT(decide().release, ElementsAre(member(1).uuid()));
    history_.released.insert(member(1).uuid());
    EXPECT_THAT(recorded(), ElementsAre("1 STALE ERRORS"));
}

TEST_F(Members, LegStartsWithoutAMemberThatReturnsErrors) {
    stop_at_gates();
    gate(1, kRmetaKind).has_erred = true;
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_THAT(decide().release, ElementsAre(member(1).uuid()));
    history_.released = {member(0).uuid(), member(1).uuid()};
    EXPECT_THAT(recorded(), ElementsAre("1 STALE ERRORS"));
    gate(0, kRmetaKind).has_erred = true;
    EXPECT_THAT(recorded(), IsEmpty()) << "both members have errors";
}

TEST_F(Members, ParityLegKeepsRetryingAMemberThatReturnsErrors) {
    make(v1::REDUNDANCY_RAID5);
    stop_at_gates();
    gate(1, kRmetaKind).has_erred = true;
    history_.released.insert(member(1).uuid());
    EXPECT_THAT(recorded(), IsEmpty());
}

/// While an array reads its superblocks, its gates pass errors up but still write through.
TEST_F(Members, MemberGatesAlwaysWriteThrough) {
    for (const DeviceKind& part : {kRdataKind, kRmetaKind}) {
        EXPECT_THAT(gate(1, part).table[0].params,
                    testing::EndsWith(" 2 hold_on_error write_through"));
        EXPECT_THAT(for_assembly(gate(1, part)).table[0].params,
                    testing::EndsWith(" 2 hold_on_error_later write_through"));
    }
}

TEST_F(Members, MemberIsInSyncOnlyAfterDmRaidReportsItInTwoRuns) {
    member(1).set_sync(LogicalDisk::STALE);
    run();
    carry_out();
    raid().raid =
        RaidHealth{.letters = "Aa", .idle = false, .synced_sectors = 4, .total_sectors = 8};
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_THAT(decide().synced, IsEmpty());
    letter(1, 'A');
    EXPECT_THAT(decide().synced, IsEmpty()) << "the rebuild is still running";
    raid().raid->idle = true;
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_THAT(decide().synced, ElementsAre(member(1).uuid()));
    history_.synced.insert(member(1).uuid());
    EXPECT_THAT(recorded(), ElementsAre("1 IN_SYNC"));
    carry_out();
    EXPECT_THAT(sentences(plan()), IsEmpty());
    EXPECT_FALSE(decide().degraded);
}

TEST_F(Members, FailedRebuildMakesTheMemberStale) {
    for (const bool there : {true, false}) {
        make(v1::REDUNDANCY_RAID1);
        member(1).set_sync(LogicalDisk::STALE);
        run();
        carry_out();
        raid().raid = RaidHealth{.letters = "Aa", .idle = false};
        if (!there)
            unplug(1);
        gate(1).leg = 'H';
        history_.released = {member(1).uuid()};
        EXPECT_THAT(recorded(), ElementsAre(there ? "1 STALE ERRORS" : "1 STALE ABSENT"));
        carry_out();
        EXPECT_THAT(raid().table[0].params, testing::EndsWith(" - -"));
    }
}

/// Otherwise a briefly absent member would get the backoff and full rebuild of a member with
/// errors.
TEST_F(Members, RebuildingMemberIsAlsoRetriedOnce) {
    member(1).set_sync(LogicalDisk::STALE);
    run();
    carry_out();
    raid().raid = RaidHealth{.letters = "AA", .idle = true};
    history_.synced = {member(1).uuid()};
    gate(1).leg = 'H';
    EXPECT_THAT(recorded(), IsEmpty()) << "the member lacks the held writes";
    EXPECT_THAT(decide().release, ElementsAre(member(1).uuid()));
    carry_out();
    EXPECT_EQ(gate(1).leg, 'L');
}

TEST_F(Members, RebuildRestartsAfterANodeCrash) {
    member(1).set_sync(LogicalDisk::REBUILDING);
    kernel_ = {};
    EXPECT_THAT(recorded(), ElementsAre("1 STALE FAULT_REASON_UNSPECIFIED"));
    carry_out();
    EXPECT_THAT(raid().table[0].params, testing::EndsWith(" - -"));
    raid().raid = RaidHealth{.letters = "A-", .idle = true};
    EXPECT_THAT(recorded(), ElementsAre("1 REBUILDING"));
}

/// The daemon has crashed between writing the record and reloading the array.
TEST_F(Members, RecordedRebuildIsStartedAfterADaemonCrash) {
    member(1).set_sync(LogicalDisk::STALE);
    run();
    member(1).set_sync(LogicalDisk::REBUILDING);
    EXPECT_THAT(recorded(), IsEmpty());
    EXPECT_THAT(sentences(plan()), testing::Contains(HasSubstr(" rebuild 1 ")));
    carry_out();
    EXPECT_THAT(sentences(plan()), IsEmpty());
}

TEST_F(Members, MemberLossAndReturnResumeAfterAnyStep) {
    const auto check = [this](const std::function<void()>& inject) {
        for (std::size_t steps = 0;; steps++) {
            make(v1::REDUNDANCY_RAID1);
            inject();
            const std::vector<Action> actions = plan();
            if (steps > actions.size())
                break;
            StrictMachine machine(cluster_, kernel_);
            for (std::size_t i = 0; i < steps; i++)
                ASSERT_EQ(machine.run(actions[i]), "");
            cluster_ = machine.cluster();
            kernel_ = machine.kernel();
            ASSERT_NO_FATAL_FAILURE(carry_out()) << "after " << steps << " steps";
            EXPECT_THAT(sentences(plan()), IsEmpty()) << "after " << steps << " steps";
        }
    };
    check([this] {
        unplug(1);
        gate(1).leg = 'H';
    });
    check([this] {
        member(1).set_sync(LogicalDisk::STALE);
        run();
    });
}

TEST_F(Members, MemberWithErrorsIsRebuiltOnlyAfterABackoff) {
    member(1).set_sync(LogicalDisk::STALE);
    member(1).set_fault_reason(LogicalDisk::ERRORS);
    member(1).set_sync_since_unix_s(now_);
    run();
    history_.rested_unix_s = now_ - 1;
    EXPECT_THAT(recorded(), IsEmpty());
    history_.rested_unix_s = now_;
    EXPECT_THAT(recorded(), ElementsAre("1 REBUILDING"));
}

/// A rebuild would make dm-raid forget which regions it must resynchronize after a crash.
TEST_F(Members, RebuildWaitsUntilTheArrayHasResynchronized) {
    make(v1::REDUNDANCY_RAID10);
    member(3).set_sync(LogicalDisk::STALE);
    run();
    raid().raid->letters = "aaa-";
    EXPECT_THAT(recorded(), IsEmpty());
    raid().raid->letters = "AAA-";
    raid().raid->idle = false;
    EXPECT_THAT(recorded(), IsEmpty());
    raid().raid->idle = true;
    EXPECT_THAT(recorded(), ElementsAre("3 REBUILDING"));
}

TEST_F(Members, MembersAreRebuiltOneAtATime) {
    make(v1::REDUNDANCY_RAID6);
    for (const int index : {1, 3}) {
        unplug(index);
        gate(index).leg = 'H';
    }
    carry_out();
    for (const int index : {1, 3})
        plug(index);
    raid().raid = RaidHealth{.letters = "A-A-", .idle = true};
    EXPECT_THAT(recorded(), ElementsAre("1 REBUILDING"));
    carry_out();
    raid().raid = RaidHealth{.letters = "AAA-", .idle = true};
    EXPECT_THAT(recorded(), IsEmpty());
    history_.synced.insert(member(1).uuid());
    carry_out();
    raid().raid = RaidHealth{.letters = "AAA-", .idle = true};
    EXPECT_THAT(recorded(), ElementsAre("3 REBUILDING"));
}

/// dm-raid erases the bitmap when it starts a full rebuild of a member.
TEST_F(Members, FullRebuildInvalidatesTheBitmapForOtherAbsentMembers) {
    for (const bool was_away_before : {true, false}) {
        make(v1::REDUNDANCY_RAID10);
        const auto lose = [&] {
            unplug(3);
            gate(3).leg = 'H';
            carry_out();
        };
        member(1).set_sync(LogicalDisk::STALE);
        unplug(1);
        run();
        if (was_away_before) {
            lose();
            EXPECT_TRUE(member(3).bitmap_covers());
            raid().raid = RaidHealth{.letters = "A-A-", .idle = true};
        }
        plug(1);
        carry_out();
        ASSERT_EQ(member(1).sync(), LogicalDisk::REBUILDING);
        if (!was_away_before) {
            raid().raid = RaidHealth{.letters = "AaAA", .idle = true};
            lose();
        }
        ASSERT_EQ(member(3).sync(), LogicalDisk::STALE);
        EXPECT_FALSE(member(3).bitmap_covers());
    }
}

TEST_F(Members, NoDecisionsForUnformattedDeletedOrRemoteLegs) {
    unplug(1);
    gate(1).leg = 'H';
    ASSERT_THAT(recorded(), SizeIs(1));
    volume().set_deleting(true);
    EXPECT_THAT(recorded(), IsEmpty());
    volume().set_deleting(false);
    leg().set_formatted(false);
    EXPECT_THAT(recorded(), IsEmpty());
    leg().set_formatted(true);
    volume().set_node("n2");
    EXPECT_THAT(recorded(), IsEmpty());
}

/// Removing the leg would wait for the I/O that its gates hold.
TEST_F(Members, DeletionFailsHeldIoFirst) {
    unplug(1);
    gate(1).leg = 'H';
    volume().set_deleting(true);
    const std::vector<std::string> steps = sentences(plan());
    const auto end = std::ranges::find_if_not(steps, [](const std::string& step) {
        return step.starts_with("fail all I/O to member gate");
    });
    ASSERT_NE(end, steps.begin());
    EXPECT_EQ(*std::prev(end), "fail all I/O to member gate dnvme-rdata-" + member(1).uuid())
        << "the holding gate must fail last, or the array would continue on the others";
}

}  // namespace
}  // namespace dnvme::plan
