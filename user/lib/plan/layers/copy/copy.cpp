// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/copy/copy.h"

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "model/controllers.h"
#include "model/layout.h"
#include "model/sectors.h"
#include "plan/layers/device.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/gate_table.h"

namespace dnvme::plan {

using model::DmKind;

std::vector<std::string> copy_parts(const std::string& destination_uuid) {
    return {model::dm_uuid(DmKind::stripe, destination_uuid),
            model::dm_uuid(DmKind::copy, destination_uuid)};
}

std::vector<DmDevice> copy_devices(const v1::Volume& volume, const DmDevice& frontend) {
    constexpr std::uint64_t kKiB = 1024;
    const std::string& uuid = volume.flatten().attempt().destination();
    const DmTarget& stripe = frontend.table.at(0);
    return {make_device(DmKind::stripe, uuid, volume.size_bytes(), stripe.type, stripe.params),
            make_device(DmKind::copy, uuid, volume.size_bytes(), DNVME_COPY_TARGET,
                        fmt::format("{} {} {}", reference_to(DmKind::stripe, uuid),
                                    reference_to(DmKind::frontend, uuid),
                                    volume.flatten().bytes_per_s() / kKiB))};
}

DmDevice mirroring_frontend(const v1::Volume& volume, std::uint32_t drain_ms) {
    const std::string options = fmt::format("write_through drain_ms {} {} {}", drain_ms,
                                            DNVME_OPT_HOLD_ON_ERROR, DNVME_OPT_PASS_MEDIUM_ERRORS);
    return make_device(
        DmKind::frontend, model::owner_of(volume).uuid(), volume.size_bytes(), DNVME_TARGET_NAME,
        fmt::format("{} {} 1 {} 0 {}", volume.epoch(), kGateChunkSectors,
                    reference_to(DmKind::copy, volume.flatten().attempt().destination()),
                    with_block_size(options, model::sector_of(volume))));
}

const DmDevice* find_copy(const KernelState& state, const v1::Volume& volume) {
    if (!volume.flatten().has_attempt())
        return nullptr;
    const auto copy =
        state.dm.find(model::dm_uuid(DmKind::copy, volume.flatten().attempt().destination()));
    return copy == state.dm.end() ? nullptr : &copy->second;
}

std::optional<std::uint64_t> flattened_bytes(const KernelState& state, const v1::Volume& volume) {
    const DmDevice* copy = find_copy(state, volume);
    return copy == nullptr ? std::nullopt
                           : std::optional(copy->copy.copied_sectors * model::kSector);
}

bool stands_on_copy(const DmDevice& device) {
    static const std::string kPrefix = "{dm:" + model::dm_uuid(DmKind::copy, "");
    return leg_device(device).starts_with(kPrefix);
}

bool leaves_copy(const DmDevice& actual, const DmDevice& wanted) {
    return stands_on_copy(actual) && !stands_on_copy(wanted) && has_legs(wanted) &&
           epoch_word(actual) == epoch_word(wanted);
}

}  // namespace dnvme::plan
