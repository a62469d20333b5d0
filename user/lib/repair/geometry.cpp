// SPDX-License-Identifier: Apache-2.0
#include "repair/geometry.h"

#include <numeric>

#include <isa-l/erasure_code.h>

#include "plan/layers/raid/raid.h"

namespace dnvme::repair {
namespace {

using model::kRaidChunk;

std::uint64_t data_start(const model::Shape& shape) {
    return model::has_raid(shape.redundancy) ? plan::kRaidMetadata : 0;
}

std::uint64_t stripe_at(std::uint64_t offset) {
    return (offset - plan::kRaidMetadata) / kRaidChunk;
}

/// The member with P. In a raid6, the next member has Q.
std::size_t p_member(const model::Shape& shape, std::uint64_t stripe) {
    const std::size_t turn = stripe % shape.members;
    return shape.redundancy == v1::REDUNDANCY_RAID5 ? shape.members - 1 - turn : turn;
}

/// The position of the chunk of @p member among the data chunks of a stripe.
std::optional<std::size_t> data_column(const model::Shape& shape, std::size_t member,
                                       std::uint64_t stripe) {
    if (shape.redundancy == v1::REDUNDANCY_RAID10)
        return member / 2;
    const std::size_t p = p_member(shape, stripe);
    const std::size_t next = (p + 1) % shape.members;
    if (member == p)
        return std::nullopt;
    if (shape.redundancy == v1::REDUNDANCY_RAID5)
        return (member + shape.members - next) % shape.members;
    if (member == next)
        return std::nullopt;
    return member - (p < member ? 1 : 0) - (next < member ? 1 : 0);
}

}  // namespace

bool is_raid_metadata(const model::Shape& shape, std::uint64_t offset) {
    return offset < data_start(shape);
}

std::optional<std::uint64_t> array_offset(const model::Shape& shape, std::size_t member,
                                          std::uint64_t offset) {
    if (is_raid_metadata(shape, offset))
        return std::nullopt;
    if (!model::has_stripes(shape.redundancy))
        return offset - data_start(shape);
    const std::uint64_t stripe = stripe_at(offset);
    const auto column = data_column(shape, member, stripe);
    if (!column)
        return std::nullopt;
    return (stripe * model::data_members(shape) + *column) * kRaidChunk + offset % kRaidChunk;
}

std::uint64_t member_offset(const model::Shape& shape, std::uint64_t array_offset) {
    return data_start(shape) + array_offset / kRaidChunk / model::data_members(shape) * kRaidChunk +
           array_offset % kRaidChunk;
}

std::vector<std::size_t> copies_of(const model::Shape& shape, std::size_t member,
                                   std::uint64_t offset) {
    if (model::has_stripes(shape.redundancy) && !is_raid_metadata(shape, offset)) {
        return model::has_parity(shape.redundancy) ? std::vector{member}
                                                   : std::vector{member & ~1UL, member | 1};
    }
    std::vector<std::size_t> all(shape.members);
    std::iota(all.begin(), all.end(), 0);
    return all;
}

/// In the layout raid6_zr, Q weights the data on member i with 2^i.
std::vector<Equation> parity_equations(const model::Shape& shape, std::uint64_t offset) {
    Equation p(shape.members, 1);
    if (shape.redundancy == v1::REDUNDANCY_RAID5)
        return {p};
    Equation q = p;
    for (std::size_t i = 1; i < q.size(); i++)
        q[i] = gf_mul(q[i - 1], 2);
    const std::size_t p_at = p_member(shape, stripe_at(offset));
    const std::size_t q_at = (p_at + 1) % shape.members;
    p[q_at] = 0;
    q[p_at] = 0;
    q[q_at] = 1;
    return {p, q};
}

}  // namespace dnvme::repair
