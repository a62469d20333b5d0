// SPDX-License-Identifier: Apache-2.0
#include "repair/marker.h"

#include <tuple>

#include <absl/strings/escaping.h>
#include <linux/dm-dnvme.h>

#include "model/checksums.h"
#include "model/layout.h"
#include "model/sectors.h"
#include "repair/member.h"
#include "repair/xts.h"

namespace dnvme::repair {
namespace {

constexpr std::size_t kSlotBytes = DNVME_MARKER_BYTES;

}  // namespace

Result<Marker> Marker::of(const v1::Volume& volume, const v1::Leg& leg, keys::Secret key) {
    Marker marker;
    const std::string slot = absl::HexStringToBytes(model::lost_marker(volume));
    while (marker.plain_block_.size() < kBlockBytes)
        marker.plain_block_ += slot;
    marker.sector_bytes_ = model::sector_of(leg);
    std::string trial = marker.plain_block_;
    if (leg.has_key() && !crypt_sectors(Direction::encrypt, key, marker.sector_bytes_, 0, trial))
        return fail(Code::invalid, "the key of the pool is not available");
    marker.key_ = std::move(key);
    return marker;
}

std::string Marker::block_at(std::uint64_t offset) const {
    std::string block = plain_block_;
    if (!key_.empty())  // of() has tried the key
        std::ignore = crypt_sectors(Direction::encrypt, key_, sector_bytes_, offset, block);
    return block;
}

/// XTS encrypts each slot by itself, so the ciphertexts can be compared.
bool Marker::is_in(std::string_view block, std::uint64_t offset) const {
    const std::string marked = block_at(offset);
    for (std::size_t sector = 0; sector < kBlockBytes; sector += model::kSector) {
        for (std::size_t slot = 0; slot < DNVME_MARKER_SLOTS; slot++) {
            const std::size_t at = sector + slot * kSlotBytes;
            if (marked.compare(at, kSlotBytes, block, at, kSlotBytes) == 0)
                return true;
        }
    }
    return false;
}

void Marker::copy_slot(std::size_t slot, std::string_view from, std::string& to) {
    for (std::size_t at = slot * kSlotBytes; at < kBlockBytes; at += model::kSector)
        to.replace(at, kSlotBytes, from.substr(at, kSlotBytes));
}

}  // namespace dnvme::repair
