// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/gate_table.h"

#include <algorithm>
#include <charconv>
#include <string>

#include <linux/dm-dnvme.h>

#include "base/words.h"

namespace dnvme::plan {
namespace {

// Word positions in "<epoch> <chunk> <#legs> <device> <offset> <#opts> <opt>...".
constexpr std::size_t kLegCount = 2;
constexpr std::size_t kDevice = 3;
constexpr std::size_t kOffset = 4;
constexpr std::size_t kOptionCount = 5;

/// Removes the first word from @p text and returns it. A node has thousands of gates, so nothing is
/// copied.
std::string_view take_word(std::string_view& text) {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    return word;
}

std::string_view word_at(std::string_view text, std::size_t position) {
    for (; position > 0; position--)
        take_word(text);
    return take_word(text);
}

std::uint64_t number_in(std::string_view word) {
    std::uint64_t number = 0;
    std::from_chars(word.data(), word.data() + word.size(), number);
    return number;
}

/// The "<start> <offset>" pairs of the option "extents"; empty without that option.
std::string_view further_extents(std::string_view params) {
    const std::size_t option = params.find(" " DNVME_OPT_EXTENTS " ");
    if (option == std::string_view::npos)
        return {};
    params.remove_prefix(option + 1);
    take_word(params);  // the name
    take_word(params);  // the number of pairs
    return params;
}

}  // namespace

bool has_legs(const DmDevice& device) {
    return !device.table.empty() && device.table[0].type == DNVME_TARGET_NAME &&
           number_in(word_at(device.table[0].params, kLegCount)) != 0;
}

std::string_view leg_device(const DmTarget& target) {
    const bool is_gate =
        target.type == DNVME_TARGET_NAME && word_at(target.params, kLegCount) == "1";
    return is_gate ? word_at(target.params, kDevice) : std::string_view();
}

std::string_view leg_device(const DmDevice& gate) {
    return gate.table.empty() ? std::string_view() : leg_device(gate.table[0]);
}

std::vector<Extent> extents_of(const DmTarget& target) {
    if (leg_device(target).empty())
        return {};
    std::vector<Extent> extents{
        {.offset = number_in(word_at(target.params, kOffset)), .length = target.length_sectors}};
    for (std::string_view pairs = further_extents(target.params); !pairs.empty();) {
        const std::uint64_t start = number_in(take_word(pairs));
        if (start >= target.length_sectors)
            break;
        const std::uint64_t rest = target.length_sectors - start;
        extents.back().length -= rest;
        extents.push_back({.offset = number_in(take_word(pairs)), .length = rest});
    }
    return extents;
}

void drop_unused_extents(DmTarget& target) {
    if (leg_device(target).empty() || further_extents(target.params).empty())
        return;
    const std::size_t pairs = extents_of(target).size() - 1;
    std::vector<std::string> words = split_words(target.params);
    const auto option =
        static_cast<std::size_t>(std::ranges::find(words, DNVME_OPT_EXTENTS) - words.begin());
    words[option + 1] = std::to_string(pairs);
    words.resize(pairs == 0 ? option : option + 2 + 2 * pairs);
    words[kOptionCount] = std::to_string(words.size() - kOptionCount - 1);
    target.params = join_words(words);
}

}  // namespace dnvme::plan
