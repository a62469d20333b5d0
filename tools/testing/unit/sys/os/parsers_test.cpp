// SPDX-License-Identifier: Apache-2.0
//
// Helpers of the backends: errno mapping, kernel log filters, module names and zeroing.
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

#include <fcntl.h>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <linux/dm-dnvme.h>

#include "base/fd.h"
#include "sys/blockdev/zero.h"
#include "sys/os/kernel_error.h"
#include "sys/os/kernel_log.h"
#include "sys/os/modules.h"

namespace dnvme::sys {
namespace {

TEST(Refused, CodeFollowsErrno) {
    EXPECT_EQ(code_of(EBUSY), Code::precondition);
    EXPECT_EQ(code_of(EEXIST), Code::exists);
    EXPECT_EQ(code_of(ENXIO), Code::not_found);
    EXPECT_EQ(code_of(ENOSPC), Code::no_space);
    EXPECT_EQ(code_of(EIO), Code::internal);
    const Status status = refused(EBUSY, "device x");
    EXPECT_EQ(status.error().message(), "device x: Device or resource busy");
    EXPECT_EQ(status.error().sys_errno(), EBUSY);
}

TEST(KernelLog, KeepsOnlyDeviceMapperAndMdErrorReasons) {
    EXPECT_EQ(device_mapper_words("3,910,5140900,-;device-mapper: table: 253:0: linear: Device "
                                  "lookup failed (-ENXIO)\n SUBSYSTEM=x\n"),
              "table: 253:0: linear: Device lookup failed (-ENXIO)");
    EXPECT_EQ(device_mapper_words("3,1,1,-;md/raid1:mdX: not enough mirrors"),
              "md/raid1:mdX: not enough mirrors");
    EXPECT_FALSE(device_mapper_words("4,1,1,-;device-mapper: ioctl: error adding target to table"));
    EXPECT_FALSE(device_mapper_words("6,1,1,-;usb 1-1: new device"));
    EXPECT_FALSE(device_mapper_words("garbage"));
}

TEST(KernelLog, KeepsOnlyNvmeErrorsAndWarnings) {
    const char* of_target = "3,1,1,-;nvmet_tcp: failed to bind port socket -99";
    const char* of_host = "4,1,1,-;nvme nvme7: Connect Invalid Data Parameter\n SUBSYSTEM=nvme";
    EXPECT_EQ(nvmet_words(of_target), "failed to bind port socket -99");
    EXPECT_EQ(initiator_words(of_host), "Connect Invalid Data Parameter");
    EXPECT_FALSE(nvmet_words(of_host));
    EXPECT_FALSE(initiator_words(of_target));
    EXPECT_FALSE(nvmet_words("6,1,1,-;nvmet: adding nsid 1 to subsystem nqn.x"));
    EXPECT_FALSE(initiator_words("4,1,1,-;nvme_fabrics: ctrl_loss_tmo < 0 will reconnect forever"));
    EXPECT_FALSE(nvmet_words("garbage;nvmet"));
}

TEST(Modules, NamesAreNormalisedToUnderscores) {
    EXPECT_EQ(module_name("dm-thin-pool"), "dm_thin_pool");
    EXPECT_EQ(parse_builtin("kernel/drivers/md/dm-mod.ko\nkernel/fs/configfs/configfs.ko\n"
                            "README\nbare.ko\n"),
              (std::set<std::string>{"bare", "configfs", "dm_mod"}));
}

TEST(Modules, TargetMayBeNewerButNotOlderThanTheLastRelease) {
    constexpr int kMajor = DNVME_VERSION_MAJOR;
    constexpr int kMinor = DNVME_VERSION_MINOR;
    EXPECT_TRUE(check_target_version(""));
    EXPECT_TRUE(check_target_version(fmt::format("{}.{}.0", kMajor, kMinor)));
    EXPECT_TRUE(check_target_version(fmt::format("{}.{}.3", kMajor, kMinor + 10)));
    EXPECT_TRUE(check_target_version("1.11.0")) << "release 0.1.0";
    EXPECT_FALSE(check_target_version("1.10.9"));
    EXPECT_FALSE(check_target_version(fmt::format("{}.{}.0", kMajor + 1, kMinor)));
    EXPECT_FALSE(check_target_version("none"));
}

TEST(Zero, OnlyTheRangeIsZeroed) {
    std::string path = testing::TempDir() + "zero-XXXXXX";
    const Fd file(::mkstemp(path.data()));
    std::ofstream(path) << std::string(3 << 20, 'x');
    ASSERT_TRUE(write_zeroes(file.get(), path, 4096, (1 << 20) + 512));
    std::ifstream stream(path);
    const std::string content(std::istreambuf_iterator<char>(stream), {});
    std::filesystem::remove(path);
    std::string expected(3 << 20, 'x');
    expected.replace(4096, (1 << 20) + 512, std::string((1 << 20) + 512, '\0'));
    EXPECT_TRUE(content == expected);
}

TEST(Zero, MissingDeviceIsNamed) {
    const Status zeroed = zero_device("/dev/none", 0, 4096);
    ASSERT_FALSE(zeroed);
    EXPECT_EQ(zeroed.error().code(), Code::not_found);
    EXPECT_NE(zeroed.error().message().find("/dev/none"), std::string::npos);
}

}  // namespace
}  // namespace dnvme::sys
