// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "model/frontends.h"
#include "model/multi_active.h"
#include "operations/completion.h"
#include "operations/volume/volumes.h"

namespace dnvme::daemon {

namespace {

void rename(v1::Volume volume, const std::string& name, Intent& intent) {
    intent.edits.emplace_back(Erase<v1::Volume>{volume});
    volume.set_name(name);
    intent.edits.emplace_back(std::move(volume));
}

}  // namespace

/// The name is used only by users and as the key in the store. Kernel objects are named after the
/// uuid, so they do not change.
Result<Intent> rename_volume(const Context& context, const v1::RenameVolumeRequest& request) {
    const auto volume = find_own_volume(context, request.name());
    if (!volume) {
        return pass(volume.error());
    }
    if (auto named = check_new_name(context.cluster.volumes, "volume", request.new_name());
        !named) {
        return pass(named.error());
    }
    Intent intent;
    intent.what = fmt::format("rename volume '{}' to '{}'", volume->name(), request.new_name());
    rename(*volume, request.new_name(), intent);
    intent.without = bystanders(context, *volume);
    for (const v1::Volume* frontend : model::frontends_of(context.cluster, *volume)) {
        if (frontend->uuid() != volume->uuid()) {
            rename(*frontend, model::frontend_name(request.new_name(), frontend->frontend_number()),
                   intent);
        }
    }
    int number = 0;
    for (const v1::Volume* leg : model::legs_of(context.cluster, *volume)) {
        rename(*leg, model::leg_name(request.new_name(), number++), intent);
    }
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
