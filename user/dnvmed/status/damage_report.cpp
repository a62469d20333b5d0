// SPDX-License-Identifier: Apache-2.0
#include "status/damage_report.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/size.h"
#include "model/checksums.h"
#include "model/disk_damage.h"
#include "model/growth.h"
#include "model/leg_sets.h"
#include "model/topology.h"
#include "repair/member.h"
#include "status/scrub_report.h"

namespace dnvme::daemon {

namespace {

std::string size_of_blocks(std::uint64_t blocks) {
    return format_size(blocks * repair::kBlockBytes);
}

std::uint64_t lost_on_array(const v1::Damage& damage) {
    std::uint64_t bytes = 0;
    for (const v1::Damage::Lost& range : damage.lost()) {
        bytes += range.size_bytes();
    }
    return bytes;
}

/// Collects the damage of the leg sets of one volume.
class DamageSummary {
  public:
    DamageSummary(const model::Cluster& cluster, const v1::Volume& volume)
        : cluster_(cluster), volume_(volume) {}

    /// @p first_leg is the number of the first leg of @p part in the stripe of the volume.
    void add(const v1::Volume& part, std::uint32_t first_leg) {
        const v1::Damage& damage = part.scrub().damage();
        view_.set_repaired_bytes(view_.repaired_bytes() +
                                 damage.repaired_blocks() * repair::kBlockBytes);
        view_.set_recomputed_bytes(view_.recomputed_bytes() +
                                   damage.recomputed_blocks() * repair::kBlockBytes);
        view_.set_is_incomplete(view_.is_incomplete() || damage.is_incomplete());
        for (const v1::Damage::Lost& range : damage.lost()) {
            if (std::cmp_less(range.leg(), part.legs_size())) {
                add_range(part, first_leg + range.leg(), range);
            }
        }
    }

    v1::DamageView finish() && {
        for (const auto& [offset, size] : lost_) {
            auto& ranges = *view_.mutable_lost();
            if (ranges.empty() ||
                ranges.rbegin()->offset_bytes() + ranges.rbegin()->size_bytes() != offset) {
                ranges.Add()->set_offset_bytes(offset);
            }
            ranges.rbegin()->set_size_bytes(ranges.rbegin()->size_bytes() + size);
            view_.set_lost_bytes(view_.lost_bytes() + size);
        }
        view_.mutable_damaged_snapshots()->Assign(snapshots_.begin(), snapshots_.end());
        return std::move(view_);
    }

  private:
    void add_range(const v1::Volume& part, std::uint32_t leg, const v1::Damage::Lost& range) {
        const auto areas = model::pool_areas(part.legs(static_cast<int>(range.leg())));
        if (model::offset_in(areas.metadata, range.offset_bytes())) {
            if (!range.is_located() || !range.uses().empty()) {
                view_.set_has_lost_metadata(true);
            }
            return;
        }
        if (!range.is_located()) {
            view_.set_is_incomplete(true);
        }
        for (const v1::Damage::Use& use : range.uses()) {
            add_snapshots(part, use.thin_id());
            for (std::uint64_t at = 0; use.thin_id() == part.thin_id() && at < range.size_bytes();
                 at += repair::kBlockBytes) {
                lost_[in_volume(leg, use.offset_bytes() + at)] = repair::kBlockBytes;
            }
        }
    }

    void add_snapshots(const v1::Volume& part, std::uint32_t thin_id) {
        for (const auto& [name, snapshot] : cluster_.snapshots) {
            if (std::ranges::any_of(snapshot.parts(), [&](const v1::Snapshot::Part& one) {
                    return one.leg_set() == model::leg_set_of(part) && one.thin_id() == thin_id;
                })) {
                snapshots_.insert(name);
            }
        }
    }

    [[nodiscard]] std::uint64_t in_volume(std::uint32_t leg, std::uint64_t offset) const {
        const std::uint64_t chunk = volume_.chunk_bytes();
        const auto legs = static_cast<std::uint64_t>(volume_.legs_size());
        return (offset / chunk * legs + leg) * chunk + offset % chunk;
    }

    const model::Cluster& cluster_;
    const v1::Volume& volume_;
    v1::DamageView view_;
    std::map<std::uint64_t, std::uint64_t> lost_;  ///< sizes by offset
    std::set<std::string> snapshots_;
};

}  // namespace

std::optional<v1::DamageView> view_damage(const model::Cluster& cluster, const v1::Volume& volume) {
    const auto parts = scrubbed_parts(cluster, volume);
    if (volume.chunk_bytes() == 0 ||
        std::ranges::none_of(parts, [](const auto* part) { return part->scrub().has_damage(); })) {
        return std::nullopt;
    }
    DamageSummary summary(cluster, volume);
    for (std::uint32_t i = 0; i < parts.size(); ++i) {
        summary.add(*parts[i], i);
    }
    return std::move(summary).finish();
}

health::Problems damage_problems(const v1::VolumeView& view) {
    const v1::DamageView& damage = view.damage();
    const std::string& name = view.volume().name();
    std::string message;
    if (damage.has_lost_metadata()) {
        message = fmt::format(
            "a part of its pool metadata has no good copy: run 'dnvmectl volume check-pool {}'",
            name);
    } else if (damage.lost_bytes() != 0 || damage.is_incomplete()) {
        message = fmt::format(
            "{} no good copy, and cannot be read: overwrite the ranges that 'dnvmectl volume show "
            "{}' lists",
            damage.is_incomplete() ? "some data has" : format_size(damage.lost_bytes()) + " have",
            name);
    } else if (!damage.damaged_snapshots().empty()) {
        message = fmt::format("some data of {} has no good copy, and cannot be read",
                              fmt::join(damage.damaged_snapshots(), ", "));
    }
    return message.empty()
               ? health::Problems()
               : health::Problems{health::problem(health::kVolumeDamaged, name, message)};
}

health::Problems damage_problems(const v1::Disk& disk, std::int64_t now_unix_s) {
    if (disk.failing()) {
        return {health::problem(
            health::kDiskFailing, disk.name(),
            fmt::format("it has damaged {} of data, and gets no new members: delete it when it is "
                        "empty, or move the rest with 'dnvmectl disk replace'",
                        size_of_blocks(disk.damaged_blocks())))};
    }
    if (disk.damaged_blocks() == 0 ||
        now_unix_s - disk.damaged_unix_s() > model::kRecentDamageSeconds) {
        return {};
    }
    return {health::problem(
        health::kDiskDamagedBlocks, disk.name(),
        fmt::format("checksums have revealed {} of damaged data on it: check its SMART log",
                    size_of_blocks(disk.damaged_blocks())))};
}

health::Problems conversion_problems(const model::Cluster& cluster, const v1::Volume& volume) {
    for (const v1::Volume* part : scrubbed_parts(cluster, volume)) {
        for (const v1::Leg& leg : part->legs()) {
            const auto member =
                std::ranges::find(leg.members(), true, &v1::LogicalDisk::lacks_space_to_convert);
            if (member != leg.members().end()) {
                return {health::problem(
                    health::kVolumeNotConverted, volume.name(),
                    fmt::format("to get checksums, its member on disk {} needs {} on node {} while "
                                "a tenth of the space stays free: free some space, or add a disk",
                                model::Topology(cluster).disk_names(*member),
                                format_size(model::space_for(true, member->size_bytes())),
                                model::Topology(cluster).node_of(*member)))};
            }
        }
    }
    return {};
}

std::vector<std::string> damage_events(const v1::Volume& before, const v1::Volume& now) {
    const v1::Damage& was = before.scrub().damage();
    const v1::Damage& is = now.scrub().damage();
    std::vector<std::string> events;
    if (!before.legs().empty() && !now.legs().empty() && model::has_checksums(now) &&
        before.legs(0).uuid() == now.legs(0).uuid()) {
        if (!model::has_checksums(before)) {
            events.emplace_back("is being converted to checksums");
        } else if (model::awaits_checksums(before) && !model::awaits_checksums(now)) {
            events.emplace_back("has checksums on all members");
        }
    }
    if (is.repaired_blocks() > was.repaired_blocks()) {
        events.push_back(fmt::format("had {} of damaged data, which was repaired",
                                     size_of_blocks(is.repaired_blocks() - was.repaired_blocks())));
    }
    if (is.recomputed_blocks() > was.recomputed_blocks()) {
        events.push_back(
            fmt::format("has new checksums for {}, which no other copy could confirm after a crash",
                        size_of_blocks(is.recomputed_blocks() - was.recomputed_blocks())));
    }
    if (lost_on_array(is) > lost_on_array(was)) {
        events.push_back(fmt::format("has {} of damaged data without a good copy",
                                     format_size(lost_on_array(is))));
    } else if (is.lost().empty() && !was.lost().empty()) {
        events.emplace_back("has no damaged data any more");
    }
    return events;
}

}  // namespace dnvme::daemon
