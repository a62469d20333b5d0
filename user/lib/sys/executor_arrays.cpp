// SPDX-License-Identifier: Apache-2.0
// What the superblocks of an array have to say before it gets a table: see sys/raid_superblock.h.
#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "plan/references.h"
#include "sys/executor.h"
#include "sys/raid_superblock.h"

namespace dnvme::sys {
namespace {

/// Of the metadata devices of the members that it has, by their positions.
using MetadataPaths = std::map<int, std::string>;

bool has_level(const plan::DmDevice& device, std::string_view level) {
    return plan::is_array(device) && device.table[0].params.starts_with(level);
}

/// raid1 or raid10 whose superblocks count: neither a new one, nor that of a leg that moves.
bool has_copies(const plan::DmDevice& device) {
    return has_level(device, "raid1") &&
           device.table[0].params.find(" region_size ") != std::string::npos &&
           device.table[0].params.find(" nosync ") == std::string::npos;
}

Result<MetadataPaths> metadata_paths(DmClient& dm, const plan::DmDevice& array) {
    MetadataPaths paths;
    const std::vector<std::string> metadata = plan::raid_metadata(array.table[0]);
    for (std::size_t i = 0; i < metadata.size(); i++) {
        if (metadata[i].empty())
            continue;
        const auto found = dm.info(metadata[i]);
        if (!found)
            return pass(found.error());
        paths.emplace(static_cast<int>(i), dm_path(found->name));
    }
    return paths;
}

RaidSizes sizes_of(const plan::DmDevice& array) {
    const std::uint64_t sectors = array.table[0].length_sectors;
    const std::size_t members = plan::raid_metadata(array.table[0]).size();
    if (has_level(array, "raid10"))
        return {.array = sectors, .member = sectors * 2 / members};
    if (has_level(array, "raid1"))
        return {.array = sectors, .member = sectors};
    return {.array = sectors, .member = sectors / (members - (has_level(array, "raid6") ? 2 : 1))};
}

bool lacks_member(const plan::DmDevice& array) {
    return std::ranges::count(plan::raid_metadata(array.table[0]), "") != 0;
}

/// Of an array of pairs: those members that are the only ones of theirs.
Status take_back_lone_members(const MetadataPaths& paths) {
    std::uint64_t lone = 0;
    std::vector<std::string> all;
    for (const auto& [position, path] : paths) {
        lone |= paths.contains(position ^ 1) ? 0 : std::uint64_t{1} << position;
        all.push_back(path);
    }
    return lone == 0 ? Status() : forget_failures_on(all, lone);
}

Status prepare_start(const MetadataPaths& paths, RaidSizes sizes, bool is_of_pairs) {
    for (const auto& [position, path] : paths) {
        if (Status told = set_sizes_on(path, sizes); !told)
            return told;
    }
    return is_of_pairs ? take_back_lone_members(paths) : Status();
}

Status prepare_reload(const MetadataPaths& paths, const std::optional<RaidSizes>& sizes,
                      const std::set<int>& returning) {
    const std::string* in_sync = nullptr;
    for (const auto& [position, path] : paths) {
        if (returning.contains(position))
            continue;
        in_sync = &path;
        if (Status told = sizes ? set_sizes_on(path, *sizes) : Status(); !told)
            return told;
    }
    if (in_sync == nullptr)
        return fail(Code::internal, "an array gets all its members back");
    for (const int position : returning) {
        if (Status made = make_returning_on(paths.at(position), *in_sync, position); !made)
            return made;
    }
    return {};
}

}  // namespace

Result<SlowSteps::Step> LinuxKernel::preparing(const plan::CreateDm& a) {
    const bool is_of_pairs = has_level(a.device, "raid10");
    const bool has_parity = has_level(a.device, "raid5") || has_level(a.device, "raid6");
    if (!has_copies(a.device) && !(has_parity && lacks_member(a.device)))
        return [] { return Status(); };
    auto paths = metadata_paths(dm_, a.device);
    if (!paths)
        return pass(paths.error());
    return [paths = *std::move(paths), sizes = sizes_of(a.device), is_of_pairs] {
        return prepare_start(paths, sizes, is_of_pairs);
    };
}

Result<SlowSteps::Step> LinuxKernel::preparing(const plan::ReloadDm& a) {
    if (!has_copies(a.device) && a.returning.empty())
        return [] { return Status(); };
    auto paths = metadata_paths(dm_, a.device);
    if (!paths)
        return pass(paths.error());
    const auto sizes = has_copies(a.device) ? std::optional(sizes_of(a.device)) : std::nullopt;
    return [paths = *std::move(paths), sizes, returning = a.returning] {
        return prepare_reload(paths, sizes, returning);
    };
}

}  // namespace dnvme::sys
