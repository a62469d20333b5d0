// SPDX-License-Identifier: Apache-2.0
#include "standby_choice.h"

#include <algorithm>
#include <tuple>

#include "stuck_owner.h"

namespace dnvme::daemon {

std::optional<int> count_hosts(const store::Statuses& statuses, const std::string& node,
                               const v1::Volume& volume) {
    const auto status = statuses.online.find(node);
    if (status == statuses.online.end()) {
        return std::nullopt;
    }
    for (const v1::ConnectedHosts& hosts : status->second.connected()) {
        if (std::ranges::count(hosts.volumes(), volume.uuid()) != 0) {
            return hosts.addresses_size();
        }
    }
    return std::nullopt;
}

std::optional<std::uint32_t> best_standby(const model::Places& places,
                                          const store::Statuses& statuses, const v1::Volume& volume,
                                          const std::vector<std::uint32_t>& able) {
    const auto merit = [&](std::uint32_t number) {
        const std::string node = places.node_of(volume, number);
        return std::tuple(!why_unfit(places, statuses, volume, node),
                          count_hosts(statuses, node, volume).value_or(0),
                          places.is_preferred(volume, node),
                          !places.has_member_on(volume, node, v1::LogicalDisk::STALE));
    };
    const auto best = std::ranges::max_element(able, {}, merit);
    return best == able.end() ? std::nullopt : std::optional(*best);
}

}  // namespace dnvme::daemon
