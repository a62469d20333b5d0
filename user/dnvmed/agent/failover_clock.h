// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "model/cluster.h"

namespace dnvme::daemon {

/// Corrects the timestamps of a failover on a node whose clock is behind that of the deciding node.
/// Without it, steps appear to precede the decision and the duration becomes 0. As with a Lamport
/// clock, a decision cannot be read before it was made. State thread only.
class FailoverClock {
  public:
    /// Notes the decisions in records that were read at @p now_unix_ms, by this node's clock.
    /// Forgets the other volumes, unless @p is_partial.
    void observe(const model::Cluster& cluster, std::int64_t now_unix_ms, bool is_partial = false);
    /// Milliseconds to add to this node's time for the last failover of a volume; not negative.
    [[nodiscard]] std::int64_t offset_ms(const std::string& volume_uuid) const;

  private:
    struct Decision {
        std::int64_t unix_ms = 0;
        std::int64_t offset_ms = 0;
    };

    std::map<std::string, Decision> decisions_;  ///< by volume uuid; only those with an offset
};

}  // namespace dnvme::daemon
