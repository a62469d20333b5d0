// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/gate_table.h"

#include <algorithm>
#include <charconv>

#include <linux/dm-dnvme-member.h>
#include <linux/dm-dnvme.h>

#include "model/checksums.h"
#include "model/layout.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

// Word positions in "<epoch> <chunk> <#legs> <device> <offset> <#opts> <opt>...".
constexpr std::size_t kLegCount = 2;
constexpr std::size_t kDevice = 3;
constexpr std::size_t kOffset = 4;
// In the table of a member: "<device> <offset> <uuid> sparse <room in MiB> ...".
constexpr std::size_t kSparse = 3;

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

}  // namespace

bool has_legs(const DmDevice& device) {
    return !device.table.empty() && device.table[0].type == DNVME_TARGET_NAME &&
           number_in(word_at(device.table[0].params, kLegCount)) != 0;
}

std::string_view epoch_word(const DmDevice& device) {
    return device.table.empty() ? std::string_view() : word_at(device.table[0].params, 0);
}

std::string_view leg_device(const DmTarget& target) {
    const bool is_gate =
        target.type == DNVME_TARGET_NAME && word_at(target.params, kLegCount) == "1";
    return is_gate ? word_at(target.params, kDevice) : std::string_view();
}

std::string_view leg_device(const DmDevice& gate) {
    return gate.table.empty() ? std::string_view() : leg_device(gate.table[0]);
}

Extent base_extent(const DmTarget& target) {
    const bool is_member = target.type == DNVME_MEMBER_TARGET;
    if (!is_member && target.type != "linear")
        return {.disk = leg_device(target),
                .offset = number_in(word_at(target.params, kOffset)),
                .length = target.length_sectors};
    const std::uint64_t bytes = target.length_sectors * model::kSector;
    const std::uint64_t data = word_at(target.params, kSparse) == DNVME_MEMBER_OPT_SPARSE
                                   ? number_in(word_at(target.params, kSparse + 1)) * model::kMiB
                                   : model::data_in_device(bytes);
    return {.disk = word_at(target.params, 0),
            .offset = number_in(word_at(target.params, 1)),
            .length = (is_member ? model::space_for(true, data) : bytes) / model::kSector};
}

std::vector<Extent> disk_extents(const DmDevice& device) {
    std::vector<Extent> extents;
    for (const DmTarget& target : device.table) {
        if (const Extent base = base_extent(target); is_disk_reference(base.disk))
            extents.push_back(base);
    }
    return extents;
}

}  // namespace dnvme::plan
