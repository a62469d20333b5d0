// SPDX-License-Identifier: Apache-2.0
#include "plan/policy/snapshots.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

#include "model/controllers.h"
#include "model/failover_timers.h"
#include "model/leg_sets.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "plan/layers/frontend/frontend.h"
#include "plan/layers/thin/thin.h"

namespace dnvme::plan {
namespace {

using Part = v1::Snapshot::Part;

/// One part of a snapshot, with the volume or the leg whose thin devices it copies.
struct Source {
    const v1::Snapshot* snapshot;
    const Part* part;
    const v1::Volume* volume;  ///< null if the records are damaged

    [[nodiscard]] std::string frontend() const {
        return kFrontendKind.dm_uuid(model::owner_of(*volume).uuid());
    }
    [[nodiscard]] std::vector<std::string> pools() const {
        std::vector<std::string> uuids;
        for (const v1::Leg& leg : volume->legs())
            uuids.push_back(kPoolKind.dm_uuid(leg.uuid()));
        return uuids;
    }
};

const v1::Volume* source_of(const model::Cluster& cluster, const v1::Snapshot& snapshot,
                            const Part& part) {
    for (const v1::Volume* volume : model::volumes_on(cluster, part.leg_set())) {
        if (model::record_uuid(*volume) == snapshot.volume_uuid() &&
            model::has_controller(*volume, volume->owner()))
            return volume;
    }
    return nullptr;
}

/// All parts of the groups that are not complete, by group.
std::map<std::string, std::vector<Source>> groups_in_progress(const model::Cluster& cluster) {
    std::map<std::string, std::vector<Source>> groups;
    for (const auto& [name, snapshot] : cluster.snapshots) {
        if (!model::is_complete(snapshot))
            groups[snapshot.group()];
    }
    for (auto& [group, sources] : groups) {
        for (const v1::Snapshot* snapshot : model::snapshot_group(cluster, group)) {
            for (const Part& part : snapshot->parts())
                sources.push_back({snapshot, &part, source_of(cluster, *snapshot, part)});
        }
    }
    return groups;
}

/// Plans the parts of one group that this node owns.
class GroupPlan {
  public:
    GroupPlan(const std::string& group, const std::vector<Source>& all, std::vector<Source> own,
              const KernelState& actual, std::vector<Action>& steps)
        : group_(group), all_(all), own_(std::move(own)), actual_(actual), steps_(steps) {}

    /// Returns the frontends whose present pause this group needs.
    std::set<std::string> run(
        const std::function<SnapshotReadiness(const v1::Volume&)>& readiness) {
        bool are_ready = true;
        for (const Source& source : own_) {
            const SnapshotReadiness state = readiness(*source.volume);
            are_ready = are_ready && state.is_ready;
            if (const std::string why = why_lost(source, state); !why.empty()) {
                abort(source, why);
                return {};
            }
        }
        if (have_reached(own_, Part::CREATED))
            return finish();
        if (are_ready && (is_alone() || have_reached(all_, Part::PREPARED)))
            take();
        else if (are_ready)
            prepare();
        return {};
    }

  private:
    static bool have_reached(const std::vector<Source>& sources, Part::State state) {
        return std::ranges::all_of(sources,
                                   [&](const Source& one) { return one.part->state() >= state; });
    }

    [[nodiscard]] bool is_alone() const { return own_.size() == all_.size(); }

    [[nodiscard]] std::string why_lost(const Source& source, const SnapshotReadiness& state) const {
        const std::string& name = source.volume->name();
        const auto frontend = actual_.dm.find(source.frontend());
        const bool is_paused = frontend != actual_.dm.end() && frontend->second.is_paused;
        if (source.part->state() == Part::CREATED)
            return is_paused ? "" : fmt::format("volume '{}' resumed its I/O too early", name);
        // The parts of one node start together.
        if (source.part->state() == Part::STARTED ||
            std::ranges::any_of(
                own_, [](const Source& one) { return one.part->state() == Part::CREATED; }))
            return fmt::format("the snapshot of volume '{}' was interrupted", name);
        return state.obstacle.empty() ? "" : fmt::format("volume '{}' {}", name, state.obstacle);
    }

    void abort(const Source& source, const std::string& reason) {
        steps_.emplace_back(AbortSnapshots{.group = group_,
                                           .snapshot_uuid = source.snapshot->uuid(),
                                           .leg_set = source.part->leg_set(),
                                           .state = source.part->state(),
                                           .snapshot = source.snapshot->name(),
                                           .reason = reason});
    }

    void record(const Source& source, Part::State from, Part::State to) {
        steps_.emplace_back(RecordSnapshot{
            .group = group_,
            .snapshot_uuid = source.snapshot->uuid(),
            .volume_uuid = source.volume->uuid(),
            .epoch = source.volume->epoch(),
            .from = from,
            .to = to,
            .snapshot = source.snapshot->name(),
            .pools = to == Part::COMPLETE ? source.pools() : std::vector<std::string>()});
    }

    /// No node pauses before all nodes have recorded that they are prepared.
    void prepare() {
        for (const Source& source : own_) {
            if (source.part->state() == Part::PENDING)
                record(source, Part::PENDING, Part::PREPARED);
        }
    }

    void take() {
        for (const Source& source : own_)
            record(source, source.part->state(), Part::STARTED);
        for (const Source& source : own_)
            steps_.emplace_back(
                Pause{.uuid = source.frontend(), .group = group_, .pools = source.pools()});
        for (const Source& source : own_) {
            for (const std::string& pool : source.pools())
                steps_.emplace_back(CreateThin{.pool_uuid = pool,
                                               .thin_id = source.part->thin_id(),
                                               .origin_id = source.volume->thin_id(),
                                               .group = group_});
        }
        if (is_alone())
            return resume(Part::STARTED, Part::COMPLETE, 0);
        resume(Part::STARTED, Part::CREATED,
               static_cast<std::uint32_t>(timers::kSnapshotPause.count()));
    }

    std::set<std::string> finish() {
        if (have_reached(all_, Part::CREATED))
            resume(Part::CREATED, Part::COMPLETE, 0);
        std::set<std::string> frontends;
        for (const Source& source : own_)
            frontends.insert(source.frontend());
        return frontends;
    }

    void resume(Part::State from, Part::State to, std::uint32_t after_ms) {
        for (const Source& source : own_)
            steps_.emplace_back(
                Unpause{.uuid = source.frontend(), .group = group_, .after_ms = after_ms});
        for (const Source& source : own_)
            record(source, from, to);
    }

    const std::string& group_;
    const std::vector<Source>& all_;
    const std::vector<Source> own_;  ///< without those that are complete
    const KernelState& actual_;
    std::vector<Action>& steps_;
};

std::vector<Source> own_sources(const model::Topology& topology, const std::string& node,
                                std::vector<Source> sources) {
    std::erase_if(sources, [&](const Source& source) {
        return source.volume == nullptr || topology.node_of(*source.volume) != node ||
               source.part->state() == Part::COMPLETE;
    });
    return sources;
}

}  // namespace

SnapshotSteps snapshot_steps(const model::Cluster& cluster, const std::string& node,
                             const KernelState& actual,
                             const std::function<SnapshotReadiness(const v1::Volume&)>& readiness) {
    SnapshotSteps steps;
    std::set<std::string> needed;
    if (const auto groups = groups_in_progress(cluster); !groups.empty()) {
        const model::Topology topology(cluster);
        for (const auto& [group, all] : groups) {
            if (auto own = own_sources(topology, node, all); !own.empty())
                needed.merge(
                    GroupPlan(group, all, std::move(own), actual, steps.last).run(readiness));
        }
    }
    for (const auto& [uuid, device] : actual.dm) {
        if (device.is_paused && !needed.contains(uuid))
            steps.first.emplace_back(Unpause{.uuid = uuid});
    }
    return steps;
}

bool has_snapshot_in_progress(const model::Cluster& cluster, const std::string& node) {
    return std::ranges::any_of(groups_in_progress(cluster), [&](const auto& group) {
        return !own_sources(model::Topology(cluster), node, group.second).empty();
    });
}

}  // namespace dnvme::plan
