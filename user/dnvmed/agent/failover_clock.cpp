// SPDX-License-Identifier: Apache-2.0
#include "agent/failover_clock.h"

#include <utility>

namespace dnvme::daemon {

void FailoverClock::observe(const model::Cluster& cluster, std::int64_t now_unix_ms,
                            bool is_partial) {
    const auto before = is_partial ? decisions_ : std::exchange(decisions_, {});
    for (const auto& [name, volume] : cluster.volumes) {
        decisions_.erase(volume.uuid());
        const std::int64_t decided = volume.owner_change().decided_unix_ms();
        const auto known = before.find(volume.uuid());
        if (known != before.end() && known->second.unix_ms == decided) {
            decisions_.insert(*known);
        } else if (decided > now_unix_ms && decided < INT64_MAX / 2) {  // sums must not overflow
            decisions_[volume.uuid()] = {.unix_ms = decided, .offset_ms = decided - now_unix_ms};
        }
    }
}

std::int64_t FailoverClock::offset_ms(const std::string& volume_uuid) const {
    const auto known = decisions_.find(volume_uuid);
    return known == decisions_.end() ? 0 : known->second.offset_ms;
}

}  // namespace dnvme::daemon
