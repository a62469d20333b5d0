// SPDX-License-Identifier: Apache-2.0
#include "hung_disk.h"

#include <algorithm>
#include <vector>

#include "model/handover.h"
#include "node_status.h"

namespace dnvme::daemon {

namespace {

/// Its legs are there, and serve nothing.
bool holds(const store::Statuses& statuses, const v1::Volume& volume, const std::string& owner) {
    const auto status = statuses.online.find(owner);
    const v1::VolumeStatus* told =
        status == statuses.online.end() ? nullptr : find_volume(status->second, volume.uuid());
    return told != nullptr && told->built() && told->health() == v1::HEALTH_DOWN;
}

bool has_all_on_sound_disks(const model::Places& places, const store::Statuses& statuses,
                            const v1::Volume& volume) {
    return std::ranges::all_of(volume.legs(), [&](const v1::Leg& leg) {
        std::vector<bool> there;
        for (const v1::LogicalDisk& member : leg.members()) {
            const v1::FoundDisk* disk = find_disk(statuses, places.disk(member.disk_uuid()));
            there.push_back(disk != nullptr && is_sound(*disk));
        }
        return model::is_enough(volume, leg, there);
    });
}

/// As troubled_member(), of those members only for which @p counts holds.
template <class Test>
std::optional<std::string> find_troubled(const model::Places& places,
                                         const store::Statuses& statuses, const v1::Volume& volume,
                                         const std::string& node, Test counts) {
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            const v1::FoundDisk* disk = find_disk(statuses, places.disk(member.disk_uuid()));
            if (disk != nullptr && is_in_trouble(*disk) && places.node_of(member) == node &&
                counts(member)) {
                return lack_words(places.where(member), disk->problem());
            }
        }
    }
    return std::nullopt;
}

/// Of a leg that @p node cannot let go of. Its next owner may have recorded the member stale.
std::optional<std::string> trouble_below(const model::Places& places,
                                         const store::Statuses& statuses, const v1::Volume& volume,
                                         const std::string& node) {
    for (const v1::Leg& above : volume.legs()) {
        const v1::Volume* leg = places.below(above);
        if (leg == nullptr || !model::has_let_go(*leg) || !model::has_to_let_go(*leg, node)) {
            continue;
        }
        const auto any = [](const v1::LogicalDisk& /*member*/) { return true; };
        if (auto trouble = find_troubled(places, statuses, *leg, node, any)) {
            return trouble;
        }
    }
    return std::nullopt;
}

}  // namespace

std::optional<std::string> troubled_member(const model::Places& places,
                                           const store::Statuses& statuses,
                                           const v1::Volume& volume, const std::string& node) {
    return find_troubled(places, statuses, volume, node, [](const v1::LogicalDisk& member) {
        return member.sync() == v1::LogicalDisk::IN_SYNC;
    });
}

std::optional<std::string> why_stuck(const model::Places& places, const store::Statuses& statuses,
                                     const v1::Volume& volume) {
    const std::string owner = places.node_of(volume);
    if (holds(statuses, volume, owner) && has_all_on_sound_disks(places, statuses, volume)) {
        return troubled_member(places, statuses, volume, owner);
    }
    return trouble_below(places, statuses, volume, owner);
}

}  // namespace dnvme::daemon
