// SPDX-License-Identifier: Apache-2.0
#include "tasks/kinds.h"

#include <algorithm>
#include <array>

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_join.h>
#include <fmt/format.h>

#include "base/size.h"
#include "base/unix_time.h"
#include "model/fields.h"
#include "model/find_uuid.h"
#include "model/moves.h"
#include "model/snapshots.h"
#include "rebalance/node_rebalance.h"
#include "status/jobs.h"
#include "status/remote_status.h"
#include "status/scrub_report.h"

namespace dnvme::daemon {
namespace {

struct Ending {
    v1::Job::State state = v1::Job::SUCCEEDED;
    std::string text{};
};

Ending cancelled(std::string why = "") {
    return {.state = v1::Job::CANCELLED, .text = std::move(why)};
}

/// The records of a task. Each one is null if it does not exist.
struct Target {
    Target(const model::Cluster& cluster, const v1::Task& task)
        : cluster(cluster),
          task(task),
          node(model::find_uuid(cluster.nodes, task.target())),
          volume(model::find_uuid(cluster.volumes, task.target())),
          part(task.part().empty() ? nullptr : model::find_uuid(cluster.volumes, task.part())) {
        if (part == nullptr && volume != nullptr) {
            const auto parts = model::pooled_parts(cluster, *volume);
            part = parts.empty() ? volume : parts.front();
        }
    }

    const model::Cluster& cluster;
    const v1::Task& task;
    const v1::Node* node;
    const v1::Volume* volume;
    const v1::Volume* part;  ///< the part of the task, or else the first one with pools
};

using Index = IndexedObservation;

std::string evacuation_id(const Target& target) {
    return target.node == nullptr
               ? ""
               : fmt::format("{} {}", static_cast<int>(target.node->evacuation().kind()),
                             target.node->evacuation().since_unix_s());
}

/// The first leg of each part with pools.
std::vector<std::string> first_legs(const Target& target) {
    std::vector<std::string> uuids;
    for (const v1::Volume* part : model::pooled_parts(target.cluster, *target.volume)) {
        uuids.push_back(part->legs().empty() ? "" : part->legs(0).uuid());
    }
    return uuids;
}

std::string old_legs(const Target& target) {
    return target.volume == nullptr ? "" : absl::StrJoin(first_legs(target), " ");
}

std::string last_scrub(const Target& target) {
    return std::to_string(target.part == nullptr ? 0 : target.part->scrub().completed_unix_ms());
}

std::string migration_side(const Target& target) {
    return target.volume != nullptr && target.volume->migration().is_source() ? "source" : "";
}

std::optional<Ending> end_evacuation(const Index& /*index*/, const Target& target) {
    return target.node == nullptr || evacuation_id(target) == target.task.baseline() ? Ending()
                                                                                     : cancelled();
}

std::optional<Ending> end_rebalancing(const Index& index, const Target& target) {
    const auto left = moves_to(target.cluster, index.seen().statuses, target.task.name());
    return left && left->empty() ? Ending() : cancelled();
}

std::optional<Ending> end_owner_change(const Index& index, const Target& target) {
    const v1::Volume& moved = target.task.part().empty() ? *target.volume : *target.part;
    return Ending{.text = "the owner is node " + index.topology().node_of(moved)};
}

std::optional<Ending> end_rebuild(const Index& index, const Target& target) {
    for (const v1::Volume* part : model::pooled_parts(target.cluster, *target.volume)) {
        for (const v1::Leg& leg : part->legs()) {
            const auto member =
                std::ranges::find(leg.members(), target.task.part(), &v1::LogicalDisk::uuid);
            if (member != leg.members().end() && member->sync() == v1::LogicalDisk::IN_SYNC) {
                return Ending{.text = "in sync on disk " + index.topology().disk_names(*member)};
            }
        }
    }
    return cancelled("the member was removed, or its move was undone");
}

std::optional<Ending> end_resize(const Index& /*index*/, const Target& target) {
    return Ending{.text = "the size is " + format_size(target.volume->size_bytes())};
}

std::optional<Ending> end_scrub(const Index& /*index*/, const Target& target) {
    if (last_scrub(target) != target.task.baseline() &&
        target.part->scrub().completed_unix_ms() == 0) {
        return cancelled("the volume has moved to new legs");
    }
    return last_scrub(target) == target.task.baseline()
               ? cancelled()
               : Ending{.text = describe_last_scrub(*target.part)};
}

std::optional<Ending> end_preallocation(const Index& index, const Target& target) {
    if (std::ranges::none_of(target.part->legs(), &v1::Leg::preallocate)) {
        return cancelled("the volume is no longer preallocated");
    }
    return volume_state(index, *target.part).preallocation_left_bytes ? std::optional(Ending())
                                                                      : std::nullopt;
}

std::optional<Ending> end_flatten(const Index& /*index*/, const Target& target) {
    const auto is_old = [&](const auto& leg) {
        return absl::StrContains(target.task.baseline(), leg);
    };
    return std::ranges::any_of(first_legs(target), is_old)
               ? cancelled()
               : Ending{.text = "the volume is on its new legs"};
}

std::optional<Ending> end_migration(const Index& /*index*/, const Target& target) {
    const bool is_here =
        target.volume != nullptr && !target.volume->deleting() && !target.volume->has_retained();
    return is_here == target.task.baseline().empty() ? Ending{.text = "committed"}
                                                     : cancelled("aborted");
}

/// The call of a transfer stores its own end, unless its daemon stops. It continues while its node
/// merely lacks the store.
std::optional<Ending> end_transfer_task(const Index& index, const Target& target) {
    constexpr std::int64_t kLongestOutageS = 600;
    const auto& absent = index.seen().statuses.absent;
    const auto offline = absent.find(target.task.node());
    if (model::find_uuid(target.cluster.hosts, target.task.part()) != nullptr &&
        (offline == absent.end() ||
         offline->second.since_unix_s() > unix_now() - kLongestOutageS)) {
        return std::nullopt;
    }
    return Ending{.state = v1::Job::FAILED,
                  .text = fmt::format("the daemon of node {} has stopped: repeat the command",
                                      target.task.node())};
}

std::optional<Ending> end_pool_repair(const Index& /*index*/, const Target& target) {
    Ending ending{.text = "no damage found"};
    for (const v1::Leg& leg : target.part->legs()) {
        const v1::PoolCheck& check = leg.repair().result();
        if (check.verdict() == v1::PoolCheck::REPAIRED) {
            ending.text = "the metadata was repaired";
        } else if (check.verdict() != v1::PoolCheck::HEALTHY) {
            return Ending{.state = v1::Job::FAILED, .text = check.findings()};
        }
    }
    return ending;
}

std::optional<Ending> end_conversion(const Index& /*index*/, const Target& /*target*/) {
    return Ending{.text = "all members have checksums"};
}

template <class Request, Result<Intent> (*Verb)(const Context&, const Request&)>
Result<Intent> cancel_with(const Context& context, const std::string& name) {
    Request request;
    request.set_name(name);
    request.set_cancel(true);
    return Verb(context, request);
}

struct Kind {
    v1::Job::Kind kind;
    /// The task can succeed although its volume is gone. Otherwise `end` gets a volume.
    bool outlives_volume = false;
    std::string (*baseline)(const Target&) = nullptr;  ///< see v1::Task::baseline
    /// Null: the task has succeeded when its work is gone.
    std::optional<Ending> (*end)(const Index&, const Target&) = nullptr;
    Result<Intent> (*cancel)(const Context&, const std::string& name) = nullptr;
    const char* why_no_cancel = "it must complete";
};

constexpr std::array kTaskKinds{
    Kind{.kind = v1::Job::MAINTENANCE,
         .outlives_volume = true,
         .baseline = evacuation_id,
         .end = end_evacuation,
         .why_no_cancel = "end the maintenance with 'dnvmectl node maintenance NODE off'"},
    Kind{.kind = v1::Job::DRAIN,
         .outlives_volume = true,
         .baseline = evacuation_id,
         .end = end_evacuation,
         .cancel = cancel_with<v1::DrainNodeRequest, drain_node>},
    Kind{.kind = v1::Job::REBALANCE,
         .outlives_volume = true,
         .end = end_rebalancing,
         .cancel = cancel_with<v1::RebalanceNodeRequest, rebalance_node>},
    Kind{.kind = v1::Job::OWNER_CHANGE, .end = end_owner_change},
    Kind{.kind = v1::Job::REBUILD,
         .end = end_rebuild,
         .why_no_cancel = "limit it with 'dnvmectl volume set NAME --rebuild-rate RATE', or undo a "
                          "move with another 'dnvmectl disk replace'"},
    Kind{.kind = v1::Job::RESIZE, .end = end_resize},
    Kind{.kind = v1::Job::DELETE, .outlives_volume = true},
    Kind{.kind = v1::Job::RESYNC},
    Kind{.kind = v1::Job::CREATE, .why_no_cancel = "delete the volume instead"},
    Kind{.kind = v1::Job::SCRUB,
         .baseline = last_scrub,
         .end = end_scrub,
         .cancel = cancel_with<v1::ScrubVolumeRequest, scrub_volume>},
    Kind{.kind = v1::Job::PREALLOCATE, .end = end_preallocation},
    Kind{.kind = v1::Job::FLATTEN,
         .baseline = old_legs,
         .end = end_flatten,
         .cancel = cancel_with<v1::FlattenVolumeRequest, flatten_volume>},
    Kind{.kind = v1::Job::MIGRATION,
         .outlives_volume = true,
         .baseline = migration_side,
         .end = end_migration,
         .why_no_cancel = "both clusters must agree, so run 'dnvmectl migration abort'"},
    Kind{.kind = v1::Job::EXPORT, .outlives_volume = true, .end = end_transfer_task},
    Kind{.kind = v1::Job::IMPORT, .outlives_volume = true, .end = end_transfer_task},
    Kind{.kind = v1::Job::POOL_REPAIR, .end = end_pool_repair},
    Kind{.kind = v1::Job::CONVERT,
         .end = end_conversion,
         .why_no_cancel = "limit it with 'dnvmectl volume set NAME --rebuild-rate RATE'"},
};

/// Null for a kind of a later release.
const Kind* find_task_kind(v1::Job::Kind kind) {
    const auto* found = std::ranges::find(kTaskKinds, kind, &Kind::kind);
    return found == kTaskKinds.end() ? nullptr : found;
}

}  // namespace

v1::Task make_task(const model::Cluster& cluster, const v1::Job& job, std::int64_t now_unix_ms) {
    auto task = model::converted<v1::Task>(job);
    const JobId id(job.id());
    task.set_state(v1::Job::RUNNING);
    task.set_target(id.object);
    task.set_part(id.part);
    task.set_created_unix_ms(now_unix_ms);
    task.set_saved_unix_s(now_unix_ms / 1000);
    if (task.since_unix_s() == 0) {
        task.set_since_unix_s(task.saved_unix_s());
    }
    if (const Kind* kind = find_task_kind(job.kind());
        kind != nullptr && kind->baseline != nullptr) {
        task.set_baseline(kind->baseline(Target(cluster, task)));
    }
    return task;
}

v1::Task with_end(v1::Task task, v1::Job::State state, const std::string& text,
                  std::int64_t now_unix_s) {
    task.set_state(state);
    task.set_ended_unix_s(now_unix_s);
    task.set_result(state == v1::Job::FAILED ? "" : text);
    task.set_error(state == v1::Job::FAILED ? text : "");
    task.clear_what();
    if (state == v1::Job::SUCCEEDED) {
        task.set_percent(100);
    }
    return task;
}

v1::Task concluded(const IndexedObservation& index, const v1::Task& task, std::int64_t now_unix_s) {
    const Kind* kind = find_task_kind(task.kind());
    if (kind == nullptr) {
        return task;
    }
    const Target target(index.seen().cluster, task);
    std::optional<Ending> ending;
    if (!kind->outlives_volume && (target.volume == nullptr || target.volume->deleting())) {
        ending = cancelled("the volume was deleted before a result was stored");
    } else if (!is_job_hidden(index, task.kind(), task.target())) {
        ending = kind->end == nullptr ? Ending() : kind->end(index, target);
    }
    return ending ? with_end(task, ending->state, ending->text, now_unix_s) : task;
}

bool is_job_hidden(const IndexedObservation& index, v1::Job::Kind kind, const std::string& uuid) {
    const v1::Volume* volume = model::find_uuid(index.seen().cluster.volumes, uuid);
    if (volume == nullptr ||
        (kind != v1::Job::PREALLOCATE && kind != v1::Job::RESYNC && kind != v1::Job::RESIZE)) {
        return false;
    }
    const v1::Health health = volume_state(index, *volume).health;
    return health != v1::HEALTH_OK && health != v1::HEALTH_DEGRADED;
}

Result<Intent> cancel_job(const Context& context, const v1::Job& job) {
    const Kind* kind = find_task_kind(job.kind());
    if (kind->cancel == nullptr) {
        return fail(Code::precondition,
                    fmt::format("a job of the kind '{}' cannot be cancelled: {}",
                                absl::AsciiStrToLower(v1::Job::Kind_Name(job.kind())),
                                kind->why_no_cancel));
    }
    const v1::Task task = make_task(context.cluster, job, 0);
    const Target target(context.cluster, task);
    if (target.node == nullptr && target.volume == nullptr) {
        return fail(Code::not_found, "the object of the job does not exist");
    }
    return kind->cancel(context,
                        target.node != nullptr ? target.node->name() : target.volume->name());
}

}  // namespace dnvme::daemon
