// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/frontend/frontend.h"

#include <algorithm>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "model/checksums.h"
#include "model/controllers.h"
#include "model/layout.h"
#include "model/sectors.h"
#include "plan/layers/copy/copy.h"
#include "plan/layers/device.h"
#include "plan/layers/gate/gate.h"

namespace dnvme::plan {

using model::kSector;

namespace {

/// Writes without FUA are durable because every gate at a disk writes through (invariant 2).
std::string thin_options(const v1::Volume& volume) {
    const v1::Leg& leg = volume.legs(0);
    std::string options =
        fmt::format(" {} {}", DNVME_OPT_THIN_BLOCK, leg.pool_block_bytes() / kSector);
    if (!volume.has_origin())
        options += leg.preallocate() ? " " DNVME_OPT_PREALLOCATE : " " DNVME_OPT_UNMAP_ZEROES;
    return options;
}

class FrontendLayer : public Layer {
  public:
    explicit FrontendLayer(const Layer* lower) : Layer(lower, Scope::controller, {kFrontendKind}) {}

    /// A frontend holds failed I/O only above a copy device.
    [[nodiscard]] bool needs_status(const DmDevice& device, bool /*has_had_event*/) const override {
        return stands_on_copy(device);
    }
};

}  // namespace

std::vector<std::string> frontend_parts(const v1::Volume& volume) {
    std::vector<std::string> parts;
    for (const v1::Controller& controller : model::controllers_of(volume))
        parts.push_back(kFrontendKind.dm_uuid(controller.uuid()));
    if (model::has_controller(volume, volume.owner()))
        std::rotate(parts.begin() + volume.owner(), parts.begin() + volume.owner() + 1,
                    parts.end());
    return parts;
}

DmDevice stripe_device(const v1::Volume& volume, std::uint32_t controller, std::uint32_t drain_ms,
                       const std::function<std::string(const v1::Leg&)>& reference_of) {
    const bool owner = controller == volume.owner() && !volume.fenced();
    std::string legs = fmt::format("{}", owner ? volume.legs_size() : 0);
    for (int i = 0; owner && i < volume.legs_size(); i++)
        legs += fmt::format(" {} 0", reference_of(volume.legs(i)));
    const std::string uuid = model::controllers_of(volume).at(controller).uuid();
    std::string options =
        fmt::format("write_through{} drain_ms {}",
                    model::is_read_only(volume) ? " " DNVME_OPT_READ_ONLY : "", drain_ms);
    // Only a frontend directly above the thin devices sees all their writes and discards.
    if (owner && !model::is_multi_active(volume) && !model::is_read_only(volume))
        options += thin_options(volume);
    if (owner && model::has_checksums(volume))
        options += fmt::format(" {} {}", DNVME_OPT_LOST_MARKER, model::lost_marker(volume));
    return make_device(kFrontendKind, uuid, volume.size_bytes(), "dnvme",
                       fmt::format("{} {} {} {}", volume.epoch(), volume.chunk_bytes() / kSector,
                                   legs, with_block_size(options, model::sector_of(volume))));
}

std::unique_ptr<Layer> make_frontend_layer(const Layer* lower) {
    return std::make_unique<FrontendLayer>(lower);
}

}  // namespace dnvme::plan
