// SPDX-License-Identifier: Apache-2.0
//
// The backends on a real kernel. Runs as root in a guest with four disks and nowhere else:
//
//     tools/testing/vm/dnvme-vm run --kernel 6.12 --disks 4 -- build/user/bin/dnvme_sys_vm_test
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <thread>

#include <fcntl.h>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/dm-dnvme.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/uuid.h"
#include "executor/vm_dm.h"
#include "executor/vm_node.h"
#include "model/layout.h"
#include "model/redundancy.h"
#include "plan/layers/gate/status.h"
#include "plan/layers/stack.h"
#include "sys/blockdev/zero.h"
#include "sys/dm/dm_client.h"
#include "sys/os/config_fs.h"
#include "sys/os/modules.h"
#include "sys/os/text_file.h"
#include "sys/os/thread_pool.h"

namespace dnvme::sys {
namespace {

using ::testing::_;
using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::VariantWith;

constexpr std::size_t kPatternBytes = 1 << 20;

void expect_nothing_left(const plan::KernelState& state) {
    EXPECT_THAT(state.dm, IsEmpty());
    EXPECT_THAT(state.subsystems, IsEmpty());
    EXPECT_THAT(state.ports, IsEmpty());
    EXPECT_THAT(state.hosts, IsEmpty());
}

void write_pattern(const std::string& path, char letter) {
    const Fd device(::open(path.c_str(), O_RDWR | O_SYNC));
    const std::string pattern(kPatternBytes, letter);
    ASSERT_EQ(::pwrite(device.get(), pattern.data(), pattern.size(), kPatternBytes),
              static_cast<ssize_t>(pattern.size()));
}

std::string read_pattern(const std::string& path) {
    const Fd device(::open(path.c_str(), O_RDONLY));
    std::string pattern(kPatternBytes, '\0');
    EXPECT_EQ(::pread(device.get(), pattern.data(), pattern.size(), kPatternBytes),
              static_cast<ssize_t>(pattern.size()));
    return pattern;
}

struct Shape {
    std::uint32_t legs;
    v1::Redundancy redundancy;
};

class VolumeOnKernel : public ::testing::TestWithParam<Shape> {
  protected:
    void TearDown() override {
        node.delete_all();
        node.reconcile();
        expect_nothing_left(node.actual());
    }
    v1::Volume& make() {
        v1::Volume& volume = node.add_volume(GetParam().legs, GetParam().redundancy);
        EXPECT_GT(node.reconcile(), 0U);
        return volume;
    }

    VmNode node;
};

INSTANTIATE_TEST_SUITE_P(
    Shapes, VolumeOnKernel,
    ::testing::Values(Shape{1, v1::REDUNDANCY_NONE}, Shape{3, v1::REDUNDANCY_NONE},
                      Shape{2, v1::REDUNDANCY_RAID1}, Shape{1, v1::REDUNDANCY_RAID5},
                      Shape{1, v1::REDUNDANCY_RAID6}, Shape{1, v1::REDUNDANCY_RAID10}),
    [](const auto& shape) {
        return fmt::format("{}legs_{}", shape.param.legs,
                           v1::Redundancy_Name(shape.param.redundancy));
    });

TEST_P(VolumeOnKernel, ProbedStateMatchesDesiredState) {
    make();
    const plan::KernelState actual = node.actual();
    const plan::KernelState desired = node.desired();
    ASSERT_FALSE(desired.dm.empty());
    for (const auto& [uuid, device] : desired.dm) {
        ASSERT_TRUE(actual.dm.contains(uuid)) << uuid;
        EXPECT_EQ(actual.dm.at(uuid).name, device.name);
        ASSERT_EQ(actual.dm.at(uuid).table.size(), 1U);
        EXPECT_EQ(actual.dm.at(uuid).table[0].params, device.table[0].params);
    }
    EXPECT_EQ(actual.dm, desired.dm);
    EXPECT_EQ(actual.subsystems, desired.subsystems);
    EXPECT_EQ(actual.ports, desired.ports);
    EXPECT_EQ(actual.hosts, desired.hosts);
    for (const std::string& module : desired.modules)
        EXPECT_TRUE(actual.modules.contains(module)) << module;
}

/// The kernel does not report which sizes were announced to hosts, so they are announced again.
TEST_P(VolumeOnKernel, RestartedDaemonOnlyAnnouncesSizes) {
    make();
    node.restart();
    EXPECT_THAT(node.planned(), Each(VariantWith<plan::AnnounceSize>(_)));
}

TEST_P(VolumeOnKernel, DataStandsAfterItIsBuiltAgain) {
    const std::string frontend = frontend_path(make());
    write_pattern(frontend, 'x');
    node.tear_down();
    expect_nothing_left(node.actual());
    EXPECT_GT(node.reconcile(), 0U);
    EXPECT_TRUE(read_pattern(frontend) == std::string(kPatternBytes, 'x'));
}

/// dm-thin makes a pool read-only after a metadata error.
TEST(PoolOnKernel, ReadOnlyPoolIsReportedAsDamaged) {
    VmNode node;
    const v1::Volume& volume = node.add_volume(1, v1::REDUNDANCY_NONE);
    node.reconcile();
    const std::string uuid = plan::kPoolKind.dm_uuid(volume.legs(0).uuid());
    plan::DmDevice pool = node.actual().dm.at(uuid);
    EXPECT_FALSE(pool.is_damaged);
    std::string& params = pool.table.at(0).params;
    params.replace(params.rfind("1 no_discard_passdown"), std::string::npos, "1 read_only");
    EXPECT_TRUE(node.kernel().run(plan::ReloadDm{.device = pool}));
    EXPECT_TRUE(node.actual().dm.at(uuid).is_damaged);
    node.delete_all();
    node.reconcile();
    expect_nothing_left(node.actual());
}

TEST_P(VolumeOnKernel, NewArraysHaveNoFailedMember) {
    make();
    std::size_t arrays = 0;
    for (const auto& [uuid, device] : node.actual().dm) {
        if (!device.raid)
            continue;
        // Parity is still being computed.
        const bool parity = model::has_parity(GetParam().redundancy);
        EXPECT_EQ(device.raid->letters.find_first_not_of(parity ? "aA" : "A"), std::string::npos);
        EXPECT_TRUE(device.raid->idle || parity);
        arrays++;
    }
    const bool raid = model::has_raid(GetParam().redundancy);
    EXPECT_EQ(arrays, raid ? GetParam().legs : 0U);
}

TEST_P(VolumeOnKernel, NewEpochIsLoadedIntoTheLiveFrontend) {
    v1::Volume& volume = make();
    write_pattern(frontend_path(volume), 'y');
    volume.set_epoch(2);
    EXPECT_GT(node.reconcile(), 0U);
    const auto frontend = node.actual().dm.at(plan::kFrontendKind.dm_uuid(volume.uuid()));
    EXPECT_EQ(plan::parse_dnvme_table(frontend.table.at(0).params)->epoch, 2U);
    EXPECT_FALSE(frontend.suspended);
    EXPECT_TRUE(read_pattern(frontend_path(volume)) == std::string(kPatternBytes, 'y'));
}

TEST_F(DmOnKernel, DuplicateCreationIsRefused) {
    const Status second = dm.create(slice(4096));
    ASSERT_FALSE(second);
    EXPECT_EQ(second.error().code(), Code::exists);
    expect_live(0);
}

TEST_F(DmOnKernel, RefusedReloadReportsReasonAndKeepsOldTable) {
    const Status reloaded = dm.reload(device("linear", number + " 999999999"));
    ASSERT_FALSE(reloaded);
    EXPECT_EQ(reloaded.error().sys_errno(), EINVAL);
    expect_live(0);

    const Status gate = dm.reload(device("dnvme", "1 3 1 " + number + " 0 0"));
    ASSERT_FALSE(gate);
    EXPECT_THAT(gate.error().message(), HasSubstr("kernel log"));
    EXPECT_THAT(gate.error().message(), HasSubstr("dnvme"));
    expect_live(0);
}

TEST_F(DmOnKernel, RefusedCreationLeavesNothing) {
    const std::string other = make_uuid();
    plan::DmDevice bad = device("linear", "0:0 0");
    bad.uuid = plan::kGateKind.dm_uuid(other);
    bad.name = plan::kGateKind.dm_name(other);
    EXPECT_FALSE(dm.create(bad));
    EXPECT_EQ(dm.list().value().size(), 1U);
    EXPECT_EQ(dm.info(bad.uuid).error().code(), Code::not_found);
}

TEST_F(DmOnKernel, NewTableIsLive) {
    ASSERT_TRUE(dm.reload(slice(8192)));
    expect_live(8192);
}

/// Unlike a reload, the message waits for no I/O and keeps the state of the gate.
TEST_F(DmOnKernel, HoldOnErrorMessageUpdatesTableAndKeepsGateHeld) {
    const auto gate = [&](const char* option) {
        return device("dnvme", fmt::format("1 8 1 {} 0 1 {}", number, option));
    };
    ASSERT_TRUE(dm.reload(gate("hold_on_error_later")));
    ASSERT_TRUE(dm.message(uuid, "hold"));
    ASSERT_TRUE(dm.message(uuid, DNVME_MSG_HOLD_ON_ERROR));
    EXPECT_EQ(dm.table(uuid).value(), gate("hold_on_error").table);
    EXPECT_EQ(plan::parse_dnvme_status(dm.status(uuid).value().at(0).params)->state, 'H');
    ASSERT_TRUE(dm.reload(gate("hold_on_error_later")));
    EXPECT_EQ(plan::parse_dnvme_status(dm.status(uuid).value().at(0).params)->state, 'L')
        << "a reload must reset the state";
}

/// A daemon may crash between creating a device and its node, and udev does not run here.
TEST_F(DmOnKernel, StartupCheckCreatesMissingDeviceNode) {
    const std::string path = dm_path(plan::kLinkKind.dm_name(id));
    ASSERT_EQ(::unlink(path.c_str()), 0);
    ASSERT_TRUE(DmClient().check());
    EXPECT_EQ(::access(path.c_str(), F_OK), 0);
}

/// With udev, the node is a symbolic link. It must exist as soon as the device does.
TEST_F(DmOnKernel, NodeComesAndGoesWithItsDevice) {
    const std::string path = dm_path(plan::kLinkKind.dm_name(id));
    EXPECT_EQ(device_number(path).value(), dm.info(uuid)->number);
    EXPECT_EQ(std::filesystem::is_symlink(path), std::getenv("DM_DISABLE_UDEV") == nullptr);
    ASSERT_TRUE(dm.remove(uuid));
    EXPECT_FALSE(ConfigFs::exists(path));
    ASSERT_TRUE(dm.create(slice(0)));
}

TEST_F(DmOnKernel, FenceAllIsIdempotentAndReportsMissingGate) {
    const std::string none = plan::kGateKind.dm_uuid(make_uuid());
    ASSERT_TRUE(dm.reload(device("dnvme", fmt::format("1 8 1 {} 0 0", number))));
    const auto results = dm.fence_all({{uuid, 2, 60000}, {none, 2, 60000}});
    ASSERT_EQ(results.size(), 2U);
    ASSERT_TRUE(results[0]) << results[0].error().message();
    EXPECT_EQ(results[0]->epoch, 2U);
    EXPECT_EQ(results[1].error().code(), Code::not_found);
    EXPECT_EQ(plan::parse_dnvme_status(dm.status(uuid).value().at(0).params)->state, 'F');

    const auto again = dm.fence_all({{uuid, 2}});
    ASSERT_TRUE(again[0]) << again[0].error().message();
    EXPECT_EQ(again[0]->epoch, 2U) << "a repeated fence must keep the epoch";
}

TEST_F(DmOnKernel, OpenDeviceIsNotRemoved) {
    const Fd open(::open(dm_path(plan::kLinkKind.dm_name(id)).c_str(), O_RDONLY));
    ASSERT_TRUE(open.valid());
    const Status removed = dm.remove(uuid);
    ASSERT_FALSE(removed);
    EXPECT_EQ(removed.error().code(), Code::precondition);
    EXPECT_THAT(removed.error().message(), HasSubstr("opened 1 times"));
}

TEST_F(DmOnKernel, RemovalBelowAnotherDeviceIsNotTried) {
    const DmInfo above = make(plan::kTdataKind, "linear", dm.info(uuid).value().number + " 0");
    const Status removed = dm.remove(uuid);
    EXPECT_TRUE(dm.remove(above.uuid));
    ASSERT_FALSE(removed);
    EXPECT_EQ(removed.error().code(), Code::precondition);
    EXPECT_THAT(removed.error().message(), HasSubstr("another device is stacked on it"));
}

/// A device on top of a fenced gate may still issue I/O. The gate must fail that I/O during the
/// removal, which would otherwise block forever.
TEST_F(DmOnKernel, FailAllUnblocksRemovalAboveFencedGate) {
    ASSERT_TRUE(dm.reload(device("dnvme", fmt::format("1 8 1 {} 0 0", number))));
    const DmInfo leg = make(plan::kLegKind, "dnvme",
                            fmt::format("1 8 1 {0} 0 5 lease_ms 300 probe 1 {1}", number,
                                        dm.info(uuid).value().number));
    ASSERT_TRUE(dm.fence_all({{uuid, 2, 60000}})[0]);
    wait_until_held(uuid);
    ASSERT_TRUE(dm.message(uuid, "fail_all"));
    const Status removed = dm.remove(leg.uuid);
    EXPECT_TRUE(removed) << removed.error().message();
}

/// The node of a leg has lost its connection to a member. The gate of that member holds the last
/// probe, and the removal of the leg waits for that probe.
TEST_F(DmOnKernel, PendingRemovalDoesNotCountAsUserOfLowerDevice) {
    const DmInfo lost = make(plan::kGateKind, "error", "");
    const DmInfo gate =
        make(plan::kRdataKind, "dnvme", fmt::format("1 8 1 {} 0 1 hold_on_error", lost.number));
    const DmInfo leg = make(plan::kLegKind, "dnvme",
                            fmt::format("1 8 1 {} 0 5 lease_ms 500 probe 1 {}",
                                        dm.info(uuid).value().number, gate.number));
    EXPECT_EQ(dm.opens(uuid), 1);

    const Status removed = dm.remove(leg.uuid);
    ASSERT_FALSE(removed);
    EXPECT_EQ(removed.error().code(), Code::unavailable);
    EXPECT_EQ(dm.info(uuid).value().opens, 1);
    EXPECT_EQ(dm.opens(uuid), 0);

    EXPECT_TRUE(dm.message(gate.uuid, "leg 0 fail"));
    EXPECT_TRUE(dm.remove(gate.uuid));
    EXPECT_TRUE(dm.remove(lost.uuid));
}

/// Only the daemon can release the gate, so it would deadlock if it waited for the pool.
TEST_F(DmOnKernel, PoolStatusFailsInsteadOfBlockingOnHeldGate) {
    ASSERT_TRUE(load_module("dm_thin_pool"));
    const DmInfo gate = make(plan::kRdataKind, "dnvme", fmt::format("1 8 1 {} 2048 0", number));
    ASSERT_TRUE(zero_device(dm_path(gate.name), 0, 4096));
    const DmInfo pool = make(plan::kPoolKind, "thin-pool",
                             fmt::format("{} {} 128 1 0", gate.number, dm.info(uuid)->number));
    EXPECT_TRUE(dm.pool_status(pool.uuid));
    ASSERT_TRUE(dm.message(gate.uuid, "leg 0 hold"));
    auto commit = run_in_pool([&] { return dm.message(pool.uuid, "create_thin 0"); });
    wait_until_held(gate.uuid);
    auto patient = run_in_pool([&] { return dm.status(pool.uuid).map([](auto /*status*/) {}); });
    EXPECT_EQ(dm.pool_status(pool.uuid).error().code(), Code::unavailable);
    EXPECT_THAT(dm.pool_status(pool.uuid).error().message(), HasSubstr("a gate below it holds"));
    EXPECT_EQ(patient.wait_for(std::chrono::seconds(0)), std::future_status::timeout);

    ASSERT_TRUE(dm.message(gate.uuid, "leg 0 release"));
    EXPECT_TRUE(commit.get());
    EXPECT_TRUE(patient.get());
    while (!dm.pool_status(pool.uuid))
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    EXPECT_TRUE(dm.remove(pool.uuid));
    EXPECT_TRUE(dm.remove(gate.uuid));
}

TEST(DisksOnKernel, LabelIsWrittenFoundAndCleared) {
    LinuxDisks disks;
    const std::string uuid = make_uuid();
    const std::string cluster = make_uuid();
    ASSERT_EQ(std::system("mkfs.ext4 -q -F /dev/vdb 2>/dev/null"), 0);
    EXPECT_EQ(disks.inspect("/dev/vdb")->signature, "ext4");
    ASSERT_TRUE(disks.write_label("/dev/vdb", uuid, cluster));
    const auto labelled = disks.inspect("/dev/vdb");
    ASSERT_TRUE(labelled);
    EXPECT_EQ(labelled->label_uuid, uuid);
    EXPECT_EQ(labelled->label_cluster, cluster);
    EXPECT_EQ(labelled->signature, "");
    EXPECT_EQ(labelled->size_bytes, 2ULL << 30);
    EXPECT_EQ(disks.clear_label("/dev/vdb", make_uuid()).error().code(), Code::precondition);
    ASSERT_TRUE(disks.clear_label("/dev/vdb", uuid));
    EXPECT_EQ(disks.inspect("/dev/vdb")->label_uuid, "");
}

/// Writes the signature that identifies a member of a firmware RAID array.
void write_signature_at_end(const std::string& path) {
    const std::string text = "Promise Technology, Inc.";
    const Fd disk(::open(path.c_str(), O_WRONLY | O_SYNC));
    const off_t size = ::lseek(disk.get(), 0, SEEK_END);
    ASSERT_EQ(::pwrite(disk.get(), text.data(), text.size(), size - 63 * 512),
              static_cast<ssize_t>(text.size()));
}

TEST(DisksOnKernel, SignatureAtTheEndIsWipedToo) {
    LinuxDisks disks;
    write_signature_at_end("/dev/vdb");
    EXPECT_EQ(disks.inspect("/dev/vdb")->signature, "promise_fasttrack_raid_member");
    const std::string uuid = make_uuid();
    ASSERT_TRUE(disks.write_label("/dev/vdb", uuid, make_uuid()));
    EXPECT_EQ(disks.inspect("/dev/vdb")->signature, "");
    ASSERT_TRUE(disks.clear_label("/dev/vdb", uuid));
}

TEST(DisksOnKernel, UsedDiskIsRefused) {
    LinuxDisks disks;
    {
        const Fd holder(::open("/dev/vdb", O_RDONLY | O_EXCL));
        EXPECT_NE(disks.inspect("/dev/vdb")->in_use, "");
        const Status written = disks.write_label("/dev/vdb", make_uuid(), make_uuid());
        ASSERT_FALSE(written);
        EXPECT_EQ(written.error().code(), Code::precondition);
    }
    ASSERT_EQ(std::system("mkfs.ext4 -q -F /dev/vdb 2>/dev/null && mkdir -p /tmp/mnt && "
                          "mount /dev/vdb /tmp/mnt"),
              0);
    EXPECT_EQ(disks.inspect("/dev/vdb")->in_use, "mounted on /tmp/mnt");
    EXPECT_FALSE(disks.write_label("/dev/vdb", make_uuid(), make_uuid()));
    ASSERT_EQ(std::system("umount /tmp/mnt && wipefs -q -a /dev/vdb"), 0);
    EXPECT_EQ(disks.inspect("/dev/vdb")->in_use, "");
}

TEST(DisksOnKernel, InspectRejectsMissingPathAndCharacterDevice) {
    LinuxDisks disks;
    EXPECT_EQ(disks.inspect("/dev/none").error().code(), Code::not_found);
    EXPECT_EQ(disks.inspect("/dev/null").error().code(), Code::invalid);
}

TEST(ModulesOnKernel, ErrorNamesMissingModule) {
    const Status loaded = load_module("dm-nothing");
    ASSERT_FALSE(loaded);
    EXPECT_EQ(loaded.error().code(), Code::not_found);
    EXPECT_THAT(loaded.error().message(), HasSubstr("dm-nothing"));
    EXPECT_TRUE(load_module("dm_dnvme"));
    EXPECT_TRUE(loaded_modules().value().contains("dm_dnvme"));
}

}  // namespace
}  // namespace dnvme::sys

int main(int argc, char** argv) {
    constexpr int kSkip = 4;
    testing::InitGoogleTest(&argc, argv);
    if (GTEST_FLAG_GET(list_tests))
        return RUN_ALL_TESTS();
    if (dnvme::sys::text_of("/sys/class/block/vda/serial") != "disk0") {
        std::cout << "1..0 # SKIP overwrites disks: runs only in a guest of the rig\n";
        return kSkip;
    }
    auto kernel = dnvme::sys::open_kernel();
    if (!kernel) {
        std::cout << "Bail out! " << kernel.error().message() << '\n';
        return 1;
    }
    return RUN_ALL_TESTS();
}
