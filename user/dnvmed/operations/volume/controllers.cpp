// SPDX-License-Identifier: Apache-2.0
#include "operations/volume/controllers.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "base/unix_time.h"
#include "ha/evacuation.h"
#include "model/controller_nodes.h"
#include "model/frontends.h"
#include "model/multi_active.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/roles.h"
#include "model/topology.h"
#include "operations/completion.h"
#include "operations/volume/standbys.h"
#include "operations/volume/volumes.h"
#include "status/remote_status.h"

namespace dnvme::daemon {

namespace {

constexpr std::uint32_t kFewest = 2;

Status check(const v1::Volume& volume, std::uint32_t count) {
    if (!model::is_multi_active(volume)) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' has one active controller: use --standbys to change "
                                "the number of its other controllers",
                                volume.name()));
    }
    const std::uint32_t most =
        model::is_active_active(volume) ? model::kMaxActives : model::kMaxStandbys + 1;
    if (count < kFewest || count > most) {
        return fail(Code::invalid, fmt::format("{} controllers are not possible: expected {} to {}",
                                               count, kFewest, most));
    }
    return {};
}

/// Adds or removes the frontends of an active-active volume one at a time. Each step sees the
/// result of the previous ones.
class Frontends {
  public:
    Frontends(const Context& context, v1::Volume& first, Intent& intent)
        : context_(context), first_(first), intent_(intent) {}

    Status change_to(std::uint32_t count) {
        Status changed;
        while (changed && staying().size() != count) {
            changed = staying().size() < count ? add() : retire();
        }
        return changed;
    }
    std::vector<std::string> added;  ///< uuids

  private:
    [[nodiscard]] std::vector<const v1::Volume*> staying() const {
        auto frontends = model::frontends_of(cluster_, first_);
        std::erase_if(frontends, [](const v1::Volume* frontend) { return frontend->retires(); });
        return frontends;
    }
    [[nodiscard]] Status check_none_grows() const;
    Status add();
    Status retire();
    void record(const v1::Volume& frontend, std::string words) {
        intent_.notes.push_back(std::move(words));
        intent_.owners.push_back(frontend.uuid());
        intent_.edits.emplace_back(cluster_.volumes[frontend.name()] = frontend);
    }

    const Context& context_;
    v1::Volume& first_;
    Intent& intent_;
    model::Cluster cluster_ = context_.cluster;
};

Status Frontends::check_none_grows() const {
    for (const v1::Volume* frontend : model::frontends_of(cluster_, first_)) {
        if (auto rests = check_at_rest(*frontend); !rests) {
            return rests;
        }
    }
    return {};
}

Status Frontends::add() {
    if (auto rests = check_none_grows(); !rests) {
        return rests;
    }
    const Context now{cluster_, context_.disks, context_.heads, context_.node, context_.statuses};
    const auto nodes = model::nodes_for_controller(for_controllers(now, first_), first_);
    if (nodes.empty()) {
        return fail(
            Code::precondition,
            "no node is eligible for another controller: every node already has a controller of "
            "the volume, is offline, is excluded, or accepts no new placements");
    }
    v1::Volume frontend = model::further_frontend(cluster_, first_);
    if (model::frontend_number(frontend) >= model::kMaxActives) {
        return fail(Code::conflict, "a controller is still being removed: see 'dnvmectl job list'");
    }
    return check_free_part(cluster_, frontend.name()).map([&] {
        model::settle(cluster_, frontend, nodes.front());
        frontend.set_id_range(model::take_id_range(first_, model::frontends_of(cluster_, first_)));
        added.push_back(frontend.uuid());
        record(frontend, fmt::format("controller {} is added on node {}",
                                     model::frontend_number(frontend), nodes.front()));
    });
}

/// Retires an offline frontend, else a fenced one, else the last one. The first frontend is kept,
/// because it holds the record of the volume.
Status Frontends::retire() {
    const model::Topology topology(context_.cluster);
    const auto is_offline = [&](const v1::Volume& one) {
        return !context_.statuses.online.contains(topology.node_of(one));
    };
    const auto frontends = staying();
    v1::Volume frontend = **std::ranges::max_element(frontends, {}, [&](const v1::Volume* one) {
        return std::tuple(model::frontend_number(*one) != 0, is_offline(*one), one->fenced(),
                          model::frontend_number(*one));
    });
    if (is_offline(frontend) && !model::is_fence_complete(frontend)) {
        return fail(Code::precondition,
                    fmt::format("controller {} would be removed, but its node is offline: first "
                                "run 'dnvmectl volume failover {} --force'",
                                model::frontend_number(frontend), frontend.name()));
    }
    if (!frontend.fenced()) {
        if (!is_served_without(cluster_, context_.statuses, frontend)) {
            return fail(Code::precondition,
                        fmt::format("controller {} would be removed, but no other controller "
                                    "serves the volume on a node that stays in service",
                                    model::frontend_number(frontend)));
        }
        if (auto reached = check_hosts_have_another(cluster_, context_.statuses, frontend);
            !reached) {
            return reached;
        }
        model::fence(frontend);
        frontend.mutable_owner_change()->set_reason("the number of controllers was reduced");
        model::record_decision(frontend, unix_now_ms());
    }
    frontend.set_retires(true);
    // Hosts may keep its controller IDs after its record is erased.
    first_.set_last_id_range(std::max(first_.last_id_range(), frontend.id_range()));
    record(frontend, fmt::format("controller {} on node {} is removed: hosts without the host "
                                 "service must disconnect from it{}",
                                 model::frontend_number(frontend), topology.node_of(frontend),
                                 is_offline(frontend) ? " before the volume is resized" : ""));
    return {};
}

/// Returns the view of the volume when the leader has erased the retired frontends, and those in @p
/// added serve I/O.
auto show_changed(const v1::Volume& volume, std::vector<std::string> added) {
    return [volume, added = std::move(added),
            shown = show(volume)](const Observation& seen) -> Result<std::optional<v1::Event>> {
        for (const v1::Volume* frontend : model::frontends_of(seen.cluster, volume)) {
            const VolumeState state = volume_state(seen, *frontend);
            const bool serves =
                state.health == v1::HEALTH_OK || state.health == v1::HEALTH_DEGRADED;
            if (frontend->retires() ||
                (!serves && std::ranges::count(added, frontend->uuid()) != 0)) {
                return fail(Code::conflict,
                            fmt::format("controller {} {} yet: it {} (dnvmed keeps retrying)",
                                        model::frontend_number(*frontend),
                                        frontend->retires() ? "is not removed" : "does not serve",
                                        state.problem));
            }
        }
        return shown(seen);
    };
}

}  // namespace

Status set_controllers(const Context& context, v1::Volume& volume, std::uint32_t count,
                       Intent& intent) {
    if (auto possible = check(volume, count); !possible) {
        return possible;
    }
    intent.owners = {volume.uuid()};
    if (!model::is_active_active(volume)) {
        return change_standbys(context, volume, count - 1, {}).map([&](auto notes) {
            intent.notes = std::move(notes);
        });
    }
    Frontends frontends(context, volume, intent);
    if (auto changed = frontends.change_to(count); !changed) {
        return pass(changed.error(), fmt::format("volume '{}'", volume.name()));
    }
    intent.is_awaited = true;
    intent.finish = show_changed(volume, std::move(frontends.added));
    return {};
}

}  // namespace dnvme::daemon
