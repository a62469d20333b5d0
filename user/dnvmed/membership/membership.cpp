// SPDX-License-Identifier: Apache-2.0
#include "membership/membership.h"

#include <csignal>
#include <filesystem>

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "base/unix_time.h"
#include "cluster/open_store.h"
#include "store/notes.h"
#include "sys/transport/reachability.h"

namespace dnvme::daemon {

namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr std::chrono::seconds kPeriod{2};
constexpr std::chrono::seconds kRenewalPeriod{60};
/// The least time between two starts of an etcd that ends by itself.
constexpr std::chrono::seconds kStartPeriod{5};
constexpr std::chrono::milliseconds kRemovalPoll{200};
constexpr std::chrono::seconds kStoreTimeout{5};
/// Held by the one voter that is restarting.
constexpr const char* kRestartKey = "/dnvme/.etcd_restart";
constexpr std::chrono::seconds kRestartTimeout{30};
constexpr std::chrono::milliseconds kPeerProbeTimeout{500};
constexpr const char* kProbablyRemoved =
    "the other nodes refuse the certificate of this node, so it was probably removed from the "
    "cluster: see 'dnvmectl cluster members' on another node, then stop dnvmed here or run "
    "'dnvmectl cluster join' with a new token";

/// The state thread handles a signal only after its current call to the store.
bool is_stop_signal_pending() {
    sigset_t pending;
    return sigpending(&pending) == 0 &&
           (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

}  // namespace

Result<bool> has_moved(store::Store& local) {
    return local.list(store::kMovedKey).map([](const store::Snapshot& found) {
        return !found.entries.empty();
    });
}

Membership::Membership(const Config& config)
    : config_(with_callbacks(config)),
      files_(std::filesystem::absolute(config.store.path).parent_path() / "cluster") {}

Config Membership::with_callbacks(Config config) {
    config.store.is_stopping = [this] { return is_stopping_ || is_stop_signal_pending(); };
    config.store.outage_cause = [this] { return is_refused_ ? kProbablyRemoved : ""; };
    return config;
}

Result<std::unique_ptr<Membership>> Membership::open(const Config& config) {
    std::unique_ptr<Membership> membership(new Membership(config));
    if (config.store.path != ":memory:") {
        if (auto recovered = membership->recover(); !recovered) {
            return pass(recovered.error());
        }
        membership->thread_ = std::thread([self = membership.get()] { self->run(); });
    }
    return membership;
}

Membership::~Membership() {
    begin_stop();
    {
        const MutexLock lock(mutex_);
        stop_ = true;
        wake_.notify_all();
    }
    if (thread_.joinable()) {
        thread_.join();
    }
}

Status Membership::recover() {
    auto loaded = files_.load();
    if (!loaded || !*loaded) {
        return loaded ? Status() : pass(loaded.error());
    }
    v1::LocalMembership& state = **loaded;
    if (!state.active() && state.founder()) {
        const auto moved = store::open_sqlite(config_.store.path).and_then([](const auto& local) {
            return has_moved(*local);
        });
        if (!moved || !*moved) {
            return moved ? files_.remove_all() : pass(moved.error());
        }
        state.set_active(true);
    }
    if (state.active() && state.store_endpoints().empty() == manages_etcd()) {
        return fail(Code::invalid,
                    fmt::format("store.kind has changed since this node joined its cluster: change "
                                "it back, or move {} away to leave the cluster",
                                files_.directory()));
    }
    return set_state(state);
}

Config Membership::cluster_config() {
    Config config = config_;
    if (manages_etcd()) {
        config.store.kind = "etcd";
        config.store.ca = files_.etcd_trust();
        config.store.cert = files_.etcd_certificate();
        config.store.key = files_.key();
        config.store.current_endpoints = [this] {
            const MutexLock lock(mutex_);
            return std::vector(state_.store_endpoints().begin(), state_.store_endpoints().end());
        };
        config.store.endpoints = config.store.current_endpoints();
    }
    return config;
}

v1::LocalMembership Membership::state() {
    const MutexLock lock(mutex_);
    return state_;
}

Status Membership::publish(const v1::LocalMembership& state) {
    return files_.save(state).map([&] {
        const MutexLock lock(mutex_);
        state_ = state;
    });
}

Status Membership::set_state(const v1::LocalMembership& state) {
    const MutexLock working(work_);
    if (auto saved = publish(state); !saved || state.ca_certificate().empty()) {
        return saved;
    }
    auto options = etcd_options_of(cluster_config());
    if (!options) {
        return pass(options.error());
    }
    options->client += "+membership";
    options->timeout = kStoreTimeout;
    auto cluster = store::EtcdCluster::open(*options);
    auto store = store::open_etcd(*options);
    if (!cluster || !store) {
        return pass(cluster ? store.error() : cluster.error());
    }
    next_start_ = {};
    const MutexLock lock(mutex_);
    cluster_ = std::move(*cluster);
    store_ = std::move(*store);
    is_woken_ = true;
    wake_.notify_all();
    return {};
}

Status Membership::discard() {
    const MutexLock working(work_);
    etcd_.stop();
    const MutexLock lock(mutex_);
    state_.Clear();
    records_ = {};
    store_.reset();
    cluster_.reset();
    return files_.remove_all();
}

std::shared_ptr<store::Store> Membership::connection() {
    const MutexLock lock(mutex_);
    return store_;
}

Result<AccessRecords> Membership::read() {
    const auto store = connection();
    if (!store) {
        return fail(Code::precondition,
                    "this node has no cluster certificates: run 'dnvmectl cluster init' or "
                    "'dnvmectl cluster join' first");
    }
    auto records = load_access_records(*store);
    const MutexLock lock(mutex_);
    is_reachable_ = records.has_value();
    if (records && records->snapshot.revision >= records_.snapshot.revision) {
        records_ = *records;
    }
    return records;
}

Status Membership::write(const AccessRecords& read, const std::vector<store::Write>& writes) {
    const auto store = connection();
    return store ? write_access_records(*store, read, writes)
                 : fail(Code::precondition, "this node has left its cluster");
}

AccessRecords Membership::last_read() {
    const MutexLock lock(mutex_);
    return records_;
}

bool Membership::is_store_reachable() {
    const MutexLock lock(mutex_);
    return is_reachable_;
}

std::string Membership::problem() {
    const MutexLock lock(mutex_);
    return problem_;
}

v1::Membership Membership::view() {
    const MutexLock lock(mutex_);
    v1::Membership view;
    view.set_node(config_.node);
    for (const v1::Peer& peer : state_.peers()) {
        v1::PeerView& shown = *view.add_peers();
        shown.set_name(peer.name());
        shown.set_address(peer.address());
        shown.set_port(peer.port());
        if (const store::EtcdMember* member = member_of(members_, peer)) {
            shown.set_store_role(member->is_learner ? "learner" : "voter");
        } else {
            shown.set_store_role(members_.empty() && manages_etcd() ? "unknown" : "client");
        }
    }
    return view;
}

Result<bool> Membership::remove_peer(const std::string& name, bool dry_run) {
    if (!state().active()) {
        return false;
    }
    const auto records = read();
    if (!records) {
        return pass(records.error());
    }
    if (find_peer(records->peers, name) == nullptr || records->peers.size() == 1) {
        return false;
    }
    if (dry_run) {
        return true;
    }
    // The token of the node would otherwise readmit it until it expires.
    std::vector<store::Write> writes{{.key = peer_key(name), .value = std::nullopt}};
    for (const auto& [token, record] : records->credentials) {
        if (record.credential().used_by() == name) {
            writes.push_back({.key = credential_key(token), .value = std::nullopt});
        }
    }
    return write(*records, writes).and_then([&] { return wait_until_removed(name); }).map([] {
        return true;
    });
}

/// A node that removes itself loses the store, and may never see the result.
Status Membership::wait_until_removed(const std::string& name) {
    const auto end = SteadyClock::now() + kRestartTimeout * 2;
    auto reached_at = SteadyClock::now();
    while (find_peer(state().peers(), name) != nullptr) {
        reached_at = is_store_reachable() ? SteadyClock::now() : reached_at;
        if (name == config_.node && SteadyClock::now() > reached_at + kStoreTimeout * 2) {
            break;
        }
        if (SteadyClock::now() > end) {
            return fail(Code::precondition,
                        fmt::format("node '{}' is deleted, but still a voter of the store: keep it "
                                    "running until it has left 'dnvmectl cluster members'",
                                    name));
        }
        std::this_thread::sleep_for(kRemovalPoll);
    }
    return {};
}

void Membership::run() {
    while (true) {
        Status done;
        {
            const MutexLock working(work_);
            done = maintain();
        }
        const MutexLock lock(mutex_);
        const std::string problem = done ? "" : done.error().message();
        if (!done && problem != problem_) {
            spdlog::error("{}", problem);
        }
        problem_ = problem;
        const auto next = SteadyClock::now() + kPeriod;
        while (!stop_ && !is_woken_ && SteadyClock::now() < next) {
            wake_.wait_until(mutex_, next);
        }
        is_woken_ = false;
        if (stop_) {
            return;
        }
    }
}

/// Returns local errors only. The daemon reports an unreachable store, and etcd refuses member
/// changes routinely while the previous one settles.
Status Membership::maintain() {
    Status renewed;
    if (SteadyClock::now() >= next_renewal_) {
        renewed = files_.refresh(state(), unix_now());
        next_renewal_ = renewed ? SteadyClock::now() + kRenewalPeriod : next_renewal_;
    }
    Status running = supervise_etcd();
    if (const Status followed = state().active() ? follow_store() : Status(); !followed) {
        const Code code = followed.error().code();
        if (code == Code::internal || code == Code::no_space) {
            return followed;
        }
        spdlog::debug("membership: {}", followed.error().message());
    }
    return renewed ? running : renewed;
}

Status Membership::supervise_etcd() {
    const v1::LocalMembership now = state();
    if (!now.has_etcd() || etcd_.is_running()) {
        return {};
    }
    std::error_code error;
    if (now.etcd().started() && !std::filesystem::exists(files_.etcd_data() + "/member", error) &&
        !error) {
        spdlog::warn("{} is missing: this node rejoins etcd as a new member", files_.etcd_data());
        v1::LocalMembership without = now;
        without.clear_etcd();
        return publish(without);
    }
    if (SteadyClock::now() < next_start_) {
        return fail(Code::internal, "etcd ends soon after its start: see the log of dnvmed");
    }
    next_start_ = SteadyClock::now() + kStartPeriod;
    trust_current_at_ = SteadyClock::now();
    return etcd_.start(now, files_);
}

/// The data of an earlier member is removed only once etcd has listed its successor.
Status Membership::update(const v1::LocalMembership& before, const v1::LocalMembership& after) {
    if (before.SerializeAsString() == after.SerializeAsString()) {
        return {};
    }
    const bool is_new = after.has_etcd() && !after.etcd().started() &&
                        after.etcd().member_id() != before.etcd().member_id();
    if (is_new || !after.has_etcd()) {
        etcd_.stop();
        next_start_ = {};
    }
    return (is_new ? files_.remove_etcd_data() : Status()).and_then([&] { return publish(after); });
}

Status Membership::register_founder() {
    const v1::Peer self = state().self();
    const Status done = read().and_then([&](const AccessRecords& records) {
        return records.peers.empty()
                   ? write(records,
                           {{.key = peer_key(self.name()), .value = self.SerializeAsString()}})
                   : Status();
    });
    return done || done.error().code() == Code::conflict ? Status() : done;
}

Status Membership::follow_store() {
    const v1::LocalMembership before = state();
    if (before.founder() && last_read().peers.empty()) {
        if (auto registered = register_founder(); !registered) {
            return registered;
        }
    }
    if (manages_etcd()) {
        return follow_etcd();
    }
    const auto records = read();
    if (!records) {
        return pass(records.error());
    }
    v1::LocalMembership after = before;
    *after.mutable_peers() = records->peers;
    return update(before, after);
}

Status Membership::follow_etcd() {
    const auto cluster = [&] {
        const MutexLock lock(mutex_);
        return cluster_;
    }();
    const auto members = cluster->list();
    note_refusal(!members && is_refused_by_peers());
    if (!members) {
        const MutexLock lock(mutex_);
        is_reachable_ = false;
        return pass(members.error());
    }
    // Read after the members, so that the member of a new node never appears without its peer.
    const auto records = read();
    if (!records || records->peers.empty()) {
        return records ? Status() : pass(records.error());
    }
    const PeerList& peers = records->peers;
    const v1::LocalMembership before = state();
    v1::LocalMembership after = before;
    follow_members(after, peers, *members);
    if (auto updated = update(before, after); !updated) {
        return updated;
    }
    {
        const MutexLock lock(mutex_);
        members_ = *members;
    }
    if (etcd_.is_running() && etcd_.trust() != trusted_issuers(after)) {
        return restart_etcd(!member_of(*members, after.self())->is_learner);
    }
    trust_current_at_ = SteadyClock::now();
    const MemberChange change = next_member_change(after, peers, *members);
    switch (change.kind) {
        case MemberChange::add:
            return find_etcd()
                .map_error(
                    [](const Error& error) { return Error(Code::internal, error.message()); })
                .and_then(
                    [&](const auto&) { return cluster->add_learner(etcd_peer_url(after.self())); });
        case MemberChange::promote:
            return cluster->promote(change.id).map(
                [] { spdlog::info("this node is an etcd voter"); });
        case MemberChange::remove:
            return cluster->remove(change.id).map(
                [&] { spdlog::info("removed the etcd member {:x}", change.id); });
        case MemberChange::none:
            break;
    }
    return supervise_etcd();
}

/// Whether the etcd member of another node accepts TCP but fails the TLS handshake, and none
/// completes it. A removed node cannot read the store, so it has no better evidence.
bool Membership::is_refused_by_peers() {
    const v1::LocalMembership now = state();
    auto options = etcd_options_of(cluster_config());
    bool is_refused = false;
    for (const v1::Peer& peer : now.peers()) {
        if (!options || options->is_stopping()) {
            return is_refused_;
        }
        if (peer.name() == now.self().name() ||
            !sys::probe_portal(peer.address(), etcd_client_port(peer), kPeerProbeTimeout)) {
            continue;
        }
        options->endpoints = {etcd_client_url(peer)};
        const auto handshake = store::try_handshake(*options);
        if (handshake == store::Handshake::completed) {
            return false;
        }
        is_refused |= handshake == store::Handshake::failed;
    }
    return is_refused;
}

void Membership::note_refusal(bool is_refused) {
    if (!is_refused_.exchange(is_refused) && is_refused) {
        spdlog::error("{}", kProbablyRemoved);
    }
}

/// The restart also ends the connections of a removed node.
Status Membership::restart_etcd(bool is_voter) {
    const v1::LocalMembership now = state();
    // A removed node could have left the lock behind, to keep its access.
    if (!is_voter || SteadyClock::now() > trust_current_at_ + kRestartTimeout * 4) {
        trust_current_at_ = SteadyClock::now();
        return etcd_.start(now, files_);
    }
    const auto store = connection();
    const auto lease = store->grant(kRestartTimeout);
    if (!lease) {
        return pass(lease.error());
    }
    Status done = store
                      ->transact({{.key = kRestartKey, .mod_revision = 0}},
                                 {{.key = kRestartKey, .value = config_.node, .lease = *lease}})
                      .map([](std::int64_t /*revision*/) {});
    if (done) {
        done = etcd_.start(now, files_)
                   .and_then([&] { return etcd_options_of(cluster_config()); })
                   .and_then([&](store::EtcdOptions own) {
                       own.endpoints = {etcd_client_url(now.self())};
                       own.current_endpoints = nullptr;
                       own.timeout = kRestartTimeout / 2;
                       return store::EtcdCluster::open(own);
                   })
                   .and_then([](const auto& own) { return own->list(); })
                   .map([](const EtcdMembers& /*members*/) {});
    }
    const Status released = store->revoke(*lease);
    return done ? released : done;
}

}  // namespace dnvme::daemon
