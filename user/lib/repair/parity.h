// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "repair/geometry.h"

/// Arithmetic on a row: one block from the same offset of each member. Pure.
namespace dnvme::repair {

using Row = std::vector<std::string>;

/// The sum of @p blocks in GF(2^8), each multiplied by its weight.
std::string weighted_sum(const std::vector<std::string_view>& blocks, Equation weights);

bool is_consistent(const std::vector<Equation>& equations, const Row& row);

/// Returns @p row with the blocks of @p erased computed from the others. These are at most as many
/// as the equations. One block is computed from P if it takes part in that equation, as md does.
Row reconstructed(const std::vector<Equation>& equations, Row row,
                  const std::vector<std::size_t>& erased);

}  // namespace dnvme::repair
