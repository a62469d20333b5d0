// SPDX-License-Identifier: Apache-2.0
#include "status/flatten_progress.h"

#include <fmt/format.h>

#include "health/node_status.h"
#include "model/flatten.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "plan/layers/copy/copy.h"
#include "status/remote_status.h"

namespace dnvme::daemon {
namespace {

std::uint64_t copied_of(const IndexedObservation& index, const v1::Volume& part) {
    const Observation& seen = index.seen();
    const std::string owner = index.topology().node_of(part);
    if (!part.flatten().has_attempt() || owner == seen.node) {
        return plan::flattened_bytes(seen.kernel, part).value_or(0);
    }
    const v1::VolumeStatus* reported = find_volume(seen.statuses, owner, part.uuid());
    return reported == nullptr ? 0 : reported->flattened_bytes();
}

std::string problem_of(const IndexedObservation& index, const v1::Volume& part) {
    const Observation& seen = index.seen();
    const v1::Volume* destination = model::destination_of(seen.cluster, part);
    if (destination == nullptr) {
        return fmt::format("attempt {} has failed, and dnvmed will try again: {}",
                           part.flatten().failures(), part.flatten().failure());
    }
    const VolumeState state = volume_state(index, *destination);
    if (!state.problem.empty()) {
        return "the new legs: " + state.problem;
    }
    return state.rebuilds.empty() ? "" : "the new legs are being synchronized";
}

}  // namespace

std::optional<FlattenProgress> flatten_progress(const IndexedObservation& index,
                                                const v1::Volume& volume) {
    const Observation& seen = index.seen();
    std::optional<FlattenProgress> progress;
    for (const v1::Volume* part : model::pooled_parts(seen.cluster, volume)) {
        if (!part->has_flatten()) {
            continue;
        }
        FlattenProgress& sum = progress ? *progress : progress.emplace();
        sum.copied_bytes += copied_of(index, *part);
        sum.since_unix_s = part->flatten().since_unix_s();
        sum.is_resumed |= model::is_resumed(*part);
        if (sum.problem.empty()) {
            sum.problem = problem_of(index, *part);
        }
    }
    return progress;
}

}  // namespace dnvme::daemon
