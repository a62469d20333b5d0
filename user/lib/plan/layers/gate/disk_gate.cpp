// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/dm-dnvme.h>

#include "base/words.h"
#include "model/sectors.h"
#include "model/slices.h"
#include "plan/layers/device.h"
#include "plan/layers/gate/gate.h"
#include "plan/layers/gate_table.h"
#include "plan/state/references.h"

namespace dnvme::plan {

using model::DmKind;
using model::kSector;

namespace {

std::string block_size_option(std::uint32_t sector_bytes) {
    return sector_bytes == model::kSmallSector
               ? ""
               : fmt::format(" {} {}", DNVME_OPT_BLOCK_SIZE, sector_bytes);
}

std::string with_count(const std::string& options) {
    return fmt::format("{} {}", split_words(options).size(), options);
}

/// The gate always writes through (invariant 2). A retried flush may reach a disk that has lost its
/// cache since. Also, a device whose table was loaded over a device without a cache drops FUA and
/// flushes, even after its leg has moved.
DmDevice client_gate(const v1::Leg& leg, const v1::LogicalDisk& member, const std::string& legs,
                     std::uint32_t drain_ms) {
    std::string options =
        fmt::format("{} drain_ms {} {}", DNVME_OPT_WRITE_THROUGH, drain_ms, DNVME_OPT_IDLE_TIME);
    options += block_size_option(model::sector_of(leg));
    return make_device(
        DmKind::gate, member.uuid(), member.size_bytes(), "dnvme",
        fmt::format("{} {} {} {}", leg.epoch(), kGateChunkSectors, legs, with_count(options)));
}

class DiskGateLayer : public Layer {
  public:
    explicit DiskGateLayer(const Layer* lower)
        : Layer(lower, Scope::disk,
                {{.kind = DmKind::slices},
                 {.kind = DmKind::gate,
                  .can_fence = true,
                  .can_wipe = true,
                  .can_fail = true,
                  .can_release = true}}) {}

    [[nodiscard]] std::string top(const LegSpec& spec) const override {
        return member_reference(spec.leg.members(0), spec.remote);
    }
    void add_member_devices(const LegSpec& spec, const v1::LogicalDisk& member,
                            std::vector<DmDevice>& devices) const override {
        if (spec.copies(member))
            add_member_devices(spec, member.successor(), devices);
        if (spec.remote.contains(member.uuid()))
            return;
        if (auto slices = slices_device(member))
            devices.push_back(*std::move(slices));
        devices.push_back(gate_device(spec.leg, member, spec.drain_ms));
    }
    [[nodiscard]] std::vector<const char*> modules(const v1::Volume& /*volume*/) const override {
        return {"dm_dnvme"};
    }
    /// This covers every dnvme target. Devices that a gate only probes can have any size.
    [[nodiscard]] std::vector<SizeRequirement> requirements(const DmTarget& target) const override {
        if (target.type != DNVME_TARGET_NAME)
            return {};
        if (const std::string_view disk = leg_device(target); is_disk_reference(disk))
            return {
                {.reference = std::string(disk),
                 .sectors = disk_extents({.uuid = "", .name = "", .table = {target}}).at(0).end()}};
        auto legs = split_words(target.params.substr(0, target.params.find(DNVME_OPT_PROBE)));
        std::erase_if(legs, [](const std::string& word) { return !word.starts_with('{'); });
        std::vector<SizeRequirement> sizes;
        sizes.reserve(legs.size());
        for (const std::string& leg : legs)
            sizes.push_back({.reference = leg, .sectors = target.length_sectors / legs.size()});
        return sizes;
    }
};

}  // namespace

std::string with_block_size(std::string options, std::uint32_t sector_bytes) {
    options += block_size_option(sector_bytes);
    return with_count(options);
}

std::string member_reference(const v1::LogicalDisk& member, const RemoteMembers& remote) {
    return remote.contains(member.uuid()) ? nvme_reference(member.uuid())
                                          : reference_to(DmKind::gate, member.uuid());
}

std::optional<DmDevice> slices_device(const v1::LogicalDisk& member) {
    if (member.further_slices().empty())
        return std::nullopt;
    DmDevice device = linear_device(DmKind::slices, member.uuid(), "", {});
    for (const model::DiskSlice& slice : model::slices_of(member))
        append_linear(device, disk_reference(slice.disk_uuid), {slice.offset, slice.size});
    return device;
}

DmDevice gate_device(const v1::Leg& leg, const v1::LogicalDisk& member, std::uint32_t drain_ms) {
    const std::string legs =
        member.further_slices().empty()
            ? fmt::format("1 {} {}", disk_reference(member.disk_uuid()),
                          member.offset_bytes() / kSector)
            : fmt::format("1 {} 0", reference_to(DmKind::slices, member.uuid()));
    return client_gate(leg, member, legs, drain_ms);
}

DmDevice gate_over_frontend(const v1::Leg& leg, const v1::LogicalDisk& member,
                            const std::string& frontend, std::uint32_t drain_ms) {
    return client_gate(leg, member, fmt::format("1 {} 0", dm_reference(frontend)), drain_ms);
}

DmDevice standby_gate(const v1::Leg& leg, const v1::LogicalDisk& member, std::uint32_t drain_ms) {
    return client_gate(leg, member, "0", drain_ms);
}

std::unique_ptr<Layer> make_disk_gate_layer(const Layer* lower) {
    return std::make_unique<DiskGateLayer>(lower);
}

}  // namespace dnvme::plan
