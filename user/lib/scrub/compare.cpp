// SPDX-License-Identifier: Apache-2.0
#include "scrub/compare.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "scrub/thin_metadata.h"

namespace dnvme::scrub {
namespace {

using Syndrome = std::array<std::uint64_t, kBlock / sizeof(std::uint64_t)>;

void xor_into(Syndrome& sum, std::string_view block) {
    for (std::size_t i = 0; i < sum.size(); i++) {
        std::uint64_t word = 0;
        std::memcpy(&word, block.data() + i * sizeof(word), sizeof(word));
        sum[i] ^= word;
    }
}

/// Multiplies each byte by 2 in GF(2^8) with the polynomial 0x11d, as RAID-6 does.
void multiply_by_two(Syndrome& sum) {
    constexpr std::uint64_t kHighBits = 0x8080808080808080;
    constexpr std::uint64_t kPolynomial = 0x1d;
    for (std::uint64_t& word : sum)
        word = ((word & ~kHighBits) << 1) ^ (((word & kHighBits) >> 7) * kPolynomial);
}

bool is_zero(const Syndrome& sum) {
    return sum == Syndrome{};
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
    Syndrome sum{};
    for (const std::string_view block : blocks)
        xor_into(sum, block);
    return is_zero(sum) ? std::nullopt : std::optional(mismatch_of_all(blocks));
}

/// In this layout Q weights the data on member i with 2^i. An error E on that member therefore
/// leaves the syndromes P = E and Q = 2^i * E, which identifies the member.
std::optional<Fault> compare_raid6(const Blocks& blocks, std::uint64_t stripe) {
    const std::size_t p_member = stripe % blocks.size();
    const std::size_t q_member = (p_member + 1) % blocks.size();
    Syndrome p{};
    Syndrome q{};
    for (std::size_t i = blocks.size(); i-- > 0;) {
        multiply_by_two(q);
        if (i != q_member)
            xor_into(p, blocks[i]);
        if (i != q_member && i != p_member)
            xor_into(q, blocks[i]);
    }
    xor_into(q, blocks[q_member]);
    if (is_zero(p) && is_zero(q))
        return std::nullopt;
    if (is_zero(p) || is_zero(q))
        return Fault{.kind = v1::ScrubFinding::MISMATCH,
                     .members = {is_zero(p) ? q_member : p_member}};
    for (std::size_t i = 0; i < blocks.size(); i++, multiply_by_two(p)) {
        if (p == q && i != p_member && i != q_member)
            return Fault{.kind = v1::ScrubFinding::CORRUPT, .members = {i}};
    }
    return mismatch_of_all(blocks);
}

}  // namespace dnvme::scrub
