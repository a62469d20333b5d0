// SPDX-License-Identifier: Apache-2.0
#include "healing/lost.h"

#include <algorithm>
#include <array>

#include <fcntl.h>
#include <unistd.h>

#include "base/fd.h"
#include "plan/layers/thin/thin.h"
#include "scrub/thin_metadata.h"
#include "sys/os/stuck_threads.h"

namespace dnvme::daemon {

namespace {

/// The device is opened for each block, so that a long search does not prevent its removal.
Result<std::string> read_pool_metadata(const std::string& path, std::uint64_t number) {
    alignas(scrub::kBlock) std::array<char, scrub::kBlock> block{};
    const Fd device(::open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC));
    if (!device.valid() ||
        ::pread(device.get(), block.data(), block.size(),
                static_cast<off_t>(number * block.size())) != std::ssize(block)) {
        return fail(Code::unavailable, "cannot read " + path);
    }
    const std::string_view bytes(block.data(), block.size());
    return std::string(scrub::is_valid_metadata(bytes, number) ? bytes : "");
}

bool may_be_in_use(const scrub::ReadMetadata& read, std::uint64_t metadata_block) {
    const auto used = scrub::used_metadata(read, metadata_block);
    return !used || used->damaged || std::ranges::binary_search(used->blocks, metadata_block);
}

}  // namespace

DamageReport follow_lost(const repair::OwnedLeg& leg, const std::set<std::uint64_t>& offsets) {
    DamageReport report{.volume_uuid = leg.volume_uuid,
                        .leg_uuid = leg.leg.uuid(),
                        .outcome = repair::examine_lost(leg, offsets),
                        .examined = offsets};
    const sys::StepMark mark("locate " + leg.leg.uuid());
    const model::PoolAreas areas = model::pool_areas(leg.leg);
    const std::uint64_t block_bytes = leg.leg.pool_block_bytes();
    std::map<std::uint64_t, std::uint64_t> in_data;  // by the offset of the unit on the array
    std::set<std::uint64_t> blocks;
    const scrub::ReadMetadata read = std::bind_front(
        &read_pool_metadata, "/dev/mapper/" + plan::kTmetaKind.dm_name(leg.leg.uuid()));
    for (const auto& [offset, disks] : report.outcome.lost) {
        const std::uint64_t unit = offset - offset % kLostUnit;
        if (const auto at = model::offset_in(areas.data, unit)) {
            in_data[unit] = *at;
            blocks.insert(*at / block_bytes);
            continue;
        }
        auto& uses = report.uses[unit];
        const auto at = model::offset_in(areas.metadata, offset);
        if (at && uses.empty() && may_be_in_use(read, *at / scrub::kBlock)) {
            uses.emplace_back().set_thin_id(kMetadataUse);
        }
    }
    const auto mappings = scrub::mappings_to(read, blocks);
    if (!mappings) {
        return report;
    }
    for (const auto& [unit, at] : in_data) {
        auto& uses = report.uses[unit];
        for (const scrub::Mapping& mapping : *mappings) {
            if (mapping.data_block == at / block_bytes) {
                uses.emplace_back().set_thin_id(mapping.thin_id);
                uses.back().set_offset_bytes(mapping.thin_block * block_bytes + at % block_bytes);
            }
        }
    }
    return report;
}

}  // namespace dnvme::daemon
