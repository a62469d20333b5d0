// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>
#include <tuple>

#include <fmt/format.h>

#include "base/number.h"
#include "base/word_reader.h"
#include "base/words.h"
#include "model/layout.h"
#include "model/moves.h"
#include "model/redundancy.h"
#include "model/sparse.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::plan {

using model::kSector;

namespace {

using Words = std::vector<std::string>;

/// <raid type> <#params> <chunk sectors> [<param>...] <#devs> ...
constexpr std::size_t kRaidCount = 1;
constexpr std::size_t kRaidChunk = 2;
/// The key in DmDevice::counters.
constexpr const char* kSpan = "span";

/// dm-raid's name of the layout. Parity rotates, so that all members share its writes.
const char* raid_type(v1::Redundancy redundancy) {
    switch (redundancy) {
        case v1::REDUNDANCY_RAID5:
            return "raid5_ls";
        case v1::REDUNDANCY_RAID6:
            return "raid6_zr";
        case v1::REDUNDANCY_RAID10:
            return "raid10";
        default:
            return "raid1";
    }
}

/// <#params> <chunk> [max_recovery_rate <KiB/s>] and @p more, in the order in which dm-raid prints
/// them.
std::string raid_params(const v1::Leg& leg, std::uint64_t chunk_bytes, const std::string& more) {
    std::string params = std::to_string(chunk_bytes / kSector);
    if (leg.rebuild_bytes_per_s() != 0)
        params += fmt::format(" max_recovery_rate {}", leg.rebuild_bytes_per_s() / model::kKiB);
    params += more;
    return fmt::format("{} {}", split_words(params).size(), params);
}

/// <type>, and raid_params() with region_size <sectors> [raid10_copies 2 raid10_format near].
std::string raid_head(const v1::Leg& leg, v1::Redundancy redundancy) {
    std::string more = fmt::format(" region_size {}", leg.region_bytes() / kSector);
    if (redundancy == v1::REDUNDANCY_RAID10)
        more += " raid10_copies 2 raid10_format near";
    const std::uint64_t chunk = model::has_stripes(redundancy) ? model::kRaidChunk : 0;
    return fmt::format("{} {}", raid_type(redundancy), raid_params(leg, chunk, more));
}

/// Inserts options after the chunk size. normalise_raid() removes them again.
DmDevice with_steering(DmDevice raid, const std::vector<std::string>& steering) {
    for (DmTarget& target : raid.table) {
        std::vector<std::string> words = split_words(target.params);
        words[1] = std::to_string(std::stoul(words[1]) + steering.size());
        words.insert(words.begin() + 3, steering.begin(), steering.end());
        target.params = join_words(words);
    }
    return raid;
}

/// The number of words of an option that affects only the first sync; 0 for other options.
std::size_t synchronisation_words(const std::string& param) {
    if (param == "sync" || param == "nosync")
        return 1;
    return param == "rebuild" ? 2 : 0;
}

/// After its options, the table lists metadata and data devices in turn, with "-" for a missing
/// one. Returns the former for @p column 0, and the latter for 1.
Words raid_devices(const DmTarget& raid, std::size_t column) {
    const Words words = split_words(raid.params);
    Words devices;
    for (auto at = 3 + column + to_number<std::size_t>(words.at(kRaidCount)).value_or(0);
         at < words.size(); at += 2)
        devices.push_back(words[at]);
    return devices;
}

}  // namespace

DmDevice raid_device(const LegSpec& spec) {
    const v1::Leg& leg = spec.leg;
    const model::Shape shape{.redundancy = spec.volume.redundancy(),
                             .members = static_cast<std::uint32_t>(leg.members_size())};
    std::string members;
    for (const v1::LogicalDisk& member : leg.members())
        members += spec.left_out.contains(member.uuid())
                       ? " - -"
                       : fmt::format(" {} {}", kRmetaKind.reference(model::gate_uuid(member)),
                                     kRdataKind.reference(model::gate_uuid(member)));
    DmDevice array = make_device(
        kRaidKind, leg.uuid(), raid_bytes(gate_bytes(spec.volume, leg.members(0)), shape), "raid",
        fmt::format("{} {}{}", raid_head(leg, shape.redundancy), leg.members_size(), members));
    if (leg.has_sparse())
        array.counters[kSpan] = (model::span_bytes(leg) - kRaidMetadata) / kSector;
    return array;
}

DmDevice without_member(DmDevice raid, const v1::LogicalDisk& member) {
    const std::set<std::string> parts = {kRmetaKind.reference(model::gate_uuid(member)),
                                         kRdataKind.reference(model::gate_uuid(member))};
    for (DmTarget& target : raid.table) {
        std::vector<std::string> words = split_words(target.params);
        for (std::string& word : words)
            word = parts.contains(word) ? "-" : word;
        target.params = join_words(words);
    }
    return raid;
}

DmDevice with_rebuild(DmDevice raid, const std::set<int>& indices) {
    std::vector<std::string> steering;
    for (const int index : indices) {
        steering.emplace_back("rebuild");
        steering.push_back(std::to_string(index));
    }
    return with_steering(std::move(raid), steering);
}

DmDevice for_first_assembly(DmDevice raid, v1::Redundancy redundancy) {
    return model::has_parity(redundancy) && !raid_span(raid)
               ? raid
               : with_steering(std::move(raid), {"nosync"});
}

Words normalise_raid(const Words& words) {
    const auto count =
        words.size() > kRaidChunk ? to_number<std::size_t>(words[kRaidCount]) : std::nullopt;
    if (!count || *count == 0 || kRaidChunk + *count > words.size())
        return words;
    const std::size_t end = kRaidChunk + *count;
    Words kept(words.begin(), words.begin() + kRaidChunk + 1);
    for (std::size_t i = kRaidChunk + 1; i < end;) {
        const std::size_t dropped = synchronisation_words(words[i]);
        if (dropped == 0)
            kept.push_back(words[i]);
        i += std::max<std::size_t>(dropped, 1);
    }
    kept[kRaidCount] = std::to_string(kept.size() - kRaidChunk);
    kept.insert(kept.end(), words.begin() + static_cast<std::ptrdiff_t>(end), words.end());
    return kept;
}

bool is_array(const DmDevice& device) {
    return device.table.size() == 1 && device.table[0].type == "raid";
}

Words raid_metadata(const DmTarget& raid) {
    Words metadata = raid_devices(raid, 0);
    for (std::string& device : metadata)
        device = dm_uuid_in(device);
    return metadata;
}

std::uint64_t raid_member_sectors(const DmTarget& raid) {
    const std::size_t members = raid_devices(raid, 0).size();
    if (raid.params.starts_with("raid10"))
        return raid.length_sectors * 2 / members;
    if (raid.params.starts_with("raid1"))
        return raid.length_sectors;
    return raid.length_sectors / (members - (raid.params.starts_with("raid5") ? 1 : 2));
}

std::optional<std::uint64_t> raid_span(const DmDevice& array) {
    const auto span = array.counters.find(kSpan);
    return span == array.counters.end() ? std::nullopt : std::optional(span->second);
}

std::vector<SizeRequirement> raid_requirements(const DmTarget& target) {
    std::vector<SizeRequirement> sizes;
    for (const std::string& device : raid_devices(target, 1)) {
        if (device != "-")
            sizes.push_back({.reference = device, .sectors = raid_member_sectors(target)});
    }
    return sizes;
}

Result<RaidStatus> parse_raid_status(std::string_view params) {
    WordReader words(params);
    RaidStatus status;
    status.level = words.word();
    const auto members = words.number<std::size_t>();
    status.health = words.word();
    std::tie(status.synced_sectors, status.total_sectors) = words.ratio<std::uint64_t>();
    status.sync_action = words.word();
    status.mismatches = words.number<std::uint64_t>();
    if (words.ok() && status.health.size() != members)
        return fail(
            Code::internal,
            fmt::format("status of raid: the health field does not describe {} members: '{}'",
                        members, params));
    return words.result(std::move(status), "status of raid");
}

}  // namespace dnvme::plan
