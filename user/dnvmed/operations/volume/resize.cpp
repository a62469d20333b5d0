// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <limits>

#include <fmt/format.h>

#include "base/size.h"
#include "model/frontends.h"
#include "model/growth.h"
#include "model/multi_active.h"
#include "model/redundancy.h"
#include "model/topology.h"
#include "operations/completion.h"
#include "operations/intent.h"
#include "operations/snapshot/snapshots.h"
#include "operations/volume/replicas.h"
#include "operations/volume/volumes.h"
#include "plan/layers/thin/pool_layout.h"
#include "scheduler/grow_legs.h"
#include "status/remote_status.h"

namespace dnvme::daemon {

namespace {

Result<std::uint64_t> wanted_bytes(const v1::Volume& volume,
                                   const v1::ResizeVolumeRequest& request) {
    if ((request.size_bytes() == 0) == (request.add_bytes() == 0)) {
        return fail(Code::invalid, "specify either the new size or a nonzero amount to add");
    }
    if (request.add_bytes() > std::numeric_limits<std::uint64_t>::max() - volume.size_bytes()) {
        return fail(Code::invalid, fmt::format("an increase of {} is too large",
                                               format_size(request.add_bytes())));
    }
    return request.size_bytes() == 0 ? volume.size_bytes() + request.add_bytes()
                                     : request.size_bytes();
}

/// Refuses a fenced frontend, because it would be reinstated with its old size.
Status check_frontends(const model::Cluster& cluster, const v1::Volume& volume) {
    for (const v1::Volume* frontend : model::frontends_of(cluster, volume)) {
        if (frontend->fenced()) {
            return fail(
                Code::precondition,
                fmt::format(
                    "its controller on node '{}' is fenced: try again when it is reinstated",
                    model::Topology(cluster).node_of(*frontend)));
        }
    }
    return {};
}

Result<plan::GrownVolume> grow(const Context& context, const v1::Volume& volume,
                               const v1::ResizeVolumeRequest& request) {
    const auto bytes = wanted_bytes(volume, request);
    if (!bytes) {
        return pass(bytes.error());
    }
    if (auto serve = check_frontends(context.cluster, volume); !serve) {
        return pass(serve.error());
    }
    if (auto rests = check_thins_at_rest(context.cluster, volume); !rests) {
        return pass(rests.error());
    }
    v1::Volume whole = model::gathered(context.cluster, volume);
    const auto may_be_degraded = [](const v1::Leg& leg) {
        return leg.has_sparse() && leg.formatted();
    };
    if (auto synced = plan::check_whole(whole);
        !synced && !std::ranges::all_of(whole.legs(), may_be_degraded)) {
        return pass(synced.error());
    }
    const auto layout = plan::layout_grown(context.cluster, whole, *bytes);
    if (!layout) {
        return pass(layout.error());
    }
    model::begin_growth(whole);
    return plan::grow_legs(context.cluster, std::move(whole), *layout);
}

/// Returns the view of the volume when all controllers export the new size.
auto show_grown(const v1::Volume& wanted) {
    return [wanted,
            shown = show(wanted)](const Observation& seen) -> Result<std::optional<v1::Event>> {
        const v1::Volume* volume = model::find_uuid(seen.cluster.volumes, wanted.uuid());
        if (volume == nullptr) {
            return shown(seen);
        }
        const VolumeState state = volume_state(seen, *volume);
        if (state.size_bytes < wanted.size_bytes() || model::is_growing(seen.cluster, *volume)) {
            const std::string why =
                state.problem.empty() ? "has not reached its new size yet" : state.problem;
            return fail(Code::internal, why + ": dnvmed keeps retrying");
        }
        return shown(seen);
    };
}

}  // namespace

/// This request is never undone, because hosts may have seen the new size or written to the new
/// space.
Result<Intent> resize_volume(const Context& context, const v1::ResizeVolumeRequest& request) {
    if (const auto replicas = model::replicas_of(context.cluster, request.name());
        !replicas.empty()) {
        v1::Volume whole;
        whole.set_size_bytes(model::reference_replica(replicas).replica().volume_bytes());
        return wanted_bytes(whole, request).and_then([&](std::uint64_t bytes) {
            return resize_replicated(context, request.name(), bytes);
        });
    }
    const auto volume = find_writable_volume(context, request.name());
    if (!volume) {
        return pass(volume.error());
    }
    auto grown = grow(context, *volume, request);
    if (!grown) {
        return pass(grown.error(), fmt::format("volume '{}'", volume->name()));
    }
    Intent intent;
    intent.what = fmt::format("resize volume '{}'", volume->name());
    intent.notes = std::move(grown->notes);
    if (request.dry_run()) {
        intent.notes.push_back("new size: " + format_size(grown->volume.size_bytes()));
    }
    for (const v1::Volume& part : model::scattered(context.cluster, *volume, grown->volume)) {
        intent.edits.emplace_back(part);
        intent.owners.push_back(part.uuid());
    }
    intent.needs = volume->uuid();
    intent.needs_members = true;
    intent.finish = show_grown(grown->volume);
    return intent;
}

}  // namespace dnvme::daemon
