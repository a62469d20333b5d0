// SPDX-License-Identifier: Apache-2.0
#include "store/mirror.h"

#include <algorithm>

#include "store/codec.h"

namespace dnvme::store {

void Mirror::replace(Snapshot snapshot) {
    std::vector<std::string> gone;
    for (const auto& [key, entry] : entries_) {
        if (!std::ranges::binary_search(snapshot.entries, key, {}, &Entry::key)) {
            gone.push_back(key);
        }
    }
    for (const std::string& key : gone) {
        erase(key);
    }
    for (Entry& entry : snapshot.entries) {
        put(std::move(entry));
    }
    revision_ = snapshot.revision;
}

void Mirror::put(Entry entry) {
    SharedEntry& known = entries_[entry.key];
    if (!known || known->mod_revision != entry.mod_revision || known->value != entry.value) {
        note(entry.key);
        known = std::make_shared<const Entry>(std::move(entry));
    }
}

void Mirror::erase(const std::string& key) {
    if (entries_.erase(key) != 0) {
        note(key);
    }
}

void Mirror::note(const std::string& key) {
    journal_.push_back(key);
    ++position_;
    if (journal_.size() > kJournalKeys) {
        journal_.pop_front();
    }
}

Snapshot Mirror::list(const std::string& prefix) const {
    Snapshot snapshot{.revision = revision_, .entries = {}};
    for (auto entry = entries_.lower_bound(prefix);
         entry != entries_.end() && entry->first.starts_with(prefix); ++entry) {
        snapshot.entries.push_back(*entry->second);
    }
    return snapshot;
}

Delta Mirror::changes_after(std::uint64_t position) const {
    Delta delta{.revision = revision_,
                .position = position_,
                .is_complete = position == 0 || position_ - position > journal_.size()};
    if (delta.is_complete) {
        delta.entries = entries_;
    } else {
        for (auto key = journal_.end() - static_cast<std::ptrdiff_t>(position_ - position);
             key != journal_.end(); ++key) {
            const auto entry = entries_.find(*key);
            delta.entries[*key] = entry == entries_.end() ? nullptr : entry->second;
        }
    }
    std::erase_if(delta.entries, [](const auto& entry) { return !entry.first.starts_with(kRoot); });
    return delta;
}

Snapshot snapshot_of(const Delta& all) {
    Snapshot snapshot{.revision = all.revision, .entries = {}};
    snapshot.entries.reserve(all.entries.size());
    for (const auto& [key, entry] : all.entries) {
        snapshot.entries.push_back(*entry);
    }
    return snapshot;
}

}  // namespace dnvme::store
