// SPDX-License-Identifier: Apache-2.0
#include "operations/volume/multi_active_design.h"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/uuid.h"
#include "model/controller_nodes.h"
#include "model/frontends.h"
#include "model/multi_active.h"
#include "model/roles.h"
#include "model/topology.h"
#include "operations/volume/volumes.h"

namespace dnvme::daemon {

namespace {

/// Builds the records of a multi-active volume.
class Spread {
  public:
    /// @p whole must have its legs but no controllers.
    Spread(model::Cluster cluster, const v1::VolumeSpec& spec, v1::Volume whole)
        : cluster_(std::move(cluster)), spec_(spec), whole_(std::move(whole)) {}

    /// Returns the requested volume, then its further frontends, then its legs.
    Result<std::vector<v1::Volume>> make(const std::string& preferred_owner,
                                         std::uint32_t standbys);

  private:
    Status choose_nodes(const std::string& preferred_owner, std::uint32_t count);
    std::size_t choose_owner(const v1::Leg& leg);
    Result<v1::Volume> make_leg(int number, std::uint32_t standbys);
    Result<std::vector<v1::Volume>> make_top(const std::vector<v1::Volume>& legs,
                                             std::uint32_t standbys);
    Result<std::vector<v1::Volume>> make_frontends(const std::vector<v1::Volume>& legs);
    [[nodiscard]] std::vector<std::string> behind(std::size_t owner, std::uint32_t count) const;
    Status settle_at(v1::Volume& volume, std::size_t owner, std::uint32_t standbys);

    model::Cluster cluster_;  ///< includes the records built so far
    const v1::VolumeSpec& spec_;
    const v1::Volume whole_;
    std::vector<std::string> nodes_;  ///< the nodes that own legs come first
    std::vector<int> owned_;          ///< number of legs, for each of those nodes
};

/// The first of the chosen nodes get the controllers of the volume.
Status Spread::choose_nodes(const std::string& preferred_owner, std::uint32_t count) {
    const auto usable = static_cast<std::size_t>(std::ranges::count_if(
        cluster_.nodes, [](const auto& entry) { return !entry.second.has_evacuation(); }));
    if (usable < count) {
        return fail(Code::precondition,
                    fmt::format("{} active controllers and their standbys need {} nodes, but the "
                                "number of eligible nodes is {}",
                                spec_.actives(), count, usable));
    }
    nodes_ = {preferred_owner};
    const auto others = model::standby_nodes(cluster_, whole_, preferred_owner, count - 1);
    if (!others) {
        return pass(others.error());
    }
    nodes_.insert(nodes_.end(), others->begin(), others->end());
    owned_.assign(spec_.actives(), 0);
    return {};
}

/// Chooses the node with the fewest legs. Ties go to the node with the most members of this leg.
std::size_t Spread::choose_owner(const v1::Leg& leg) {
    const model::Topology topology(cluster_);
    const auto members_at = [&](std::size_t node) {
        return std::ranges::count_if(leg.members(), [&](const v1::LogicalDisk& member) {
            return topology.node_of(member) == nodes_[node];
        });
    };
    std::size_t best = 0;
    for (std::size_t node = 1; node < owned_.size(); ++node) {
        if (std::pair(owned_[node], -members_at(node)) < std::pair(owned_[best], -members_at(best)))
            best = node;
    }
    ++owned_[best];
    return best;
}

/// The nodes for standbys: those that follow @p owner, round-robin. If neither they nor the owner
/// are in the preferred site, the last one is replaced by the first node, which is in that site.
std::vector<std::string> Spread::behind(std::size_t owner, std::uint32_t count) const {
    const model::Topology topology(cluster_);
    const auto is_preferred = [&](const auto& node) { return topology.is_preferred(whole_, node); };
    std::vector<std::string> others;
    for (std::size_t i = 1; i <= count; ++i) {
        others.push_back(nodes_[(owner + i) % nodes_.size()]);
    }
    if (!others.empty() && is_preferred(nodes_[0]) && !is_preferred(nodes_[owner]) &&
        std::ranges::none_of(others, is_preferred)) {
        others.back() = nodes_[0];
    }
    return others;
}

Status Spread::settle_at(v1::Volume& volume, std::size_t owner, std::uint32_t standbys) {
    const std::vector<std::string> others = behind(owner, standbys);
    model::add_standbys(cluster_, volume, nodes_[owner], standbys, others);
    cluster_.volumes[volume.name()] = volume;
    return {};
}

Result<v1::Volume> Spread::make_leg(int number, std::uint32_t standbys) {
    const v1::Leg& leg = whole_.legs(number);
    v1::Volume volume = whole_;
    volume.set_uuid(make_uuid());
    model::make_leg_of(volume, whole_, static_cast<std::uint32_t>(number));
    volume.set_size_bytes(leg.size_bytes());
    volume.mutable_legs()->Clear();
    *volume.add_legs() = leg;
    if (auto free = check_free_part(cluster_, volume.name()); !free) {
        return pass(free.error());
    }
    if (auto settled = settle_at(volume, choose_owner(leg), standbys); !settled) {
        return pass(settled.error());
    }
    if (auto can = model::check_controller_in_preferred(model::Topology(cluster_), volume); !can) {
        return pass(can.error());
    }
    return volume;
}

Result<std::vector<v1::Volume>> Spread::make(const std::string& preferred_owner,
                                             std::uint32_t standbys) {
    const std::uint32_t count = std::max(spec_.actives(), standbys + 1);
    if (auto chosen = choose_nodes(preferred_owner, count); !chosen) {
        return pass(chosen.error());
    }
    std::vector<v1::Volume> legs;
    for (int i = 0; i < whole_.legs_size(); ++i) {
        auto leg = make_leg(i, standbys);
        if (!leg) {
            return pass(leg.error());
        }
        legs.push_back(std::move(*leg));
    }
    auto made = spec_.mode() == v1::MODE_ACTIVE_ACTIVE
                    ? make_frontends(legs)
                    : make_top(legs, std::min(count - 1, model::kMaxStandbys));
    if (made) {
        made->insert(made->end(), legs.begin(), legs.end());
    }
    return made;
}

/// Builds the top-level volume for active-standby mode.
Result<std::vector<v1::Volume>> Spread::make_top(const std::vector<v1::Volume>& legs,
                                                 std::uint32_t standbys) {
    v1::Volume top = whole_;
    model::stand_on(top, legs);
    if (auto settled = settle_at(top, 0, standbys); !settled) {
        return pass(settled.error());
    }
    return std::vector<v1::Volume>{std::move(top)};
}

/// Builds one frontend on each node that owns legs.
Result<std::vector<v1::Volume>> Spread::make_frontends(const std::vector<v1::Volume>& legs) {
    v1::Volume first = whole_;
    first.set_mode(v1::MODE_ACTIVE_ACTIVE);
    model::stand_on(first, legs);
    std::vector<v1::Volume> frontends{first};
    for (std::uint32_t number = 1; number < spec_.actives(); ++number) {
        frontends.push_back(model::make_frontend(first, number, legs));
    }
    for (v1::Volume& frontend : frontends) {
        if (auto free = check_free_part(cluster_, frontend.name()); !free) {
            return pass(free.error());
        }
        if (auto settled = settle_at(frontend, model::frontend_number(frontend), 0); !settled) {
            return pass(settled.error());
        }
    }
    return frontends;
}

}  // namespace

Result<std::vector<v1::Volume>> design_multi_active(const model::Cluster& cluster,
                                                    const v1::VolumeSpec& spec, v1::Volume whole,
                                                    const std::string& preferred_owner,
                                                    std::uint32_t standbys) {
    return Spread(cluster, spec, std::move(whole)).make(preferred_owner, standbys);
}

}  // namespace dnvme::daemon
