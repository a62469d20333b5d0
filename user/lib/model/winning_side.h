// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "model/places.h"

namespace dnvme::model {

using MemberTest = std::function<bool(const v1::LogicalDisk&)>;

/// Who goes on with a volume when its nodes reach the store and not each other. An owner elsewhere
/// waits by this rule, and the leader acts by it. No law rests on it. Pure.
///
/// Where legs have owners of their own, and all parts of the volume are on two nodes or in two
/// sites, it is the one side of these that some leg cannot do without: as a rule the first to
/// record a member of the other stale. Else it is the preferred site. Else it is nobody, and each
/// owner keeps what it has.
///
/// Before all that, where legs have owners of their own and can do without the nodes that are
/// isolated, it is all others; unless those are a whole side of two, or the whole preferred site.
class WinningSide {
  public:
    /// @p volume may be a leg or a front. Refers to both arguments, which must outlive it.
    WinningSide(const Places& places, const v1::Volume& volume);

    [[nodiscard]] bool has(const std::string& node) const;
    /// Whether it has @p node, and not the owner of the volume.
    [[nodiscard]] bool beats_owner(const std::string& node) const;
    /// Either of two sides could still win, by the next member that is recorded stale.
    [[nodiscard]] bool is_undecided() const { return is_undecided_; }
    /// Whether it is all nodes that are not isolated.
    [[nodiscard]] bool is_the_rest() const { return is_the_rest_; }
    /// "site a, which is preferred". Precondition: it has some node.
    [[nodiscard]] std::string words() const;

    /// Whether the node that has the legs is outside, and for some leg reaches none of the members
    /// that are in-sync on this side.
    [[nodiscard]] bool is_out_of_reach(const MemberTest& is_reached) const;
    /// Whether all legs could start with those members on this side that are there. Legs that are
    /// volumes always could: they come here by the same rule.
    [[nodiscard]] bool has_all_data(const MemberTest& is_there) const;
    /// Whether a change to @p node brings the volume to a side that has_all_data(). That takes
    /// force: an owner outside that is cut off could let go only by doing without the members in
    /// here.
    [[nodiscard]] bool is_entered_at(const std::string& node, const MemberTest& is_there) const;

  private:
    using Legs = std::vector<const v1::Volume*>;
    using Names = std::set<std::string>;

    [[nodiscard]] Names nodes_of(const Legs& legs) const;
    [[nodiscard]] bool leaves_out_isolated(const Legs& legs, const Names& nodes) const;
    void choose_of_two(const Legs& legs, const Names& nodes);
    /// None, unless they are exactly two.
    [[nodiscard]] Names two_sides_of(const Names& nodes) const;
    [[nodiscard]] std::size_t count_preferred(const Names& nodes) const;
    /// Whether some leg cannot do without the members that pass the test.
    [[nodiscard]] static bool need(const Legs& legs, const MemberTest& is_lost);
    [[nodiscard]] std::string side_of(const std::string& node) const;

    const Places& places_;
    const v1::Volume& volume_;
    std::string needed_;       ///< the side that alone has all data; empty: none
    bool is_site_ = true;      ///< else sides are nodes
    bool prefers_one_ = true;  ///< false: no preferred site tells two sides apart
    bool is_the_rest_ = false;
    bool is_undecided_ = false;
};

/// Whether @p node is isolated, and the others go on with @p volume.
inline bool is_left_out(const Places& places, const v1::Volume& volume, const std::string& node) {
    return places.is_isolated(node) && WinningSide(places, volume).is_the_rest();
}

}  // namespace dnvme::model
