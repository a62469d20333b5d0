// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "model/topology.h"

namespace dnvme::model {

using MemberTest = std::function<bool(const v1::LogicalDisk&)>;

/// Decides which side keeps a volume when its nodes can reach the store but not each other. An
/// owner on the losing side waits, and the leader acts on the result. No invariant depends on it.
/// Pure.
///
/// The first rule that applies selects the winner:
/// 1. Multi-active volume whose legs can run without the isolated nodes: all other nodes win,
///    unless the isolated nodes are one of exactly two sides or the whole preferred site.
/// 2. Multi-active volume on exactly two nodes or two sites: the only side that some leg depends on
///    wins. Usually this is the first side to mark a member of the other side stale.
/// 3. The preferred site wins.
/// 4. No side wins, and each owner keeps its volume.
class TieBreaker {
  public:
    /// @p volume may be a leg or a frontend. Both arguments must outlive this object.
    TieBreaker(const Topology& topology, const v1::Volume& volume);

    [[nodiscard]] bool has(const std::string& node) const;
    /// Whether the winning side includes @p node but not the owner of the volume.
    [[nodiscard]] bool beats_owner(const std::string& node) const;
    /// Whether either of two sides can still win, depending on which member is marked stale next.
    [[nodiscard]] bool is_undecided() const { return is_undecided_; }
    /// Whether the winning side consists of all nodes that are not isolated.
    [[nodiscard]] bool is_the_rest() const { return is_the_rest_; }
    /// Describes the winning side for messages. Precondition: the side is not empty.
    [[nodiscard]] std::string words() const;

    /// Whether the node that has the legs is outside the winning side and, for some leg, reaches no
    /// in-sync member on that side.
    [[nodiscard]] bool is_out_of_reach(const MemberTest& is_reached) const;
    /// Whether all legs could start from the available members on the winning side. Always true for
    /// leg volumes, which move to that side by the same rule.
    [[nodiscard]] bool has_all_data(const MemberTest& is_there) const;
    /// Whether an owner change to @p node moves the volume into a winning side that has_all_data().
    /// Such a change must be forced: a partitioned owner could release the legs only by dropping
    /// the members on that side.
    [[nodiscard]] bool is_entered_at(const std::string& node, const MemberTest& is_there) const;

  private:
    using Legs = std::vector<const v1::Volume*>;
    using Names = std::set<std::string>;

    [[nodiscard]] Names nodes_of(const Legs& legs) const;
    [[nodiscard]] bool leaves_out_isolated(const Legs& legs, const Names& nodes) const;
    void choose_of_two(const Legs& legs, const Names& nodes);
    /// Returns the sides if there are exactly two, and an empty set otherwise.
    [[nodiscard]] Names two_sides_of(const Names& nodes) const;
    [[nodiscard]] std::size_t count_preferred(const Names& nodes) const;
    /// Whether some leg depends on the members for which @p is_lost is true.
    [[nodiscard]] static bool need(const Legs& legs, const MemberTest& is_lost);
    [[nodiscard]] std::string side_of(const std::string& node) const;

    const Topology& topology_;
    const v1::Volume& volume_;
    std::string needed_;       ///< the only side that has all data; empty if there is none
    bool is_site_ = true;      ///< sides are sites; false: sides are nodes
    bool prefers_one_ = true;  ///< false: the preferred site does not distinguish two sides
    bool is_the_rest_ = false;
    bool is_undecided_ = false;
};

/// Whether @p node is isolated and the other nodes keep @p volume.
inline bool is_left_out(const Topology& topology, const v1::Volume& volume,
                        const std::string& node) {
    return topology.is_isolated(node) && TieBreaker(topology, volume).is_the_rest();
}

}  // namespace dnvme::model
