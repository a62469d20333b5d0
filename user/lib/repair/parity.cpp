// SPDX-License-Identifier: Apache-2.0
#include "repair/parity.h"

#include <algorithm>

#include <isa-l/erasure_code.h>

#include "repair/member.h"

namespace dnvme::repair {
namespace {

/// The size of the table that ISA-L builds for each weight.
constexpr std::size_t kTableBytes = 32;

/// Combines the two equations into one in which @p member has no weight.
Equation eliminate(const std::vector<Equation>& equations, std::size_t member) {
    const Equation& p = equations.at(0);
    const Equation& q = equations.at(1);
    Equation combined(p.size());
    for (std::size_t i = 0; i < p.size(); i++)
        combined[i] = gf_mul(p[i], q[member]) ^ gf_mul(q[i], p[member]);
    return combined;
}

std::string solve_for(Equation equation, const Row& row, std::size_t member) {
    const std::uint8_t inverse = gf_inv(std::exchange(equation[member], 0));
    for (std::uint8_t& weight : equation)
        weight = gf_mul(weight, inverse);
    return weighted_sum({row.begin(), row.end()}, std::move(equation));
}

}  // namespace

std::string weighted_sum(const std::vector<std::string_view>& blocks, Equation weights) {
    std::vector<std::uint8_t*> sources;
    for (const std::string_view block : blocks) {
        // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): ISA-L only reads them
        sources.push_back(reinterpret_cast<std::uint8_t*>(const_cast<char*>(block.data())));
    }
    const int count = static_cast<int>(blocks.size());
    std::vector<std::uint8_t> tables(kTableBytes * blocks.size());
    ec_init_tables(count, 1, weights.data(), tables.data());
    std::string sum(kBlockBytes, '\0');
    auto* destination = reinterpret_cast<std::uint8_t*>(sum.data());
    ec_encode_data(kBlockBytes, count, 1, tables.data(), sources.data(), &destination);
    return sum;
}

bool is_consistent(const std::vector<Equation>& equations, const Row& row) {
    return std::ranges::all_of(equations, [&](const Equation& equation) {
        return weighted_sum({row.begin(), row.end()}, equation).find_first_not_of('\0') ==
               std::string::npos;
    });
}

Row reconstructed(const std::vector<Equation>& equations, Row row,
                  const std::vector<std::size_t>& erased) {
    if (erased.size() == 2)
        row[erased[1]] = solve_for(eliminate(equations, erased[0]), row, erased[1]);
    if (!erased.empty()) {
        const std::size_t first = erased[0];
        row[first] = solve_for(equations.at(equations[0][first] == 0 ? 1 : 0), row, first);
    }
    return row;
}

}  // namespace dnvme::repair
