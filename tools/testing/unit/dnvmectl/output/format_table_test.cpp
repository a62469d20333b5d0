// SPDX-License-Identifier: Apache-2.0
#include <sstream>

#include <gmock/gmock.h>

#include "dnvmectl/output/cluster.h"
#include "dnvmectl/output/disks.h"
#include "dnvmectl/output/failovers.h"
#include "dnvmectl/output/heads.h"
#include "dnvmectl/output/hosts.h"
#include "dnvmectl/output/nodes.h"
#include "dnvmectl/output/snapshots.h"
#include "dnvmectl/output/timeline.h"
#include "dnvmectl/output/verdict.h"
#include "dnvmectl/output/volumes.h"
#include "views.h"

namespace dnvme::ctl {
namespace {

using testing::HasSubstr;

class FormatTableTest : public testing::Test {
  protected:
    /// Returns the output of calling @p say with a printer.
    template <class Say>
    std::string text(Say say) {
        std::ostringstream out;
        std::istringstream in;
        say(Printer(options, {.in = in, .out = out, .err = out, .colour = colour}));
        return out.str();
    }

    template <class List>
    std::string listed(const List& list) {
        return text([&list](const Printer& printer) { print_list(printer, list); });
    }

    std::string last_failover(const v1::VolumeView& view, const DisksByUuid& disks = {}) {
        return text(
            [&](const Printer& to) { print_failover(to, view, failovers_of(view).back(), disks); });
    }

    GlobalOptions options;
    bool colour = false;
};

TEST_F(FormatTableTest, VolumeListPrintsProblemOnSeparateLine) {
    v1::VolumeList list;
    *list.add_volumes() = make_volume_view();
    v1::VolumeView& down = *list.add_volumes();
    down = make_volume_view();
    down.mutable_volume()->set_name("a-rather-long-name");
    down.mutable_volume()->add_hosts("h1");
    down.mutable_volume()->add_hosts("h2");
    down.set_health(v1::HEALTH_DOWN);
    down.set_problem("waits for disk d2 on node n1");
    EXPECT_EQ(listed(list),
              "NAME                SIZE    LEGS  REDUNDANCY  HEALTH  HOSTS  USED\n"
              "v1                  10 GiB  1     raid1       ok      -      -\n"
              "a-rather-long-name  10 GiB  1     raid1       down    h1,h2  -\n"
              "  ! a-rather-long-name: waits for disk d2 on node n1\n");
}

TEST_F(FormatTableTest, ShowsLeaseOnlyIfVolumeOrLegHasStandby) {
    const auto tells_lease = [this](const v1::VolumeView& view) {
        return text([&](const Printer& printer) {
                   print_details(printer, view, {});
               }).find("1000 ms") != std::string::npos;
    };
    v1::VolumeView view = make_volume_view();
    view.mutable_volume()->mutable_legs(0)->set_lease_ms(1000);
    EXPECT_FALSE(tells_lease(view));
    view.mutable_volume()->add_standbys();
    EXPECT_TRUE(tells_lease(view));
    v1::VolumeView above = make_volume_view();
    *above.add_legs() = view;
    EXPECT_TRUE(tells_lease(above));
}

v1::VolumeView make_moved_view() {
    v1::VolumeView view = make_volume_view();
    v1::VolumeInfo& volume = *view.mutable_volume();
    volume.set_owner(1);
    volume.set_epoch(2);
    view.mutable_controllers(0)->set_node("n1");
    v1::ControllerView& owner = *view.add_controllers();
    owner.set_number(1);
    owner.set_node("n2");
    v1::OwnerChange& owner_change = *volume.mutable_owner_change();
    owner_change.set_from_node("n1");
    owner_change.set_lost_unix_ms(1'800'000'000'000);
    owner_change.set_decided_unix_ms(1'800'000'001'500);
    owner_change.set_served_unix_ms(1'800'000'009'250);
    owner_change.set_forced(true);
    for (const char* number : {"1", "2"}) {
        const int index = *number - '1';
        v1::MemberInfo& member = *volume.mutable_legs(0)->mutable_members(index);
        member.set_uuid(std::string("member-") + number);
        owner_change.add_receipts()->set_member(member.uuid());
    }
    owner_change.mutable_receipts(1)->set_drained(true);
    owner_change.mutable_receipts(1)->set_at_unix_ms(1'800'000'001'700);
    owner_change.mutable_receipts(1)->set_idle_ms(5000);
    owner_change.mutable_receipts(1)->set_fenced_unix_ms(1'800'000'001'600);
    owner_change.mutable_receipts(1)->set_fence_us(2300);
    owner_change.mutable_receipts(1)->set_in_flight(4);
    return view;
}

TEST_F(FormatTableTest, FailoverListsStepsInChronologicalOrder) {
    DisksByUuid disks;
    for (const char* number : {"1", "2"}) {
        v1::DiskInfo& disk = disks[std::string("disk-uuid-") + number];
        disk.set_name(std::string("d") + number);
        disk.set_node(std::string("n") + number);
    }
    EXPECT_EQ(last_failover(make_moved_view(), disks),
              "TIME                     ELAPSED  STEP\n"
              "2027-01-15 08:00:00 UTC  0 ms     node n1 was offline\n"
              "2027-01-15 08:00:01 UTC  1500 ms  decided: controller 1 on node n2 is the owner, "
              "under epoch 2\n"
              "2027-01-15 08:00:01 UTC  1600 ms  fence at disk d2 on node n2: 4 in flight, drained "
              "within 2.3 ms\n"
              "2027-01-15 08:00:01 UTC  1700 ms  fence receipt from disk d2 on node n2, idle for "
              "5000 ms\n"
              "2027-01-15 08:00:09 UTC  9250 ms  controller 1 on node n2 started serving\n"
              "-                        -        node n1 has not released the legs yet\n"
              "-                        -        no fence receipt from disk d1 on node n1\n");
}

TEST_F(FormatTableTest, FailoverNamesLegsThatAreVolumes) {
    v1::VolumeView view = make_moved_view();
    v1::VolumeInfo& leg = *view.add_legs()->mutable_volume();
    leg.set_uuid("disk-uuid-2");
    leg.set_name("v1/1");
    EXPECT_THAT(last_failover(view), testing::HasSubstr("fence receipt from leg v1/1, idle"));
}

TEST_F(FormatTableTest, FailoverHasNoFenceBeforeItsDecision) {
    v1::VolumeView view = make_moved_view();
    v1::OwnerChange& owner_change = *view.mutable_volume()->mutable_owner_change();
    owner_change.mutable_receipts(1)->set_fenced_unix_ms(owner_change.decided_unix_ms() - 100);
    const std::string shown = last_failover(view);
    ASSERT_THAT(shown, HasSubstr("fence at"));
    EXPECT_LT(shown.find("decided"), shown.find("fence at"));
}

TEST_F(FormatTableTest, FailoverEndsWithTheFirstIo) {
    v1::VolumeView view = make_moved_view();
    view.mutable_resumption()->set_assembled_unix_ms(1'800'000'009'000);
    EXPECT_THAT(last_failover(view),
                testing::HasSubstr("-        no host I/O has completed yet\n"));
    view.mutable_resumption()->set_optimized_unix_ms(1'800'000'009'100);
    view.mutable_resumption()->set_first_io_unix_ms(1'800'000'010'100);
    EXPECT_THAT(
        last_failover(view),
        testing::HasSubstr(
            "2027-01-15 08:00:09 UTC  9000 ms   controller 1 on node n2 assembled the legs\n"
            "2027-01-15 08:00:09 UTC  9100 ms   ANA state changed to optimized\n"
            "2027-01-15 08:00:09 UTC  9250 ms   controller 1 on node n2 started serving\n"
            "2027-01-15 08:00:10 UTC  10100 ms  first host I/O completed\n"));
    // A status from an earlier period in which this node was the owner.
    view.mutable_resumption()->set_assembled_unix_ms(1'700'000'000'000);
    EXPECT_THAT(last_failover(view), testing::Not(testing::HasSubstr("assembled")));
}

TEST_F(FormatTableTest, FailoverToSameControllerIsShownAsNodeRestart) {
    v1::VolumeView view = make_moved_view();
    v1::OwnerChange& owner_change = *view.mutable_volume()->mutable_owner_change();
    owner_change.set_from(view.volume().owner());
    owner_change.set_from_node("n2");
    owner_change.clear_receipts();
    owner_change.clear_lost_unix_ms();
    EXPECT_EQ(last_failover(view),
              "TIME                     ELAPSED  STEP\n"
              "2027-01-15 08:00:01 UTC  0 ms     node n2 restarted: controller 1 on node n2 is "
              "the owner again, under epoch 2\n"
              "2027-01-15 08:00:09 UTC  7750 ms  controller 1 on node n2 started serving\n");
}

TEST_F(FormatTableTest, FailoverShowsItsReason) {
    v1::VolumeView view = make_moved_view();
    view.mutable_volume()->mutable_owner_change()->clear_lost_unix_ms();
    view.mutable_volume()->mutable_owner_change()->set_reason("hosts connected: 1 to node n2");
    EXPECT_THAT(last_failover(view),
                HasSubstr("2027-01-15 08:00:01 UTC  0 ms     hosts connected: 1 to node n2\n"
                          "2027-01-15 08:00:01 UTC  0 ms     decided: controller 1"));
}

/// The volume has failed back, and its standby has moved to node n3.
v1::VolumeView make_returned_view() {
    v1::VolumeView view = make_moved_view();
    const v1::Failover first = failovers_of(view).back();
    v1::VolumeInfo& volume = *view.mutable_volume();
    *volume.add_past_failovers() = first;
    volume.set_owner(0);
    volume.set_epoch(3);
    volume.clear_owner_change();
    volume.mutable_owner_change()->set_from(1);
    volume.mutable_owner_change()->set_from_node("n2");
    volume.mutable_owner_change()->set_decided_unix_ms(1'800'000'060'000);
    view.mutable_resumption()->set_assembled_unix_ms(1'800'000'061'000);
    view.mutable_controllers(1)->set_node("n3");
    return view;
}

TEST_F(FormatTableTest, FailoverListShowsNodesAtTheTimeOfEachFailover) {
    v1::VolumeList list;
    *list.add_volumes() = make_returned_view();
    *list.add_volumes() = make_volume_view();
    EXPECT_EQ(text([&](const Printer& to) { print_failovers(to, list); }),
              "VOLUME  EPOCH  TIME                     FROM  TO  DURATION  REASON\n"
              "v1      2      2027-01-15 08:00:00 UTC  n1    n2  9250 ms   node n1 was offline\n"
              "v1      3      2027-01-15 08:01:00 UTC  n2    n1  -         requested\n");
}

TEST_F(FormatTableTest, EarlierFailoverOmitsStepsOfLatestFailover) {
    const v1::VolumeView view = make_returned_view();
    const std::string shown =
        text([&](const Printer& to) { print_failover(to, view, failovers_of(view).front(), {}); });
    EXPECT_THAT(shown, HasSubstr("controller 1 on node n2 is the owner, under epoch 2\n"));
    EXPECT_THAT(shown, HasSubstr("node n1 had not released the legs\n"));
    EXPECT_THAT(shown, testing::Not(HasSubstr("assembled")));
}

TEST_F(FormatTableTest, FencedFrontendIsNotShownAsNodeRestart) {
    v1::VolumeView view = make_moved_view();
    view.mutable_volume()->set_owner(0);
    view.mutable_volume()->set_frontend_number(1);
    view.mutable_volume()->mutable_owner_change()->set_fences_frontend(true);
    view.mutable_volume()->mutable_owner_change()->set_from_node("n2");
    const std::string shown = last_failover(view);
    EXPECT_THAT(shown, HasSubstr("node n2 was offline\n"));
    EXPECT_THAT(shown, HasSubstr("decided: controller 1 on node n2 is fenced, under epoch 2\n"));
}

v1::ClusterStatus make_status() {
    v1::ClusterStatus status;
    status.set_cluster_uuid("c");
    status.mutable_store()->set_kind("etcd");
    status.mutable_store()->add_endpoints("http://192.0.2.9:2379");
    status.mutable_store()->set_reachable(true);
    status.set_leader("n1");
    for (const char* name : {"n1", "n2"}) {
        v1::NodeView& node = *status.add_nodes();
        node.mutable_node()->set_name(name);
        node.set_registration(v1::REGISTRATION_ONLINE);
    }
    status.set_volume_count(3);
    return status;
}

v1::Problem& add_problem(v1::ClusterStatus& status, v1::Problem::Severity severity,
                         const char* code) {
    v1::Problem& problem = *status.add_problems();
    problem.set_severity(severity);
    problem.set_code(code);
    problem.set_noun("volume");
    problem.set_name("v1");
    problem.set_message("why");
    return problem;
}

TEST_F(FormatTableTest, StatusListsProblemsWithStartTime) {
    v1::ClusterStatus status = make_status();
    status.mutable_nodes(1)->set_registration(v1::REGISTRATION_OFFLINE);
    status.add_volumes()->set_health(v1::HEALTH_DEGRADED);
    add_problem(status, v1::Problem::WARNING, "VOLUME_DEGRADED").set_since_unix_s(86401);
    EXPECT_EQ(text([&](const Printer& printer) { print_status(printer, status); }),
              "cluster  c\n"
              "store    etcd at http://192.0.2.9:2379\n"
              "leader   n1\n"
              "nodes    1 online, 1 offline\n"
              "volumes  3 (1 degraded)\n"
              "health   warning: all volumes are served, but the cluster needs attention\n\n"
              "SEVERITY  CODE             OBJECT     PROBLEM\n"
              "warning   VOLUME_DEGRADED  volume v1  why (since 1970-01-02 00:00:01 UTC)\n");
}

TEST_F(FormatTableTest, StatusFitsOnOneScreen) {
    v1::ClusterStatus status = make_status();
    for (int i = 0; i < 200; ++i) {
        add_problem(status, v1::Problem::WARNING, "VOLUME_DEGRADED");
    }
    add_problem(status, v1::Problem::WARNING, "HOST_PATH_MISSING");
    const std::string said = text([&](const Printer& printer) { print_status(printer, status); });
    EXPECT_LE(std::ranges::count(said, '\n'), 24);
    EXPECT_THAT(said, HasSubstr("HOST_PATH_MISSING"));
    EXPECT_THAT(said, HasSubstr("195 more of VOLUME_DEGRADED"));
}

TEST_F(FormatTableTest, StatusHealthAndExitCodeFollowHighestSeverity) {
    v1::ClusterStatus status = make_status();
    const auto worst = [&] { return std::pair(verdict(status).health, verdict(status).exit_code); };
    add_problem(status, v1::Problem::NOTICE, "VOLUME_NO_STANDBY");
    EXPECT_THAT(worst(), testing::Pair("ok", ExitCode::ok));
    add_problem(status, v1::Problem::WARNING, "VOLUME_DEGRADED");
    EXPECT_THAT(worst(), testing::Pair("warning", ExitCode::health_warning));
    add_problem(status, v1::Problem::ERROR, "VOLUME_DOWN");
    EXPECT_THAT(worst(), testing::Pair("error", ExitCode::health_error));
}

TEST_F(FormatTableTest, VolumeListShowsDeletingState) {
    v1::VolumeList list;
    *list.add_volumes() = make_volume_view();
    list.mutable_volumes(0)->mutable_volume()->set_deleting(true);
    EXPECT_THAT(listed(list), HasSubstr(" deleting "));
}

TEST_F(FormatTableTest, RunningFlattenIsShownWithItsProblem) {
    v1::VolumeView view = make_volume_view();
    view.mutable_volume()->set_leg_set("of-its-source");
    view.set_flattened_bytes(view.volume().size_bytes() / 2);
    view.set_flatten_problem("node n2 is offline");
    EXPECT_THAT(text([&](const Printer& f) { print_details(f, view, {}); }),
                HasSubstr("flatten     5 GiB left; node n2 is offline\n"));
    EXPECT_THAT(text([&](const Printer& f) { print_created(f, view); }),
                HasSubstr("\nvolume v1 is being flattened"));
}

TEST_F(FormatTableTest, HealthHasColours) {
    colour = true;
    v1::DiskList list;
    for (const auto health :
         {v1::HEALTH_OK, v1::HEALTH_DEGRADED, v1::HEALTH_DOWN, v1::HEALTH_UNSPECIFIED}) {
        *list.add_disks() = make_disk_view();
        list.mutable_disks(list.disks_size() - 1)->set_health(health);
    }
    const std::string shown = listed(list);
    EXPECT_THAT(shown, HasSubstr("\033[32mok\033[0m "));
    EXPECT_THAT(shown, HasSubstr("\033[33mdegraded\033[0m "));
    EXPECT_THAT(shown, HasSubstr("\033[31mdown\033[0m "));
    EXPECT_THAT(shown, HasSubstr(" unknown "));
}

TEST_F(FormatTableTest, MissingDiskIsListedWithoutPath) {
    v1::DiskList list;
    *list.add_disks() = make_disk_view();
    *list.add_disks() = make_disk_view();
    list.mutable_disks(1)->clear_current_path();
    list.mutable_disks(1)->mutable_space()->clear_used_bytes();
    EXPECT_EQ(listed(list),
              "NAME  NODE  SIZE    PROVISIONED  ALLOCATED  USED   FREE   HEALTH  PATH\n"
              "d1    n1    32 TiB  8 GiB        2 GiB      1 GiB  1 MiB  ok      /dev/nvme0n1\n"
              "d1    n1    32 TiB  8 GiB        2 GiB      -      1 MiB  ok      -\n");
}

TEST_F(FormatTableTest, SnapshotSpaceIsADashUntilItIsMeasured) {
    v1::SnapshotList list;
    v1::SnapshotView& pending = *list.add_snapshots();
    pending.mutable_snapshot()->set_name("v1@s1");
    pending.mutable_snapshot()->set_size_bytes(1ULL << 30);
    v1::SnapshotView& measured = *list.add_snapshots() = pending;
    measured.set_ready(true);
    measured.set_used_bytes(2ULL << 20);
    measured.set_exclusive_bytes(0);
    measured.add_hosts("h1");
    EXPECT_EQ(listed(list),
              "NAME   CREATED                  SIZE   STATE     USED   EXCLUSIVE  HOSTS\n"
              "v1@s1  1970-01-01 00:00:00 UTC  1 GiB  creating  -      -          -\n"
              "v1@s1  1970-01-01 00:00:00 UTC  1 GiB  ready     2 MiB  0 B        h1\n");
}

TEST_F(FormatTableTest, QuietListsNamesOnly) {
    options.quiet = true;
    v1::DiskList list;
    *list.add_disks() = make_disk_view();
    list.mutable_disks(0)->set_problem("is not there");
    EXPECT_EQ(listed(list), "d1\n");
}

TEST_F(FormatTableTest, QuietSuppressesCreatedAndDeletedMessages) {
    options.quiet = true;
    EXPECT_EQ(text([](const Printer& f) { print_created(f, make_volume_view()); }), "");
    EXPECT_EQ(text([](const Printer& f) { f.deleted("volume", "v1"); }), "");
}

TEST_F(FormatTableTest, VolumeIsShownWithMembersOnDisksByName) {
    v1::DiskInfo disk;
    disk.set_name("d1");
    disk.set_node("n1");
    const DisksByUuid disks{{"disk-uuid-1", disk}};
    EXPECT_EQ(text([&disks](const Printer& f) { print_details(f, make_volume_view(), disks); }),
              "name        v1\n"
              "uuid        11111111-2222-4333-8444-555555555555\n"
              "size        10 GiB (10737418240 bytes)\n"
              "used        unknown\n"
              "pools       10 GiB provisioned, 11 GiB allocated, unknown used\n"
              "snapshots   0\n"
              "chunk       64 KiB\n"
              "redundancy  raid1\n"
              "health      ok\n"
              "epoch       1\n"
              "subsystem   nqn.v1\n"
              "portals     192.0.2.1:4420,[2001:db8::1]:4420\n"
              "hosts       -\n"
              "checksums   0 of 2 members; the conversion has not begun\n"
              "\n"
              "LEG  EPOCH  MEMBER  DISK         NODE  OFFSET  SIZE    STATE\n"
              "0    3      0       d1           n1    1 MiB   11 GiB  in-sync\n"
              "0    3      1       disk-uuid-2  -     1 MiB   11 GiB  in-sync\n");
}

TEST_F(FormatTableTest, AttachPrintsCommandsAndNothingElse) {
    options.quiet = true;
    const Attachment attachment{.volume = make_volume_view(), .host = make_host_view()};
    EXPECT_EQ(text([&attachment](const Printer& f) { print_attached(f, attachment); }),
              "nvme connect -t tcp -a 192.0.2.1 -s 4420 -n nqn.v1 -q nqn.h1 -c 2 -l -1\n"
              "nvme connect -t tcp -a 2001:db8::1 -s 4420 -n nqn.v1 -q nqn.h1 -c 2 -l -1\n");
}

TEST_F(FormatTableTest, PlanPrintsActionsAndTheirCount) {
    v1::Plan plan;
    plan.add_actions("create dm device x: 0 8 linear {disk:y} 0");
    EXPECT_EQ(text([&plan](const Printer& f) { f.plan(plan); }),
              "create dm device x: 0 8 linear {disk:y} 0\n"
              "1 action; nothing was changed\n");
    options.quiet = true;
    EXPECT_EQ(text([&plan](const Printer& f) { f.plan(plan); }),
              "create dm device x: 0 8 linear {disk:y} 0\n");
}

}  // namespace
}  // namespace dnvme::ctl
