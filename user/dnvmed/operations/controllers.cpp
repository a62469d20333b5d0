// SPDX-License-Identifier: Apache-2.0
#include "operations/controllers.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "base/unix_time.h"
#include "departure.h"
#include "elsewhere.h"
#include "model/controller_nodes.h"
#include "model/fronts.h"
#include "model/handover.h"
#include "model/places.h"
#include "model/redundancy.h"
#include "model/spread.h"
#include "operations/afterwards.h"
#include "operations/standbys.h"
#include "operations/volumes.h"

namespace dnvme::daemon {

namespace {

constexpr std::uint32_t kFewest = 2;

Status check(const v1::Volume& volume, std::uint32_t count) {
    if (!model::is_spread(volume)) {
        return fail(Code::precondition,
                    fmt::format("volume '{}' has one active controller: --standbys says how many "
                                "more it has",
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

/// Of a volume that all its controllers serve, one after the other: each finds the others as they
/// will be.
class Fronts {
  public:
    Fronts(const Context& context, const v1::Volume& first, Intent& intent)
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
        auto fronts = model::fronts_of(cluster_, first_);
        std::erase_if(fronts, [](const v1::Volume* front) { return front->retires(); });
        return fronts;
    }
    [[nodiscard]] Status check_none_grows() const;
    Status add();
    Status retire();
    void record(const v1::Volume& front, std::string words) {
        intent_.notes.push_back(std::move(words));
        intent_.owners.push_back(front.uuid());
        intent_.edits.emplace_back(cluster_.volumes[front.name()] = front);
    }

    const Context& context_;
    const v1::Volume& first_;
    Intent& intent_;
    model::Cluster cluster_ = context_.cluster;
};

Status Fronts::check_none_grows() const {
    for (const v1::Volume* front : model::fronts_of(cluster_, first_)) {
        if (auto rests = check_at_rest(*front); !rests) {
            return rests;
        }
    }
    return {};
}

Status Fronts::add() {
    if (auto rests = check_none_grows(); !rests) {
        return rests;
    }
    const Context now{cluster_, context_.disks, context_.heads, context_.node, context_.statuses};
    const auto nodes = model::nodes_for_controller(for_controllers(now, first_), first_);
    if (nodes.empty()) {
        return fail(Code::precondition,
                    "a further controller has nowhere to go: every node has one of its controllers "
                    "already, is offline, excluded, or takes nothing new");
    }
    v1::Volume front = model::further_front(cluster_, first_);
    if (front.front() >= model::kMaxActives) {
        return fail(Code::conflict, "a controller has yet to go: see 'dnvmectl job list'");
    }
    return check_free_part(cluster_, front.name())
        .and_then([&] { return model::add_controllers(cluster_, front, nodes.front(), 0, {}); })
        .map([&] {
            added.push_back(front.uuid());
            record(front, fmt::format("controller {} comes to node {}: hosts connect to it there",
                                      front.front(), nodes.front()));
        });
}

/// The last one, but rather one that is lost, or else serves nobody. The first has the record of
/// the volume.
Status Fronts::retire() {
    const model::Places places(context_.cluster);
    const auto is_offline = [&](const v1::Volume& one) {
        return !context_.statuses.online.contains(places.node_of(one));
    };
    const auto fronts = staying();
    v1::Volume front = **std::ranges::max_element(fronts, {}, [&](const v1::Volume* one) {
        return std::tuple(one->front() != 0, is_offline(*one), one->shut(), one->front());
    });
    if (is_offline(front) && !model::is_shut_off(front)) {
        return fail(Code::precondition,
                    fmt::format("controller {} would go, and its node is offline: first 'dnvmectl "
                                "volume failover {} --force'",
                                front.front(), front.name()));
    }
    if (!front.shut()) {
        if (!is_served_without(cluster_, context_.statuses, front)) {
            return fail(Code::precondition,
                        fmt::format("controller {} would go, and no other one serves it on a node "
                                    "that stays",
                                    front.front()));
        }
        if (auto reached = check_hosts_have_another(cluster_, context_.statuses, front); !reached) {
            return reached;
        }
        model::shut(front);
        front.mutable_handover()->set_reason("the volume is to have fewer controllers");
        model::record_decision(front, unix_now_ms());
    }
    front.set_retires(true);
    record(front, fmt::format("controller {} on node {} goes: hosts disconnect from it{}",
                              front.front(), places.node_of(front),
                              is_offline(front) ? ", before the volume is resized" : ""));
    return {};
}

/// Shows the volume once the leader has erased the fronts that go, and those @p added serve.
auto show_changed(const v1::Volume& volume, std::vector<std::string> added) {
    return [volume, added = std::move(added),
            shown = show(volume)](const Observation& seen) -> Result<std::optional<v1::Event>> {
        for (const v1::Volume* front : model::fronts_of(seen.cluster, volume)) {
            const VolumeState state = volume_state(seen, *front);
            const bool serves =
                state.health == v1::HEALTH_OK || state.health == v1::HEALTH_DEGRADED;
            if (front->retires() || (!serves && std::ranges::count(added, front->uuid()) != 0)) {
                return fail(
                    Code::conflict,
                    fmt::format("controller {} {} yet: it {} (dnvmed goes on trying)",
                                front->front(), front->retires() ? "is not gone" : "does not serve",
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
    Fronts fronts(context, volume, intent);
    if (auto changed = fronts.change_to(count); !changed) {
        return pass(changed.error(), fmt::format("volume '{}'", volume.name()));
    }
    intent.is_awaited = true;
    intent.finish = show_changed(volume, std::move(fronts.added));
    return {};
}

}  // namespace dnvme::daemon
