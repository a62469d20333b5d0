// SPDX-License-Identifier: Apache-2.0
// A member of a running leg is lost and returns: which states are recorded, and when.
#include <cerrno>

#include <gmock/gmock.h>

#include "fixtures/machine.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/raid/raid.h"
#include "status/view.h"
#include "store/forwarding.h"

namespace dnvme::daemon {
namespace {

using std::chrono::seconds;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;

/// Serves reads, but fails writes while `mute` is set.
class MuteStore : public store::ForwardingStore {
  public:
    using ForwardingStore::ForwardingStore;

    bool mute = false;

    Result<std::int64_t> transact(const std::vector<store::Compare>& compares,
                                  const std::vector<store::Write>& writes) override {
        if (mute) {
            return fail(Code::unavailable, "the store does not answer");
        }
        return ForwardingStore::transact(compares, writes);
    }
};

class MemberLoss : public Machine {
  protected:
    void set_up_mirror() {
        set_up_node();
        ASSERT_DONE(create_volume("v1", 1ULL << 30, 1, v1::REDUNDANCY_RAID1));
    }
    v1::LogicalDisk member(int index) { return cluster().volumes.at("v1").legs(0).members(index); }
    v1::LogicalDisk::Sync sync(int index) { return member(index).sync(); }
    std::string path(int index) {
        for (const auto& [name, disk] : cluster().disks) {
            if (disk.uuid() == member(index).disk_uuid()) {
                return disk.path();
            }
        }
        return {};
    }
    char gate(int index) {
        const auto state = sim_.state();
        const auto found = state.dm.find(plan::kRdataKind.dm_uuid(member(index).uuid()));
        return found == state.dm.end() ? '-' : found->second.leg;
    }
    std::string letters() {
        const std::string leg = cluster().volumes.at("v1").legs(0).uuid();
        const auto state = sim_.state();
        const auto raid = state.dm.find(plan::kRaidKind.dm_uuid(leg));
        return raid == state.dm.end() ? "" : raid->second.raid->letters;
    }
    /// Unplugs the disk of a member during a write.
    void lose(int index) {
        sim_.unplug(path(index));
        sim_.err_member(member(index).uuid());
    }
    void take_back(int index) {
        sim_.plug(path(index));
        agent_->reconcile();
    }
    v1::VolumeView shown() {
        const Observation seen = observe();
        return view_volume(seen, seen.cluster.volumes.at("v1"));
    }
};

TEST_F(MemberLoss, LegRunsDegradedWithoutLostMember) {
    set_up_mirror();
    lose(1);
    EXPECT_TRUE(agent_->reconcile().settled());
    EXPECT_EQ(sync(1), v1::LogicalDisk::STALE);
    EXPECT_EQ(member(1).fault_reason(), v1::LogicalDisk::ABSENT);
    EXPECT_GT(member(1).sync_since_unix_s(), 0);
    EXPECT_EQ(sync(0), v1::LogicalDisk::IN_SYNC);
    EXPECT_EQ(letters(), "A-");
    EXPECT_EQ(shown().health(), v1::HEALTH_DEGRADED);
    EXPECT_THAT(shown().problem(), HasSubstr("is stale since "));
    EXPECT_THAT(shown().problem(), HasSubstr("it is missing"));
    EXPECT_EQ(agent_->reconcile().done, 0U);
}

/// Commit before degrade: dm-raid sees the error only after the member is recorded as stale.
TEST_F(MemberLoss, GateHoldsIoWhileStoreIsUnavailable) {
    set_up_mirror();
    MuteStore store(*store_);
    Agent agent(store, sim_, {.node = "n1"});
    agent.reconcile();
    lose(1);
    store.mute = true;
    for (int i = 0; i < 3; ++i) {
        EXPECT_FALSE(agent.reconcile().settled());
        EXPECT_EQ(gate(1), 'H');
        EXPECT_EQ(letters(), "AA");
        EXPECT_EQ(sync(1), v1::LogicalDisk::IN_SYNC);
    }
    EXPECT_THAT(sim_.history(), Not(Contains(StartsWith("fail all I/O to member gate"))));
    store.mute = false;
    EXPECT_TRUE(agent.reconcile().settled());
    EXPECT_EQ(sync(1), v1::LogicalDisk::STALE);
    EXPECT_EQ(letters(), "A-");
}

TEST_F(MemberLoss, MemberIsRecordedStaleBeforeGateFailsIo) {
    set_up_mirror();
    lose(1);
    sim_.fail_matching("fail all I/O to member gate", EIO);
    EXPECT_FALSE(agent_->reconcile().settled());
    EXPECT_EQ(sync(1), v1::LogicalDisk::STALE);
    EXPECT_EQ(gate(1), 'H');
    EXPECT_EQ(letters(), "AA");
}

/// A scanner or a table load that has the gate open may be waiting for the held I/O.
TEST_F(MemberLoss, LegDegradesEvenIfGateCannotBeRemoved) {
    set_up_mirror();
    const std::string open = plan::kRdataKind.dm_uuid(member(1).uuid());
    sim_.open_device(open);
    lose(1);
    MuteStore store(*store_);
    store.mute = true;
    EXPECT_FALSE(Agent(store, sim_, {.node = "n1"}).reconcile().settled());
    EXPECT_EQ(gate(1), 'H') << "commit before degrade";

    EXPECT_FALSE(agent_->reconcile().settled());
    EXPECT_EQ(sync(1), v1::LogicalDisk::STALE);
    EXPECT_EQ(letters(), "A-");
    EXPECT_THAT(sim_.history(), Not(Contains(StartsWith("remove"))));
    sim_.open_device(open, -1);
    EXPECT_TRUE(agent_->reconcile().settled());
    EXPECT_EQ(gate(1), '-');
}

TEST_F(MemberLoss, HoldsIoUntilLastMemberReturns) {
    set_up_mirror();
    lose(1);
    agent_->reconcile();
    lose(0);
    for (int i = 0; i < 3; ++i) {
        now_ += seconds(60);
        EXPECT_FALSE(agent_->reconcile().settled());
        EXPECT_EQ(sync(0), v1::LogicalDisk::IN_SYNC);
        EXPECT_EQ(gate(0), 'H');
    }
    EXPECT_EQ(shown().health(), v1::HEALTH_DOWN);
    EXPECT_EQ(shown().problem(),
              "waits for " + ("disk " + path(0).substr(5)) + " on node n1, and holds I/O");
    take_back(0);
    EXPECT_EQ(gate(0), 'L');
    EXPECT_EQ(sync(0), v1::LogicalDisk::IN_SYNC);
    EXPECT_TRUE(agent_->reconcile().settled());
}

/// No port is removed while a gate holds I/O.
TEST_F(MemberLoss, DeleteRemovesPortThatHeldIoKeptAlive) {
    set_up_mirror();
    ASSERT_DONE(attach("v1", "h1"));
    lose(1);
    agent_->reconcile();
    lose(0);
    (void)detach("v1", "h1");
    ASSERT_EQ(sim_.state().ports.size(), 1U);
    ASSERT_DONE(delete_volume("v1"));
    EXPECT_TRUE(sim_.state().ports.empty());
}

TEST_F(MemberLoss, PresentMemberIsRetriedOnceAfterError) {
    set_up_mirror();
    sim_.err_member(member(1).uuid());
    agent_->reconcile();
    EXPECT_EQ(gate(1), 'L');
    EXPECT_EQ(sync(1), v1::LogicalDisk::IN_SYNC);
    EXPECT_TRUE(agent_->last().again);
    now_ += seconds(60);
    sim_.err_member(member(1).uuid());
    agent_->reconcile();
    EXPECT_EQ(sync(1), v1::LogicalDisk::IN_SYNC) << "the previous error was a minute ago";
    sim_.err_member(member(1).uuid());
    agent_->reconcile();
    EXPECT_EQ(sync(1), v1::LogicalDisk::STALE);
    EXPECT_EQ(member(1).fault_reason(), v1::LogicalDisk::ERRORS);
    agent_->reconcile();
    EXPECT_EQ(sync(1), v1::LogicalDisk::STALE) << "a member with errors is not rebuilt immediately";
}

TEST_F(MemberLoss, ReturningMemberIsRebuilt) {
    set_up_mirror();
    lose(1);
    agent_->reconcile();
    take_back(1);
    EXPECT_EQ(sync(1), v1::LogicalDisk::REBUILDING);
    EXPECT_EQ(letters(), "Aa");
    EXPECT_EQ(agent_->last().again, seconds(2)) << "the rebuild may end before an event is handled";
    EXPECT_EQ(shown().health(), v1::HEALTH_DEGRADED);
    EXPECT_THAT(shown().problem(), HasSubstr("is being rebuilt"));
    ASSERT_EQ(shown().rebuilds_size(), 1);
    EXPECT_EQ(shown().rebuilds(0).uuid(), member(1).uuid());
    sim_.finish_rebuilds();
    EXPECT_EQ(agent_->reconcile().again, MemberWatch::kSynced);
    EXPECT_EQ(sync(1), v1::LogicalDisk::REBUILDING) << "dm-raid's last writes may be in a cache";
    now_ += seconds(2);
    agent_->reconcile();
    EXPECT_EQ(sync(1), v1::LogicalDisk::IN_SYNC);
    EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
    EXPECT_EQ(agent_->reconcile().done, 0U);
    EXPECT_FALSE(agent_->last().again);
}

TEST_F(MemberLoss, RebuildIsDelayedAfterTwoInterruptedRebuilds) {
    set_up_mirror();
    for (const auto then :
         {v1::LogicalDisk::REBUILDING, v1::LogicalDisk::REBUILDING, v1::LogicalDisk::STALE}) {
        lose(1);
        agent_->reconcile();
        take_back(1);
        ASSERT_EQ(sync(1), then);
    }
    EXPECT_THAT(shown().problem(), HasSubstr("it was lost during a rebuild"));
    EXPECT_EQ(agent_->reconcile().again, MemberWatch::kFirstPause);
    now_ += MemberWatch::kFirstPause;
    agent_->reconcile();
    EXPECT_EQ(sync(1), v1::LogicalDisk::REBUILDING);
}

TEST_F(MemberLoss, RebuildContinuesAcrossDaemonRestart) {
    set_up_mirror();
    lose(1);
    agent_->reconcile();
    take_back(1);
    const auto done = sim_.history().size();
    restart_daemon();
    EXPECT_EQ(sim_.history().size(), done);
    sim_.finish_rebuilds();
    agent_->reconcile();
    now_ += seconds(2);
    agent_->reconcile();
    EXPECT_EQ(sync(1), v1::LogicalDisk::IN_SYNC);
}

TEST_F(MemberLoss, RebuildRestartsAfterNodeCrash) {
    set_up_mirror();
    lose(1);
    agent_->reconcile();
    take_back(1);
    reboot();
    EXPECT_EQ(letters(), "A-") << "the partly rebuilt member must not be assembled";
    EXPECT_EQ(shown().health(), v1::HEALTH_DEGRADED);
    agent_->reconcile();
    EXPECT_EQ(sync(1), v1::LogicalDisk::REBUILDING);
    EXPECT_EQ(letters(), "Aa");
}

TEST_F(MemberLoss, LegStartsWithoutMissingMemberAfterTimeout) {
    set_up_mirror();
    sim_.unplug(path(1));
    reboot();
    now_ += seconds(29);
    agent_->reconcile();
    EXPECT_EQ(shown().health(), v1::HEALTH_DOWN);
    EXPECT_EQ(sync(1), v1::LogicalDisk::IN_SYNC);
    now_ += seconds(2);
    EXPECT_TRUE(agent_->reconcile().settled());
    EXPECT_EQ(sync(1), v1::LogicalDisk::STALE);
    EXPECT_EQ(shown().health(), v1::HEALTH_DEGRADED);
}

TEST_F(MemberLoss, MemberThatAppearsBeforeTimeoutStaysInSync) {
    set_up_mirror();
    sim_.unplug(path(1));
    reboot();
    now_ += seconds(29);
    agent_->reconcile();
    sim_.plug(path(1));
    EXPECT_TRUE(agent_->reconcile().settled());
    EXPECT_EQ(shown().health(), v1::HEALTH_OK);
    EXPECT_EQ(letters(), "AA");
}

TEST_F(MemberLoss, LegNeverStartsFromStaleMember) {
    set_up_mirror();
    lose(1);
    agent_->reconcile();
    sim_.plug(path(1));
    sim_.unplug(path(0));
    reboot();
    now_ += seconds(3600);
    agent_->reconcile();
    EXPECT_EQ(sync(0), v1::LogicalDisk::IN_SYNC);
    EXPECT_EQ(shown().health(), v1::HEALTH_DOWN);
    EXPECT_EQ(shown().problem(), "waits for disk " + path(0).substr(5) + " on node n1");
    EXPECT_THAT(sim_.state().dm, IsEmpty());
}

TEST_F(MemberLoss, NextRunFinishesDegradeAndRebuildAfterAnyFailedStep) {
    set_up_mirror();
    for (int n = 1;; ++n) {
        SCOPED_TRACE(n);
        lose(1);
        sim_.fail_action(n, EIO);
        const bool whole = agent_->reconcile().settled();
        sim_.fail_action(0, 0);
        restart_daemon();
        EXPECT_EQ(sync(1), v1::LogicalDisk::STALE);
        EXPECT_EQ(letters(), "A-");
        sim_.plug(path(1));
        sim_.fail_action(n, EIO);
        const bool back = agent_->reconcile().settled();
        sim_.fail_action(0, 0);
        restart_daemon();
        EXPECT_EQ(sync(1), v1::LogicalDisk::REBUILDING);
        EXPECT_EQ(letters(), "Aa");
        sim_.finish_rebuilds();
        agent_->reconcile();
        now_ += seconds(2);
        agent_->reconcile();
        ASSERT_EQ(sync(1), v1::LogicalDisk::IN_SYNC);
        ASSERT_EQ(letters(), "AA");
        if (whole && back) {
            ASSERT_GT(n, 5) << "faults were never injected";
            break;
        }
    }
}

TEST_F(MemberLoss, AgentDetectsMemberError) {
    set_up_mirror();
    agent_->reconcile();
    EXPECT_FALSE(agent_->sees_members_change());
    sim_.err_member(member(1).uuid());
    EXPECT_TRUE(agent_->sees_members_change());
}

}  // namespace
}  // namespace dnvme::daemon
