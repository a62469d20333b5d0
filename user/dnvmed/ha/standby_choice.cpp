// SPDX-License-Identifier: Apache-2.0
#include "ha/standby_choice.h"

#include <algorithm>
#include <tuple>

#include "ha/stuck_owner.h"
#include "model/controllers.h"
#include "model/owner_change.h"

namespace dnvme::daemon {

std::vector<std::uint32_t> eligible_standbys(const model::Topology& topology, HealthReport health,
                                             const v1::Volume& volume) {
    std::vector<std::uint32_t> eligible;
    for (std::uint32_t number = 0; model::has_controller(volume, number); ++number) {
        const std::string node = topology.node_of(volume, number);
        if (number != volume.owner() && health.is_online(node) && !topology.is_evacuating(node) &&
            model::may_change_owner(volume, number)) {
            eligible.push_back(number);
        }
    }
    return eligible;
}

std::vector<std::uint32_t> fit_standbys(const model::Topology& topology, HealthReport health,
                                        const v1::Volume& volume) {
    std::vector<std::uint32_t> fit = eligible_standbys(topology, health, volume);
    std::erase_if(fit, [&](std::uint32_t number) {
        return why_unfit(topology, health, volume, topology.node_of(volume, number)).has_value();
    });
    return fit;
}

std::optional<std::uint32_t> best_standby(const model::Topology& topology, HealthReport health,
                                          const v1::Volume& volume,
                                          const std::vector<std::uint32_t>& able) {
    const auto merit = [&](std::uint32_t number) {
        const std::string node = topology.node_of(volume, number);
        return std::tuple(!why_unfit(topology, health, volume, node),
                          health.count_hosts(node, volume).value_or(0),
                          topology.is_preferred(volume, node),
                          !topology.has_member_on(volume, node, v1::LogicalDisk::STALE));
    };
    const auto best = std::ranges::max_element(able, {}, merit);
    return best == able.end() ? std::nullopt : std::optional(*best);
}

}  // namespace dnvme::daemon
