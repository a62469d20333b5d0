// SPDX-License-Identifier: Apache-2.0
#include "jobs.h"

#include <algorithm>

#include <fmt/format.h>

#include "departure.h"
#include "drain.h"
#include "elsewhere.h"
#include "fill.h"
#include "model/growth.h"
#include "model/handover.h"
#include "model/places.h"
#include "model/redundancy.h"
#include "model/sense.h"
#include "scrub/findings.h"

namespace dnvme::daemon {

namespace {

constexpr int kPercent = 100;

/// Of a member, or of a leg; null: nothing is done for it just now.
const v1::MemberProgress* progress_of(const VolumeState& state, const std::string& uuid) {
    const auto found =
        std::ranges::find(state.rebuilds, uuid, [](const auto& one) { return one.uuid(); });
    return found == state.rebuilds.end() ? nullptr : &*found;
}

/// Of a job that had @p all to do when it began; 0: nobody has counted. It may have found more
/// since.
void set_share_done(v1::Job& job, std::size_t all, std::size_t left) {
    if (all != 0) {
        job.set_percent(static_cast<std::uint32_t>((all - std::min(left, all)) * kPercent / all));
    }
}

class JobFinder {
  public:
    explicit JobFinder(const Observation& seen) : seen_(seen), places_(seen.cluster) {}

    v1::JobList find() {
        for (const auto& [name, node] : seen_.cluster.nodes) {
            add_leave(node);
            add_fill(node);
        }
        for (const auto& [name, volume] : seen_.cluster.volumes) {
            add(volume);
        }
        add_deletes("host", seen_.cluster.hosts);
        add_deletes("head", seen_.cluster.heads);
        return std::move(jobs_);
    }

  private:
    v1::Job& add(v1::Job::Kind kind, const char* noun, const std::string& name, std::string what) {
        v1::Job& job = *jobs_.add_jobs();
        job.set_kind(kind);
        job.set_noun(noun);
        job.set_name(name);
        job.set_what(std::move(what));
        return job;
    }
    template <class Record>
    void add_deletes(const char* noun, const std::map<std::string, Record>& records) {
        for (const auto& [name, record] : records) {
            if (record.deleting()) {
                add(v1::Job::DELETE, noun, name, "is being taken down");
            }
        }
    }
    [[nodiscard]] std::size_t count_not_in_sync(const v1::Node& node) const;
    void add_leave(const v1::Node& node);
    void add_fill(const v1::Node& node);
    void add(const v1::Volume& volume);
    void add_resyncs(const v1::Volume& volume, const VolumeState& state);
    void add_rebuilds(const v1::Volume& volume, const VolumeState& state);
    void add_resize(const v1::Volume& volume, const VolumeState& state);
    void add_scrub(const v1::Volume& volume);

    const Observation& seen_;
    const model::Places places_;
    v1::JobList jobs_;
};

/// Done when nothing is there any more that is to go.
void JobFinder::add_leave(const v1::Node& node) {
    const Remains left = node.has_leave() ? remains_on(seen_.cluster, node) : Remains();
    if (left.volumes == 0) {
        return;
    }
    const bool for_good = node.leave().kind() == v1::Leave::DRAIN;
    const auto waits = obstacles(seen_.cluster, seen_.statuses, node.name());
    v1::Job& job = add(for_good ? v1::Job::DRAIN : v1::Job::MAINTENANCE, "node", node.name(),
                       fmt::format("{} volume{} left{}", left.volumes, left.volumes == 1 ? "" : "s",
                                   waits.empty() ? "" : "; " + waits.front()));
    job.set_node(node.name());
    job.set_since_unix_s(node.leave().since_unix_s());
    set_share_done(job, node.leave().parts(), left.parts);
}

/// Of the members on its disks.
std::size_t JobFinder::count_not_in_sync(const v1::Node& node) const {
    std::ptrdiff_t count = 0;
    for (const auto& [name, volume] : seen_.cluster.volumes) {
        for (const v1::Leg& leg : volume.legs()) {
            count += std::ranges::count_if(leg.members(), [&](const v1::LogicalDisk& member) {
                return member.sync() != v1::LogicalDisk::IN_SYNC &&
                       places_.node_of(member) == node.name();
            });
        }
    }
    return static_cast<std::size_t>(count);
}

void JobFinder::add_fill(const v1::Node& node) {
    if (node.fill_since_unix_s() == 0) {
        return;
    }
    const auto moves = moves_to(seen_.cluster, seen_.statuses, node.name());
    const std::size_t left = moves ? moves->size() : 0;
    v1::Job& job = add(v1::Job::FILL, "node", node.name(),
                       moves ? fmt::format("{} member{} to come{}", left, left == 1 ? "" : "s",
                                           left == 0 ? "" : ", if not more")
                             : moves.error().message());
    job.set_node(node.name());
    job.set_since_unix_s(node.fill_since_unix_s());
    set_share_done(job, moves ? node.fill_members() : 0, left + count_not_in_sync(node));
}

void JobFinder::add(const v1::Volume& volume) {
    const VolumeState state = volume_state(seen_, volume);
    const std::string owner = places_.node_of(volume);
    if (volume.deleting() || volume.retires()) {
        add(v1::Job::DELETE, "volume", volume.name(), state.problem).set_node(owner);
        return;
    }
    if (model::is_senseless(places_, volume)) {
        return;
    }
    if (const auto made = std::ranges::count(volume.legs(), true, &v1::Leg::formatted);
        made < volume.legs_size()) {
        v1::Job& job = add(v1::Job::CREATE, "volume", volume.name(), state.problem);
        job.set_node(owner);
        job.set_percent(static_cast<std::uint32_t>(made * kPercent / volume.legs_size()));
    }
    if (!model::has_served(volume) && !model::is_shut_off(volume)) {
        v1::Job& job =
            add(v1::Job::HANDOVER, "volume", volume.name(),
                fmt::format("from node {}{}", places_.node_of(volume, volume.handover().from()),
                            state.problem.empty() ? "" : "; " + state.problem));
        job.set_node(owner);
        job.set_since_unix_s(volume.handover().decided_unix_ms() / 1000);
    }
    add_resyncs(volume, state);
    add_rebuilds(volume, state);
    add_resize(volume, state);
    add_scrub(volume);
}

void JobFinder::add_scrub(const v1::Volume& volume) {
    if (!volume.scrub().has_current()) {
        return;
    }
    const v1::ScrubPass& current = volume.scrub().current();
    v1::Job& job = add(v1::Job::SCRUB, "volume", volume.name(),
                       fmt::format("leg {}{}{}", current.leg(),
                                   current.paused().empty() ? "" : "; paused: ", current.paused()));
    job.set_node(places_.node_of(volume));
    job.set_percent(scrub::percent_done(volume));
    job.set_since_unix_s(current.started_unix_ms() / 1000);
}

void JobFinder::add_resyncs(const v1::Volume& volume, const VolumeState& state) {
    const char* what = model::has_parity(volume.redundancy()) ? "parity" : "copies";
    for (int leg = 0; leg < volume.legs_size(); ++leg) {
        if (const auto* progress = progress_of(state, volume.legs(leg).uuid())) {
            v1::Job& job = add(v1::Job::RESYNC, "volume", volume.name(),
                               fmt::format("the {} of leg {}", what, leg));
            job.set_node(places_.node_of(volume));
            job.set_percent(progress->percent());
        }
    }
}

void JobFinder::add_rebuilds(const v1::Volume& volume, const VolumeState& state) {
    for (int leg = 0; leg < volume.legs_size(); ++leg) {
        const auto& members = volume.legs(leg).members();
        for (int i = 0; i < members.size(); ++i) {
            if (members[i].sync() == v1::LogicalDisk::IN_SYNC) {
                continue;
            }
            const v1::Disk* disk = places_.disk(members[i].disk_uuid());
            const auto* progress = progress_of(state, members[i].uuid());
            v1::Job& job = add(v1::Job::REBUILD, "volume", volume.name(),
                               fmt::format("member {}.{} on disk {}{}", leg, i,
                                           disk == nullptr ? members[i].disk_uuid() : disk->name(),
                                           progress == nullptr ? "; waits" : ""));
            job.set_node(places_.node_of(members[i]));
            job.set_since_unix_s(members[i].sync_since_unix_s());
            if (progress != nullptr) {
                job.set_percent(progress->percent());
            }
        }
    }
}

/// Of one that is down nobody knows how large it is.
void JobFinder::add_resize(const v1::Volume& volume, const VolumeState& state) {
    if (model::resizes_of(volume) == 0 || state.size_bytes == 0 ||
        (state.size_bytes >= volume.size_bytes() && !volume.has_growth())) {
        return;
    }
    v1::Job& job = add(v1::Job::RESIZE, "volume", volume.name(), state.problem);
    job.set_node(places_.node_of(volume));
    job.set_percent(static_cast<std::uint32_t>(static_cast<double>(state.size_bytes) /
                                               static_cast<double>(volume.size_bytes()) *
                                               kPercent));
}

}  // namespace

v1::JobList list_jobs(const Observation& seen) {
    return JobFinder(seen).find();
}

}  // namespace dnvme::daemon
