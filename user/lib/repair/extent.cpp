// SPDX-License-Identifier: Apache-2.0
#include "repair/extent.h"

#include "repair/geometry.h"
#include "repair/rules.h"

namespace dnvme::repair {
namespace {

constexpr int kMaxRounds = 16;
/// The pause after a round without progress. It lets writes in flight reach all members.
constexpr std::chrono::milliseconds kRoundPause{250};

void decide_all(ExtentState& state, const std::vector<Place>& open) {
    const model::Shape& shape = state.leg().shape;
    std::optional<std::size_t> decided_row;
    for (const Place place : open) {
        if (is_raid_metadata(shape, state.offset(place.block)))
            decide_raid_metadata(state, place);
        else if (!model::has_parity(shape.redundancy))
            decide_copy(state, place);
        else if (std::exchange(decided_row, place.block) != place.block)
            decide_row(state, place.block);
    }
}

/// A block that no member can show stays lost.
bool may_be_marked(ExtentState& state, std::uint64_t offset) {
    const std::size_t block = member_offset(state.leg().shape, offset) % kExtentBytes / kBlockBytes;
    bool is_known = false;
    for (std::size_t member = 0; member < state.leg().members.size(); member++) {
        const Place place{.member = member, .block = block};
        if (state.array_offset(place) != offset || !state.responds(member) ||
            !state.is_valid(place) || is_damaged(state.verdict(place)))
            continue;
        const auto data = state.data(place);
        if (!data || state.leg().marker.is_in(*data, offset))
            return true;
        is_known = true;
    }
    return !is_known;
}

}  // namespace

void Outcome::add(const Outcome& other) {
    for (const auto& [disk, blocks] : other.repaired)
        repaired[disk] += blocks;
    recomputed += other.recomputed;
    lost.insert(other.lost.begin(), other.lost.end());
    failed.insert(other.failed.begin(), other.failed.end());
    has_written |= other.has_written;
    is_undecided |= other.is_undecided;
    needs_new_parity |= other.needs_new_parity;
    needs_full_rebuild |= other.needs_full_rebuild;
}

ExtentResult repair_extent(const LegAccess& access, const Request& request) {
    ExtentState state(access, request);
    std::vector<Place> open = state.examine();
    for (int round = 0; !open.empty() && round < kMaxRounds; round++) {
        decide_all(state, open);
        const bool has_written = state.write_all();
        state.outcome().has_written |= has_written;
        std::vector<Place> rest = state.examine();
        if (rest == open && !has_written) {
            access.wait(kRoundPause);
            rest = state.examine();
        }
        open = std::move(rest);
    }
    state.outcome().is_undecided |= !open.empty();
    for (const std::uint64_t offset : request.watched) {
        if (may_be_marked(state, offset))
            state.outcome().lost.try_emplace(offset);
    }
    return std::move(state).finish();
}

}  // namespace dnvme::repair
