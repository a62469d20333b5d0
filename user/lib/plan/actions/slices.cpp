// SPDX-License-Identifier: Apache-2.0
#include "plan/actions/slices.h"

#include <algorithm>
#include <charconv>
#include <string_view>

#include "model/names.h"

namespace dnvme::plan {
namespace {

/// Of a disk, in sectors.
struct Slice {
    std::string_view disk;
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
};

/// <disk> <offset>. A node has thousands, so nothing is copied.
Slice slice_of(const DmTarget& linear) {
    const std::string_view params = linear.params;
    const std::size_t blank = params.find(' ');
    Slice slice{.disk = params.substr(0, blank)};
    std::from_chars(params.data() + blank + 1, params.data() + params.size(), slice.begin);
    slice.end = slice.begin + linear.length_sectors;
    return slice;
}

bool overlap(const DmDevice& one, const DmDevice& other) {
    return std::ranges::any_of(one.table, [&](const DmTarget& target) {
        const Slice mine = slice_of(target);
        return std::ranges::any_of(other.table, [&](const DmTarget& others) {
            const Slice theirs = slice_of(others);
            return mine.disk == theirs.disk && mine.begin < theirs.end && theirs.begin < mine.end;
        });
    });
}

}  // namespace

const DmDevice* slice_in_the_way(const Action& action, const KernelState& actual) {
    const std::string prefix = model::dm_uuid(model::DmKind::ld, "");
    const DmDevice* device = device_of(action);
    if (device == nullptr || !device->uuid.starts_with(prefix))
        return nullptr;
    for (auto other = actual.dm.lower_bound(prefix);
         other != actual.dm.end() && other->first.starts_with(prefix); ++other) {
        if (other->first != device->uuid && overlap(*device, other->second))
            return &other->second;
    }
    return nullptr;
}

}  // namespace dnvme::plan
