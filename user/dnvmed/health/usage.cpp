// SPDX-License-Identifier: Apache-2.0
#include "health/usage.h"

#include <algorithm>

#include "plan/layers/thin/balloon.h"
#include "plan/layers/thin/thin.h"

namespace dnvme::daemon {

std::optional<std::uint64_t> mapped_bytes(const Observation& seen, const v1::Volume& volume) {
    std::uint64_t bytes = 0;
    for (const v1::Leg& leg : volume.legs()) {
        const auto reading = seen.space.find(plan::kThinKind.dm_uuid(plan::thin_uuid(volume, leg)));
        if (reading == seen.space.end()) {
            return std::nullopt;
        }
        bytes += reading->second.data_bytes();
    }
    return bytes;
}

std::optional<v1::PoolUsage> pool_usage(const Observation& seen, const v1::Volume& volume) {
    if (!model::is_base(volume) || volume.legs().empty()) {
        return std::nullopt;
    }
    v1::PoolUsage usage;
    for (const v1::Leg& leg : volume.legs()) {
        const std::string uuid = plan::kPoolKind.dm_uuid(leg.uuid());
        const auto reading = seen.space.find(uuid);
        const auto pool = seen.kernel.dm.find(uuid);
        if (reading == seen.space.end() || pool == seen.kernel.dm.end()) {
            return std::nullopt;
        }
        const std::uint64_t bytes =
            plan::without_balloon(seen.kernel, leg, reading->second.data_bytes());
        usage.set_used_bytes(usage.used_bytes() + bytes);
        usage.set_fullest_leg_bytes(std::max(usage.fullest_leg_bytes(), bytes));
        usage.set_exhausted(usage.exhausted() || pool->second.is_exhausted);
    }
    if (const auto measured = seen.snapshots.find(volume.uuid());
        measured != seen.snapshots.end()) {
        usage.mutable_snapshots()->Assign(measured->second.begin(), measured->second.end());
    }
    return usage;
}

}  // namespace dnvme::daemon
