// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <utility>

namespace dnvme::sys {

/// A cache for kernel objects that normally only dnvme changes. External changes are noticed when
/// an entry expires and is read again. Each probe refreshes only a share of the expired entries, so
/// that no single probe is slow.
template <class Key, class Value>
class Memory {
  public:
    /// @p lasts is the lifetime of an entry. 0 disables caching.
    explicit Memory(std::chrono::milliseconds lasts) : lasts_(lasts) {}

    /// Call at the start of each probe, to reset the refresh budget.
    void begin_probe() { left_ = std::max(kPart, known_.size() / kProbes); }
    /// Drops an entry. Call before any attempt to change @p key.
    void forget(const Key& key) { known_.erase(key); }
    /// Returns the cached value of @p key, or calls @p read, which returns a Result<Value>.
    template <class Read>
    auto get(const Key& key, const Read& read) -> decltype(read()) {
        const auto now = std::chrono::steady_clock::now();
        const auto known = known_.find(key);
        if (known != known_.end() && (now - known->second.second < lasts_ || !may_read_again()))
            return known->second.first;
        auto value = read();
        if (value)
            known_[key] = {*value, now};
        return value;
    }

  private:
    /// Each probe refreshes up to kPart entries, or 1/kProbes of all entries if that is more.
    static constexpr std::size_t kPart = 16;
    static constexpr std::size_t kProbes = 16;

    /// Takes one expired entry from the refresh budget. Returns false if the budget is used up.
    bool may_read_again() {
        const bool may = lasts_ == std::chrono::milliseconds(0) || left_ > 0;
        left_ -= left_ > 0 ? 1 : 0;
        return may;
    }

    const std::chrono::milliseconds lasts_;
    std::size_t left_ = kPart;  ///< remaining refresh budget of this probe
    std::map<Key, std::pair<Value, std::chrono::steady_clock::time_point>> known_;
};

}  // namespace dnvme::sys
