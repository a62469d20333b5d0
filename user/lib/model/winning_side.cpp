// SPDX-License-Identifier: Apache-2.0
#include "model/winning_side.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "model/handover.h"
#include "model/redundancy.h"

namespace dnvme::model {

WinningSide::WinningSide(const Places& places, const v1::Volume& volume)
    : places_(places), volume_(volume) {
    if (const auto legs = places.legs_of_whole(volume); !legs.empty())
        choose_by_legs(legs);
}

/// A third side may reach both others, and then nothing has to move.
void WinningSide::choose_by_legs(const std::vector<const v1::Volume*>& legs) {
    std::set<std::string> nodes;
    for (const v1::Volume* front : places_.above(*legs.front()))
        nodes.merge(places_.controller_nodes(*front));
    for (const v1::Volume* leg : legs)
        nodes.merge(places_.nodes_of(*leg));
    is_site_ = nodes.size() > 2;
    std::set<std::string> sides;
    for (const std::string& node : nodes)
        sides.insert(side_of(node));
    if (sides.size() != 2 || sides.contains(""))
        return;
    std::erase_if(sides, [&](const std::string& side) {
        return std::ranges::none_of(legs, [&](const v1::Volume* leg) { return needs(*leg, side); });
    });
    const auto is_preferred = [this](const auto& node) {
        return places_.is_preferred(volume_, node);
    };
    prefers_one_ =
        std::ranges::any_of(nodes, is_preferred) && !std::ranges::all_of(nodes, is_preferred);
    if (sides.size() == 1)
        needed_ = *sides.begin();
    is_undecided_ = sides.empty() && !prefers_one_;
}

std::string WinningSide::side_of(const std::string& node) const {
    return is_site_ ? places_.site_of(node) : node;
}

bool WinningSide::needs(const v1::Volume& leg, const std::string& side) const {
    return std::ranges::any_of(leg.legs(), [&](const v1::Leg& array) {
        std::vector<bool> rest;
        for (const v1::LogicalDisk& member : array.members())
            rest.push_back(side_of(places_.node_of(member)) != side);
        return !is_enough(leg, array, rest);
    });
}

bool WinningSide::has(const std::string& node) const {
    return needed_.empty() ? prefers_one_ && places_.is_preferred(volume_, node)
                           : side_of(node) == needed_;
}

bool WinningSide::beats_owner(const std::string& node) const {
    return has(node) && !has(places_.node_of(volume_));
}

bool WinningSide::is_entered_at(const std::string& node, const MemberTest& is_there) const {
    return beats_owner(node) && has_all_data(is_there);
}

std::string WinningSide::words() const {
    if (needed_.empty())
        return fmt::format("site {}, which is preferred", volume_.placement().preferred_site());
    return fmt::format("{} {}, which alone has all the data", is_site_ ? "site" : "node", needed_);
}

bool WinningSide::is_out_of_reach(const MemberTest& is_reached) const {
    const auto counts = [this](const v1::LogicalDisk& member) {
        return member.sync() == v1::LogicalDisk::IN_SYNC && has(places_.node_of(member));
    };
    const auto is_cut_off = [&](const v1::Leg& leg) {
        return std::ranges::any_of(leg.members(), counts) &&
               std::ranges::none_of(leg.members(), [&](const v1::LogicalDisk& member) {
                   return counts(member) && is_reached(member);
               });
    };
    return !has(places_.node_with_legs(volume_)) && std::ranges::any_of(volume_.legs(), is_cut_off);
}

bool WinningSide::has_all_data(const MemberTest& is_there) const {
    return is_spread(volume_) || std::ranges::all_of(volume_.legs(), [&](const v1::Leg& leg) {
               std::vector<bool> there;
               for (const v1::LogicalDisk& member : leg.members())
                   there.push_back(has(places_.node_of(member)) && is_there(member));
               return is_enough(volume_, leg, there);
           });
}

}  // namespace dnvme::model
