// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "dnvme/v1/records.pb.h"

/// Checks one block of each member against the others. Pure.
namespace dnvme::scrub {

/// kBlock bytes from the same offset of several members.
using Blocks = std::vector<std::string_view>;

struct Fault {
    v1::ScrubFinding::Kind kind = v1::ScrubFinding::MISMATCH;
    std::vector<std::size_t> members;  ///< indices in Blocks

    bool operator==(const Fault&) const = default;
};

/// Compares one or more copies. Set @p metadata_block to the block number if they are pool
/// metadata.
std::optional<Fault> compare_copies(const Blocks& copies,
                                    std::optional<std::uint64_t> metadata_block);
/// Checks the parity of one block from each member of a raid5.
std::optional<Fault> compare_raid5(const Blocks& blocks);
/// Checks one block from each member of a raid6 with layout raid6_zr, in stripe number @p stripe.
std::optional<Fault> compare_raid6(const Blocks& blocks, std::uint64_t stripe);

}  // namespace dnvme::scrub
