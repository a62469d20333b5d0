// SPDX-License-Identifier: Apache-2.0
#include "operations/volume/volumes.h"

#include <fmt/format.h>

#include "model/frontends.h"
#include "model/owner_change.h"
#include "model/topology.h"
#include "model/validity.h"

namespace dnvme::daemon {

Status check_own(const v1::Volume& volume) {
    if (!model::is_part(volume)) {
        return {};
    }
    return fail(Code::precondition,
                fmt::format("volume '{}' is a {} of another volume: run the command on that volume",
                            volume.name(), volume.leg_of().empty() ? "frontend" : "leg"));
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
    if (auto valid = model::check_valid(context.cluster, *volume); !valid) {
        return pass(valid.error());
    }
    return volume;
}

std::set<std::string> bystanders(const Context& context, const v1::Volume& volume) {
    const model::Topology topology(context.cluster);
    std::set<std::string> nodes = offline_nodes(context);
    for (const v1::Volume* frontend : model::frontends_of(context.cluster, volume)) {
        if (!model::is_fence_complete(*frontend)) {
            nodes.erase(topology.node_of(*frontend));
        }
        if (!model::is_release_settled(*frontend)) {
            nodes.erase(topology.node_of(*frontend, frontend->owner_change().from()));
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
        fmt::format("{0}, a part of an earlier volume of this name, is still being deleted: try "
                    "again, or run 'dnvmectl volume delete {0}' to see the cause",
                    part));
}

}  // namespace dnvme::daemon
