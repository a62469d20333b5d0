// SPDX-License-Identifier: Apache-2.0
#include "healing/damage.h"

#include <algorithm>

#include "scrub/findings.h"

namespace dnvme::daemon {

namespace {

using LostRange = v1::Damage::Lost;
using UsesByUnit = std::map<std::uint64_t, std::vector<v1::Damage::Use>>;

/// The uses that the record knows for the first byte of each unit.
UsesByUnit recorded_uses(const v1::Damage& damage, std::uint32_t leg) {
    UsesByUnit units;
    for (const LostRange& range : damage.lost()) {
        if (range.leg() != leg || !range.is_located()) {
            continue;
        }
        const std::uint64_t skipped = range.offset_bytes() % kLostUnit;
        auto& uses = units[range.offset_bytes() - skipped];
        uses.assign(range.uses().begin(), range.uses().end());
        for (v1::Damage::Use& use : uses) {
            use.set_offset_bytes(use.offset_bytes() - skipped);
        }
    }
    return units;
}

std::vector<LostRange> ranges_of(std::uint32_t leg, const std::set<std::uint64_t>& blocks,
                                 const UsesByUnit& units) {
    std::vector<LostRange> ranges;
    for (const std::uint64_t offset : blocks) {
        const std::uint64_t skipped = offset % kLostUnit;
        if (skipped != 0 && blocks.contains(offset - repair::kBlockBytes)) {
            ranges.back().set_size_bytes(ranges.back().size_bytes() + repair::kBlockBytes);
            continue;
        }
        LostRange& range = ranges.emplace_back();
        range.set_leg(leg);
        range.set_offset_bytes(offset);
        range.set_size_bytes(repair::kBlockBytes);
        if (const auto unit = units.find(offset - skipped); unit != units.end()) {
            range.set_is_located(true);
            for (v1::Damage::Use use : unit->second) {
                use.set_offset_bytes(use.offset_bytes() + skipped);
                *range.add_uses() = use;
            }
        }
    }
    return ranges;
}

void replace_ranges(v1::Damage& damage, std::uint32_t leg, std::vector<LostRange> ranges) {
    std::ranges::copy_if(damage.lost(), std::back_inserter(ranges),
                         [&](const LostRange& range) { return range.leg() != leg; });
    const auto unused = std::ranges::stable_partition(ranges, [](const LostRange& range) {
        return !range.is_located() || !range.uses().empty();
    });
    const std::ptrdiff_t in_use = unused.begin() - ranges.begin();
    damage.set_is_incomplete(in_use > kMaxLostRanges || (damage.is_incomplete() && in_use != 0));
    ranges.resize(std::min<std::size_t>(ranges.size(), kMaxLostRanges));
    std::ranges::sort(ranges, {}, [](const LostRange& range) {
        return std::pair(range.leg(), range.offset_bytes());
    });
    damage.mutable_lost()->Assign(ranges.begin(), ranges.end());
}

/// A scrub does that first.
void recompute_parity(v1::Scrub& record, std::uint32_t leg, std::int64_t now_unix_s) {
    std::set<std::uint32_t> legs(record.current().recompute_parity().begin(),
                                 record.current().recompute_parity().end());
    legs.insert(leg);
    scrub::start_pass(record, now_unix_s * std::milli::den);
    record.mutable_current()->mutable_recompute_parity()->Assign(legs.begin(), legs.end());
}

void force_full_rebuild(v1::Leg& leg, std::int64_t now_unix_s) {
    for (v1::LogicalDisk& member : *leg.mutable_members()) {
        if (member.sync() == v1::LogicalDisk::REBUILDING && member.bitmap_covers()) {
            member.set_sync(v1::LogicalDisk::STALE);
            member.set_sync_since_unix_s(now_unix_s);
        }
    }
    model::forget_bitmaps(leg);
}

}  // namespace

bool DamageReport::is_empty() const {
    return outcome.repaired.empty() && outcome.recomputed == 0 && outcome.lost.empty() &&
           !outcome.needs_full_rebuild && examined.empty();
}

void DamageReport::add(const DamageReport& later) {
    for (const std::uint64_t offset : later.examined) {
        outcome.lost.erase(offset);
    }
    outcome.add(later.outcome);
    examined.insert(later.examined.begin(), later.examined.end());
    for (const auto& [unit, its_uses] : later.uses) {
        uses[unit] = its_uses;
    }
}

std::set<std::uint64_t> lost_blocks(const v1::Damage& damage, std::uint32_t leg) {
    std::set<std::uint64_t> blocks;
    for (const LostRange& range : damage.lost()) {
        const std::uint64_t size = range.leg() == leg ? std::min(range.size_bytes(), kLostUnit) : 0;
        for (std::uint64_t at = 0; at < size; at += repair::kBlockBytes) {
            blocks.insert(range.offset_bytes() + at);
        }
    }
    return blocks;
}

/// A lost block counts for its disks once, unless the list is too full to remember it.
std::map<std::string, std::uint64_t> apply_damage(const DamageReport& report, v1::Volume& volume,
                                                  std::int64_t now_unix_s) {
    const auto found = std::ranges::find(volume.legs(), report.leg_uuid, &v1::Leg::uuid);
    if (found == volume.legs().end()) {
        return {};
    }
    const auto leg = static_cast<std::uint32_t>(found - volume.legs().begin());
    if (report.outcome.needs_full_rebuild) {
        force_full_rebuild(*volume.mutable_legs(static_cast<int>(leg)), now_unix_s);
    }
    if (report.outcome.needs_new_parity) {
        recompute_parity(*volume.mutable_scrub(), leg, now_unix_s);
    }
    v1::Damage& damage = *volume.mutable_scrub()->mutable_damage();
    std::map<std::string, std::uint64_t> on_disks = report.outcome.repaired;
    for (const auto& [disk, blocks] : on_disks) {
        damage.set_repaired_blocks(damage.repaired_blocks() + blocks);
    }
    damage.set_recomputed_blocks(damage.recomputed_blocks() + report.outcome.recomputed);

    const std::set<std::uint64_t> before = lost_blocks(damage, leg);
    std::set<std::uint64_t> blocks;
    std::ranges::set_difference(before, report.examined, std::inserter(blocks, blocks.end()));
    for (const auto& [offset, disks] : report.outcome.lost) {
        blocks.insert(offset);
        // With a full list, the block may have been counted before, so a disk gets at most one.
        for (const std::string& disk : before.contains(offset) ? std::set<std::string>() : disks) {
            if (!damage.is_incomplete() || !on_disks.contains(disk)) {
                on_disks[disk]++;
            }
        }
    }
    UsesByUnit units = report.uses;
    units.merge(recorded_uses(damage, leg));
    replace_ranges(damage, leg, ranges_of(leg, blocks, units));
    return on_disks;
}

}  // namespace dnvme::daemon
