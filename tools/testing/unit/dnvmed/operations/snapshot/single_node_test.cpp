// SPDX-License-Identifier: Apache-2.0
// Snapshots, clones and space accounting on one node. simulation/snapshot_test.cpp checks the
// contents of snapshots, and faults on several nodes.
#include <cerrno>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/inventory.h"
#include "fixtures/machine.h"
#include "health/node_status.h"
#include "model/layout.h"
#include "model/leg_sets.h"
#include "model/snapshots.h"
#include "plan/layers/frontend/frontend.h"
#include "plan/layers/thin/thin.h"
#include "plan/state/references.h"
#include "scheduler/cluster_inventory.h"
#include "status/cluster_status.h"
#include "status/view.h"
#include "store/records.h"

namespace dnvme::daemon {
namespace {

using model::kGiB;
using model::kMiB;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class SnapshotTest : public Machine {
  protected:
    Status snapshot(const std::vector<std::string>& volumes, const std::string& name,
                    bool dry_run = false) {
        v1::CreateSnapshotRequest request;
        request.mutable_volumes()->Assign(volumes.begin(), volumes.end());
        request.set_name(name);
        request.set_dry_run(dry_run);
        return run(create_snapshot, request);
    }
    Status remove_snapshot(const std::string& name) {
        v1::DeleteRequest request;
        request.set_name(name);
        return run(delete_snapshot, request);
    }
    Status clone(const std::string& name, const std::string& source, std::uint64_t size = 0) {
        v1::CreateVolumeRequest request;
        request.set_name(name);
        request.set_source(source);
        request.set_size_bytes(size);
        return run(daemon::create_volume, request);
    }
    Status revert(const std::string& volume, const std::string& snapshot) {
        v1::RevertVolumeRequest request;
        request.set_volume(volume);
        request.set_snapshot(snapshot);
        return run(revert_volume, request);
    }
    /// Creates v1 with one leg on disk sim0.
    void set_up_one_leg(std::uint64_t size, bool thin, bool preallocate = false) {
        set_up_node();
        v1::CreateVolumeRequest request;
        request.set_name("v1");
        request.set_size_bytes(size);
        request.set_thin(thin);
        request.set_preallocate(preallocate);
        request.add_pins()->set_disk("sim0");
        ASSERT_DONE(run(daemon::create_volume, request));
    }
    /// Leaves about a hundredth of the free space of disk sim0.
    void fill_disk() {
        v1::CreateVolumeRequest request;
        request.set_name("filler");
        request.set_size_bytes(plan::free_bytes(cluster(), cluster().disks.at("sim0")) * 99 / 100);
        request.add_pins()->set_disk("sim0");
        ASSERT_DONE(run(daemon::create_volume, request));
    }
    /// Sets the use of the first pool of v1, and lets the agent measure it.
    void use(std::uint64_t bytes) {
        sim_.use_space(device(plan::kPoolKind), bytes);
        now_ += std::chrono::minutes(1);
    }

    void report_status() {
        const std::string status = make_status(observe(), {}, 0).SerializeAsString();
        ASSERT_TRUE(store_->transact({}, {{.key = store::status_key("n1"), .value = status}}));
    }

    v1::Volume volume(const std::string& name = "v1") { return cluster().volumes.at(name); }
    std::string device(const plan::DeviceKind& kind) {
        return kind.dm_uuid(volume().legs(0).uuid());
    }
    std::uint64_t pool_bytes() {
        return sim_.state().dm.at(device(plan::kPoolKind)).sectors() * 512;
    }
    plan::DmDevice frontend(const std::string& name) {
        return sim_.state().dm.at(plan::kFrontendKind.dm_uuid(volume(name).uuid()));
    }
    std::vector<std::string> listed(const std::vector<std::string>& names = {}) {
        v1::ListRequest request;
        request.mutable_names()->Assign(names.begin(), names.end());
        const v1::SnapshotList list = list_snapshots(observe(), request).value();
        std::vector<std::string> found;
        for (const v1::SnapshotView& view : list.snapshots()) {
            EXPECT_TRUE(view.ready());
            found.push_back(view.snapshot().name());
        }
        return found;
    }
    std::vector<std::string> space_codes() {
        v1::ClusterStatus status;
        add_seen(observe(), true, status);
        std::vector<std::string> codes;
        for (const v1::Problem& problem : status.problems()) {
            if (problem.code().ends_with("_FULL")) {
                codes.push_back(problem.code() + " " + problem.name());
            }
        }
        return codes;
    }
    void expect_no_pause() {
        const plan::KernelState kernel = sim_.state();
        for (const auto& [uuid, there] : kernel.dm) {
            EXPECT_FALSE(there.is_paused) << there.name;
        }
    }
    /// The pools have exactly the thin devices of the records.
    void expect_at_rest() {
        EXPECT_TRUE(agent_->last().settled());
        expect_no_pause();
        const model::Cluster all = cluster();
        std::map<std::string, std::set<std::uint32_t>> ids;
        for (const auto& [name, one] : all.volumes) {
            EXPECT_FALSE(one.has_pending_thin() || one.deleting()) << name;
            EXPECT_THAT(one.deleted_thin_ids(), IsEmpty()) << name;
            ids[model::leg_set_of(one)].insert(one.thin_id());
        }
        for (const auto& [name, one] : all.snapshots) {
            EXPECT_TRUE(model::is_ready(all, one)) << name;
            ids[one.parts(0).leg_set()].insert(one.parts(0).thin_id());
        }
        for (const auto& [name, base] : model::base_volumes(all)) {
            for (const v1::Leg& leg : base.legs()) {
                const std::string metadata = plan::kTmetaKind.dm_uuid(leg.uuid());
                EXPECT_EQ(sim_.thins().at(plan::dm_reference(metadata)), ids[base.uuid()]) << name;
            }
        }
    }
    /// Runs @p request with its first kernel action failing, then its second, and so on, until it
    /// succeeds. @p then runs after each failure, when the daemon has restarted.
    void fail_each_action(const std::function<Status()>& request,
                          const std::function<void()>& then) {
        for (int n = 1; !HasFailure(); n++) {
            SCOPED_TRACE(n);
            sim_.fail_action(n, EIO);
            const Status done = request();
            sim_.fail_action(0, 0);
            expect_no_pause();
            restart_daemon();
            expect_at_rest();
            if (done) {
                ASSERT_GT(n, 1) << "faults were never injected";
                return;
            }
            then();
        }
    }
};

TEST_F(SnapshotTest, SnapshotsAreListedAndDeleted) {
    set_up_volume(1);
    ASSERT_DONE(create_volume("v2"));
    ASSERT_DONE(snapshot({"v1"}, "a"));
    EXPECT_EQ(last_.events.back().snapshots().snapshots(0).snapshot().name(), "v1@a");
    ASSERT_DONE(snapshot({"v1", "v2"}, "b"));
    expect_at_rest();
    reboot();
    expect_at_rest();
    EXPECT_THAT(listed(), ElementsAre("v1@a", "v1@b", "v2@b"));
    EXPECT_THAT(listed({"v1"}), ElementsAre("v1@a", "v1@b"));
    EXPECT_THAT(listed({"v2@b"}), ElementsAre("v2@b"));
    ASSERT_DONE(remove_snapshot("v1@b"));
    EXPECT_THAT(listed(), ElementsAre("v1@a", "v2@b"));
    expect_at_rest();
}

TEST_F(SnapshotTest, GroupPausesAllVolumesBeforeAnyResumes) {
    set_up_volume(0);
    ASSERT_DONE(create_volume("v2"));
    ASSERT_DONE(snapshot({"v1", "v2"}, "s"));
    std::vector<std::string> verbs;
    for (const std::string& step : last_.steps()) {
        verbs.push_back(step.substr(0, step.find(' ')));
    }
    EXPECT_THAT(verbs, ElementsAre("record", "record", "pause", "pause", "create", "create",
                                   "create", "resume", "resume", "record", "record"));
}

TEST_F(SnapshotTest, DryRunChangesNothing) {
    set_up_volume(0);
    const Fingerprint before = fingerprint();
    ASSERT_DONE(snapshot({"v1"}, "s", /*dry_run=*/true));
    EXPECT_THAT(last_.plan(), testing::Contains(HasSubstr("pause the I/O")));
    EXPECT_TRUE(fingerprint() == before);
}

TEST_F(SnapshotTest, FailedGroupLeavesNoSnapshot) {
    set_up_volume(1);
    ASSERT_DONE(create_volume("v2"));
    fail_each_action(
        [this] {
            return snapshot({"v1", "v2"}, "s");
        },
        [this] { EXPECT_THAT(listed(), IsEmpty()); });
    EXPECT_THAT(listed(), ElementsAre("v1@s", "v2@s"));
}

TEST_F(SnapshotTest, FailedCloneIsCompleteOrGone) {
    set_up_volume(1);
    ASSERT_DONE(snapshot({"v1"}, "s"));
    for (const char* source : {"v1@s", "v1"}) {
        SCOPED_TRACE(source);
        fail_each_action([&] { return clone("c1", source); },
                         [this] {
                             if (cluster().volumes.contains("c1")) {  // its snapshot was complete
                                 ASSERT_DONE(delete_volume("c1"));
                             }
                         });
        ASSERT_DONE(delete_volume("c1"));
        EXPECT_THAT(listed(), ElementsAre("v1@s"));
    }
}

TEST_F(SnapshotTest, FailedRevertIsCompletedLater) {
    set_up_volume(1);
    ASSERT_DONE(snapshot({"v1"}, "s"));
    ASSERT_DONE(detach("v1", "h1"));
    fail_each_action([this] { return revert("v1", "s"); },
                     [this] {
                         EXPECT_THAT(sim_.state().dm.at(device(plan::kThinKind)).table.at(0).params,
                                     testing::EndsWith(" " + std::to_string(volume().thin_id())));
                     });
}

TEST_F(SnapshotTest, PendingRevertBlocksAttachAndSurvivesSnapshotDelete) {
    set_up_volume(0);
    ASSERT_DONE(snapshot({"v1"}, "s"));
    ASSERT_DONE(detach("v1", "h1"));
    sim_.fail_matching("create thin volume", EIO);
    EXPECT_FALSE(revert("v1", "s"));
    EXPECT_REFUSED(attach("v1", "h1"), Code::conflict, "is being cloned or reverted");
    (void)remove_snapshot("v1@s");
    sim_.fail_matching("", 0);
    agent_->reconcile();
    expect_at_rest();
    ASSERT_DONE(attach("v1", "h1"));
}

TEST_F(SnapshotTest, AttachedSnapshotIsReadOnlyUntilItsLastDetach) {
    set_up_volume(1);
    ASSERT_DONE(create_host("h2", kOtherNqn));
    ASSERT_DONE(snapshot({"v1"}, "s"));
    const plan::KernelState before = sim_.state();
    ASSERT_DONE(attach("v1@s", "h1"));
    ASSERT_DONE(attach("v1@s", "h2"));
    EXPECT_THAT(frontend("v1@s").table.at(0).params, HasSubstr(" read_only"));
    EXPECT_THAT(list_snapshots(observe(), {}).value().snapshots(0).hosts(),
                ElementsAre("h1", "h2"));
    EXPECT_EQ(list_volumes(observe(), {}).value().volumes_size(), 1);
    EXPECT_REFUSED(remove_snapshot("v1@s"), Code::precondition, "is attached", "h1, h2");
    EXPECT_REFUSED(snapshot({"v1@s"}, "t"), Code::invalid, "is a snapshot");
    ASSERT_DONE(detach("v1@s", "h1"));
    EXPECT_TRUE(cluster().volumes.contains("v1@s"));
    ASSERT_DONE(detach("v1@s", "h2"));
    EXPECT_TRUE(sim_.state() == before);
    expect_at_rest();
}

TEST_F(SnapshotTest, ClonesFollowALocalSwitchover) {
    set_up_volume(1);
    ASSERT_DONE(clone("c1", "v1"));
    ASSERT_DONE(attach("c1", "h1"));
    ASSERT_DONE(activate("c1", 1));
    EXPECT_EQ(volume().owner(), 1U);
    for (const char* name : {"v1", "c1"}) {
        EXPECT_EQ(view_volume(observe(), volume(name)).health(), v1::HEALTH_OK) << name;
    }
    ASSERT_DONE(snapshot({"v1", "c1"}, "s"));
    expect_at_rest();
}

TEST_F(SnapshotTest, FullyProvisionedPoolCoversItsSnapshotsAndClones) {
    set_up_one_leg(16 * kGiB, /*thin=*/false);
    ASSERT_DONE(snapshot({"v1"}, "empty"));
    EXPECT_EQ(pool_bytes(), 16 * kGiB);
    use(5 * kGiB);
    ASSERT_DONE(snapshot({"v1"}, "s"));
    EXPECT_GE(pool_bytes(), (16 + 5) * kGiB);
    ASSERT_DONE(clone("c1", "v1@s", 32 * kGiB));
    EXPECT_GE(pool_bytes(), (16 + 5 + 32) * kGiB);
    EXPECT_EQ(frontend("c1").sectors() * 512, 32 * kGiB);
    const std::uint64_t before = pool_bytes();
    ASSERT_DONE(attach("v1@s", "h1"));
    EXPECT_EQ(pool_bytes(), before);
}

TEST_F(SnapshotTest, SnapshotFailsWithoutSpaceForReservation) {
    set_up_one_leg(100 * kGiB, /*thin=*/false);
    fill_disk();
    use(50 * kGiB);
    // The owner refuses after the pause if the use was not reported yet.
    const Status taken = snapshot({"v1"}, "s");
    ASSERT_FALSE(taken);
    EXPECT_EQ(taken.error().code(), Code::no_space);
    EXPECT_THAT(taken.error().message(), HasSubstr("free space on that disk"));
    EXPECT_THAT(listed(), IsEmpty());
    expect_at_rest();
    report_status();
    EXPECT_REFUSED(snapshot({"v1"}, "s"), Code::no_space, "free space on that disk");
    EXPECT_REFUSED(clone("c1", "v1"), Code::no_space, "free space on that disk");
    use(kGiB);
    report_status();
    ASSERT_DONE(snapshot({"v1"}, "s"));
}

TEST_F(SnapshotTest, ThinPoolGrowsOnlyWhenItRunsLow) {
    set_up_one_leg(16 * kGiB, /*thin=*/true);
    use(512 * kMiB);
    ASSERT_DONE(snapshot({"v1"}, "s"));
    ASSERT_DONE(clone("c1", "v1@s"));
    EXPECT_EQ(pool_bytes(), 2 * kGiB);
    for (int i = 0; i < 40; i++) {
        sim_.fill_pool(device(plan::kPoolKind));
        agent_->reconcile();
    }
    EXPECT_EQ(pool_bytes(), 32 * kGiB + 512 * kMiB);
}

TEST_F(SnapshotTest, FirstSnapshotEndsThePreallocation) {
    set_up_one_leg(kGiB, /*thin=*/false, /*preallocate=*/true);
    EXPECT_THAT(frontend("v1").table.at(0).params, HasSubstr(" preallocate"));
    ASSERT_DONE(snapshot({"v1"}, "s"));
    EXPECT_THAT(last_.events.front().plan().warnings(),
                ElementsAre(HasSubstr("no longer preallocated")));
    const std::vector<std::string> steps = last_.steps();
    const auto position = [&](const char* start) {
        return std::ranges::find_if(steps,
                                    [&](const auto& step) { return step.starts_with(start); }) -
               steps.begin();
    };
    EXPECT_LT(position("reload"), position("pause"));
    EXPECT_THAT(frontend("v1").table.at(0).params, testing::Not(HasSubstr(" preallocate")));
}

TEST_F(SnapshotTest, ViewsShowProvisionedAllocatedAndUsedSpace) {
    set_up_one_leg(16 * kGiB, /*thin=*/true);
    ASSERT_DONE(snapshot({"v1"}, "s"));
    ASSERT_DONE(clone("c1", "v1@s"));
    sim_.use_space(device(plan::kThinKind), 300 * kMiB);
    use(400 * kMiB);
    const v1::VolumeView view = view_volume(observe(), volume());
    EXPECT_EQ(view.used_bytes(), 300 * kMiB);
    EXPECT_EQ(view.pool_space().provisioned_bytes(), 32 * kGiB);
    EXPECT_EQ(view.pool_space().allocated_bytes(), 2 * kGiB);
    EXPECT_EQ(view.pool_space().used_bytes(), 400 * kMiB);
    EXPECT_THAT(view.shares_pools_with(), ElementsAre("c1"));
    EXPECT_EQ(view.snapshot_count(), 1U);
    const v1::Space disk = view_disk(observe(), cluster().disks.at("sim0")).space();
    EXPECT_EQ(disk.allocated_bytes(), volume().legs(0).members(0).size_bytes());
    EXPECT_EQ(disk.provisioned_bytes(), disk.allocated_bytes() + 30 * kGiB);
    EXPECT_EQ(disk.used_bytes(), 400 * kMiB);
}

TEST_F(SnapshotTest, HealthChecksWarnBeforeAPoolIsFull) {
    set_up_one_leg(800 * kGiB, /*thin=*/true);
    use(95 * kGiB);
    EXPECT_THAT(space_codes(), IsEmpty()) << "the pool can still grow";
    fill_disk();
    use(10 * kGiB);
    EXPECT_THAT(space_codes(), ElementsAre("DISK_NEARLY_FULL sim0"));
    use(95 * kGiB);
    EXPECT_THAT(space_codes(), ElementsAre("POOL_NEARLY_FULL v1", "DISK_NEARLY_FULL sim0"));
    sim_.exhaust_pool(device(plan::kPoolKind));
    EXPECT_THAT(space_codes(), ElementsAre("POOL_FULL v1", "DISK_NEARLY_FULL sim0"));
    ASSERT_DONE(delete_volume("filler"));
    agent_->reconcile();
    EXPECT_THAT(space_codes(), IsEmpty());
}

TEST_F(SnapshotTest, InvalidRequestsChangeNothing) {
    set_up_volume(0);
    ASSERT_DONE(create_volume("v2"));
    ASSERT_DONE(snapshot({"v1"}, "s"));
    EXPECT_REFUSED(snapshot({}, "t"), Code::invalid, "expected 1 to 16");
    EXPECT_REFUSED(snapshot({"v1", "v1"}, "t"), Code::invalid, "named twice");
    EXPECT_REFUSED(snapshot({"v1", "v9"}, "t"), Code::not_found, "v9");
    EXPECT_REFUSED(snapshot({"v2", "v1"}, "s"), Code::exists, "v1@s");
    for (const char* name : {"", "a@b", "a/b", "clone:c1"}) {
        EXPECT_REFUSED(snapshot({"v1"}, name), Code::invalid, "name");
    }
    EXPECT_REFUSED(remove_snapshot("v1"), Code::invalid, "VOLUME@NAME");
    EXPECT_REFUSED(remove_snapshot("v1@t"), Code::not_found, "v1@t");
    EXPECT_REFUSED(delete_volume("v1@s"), Code::invalid, "snapshot delete");
    EXPECT_REFUSED(detach("v1@s", "h1"), Code::precondition, "not attached");
    EXPECT_REFUSED(attach("v1@s", "h9"), Code::not_found, "h9");
    EXPECT_REFUSED(clone("v2", "v1@s"), Code::exists, "v2");
    EXPECT_REFUSED(clone("c1", "v1@t"), Code::not_found, "v1@t");
    EXPECT_REFUSED(clone("c1", "v1@s", 512 * kMiB), Code::invalid, "cannot be smaller");
    EXPECT_REFUSED(revert("v1", "s"), Code::precondition, "detach it first");
    EXPECT_REFUSED(revert("v2", "v1@s"), Code::invalid, "belongs to another volume");
    v1::CreateVolumeRequest request;
    request.set_name("c1");
    request.set_source("v1");
    request.set_thin(true);
    EXPECT_REFUSED(run(daemon::create_volume, request), Code::invalid, "only its size");
}

TEST_F(SnapshotTest, RetainedVolumeCannotBeUsed) {
    set_up_one_leg(kGiB, /*thin=*/false);
    ASSERT_DONE(snapshot({"v1"}, "s"));
    const std::string retained = model::retained_name(volume());
    ASSERT_DONE(delete_volume("v1"));
    EXPECT_REFUSED(attach(retained, "h1"), Code::precondition, "was deleted");
    EXPECT_REFUSED(snapshot({retained}, "t"), Code::precondition, "was deleted");
    EXPECT_REFUSED(delete_volume(retained), Code::precondition, "deleted already");
    ASSERT_DONE(remove_snapshot("v1@s"));
    EXPECT_THAT(sim_.state().dm, IsEmpty());
    EXPECT_TRUE(cluster().volumes.empty());
}

}  // namespace
}  // namespace dnvme::daemon
