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

/// One or more copies. @p metadata_block is given if they are that block of the pool metadata.
std::optional<Fault> compare_copies(const Blocks& copies,
                                    std::optional<std::uint64_t> metadata_block);
/// All members of a raid5.
std::optional<Fault> compare_raid5(const Blocks& blocks);
/// All members of a raid6 in the layout raid6_zr, from stripe number @p stripe.
std::optional<Fault> compare_raid6(const Blocks& blocks, std::uint64_t stripe);

}  // namespace dnvme::scrub
