// SPDX-License-Identifier: Apache-2.0
#include "membership/etcd_policy.h"

#include <algorithm>

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <gmock/gmock.h>

namespace dnvme::daemon {
namespace {

/// Nodes that apply the policy in turn to a list of members.
class EtcdPolicyTest : public testing::Test {
  protected:
    EtcdPolicyTest() {
        join(1);
        nodes_[1].mutable_etcd()->set_initial_cluster("n1");
        members_.push_back({.id = next_id_++, .name = "n1", .peer_url = etcd_peer_url(peers_[0])});
    }

    void join(int number) {
        v1::Peer& peer = *peers_.Add();
        peer.set_name(fmt::format("n{}", number));
        peer.set_address(fmt::format("2001:db8::{}", number));
        peer.set_port(4419);
        peer.set_issuer(peer.name());
        *nodes_[number].mutable_self() = peer;
    }
    void remove(int number) {
        peers_.erase(std::find_if(peers_.begin(), peers_.end(), [&](const v1::Peer& peer) {
            return peer.name() == nodes_.at(number).self().name();
        }));
    }

    void step(v1::LocalMembership& node) {
        follow_members(node, peers_, members_);
        const MemberChange change = next_member_change(node, peers_, members_);
        const std::string url = etcd_peer_url(node.self());
        if (change.kind == MemberChange::add) {
            members_.push_back({.id = next_id_++, .peer_url = url, .is_learner = true});
        }
        std::erase_if(members_, [&](const store::EtcdMember& member) {
            return change.kind == MemberChange::remove && member.id == change.id;
        });
        for (store::EtcdMember& member : members_) {
            member.is_learner &= change.kind != MemberChange::promote || member.id != change.id;
            if (member.id == node.etcd().member_id()) {
                member.name = node.self().name();
            }
        }
        EXPECT_FALSE(std::ranges::all_of(members_, &store::EtcdMember::is_learner));
        EXPECT_LE(std::ranges::count(members_, true, &store::EtcdMember::is_learner), 1);
    }

    /// Returns the members, with a question mark behind a learner.
    std::string settle() {
        for (int round = 0; round < 30; round++) {
            for (auto& [number, node] : nodes_) {
                step(node);
            }
        }
        std::string names;
        for (const store::EtcdMember& member : members_) {
            names += (names.empty() ? "" : " ") + member.name + (member.is_learner ? "?" : "");
        }
        return names;
    }

    std::map<int, v1::LocalMembership> nodes_;
    PeerList peers_;
    EtcdMembers members_;
    std::uint64_t next_id_ = 1;
};

TEST_F(EtcdPolicyTest, GrowsToFiveVoters) {
    int number = 2;
    for (const char* expected :
         {"n1 n2?", "n1 n2 n3", "n1 n2 n3 n4?", "n1 n2 n3 n4 n5", "n1 n2 n3 n4 n5"}) {
        join(number++);
        EXPECT_EQ(settle(), expected);
    }
    EXPECT_EQ(nodes_[6].store_endpoints(0), "https://[2001:db8::1]:4417");
    remove(2);
    EXPECT_EQ(settle(), "n1 n3 n4 n5 n6");
    EXPECT_FALSE(nodes_[2].has_etcd());
    remove(3);
    EXPECT_EQ(settle(), "n1 n4 n5 n6?");
    remove(1);
    remove(6);
    EXPECT_EQ(settle(), "n4 n5?");
}

TEST_F(EtcdPolicyTest, OnlyVoterStaysTrustedUntilItIsReplaced) {
    join(2);
    settle();
    remove(1);
    step(nodes_[2]);
    EXPECT_TRUE(is_trusted(nodes_[2].peers(), nodes_[1].self()));
    EXPECT_EQ(settle(), "n2");
    EXPECT_FALSE(is_trusted(nodes_[2].peers(), nodes_[1].self()));
}

TEST_F(EtcdPolicyTest, MemberWithoutItsDataReturnsUnderANewId) {
    join(2);
    join(3);
    settle();
    const std::uint64_t old = nodes_[1].etcd().member_id();
    nodes_[1].clear_etcd();
    EXPECT_EQ(settle(), "n2 n3 n1");
    EXPECT_NE(nodes_[1].etcd().member_id(), old);
    EXPECT_TRUE(nodes_[1].etcd().started());
}

/// @p roles: of n1, n2 and so on. A role in capitals is that of an offline node.
bool has_quorum_without_n1(const std::vector<std::string>& roles, NodeRemoval removal) {
    v1::Membership view;
    store::Statuses statuses;
    for (const std::string& role : roles) {
        v1::PeerView& peer = *view.add_peers();
        peer.set_name(fmt::format("n{}", view.peers_size()));
        peer.set_store_role(absl::AsciiStrToLower(role));
        if (peer.store_role() == role) {
            statuses.online[peer.name()];
        }
    }
    return check_quorum_without(view, statuses, "n1", removal).has_value();
}

TEST(EtcdQuorumTest, VoterLeavesOnlyIfTheOthersKeepAQuorum) {
    for (const NodeRemoval how : {NodeRemoval::deleted, NodeRemoval::replaced}) {
        EXPECT_TRUE(has_quorum_without_n1({"voter", "voter", "voter"}, how));
        EXPECT_TRUE(has_quorum_without_n1({"VOTER", "voter", "voter"}, how));
        EXPECT_TRUE(has_quorum_without_n1({"learner", "voter"}, how));
        EXPECT_FALSE(has_quorum_without_n1({"voter", "voter", "VOTER"}, how));
        EXPECT_FALSE(has_quorum_without_n1({"voter", "LEARNER"}, how));
        EXPECT_EQ(has_quorum_without_n1({"voter", "learner"}, how), how == NodeRemoval::deleted);
    }
}

}  // namespace
}  // namespace dnvme::daemon
