// SPDX-License-Identifier: Apache-2.0
#include "client/words.h"

#include <gmock/gmock.h>

namespace dnvme::ctl {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

std::string error_of(const auto& result) {
    return result ? "no error" : result.error().message();
}

TEST(Words, EnumsAreLowerCaseWithoutPrefix) {
    EXPECT_EQ(api::word(v1::HEALTH_OK), "ok");
    EXPECT_EQ(api::word(v1::HEALTH_DEGRADED), "degraded");
    EXPECT_EQ(api::word(v1::HEALTH_DOWN), "down");
    EXPECT_EQ(api::word(v1::HEALTH_UNSPECIFIED), "unknown");
    EXPECT_EQ(api::word(v1::MemberInfo::IN_SYNC), "in-sync");
    EXPECT_EQ(api::word(v1::MemberInfo::REBUILDING), "rebuilding");
}

TEST(Words, UnrecognizedEnumValuePrintsAsUnknown) {
    EXPECT_EQ(api::word(static_cast<v1::Health>(99)), "unknown");
}

TEST(Words, RedundancyRoundTripsAndInvalidFormsAreRejected) {
    for (const char* text : {"none", "raid1", "raid1:3", "raid5:3", "raid6:16", "raid10:4"}) {
        const auto requested = api::parse_redundancy(text);
        ASSERT_TRUE(requested) << text;
        v1::VolumeInfo volume;
        volume.set_redundancy(requested->kind);
        volume.set_members(requested->members);
        EXPECT_EQ(api::redundancy_word(volume), text);
    }
    for (const char* bad : {"", "RAID1", "unknown", "raid7", "none ", ":3"}) {
        EXPECT_THAT(error_of(api::parse_redundancy(bad)),
                    HasSubstr("choose from none, raid1, raid5, raid6, raid10"))
            << bad;
    }
    for (const char* bad : {"raid5:", "raid5:0", "raid5:x", "raid5:3:3", "raid5:-3"}) {
        EXPECT_THAT(error_of(api::parse_redundancy(bad)), HasSubstr("use a form such as raid5:4"))
            << bad;
    }
}

struct PortalCase {
    const char* text;
    const char* address;
    std::uint32_t port;
};

TEST(Words, ParsesEveryPortalForm) {
    for (const auto& [text, address, port] : {PortalCase{"192.0.2.1", "192.0.2.1", 4420},
                                              {"192.0.2.1:1", "192.0.2.1", 1},
                                              {"192.0.2.1:65535", "192.0.2.1", 65535},
                                              {"2001:db8::1", "2001:db8::1", 4420},
                                              {"[2001:db8::1]", "2001:db8::1", 4420},
                                              {"[2001:db8::1]:4421", "2001:db8::1", 4421}}) {
        const auto portal = api::parse_portal(text);
        ASSERT_TRUE(portal) << text << ": " << portal.error().message();
        EXPECT_EQ(portal->address(), address) << text;
        EXPECT_EQ(portal->port(), port) << text;
    }
}

TEST(Words, InvalidPortalErrorListsAcceptedForms) {
    for (const char* bad :
         {"", ":4420", "[]", "[]:1", "192.0.2.1:", "192.0.2.1:0", "192.0.2.1:65536", "192.0.2.1:x",
          "192.0.2.1: 1", "[::1]4420", "[::1]:"}) {
        EXPECT_THAT(error_of(api::parse_portal(bad)),
                    HasSubstr("use ADDR, ADDR:PORT or [IPV6]:PORT"))
            << bad;
    }
}

TEST(Words, PortalsRoundTrip) {
    for (const char* text : {"192.0.2.1:4420", "[2001:db8::1]:4421"}) {
        EXPECT_EQ(api::to_string(*api::parse_portal(text)), text);
    }
}

TEST(Words, LabelsSplitAtTheFirstEqualsSign) {
    EXPECT_THAT(*api::parse_labels({"site=a", "note=x=y", "empty="}),
                ElementsAre(Pair("empty", ""), Pair("note", "x=y"), Pair("site", "a")));
    EXPECT_THAT(error_of(api::parse_labels({"site"})), HasSubstr("use KEY=VALUE"));
    EXPECT_THAT(error_of(api::parse_labels({"=a"})), HasSubstr("use KEY=VALUE"));
    EXPECT_THAT(error_of(api::parse_labels({"site=a", "site=b"})),
                HasSubstr("'site' is given twice"));
}

TEST(Words, ConnectCommandUsesNvmeCliSyntax) {
    v1::HostInfo host;
    host.set_nqn("nqn.h");
    const v1::Portal portal = *api::parse_portal("[2001:db8::1]:4421");
    EXPECT_EQ(host::connect_command(portal, "nqn.s", host),
              "nvme connect -t tcp -a 2001:db8::1 -s 4421 -n nqn.s -q nqn.h -c 2 -l -1");
    host.set_authenticates(true);
    EXPECT_THAT(host::connect_command(portal, "nqn.s", host),
                testing::EndsWith(R"x( -l -1 -S "$(cat /etc/nvme/dnvme.secret)")x"));
}

}  // namespace
}  // namespace dnvme::ctl
