// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/device.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "model/layout.h"
#include "plan/state/references.h"

namespace dnvme::plan {

using model::DmKind;
using model::kSector;

DmDevice make_device(DmKind kind, const std::string& uuid, std::uint64_t bytes, std::string type,
                     std::string params) {
    return {.uuid = model::dm_uuid(kind, uuid),
            .name = model::dm_name(kind, uuid),
            .table = {{.start_sectors = 0,
                       .length_sectors = bytes / kSector,
                       .type = std::move(type),
                       .params = std::move(params)}}};
}

std::string reference_to(DmKind kind, const std::string& uuid) {
    return dm_reference(model::dm_uuid(kind, uuid));
}

DmDevice linear_device(DmKind kind, const std::string& uuid, const std::string& below,
                       const std::vector<model::Piece>& pieces) {
    DmDevice made{
        .uuid = model::dm_uuid(kind, uuid), .name = model::dm_name(kind, uuid), .table = {}};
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
