// SPDX-License-Identifier: Apache-2.0
#include "recovery/recovery.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/checksums.h"
#include "model/redundancy.h"
#include "recovery/freshness.h"
#include "recovery/merge.h"
#include "recovery/record_copy.h"
#include "recovery/relevance.h"
#include "store/codec.h"
#include "store/records.h"

namespace dnvme::recovery {

namespace {

/// More revisions than a store makes without a change of any copy. The nodes compare the revision
/// of the new store with their rollback guards.
constexpr std::int64_t kUnknownRevisions = std::int64_t{1} << 40U;

/// The scans of one cluster. All maps are by the uuid of the disk.
struct Scanned {
    Copies copies;
    std::map<std::string, const v1::DiskScan*> scans;  ///< of `copies`
    std::map<std::string, std::string> failures;
};

Result<Scanned> decode_scans(const std::vector<v1::DiskScan>& scans, const std::string& wanted) {
    Scanned scanned;
    std::set<std::string> clusters;
    for (const v1::DiskScan& scan : scans) {
        if (!wanted.empty() && scan.cluster_uuid() != wanted) {
            continue;
        }
        auto copy = decode_copy(scan.copy());
        if (!copy) {
            scanned.failures[scan.disk_uuid()] =
                scan.failure().empty() ? copy.error().message() : scan.failure();
            continue;
        }
        clusters.insert(copy->header.cluster_uuid());
        store::Backup& known = scanned.copies[scan.disk_uuid()];
        if (copy->header.revision() >= known.header.revision()) {
            known = *std::move(copy);
            scanned.scans[scan.disk_uuid()] = &scan;
        }
    }
    if (clusters.size() > 1) {
        return fail(Code::invalid,
                    fmt::format("the disks belong to several clusters ({}): choose one with "
                                "--cluster",
                                fmt::join(clusters, ", ")));
    }
    if (clusters.empty() && !wanted.empty()) {
        return fail(Code::not_found,
                    fmt::format("no disk has a copy of the records of cluster {}: check --cluster",
                                wanted));
    }
    if (clusters.empty()) {
        return fail(Code::not_found,
                    "no disk has a copy of the records: run 'dnvmectl cluster scan' on the nodes "
                    "with the disks, and pass the files");
    }
    return scanned;
}

/// Checks the merged records against the scans, corrects them, and writes the report.
class Examiner {
  public:
    Examiner(const Scanned& scanned, Merged& merged) : scanned_(scanned), merged_(merged) {}

    v1::RecoveryReport run() && {
        report_.set_cluster_uuid(merged_.newest.cluster_uuid());
        report_.mutable_left_out()->Assign(merged_.left_out.begin(), merged_.left_out.end());
        for (const auto& [key, record] : merged_.records) {
            if (record.has_disk()) {
                examine(record.disk());
            } else if (record.has_snapshot()) {
                ++snapshots_[record.snapshot().volume_uuid()];
            }
        }
        std::map<std::string, const v1::VolumeRecord*> volumes;
        for (auto& [key, record] : merged_.records) {
            if (record.has_leg_set()) {
                examine(*record.mutable_leg_set());
            } else if (record.has_volume() && record.volume().copy_of().empty()) {
                volumes[record.volume().name()] = &record.volume();
            }
        }
        for (const auto& [name, volume] : volumes) {
            examine(*volume);
        }
        return std::move(report_);
    }

  private:
    void examine(const v1::Disk& disk) {
        disk_names_[disk.uuid()] = disk.name();
        v1::RecoveryReport::Disk& reported = *report_.add_disks();
        reported.set_name(disk.name());
        reported.set_node(disk.node());
        if (const auto copy = scanned_.copies.find(disk.uuid()); copy != scanned_.copies.end()) {
            reported.set_copied_at(copy->second.header.taken_at());
            if (is_outdated(scanned_.scans.at(disk.uuid())->copy())) {
                report_.add_undecided(fmt::format(
                    "disk {} of node {}: its copy is outdated, because newer records did not fit",
                    disk.name(), disk.node()));
            }
            return;
        }
        const auto failure = scanned_.failures.find(disk.uuid());
        report_.add_undecided(fmt::format(
            "disk {} of node {}: {}, so volumes that are only on this disk would be lost",
            disk.name(), disk.node(),
            failure == scanned_.failures.end() ? "it was not scanned" : failure->second));
    }

    Evidence evidence_of(const v1::LogicalDisk& member) {
        Evidence evidence{.disk_name = disk_names_[member.disk_uuid()], .history = std::nullopt};
        const auto scan = scanned_.scans.find(member.disk_uuid());
        if (scan == scanned_.scans.end()) {
            return evidence;
        }
        for (const v1::DiskScan::Superblock& superblock : scan->second->superblocks()) {
            if (superblock.offset_bytes() ==
                member.offset_bytes() + model::position_of(member, 0)) {
                evidence.history = {.events = superblock.events(), .failed = superblock.failed()};
            }
        }
        return evidence;
    }

    void examine(v1::LegSet& leg_set) {
        Verdict& all = verdicts_[leg_set.uuid()];
        if (leg_set.redundancy() == v1::REDUNDANCY_MULTI_ACTIVE) {
            return;
        }
        for (v1::Leg& leg : *leg_set.mutable_legs()) {
            std::vector<Evidence> evidence;
            for (const v1::LogicalDisk& member : leg.members()) {
                evidence.push_back(evidence_of(member));
            }
            const Verdict verdict = settle_members(leg, leg_set.redundancy(), evidence);
            all.notes.insert(all.notes.end(), verdict.notes.begin(), verdict.notes.end());
            all.undecided.insert(all.undecided.end(), verdict.undecided.begin(),
                                 verdict.undecided.end());
            if (leg.has_key()) {
                all.notes.emplace_back("it is encrypted, and starts only with the old cluster.key");
            }
        }
    }

    void examine(const v1::VolumeRecord& volume) {
        v1::RecoveryReport::Volume& reported = *report_.add_volumes();
        reported.set_name(volume.name());
        reported.set_snapshots(snapshots_[volume.uuid()]);
        std::set<std::string> notes;
        std::set<std::string> undecided;
        for (const v1::VolumeRecord::Device& device : volume.devices()) {
            if (device.role() == v1::VolumeRecord::Device::MAIN) {
                reported.set_size_bytes(device.size_bytes());
            }
            const Verdict& verdict = verdicts_[device.leg_set()];
            notes.insert(verdict.notes.begin(), verdict.notes.end());
            undecided.insert(verdict.undecided.begin(), verdict.undecided.end());
            if (device.flatten().has_attempt()) {
                undecided.insert("it was being copied to new legs, and may have switched to them");
            }
        }
        if (volume.has_migration()) {
            undecided.insert("it was migrating, and the other cluster may have newer data");
        }
        reported.mutable_notes()->Assign(notes.begin(), notes.end());
        for (const std::string& question : undecided) {
            report_.add_undecided(fmt::format("volume {}: {}", volume.name(), question));
        }
    }

    const Scanned& scanned_;
    Merged& merged_;
    v1::RecoveryReport report_;
    std::map<std::string, std::string> disk_names_;   ///< by uuid
    std::map<std::string, std::uint32_t> snapshots_;  ///< by the uuid of the volume
    std::map<std::string, Verdict> verdicts_;         ///< by the uuid of the leg set
};

Result<store::Backup> as_backup(const Merged& merged) {
    store::Snapshot all{
        .revision = static_cast<std::int64_t>(merged.newest.revision()) + kUnknownRevisions,
        .entries = {}};
    for (const auto& [key, record] : merged.records) {
        all.entries.push_back({.key = key, .value = record.SerializeAsString()});
    }
    if (const auto loaded = store::decode_all(all); !loaded) {
        return pass(loaded.error(), "the copies contradict each other");
    }
    return store::take_backup(all, merged.newest.taken_at());
}

}  // namespace

Result<Recovery> recover(const std::vector<v1::DiskScan>& scans, const std::string& cluster_uuid) {
    const auto scanned = decode_scans(scans, cluster_uuid);
    if (!scanned) {
        return pass(scanned.error());
    }
    Merged merged = merge_copies(scanned->copies);
    v1::RecoveryReport report = Examiner(*scanned, merged).run();
    return as_backup(merged).map([&](store::Backup backup) {
        return Recovery{.report = std::move(report), .backup = std::move(backup)};
    });
}

}  // namespace dnvme::recovery
