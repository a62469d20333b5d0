// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/copy/copy.h"

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "base/word_reader.h"
#include "model/controllers.h"
#include "model/layout.h"
#include "model/sectors.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::plan {

namespace {

Result<CopyStatus> parse_copy_status(std::string_view params) {
    WordReader words(params);
    CopyStatus status;
    status.state = words.letter();
    status.copied_sectors = words.number<std::uint64_t>();
    words.number<std::uint64_t>();  // the length of the target
    status.sys_errno = words.number<int>();
    status.has_source_failed = words.word() == DNVME_COPY_SIDE_SOURCE;
    return words.result(status, "status of dnvme-copy");
}

/// The policies of flatten, migration and moves build these devices.
class CopyLayer : public Layer {
  public:
    explicit CopyLayer(const Layer* lower)
        : Layer(lower, Scope::copy, {kStripeKind, kLinkKind, kCopyKind}) {}

    Status read_status(const DmTarget& status, DmDevice& device) const override {
        if (status.type != DNVME_COPY_TARGET)
            return {};
        return parse_copy_status(status.params).map([&](CopyStatus copy) { device.copy = copy; });
    }
    void reset_status(DmDevice& device) const override {
        if (is_kind(device.uuid, kCopyKind))
            device.copy = {.state =
                               is_tracked_copy(device) ? DNVME_COPY_DETACHED : DNVME_COPY_IDLE};
    }
};

}  // namespace

std::unique_ptr<Layer> make_copy_layer(const Layer* lower) {
    return std::make_unique<CopyLayer>(lower);
}

const std::string& copy_uuid(const v1::Volume& volume) {
    return volume.has_migration() ? volume.migration().mirror()
                                  : volume.flatten().attempt().destination();
}

std::vector<std::string> copy_parts(const v1::Volume& volume) {
    const std::string& uuid = copy_uuid(volume);
    if (uuid.empty())
        return {};
    return {kStripeKind.dm_uuid(uuid), kLinkKind.dm_uuid(uuid), kCopyKind.dm_uuid(uuid)};
}

std::vector<DmDevice> copy_devices(const v1::Volume& volume, const DmDevice& frontend) {
    const std::string& uuid = copy_uuid(volume);
    const DmTarget& stripe = frontend.table.at(0);
    const std::string destination =
        volume.has_migration()
            ? fmt::format("{} {} {}", kLinkKind.reference(uuid),
                          volume.migration().bytes_per_s() / model::kKiB, DNVME_COPY_OPT_TRACKED)
            : fmt::format("{} {}", kFrontendKind.reference(uuid),
                          volume.flatten().bytes_per_s() / model::kKiB);
    return {make_device(kStripeKind, uuid, volume.size_bytes(), stripe.type, stripe.params),
            make_device(kCopyKind, uuid, volume.size_bytes(), DNVME_COPY_TARGET,
                        fmt::format("{} {}", kStripeKind.reference(uuid), destination))};
}

DmDevice link_device(const v1::Volume& volume, bool is_connected) {
    const v1::Migration& migration = volume.migration();
    return is_connected
               ? linear_device(kLinkKind, migration.mirror(),
                               nvme_reference(migration.own().link()),
                               {{.offset = 0, .size = volume.size_bytes()}})
               : make_device(kLinkKind, migration.mirror(), volume.size_bytes(), "error", "");
}

DmDevice mirroring_frontend(const v1::Volume& volume, std::uint32_t drain_ms) {
    const std::string options = fmt::format("write_through drain_ms {} {} {}", drain_ms,
                                            DNVME_OPT_HOLD_ON_ERROR, DNVME_OPT_PASS_MEDIUM_ERRORS);
    return make_device(kFrontendKind, model::owner_of(volume).uuid(), volume.size_bytes(),
                       DNVME_TARGET_NAME,
                       fmt::format("{} {} 1 {} 0 {}", volume.epoch(), kGateChunkSectors,
                                   kCopyKind.reference(copy_uuid(volume)),
                                   with_block_size(options, model::sector_of(volume))));
}

const DmDevice* find_copy(const KernelState& state, const v1::Volume& volume) {
    return copy_uuid(volume).empty() ? nullptr : kCopyKind.find(state, copy_uuid(volume));
}

std::optional<std::uint64_t> flattened_bytes(const KernelState& state, const v1::Volume& volume) {
    const DmDevice* copy = find_copy(state, volume);
    return copy == nullptr ? std::nullopt
                           : std::optional(copy->copy.copied_sectors * model::kSector);
}

DmDevice member_copy_device(const LegSpec& spec, const v1::LogicalDisk& member,
                            const std::string& from, const std::string& to) {
    return make_device(
        kCopyKind, member.successor().uuid(), gate_bytes(spec.volume, member), DNVME_COPY_TARGET,
        fmt::format("{} {} {}{}", from, to, spec.leg.rebuild_bytes_per_s() / model::kKiB,
                    member.checksums() ? " " DNVME_OPT_REPAIR : ""));
}

const DmDevice* find_copy_to(const KernelState& state, const v1::LogicalDisk& successor) {
    return kCopyKind.find(state, successor.uuid());
}

bool is_tracked_copy(const DmDevice& device) {
    return is_kind(device.uuid, kCopyKind) &&
           device.table.at(0).params.ends_with(DNVME_COPY_OPT_TRACKED);
}

bool stands_on_copy(const DmDevice& device) {
    static const std::string kPrefix = "{dm:" + kCopyKind.dm_uuid("");
    return leg_device(device).starts_with(kPrefix);
}

bool leaves_copy(const DmDevice& actual, const DmDevice& wanted) {
    return stands_on_copy(actual) && !stands_on_copy(wanted) && has_legs(wanted) &&
           epoch_word(actual) == epoch_word(wanted);
}

}  // namespace dnvme::plan
