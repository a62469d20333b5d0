// SPDX-License-Identifier: Apache-2.0
#include "scrub/compare.h"

#include <algorithm>
#include <vector>

#include <isa-l/erasure_code.h>

#include "plan/layers/raid/raid.h"
#include "repair/parity.h"
#include "scrub/thin_metadata.h"

namespace dnvme::scrub {
namespace {

bool is_zero(const std::string& sum) {
    return sum.find_first_not_of('\0') == std::string::npos;
}

template <class Predicate>
Fault fault_where(v1::ScrubFinding::Kind kind, const Blocks& blocks, const Predicate& is_affected) {
    Fault fault{.kind = kind, .members = {}};
    for (std::size_t i = 0; i < blocks.size(); i++) {
        if (is_affected(blocks[i]))
            fault.members.push_back(i);
    }
    return fault;
}

Fault mismatch_of_all(const Blocks& blocks) {
    return fault_where(v1::ScrubFinding::MISMATCH, blocks, [](auto) { return true; });
}

}  // namespace

std::optional<Fault> compare_copies(const Blocks& copies,
                                    std::optional<std::uint64_t> metadata_block) {
    if (metadata_block) {
        Fault invalid = fault_where(v1::ScrubFinding::CORRUPT, copies, [&](auto copy) {
            return !is_valid_metadata(copy, *metadata_block);
        });
        if (!invalid.members.empty())
            return invalid;
    }
    for (const std::string_view candidate : copies) {
        Fault others = fault_where(v1::ScrubFinding::CORRUPT, copies,
                                   [&](auto copy) { return copy != candidate; });
        if (others.members.empty())
            return std::nullopt;
        if (2 * others.members.size() < copies.size())
            return others;
    }
    return mismatch_of_all(copies);
}

std::optional<Fault> compare_raid5(const Blocks& blocks) {
    const std::string sum = repair::weighted_sum(blocks, repair::Equation(blocks.size(), 1));
    return is_zero(sum) ? std::nullopt : std::optional(mismatch_of_all(blocks));
}

/// In this layout Q weights the data on member i with 2^i. An error E on that member therefore
/// leaves the syndromes P = E and Q = 2^i * E, which identifies the member.
std::optional<Fault> compare_raid6(const Blocks& blocks, std::uint64_t stripe) {
    const std::size_t p_member = stripe % blocks.size();
    const std::size_t q_member = (p_member + 1) % blocks.size();
    const auto equations = repair::parity_equations(
        {.redundancy = v1::REDUNDANCY_RAID6, .members = static_cast<std::uint32_t>(blocks.size())},
        plan::kRaidMetadata + stripe * model::kRaidChunk);
    const std::string p = repair::weighted_sum(blocks, equations[0]);
    const std::string q = repair::weighted_sum(blocks, equations[1]);
    if (is_zero(p) && is_zero(q))
        return std::nullopt;
    if (is_zero(p) || is_zero(q))
        return Fault{.kind = v1::ScrubFinding::MISMATCH,
                     .members = {is_zero(p) ? q_member : p_member}};
    for (std::size_t i = 0; i < blocks.size(); i++) {
        const auto weighted = [&](char error) {
            return static_cast<char>(gf_mul(static_cast<std::uint8_t>(error), equations[1][i]));
        };
        if (i != p_member && i != q_member && std::ranges::equal(p, q, {}, weighted))
            return Fault{.kind = v1::ScrubFinding::CORRUPT, .members = {i}};
    }
    return mismatch_of_all(blocks);
}

}  // namespace dnvme::scrub
