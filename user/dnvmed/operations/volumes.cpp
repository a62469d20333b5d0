// SPDX-License-Identifier: Apache-2.0
#include "operations/volumes.h"

#include <fmt/format.h>

#include "model/fronts.h"
#include "model/handover.h"
#include "model/places.h"
#include "view.h"

namespace dnvme::daemon {

std::set<std::string> bystanders(const Context& context, const v1::Volume& volume) {
    const model::Places places(context.cluster);
    std::set<std::string> nodes = offline_nodes(context);
    for (const v1::Volume* front : model::fronts_of(context.cluster, volume)) {
        if (!model::is_shut_off(*front)) {
            nodes.erase(places.node_of(*front));
        }
        if (!model::has_let_go(*front)) {
            nodes.erase(places.node_of(*front, front->handover().from()));
        }
    }
    return nodes;
}

decltype(Intent::finish) show_volume(const std::string& name) {
    return [name](const Observation& seen) -> Result<std::optional<v1::Event>> {
        const auto volume = find(seen.cluster.volumes, "volume", name);
        if (!volume) {
            return pass(volume.error());
        }
        v1::Event event;
        *event.mutable_volume() = view_volume(seen, *volume);
        return std::optional(event);
    };
}

decltype(Intent::finish) show_served(const std::string& name) {
    return [show = show_volume(name)](const Observation& seen) {
        auto event = show(seen);
        if (event && (*event)->volume().health() == v1::HEALTH_DOWN) {
            event = fail(Code::conflict, fmt::format("its owner does not serve it yet: it {} "
                                                     "(dnvmed goes on trying)",
                                                     (*event)->volume().problem()));
        }
        return event;
    };
}

}  // namespace dnvme::daemon
