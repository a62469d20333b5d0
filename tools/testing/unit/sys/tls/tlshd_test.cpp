// SPDX-License-Identifier: Apache-2.0
#include "sys/tls/tlshd.h"

#include "files.h"

namespace dnvme::sys {
namespace {

TEST(Tlshd, IsFoundByItsNetlinkSocket) {
    const TempDir dir;
    const std::string proc = dir / "proc";
    EXPECT_EQ(why_no_tlshd(proc), "tlshd is not running");
    std::filesystem::create_directories(proc + "/net");
    std::filesystem::create_directories(proc + "/222");
    write_file(proc + "/net/netlink",
               "sk               Eth Pid        Groups   Rmem     Wmem\n"
               "00000000f099f09c 16  754974942  00002000 0        0\n"
               "00000000cabb39c6 16  0          00000000 0        0\n");
    const auto with = [&](const char* stat) {
        write_file(proc + "/222/stat", stat);
        return why_no_tlshd(proc);
    };
    EXPECT_EQ(with("222 (tlshd) S 1 222\n"), "");
    EXPECT_EQ(with("222 (tlshd) T 1 222\n"), "tlshd is suspended");
    EXPECT_EQ(with("222 (acpid) S 1 222\n"), "tlshd is not running");
}

}  // namespace
}  // namespace dnvme::sys
