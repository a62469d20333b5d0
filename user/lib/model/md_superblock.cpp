// SPDX-License-Identifier: Apache-2.0
#include "model/md_superblock.h"

#include <algorithm>
#include <cstddef>

#include <linux/raid/md_p.h>

namespace dnvme::model {
namespace {

/// Reads a little-endian number.
std::uint64_t number_at(std::string_view block, std::size_t offset, std::size_t bytes) {
    std::uint64_t value = 0;
    for (std::size_t i = bytes; i-- > 0;)
        value = (value << 8U) | static_cast<unsigned char>(block[offset + i]);
    return value;
}

/// The sum of all 32-bit words except the checksum, with the carry added in.
std::uint32_t md_checksum(std::string_view used) {
    std::uint64_t sum = 0;
    for (std::size_t offset = 0; offset < used.size(); offset += 4) {
        if (offset != offsetof(mdp_superblock_1, sb_csum))
            sum += number_at(used, offset, std::min<std::size_t>(4, used.size() - offset));
    }
    return static_cast<std::uint32_t>(sum + (sum >> 32U));
}

}  // namespace

Result<std::optional<MdSuperblock>> parse_md_superblock(std::string_view block) {
    constexpr std::size_t kRoles = offsetof(mdp_superblock_1, dev_roles);
    if (block.size() != kMdSuperblockBytes)
        return fail(Code::internal, "its md superblock is incomplete");
    if (number_at(block, offsetof(mdp_superblock_1, magic), 4) != MD_SB_MAGIC)
        return std::nullopt;
    const std::uint64_t devices = number_at(block, offsetof(mdp_superblock_1, max_dev), 4);
    if (kRoles + 2 * devices > block.size() ||
        md_checksum(block.substr(0, kRoles + 2 * devices)) !=
            number_at(block, offsetof(mdp_superblock_1, sb_csum), 4))
        return fail(Code::internal, "its md superblock is damaged");
    MdSuperblock superblock{
        .events = number_at(block, offsetof(mdp_superblock_1, events), 8),
        .device =
            static_cast<std::uint32_t>(number_at(block, offsetof(mdp_superblock_1, dev_number), 4)),
        .is_partial = (number_at(block, offsetof(mdp_superblock_1, feature_map), 4) &
                       MD_FEATURE_RECOVERY_OFFSET) != 0};
    for (std::uint32_t device = 0; device < devices; ++device) {
        if (number_at(block, kRoles + std::size_t{2} * device, 2) < MD_DISK_ROLE_MAX)
            superblock.active.insert(device);
    }
    return superblock;
}

/// A crash during an update leaves event counts that differ by one. md can also decrease the count
/// by one, so a member that has failed may have the same count as the others.
Freshness compare_superblocks(const std::vector<ExaminedReplica>& replicas) {
    std::vector<MdSuperblock> found;
    std::set<std::uint32_t> devices;
    std::uint64_t newest = 0;
    for (const ExaminedReplica& replica : replicas) {
        if (const auto superblock = replica.superblock.value_or(std::nullopt)) {
            found.push_back(*superblock);
            devices.insert(superblock->device);
            newest = std::max(newest, superblock->events);
        }
    }
    const auto is_current = [&](const MdSuperblock& own) {
        return !own.is_partial && own.events + 1 >= newest &&
               std::ranges::all_of(found, [&](const MdSuperblock& other) {
                   return other.events < own.events || other.active.contains(own.device);
               });
    };
    // A member that md has dropped returns only as a new replica, which the store knows.
    const bool are_others_dropped = std::ranges::any_of(found, [&](const MdSuperblock& one) {
        return one.events == newest && std::ranges::includes(devices, one.active);
    });
    Freshness freshness{.has_array = !found.empty()};
    for (const ExaminedReplica& replica : replicas) {
        const auto superblock = replica.superblock.value_or(std::nullopt);
        if (!replica.superblock)
            freshness.is_uncertain |= replica.is_rebuilding || !are_others_dropped;
        else if (superblock ? is_current(*superblock) : found.empty() && !replica.is_rebuilding)
            freshness.current.insert(replica.uuid);
    }
    return freshness;
}

}  // namespace dnvme::model
