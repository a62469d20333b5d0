// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "agent/agent.h"
#include "status/indexed_observation.h"

namespace dnvme::daemon {

/// The progress of a volume that moves to legs of its own, summed over its parts.
struct FlattenProgress {
    std::uint64_t copied_bytes = 0;
    std::string problem;  ///< why it makes no progress; may be empty
    std::int64_t since_unix_s = 0;
    bool is_resumed = false;  ///< `copied_bytes` includes the data that was only compared
};

/// Returns nullopt unless @p volume is being flattened. Pure.
std::optional<FlattenProgress> flatten_progress(const IndexedObservation& index,
                                                const v1::Volume& volume);

}  // namespace dnvme::daemon
