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

/// Whose a write is. Of two the greater one comes later.
struct Sender {
    std::uint64_t epoch = 0;  ///< under which it has the leg
    int boots = 0;            ///< of its machine

    auto operator<=>(const Sender&) const = default;
};

/// Which member has which writes, and what was seen that the laws forbid. By uuids of legs and of
/// members. It believes no record and no kernel.
class Ledger {
  public:
    using Members = std::set<std::string>;

    /// These are all that a new leg has.
    void format(const std::string& leg, const Members& members);
    /// Something comes to a member from @p sender (L1, L3).
    void land(const std::string& member, Sender sender);
    /// Whether something of a later one has come to it.
    [[nodiscard]] bool is_past(const std::string& member, Sender sender) const;
    /// A write that @p members have got.
    void acknowledge(const std::string& leg, const Members& members);
    /// A host is answered with what these have (L4, L5).
    void read(const std::string& leg, const Members& members);
    /// No bitmap tells what it lacks.
    void wipe(const std::string& member) { writes_of_.erase(member); }
    /// It is to get only what a bitmap tells.
    void take_back(const std::string& member);
    void copy(const std::string& from, const std::string& to) { writes_of_[to] = writes_of_[from]; }
    /// Whoever is in-sync by @p cluster has all that was acknowledged (L2).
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
