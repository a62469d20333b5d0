// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include "repair/geometry.h"
#include "repair/rules.h"

namespace dnvme::repair {
namespace {

/// The position of array_position in the superblock of dm-raid, a little-endian number below 256.
constexpr std::size_t kArrayPositionAt = 12;
/// The superblock and the header of the bitmap precede the blocks that have only bits.
constexpr std::size_t kFirstBitsBlock = 2;

/// The same block on all members that hold a copy of it.
struct Copies {
    std::vector<Place> good;     ///< those that md relies on come first
    std::vector<Place> suspect;  ///< that md relies on
    bool has_silent = false;     ///< md relies on a member that does not respond
};

Copies survey(const ExtentState& state, Place place) {
    Copies copies;
    for (const std::size_t member :
         copies_of(state.leg().shape, place.member, state.offset(place.block))) {
        const Place copy{.member = member, .block = place.block};
        if (!state.responds(member))
            copies.has_silent |= state.is_valid(copy);
        else if (!is_damaged(state.verdict(copy)))
            copies.good.push_back(copy);
        else if (state.verdict(copy) == Verdict::suspect && state.is_valid(copy))
            copies.suspect.push_back(copy);
    }
    std::ranges::stable_partition(copies.good, [&](Place copy) { return state.is_valid(copy); });
    return copies;
}

/// Restores @p place from @p data, which md would accept in its place.
void adopt(ExtentState& state, Place place, std::string data) {
    if (state.verdict(place) != Verdict::bad || state.matches(place, data))
        state.restore(Window::repair, place, std::move(data));
    else if (state.is_settled(place, data))
        state.restore(Window::replace, place, std::move(data));
}

/// No copy has a checksum. This accepts the first copy that another one agrees with, or else the
/// first copy. The next round restores the others from it.
void accept_one(ExtentState& state, Place place, const std::vector<Place>& suspects) {
    std::vector<std::string> contents;
    for (const Place suspect : suspects) {
        auto data = state.data(suspect);
        if (!data)
            return;
        contents.push_back(*std::move(data));
    }
    const auto agreed = std::ranges::find_if(
        contents, [&](const std::string& data) { return std::ranges::count(contents, data) > 1; });
    const auto chosen =
        static_cast<std::size_t>(agreed == contents.end() ? 0 : agreed - contents.begin());
    if (suspects[chosen] != place)
        return;
    state.outcome().recomputed += agreed == contents.end() ? 1 : 0;
    state.write(Window::repair, place, contents[chosen]);
}

}  // namespace

void decide_copy(ExtentState& state, Place place) {
    const Copies copies = survey(state, place);
    // A checksum makes any copy safe, even that of a member that is being rebuilt.
    for (const Place copy :
         state.verdict(place) == Verdict::bad ? copies.good : std::vector<Place>()) {
        auto data = state.data(copy);
        if (!data)
            return;
        if (state.matches(place, *data))
            return state.restore(Window::repair, place, *std::move(data));
    }
    if (!copies.good.empty() && state.is_valid(copies.good.front())) {
        if (auto data = state.data(copies.good.front()))
            adopt(state, place, *std::move(data));
    } else if (copies.has_silent) {
        state.postpone(place);
    } else if (!copies.suspect.empty()) {
        accept_one(state, place, copies.suspect);
    } else {
        state.lose(place);
        if (state.request().awaited.contains(place.block))
            state.write(Window::substitute, place,
                        state.leg().marker.block_at(state.array_offset(place).value()));
    }
}

/// The members update these blocks at different times, so a suspect one is accepted as it is. A set
/// bit in the bitmap is always safe.
void decide_raid_metadata(ExtentState& state, Place place) {
    const Copies copies = survey(state, place);
    if (state.verdict(place) == Verdict::suspect) {
        if (auto data = state.data(place))
            state.write(Window::repair, place, *std::move(data));
    } else if (!copies.good.empty() && state.is_valid(copies.good.front()) &&
               state.is_valid(place)) {
        if (auto data = state.data(copies.good.front())) {
            if (state.offset(place.block) == 0)
                data->at(kArrayPositionAt) = static_cast<char>(place.member);
            state.restore(Window::replace, place, *std::move(data));
        }
    } else if (state.offset(place.block) >= kFirstBitsBlock * kBlockBytes) {
        state.restore(Window::replace, place, std::string(kBlockBytes, '\xff'));
    } else if (copies.suspect.empty() || !state.is_valid(place)) {
        state.outcome().failed.insert(place.member);
        state.skip(place);
    }
}

}  // namespace dnvme::repair
