// SPDX-License-Identifier: Apache-2.0
// Snapshots and clones on a leg set whose owner or members change.
#include <array>
#include <functional>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/dm-dnvme.h>

#include "fixtures/kernel_rules.h"
#include "fixtures/multi_node_world.h"
#include "fixtures/sample.h"
#include "model/controllers.h"
#include "model/growth.h"
#include "model/leg_sets.h"
#include "model/owner_change.h"
#include "plan/layers/stack.h"
#include "plan/policy/members.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

using testing::Contains;
using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;

/// Volume v0 has two attached clones. Their names sort before and after that of the base volume.
struct Cloned : MultiNode {
    static constexpr std::array kVolumes{"a", "v0", "z"};

    explicit Cloned(v1::Redundancy redundancy = v1::REDUNDANCY_RAID1) : MultiNode(redundancy) {
        const v1::Snapshot origin = add_snapshot(store, "v0", "s");
        for (const char* name : {"a", "z"})
            attach(add_clone(store, name, origin), "h1");
        settle();
    }
    /// Changes the leg set, as a write to the store does.
    void edit(const std::function<void(v1::Volume&)>& change) {
        v1::Volume changed = volume();
        change(changed);
        model::put(store, changed);
    }
    void move_to(std::uint32_t controller) {
        edit([&](v1::Volume& base) { model::change_owner(base, controller); });
    }
    void set_sync(int number, v1::LogicalDisk::Sync sync) {
        edit([&](v1::Volume& base) {
            base.mutable_legs(0)->mutable_members(number)->set_sync(sync);
        });
    }
    /// The uuid from which the devices of one controller take their names.
    std::string controller(const std::string& name, std::uint32_t number) {
        return model::controllers_of(store.volumes.at(name)).at(number).uuid();
    }
    /// The volumes whose frontends have legs on @p node.
    std::vector<std::string> served_by(const std::string& node) {
        std::vector<std::string> names;
        for (const auto& [name, one] : store.volumes) {
            for (const std::string& uuid : frontend_parts(one)) {
                const auto device = kernels[node].dm.find(uuid);
                if (device != kernels[node].dm.end() && !dm_devices_below(device->second).empty())
                    names.push_back(name);
            }
        }
        return names;
    }
    DmDevice& device(const DeviceKind& kind, const std::string& name) {
        const v1::Volume& of = store.volumes.at(name);
        return kernels["n1"].dm.at(kind.dm_uuid(thin_uuid(of, of.legs(0))));
    }
    void expect_one_client() {
        EXPECT_THAT(exposed(), IsEmpty());
        for (const v1::LogicalDisk& one : volume().legs(0).members())
            EXPECT_LE(clients_of(one).size(), 1U) << one.uuid();
    }
};

/// The index of the first sentence that starts with @p words, which must exist.
std::ptrdiff_t position(const std::vector<std::string>& plan, const std::string& words) {
    const auto found = std::ranges::find_if(
        plan, [&](const auto& sentence) { return sentence.starts_with(words); });
    EXPECT_NE(found, plan.end()) << words;
    return found - plan.begin();
}

TEST(Clones, ShareThePoolAndHaveTheirOwnThinDevicesAndExports) {
    Cloned world;
    EXPECT_THAT(world.served_by("n1"), ElementsAre("a", "v0", "z"));
    const std::string pool = kPoolKind.reference(world.volume().legs(0).uuid());
    EXPECT_EQ(world.device(kThinKind, "v0").table.at(0).params, pool + " 0");
    EXPECT_EQ(world.device(kThinKind, "a").table.at(0).params, pool + " 2");
    EXPECT_EQ(world.device(kThinKind, "z").table.at(0).params, pool + " 3");
    EXPECT_EQ(world.device(kPoolKind, "v0").sectors(), 30 * model::kGiB / model::kSector);
    for (const auto& [name, volume] : world.store.volumes) {
        EXPECT_FALSE(volume.has_pending_thin()) << name;
        for (const char* node : {"n1", "n2", "n4"})
            EXPECT_TRUE(
                world.kernels[node].subsystems.contains(model::subsystem_nqn(volume.uuid())))
                << name << " on " << node;
    }
}

TEST(Clones, AreAllFencedBeforeTheLegsAreReleased) {
    Cloned world;
    world.move_to(2);
    const auto plan = world.sentences_of("n1");
    const auto release = position(plan, "record that this node has released volume v0");
    for (const char* name : Cloned::kVolumes) {
        const std::string frontend = kFrontendKind.dm_name(world.controller(name, 0));
        const auto fence = position(plan, "fence dm device " + frontend);
        EXPECT_LT(fence, position(plan, "remove dm device dnvme-thin-")) << name;
        EXPECT_LT(fence, release) << name;
    }
    world.settle();
    EXPECT_THAT(world.served_by("n1"), IsEmpty());
    EXPECT_THAT(world.served_by("n4"), ElementsAre("a", "v0", "z"));
    world.expect_one_client();
}

TEST(Clones, ReleaseThatOverlooksACloneIsDetected) {
    Cloned world;
    world.move_to(2);
    KernelState kernel;
    const DmDevice thin = world.device(kThinKind, "z");
    kernel.dm[thin.uuid] = thin;
    EXPECT_EQ(StrictMachine(world.store, kernel)
                  .run(RecordRelease{world.volume().uuid(), world.volume().epoch(), "v0", "n1"}),
              "IT STILL HAS THE LEGS");
}

TEST(Clones, SwitchOverTogetherAfterADaemonCrashAtAnyStep) {
    Cloned before;
    before.move_to(2);
    const std::size_t all = before.plan("n1").size();
    ASSERT_GT(all, 0U);
    for (std::size_t steps = 0; steps < all; steps++) {
        SCOPED_TRACE(steps);
        Cloned world = before;
        world.run("n1", steps);
        if (world.volume().owner_change().released()) {
            EXPECT_THAT(world.served_by("n1"), IsEmpty());
        }
        world.settle();
        EXPECT_THAT(world.served_by("n4"), ElementsAre("a", "v0", "z"));
        world.expect_one_client();
    }
}

TEST(Clones, FailOverTogetherAndTheFormerOwnerCutsOffAllHostsFirst) {
    Cloned world;
    world.move_to(2);
    world.edit([](v1::Volume& base) { model::force_owner_change(base); });
    world.set_sync(0, v1::LogicalDisk::STALE);
    for (int i = 0; i < 4; i++) {
        for (const char* node : {"n2", "n3", "n4"})
            world.run(node);
    }
    EXPECT_THAT(world.served_by("n4"), ElementsAre("a", "v0", "z"));
    EXPECT_THAT(world.clients_of(world.member(1)), ElementsAre("n4"));

    const auto plan = world.sentences_of("n1");
    EXPECT_THAT(plan, Not(Contains(StartsWith("fence dm device dnvme-frontend-"))));
    for (const auto& [name, volume] : world.store.volumes)
        EXPECT_LT(position(plan, "unlink nvmet subsystem " + model::subsystem_nqn(volume.uuid())),
                  position(plan, "fail all I/O to"))
            << name;
    world.settle();
    EXPECT_THAT(world.served_by("n1"), IsEmpty());
    world.expect_one_client();
}

TEST(Clones, ReturnAfterAPowerLossOfTheirOwner) {
    Cloned world;
    world.lose_power("n1");
    world.settle();
    EXPECT_THAT(world.served_by("n1"), ElementsAre("a", "v0", "z"));
    world.expect_one_client();
}

TEST(Clones, ALostMemberIsRecordedOnce) {
    Cloned world;
    world.kernels["n1"].dm.at(kRdataKind.dm_uuid(world.member(1).uuid())).leg = DNVME_STATE_DEAD;
    const auto records = world.decide("n1").records;
    ASSERT_EQ(records.size(), 1U);
    EXPECT_EQ(records[0].volume_uuid, world.volume().uuid());
    for (const auto& [name, volume] : with_records(world.store, records, 0).volumes)
        EXPECT_EQ(volume.legs(0).members(1).sync(), v1::LogicalDisk::STALE) << name;
}

/// A lease gate that still probed the member would hold all I/O of its volume.
TEST(Clones, StopProbingALostMemberAfterADaemonCrashAtAnyStep) {
    for (const auto redundancy : {v1::REDUNDANCY_RAID1, v1::REDUNDANCY_RAID5}) {
        Cloned before(redundancy);
        before.set_sync(1, v1::LogicalDisk::STALE);
        const auto plan = before.sentences_of("n1");
        ASSERT_FALSE(plan.empty());
        EXPECT_THAT(plan, Each(Not(HasSubstr("dnvme-frontend-")))) << "hosts are not affected";
        for (std::size_t steps = 0; steps < plan.size(); steps++) {
            Cloned world = before;
            world.run("n1", steps);
            world.settle();
            for (const char* name : Cloned::kVolumes)
                EXPECT_THAT(world.device(kLegKind, name).table.at(0).params,
                            Not(HasSubstr(world.part(kRdataKind, 1))))
                    << name << " after step " << steps;
        }
    }
}

/// Invariant 5: after a failover to that member, no volume of the former owner may serve reads.
TEST(Clones, MemberIsInSyncOnlyWhenAllClonesProbeIt) {
    Cloned world;
    world.set_sync(1, v1::LogicalDisk::STALE);
    world.settle();
    const DmDevice without = world.device(kLegKind, "z");
    world.set_sync(1, v1::LogicalDisk::REBUILDING);
    world.settle();
    world.device(kRaidKind, "v0").raid = {.letters = "AA", .idle = true};
    MemberHistory history;
    history.synced = {world.member(1).uuid()};
    EXPECT_EQ(world.decide("n1", history).records.size(), 1U);
    world.device(kLegKind, "z") = without;
    EXPECT_THAT(world.decide("n1", history).records, IsEmpty());
}

TEST(Clones, ResizingACloneKeepsTheSizeOfItsSource) {
    Cloned world;
    model::begin_growth(world.store.volumes.at("a"));
    grow(world.store, "a", model::kGiB);
    world.settle();
    EXPECT_FALSE(world.store.volumes.at("a").has_growth());
    EXPECT_EQ(world.device(kLegKind, "a").sectors(), 11 * model::kGiB / model::kSector);
    EXPECT_EQ(world.device(kLegKind, "v0").sectors(), 10 * model::kGiB / model::kSector);
    EXPECT_EQ(world.device(kPoolKind, "v0").sectors(), 31 * model::kGiB / model::kSector);
}

TEST(Clones, DeletingACloneDoesNotTouchTheOthers) {
    Cloned world;
    const auto base = all_parts(world.volume());
    world.store.volumes.at("a").clear_hosts();
    world.store.volumes.at("a").set_deleting(true);
    const auto plan = world.sentences_of("n1");
    for (const std::string& uuid : base) {
        const auto device = parse_dm_uuid(uuid);
        EXPECT_THAT(plan, Each(Not(HasSubstr(device->kind.dm_name(device->uuid)))));
    }
    world.run("n1");
    EXPECT_THAT(world.sentences_of("n1"),
                ElementsAre(StartsWith("delete thin volume 2 "), StartsWith("record")));
    world.settle();
    EXPECT_THAT(world.served_by("n1"), ElementsAre("v0", "z"));
    EXPECT_THAT(world.volume().deleted_thin_ids(), IsEmpty());
}

TEST(Snapshots, AllLegsAreCopiedWithinOnePause) {
    MultiNode world(v1::REDUNDANCY_RAID1, 2);
    add_snapshot(world.store, "v0", "s", v1::Snapshot::Part::PENDING);
    EXPECT_THAT(world.sentences_of("n2"), IsEmpty());
    EXPECT_THAT(
        world.sentences_of("n1"),
        ElementsAre(HasSubstr("is started"), StartsWith("pause"),
                    StartsWith("create thin volume 1 "), StartsWith("create thin volume 1 "),
                    StartsWith("resume"), HasSubstr("is complete")));
    world.settle();
    EXPECT_EQ(world.store.snapshots.at("v0@s").parts(0).state(), v1::Snapshot::Part::COMPLETE);
}

TEST(Snapshots, EndOfPreallocationDisconnectsNoHost) {
    MultiNode world;
    world.volume().mutable_legs(0)->set_preallocate(true);
    world.run("n1");
    world.volume().mutable_legs(0)->set_preallocate(false);
    EXPECT_THAT(world.sentences_of("n1"),
                ElementsAre(StartsWith("reload dm device dnvme-frontend-")));
}

TEST(Snapshots, InterruptedSnapshotIsDiscardedByTheSameOrNextOwner) {
    Cloned before;
    add_snapshot(before.store, "z", "t", v1::Snapshot::Part::PENDING);
    const std::size_t all = before.plan("n1").size();
    ASSERT_GT(all, 1U);
    for (std::size_t steps = 1; steps < all; steps++) {
        for (const bool moves : {false, true}) {
            SCOPED_TRACE(testing::Message() << steps << " steps, moves: " << moves);
            Cloned world = before;
            world.run("n1", steps);
            if (moves)
                world.move_to(2);
            world.settle();
            EXPECT_FALSE(world.store.snapshots.contains("z@t"));
            EXPECT_THAT(world.volume().deleted_thin_ids(), IsEmpty());
            EXPECT_THAT(world.served_by(moves ? "n4" : "n1"), ElementsAre("a", "v0", "z"));
            for (const auto& [uuid, device] : world.kernels["n1"].dm)
                EXPECT_FALSE(device.is_paused) << uuid;
        }
    }
}

}  // namespace
}  // namespace dnvme::plan
