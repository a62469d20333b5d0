// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "model/cluster.h"

namespace dnvme::lives {

/// The origin of a write. The greater of two senders is the more recent one.
struct Sender {
    std::uint64_t epoch = 0;  ///< the epoch in which the sender owns the leg
    int boots = 0;            ///< the boot count of its machine

    auto operator<=>(const Sender&) const = default;
};

/// Tracks which writes each member has, and collects violations of the invariants. Legs and members
/// are identified by uuid. It relies on neither the records nor the kernel state.
class Ledger {
  public:
    using Members = std::set<std::string>;

    /// Registers a new leg with these members.
    void format(const std::string& leg, const Members& members);
    /// A write from @p sender reaches a member (invariants 1 and 3).
    void land(const std::string& member, Sender sender);
    /// Whether a write of a more recent sender has reached the member.
    [[nodiscard]] bool is_past(const std::string& member, Sender sender) const;
    /// A write that reached @p members is acknowledged.
    void acknowledge(const std::string& leg, const Members& members);
    /// A host read is served from @p members (invariants 4 and 5).
    void read(const std::string& leg, const Members& members);
    /// The member loses its data, so a bitmap resynchronization no longer suffices.
    void wipe(const std::string& member) { writes_of_.erase(member); }
    /// The bitmap marks all that the member lacks, whatever it has.
    void mark_all(const std::string& member) { writes_of_[member] = 0; }
    /// The member rejoins with a bitmap resynchronization only.
    void take_back(const std::string& member);
    void copy(const std::string& from, const std::string& to) { writes_of_[to] = writes_of_[from]; }
    /// Checks that each in-sync member in @p cluster has all acknowledged writes (invariant 2).
    void check(const model::Cluster& cluster);

    void note(std::string violation) { violations_.push_back(std::move(violation)); }
    [[nodiscard]] const std::vector<std::string>& violations() const { return violations_; }

  private:
    [[nodiscard]] bool has_all(const std::string& leg, const std::string& member) const;

    std::map<std::string, std::uint64_t> writes_to_;  ///< acknowledged, by leg
    std::map<std::string, std::uint64_t> writes_of_;  ///< up to the first that it lacks, by member
    std::map<std::string, Sender> senders_;           ///< the latest that has written, by member
    std::vector<std::string> violations_;
};

}  // namespace dnvme::lives
