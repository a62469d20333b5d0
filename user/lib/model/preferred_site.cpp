// SPDX-License-Identifier: Apache-2.0
#include "model/preferred_site.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/controllers.h"
#include "model/handover.h"
#include "model/redundancy.h"

namespace dnvme::model {

bool is_cut_off_from_preferred(const Places& places, const v1::Volume& volume,
                               const MemberTest& is_reached) {
    const auto counts = [&](const v1::LogicalDisk& member) {
        return member.sync() == v1::LogicalDisk::IN_SYNC &&
               places.is_preferred(volume, places.node_of(member));
    };
    const auto is_cut_off = [&](const v1::Leg& leg) {
        return std::ranges::any_of(leg.members(), counts) &&
               std::ranges::none_of(leg.members(), [&](const v1::LogicalDisk& member) {
                   return counts(member) && is_reached(member);
               });
    };
    return !volume.placement().preferred_site().empty() &&
           !places.is_preferred(volume, places.node_of(volume)) &&
           std::ranges::any_of(volume.legs(), is_cut_off);
}

bool has_all_in_preferred(const Places& places, const v1::Volume& volume,
                          const MemberTest& is_there) {
    return is_spread(volume) || std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
               std::vector<bool> there;
               for (const v1::LogicalDisk& member : leg.members())
                   there.push_back(places.is_preferred(volume, places.node_of(member)) &&
                                   is_there(member));
               return is_enough(volume, leg, there);
           });
}

Status check_controller_in_preferred(const Places& places, const v1::Volume& volume) {
    if (volume.placement().preferred_site().empty())
        return {};
    std::vector<std::string> nodes;
    for (std::uint32_t number = 0; has_controller(volume, number); number++) {
        nodes.push_back(places.node_of(volume, number));
        if (places.is_preferred(volume, nodes.back()))
            return {};
    }
    return fail(Code::precondition,
                fmt::format("{} '{}' has no controller on a node with the label site={}; those "
                            "that it has are on {}{}",
                            volume.leg_of().empty() ? "volume" : "leg", volume.name(),
                            volume.placement().preferred_site(), fmt::join(nodes, ", "),
                            volume.leg_of().empty() ? "" : ": ask for more --standbys"));
}

}  // namespace dnvme::model
