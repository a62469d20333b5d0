// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/device.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "model/layout.h"
#include "plan/layers/gate_table.h"
#include "plan/state/references.h"

namespace dnvme::plan {

using model::DmKind;
using model::kSector;

namespace {

std::string linear(const std::string& below, std::uint64_t offset_bytes) {
    return fmt::format("{} {}", below, offset_bytes / kSector);
}

}  // namespace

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
    std::uint64_t start = 0;
    for (const model::Piece& piece : pieces) {
        made.table.push_back({.start_sectors = start / kSector,
                              .length_sectors = piece.size / kSector,
                              .type = "linear",
                              .params = linear(below, piece.offset)});
        start += piece.size;
    }
    return made;
}

DmDevice cut_to(DmDevice device, std::uint64_t sectors) {
    std::erase_if(device.table, [&](const DmTarget& one) { return one.start_sectors >= sectors; });
    for (DmTarget& target : device.table) {
        target.length_sectors = std::min(target.length_sectors, sectors - target.start_sectors);
        drop_unused_extents(target);
    }
    return device;
}

}  // namespace dnvme::plan
