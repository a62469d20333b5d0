// SPDX-License-Identifier: Apache-2.0
#include "store/etcd_list.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "store/etcd_client.h"
#include "store/etcd_messages.h"

namespace dnvme::store {

namespace {

/// etcd notifies watchers of a transaction at about the same time as it responds to it.
constexpr std::chrono::milliseconds kUntilHeard{20};

std::vector<Entry> entries_in(const etcdserverpb::RangeResponse& response) {
    std::vector<Entry> entries;
    std::ranges::transform(response.kvs(), std::back_inserter(entries), to_entry);
    return entries;
}

/// Of entries with the same key the one in @p changed. Both are sorted by key.
std::vector<Entry> merge(const std::vector<Entry>& changed, const std::vector<Entry>& known) {
    std::vector<Entry> merged;
    std::ranges::set_union(changed, known, std::back_inserter(merged), {}, &Entry::key,
                           &Entry::key);
    return merged;
}

}  // namespace

Result<Snapshot> EtcdList::read(std::int64_t revision) {
    Result<Shared> now = revision == kNewest ? nullptr : heard(revision);
    if (!*now) {
        now = ask();
    }
    if (!now) {
        return pass(now.error(), "read the store");
    }
    Snapshot snapshot{.revision = (*now)->revision, .entries = {}};
    std::ranges::copy_if((*now)->entries, std::back_inserter(snapshot.entries),
                         [](const Entry& entry) { return !is_own_key(entry.key); });
    return snapshot;
}

Result<EtcdList::Shared> EtcdList::ask() {
    const Shared before = recall();
    auto now = before ? read_changes(*before) : Result<Shared>(nullptr);
    if (now && !*now) {
        now = read_all();
    }
    if (now) {
        keep(*now);
    }
    return now;
}

Result<EtcdList::Shared> EtcdList::read_all() {
    const std::uint64_t losses = etcd_.losses();
    etcdserverpb::RangeRequest request;
    set_prefix(prefix_, request);
    etcdserverpb::RangeResponse response;
    if (auto read = etcd_.range(request, response); !read) {
        return pass(read.error());
    }
    return std::make_shared<const Known>(Known{.revision = response.header().revision(),
                                               .entries = entries_in(response),
                                               .losses = losses,
                                               .raft_term = response.header().raft_term()});
}

/// etcd counts all entries, also those that it does not send: where something was deleted, more are
/// known than there are.
Result<EtcdList::Shared> EtcdList::read_changes(const Known& known) {
    etcdserverpb::RangeRequest request;
    set_prefix(prefix_, request);
    request.set_min_mod_revision(known.revision + 1);
    etcdserverpb::RangeResponse response;
    if (auto read = etcd_.range(request, response); !read) {
        return pass(read.error());
    }
    const bool is_same = etcd_.losses() == known.losses &&
                         response.header().raft_term() == known.raft_term &&
                         response.header().revision() >= known.revision;
    if (!is_same) {
        return nullptr;
    }
    std::vector<Entry> entries = merge(entries_in(response), known.entries);
    if (static_cast<std::int64_t>(entries.size()) != response.count()) {
        return nullptr;
    }
    return std::make_shared<const Known>(Known{.revision = response.header().revision(),
                                               .entries = std::move(entries),
                                               .losses = known.losses,
                                               .raft_term = known.raft_term});
}

void EtcdList::hear(std::int64_t after, const etcdserverpb::WatchResponse& response) {
    MutexLock lock(mutex_);
    is_watched_ = known_ && known_->raft_term == response.header().raft_term() && after <= heard_;
    if (!is_watched_) {
        return;
    }
    for (const auto& event : response.events()) {
        if (event.kv().mod_revision() > heard_) {
            changed_[event.kv().key()] = event.type() == etcdserverpb::Event::PUT
                                             ? std::optional(to_entry(event.kv()))
                                             : std::nullopt;
        }
    }
    heard_ = std::max(heard_, response.events().rbegin()->kv().mod_revision());
    has_heard_.notify_all();
}

EtcdList::Shared EtcdList::heard(std::int64_t revision) {
    {
        MutexLock lock(mutex_);
        const auto end = std::chrono::steady_clock::now() + kUntilHeard;
        while (is_watched_ && heard_ < revision && std::chrono::steady_clock::now() < end) {
            has_heard_.wait_until(mutex_, end);
        }
        if (!is_watched_) {
            return nullptr;
        }
    }
    const Shared known = recall();
    return known->revision >= revision && known->losses == etcd_.losses() ? known : nullptr;
}

EtcdList::Shared EtcdList::recall() {
    MutexLock lock(mutex_);
    if (changed_.empty()) {
        return known_;
    }
    Known known = *known_;
    std::vector<Entry> written;
    for (const auto& [key, entry] : changed_) {
        if (entry) {
            written.push_back(*entry);
        }
    }
    const auto changed = std::exchange(changed_, {});
    std::erase_if(known.entries, [&](const Entry& entry) { return changed.contains(entry.key); });
    known.entries = merge(written, known.entries);
    known.revision = heard_;
    known_ = std::make_shared<const Known>(std::move(known));
    return known_;
}

/// Keeps the newest listing from any caller.
void EtcdList::keep(const Shared& known) {
    MutexLock lock(mutex_);
    if (!known_ || known_->losses != known->losses || known_->raft_term != known->raft_term ||
        heard_ < known->revision) {
        known_ = known;
        changed_.clear();
        heard_ = known->revision;
    }
}

}  // namespace dnvme::store
