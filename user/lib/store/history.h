// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/result.h"
#include "store/store.h"

namespace dnvme::store {

/// An in-memory log of the latest revisions, for the watches of an embedded store. It drops the
/// oldest revisions when it exceeds its size limit. Not thread-safe.
class History {
  public:
    static constexpr std::size_t kMostBytes = 16U << 20U;

    /// @p revision is the current revision of the store. Earlier events are unknown.
    explicit History(std::int64_t revision, std::size_t most_bytes = kMostBytes)
        : most_bytes_(most_bytes), first_(revision + 1), last_(revision) {}

    /// Adds all events of @p revision, which must be newer than all earlier ones.
    void add(std::int64_t revision, std::vector<Event> events);
    /// Errors: invalid (the revision is in the future).
    Status forget_before(std::int64_t revision);
    /// Returns the events under @p prefix at revision @p from or later. Errors: compacted.
    [[nodiscard]] Result<std::vector<Event>> since(const std::string& prefix,
                                                   std::int64_t from) const;
    /// Revision of the last event, or the initial revision if there is none.
    [[nodiscard]] std::int64_t revision() const { return last_; }

  private:
    void drop_oldest_revision();

    std::size_t most_bytes_;
    std::int64_t first_;  ///< oldest revision whose events are all present
    std::int64_t last_;
    std::size_t bytes_ = 0;
    std::deque<Event> events_;
};

}  // namespace dnvme::store
