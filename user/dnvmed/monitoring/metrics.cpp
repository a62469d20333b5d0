// SPDX-License-Identifier: Apache-2.0
#include "monitoring/metrics.h"

#include <algorithm>
#include <map>
#include <utility>

#include <absl/strings/ascii.h>
#include <prometheus/text_serializer.h>

#include "base/version.h"

namespace dnvme::daemon {

namespace {

constexpr double kMsPerSecond = 1000;
constexpr double kWholePercent = 100;

/// A unit test compares all definitions of this type with the manual.
struct Metric {
    const char* name;  ///< without the prefix; counters end in "_total"
    const char* help;
};

constexpr Metric kBuildInfo{"build_info", "Version of dnvmed, in the version label; always 1."};
constexpr Metric kStoreReachable{"store_reachable", "Whether this node can reach the store."};
constexpr Metric kDiscoveryConnections{"discovery_connections",
                                       "Open connections to the discovery controller."};
constexpr Metric kObserved{"observation_timestamp_seconds",
                           "Time at which this daemon last examined its node."};
constexpr Metric kRequests{"volume_io_requests_total", "Requests of hosts to a controller."};
constexpr Metric kBytes{"volume_io_bytes_total", "Size of the requests of hosts."};
constexpr Metric kIoTime{"volume_io_time_seconds_total",
                         "Sum of the times from the arrival of a request to its completion."};
constexpr Metric kInFlight{"volume_in_flight_requests",
                           "Requests that have arrived at a controller and not completed."};
constexpr Metric kHeld{"volume_held_requests", "Requests that wait in the gates on this node."};

constexpr Metric kNodeOnline{"node_online", "Whether the node is registered in the store."};
constexpr Metric kProblems{"problems", "Number of problems that the health checks found."};
constexpr Metric kDiskHealth{"disk_health", "Health of the disk, in the health label; always 1."};
constexpr Metric kDiskSize{"disk_size_bytes", "Size of the disk."};
constexpr Metric kDiskFree{"disk_free_bytes", "Unallocated space on the disk."};
constexpr Metric kDiskProvisioned{
    "disk_provisioned_bytes",
    "Space that the members on the disk need when their volumes are full."};
constexpr Metric kDiskAllocated{"disk_allocated_bytes",
                                "Space that is reserved for the members on the disk."};
constexpr Metric kDiskUsed{"disk_used_bytes", "Allocated space on the disk that holds data."};
constexpr Metric kDiskDamaged{"disk_damaged_blocks",
                              "Blocks of 4 KiB that checksums have found damaged on the disk."};
constexpr Metric kVolumeHealth{"volume_health",
                               "Health of the volume, in the health label; always 1."};
constexpr Metric kVolumeSize{"volume_size_bytes", "Size of the volume."};
constexpr Metric kVolumeUsed{"volume_used_bytes",
                             "Data of the volume, including blocks that it shares."};
constexpr Metric kVolumeSnapshots{"volume_snapshots", "Number of snapshots of the volume."};
constexpr Metric kPreallocationLeft{
    "volume_preallocation_left_bytes",
    "Part of a preallocated volume whose blocks are not mapped yet."};
constexpr Metric kFlattenLeft{"volume_flatten_left_bytes",
                              "Part of a volume that is not yet copied to its new legs."};
constexpr Metric kMigrationInSync{"volume_migration_in_sync",
                                  "1 if both clusters of a migration have every write, else 0."};
constexpr Metric kMembers{"volume_members", "Number of members of the volume, by sync state."};
constexpr Metric kEpoch{"volume_epoch", "Epoch of the volume; increases with each owner change."};
constexpr Metric kFailoverStep{
    "volume_failover_seconds",
    "Time from the start of the last owner change between nodes to each of its steps."};
constexpr Metric kFailoverStart{"volume_failover_timestamp_seconds",
                                "Start of the last owner change between nodes."};
constexpr Metric kVolumeLost{"volume_lost_bytes", "Data of the volume that has no good copy."};
constexpr Metric kVolumeRepaired{
    "volume_repaired_bytes",
    "Damaged data in the volume's pools that was restored from other members."};
constexpr Metric kScrubMismatch{"volume_scrub_mismatch_bytes",
                                "Data that scrubs found inconsistent or corrupt."};
constexpr Metric kScrubUnreadable{"volume_scrub_unreadable_bytes",
                                  "Data that scrubs could not read from a member."};
constexpr Metric kScrubCompleted{"volume_scrub_completed_timestamp_seconds",
                                 "End of the last complete scrub; 0 if none."};
constexpr Metric kPoolProvisioned{"pool_provisioned_bytes",
                                  "Total size of the volume and of the clones in its pools."};
constexpr Metric kPoolAllocated{"pool_allocated_bytes",
                                "Data space of the volume's pools, without redundancy."};
constexpr Metric kPoolUsed{"pool_used_bytes",
                           "Data in the volume's pools, including snapshots and clones."};
constexpr Metric kSnapshotReady{"snapshot_ready", "Whether the snapshot is complete."};
constexpr Metric kSnapshotCreated{"snapshot_created_timestamp_seconds",
                                  "Time at which the snapshot was requested."};
constexpr Metric kSnapshotSize{"snapshot_size_bytes", "Size of the snapshot."};
constexpr Metric kSnapshotUsed{"snapshot_used_bytes",
                               "Data of the snapshot, including blocks that it shares."};
constexpr Metric kSnapshotExclusive{"snapshot_exclusive_bytes",
                                    "Space that deleting the snapshot would free."};
constexpr Metric kJobs{"jobs", "Number of background jobs, by kind."};
constexpr Metric kJobProgress{"job_progress_ratio",
                              "Progress of the slowest job of one kind on an object, 0 to 1."};

using Labels = std::map<std::string, std::string>;

Labels with(Labels labels, const char* name, std::string value) {
    labels[name] = std::move(value);
    return labels;
}

/// Converts "HEALTH_OK" to "ok" and "IN_SYNC" to "in-sync", as dnvmectl does.
std::string label_word(std::string name, std::string_view prefix = "") {
    name.erase(0, name.starts_with(prefix) ? prefix.size() : 0);
    absl::AsciiStrToLower(&name);
    std::ranges::replace(name, '_', '-');
    return name;
}

Labels with_health(const Labels& labels, v1::Health health) {
    return with(labels, "health", label_word(v1::Health_Name(health), "HEALTH_"));
}

template <class Number>
double seconds_of(Number milliseconds) {
    return static_cast<double>(milliseconds) / kMsPerSecond;
}

class Samples {
  public:
    template <class Number>
    void add(const Metric& metric, const Labels& labels, Number value) {
        prometheus::ClientMetric& sample = families_[&metric].emplace_back();
        for (const auto& [name, text] : labels) {
            sample.label.push_back({.name = name, .value = text});
        }
        sample.counter.value = sample.gauge.value = static_cast<double>(value);
    }

    /// Sorted by name.
    MetricFamilies take() {
        MetricFamilies all;
        for (auto& [metric, samples] : families_) {
            const std::string name = std::string("dnvme_") + metric->name;
            all.push_back({.name = name,
                           .help = metric->help,
                           .type = name.ends_with("_total") ? prometheus::MetricType::Counter
                                                            : prometheus::MetricType::Gauge,
                           .metric = std::move(samples)});
        }
        std::ranges::sort(all, {}, &prometheus::MetricFamily::name);
        return all;
    }

  private:
    std::map<const Metric*, std::vector<prometheus::ClientMetric>> families_;
};

void add_controller(const v1::ControllerIo& io, const Labels& labels, Samples& out) {
    for (const auto& [operation, counters] :
         {std::pair("read", &io.read()), std::pair("write", &io.write()),
          std::pair("discard", &io.discard())}) {
        const Labels of_operation = with(labels, "operation", operation);
        out.add(kRequests, of_operation, counters->requests());
        out.add(kBytes, of_operation, counters->bytes());
        out.add(kIoTime, of_operation, seconds_of(counters->time_ms()));
    }
    out.add(kInFlight, labels, io.in_flight());
}

void add_node(const NodeReadings& node, Samples& out) {
    const Labels labels{{"node", node.io.node()}};
    out.add(kBuildInfo, with(labels, "version", std::string(version())), 1);
    out.add(kStoreReachable, labels, node.is_store_reachable);
    out.add(kDiscoveryConnections, labels, static_cast<double>(node.discovery_connections));
    out.add(kObserved, labels, seconds_of(node.observed_unix_ms));
    for (const v1::VolumeIo& volume : node.io.volumes()) {
        const Labels of_volume = with(labels, "volume", volume.name());
        out.add(kHeld, of_volume, volume.held());
        for (const v1::ControllerIo& io : volume.controllers()) {
            add_controller(io, with(of_volume, "controller", std::to_string(io.number())), out);
        }
    }
}

void add_status(const v1::ClusterStatus& status, Samples& out) {
    for (const v1::NodeView& view : status.nodes()) {
        if (status.store().reachable()) {
            out.add(kNodeOnline, {{"node", view.node().name()}},
                    view.registration() == v1::REGISTRATION_ONLINE);
        }
    }
    std::map<Labels, int> counts;
    for (const v1::Problem& problem : status.problems()) {
        ++counts[{{"code", problem.code()},
                  {"severity", label_word(v1::Problem::Severity_Name(problem.severity()))},
                  {"noun", problem.noun()},
                  {"name", problem.name()}}];
    }
    for (const auto& [labels, count] : counts) {
        out.add(kProblems, labels, count);
    }
}

void add_disk(const v1::DiskView& view, Samples& out) {
    const Labels labels{{"disk", view.disk().name()}, {"node", view.disk().node()}};
    out.add(kDiskHealth, with_health(labels, view.health()), 1);
    out.add(kDiskSize, labels, view.disk().size_bytes());
    out.add(kDiskFree, labels, view.free_bytes());
    out.add(kDiskDamaged, labels, view.disk().damaged_blocks());
    out.add(kDiskProvisioned, labels, view.space().provisioned_bytes());
    out.add(kDiskAllocated, labels, view.space().allocated_bytes());
    if (view.space().has_used_bytes()) {
        out.add(kDiskUsed, labels, view.space().used_bytes());
    }
}

/// The members of a multi-active volume are those of its legs.
void add_members(const v1::VolumeView& view, const Labels& labels, Samples& out) {
    std::map<v1::MemberInfo::Sync, int> counts = {
        {v1::MemberInfo::IN_SYNC, 0}, {v1::MemberInfo::STALE, 0}, {v1::MemberInfo::REBUILDING, 0}};
    const auto count = [&](const v1::VolumeView& part) {
        for (const v1::LegInfo& leg : part.volume().legs()) {
            for (const v1::MemberInfo& member : leg.members()) {
                counts[member.sync()]++;
            }
        }
    };
    if (view.legs().empty()) {
        count(view);
    }
    std::ranges::for_each(view.legs(), count);
    for (const auto& [sync, number] : counts) {
        out.add(kMembers, with(labels, "sync", label_word(v1::MemberInfo::Sync_Name(sync))),
                number);
    }
}

void add_failover(const v1::VolumeView& view, Samples& out) {
    const Labels labels{{"volume", view.volume().name()}};
    out.add(kEpoch, labels, view.volume().epoch());
    const v1::OwnerChange& change = view.volume().owner_change();
    const std::int64_t start =
        change.lost_unix_ms() != 0 ? change.lost_unix_ms() : change.decided_unix_ms();
    if (start == 0) {
        return;
    }
    out.add(kFailoverStart, labels, seconds_of(start));
    // Ignore a resumption that predates the last owner change. It belongs to an earlier period in
    // which the same node was the owner.
    const v1::Resumption resumption =
        view.resumption().assembled_unix_ms() >= change.decided_unix_ms() ? view.resumption()
                                                                          : v1::Resumption();
    std::int64_t fenced = 0;
    std::int64_t receipts = 0;
    for (const v1::Receipt& receipt : change.receipts()) {
        fenced = std::max(fenced, receipt.fenced_unix_ms());
        receipts = std::max(receipts, receipt.at_unix_ms());
    }
    for (const auto& [step, at] :
         {std::pair("decided", change.decided_unix_ms()),
          std::pair("released", change.released_unix_ms()), std::pair("fenced", fenced),
          std::pair("receipts", receipts), std::pair("assembled", resumption.assembled_unix_ms()),
          std::pair("optimized", resumption.optimized_unix_ms()),
          std::pair("served", change.served_unix_ms()),
          std::pair("first_io", resumption.first_io_unix_ms())}) {
        if (at != 0) {
            out.add(kFailoverStep, with(labels, "step", step), seconds_of(at - start));
        }
    }
}

/// Shared pools are reported once, under the volume for which they were created, so that the
/// samples can be summed.
void add_pools(const v1::VolumeView& view, const Labels& labels, Samples& out) {
    if (!(view.legs().empty() ? view : view.legs(0)).volume().leg_set().empty()) {
        return;
    }
    out.add(kPoolProvisioned, labels, view.pool_space().provisioned_bytes());
    out.add(kPoolAllocated, labels, view.pool_space().allocated_bytes());
    if (view.pool_space().has_used_bytes()) {
        out.add(kPoolUsed, labels, view.pool_space().used_bytes());
    }
}

void add_volume(const v1::VolumeView& view, Samples& out) {
    const Labels labels{{"volume", view.volume().name()}};
    const std::uint64_t size = view.volume().size_bytes();
    out.add(kVolumeHealth, with_health(labels, view.health()), 1);
    out.add(kVolumeSize, labels, size);
    out.add(kVolumeSnapshots, labels, view.snapshot_count());
    if (view.has_used_bytes()) {
        out.add(kVolumeUsed, labels, view.used_bytes());
    }
    if (view.has_preallocation_left_bytes()) {
        out.add(kPreallocationLeft, labels, view.preallocation_left_bytes());
    }
    if (view.has_flattened_bytes()) {
        out.add(kFlattenLeft, labels, size - std::min(size, view.flattened_bytes()));
    }
    if (view.has_migration()) {
        out.add(kMigrationInSync, labels, view.migration().in_sync() ? 1 : 0);
    }
    if (view.has_damage()) {
        out.add(kVolumeLost, labels, view.damage().lost_bytes());
        out.add(kVolumeRepaired, labels, view.damage().repaired_bytes());
    }
    if (view.has_scrub()) {
        out.add(kScrubMismatch, labels, view.scrub().mismatch_bytes());
        out.add(kScrubUnreadable, labels, view.scrub().unreadable_bytes());
        out.add(kScrubCompleted, labels, view.scrub().completed_unix_s());
    }
    add_members(view, labels, out);
    add_pools(view, labels, out);
    add_failover(view, out);
    for (const v1::VolumeView& leg : view.legs()) {
        add_failover(leg, out);
    }
}

void add_snapshot(const v1::SnapshotView& view, Samples& out) {
    const Labels labels{{"snapshot", view.snapshot().name()}, {"volume", view.volume()}};
    out.add(kSnapshotReady, labels, view.ready());
    out.add(kSnapshotCreated, labels, seconds_of(view.snapshot().created_unix_ms()));
    out.add(kSnapshotSize, labels, view.snapshot().size_bytes());
    if (view.has_used_bytes()) {
        out.add(kSnapshotUsed, labels, view.used_bytes());
    }
    if (view.has_exclusive_bytes()) {
        out.add(kSnapshotExclusive, labels, view.exclusive_bytes());
    }
}

void add_jobs(const v1::JobList& jobs, Samples& out) {
    std::map<Labels, int> counts;
    std::map<Labels, std::uint32_t> slowest;
    for (const v1::Job& job : jobs.jobs()) {
        const Labels kind{{"kind", label_word(v1::Job::Kind_Name(job.kind()))}};
        counts[kind]++;
        if (job.has_percent()) {
            const Labels labels = with(with(kind, "noun", job.noun()), "name", job.name());
            std::uint32_t& percent = slowest.try_emplace(labels, job.percent()).first->second;
            percent = std::min(percent, job.percent());
        }
    }
    for (const auto& [labels, count] : counts) {
        out.add(kJobs, labels, count);
    }
    for (const auto& [labels, percent] : slowest) {
        out.add(kJobProgress, labels, percent / kWholePercent);
    }
}

}  // namespace

MetricFamilies make_metrics(const NodeReadings& node,
                            const std::optional<ClusterReadings>& cluster) {
    Samples out;
    add_node(node, out);
    if (!cluster) {
        return out.take();
    }
    add_status(cluster->status, out);
    for (const v1::DiskView& disk : cluster->disks.disks()) {
        add_disk(disk, out);
    }
    for (const v1::VolumeView& volume : cluster->volumes.volumes()) {
        add_volume(volume, out);
    }
    for (const v1::SnapshotView& snapshot : cluster->snapshots.snapshots()) {
        add_snapshot(snapshot, out);
    }
    add_jobs(cluster->jobs, out);
    return out.take();
}

std::string metrics_text(const MetricFamilies& families) {
    return prometheus::TextSerializer().Serialize(families);
}

}  // namespace dnvme::daemon
