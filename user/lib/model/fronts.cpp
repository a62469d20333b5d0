// SPDX-License-Identifier: Apache-2.0
#include "model/fronts.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/uuid.h"
#include "model/controllers.h"
#include "model/find_uuid.h"
#include "model/spread.h"

namespace dnvme::model {

std::string front_name(const std::string& volume, std::uint32_t number) {
    return fmt::format("{}/front{}", volume, number);
}

v1::Volume make_front(const v1::Volume& first, std::uint32_t number,
                      std::vector<v1::Volume>& legs) {
    v1::Volume front;
    front.set_uuid(make_uuid());
    front.set_size_bytes(first.size_bytes());
    front.set_chunk_bytes(first.chunk_bytes());
    front.set_epoch(1);
    front.set_mode(first.mode());
    front.set_name(front_name(first.name(), number));
    front.set_front_of(first.uuid());
    front.set_front(number);
    stand_on(front, legs);
    return front;
}

v1::Volume further_front(const Cluster& cluster, const v1::Volume& first) {
    std::uint32_t number = 0;
    for (const v1::Volume* front : fronts_of(cluster, first))
        number += front->front() == number ? 1 : 0;
    std::vector<v1::Volume> legs;
    for (const v1::Volume* leg : legs_of(cluster, first))
        legs.push_back(*leg);
    return make_front(first, number, legs);
}

std::vector<const v1::Volume*> fronts_of(const Cluster& cluster, const v1::Volume& volume) {
    if (!is_active_active(volume))
        return {&volume};
    std::vector<const v1::Volume*> fronts;
    for (const auto& [name, other] : cluster.volumes) {
        if (is_active_active(other) && other.leg_of().empty() &&
            namespace_of(other) == namespace_of(volume))
            fronts.push_back(&other);
    }
    std::sort(fronts.begin(), fronts.end(),
              [](const auto* a, const auto* b) { return a->front() < b->front(); });
    return fronts;
}

bool is_growing(const Cluster& cluster, const v1::Volume& volume) {
    return std::ranges::any_of(fronts_of(cluster, volume),
                               [](const v1::Volume* front) { return front->has_growth(); });
}

const v1::Volume& first_front(const Cluster& cluster, const v1::Volume& volume) {
    if (volume.front_of().empty())
        return volume;
    const v1::Volume* first = find_uuid(cluster.volumes, volume.front_of());
    return first == nullptr ? volume : *first;
}

}  // namespace dnvme::model
