// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "store/store.h"

namespace dnvme::store {

/// An in-memory copy of a store, with a journal of the latest changed keys. Both implementations of
/// Store answer Store::changes_after() from one. Not thread-safe.
class Mirror {
  public:
    /// A reader that falls behind by more changes gets all entries again.
    static constexpr std::size_t kJournalKeys = 4096;

    /// Replaces all entries. Only those that differ count as changed.
    void replace(Snapshot snapshot);
    void put(Entry entry);
    void erase(const std::string& key);
    void set_revision(std::int64_t revision) { revision_ = revision; }

    [[nodiscard]] std::int64_t revision() const { return revision_; }
    [[nodiscard]] std::size_t size() const { return entries_.size(); }
    [[nodiscard]] bool contains(const std::string& key) const { return entries_.contains(key); }
    [[nodiscard]] Snapshot list(const std::string& prefix) const;
    /// See Store::changes_after().
    [[nodiscard]] Delta changes_after(std::uint64_t position) const;

  private:
    void note(const std::string& key);

    std::int64_t revision_ = 0;
    std::map<std::string, SharedEntry> entries_;
    std::deque<std::string> journal_;
    std::uint64_t position_ = 1;  ///< after the last key in journal_
};

/// Converts a Delta that is complete.
Snapshot snapshot_of(const Delta& all);

}  // namespace dnvme::store
