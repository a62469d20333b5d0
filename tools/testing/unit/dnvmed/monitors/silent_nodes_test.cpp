// SPDX-License-Identifier: Apache-2.0
#include "monitors/silent_nodes.h"

#include <gmock/gmock.h>

#include "model/failover_timers.h"

namespace dnvme::daemon {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::IsEmpty;

/// This node has one connection to n2 and one to n3.
class SilentNodesTest : public testing::Test {
  protected:
    SilentNodesTest() {
        for (const std::string number : {"2", "3"}) {
            const std::string address = "192.0.2." + number;
            cluster_.nodes["n" + number].add_portals()->set_address(address);
            plan::Connection& connection = actual_.connections["nqn" + number];
            connection.nqn = "nqn" + number;
            connection.address = address;
            peers_[address] = {.idle_time = milliseconds(0)};
        }
    }
    std::optional<milliseconds> poll() { return nodes_.poll(cluster_, actual_); }
    void set_n2(milliseconds idle_time, unsigned retransmits) {
        peers_["192.0.2.2"] = {.idle_time = idle_time, .retransmits = retransmits};
    }

    model::Cluster cluster_;
    plan::KernelState actual_;
    sys::PeerActivities peers_;
    Result<bool> is_offline_ = false;
    std::vector<std::string> calls_;
    SilentNodes nodes_{{.activities = [this] { return Result<sys::PeerActivities>(peers_); },
                        .is_offline = [this](const std::string& /*node*/) { return is_offline_; },
                        .probe =
                            [this](const std::string& node) {
                                calls_.push_back("probe " + node);
                                return Status();
                            },
                        .abort =
                            [this](const plan::Connection& connection) {
                                calls_.push_back("abort " + connection.nqn);
                                return Status();
                            }}};
};

TEST_F(SilentNodesTest, PollsWhenANodeCouldBeSilent) {
    EXPECT_EQ(poll(), timers::kSilentNode);
    set_n2(milliseconds(500), 0);
    EXPECT_EQ(poll(), timers::kSilentNode - milliseconds(500));
    actual_.connections.clear();
    EXPECT_EQ(poll(), std::nullopt);
}

TEST_F(SilentNodesTest, ProbesASilentNodeAndClosesOnlyItsConnections) {
    set_n2(timers::kSilentNode, 3);
    poll();
    is_offline_ = true;
    poll();
    EXPECT_THAT(calls_, ElementsAre("probe n2", "abort nqn2"));
}

TEST_F(SilentNodesTest, ProbesAPartitionedNodeOncePerSilence) {
    for (const milliseconds idle_time :
         {timers::kSilentNode, 2 * timers::kSilentNode, milliseconds(0), timers::kSilentNode}) {
        set_n2(idle_time, 3);
        poll();
    }
    EXPECT_THAT(calls_, ElementsAre("probe n2", "probe n2"));
}

TEST_F(SilentNodesTest, KeepsAnOfflineNodeThatAcknowledges) {
    is_offline_ = true;
    set_n2(milliseconds(100), 5);  // a lossy link
    poll();
    set_n2(10 * timers::kSilentNode, 0);  // a hung disk, or a pause of this node
    poll();
    EXPECT_THAT(calls_, IsEmpty());
}

TEST_F(SilentNodesTest, DoesNothingWithoutTheStore) {
    is_offline_ = fail(Code::unavailable, "no store");
    set_n2(timers::kSilentNode, 3);
    EXPECT_EQ(poll(), SilentNodes::kPeriod);
    EXPECT_THAT(calls_, IsEmpty());
}

}  // namespace
}  // namespace dnvme::daemon
