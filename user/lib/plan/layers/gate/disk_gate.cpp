// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "base/words.h"
#include "model/checksums.h"
#include "model/sectors.h"
#include "model/slices.h"
#include "plan/layers/gate/status.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::plan {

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
DmDevice client_gate(const v1::Leg& leg, const std::string& uuid, std::uint64_t bytes,
                     const std::string& legs, std::uint32_t drain_ms) {
    std::string options =
        fmt::format("{} drain_ms {} {}", DNVME_OPT_WRITE_THROUGH, drain_ms, DNVME_OPT_IDLE_TIME);
    options += block_size_option(model::sector_of(leg));
    return make_device(
        kGateKind, uuid, bytes, "dnvme",
        fmt::format("{} {} {} {}", leg.epoch(), kGateChunkSectors, legs, with_count(options)));
}

class SlicesLayer : public Layer {
  public:
    explicit SlicesLayer(const Layer* lower) : Layer(lower, Scope::disk, {kSlicesKind}) {}

    void add_member_devices(const LegSpec& /*spec*/, const v1::LogicalDisk& member,
                            std::vector<DmDevice>& devices) const override {
        devices.push_back(linear_device(kSlicesKind, member.uuid(), "", {}));
        for (const model::DiskSlice& slice : model::slices_of(member))
            append_linear(devices.back(), disk_reference(slice.disk_uuid),
                          {slice.offset, slice.size});
    }
};

class DiskGateLayer : public Layer {
  public:
    explicit DiskGateLayer(const Layer* lower) : Layer(lower, Scope::disk, {kGateKind}) {}

    [[nodiscard]] std::string top(const LegSpec& spec) const override {
        return member_reference(spec.leg.members(0), spec.remote);
    }
    void add_member_devices(const LegSpec& spec, const v1::LogicalDisk& member,
                            std::vector<DmDevice>& devices) const override {
        const std::string below = take_base(member, devices);
        const auto bytes = model::device_bytes(member.checksums(), gate_bytes(spec.volume, member));
        devices.push_back(client_gate(spec.leg, member.uuid(), bytes, "1 " + below, spec.drain_ms));
    }
    [[nodiscard]] std::vector<const char*> modules(const v1::Volume& /*volume*/) const override {
        return {"dm_dnvme"};
    }
    /// Only a gate over the frontend of a leg is ever set to fail its I/O.
    [[nodiscard]] bool needs_status(const DmDevice& device, bool /*has_had_event*/) const override {
        return is_gate_over_frontend(device);
    }
    /// This covers every dnvme target.
    Status read_status(const DmTarget& status, DmDevice& device) const override {
        if (status.type != DNVME_TARGET_NAME)
            return {};
        return parse_dnvme_status(status.params).map([&](const DnvmeStatus& gate) {
            device.leg = gate.legs.size() == 1 ? gate.legs[0].state : '\0';
            device.has_erred = gate.legs.size() == 1 && gate.legs[0].errors != 0;
        });
    }
    void reset_status(DmDevice& device) const override { device.leg = 0; }
    /// This covers every dnvme target. Devices that a gate only probes can have any size.
    [[nodiscard]] std::vector<SizeRequirement> requirements(const DmTarget& target) const override {
        if (target.type != DNVME_TARGET_NAME)
            return {};
        if (const Extent base = base_extent(target); is_disk_reference(base.disk))
            return {{.reference = std::string(base.disk), .sectors = base.end()}};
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

std::string take_base(const v1::LogicalDisk& member, std::vector<DmDevice>& devices) {
    if (!is_kind(devices.back().uuid, kSlicesKind) || !member.further_slices().empty())
        return dm_reference(devices.back().uuid) + " 0";
    std::string place = std::move(devices.back().table.at(0).params);
    devices.pop_back();
    return place;
}

std::string member_reference(const v1::LogicalDisk& member, const RemoteMembers& remote) {
    return remote.contains(member.uuid()) ? nvme_reference(member.uuid())
                                          : kGateKind.reference(member.uuid());
}

DmDevice gate_over_frontend(const v1::Leg& leg, const v1::LogicalDisk& member,
                            const std::string& frontend, std::uint32_t drain_ms) {
    return client_gate(leg, member.uuid(), member.size_bytes(),
                       fmt::format("1 {} 0", dm_reference(frontend)), drain_ms);
}

DmDevice standby_gate(const v1::Leg& leg, const v1::LogicalDisk& member, std::uint32_t drain_ms) {
    return client_gate(leg, member.uuid(), member.size_bytes(), "0", drain_ms);
}

bool is_gate_over_frontend(const DmDevice& device) {
    return is_kind(device.uuid, kGateKind) &&
           std::ranges::any_of(dm_devices_below(device), [](const std::string& below) {
               return is_kind(below, kFrontendKind);
           });
}

std::unique_ptr<Layer> make_slices_layer(const Layer* lower) {
    return std::make_unique<SlicesLayer>(lower);
}

std::unique_ptr<Layer> make_disk_gate_layer(const Layer* lower) {
    return std::make_unique<DiskGateLayer>(lower);
}

}  // namespace dnvme::plan
