// SPDX-License-Identifier: Apache-2.0
#include "store/etcd_list.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "store/codec.h"
#include "store/etcd_client.h"
#include "store/etcd_messages.h"

namespace dnvme::store {

namespace {

/// etcd notifies watchers of a transaction at about the same time as it responds to it. The wait is
/// long nevertheless, because scans would add to the load that makes a watch late.
constexpr std::chrono::milliseconds kDeliveryTimeout{500};
constexpr std::chrono::milliseconds kSharedDeliveryTimeout{20};

}  // namespace

Result<Delta> EtcdList::changes_after(std::uint64_t position, std::int64_t revision) {
    if (auto updated = update(revision); !updated) {
        return pass(updated.error(), "read the store");
    }
    MutexLock lock(mutex_);
    Delta delta = mirror_.changes_after(position);
    std::erase_if(delta.entries, [](const auto& entry) { return is_own_key(entry.first); });
    return delta;
}

Status EtcdList::update(std::int64_t revision) {
    const auto wanted = revision == kNewest ? read_revision() : revision;
    if (!wanted || (*wanted != kNewest && wait_for_watch(*wanted))) {
        return wanted.map([](std::int64_t /*revision*/) {});
    }
    return read_changes().and_then(
        [this](bool is_done) { return is_done ? Status() : read_all(); });
}

Result<std::int64_t> EtcdList::read_revision() {
    Connection known;
    std::int64_t known_revision = 0;
    {
        MutexLock lock(mutex_);
        if (!is_watched_ || is_shared_) {
            return kNewest;
        }
        known = connection_;
        known_revision = mirror_.revision();
    }
    etcdserverpb::RangeRequest request;
    request.set_key(kClusterKey);
    request.set_keys_only(true);
    etcdserverpb::RangeResponse response;
    return etcd_.range(request, response).map([&] {
        const auto& header = response.header();
        const bool is_same = known == Connection{etcd_.losses(), header.raft_term()} &&
                             header.revision() >= known_revision;
        return is_same ? header.revision() : kNewest;
    });
}

bool EtcdList::wait_for_watch(std::int64_t revision) {
    MutexLock lock(mutex_);
    const auto end =
        std::chrono::steady_clock::now() + (is_shared_ ? kSharedDeliveryTimeout : kDeliveryTimeout);
    while (is_watched_ && connection_.losses == etcd_.losses()) {
        if (mirror_.revision() >= revision) {
            return true;
        }
        if (std::chrono::steady_clock::now() >= end) {
            is_watched_ = false;
            break;
        }
        applied_.wait_until(mutex_, end);
    }
    return false;
}

/// etcd counts all keys, also those that it does not send. After a deletion, the mirror has more.
Result<bool> EtcdList::read_changes() {
    Connection known;
    std::int64_t known_revision = 0;
    {
        MutexLock lock(mutex_);
        known = connection_;
        known_revision = mirror_.revision();
    }
    if (known.raft_term == 0) {
        return false;
    }
    etcdserverpb::RangeRequest request;
    set_prefix(kRoot, request);
    request.set_min_mod_revision(known_revision + 1);
    etcdserverpb::RangeResponse response;
    if (auto read = etcd_.range(request, response); !read) {
        return pass(read.error());
    }
    const auto& header = response.header();
    MutexLock lock(mutex_);
    if (known != Connection{etcd_.losses(), header.raft_term()} || known != connection_ ||
        header.revision() < known_revision) {
        return false;
    }
    if (header.revision() <= mirror_.revision()) {
        return true;
    }
    auto count = static_cast<std::int64_t>(mirror_.size());
    for (const auto& kv : response.kvs()) {
        count += mirror_.contains(kv.key()) ? 0 : 1;
    }
    if (count != response.count()) {
        return false;
    }
    is_shared_ = response.kvs().empty() || is_shared_;
    for (const auto& kv : response.kvs()) {
        mirror_.put(to_entry(kv));
    }
    mirror_.set_revision(header.revision());
    return true;
}

/// Of concurrent listings, the newest one is kept.
Status EtcdList::read_all() {
    const std::uint64_t losses = etcd_.losses();
    etcdserverpb::RangeRequest request;
    set_prefix(kRoot, request);
    etcdserverpb::RangeResponse response;
    if (auto read = etcd_.range(request, response); !read) {
        return read;
    }
    Snapshot snapshot{.revision = response.header().revision(), .entries = {}};
    std::ranges::transform(response.kvs(), std::back_inserter(snapshot.entries), to_entry);
    const Connection connection{losses, response.header().raft_term()};
    MutexLock lock(mutex_);
    const bool is_newer = connection == connection_ ? snapshot.revision > mirror_.revision()
                                                    : losses >= connection_.losses;
    if (is_newer) {
        connection_ = connection;
        mirror_.replace(std::move(snapshot));
    }
    return {};
}

void EtcdList::apply_events(std::int64_t after, const etcdserverpb::WatchResponse& response) {
    MutexLock lock(mutex_);
    const std::int64_t known = mirror_.revision();
    is_watched_ = connection_.raft_term == response.header().raft_term() && after <= known;
    for (const auto& event : response.events()) {
        if (!is_watched_ || event.kv().mod_revision() <= known) {
            continue;
        }
        if (event.type() == etcdserverpb::Event::PUT) {
            mirror_.put(to_entry(event.kv()));
        } else {
            mirror_.erase(event.kv().key());
        }
        mirror_.set_revision(event.kv().mod_revision());
    }
    applied_.notify_all();
}

}  // namespace dnvme::store
