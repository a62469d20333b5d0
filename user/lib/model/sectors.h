// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>

#include "model/cluster.h"

/// Logical block sizes of disks and volumes, in bytes. The block size of a volume never changes,
/// because hosts depend on it. Its members can be on disks with the same or a smaller size. Pure.
namespace dnvme::model {

inline constexpr std::uint32_t kSmallSector = 512;
inline constexpr std::uint32_t kLargeSector = 4096;
/// The implicit label that placement rules see on a disk with large sectors.
inline constexpr const char* kSectorLabel = "sector";

inline bool is_sector_size(std::uint64_t bytes) {
    return bytes == kSmallSector || bytes == kLargeSector;
}

inline std::uint32_t sector_of(const v1::Disk& disk) {
    return std::max(disk.sector_bytes(), kSmallSector);
}

inline std::uint32_t sector_of(const v1::Leg& leg) {
    return std::max(leg.sector_bytes(), kSmallSector);
}

inline std::uint32_t sector_of(const v1::Volume& volume) {
    return volume.legs().empty() ? kSmallSector : sector_of(volume.legs(0));
}

/// Returns the sector size with which a volume can use every disk of the cluster.
inline std::uint32_t largest_sector(const Cluster& cluster) {
    std::uint32_t largest = kSmallSector;
    for (const auto& [name, disk] : cluster.disks)
        largest = std::max(largest, sector_of(disk));
    return largest;
}

}  // namespace dnvme::model
