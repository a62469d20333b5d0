// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "discovery/listing.h"

namespace dnvme::daemon::discovery {
namespace {

using testing::ElementsAre;
using testing::Field;
using testing::IsEmpty;
using testing::Key;

/// Volume v of host h1 has its owner on n1 and a standby on n2. Host h2 has no volume.
class DiscoveryListing : public testing::Test {
  protected:
    void SetUp() override {
        for (const std::string number : {"1", "2"}) {
            v1::Portal& portal = *records_.cluster.nodes["n" + number].add_portals();
            portal.set_address("192.0.2." + number);
            portal.set_port(4420);
            records_.statuses.online.try_emplace("n" + number);
            records_.cluster.hosts["h" + number].set_name("h" + number);
            records_.cluster.hosts["h" + number].set_nqn("nqn.h" + number);
        }
        volume().set_node("n1");
        volume().add_hosts("h1");
        volume().add_standbys()->set_node("n2");
        volume().mutable_standbys(0)->set_port_offset(7);
    }

    v1::Volume& volume() { return records_.cluster.volumes["v"]; }
    std::vector<Path> paths(const std::string& nqn) {
        return list_paths(records_, {nqn}).at(nqn).paths;
    }

    store::Loaded records_;
};

TEST_F(DiscoveryListing, HostGetsAllItsPathsAndNoOthers) {
    EXPECT_THAT(paths("nqn.h1"), ElementsAre(Field(&Path::port, 4420), Field(&Path::port, 4427)));
    EXPECT_THAT(paths("nqn.h2"), IsEmpty());
    EXPECT_THAT(list_paths(records_, {"nqn.h2", "nqn.stranger"}), ElementsAre(Key("nqn.h2")));
}

TEST_F(DiscoveryListing, PathToAnOfflineNodeComesLast) {
    records_.statuses.online.erase("n1");
    EXPECT_THAT(paths("nqn.h1"), ElementsAre(Field(&Path::address, "192.0.2.2"),
                                             Field(&Path::address, "192.0.2.1")));
}

TEST_F(DiscoveryListing, DetachWithdrawsTheVolume) {
    volume().add_detaching_hosts("h1");
    EXPECT_THAT(paths("nqn.h1"), IsEmpty());
}

}  // namespace
}  // namespace dnvme::daemon::discovery
