// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/device.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/uuid.h"
#include "base/words.h"
#include "model/layout.h"
#include "plan/state/references.h"

namespace dnvme::plan {

using model::kSector;

constexpr std::string_view kDmUuidPrefix = "DNVME-";

std::string DeviceKind::dm_uuid(std::string_view uuid) const {
    return concat({kDmUuidPrefix, name, "-", uuid});
}

std::string DeviceKind::dm_name(std::string_view uuid) const {
    return concat({"dnvme-", name, "-", uuid});
}

std::string DeviceKind::reference(std::string_view uuid) const {
    return dm_reference(dm_uuid(uuid));
}

const DmDevice* DeviceKind::find(const KernelState& state, std::string_view uuid) const {
    const auto found = state.dm.find(dm_uuid(uuid));
    return found == state.dm.end() ? nullptr : &found->second;
}

/// The map is sorted by dm uuid, so the devices of one kind are adjacent.
std::vector<const DmDevice*> DeviceKind::all_in(const KernelState& state) const {
    const std::string prefix = dm_uuid("");
    std::vector<const DmDevice*> devices;
    for (auto entry = state.dm.lower_bound(prefix);
         entry != state.dm.end() && entry->first.starts_with(prefix); ++entry)
        devices.push_back(&entry->second);
    return devices;
}

/// Nothing is copied, because this is called often for every device.
bool is_kind(std::string_view dm_uuid, const DeviceKind& kind) {
    for (const std::string_view part : {kDmUuidPrefix, kind.name, std::string_view("-")}) {
        if (!dm_uuid.starts_with(part))
            return false;
        dm_uuid.remove_prefix(part.size());
    }
    return is_uuid(dm_uuid);
}

bool has_property(std::string_view dm_uuid, bool DeviceKind::*property) {
    return std::ranges::any_of(all_kinds(), [&](const DeviceKind& kind) {
        return kind.*property && is_kind(dm_uuid, kind);
    });
}

std::optional<DmIdentity> parse_dm_uuid(std::string_view dm_uuid) {
    for (const DeviceKind& kind : all_kinds()) {
        if (is_kind(dm_uuid, kind))
            return DmIdentity{
                kind, std::string(dm_uuid.substr(kDmUuidPrefix.size() + kind.name.size() + 1))};
    }
    return std::nullopt;
}

std::vector<const DmDevice*> devices_above(const KernelState& state, const DeviceKind& kind,
                                           std::string_view dm_uuid) {
    std::vector<const DmDevice*> above = kind.all_in(state);
    std::erase_if(above, [&](const DmDevice* device) { return !is_stacked_on(*device, dm_uuid); });
    return above;
}

DmDevice make_device(const DeviceKind& kind, const std::string& uuid, std::uint64_t bytes,
                     std::string type, std::string params) {
    return {.uuid = kind.dm_uuid(uuid),
            .name = kind.dm_name(uuid),
            .table = {{.start_sectors = 0,
                       .length_sectors = bytes / kSector,
                       .type = std::move(type),
                       .params = std::move(params)}}};
}

DmDevice linear_device(const DeviceKind& kind, const std::string& uuid, const std::string& below,
                       const std::vector<model::Piece>& pieces) {
    DmDevice made{.uuid = kind.dm_uuid(uuid), .name = kind.dm_name(uuid), .table = {}};
    for (const model::Piece& piece : pieces)
        append_linear(made, below, piece);
    return made;
}

void append_linear(DmDevice& device, const std::string& below, const model::Piece& piece) {
    device.table.push_back({.start_sectors = device.sectors(),
                            .length_sectors = piece.size / kSector,
                            .type = "linear",
                            .params = fmt::format("{} {}", below, piece.offset / kSector)});
}

DmDevice cut_to(DmDevice device, std::uint64_t sectors) {
    std::erase_if(device.table, [&](const DmTarget& one) { return one.start_sectors >= sectors; });
    for (DmTarget& target : device.table)
        target.length_sectors = std::min(target.length_sectors, sectors - target.start_sectors);
    return device;
}

}  // namespace dnvme::plan
