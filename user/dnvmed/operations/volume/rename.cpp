// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "model/frontends.h"
#include "model/multi_active.h"
#include "model/snapshots.h"
#include "operations/completion.h"
#include "operations/volume/volumes.h"

namespace dnvme::daemon {

namespace {

/// Snapshots follow the name of their volume.
Status check_snapshots(const model::Cluster& cluster, const v1::Volume& volume,
                       const std::string& new_name) {
    for (const v1::Snapshot* snapshot : model::snapshots_of(cluster, volume)) {
        const std::string name =
            model::snapshot_name(new_name, model::short_name(snapshot->name()));
        if (cluster.snapshots.contains(name)) {
            return fail(Code::exists,
                        fmt::format("snapshot '{}' of a deleted volume already exists: delete "
                                    "it, or choose another name",
                                    name));
        }
        if (cluster.volumes.contains(snapshot->name())) {
            return fail(
                Code::precondition,
                fmt::format("snapshot '{}' is attached: detach it first", snapshot->name()));
        }
    }
    return {};
}

}  // namespace

/// Records and kernel objects are named after the uuid, so they do not change.
Result<Intent> rename_volume(const Context& context, const v1::RenameVolumeRequest& request) {
    const auto volume = find_writable_volume(context, request.name());
    if (!volume) {
        return pass(volume.error());
    }
    if (auto named = check_volume_name_free(context.cluster, request.new_name()); !named) {
        return pass(named.error());
    }
    if (auto free = check_snapshots(context.cluster, *volume, request.new_name()); !free) {
        return pass(free.error());
    }
    Intent intent;
    intent.what = fmt::format("rename volume '{}' to '{}'", volume->name(), request.new_name());
    intent.edits = renamed(context.cluster, *volume, request.new_name());
    intent.without = bystanders(context, *volume);
    for (const Edit& edit : intent.edits) {
        const auto* part = std::get_if<v1::Volume>(&edit);
        if (auto free = part == nullptr ? Status() : check_free_part(context.cluster, part->name());
            !free) {
            return pass(free.error());
        }
    }
    intent.finish = show(*volume);
    return intent;
}

}  // namespace dnvme::daemon
