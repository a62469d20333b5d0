// SPDX-License-Identifier: Apache-2.0
#include "isolation.h"

#include <algorithm>
#include <set>

#include <spdlog/spdlog.h>

#include "model/places.h"
#include "model/redundancy.h"

namespace dnvme::daemon {

namespace {

/// Where @p node connects to the others that are online and have parts of volumes with several
/// active controllers; none if it has no such part itself. Further nodes may be hosts, on another
/// network.
std::vector<v1::Portal> portals_of_partners(const store::Loaded& records, const std::string& node) {
    const model::Places places(records.cluster);
    std::set<std::string> partners;
    for (const auto& [name, volume] : records.cluster.volumes) {
        if (model::is_spread(volume) || !volume.leg_of().empty()) {
            partners.merge(places.nodes_of(volume));
        }
    }
    if (partners.erase(node) == 0) {
        return {};
    }
    std::vector<v1::Portal> portals;
    for (const auto& [name, other] : records.cluster.nodes) {
        if (partners.contains(name) && records.statuses.online.contains(name) &&
            !other.portals().empty()) {
            portals.push_back(other.portals(0));
        }
    }
    return portals;
}

}  // namespace

void Isolation::look(store::Loaded& records, const plan::KernelState& actual) {
    const bool has_broken =
        std::ranges::any_of(actual.connections, [](const auto& one) { return !one.second.live; });
    if ((has_broken || is_isolated_) && clock_() >= known_until_) {
        ask(records);
    }
    if (is_isolated_) {
        records.cluster.isolated.insert(node_);
    } else {
        records.cluster.isolated.erase(node_);
    }
}

void Isolation::ask(const store::Loaded& records) {
    const std::vector<v1::Portal> portals = portals_of_partners(records, node_);
    const bool was_isolated = std::exchange(is_isolated_, portals.size() > 1 && !knock_(portals));
    known_until_ = clock_() + (is_isolated_ ? kUnanswered : kAnswered);
    if (is_isolated_ && !was_isolated) {
        spdlog::warn("this node is isolated: none of {} others answers at its first portal",
                     portals.size());
    } else if (was_isolated && !is_isolated_) {
        spdlog::info("this node counts as isolated no more");
    }
}

}  // namespace dnvme::daemon
