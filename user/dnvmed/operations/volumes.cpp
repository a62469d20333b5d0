// SPDX-License-Identifier: Apache-2.0
#include "operations/volumes.h"

#include <fmt/format.h>

#include "model/fronts.h"
#include "model/handover.h"
#include "model/places.h"
#include "model/sense.h"

namespace dnvme::daemon {

Status check_own(const v1::Volume& volume) {
    if (!model::is_part(volume)) {
        return {};
    }
    return fail(Code::precondition,
                fmt::format("volume '{}' is a {} of another: do it with that one", volume.name(),
                            volume.leg_of().empty() ? "front" : "leg"));
}

Result<v1::Volume> find_own_volume(const Context& context, const std::string& name) {
    auto volume = find(context.cluster.volumes, "volume", name);
    if (!volume) {
        return volume;
    }
    if (auto own = check_own(*volume); !own) {
        return pass(own.error());
    }
    if (auto stays = check_not_deleting("volume", *volume); !stays) {
        return pass(stays.error());
    }
    if (auto sense = model::check_sense(context.cluster, *volume); !sense) {
        return pass(sense.error());
    }
    return volume;
}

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

Status check_free_part(const model::Cluster& cluster, const std::string& part) {
    if (!cluster.volumes.contains(part)) {
        return {};
    }
    return fail(
        Code::precondition,
        fmt::format("{0}, a part of an earlier volume of this name, is still being deleted: "
                    "try again, or see what 'dnvmectl volume delete {0}' says",
                    part));
}

}  // namespace dnvme::daemon
