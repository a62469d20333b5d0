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
#include "plan/state/references.h"

namespace dnvme::plan {

using model::DmKind;

const std::string& copy_uuid(const v1::Volume& volume) {
    return volume.has_migration() ? volume.migration().mirror()
                                  : volume.flatten().attempt().destination();
}

std::vector<std::string> copy_parts(const v1::Volume& volume) {
    const std::string& uuid = copy_uuid(volume);
    if (uuid.empty())
        return {};
    return {model::dm_uuid(DmKind::stripe, uuid), model::dm_uuid(DmKind::link, uuid),
            model::dm_uuid(DmKind::copy, uuid)};
}

std::vector<DmDevice> copy_devices(const v1::Volume& volume, const DmDevice& frontend) {
    const std::string& uuid = copy_uuid(volume);
    const DmTarget& stripe = frontend.table.at(0);
    const std::string destination =
        volume.has_migration()
            ? fmt::format("{} {} {}", reference_to(DmKind::link, uuid),
                          volume.migration().bytes_per_s() / model::kKiB, DNVME_COPY_OPT_TRACKED)
            : fmt::format("{} {}", reference_to(DmKind::frontend, uuid),
                          volume.flatten().bytes_per_s() / model::kKiB);
    return {make_device(DmKind::stripe, uuid, volume.size_bytes(), stripe.type, stripe.params),
            make_device(DmKind::copy, uuid, volume.size_bytes(), DNVME_COPY_TARGET,
                        fmt::format("{} {}", reference_to(DmKind::stripe, uuid), destination))};
}

DmDevice link_device(const v1::Volume& volume, bool is_connected) {
    const v1::Migration& migration = volume.migration();
    return is_connected
               ? linear_device(DmKind::link, migration.mirror(),
                               nvme_reference(migration.own().link()),
                               {{.offset = 0, .size = volume.size_bytes()}})
               : make_device(DmKind::link, migration.mirror(), volume.size_bytes(), "error", "");
}

DmDevice mirroring_frontend(const v1::Volume& volume, std::uint32_t drain_ms) {
    const std::string options = fmt::format("write_through drain_ms {} {} {}", drain_ms,
                                            DNVME_OPT_HOLD_ON_ERROR, DNVME_OPT_PASS_MEDIUM_ERRORS);
    return make_device(DmKind::frontend, model::owner_of(volume).uuid(), volume.size_bytes(),
                       DNVME_TARGET_NAME,
                       fmt::format("{} {} 1 {} 0 {}", volume.epoch(), kGateChunkSectors,
                                   reference_to(DmKind::copy, copy_uuid(volume)),
                                   with_block_size(options, model::sector_of(volume))));
}

const DmDevice* find_copy(const KernelState& state, const v1::Volume& volume) {
    if (copy_uuid(volume).empty())
        return nullptr;
    const auto copy = state.dm.find(model::dm_uuid(DmKind::copy, copy_uuid(volume)));
    return copy == state.dm.end() ? nullptr : &copy->second;
}

std::optional<std::uint64_t> flattened_bytes(const KernelState& state, const v1::Volume& volume) {
    const DmDevice* copy = find_copy(state, volume);
    return copy == nullptr ? std::nullopt
                           : std::optional(copy->copy.copied_sectors * model::kSector);
}

DmDevice member_copy_device(const v1::Leg& leg, const v1::LogicalDisk& member,
                            const std::string& from, const std::string& to) {
    return make_device(DmKind::copy, member.successor().uuid(), member.size_bytes(),
                       DNVME_COPY_TARGET,
                       fmt::format("{} {} {}", from, to, leg.rebuild_bytes_per_s() / model::kKiB));
}

const DmDevice* find_copy_to(const KernelState& state, const v1::LogicalDisk& successor) {
    const auto copy = state.dm.find(model::dm_uuid(DmKind::copy, successor.uuid()));
    return copy == state.dm.end() ? nullptr : &copy->second;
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
