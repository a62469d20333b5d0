// SPDX-License-Identifier: Apache-2.0
#include "dnvmectl/output/metrics.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>

#include <fmt/format.h>

#include "dnvmectl/output/timeline.h"
#include "dnvmectl/output/words.h"

namespace dnvme::ctl {

namespace {

using Labels = std::map<std::string, std::string>;

/// Builds the exposition text. Label values are object names or fixed words and need no escaping.
class Exposition {
  public:
    /// Starts a metric, to which the following samples belong. All metrics are gauges.
    void begin(std::string_view name, std::string_view help) {
        name_ = name;
        fmt::format_to(out(), "# HELP dnvme_{} {}\n# TYPE dnvme_{} gauge\n", name, help, name);
    }
    template <class Number>
    void add(const Labels& labels, Number value) {
        std::string words;
        for (const auto& [label, text] : labels) {
            fmt::format_to(std::back_inserter(words), "{}{}=\"{}\"", words.empty() ? "" : ",",
                           label, text);
        }
        fmt::format_to(out(), "dnvme_{}{} {}\n", name_,
                       words.empty() ? "" : fmt::format("{{{}}}", words), value);
    }
    std::string text() && { return std::move(text_); }

  private:
    std::back_insert_iterator<std::string> out() { return std::back_inserter(text_); }

    std::string name_;
    std::string text_;
};

void add_cluster(const v1::ClusterStatus& status, Exposition& out) {
    out.begin("store_reachable", "Whether the queried daemon can reach the store.");
    out.add({}, status.store().reachable() ? 1 : 0);
    out.begin("node_online", "Whether the node's daemon is registered in the store.");
    for (const v1::NodeView& view : status.nodes()) {
        out.add({{"node", view.node().name()}},
                view.registration() == v1::REGISTRATION_ONLINE ? 1 : 0);
    }
}

void add_problems(const v1::ClusterStatus& status, Exposition& out) {
    std::map<Labels, int> counts;
    for (const v1::Problem& problem : status.problems()) {
        ++counts[{{"code", problem.code()}, {"severity", word(problem.severity())}}];
    }
    out.begin("problems", "Number of problems that the health checks found, by code.");
    for (const auto& [labels, count] : counts) {
        out.add(labels, count);
    }
}

void add_disks(const v1::DiskList& disks, Exposition& out) {
    const auto each = [&](const auto& number) {
        for (const v1::DiskView& view : disks.disks()) {
            number(view, Labels{{"disk", view.disk().name()}, {"node", view.disk().node()}});
        }
    };
    out.begin("disk_health", "Health of the disk, in the health label; always 1.");
    each([&](const v1::DiskView& view, Labels labels) {
        labels["health"] = word(view.health());
        out.add(labels, 1);
    });
    out.begin("disk_size_bytes", "Size of the disk.");
    each(
        [&](const auto& view, const Labels& labels) { out.add(labels, view.disk().size_bytes()); });
    out.begin("disk_free_bytes", "Unallocated space on the disk.");
    each([&](const auto& view, const Labels& labels) { out.add(labels, view.free_bytes()); });
    out.begin("disk_provisioned_bytes",
              "Space that the members on the disk need when their volumes are full.");
    each([&](const auto& view, const Labels& labels) {
        out.add(labels, view.space().provisioned_bytes());
    });
    out.begin("disk_allocated_bytes", "Space that is reserved for the members on the disk.");
    each([&](const auto& view, const Labels& labels) {
        out.add(labels, view.space().allocated_bytes());
    });
    out.begin("disk_used_bytes", "Allocated space on the disk that holds data.");
    each([&](const v1::DiskView& view, const Labels& labels) {
        if (view.space().has_used_bytes()) {
            out.add(labels, view.space().used_bytes());
        }
    });
}

/// Counts the members of a volume by their recorded sync state.
std::map<v1::LogicalDisk::Sync, int> count_members(const v1::Volume& volume) {
    std::map<v1::LogicalDisk::Sync, int> counts = {{v1::LogicalDisk::IN_SYNC, 0},
                                                   {v1::LogicalDisk::STALE, 0},
                                                   {v1::LogicalDisk::REBUILDING, 0}};
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            counts[member.sync()]++;
        }
    }
    return counts;
}

/// Returns the seconds from the start of the last owner change to each completed step.
std::map<std::string, double> steps(const v1::VolumeView& view) {
    const v1::OwnerChange& owner_change = view.volume().owner_change();
    const v1::Resumption resumption = resumption_of(view);
    const std::int64_t first = begin_of(owner_change);
    std::int64_t fenced = 0;
    std::int64_t receipts = 0;
    for (const v1::Receipt& receipt : owner_change.receipts()) {
        fenced = std::max(fenced, receipt.fenced_unix_ms());
        receipts = std::max(receipts, receipt.at_unix_ms());
    }
    std::map<std::string, double> taken;
    for (const auto& [step, at] :
         {std::pair("decided", owner_change.decided_unix_ms()),
          std::pair("released", owner_change.released_unix_ms()), std::pair("fenced", fenced),
          std::pair("receipts", receipts), std::pair("assembled", resumption.assembled_unix_ms()),
          std::pair("optimized", resumption.optimized_unix_ms()),
          std::pair("served", owner_change.served_unix_ms()),
          std::pair("first_io", resumption.first_io_unix_ms())}) {
        if (at != 0) {
            taken[step] = static_cast<double>(at - first) / 1000;
        }
    }
    return taken;
}

void add_volumes(const v1::VolumeList& volumes, Exposition& out) {
    const auto each = [&](const auto& number) {
        for (const v1::VolumeView& view : volumes.volumes()) {
            number(view, Labels{{"volume", view.volume().name()}});
        }
    };
    out.begin("volume_health", "Health of the volume, in the health label; always 1.");
    each([&](const v1::VolumeView& view, Labels labels) {
        labels["health"] = word(view.health());
        out.add(labels, 1);
    });
    out.begin("volume_size_bytes", "Size of the volume.");
    each([&](const auto& view, const Labels& labels) {
        out.add(labels, view.volume().size_bytes());
    });
    out.begin("volume_used_bytes", "Data of the volume, including blocks that it shares.");
    each([&](const v1::VolumeView& view, const Labels& labels) {
        if (view.has_used_bytes()) {
            out.add(labels, view.used_bytes());
        }
    });
    out.begin("volume_snapshots", "Number of snapshots of the volume.");
    each([&](const auto& view, const Labels& labels) { out.add(labels, view.snapshot_count()); });
    out.begin("volume_preallocation_left_bytes",
              "Part of a preallocated volume whose blocks are not mapped yet.");
    each([&](const v1::VolumeView& view, const Labels& labels) {
        if (view.has_preallocation_left_bytes()) {
            out.add(labels, view.preallocation_left_bytes());
        }
    });
    out.begin("volume_flatten_left_bytes",
              "Part of a clone that is not yet copied to its new legs.");
    each([&](const v1::VolumeView& view, const Labels& labels) {
        if (view.has_flattened_bytes()) {
            out.add(labels, flatten_left_bytes(view));
        }
    });
    out.begin("volume_members", "Number of members of the volume, by sync state.");
    each([&](const v1::VolumeView& view, Labels labels) {
        for (const auto& [sync, count] : count_members(view.volume())) {
            labels["sync"] = word(sync);
            out.add(labels, count);
        }
    });
    out.begin("volume_epoch", "Epoch of the volume; increases with each owner change.");
    each([&](const auto& view, const Labels& labels) { out.add(labels, view.volume().epoch()); });
    out.begin("volume_failover_seconds",
              "Time from the start of the last owner change between nodes to each of its steps.");
    each([&](const v1::VolumeView& view, Labels labels) {
        for (const auto& [step, seconds] : steps(view)) {
            labels["step"] = step;
            out.add(labels, seconds);
        }
    });
}

/// Shared pools are reported once, under the volume for which they were created, so that the
/// samples can be summed.
void add_pools(const v1::VolumeList& volumes, Exposition& out) {
    const auto each = [&](const auto& number) {
        for (const v1::VolumeView& view : volumes.volumes()) {
            if ((view.legs().empty() ? view : view.legs(0)).volume().leg_set().empty()) {
                number(view.pool_space(), Labels{{"volume", view.volume().name()}});
            }
        }
    };
    out.begin("pool_provisioned_bytes", "Total size of the volume and of the clones in its pools.");
    each([&](const v1::Space& space, const Labels& labels) {
        out.add(labels, space.provisioned_bytes());
    });
    out.begin("pool_allocated_bytes", "Data space of the volume's pools, without redundancy.");
    each([&](const v1::Space& space, const Labels& labels) {
        out.add(labels, space.allocated_bytes());
    });
    out.begin("pool_used_bytes", "Data in the volume's pools, including snapshots and clones.");
    each([&](const v1::Space& space, const Labels& labels) {
        if (space.has_used_bytes()) {
            out.add(labels, space.used_bytes());
        }
    });
}

void add_snapshots(const v1::SnapshotList& snapshots, Exposition& out) {
    const auto each = [&](const auto& number) {
        for (const v1::SnapshotView& view : snapshots.snapshots()) {
            number(view, Labels{{"snapshot", view.snapshot().name()}, {"volume", view.volume()}});
        }
    };
    out.begin("snapshot_ready", "Whether the snapshot is complete.");
    each([&](const auto& view, const Labels& labels) { out.add(labels, view.ready() ? 1 : 0); });
    out.begin("snapshot_created_timestamp_seconds", "Time at which the snapshot was requested.");
    each([&](const auto& view, const Labels& labels) {
        out.add(labels, view.snapshot().created_unix_ms() / 1000);
    });
    out.begin("snapshot_size_bytes", "Size of the snapshot.");
    each([&](const auto& view, const Labels& labels) {
        out.add(labels, view.snapshot().size_bytes());
    });
    out.begin("snapshot_used_bytes", "Data of the snapshot, including blocks that it shares.");
    each([&](const v1::SnapshotView& view, const Labels& labels) {
        if (view.has_used_bytes()) {
            out.add(labels, view.used_bytes());
        }
    });
    out.begin("snapshot_exclusive_bytes", "Space that deleting the snapshot would free.");
    each([&](const v1::SnapshotView& view, const Labels& labels) {
        if (view.has_exclusive_bytes()) {
            out.add(labels, view.exclusive_bytes());
        }
    });
}

/// Covers only volumes that were scrubbed or have a schedule.
void add_scrubs(const v1::VolumeList& volumes, Exposition& out) {
    const auto add = [&](std::string_view name, std::string_view help, const auto& value) {
        out.begin(name, help);
        for (const v1::VolumeView& view : volumes.volumes()) {
            if (view.has_scrub()) {
                out.add({{"volume", view.volume().name()}}, std::invoke(value, view.scrub()));
            }
        }
    };
    add("volume_scrub_mismatch_bytes", "Data that scrubs found inconsistent or corrupt.",
        &v1::ScrubView::mismatch_bytes);
    add("volume_scrub_unreadable_bytes", "Data that scrubs could not read from a member.",
        &v1::ScrubView::unreadable_bytes);
    add("volume_scrub_progress_percent", "Progress of the running scrub; 0 if none is running.",
        &v1::ScrubView::percent);
    add("volume_scrub_completed_timestamp_seconds", "End of the last complete scrub; 0 if none.",
        &v1::ScrubView::completed_unix_s);
}

void add_jobs(const v1::JobList& jobs, Exposition& out) {
    std::map<std::string, int> counts;
    for (const v1::Job& job : jobs.jobs()) {
        counts[word(job.kind())]++;
    }
    out.begin("jobs", "Number of background jobs, by kind.");
    for (const auto& [kind, count] : counts) {
        out.add({{"kind", kind}}, count);
    }
}

}  // namespace

std::string metrics(const Readings& readings) {
    Exposition out;
    add_cluster(readings.status, out);
    add_problems(readings.status, out);
    add_disks(readings.disks, out);
    add_volumes(readings.volumes, out);
    add_pools(readings.volumes, out);
    add_snapshots(readings.snapshots, out);
    add_scrubs(readings.volumes, out);
    add_jobs(readings.jobs, out);
    return std::move(out).text();
}

}  // namespace dnvme::ctl
