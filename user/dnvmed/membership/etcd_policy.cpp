// SPDX-License-Identifier: Apache-2.0
#include "membership/etcd_policy.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace dnvme::daemon {

namespace {

constexpr int kMaxVoters = 5;
constexpr std::uint32_t kClientPortBelowApi = 2;

std::string endpoint_at(const v1::Peer& peer, std::uint32_t ports_below) {
    const bool is_ipv6 = peer.address().find(':') != std::string::npos;
    return fmt::format("{}:{}", is_ipv6 ? "[" + peer.address() + "]" : peer.address(),
                       peer.port() - ports_below);
}

/// An even number of voters tolerates no more failures than one voter less.
int wanted_voters(int nodes) {
    return std::min(kMaxVoters, nodes - (nodes + 1) % 2);
}

/// A member that has not started has no name. etcd matches members by URL, so any name will do.
std::string initial_cluster(const v1::Peer& self, const EtcdMembers& members) {
    std::vector<std::string> entries;
    for (const store::EtcdMember& member : members) {
        const bool is_self = member.peer_url == etcd_peer_url(self);
        entries.push_back(fmt::format(
            "{}={}", is_self ? self.name() : fmt::format("{}+{:x}", member.name, member.id),
            member.peer_url));
    }
    return fmt::format("{}", fmt::join(entries, ","));
}

void follow_own_member(v1::LocalMembership& self, const EtcdMembers& members) {
    const store::EtcdMember* own = member_of(members, self.self());
    const bool is_known = own != nullptr && self.has_etcd() &&
                          (self.etcd().member_id() == own->id || self.etcd().member_id() == 0);
    if (!is_known) {
        self.clear_etcd();
        if (own == nullptr || !own->name.empty()) {
            return;
        }
        self.mutable_etcd()->set_initial_cluster(initial_cluster(self.self(), members));
    }
    self.mutable_etcd()->set_member_id(own->id);
    self.mutable_etcd()->set_started(!own->name.empty());
}

}  // namespace

std::string api_endpoint(const v1::Peer& peer) {
    return endpoint_at(peer, 0);
}

std::string etcd_peer_url(const v1::Peer& peer) {
    return "https://" + endpoint_at(peer, 1);
}

std::string etcd_client_url(const v1::Peer& peer) {
    return "https://" + endpoint_at(peer, kClientPortBelowApi);
}

std::uint16_t etcd_client_port(const v1::Peer& peer) {
    return static_cast<std::uint16_t>(peer.port() - kClientPortBelowApi);
}

const v1::Peer* find_peer(const PeerList& peers, const std::string& name) {
    const auto found = std::find_if(peers.begin(), peers.end(),
                                    [&](const v1::Peer& peer) { return peer.name() == name; });
    return found == peers.end() ? nullptr : &*found;
}

const store::EtcdMember* member_of(const EtcdMembers& members, const v1::Peer& peer) {
    const auto found =
        std::ranges::find(members, etcd_peer_url(peer), &store::EtcdMember::peer_url);
    return found == members.end() ? nullptr : &*found;
}

bool is_trusted(const PeerList& peers, const v1::Peer& self) {
    const v1::Peer* found = find_peer(peers, self.name());
    return found != nullptr && found->issuer() == self.issuer();
}

Status check_quorum_without(const v1::Membership& view, const store::Statuses& statuses,
                            const std::string& node, NodeRemoval removal) {
    bool is_voter = false;
    bool has_successor = view.peers_size() == 1;
    int voters = 0;
    int online_voters = 0;
    for (const v1::PeerView& peer : view.peers()) {
        const bool votes = peer.store_role() == "voter" || peer.store_role() == "unknown";
        const bool is_online =
            statuses.online.contains(peer.name()) || statuses.without_modules.contains(peer.name());
        if (peer.name() == node) {
            is_voter = votes;
            continue;
        }
        voters += votes ? 1 : 0;
        online_voters += votes && is_online ? 1 : 0;
        has_successor |= is_online && peer.store_role() == "learner";
    }
    if (!is_voter || 2 * online_voters > voters ||
        (voters == 0 && has_successor && removal == NodeRemoval::deleted)) {
        return {};
    }
    return fail(
        Code::precondition,
        fmt::format("the store would lose its quorum without node '{}': start or delete the "
                    "offline nodes, or add a node; see 'dnvmectl cluster members'",
                    node));
}

MemberChange next_member_change(const v1::LocalMembership& self, const PeerList& peers,
                                const EtcdMembers& members) {
    if (!is_trusted(peers, self.self())) {
        return {};
    }
    int voters = 0;
    const v1::Peer* last_voter = nullptr;
    EtcdMembers others = members;
    for (const v1::Peer& peer : peers) {
        if (const auto* member = member_of(members, peer);
            member != nullptr && !member->is_learner) {
            voters++;
            last_voter = &peer;
        }
        std::erase_if(others, [&](const auto& one) { return one.peer_url == etcd_peer_url(peer); });
    }
    const store::EtcdMember* stale = others.empty() ? nullptr : &others.front();
    if (stale != nullptr && (voters > 0 || stale->is_learner)) {
        return {.kind = MemberChange::remove, .id = stale->id};
    }
    const store::EtcdMember* own = member_of(members, self.self());
    if (own == nullptr) {
        const bool has_room = voters < std::min(peers.size(), kMaxVoters) &&
                              std::ranges::none_of(members, &store::EtcdMember::is_learner);
        return {.kind = has_room ? MemberChange::add : MemberChange::none};
    }
    // A member that has lost its data has forgotten its votes, and must return under a new ID.
    // etcd cannot demote, so a surplus voter also leaves, and returns as a learner.
    if (!self.has_etcd() ||
        (voters > wanted_voters(peers.size()) && last_voter->name() == self.self().name())) {
        return {.kind = MemberChange::remove, .id = own->id};
    }
    if (own->is_learner && !own->name.empty() && voters < wanted_voters(peers.size())) {
        return {.kind = MemberChange::promote, .id = own->id};
    }
    return {};
}

void follow_members(v1::LocalMembership& self, const PeerList& peers, const EtcdMembers& members) {
    PeerList trusted = peers;
    for (const v1::Peer& old : self.peers()) {
        const store::EtcdMember* member = member_of(members, old);
        if (find_peer(peers, old.name()) == nullptr && member != nullptr && !member->is_learner) {
            *trusted.Add() = old;
        }
    }
    *self.mutable_peers() = trusted;
    std::vector<std::string> endpoints;
    // A learner serves no clients, but it may be the only voter when the list is needed.
    for (const bool learners : {false, true}) {
        for (const v1::Peer& peer : trusted) {
            const store::EtcdMember* member = member_of(members, peer);
            if (member != nullptr && member->is_learner == learners) {
                endpoints.push_back(etcd_client_url(peer));
            }
        }
    }
    if (!endpoints.empty()) {
        self.mutable_store_endpoints()->Assign(endpoints.begin(), endpoints.end());
    }
    follow_own_member(self, members);
}

}  // namespace dnvme::daemon
