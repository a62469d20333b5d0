// SPDX-License-Identifier: Apache-2.0
#include "model/frontends.h"

#include <algorithm>

#include "base/uuid.h"
#include "model/controllers.h"
#include "model/find_uuid.h"
#include "model/multi_active.h"

namespace dnvme::model {

v1::Volume make_frontend(const v1::Volume& first, std::uint32_t number,
                         const std::vector<v1::Volume>& legs) {
    v1::Volume frontend;
    frontend.set_uuid(make_uuid());
    frontend.set_size_bytes(first.size_bytes());
    frontend.set_chunk_bytes(first.chunk_bytes());
    frontend.set_epoch(1);
    frontend.set_mode(first.mode());
    make_frontend_of(frontend, first, number);
    frontend.set_id_range(number);
    stand_on(frontend, legs);
    return frontend;
}

v1::Volume further_frontend(const Cluster& cluster, const v1::Volume& first) {
    std::uint32_t number = 0;
    for (const v1::Volume* frontend : frontends_of(cluster, first))
        number += frontend_number(*frontend) == number ? 1 : 0;
    std::vector<v1::Volume> legs;
    for (const v1::Volume* leg : legs_of(cluster, first))
        legs.push_back(*leg);
    return make_frontend(first, number, legs);
}

std::vector<const v1::Volume*> frontends_of(const Cluster& cluster, const v1::Volume& volume) {
    if (!is_active_active(volume))
        return {&volume};
    std::vector<const v1::Volume*> frontends;
    for (const auto& [name, other] : cluster.volumes) {
        if (is_active_active(other) && !other.has_leg_of() &&
            namespace_of(other) == namespace_of(volume))
            frontends.push_back(&other);
    }
    std::sort(frontends.begin(), frontends.end(), [](const auto* a, const auto* b) {
        return frontend_number(*a) < frontend_number(*b);
    });
    return frontends;
}

bool is_growing(const Cluster& cluster, const v1::Volume& volume) {
    return std::ranges::any_of(frontends_of(cluster, volume),
                               [](const v1::Volume* frontend) { return frontend->has_growth(); });
}

const v1::Volume& first_frontend(const Cluster& cluster, const v1::Volume& volume) {
    if (!volume.has_frontend_of())
        return volume;
    const v1::Volume* first = find_uuid(cluster.volumes, volume.frontend_of().volume_uuid());
    return first == nullptr ? volume : *first;
}

std::set<std::string> attached_hosts(const Cluster& cluster, const v1::Volume& volume) {
    std::set<std::string> nqns;
    for (const std::string& name : first_frontend(cluster, volume).hosts()) {
        const auto host = cluster.hosts.find(name);
        if (host != cluster.hosts.end() && !host->second.deleting())
            nqns.insert(host->second.nqn());
    }
    return nqns;
}

}  // namespace dnvme::model
