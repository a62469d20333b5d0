// SPDX-License-Identifier: Apache-2.0
// Tests of make_plan() in specific situations. property_test.cpp has the general properties.
#include <algorithm>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/sample.h"
#include "plan/layers/stack.h"
#include "plan/planner/planner.h"

namespace dnvme::plan {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;

const std::string kHost0 = "nqn.2014-08.com.example:h0";
const std::string kHost1 = "nqn.2014-08.com.example:h1";

/// Volume v0 of one leg, formatted, with the hosts given.
model::Cluster one_volume(const std::vector<std::string>& hosts) {
    model::Cluster cluster = sample_cluster();
    v1::Volume& volume = add_volume(cluster, "v0", 1, v1::REDUNDANCY_NONE);
    for (const std::string& host : hosts)
        attach(volume, host);
    format_all(cluster);
    return cluster;
}

std::string device(const DeviceKind& kind, const std::string& uuid) {
    return kind.dm_name(uuid);
}

TEST(Plan, IsEmptyIfTheKernelMatches) {
    EXPECT_THAT(plan_for(sample_cluster(), {}), IsEmpty());
    const model::Cluster cluster = one_volume({"h0", "h1"});
    EXPECT_THAT(plan_for(cluster, built(cluster)), IsEmpty());
}

TEST(Plan, AttachOfTheFirstHostOpensThePortLast) {
    EXPECT_THAT(plan_for(one_volume({"h0"}), built(one_volume({}))),
                ElementsAre("load module nvmet_tcp", "create nvmet host " + kHost0,
                            "allow host " + kHost0 + " on nvmet subsystem " + kNqn,
                            "create nvmet port 1 at 192.0.2.1:4420",
                            "link nvmet subsystem " + kNqn + " to port 1"));
}

TEST(Plan, AttachOfAnotherHostDisconnectsNoHost) {
    EXPECT_THAT(plan_for(one_volume({"h0", "h1"}), built(one_volume({"h0"}))),
                ElementsAre("create nvmet host " + kHost1,
                            "allow host " + kHost1 + " on nvmet subsystem " + kNqn));
}

TEST(Plan, DetachUnlinksThePortBeforeDisallowingTheHost) {
    EXPECT_THAT(
        plan_for(one_volume({"h1"}), built(one_volume({"h0", "h1"}))),
        ElementsAre("unlink nvmet subsystem " + kNqn + " from port 1",
                    "disallow host " + kHost0 + " on nvmet subsystem " + kNqn,
                    "remove nvmet host " + kHost0, "link nvmet subsystem " + kNqn + " to port 1"));
}

TEST(Plan, DetachEvictsOneHostIfTheKernelCan) {
    KernelState actual = built(one_volume({"h0", "h1"}));
    actual.connected_hosts.emplace();
    const std::string eviction = "evict host " + kHost0 + " from nvmet subsystem " + kNqn;
    EXPECT_THAT(plan_for(one_volume({"h1"}), actual),
                ElementsAre(eviction, "remove nvmet host " + kHost0));
    EXPECT_EQ(plan_for(one_volume({}), actual).at(0), eviction) << "before the port is closed";
}

TEST(Plan, DetachOfTheLastHostClosesThePort) {
    EXPECT_THAT(
        plan_for(one_volume({}), built(one_volume({"h0"}))),
        ElementsAre("unlink nvmet subsystem " + kNqn + " from port 1", "remove nvmet port 1",
                    "disallow host " + kHost0 + " on nvmet subsystem " + kNqn,
                    "remove nvmet host " + kHost0));
}

TEST(Plan, NoPortIsRemovedWhileAGateHoldsIo) {
    model::Cluster cluster = one_volume({"h0"});
    KernelState actual = built(cluster);
    cluster.volumes["v0"].set_deleting(true);
    EXPECT_THAT(plan_for(cluster, actual), Contains("remove nvmet port 1"));
    DmDevice& other = actual.dm["DNVME-gate-aaaaaaaa-0000-0000-0000-000000000000"];
    other.uuid = "DNVME-gate-aaaaaaaa-0000-0000-0000-000000000000";
    other.leg = 'H';
    EXPECT_THAT(plan_for(cluster, actual), Not(Contains("remove nvmet port 1")));
}

TEST(Plan, DetachSkipsTheUnlinkIfThePortIsNotLinked) {
    KernelState actual = built(one_volume({"h0", "h1"}));
    actual.ports.at(1).subsystems.clear();
    EXPECT_THAT(
        plan_for(one_volume({"h1"}), actual),
        ElementsAre("disallow host " + kHost0 + " on nvmet subsystem " + kNqn,
                    "remove nvmet host " + kHost0, "link nvmet subsystem " + kNqn + " to port 1"));
}

TEST(Plan, DeleteRemovesDevicesTopDownAndTheRecordLast) {
    model::Cluster cluster = one_volume({"h0"});
    const KernelState actual = built(cluster);
    v1::Volume& volume = cluster.volumes["v0"];
    volume.set_deleting(true);
    const std::string leg = volume.legs(0).uuid();
    const std::string member = volume.legs(0).members(0).uuid();
    EXPECT_THAT(plan_for(cluster, actual),
                ElementsAre("unlink nvmet subsystem " + kNqn + " from port 1",
                            "remove nvmet port 1", "remove namespace 1 of nvmet subsystem " + kNqn,
                            "disallow host " + kHost0 + " on nvmet subsystem " + kNqn,
                            "remove nvmet subsystem " + kNqn, "remove nvmet host " + kHost0,
                            "remove dm device " + device(kFrontendKind, volume.uuid()),
                            "remove dm device " + device(kThinKind, leg),
                            "remove dm device " + device(kPoolKind, leg),
                            "remove dm device " + device(kTdataKind, leg),
                            "remove dm device " + device(kTmetaKind, leg),
                            "remove dm device " + device(kGateKind, member),
                            "delete the record of volume v0"));
}

TEST(Plan, HostRecordIsDeletedAfterItsNvmetEntry) {
    model::Cluster cluster = one_volume({});
    const KernelState actual = built(one_volume({"h0"}));
    cluster.hosts["h0"].set_deleting(true);
    const auto plan = plan_for(cluster, actual);
    ASSERT_EQ(plan.size(), 5U);
    EXPECT_EQ(plan[3], "remove nvmet host " + kHost0);
    EXPECT_EQ(plan[4], "delete the record of host h0");
}

/// Otherwise the next host with that name could connect to a volume that it was never attached to.
TEST(Plan, HostRecordStaysWhileAVolumeListsIt) {
    model::Cluster cluster = one_volume({"h0"});
    const KernelState actual = built(cluster);
    cluster.hosts["h0"].set_deleting(true);
    const auto plan = plan_for(cluster, actual);
    EXPECT_THAT(plan, Contains("disallow host " + kHost0 + " on nvmet subsystem " + kNqn));
    EXPECT_THAT(plan, Not(Contains("delete the record of host h0")));
}

TEST(Plan, UnknownNvmetHostsAreNotTouched) {
    KernelState actual;
    actual.hosts = {"nqn.2014-08.com.example:somebody"};
    EXPECT_THAT(plan_for(sample_cluster(), actual), IsEmpty());
}

TEST(Plan, LeftoversOfAnUnknownVolumeAreRemoved) {
    const KernelState actual = built(one_volume({"h0"}));
    const auto plan = plan_for(sample_cluster(), actual);
    EXPECT_EQ(plan.front(), "unlink nvmet subsystem " + kNqn + " from port 1");
    EXPECT_THAT(plan, Contains("remove nvmet host " + kHost0));
    EXPECT_THAT(plan.back(), StartsWith("remove dm device dnvme-gate-"));
    KernelState left = actual;
    for (const Action& action : make_plan(sample_cluster(), desire(sample_cluster()), actual))
        apply_to(left, action);
    left.modules.clear();
    EXPECT_EQ(left, KernelState{});
}

TEST(Plan, SuspendedDevicesAreResumedFromTheBottom) {
    const model::Cluster cluster = one_volume({});
    KernelState actual = built(cluster);
    for (auto& [uuid, device] : actual.dm)
        device.suspended = device.table.at(0).type == "dnvme";
    const v1::Volume& volume = cluster.volumes.at("v0");
    EXPECT_THAT(
        plan_for(cluster, actual),
        ElementsAre("resume dm device " + device(kGateKind, volume.legs(0).members(0).uuid()),
                    "resume dm device " + device(kFrontendKind, volume.uuid())));
}

TEST(Plan, ChangedTableIsReloadedInPlace) {
    model::Cluster cluster = one_volume({"h0"});
    const KernelState actual = built(cluster);
    cluster.volumes["v0"].set_epoch(2);
    const auto plan = plan_for(cluster, actual);
    ASSERT_EQ(plan.size(), 1U);
    EXPECT_THAT(plan[0], StartsWith("reload dm device dnvme-frontend-"));
    EXPECT_THAT(plan[0], HasSubstr(" dnvme 2 128 1 "));
}

TEST(Plan, NosyncFlagCausesNoReload) {
    model::Cluster cluster = sample_cluster();
    add_volume(cluster, "v0", 1, v1::REDUNDANCY_RAID1);
    format_all(cluster);
    KernelState actual = built(cluster);
    DmTarget& raid = actual.dm.at(kRaidKind.dm_uuid(cluster.volumes["v0"].legs(0).uuid())).table[0];
    raid.params.replace(0, std::string("raid1 3 0").size(), "raid1 4 0 nosync");
    EXPECT_THAT(plan_for(cluster, actual), IsEmpty());
}

TEST(Plan, ReassemblyNeverUsesNosyncOrFormats) {
    model::Cluster cluster = sample_cluster();
    add_volume(cluster, "v0", 2, v1::REDUNDANCY_RAID1);
    format_all(cluster);
    EXPECT_THAT(plan_for(cluster, {}), Not(Contains(HasSubstr("nosync"))));
    EXPECT_THAT(plan_for(cluster, {}), Not(Contains(StartsWith("wipe"))));
    EXPECT_THAT(plan_for(cluster, {}), Not(Contains(StartsWith("create thin volume"))));
}

/// After a crash, dm-raid resynchronizes the dirty regions only if the assembly requests it.
TEST(Plan, ReassemblyResynchronizesDirtyRegions) {
    model::Cluster cluster = sample_cluster();
    const v1::Leg& leg = add_volume(cluster, "v0", 1, v1::REDUNDANCY_RAID1).legs(0);
    EXPECT_THAT(plan_for(cluster, {}), Not(Contains(HasSubstr("dirty regions"))));
    format_all(cluster);
    const auto plan = plan_for(cluster, {});
    const auto raid = std::find_if(plan.begin(), plan.end(), [&](const std::string& sentence) {
        return sentence.starts_with("create dm device " + device(kRaidKind, leg.uuid()));
    });
    ASSERT_NE(raid, plan.end());
    for (int i = 0; i < 2; i++)
        EXPECT_EQ(raid[i - 2], "resynchronize the dirty regions of dm device " +
                                   device(kRmetaKind, leg.members(i).uuid()));
    EXPECT_THAT(plan_for(cluster, built(cluster)), IsEmpty());
}

TEST(Plan, UnformattedLegIsRemovedDownToItsGatesAndRebuilt) {
    model::Cluster cluster = one_volume({"h0"});
    const KernelState actual = built(cluster);
    v1::Leg& leg = *cluster.volumes["v0"].mutable_legs(0);
    leg.set_formatted(false);
    const auto plan = plan_for(cluster, actual);
    EXPECT_EQ(plan.front(), "unlink nvmet subsystem " + kNqn + " from port 1");
    EXPECT_EQ(plan.back(), "link nvmet subsystem " + kNqn + " to port 1");
    const std::string gate = device(kGateKind, leg.members(0).uuid());
    EXPECT_THAT(plan, Not(Contains("remove dm device " + gate)));
    const auto wipe =
        std::find(plan.begin(), plan.end(), "wipe dm device " + gate + ": 1 MiB from byte 0");
    ASSERT_NE(wipe, plan.end());
    EXPECT_EQ(wipe[-1], "remove dm device " + device(kTmetaKind, leg.uuid()));
    EXPECT_THAT(wipe[1], StartsWith("create dm device " + device(kTmetaKind, leg.uuid())));
}

TEST(Plan, PortIsRecreatedIfItsPortalChanges) {
    model::Cluster cluster = one_volume({"h0"});
    const KernelState actual = built(cluster);
    cluster.nodes["n1"].mutable_portals(0)->set_port(5000);
    EXPECT_THAT(plan_for(cluster, actual),
                ElementsAre("unlink nvmet subsystem " + kNqn + " from port 1",
                            "remove nvmet port 1", "create nvmet port 1 at 192.0.2.1:5000",
                            "link nvmet subsystem " + kNqn + " to port 1"));
}

TEST(Plan, NamespaceOnAnotherDeviceIsReplacedWhileUnlinked) {
    const model::Cluster cluster = one_volume({"h0"});
    KernelState actual = built(cluster);
    actual.subsystems.at(kNqn).namespaces.at(1).device_uuid = "";
    EXPECT_THAT(plan_for(cluster, actual),
                ElementsAre("unlink nvmet subsystem " + kNqn + " from port 1",
                            "remove namespace 1 of nvmet subsystem " + kNqn,
                            StartsWith("create namespace 1 of nvmet subsystem " + kNqn),
                            "link nvmet subsystem " + kNqn + " to port 1"));
}

TEST(Plan, DownVolumeKeepsItsConnections) {
    const model::Cluster cluster = one_volume({"h0"});
    const Desired desired = build_desired(cluster, {}, sample_settings());
    ASSERT_EQ(desired.down.size(), 1U);
    EXPECT_THAT(sentences(make_plan(cluster, desired, built(cluster))), IsEmpty());
}

TEST(Plan, DetachFromADownVolumeTakesEffect) {
    const model::Cluster cluster = one_volume({"h1"});
    const Desired desired = build_desired(cluster, {}, sample_settings());
    EXPECT_THAT(
        sentences(make_plan(cluster, desired, built(one_volume({"h0", "h1"})))),
        ElementsAre("unlink nvmet subsystem " + kNqn + " from port 1",
                    "disallow host " + kHost0 + " on nvmet subsystem " + kNqn,
                    "remove nvmet host " + kHost0, "link nvmet subsystem " + kNqn + " to port 1"));
    EXPECT_THAT(
        sentences(make_plan(cluster, desired, built(one_volume({"h0"})))),
        ElementsAre("unlink nvmet subsystem " + kNqn + " from port 1", "remove nvmet port 1",
                    "disallow host " + kHost0 + " on nvmet subsystem " + kNqn,
                    "remove nvmet host " + kHost0));
}

}  // namespace
}  // namespace dnvme::plan
