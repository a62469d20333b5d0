// SPDX-License-Identifier: Apache-2.0
#include "status/jobs.h"

#include <algorithm>

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include "base/size.h"
#include "ha/evacuation.h"
#include "model/checksums.h"
#include "model/controllers.h"
#include "model/flatten.h"
#include "model/growth.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/pool_repair.h"
#include "model/redundancy.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "model/validity.h"
#include "rebalance/drain.h"
#include "rebalance/node_rebalance.h"
#include "scrub/findings.h"
#include "status/flatten_progress.h"
#include "status/migration_view.h"
#include "status/remote_status.h"

namespace dnvme::daemon {

namespace {

constexpr int kPercent = 100;

/// The progress of a member or a leg. Null if it is not being rebuilt or resynchronized.
const v1::MemberProgress* progress_of(const VolumeState& state, const std::string& uuid) {
    const auto found =
        std::ranges::find(state.rebuilds, uuid, [](const auto& one) { return one.uuid(); });
    return found == state.rebuilds.end() ? nullptr : &*found;
}

/// Sets the percentage from @p all, the initial amount of work, which is 0 if it is unknown. @p
/// left may have grown beyond it.
void set_share_done(v1::Job& job, std::size_t all, std::size_t left) {
    if (all != 0) {
        job.set_percent(static_cast<std::uint32_t>((all - std::min(left, all)) * kPercent / all));
    }
}

class JobFinder {
  public:
    explicit JobFinder(const Observation& seen)
        : seen_(seen), index_(seen), topology_(index_.topology()) {}

    v1::JobList find() {
        for (const auto& [name, node] : seen_.cluster.nodes) {
            object_ = node.uuid();
            add_evacuation(node);
            add_rebalance(node);
        }
        for (const auto& [name, volume] : seen_.cluster.volumes) {
            object_ = model::record_uuid(volume);
            part_ = object_ == volume.uuid() ? "" : volume.uuid();
            add(volume);
        }
        part_.clear();
        add_deletes("host", seen_.cluster.hosts);
        add_deletes("head", seen_.cluster.heads);
        return std::move(jobs_);
    }

  private:
    /// @p piece is the uuid of the leg or the member that the job is limited to, if any.
    v1::Job& add(v1::Job::Kind kind, const char* noun, const std::string& name, std::string what,
                 const std::string& piece = "") {
        const std::string& part = piece.empty() ? part_ : piece;
        v1::Job& job = *jobs_.add_jobs();
        job.set_kind(kind);
        job.set_noun(noun);
        job.set_name(name);
        job.set_what(std::move(what));
        job.set_state(v1::Job::RUNNING);
        job.set_id(job_id(kind, object_, part));
        return job;
    }
    template <class Record>
    void add_deletes(const char* noun, const std::map<std::string, Record>& records) {
        for (const auto& [name, record] : records) {
            object_ = record.uuid();
            if (record.deleting()) {
                add(v1::Job::DELETE, noun, name, "is being removed");
            }
        }
    }
    [[nodiscard]] std::size_t count_not_in_sync(const v1::Node& node) const;
    void add_evacuation(const v1::Node& node);
    void add_rebalance(const v1::Node& node);
    void add(const v1::Volume& volume);
    void add_resyncs(const v1::Volume& volume, const VolumeState& state);
    void add_rebuilds(const v1::Volume& volume, const VolumeState& state);
    void add_conversion(const v1::Volume& volume, const VolumeState& state);
    void add_resize(const v1::Volume& volume, const VolumeState& state);
    void add_preallocation(const v1::Volume& volume, const VolumeState& state);
    void add_scrub(const v1::Volume& volume);
    void add_flatten(const v1::Volume& volume);
    void add_migration(const v1::Volume& volume);

    const Observation& seen_;
    const IndexedObservation index_;
    const model::Topology& topology_;
    v1::JobList jobs_;
    std::string object_;  ///< uuid of the object whose jobs are being added
    std::string part_;    ///< uuid of its leg volume or frontend; or empty
};

/// The job ends when nothing remains to be moved.
void JobFinder::add_evacuation(const v1::Node& node) {
    const Remains left = node.has_evacuation() ? remains_on(seen_.cluster, node) : Remains();
    if (left.volumes == 0) {
        return;
    }
    const bool for_good = node.evacuation().kind() == v1::Evacuation::DRAIN;
    const auto waits = obstacles(seen_.cluster, seen_.statuses, node.name());
    v1::Job& job = add(for_good ? v1::Job::DRAIN : v1::Job::MAINTENANCE, "node", node.name(),
                       fmt::format("{} volume{} left{}", left.volumes, left.volumes == 1 ? "" : "s",
                                   waits.empty() ? "" : "; " + waits.front()));
    job.set_node(node.name());
    job.set_since_unix_s(node.evacuation().since_unix_s());
    set_share_done(job, node.evacuation().parts(), left.parts);
}

/// Counts the members on the disks of @p node that are not in sync.
std::size_t JobFinder::count_not_in_sync(const v1::Node& node) const {
    std::ptrdiff_t count = 0;
    for (const auto& [name, volume] : model::base_volumes(seen_.cluster)) {
        for (const v1::Leg& leg : volume.legs()) {
            count +=
                std::ranges::count_if(model::LogicalDisks(leg), [&](const v1::LogicalDisk& member) {
                    return member.sync() != v1::LogicalDisk::IN_SYNC &&
                           topology_.node_of(member) == node.name();
                });
        }
    }
    return static_cast<std::size_t>(count);
}

void JobFinder::add_rebalance(const v1::Node& node) {
    if (node.rebalance_since_unix_s() == 0) {
        return;
    }
    const auto moves = moves_to(seen_.cluster, seen_.statuses, node.name());
    const std::size_t left = moves ? moves->size() : 0;
    v1::Job& job = add(v1::Job::REBALANCE, "node", node.name(),
                       moves ? fmt::format("{} member{} left to move{}", left, left == 1 ? "" : "s",
                                           left == 0 ? "" : ", possibly more")
                             : moves.error().message());
    job.set_node(node.name());
    job.set_since_unix_s(node.rebalance_since_unix_s());
    set_share_done(job, moves ? node.rebalance_members() : 0, left + count_not_in_sync(node));
}

void JobFinder::add(const v1::Volume& volume) {
    const VolumeState state = volume_state(index_, volume);
    const std::string owner = topology_.node_of(volume);
    if (volume.deleting() || volume.retires()) {
        add(v1::Job::DELETE, "volume", volume.name(), state.problem).set_node(owner);
        return;
    }
    if (model::is_invalid(topology_, volume) || volume.has_copy_of()) {
        return;
    }
    add_flatten(volume);
    add_migration(volume);
    if (!model::is_base(volume)) {  // all other jobs concern its leg set
        add_resize(volume, state);
        return;
    }
    if (const auto made = std::ranges::count(volume.legs(), true, &v1::Leg::formatted);
        made < volume.legs_size()) {
        v1::Job& job = add(v1::Job::CREATE, "volume", volume.name(), state.problem);
        job.set_node(owner);
        job.set_percent(static_cast<std::uint32_t>(made * kPercent / volume.legs_size()));
    }
    if (!model::has_served(volume) && !model::is_fence_complete(volume)) {
        v1::Job& job = add(
            v1::Job::OWNER_CHANGE, "volume", volume.name(),
            fmt::format("from node {}{}", topology_.node_of(volume, volume.owner_change().from()),
                        state.problem.empty() ? "" : "; " + state.problem));
        job.set_node(owner);
        job.set_since_unix_s(volume.owner_change().decided_unix_ms() / 1000);
    }
    add_resyncs(volume, state);
    add_rebuilds(volume, state);
    add_conversion(volume, state);
    add_resize(volume, state);
    add_preallocation(volume, state);
    add_scrub(volume);
    if (model::is_in_repair(volume)) {
        add(v1::Job::POOL_REPAIR, "volume", volume.name(), "the pools are stopped").set_node(owner);
    }
}

void JobFinder::add_preallocation(const v1::Volume& volume, const VolumeState& state) {
    const std::uint64_t left = state.preallocation_left_bytes.value_or(0);
    if (left == 0) {
        return;
    }
    v1::Job& job = add(v1::Job::PREALLOCATE, "volume", volume.name(), format_size(left) + " left");
    job.set_node(topology_.node_of(volume));
    set_share_done(job, volume.size_bytes(), left);
}

void JobFinder::add_flatten(const v1::Volume& volume) {
    const auto progress = model::is_part(volume) ? std::nullopt : flatten_progress(index_, volume);
    if (!progress) {
        return;
    }
    const std::uint64_t left =
        volume.size_bytes() - std::min(volume.size_bytes(), progress->copied_bytes);
    const v1::Volume& part = *model::pooled_parts(seen_.cluster, volume).front();
    v1::Job& job = add(
        v1::Job::FLATTEN, "volume", volume.name(),
        fmt::format("{}{}{}",
                    model::is_base(part) ? model::flatten_words(part) + std::string("; ") : "",
                    progress->is_resumed ? "resumed, writes only what differs; " : "",
                    progress->problem.empty() ? format_size(left) + " left" : progress->problem));
    job.set_node(topology_.node_of(volume));
    job.set_since_unix_s(progress->since_unix_s);
    set_share_done(job, volume.size_bytes(), left);
}

void JobFinder::add_migration(const v1::Volume& volume) {
    if (!volume.has_migration()) {
        return;
    }
    const v1::MigrationView view = view_migration(index_, volume);
    const char* progress = view.in_sync() ? "in sync; waits for a decision" : "copying";
    v1::Job& job = add(v1::Job::MIGRATION, "volume", volume.name(),
                       view.problem().empty() ? progress : view.problem());
    job.set_node(topology_.node_of(volume));
    job.set_since_unix_s(view.since_unix_s());
    if (view.has_copied_bytes()) {
        set_share_done(job, volume.size_bytes(), volume.size_bytes() - view.copied_bytes());
    }
}

void JobFinder::add_scrub(const v1::Volume& volume) {
    if (!volume.scrub().has_current()) {
        return;
    }
    const v1::ScrubPass& current = volume.scrub().current();
    v1::Job& job = add(v1::Job::SCRUB, "volume", volume.name(),
                       fmt::format("leg {}{}{}", current.leg(),
                                   current.paused().empty() ? "" : "; paused: ", current.paused()));
    job.set_node(topology_.node_of(volume));
    job.set_percent(scrub::percent_done(volume));
    job.set_since_unix_s(current.started_unix_ms() / 1000);
}

void JobFinder::add_resyncs(const v1::Volume& volume, const VolumeState& state) {
    const char* what = model::has_parity(volume.redundancy()) ? "parity" : "copies";
    for (int leg = 0; leg < volume.legs_size(); ++leg) {
        if (const auto* progress = progress_of(state, volume.legs(leg).uuid())) {
            v1::Job& job = add(v1::Job::RESYNC, "volume", volume.name(),
                               fmt::format("the {} of leg {}", what, leg), volume.legs(leg).uuid());
            job.set_node(topology_.node_of(volume));
            job.set_percent(progress->percent());
        }
    }
}

void JobFinder::add_rebuilds(const v1::Volume& volume, const VolumeState& state) {
    for (int leg = 0; leg < volume.legs_size(); ++leg) {
        const auto& members = volume.legs(leg).members();
        for (int i = 0; i < members.size(); ++i) {
            const bool is_whole = members[i].sync() == v1::LogicalDisk::IN_SYNC;
            if (is_whole && !members[i].has_successor()) {
                continue;
            }
            const v1::LogicalDisk& filled = is_whole ? members[i].successor() : members[i];
            const auto* progress = progress_of(state, filled.uuid());
            const std::string source = model::is_converting(members[i])
                                           ? ", to get checksums"
                                           : ", from disk " + topology_.disk_names(members[i]);
            v1::Job& job =
                add(v1::Job::REBUILD, "volume", volume.name(),
                    fmt::format("member {}.{} on disk {}{}{}", leg, i, topology_.disk_names(filled),
                                is_whole ? source : "", progress == nullptr ? "; waiting" : ""),
                    filled.uuid());
            job.set_node(topology_.node_of(filled));
            job.set_since_unix_s(filled.sync_since_unix_s());
            if (progress != nullptr) {
                job.set_percent(progress->percent());
            }
        }
    }
}

/// The copy of each member is also a job of its own.
void JobFinder::add_conversion(const v1::Volume& volume, const VolumeState& state) {
    if (!model::has_checksums(volume) || !model::awaits_checksums(volume)) {
        return;
    }
    std::size_t members = 0;
    std::size_t left = 0;
    std::size_t copied_percent = 0;
    bool lacks_space = false;
    for (const v1::Leg& leg : volume.legs()) {
        members += leg.members().size();
        for (const v1::LogicalDisk& member : leg.members()) {
            left += member.checksums() ? 0 : 1;
            lacks_space |= member.lacks_space_to_convert();
            if (const auto* progress = progress_of(state, member.successor().uuid());
                progress != nullptr && model::is_converting(member)) {
                copied_percent += progress->percent();
            }
        }
    }
    const char* wait = lacks_space ? "; waiting for space" : "; waiting for other work";
    v1::Job& job =
        add(v1::Job::CONVERT, "volume", volume.name(),
            fmt::format("{} member{} without checksums{}", left, left == 1 ? "" : "s",
                        std::ranges::any_of(volume.legs(), model::is_moving) ? "" : wait));
    job.set_node(topology_.node_of(volume));
    set_share_done(job, members * kPercent, left * kPercent - copied_percent);
}

/// No job is shown for a volume that is down, because its exported size is unknown.
void JobFinder::add_resize(const v1::Volume& volume, const VolumeState& state) {
    if (!model::was_resized(volume) || state.size_bytes == 0 ||
        (state.size_bytes >= volume.size_bytes() && !volume.has_growth())) {
        return;
    }
    v1::Job& job = add(v1::Job::RESIZE, "volume", volume.name(), state.problem);
    job.set_node(topology_.node_of(volume));
    job.set_percent(static_cast<std::uint32_t>(static_cast<double>(state.size_bytes) /
                                               static_cast<double>(volume.size_bytes()) *
                                               kPercent));
}

}  // namespace

std::string job_id(v1::Job::Kind kind, const std::string& object, const std::string& part) {
    return fmt::format("{}:{}{}{}", absl::AsciiStrToLower(v1::Job::Kind_Name(kind)), object,
                       part.empty() ? "" : ":", part);
}

JobId::JobId(const std::string& id) {
    std::vector<std::string> fields = absl::StrSplit(id, absl::MaxSplits(':', 2));
    fields.resize(3);
    std::ranges::replace(fields[0], '-', '_');  // as dnvmectl prints the kind
    v1::Job::Kind_Parse(absl::AsciiStrToUpper(fields[0]), &kind);
    object = fields[1];
    part = fields[2];
}

v1::JobList list_jobs(const Observation& seen) {
    return JobFinder(seen).find();
}

}  // namespace dnvme::daemon
