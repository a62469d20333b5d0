// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/sample.h"
#include "plan/layers/stack.h"
#include "plan/planner/planner.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::StartsWith;

model::Cluster one_volume() {
    model::Cluster cluster = sample_cluster();
    attach(add_volume(cluster, "v0", 1, v1::REDUNDANCY_NONE), "h0");
    format_all(cluster);
    return cluster;
}

/// Open counts as the kernel has them.
KernelState with_opens(KernelState state) {
    for (auto& [uuid, device] : state.dm)
        device.opens = static_cast<std::int32_t>(count_holders(state, uuid));
    return state;
}

std::vector<Action> delete_plan(model::Cluster cluster, const KernelState& actual) {
    cluster.volumes["v0"].set_deleting(true);
    return make_plan(cluster, desire(cluster), actual);
}

std::string refusal(const std::vector<Action>& plan, const KernelState& actual) {
    const Status checked = check_plan(plan, actual);
    return checked ? "taken" : checked.error().message();
}

DmDevice linear(const std::string& params) {
    const std::string uuid = sample_uuid("ab", 9);
    return {.uuid = "DNVME-tdata-" + uuid,
            .name = "dnvme-tdata-" + uuid,
            .table = {{0, 2048, "linear", params}}};
}

TEST(Check, AcceptsRemovalOfDevicesThatOnlyDnvmeHolds) {
    const KernelState actual = with_opens(built(one_volume()));
    EXPECT_EQ(refusal(delete_plan(one_volume(), actual), actual), "taken");
}

TEST(Check, PlanPartsAreCheckedIndependently) {
    const KernelState actual = with_opens(built(one_volume()));
    const std::vector<Action> plan = delete_plan(one_volume(), actual);
    const auto checked = check_parts({plan, plan, {RemoveHead{"foreign"}}, plan}, actual);
    ASSERT_EQ(checked.size(), 4U);
    EXPECT_TRUE(checked[0].verdict);
    EXPECT_TRUE(checked[1].verdict);
    EXPECT_FALSE(checked[2].verdict);
    EXPECT_TRUE(checked[3].verdict);
}

TEST(Check, DecisionsAboutMembersAreUrgent) {
    const KernelState actual = built(one_volume());
    const v1::Leg leg = one_volume().volumes.begin()->second.legs(0);
    const std::string gate = kGateKind.dm_uuid(leg.members(0).uuid());
    const Action reload = ReloadDm{.device = actual.dm.at(gate)};
    const Action other = LoadModule{"raid1"};
    const auto urgent = [&](std::vector<Action> plan) {
        plan.emplace_back(RemoveHead{"foreign"});
        plan.emplace_back(FailMember{gate});
        return check_parts({plan}, actual).front().urgent;
    };
    EXPECT_EQ(urgent({reload, other}), 0U);
    EXPECT_EQ(urgent({other, ReleaseMember{gate}, other, reload}), 2U);
    EXPECT_EQ(urgent({RecordMember{}, other, FailMember{gate}, reload, reload, other}), 5U);
    EXPECT_EQ(urgent({other, FailAll{gate}, other}), 2U);
}

TEST(Check, TakeBackRestoresTheStateBeforeAPlan) {
    const KernelState actual = built(one_volume());
    const std::vector<Action> forth = make_plan(one_volume(), desire(one_volume()), {});
    for (const auto& [plan, before] :
         {std::pair(delete_plan(one_volume(), actual), actual), std::pair(forth, KernelState())}) {
        KernelState state = before;
        for (const Action& action : plan)
            apply_to(state, action);
        EXPECT_NE(state, before);
        for (const Action& action : plan)
            undo(state, before, action);
        EXPECT_EQ(state, before);
    }
}

TEST(Check, RefusesToRemoveADeviceThatIsOpenOutsideDnvme) {
    KernelState actual = with_opens(built(one_volume()));
    const std::string frontend = kFrontendKind.dm_uuid(sample_uuid("ee", 0));
    actual.dm.at(frontend).opens++;
    const auto checked = check_plan(delete_plan(one_volume(), actual), actual);
    ASSERT_FALSE(checked);
    EXPECT_EQ(checked.error().code(), Code::precondition);
    EXPECT_THAT(
        checked.error().message(),
        AllOf(StartsWith("remove dm device dnvme-frontend-"), HasSubstr("open count 1 excluding"),
              HasSubstr("find the process that uses /dev/mapper/dnvme-frontend-")));
}

TEST(Check, RefusesForeignDevices) {
    EXPECT_THAT(refusal({RemoveDm{"LVM-abc", "vg-root"}}, {}),
                HasSubstr("vg-root does not belong to dnvme"));
    EXPECT_THAT(refusal({WipeDm{"LVM-abc", 0, 4096}}, {}),
                HasSubstr("LVM-abc does not belong to dnvme"));
    EXPECT_EQ(refusal({CreateDm{linear("{disk:x} 2048")}}, {}), "taken");
    EXPECT_THAT(refusal({CreateDm{linear("8:16 2048")}}, {}),
                HasSubstr("device 8:16 does not belong to dnvme"));
    EXPECT_THAT(refusal({ReloadDm{linear("{dm:LVM-abc} 0")}}, {}),
                HasSubstr("dm device LVM-abc does not belong to dnvme"));
    DmDevice misnamed = linear("{disk:x} 2048");
    misnamed.name = "vg-root";
    EXPECT_THAT(refusal({CreateDm{misnamed}}, {}), HasSubstr("vg-root does not belong to dnvme"));
}

TEST(Check, RefusesToCreateExistingObjects) {
    KernelState actual;
    actual.dm[linear("").uuid] = linear("");
    actual.ports[1] = {.id = 1, .address = "192.0.2.1", .service = 4420, .subsystems = {}};
    actual.subsystems[kNqn] = {};
    EXPECT_THAT(refusal({CreateDm{linear("{disk:x} 2048")}}, actual), HasSubstr("already exists"));
    EXPECT_THAT(refusal({CreatePort{actual.ports[1]}}, actual), HasSubstr("already exists"));
    EXPECT_THAT(refusal({CreateSubsystem{kNqn, "1"}}, actual), HasSubstr("already exists"));
    EXPECT_EQ(refusal({RemovePort{1}, CreatePort{actual.ports[1]}}, actual), "taken");
}

TEST(Check, WipesOnlyUnusedGates) {
    const KernelState actual = with_opens(built(one_volume()));
    const v1::Leg leg = one_volume().volumes.at("v0").legs(0);
    const std::string gate = kGateKind.dm_uuid(leg.members(0).uuid());
    EXPECT_THAT(refusal({WipeDm{gate, 0, 4096}}, actual),
                HasSubstr("another device is stacked on it"));
    EXPECT_THAT(refusal({WipeDm{kThinKind.dm_uuid(leg.uuid()), 0, 1}}, actual),
                HasSubstr("does not belong to dnvme"));

    KernelState bare;
    bare.dm[gate] = actual.dm.at(gate);
    bare.dm[gate].opens = 0;
    EXPECT_EQ(refusal({WipeDm{gate, 0, 4096}}, bare), "taken");
    bare.dm[gate].opens = 1;
    EXPECT_THAT(refusal({WipeDm{gate, 0, 4096}}, bare), HasSubstr("in use outside dnvme"));
}

/// A late write of its superblock would undo the wipe.
TEST(Check, RefusesToWipeAMemberWithAPendingStep) {
    const v1::Leg leg = one_volume().volumes.at("v0").legs(0);
    const std::string rmeta = kRmetaKind.dm_uuid(leg.members(0).uuid());
    KernelState bare;
    bare.dm[rmeta].opens = 1;
    EXPECT_THAT(refusal({WipeDm{rmeta, 0, 4096}}, bare), HasSubstr("is waiting for that member"));
}

TEST(Check, RefusesToEditSuperblocksOfRunningArrays) {
    const std::string rmeta = "DNVME-rmeta-" + sample_uuid("ab", 0);
    model::Cluster cluster = sample_cluster();
    add_volume(cluster, "v0", 1, v1::REDUNDANCY_RAID1);
    format_all(cluster);
    KernelState actual = with_opens(built(cluster));
    EXPECT_THAT(refusal({ResyncDirty{rmeta}}, actual), HasSubstr("its array is running"));
    EXPECT_EQ(refusal({ResyncDirty{rmeta}}, {}), "taken");
    EXPECT_THAT(refusal({ResyncDirty{"DNVME-gate-" + sample_uuid("ab", 0)}}, actual),
                HasSubstr("does not belong to dnvme"));
}

TEST(Check, RequiresUnlinkBeforeAnExportIsRemoved) {
    const KernelState actual = built(one_volume());
    const std::string host = "nqn.2014-08.com.example:h0";
    const UnlinkSubsystem cut{1, kNqn};
    for (const Action& action : {Action(RemoveNamespace{kNqn, 1, {}}),
                                 Action(DisallowHost{kNqn, host}), Action(RemoveSubsystem{kNqn})}) {
        EXPECT_THAT(refusal({action}, actual), HasSubstr("still connected through port 1"));
        EXPECT_EQ(refusal({cut, action}, actual), "taken");
    }
}

TEST(Check, RefusesForeignSubsystems) {
    const std::string nqn = "nqn.2014-08.com.example:other";
    for (const Action& action :
         {Action(RemoveNamespace{nqn, 1, {}}), Action(DisallowHost{nqn, "h"}),
          Action(RemoveSubsystem{nqn}), Action(UnlinkSubsystem{1, nqn})})
        EXPECT_THAT(refusal({action}, {}), HasSubstr(nqn + " does not belong to dnvme"));
}

}  // namespace
}  // namespace dnvme::plan
