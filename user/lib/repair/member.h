// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <linux/dm-dnvme-member.h>

#include "base/result.h"
#include "model/growth.h"

/// Access to one member through the windows of dnvme-member.
namespace dnvme::repair {

inline constexpr std::size_t kBlockBytes = DNVME_MEMBER_BLOCK;
inline constexpr std::size_t kExtentBytes = DNVME_MEMBER_EXTENT;
inline constexpr std::size_t kExtentBlocks = DNVME_MEMBER_EXTENT_BLOCKS;

enum class Verdict : std::uint8_t {
    unwritten = DNVME_BLOCK_UNWRITTEN,
    good = DNVME_BLOCK_GOOD,
    bad = DNVME_BLOCK_BAD,          ///< the checksum is known, and the data does not match
    suspect = DNVME_BLOCK_SUSPECT,  ///< the checksum may be outdated after a crash
    lost = DNVME_BLOCK_LOST,        ///< there is no usable checksum
};

inline bool is_damaged(Verdict verdict) {
    return verdict > Verdict::good;
}

/// A write to any of these changes only damaged blocks.
enum class Window : std::uint8_t {
    repair = DNVME_WINDOW_REPAIR,          ///< stores data, unless it contradicts the checksum
    replace = DNVME_WINDOW_REPLACE,        ///< stores any data
    substitute = DNVME_WINDOW_SUBSTITUTE,  ///< gives data to the next reader only
};

/// The state of each block of an extent.
struct Report {
    std::array<Verdict, kExtentBlocks> verdicts{};
    /// The block_crc() that the data must have, unless the block is suspect or lost.
    std::array<std::uint32_t, kExtentBlocks> crcs{};
    /// For each piece, the number of the cell that holds it plus 1, or 0.
    std::array<std::uint32_t, DNVME_MEMBER_EXTENT_PIECES> cells{};

    /// The place of the data at @p offset of the member, for model::position_of().
    [[nodiscard]] std::uint64_t place_of(std::uint64_t offset) const {
        const std::uint64_t cell = cells.at(offset % kExtentBytes / DNVME_MEMBER_PIECE);
        return cell == 0 ? offset : (cell - 1) * DNVME_MEMBER_PIECE + offset % DNVME_MEMBER_PIECE;
    }
};

std::uint32_t block_crc(std::string_view block);

/// All offsets and sizes are multiples of a block, and a range is within one extent. An error means
/// that the member as a whole has failed.
class MemberIo {
  public:
    virtual ~MemberIo() = default;
    /// Verifies an extent on the node of the member. An extent without suspect blocks then counts
    /// as checked.
    virtual Result<Report> inspect(std::uint64_t extent) = 0;
    /// Reads without verification. Unreadable blocks are zeroes.
    virtual Result<std::string> read(std::uint64_t offset, std::size_t size) = 0;
    virtual Status write(Window window, std::uint64_t offset, std::string_view data) = 0;
    /// The first extent from @p extent on whose checksums may be outdated.
    virtual Result<std::optional<std::uint64_t>> next_unchecked(std::uint64_t extent) = 0;
    /// The extents of the first @p bytes that may hold anything but zeroes, in ascending order.
    virtual Result<std::vector<model::Piece>> allocated(std::uint64_t bytes) {
        return std::vector{model::Piece{.offset = 0, .size = bytes}};
    }
};

/// Opens the member with the device number @p number ("major:minor"). A member without checksums
/// can only be a source of repairs. Errors: not_found.
Result<std::unique_ptr<MemberIo>> open_member(const std::string& number);

}  // namespace dnvme::repair
