// SPDX-License-Identifier: Apache-2.0
// Applies a plan to the kernel and the store.
#include <algorithm>
#include <chrono>
#include <span>
#include <utility>
#include <variant>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>
#include <spdlog/spdlog.h>

#include "agent/agent_round.h"
#include "agent/store_actions.h"
#include "base/unix_time.h"
#include "model/controllers.h"
#include "model/leg_sets.h"
#include "model/multi_active.h"
#include "model/names.h"
#include "model/redundancy.h"
#include "plan/actions/slices.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::daemon {

namespace {

/// A copy begins only when the frontends of both sides exist.
bool has_waiting_copy(const model::Cluster& cluster) {
    return std::ranges::any_of(cluster.volumes, [](const auto& entry) {
        const v1::Flatten& flatten = entry.second.flatten();
        return flatten.has_attempt() && flatten.attempt().epoch() == 0;
    });
}

/// A switchover waits for the removal of a frontend, and then for that of the gate of a link.
bool is_awaited_by_migration(const std::string& uuid, const model::Cluster& cluster,
                             const plan::KernelState& actual) {
    if (plan::is_kind(uuid, plan::kFrontendKind)) {
        return std::ranges::any_of(cluster.volumes,
                                   [](const auto& entry) { return entry.second.has_migration(); });
    }
    const auto gate = actual.dm.find(uuid);
    return gate != actual.dm.end() && plan::is_kind(uuid, plan::kGateKind) &&
           std::ranges::any_of(plan::dm_devices_below(gate->second), [](const std::string& below) {
               return plan::is_kind(below, plan::kFrontendKind);
           });
}

/// The next run records the new size of a sparse member, or lets it shrink.
bool changes_limit(const plan::Action& action, const plan::DmDevice& device) {
    const auto space = plan::member_space(device);
    return space && (std::holds_alternative<plan::ReloadDm>(action) || space->limit < space->room);
}

/// Whether @p action lets another run make progress. For example, leg volumes are removed after the
/// volume above them is erased, and ports after no gate holds I/O any more.
bool opens_the_way(const plan::Action& action, const model::Cluster& cluster,
                   const plan::KernelState& actual) {
    if (const auto* removal = std::get_if<plan::RemoveDm>(&action)) {
        const auto device = actual.dm.find(removal->uuid);
        return (device != actual.dm.end() && device->second.leg == DNVME_STATE_HELD) ||
               (plan::is_kind(removal->uuid, plan::kCopyKind) && has_waiting_copy(cluster)) ||
               is_awaited_by_migration(removal->uuid, cluster, actual);
    }
    if (const plan::DmDevice* device = plan::device_of(action)) {
        return plan::stands_on_copy(*device) ||
               plan::is_kind(device->uuid, plan::kLinkKind, plan::kCopyKind, plan::kBalloonKind) ||
               changes_limit(action, *device) ||
               (plan::is_kind(device->uuid, plan::kFrontendKind) && has_waiting_copy(cluster));
    }
    if (const auto* formatted = std::get_if<plan::MarkFormatted>(&action)) {
        return cluster.volumes.at(formatted->volume).has_copy_of();
    }
    if (std::holds_alternative<plan::RecordServed>(action)) {
        return std::ranges::any_of(cluster.volumes,
                                   [](const auto& entry) { return entry.second.has_flatten(); });
    }
    if (const auto* forgotten = std::get_if<plan::ForgetVolume>(&action)) {
        const v1::Volume& volume = cluster.volumes.at(forgotten->name);
        return model::is_multi_active(volume) || !model::is_base(volume);
    }
    if (const auto* connect = std::get_if<plan::Connect>(&action)) {
        return connect->new_volume.empty();
    }
    if (const auto* disconnect = std::get_if<plan::Disconnect>(&action)) {
        return disconnect->is_below_gate;
    }
    if (const auto* path = std::get_if<plan::EnablePath>(&action)) {
        return model::member_of_head(path->head).has_value();
    }
    return std::holds_alternative<plan::RecordReceipt>(action) ||
           std::holds_alternative<plan::RecordRelease>(action) ||
           std::holds_alternative<plan::RecordGrowth>(action) ||
           std::holds_alternative<plan::GrowPools>(action) ||
           std::holds_alternative<plan::RecordBalloon>(action) ||
           std::holds_alternative<plan::RecordLimit>(action) ||
           std::holds_alternative<plan::MarkCloned>(action) ||
           std::holds_alternative<plan::RecordSnapshot>(action) ||
           std::holds_alternative<plan::AbortSnapshots>(action) ||
           std::holds_alternative<plan::StartCopy>(action) ||
           std::holds_alternative<plan::DetachCopy>(action) ||
           std::holds_alternative<plan::RecordFlatten>(action) ||
           std::holds_alternative<plan::RecordMigration>(action) ||
           std::holds_alternative<plan::RecordBoot>(action);
}

/// Maps kernel errors such as "not found" to Code::internal, because they do not refer to an object
/// that the caller named. The caller can fix only conditions such as "busy" or "full".
Error for_caller(const Error& error) {
    switch (error.code()) {
        case Code::invalid:
        case Code::not_found:
        case Code::exists:
            return {Code::internal, error.message(), error.sys_errno()};
        default:
            return error;
    }
}

/// Whether @p action creates an export, or lets I/O through one that had none.
bool extends_export(const plan::Action& action) {
    if (const auto* access = std::get_if<plan::SetAccess>(&action)) {
        return !access->inaccessible;
    }
    return std::holds_alternative<plan::CreateNvmetHost>(action) ||
           std::holds_alternative<plan::SetHostSecret>(action) ||
           std::holds_alternative<plan::CreateSubsystem>(action) ||
           std::holds_alternative<plan::CreateNamespace>(action) ||
           std::holds_alternative<plan::SetHostView>(action) ||
           std::holds_alternative<plan::AllowHost>(action) ||
           std::holds_alternative<plan::CreatePort>(action) ||
           std::holds_alternative<plan::LinkSubsystem>(action);
}

/// A pool that does not respond counts as full.
void measure_pools(sys::Kernel& kernel, plan::RecordSnapshot& record) {
    std::uint64_t data = 0;
    std::uint64_t metadata = 0;
    for (const std::string& pool : record.pools) {
        const auto used = kernel.space_used(pool);
        if (!used) {
            return;
        }
        data = std::max(data, used->data_bytes());
        metadata = std::max(metadata, used->metadata_bytes());
    }
    record.used_data_bytes = data;
    record.used_metadata_bytes = metadata;
}

/// Whether device-mapper targets of @p type need @p module.
bool implements_target(const std::string& module, std::string type) {
    std::ranges::replace(type, '-', '_');
    return module == "dm_" + type || (type == "raid" && module.starts_with("raid"));
}

/// Whether @p action needs @p module. Fences, releases, resumes and removals never do, because they
/// act on existing objects.
bool needs_module(const plan::Action& action, const std::string& module) {
    if (module.starts_with("nvmet")) {
        return extends_export(action);
    }
    const plan::DmDevice* device = plan::device_of(action);
    return device != nullptr &&
           (module == "dm_dnvme" || std::ranges::any_of(device->table, [&](const auto& target) {
                return implements_target(module, target.type);
            }));
}

}  // namespace

bool Agent::Round::may_take(const std::string& owner, const plan::Action& action) {
    for (const auto& [module, error] : missing_modules) {
        if (needs_module(action, module)) {
            fail(owner, error);
        }
    }
    // A host whose secret could not be set would be admitted without authentication.
    if (const auto* allow = std::get_if<plan::AllowHost>(&action);
        allow != nullptr && outcome.failed.contains(allow->host_nqn)) {
        fail(owner, outcome.failed.at(allow->host_nqn));
    }
    return may_go_on(owner);
}

void Agent::Round::note_fenced_legs() {
    std::set<std::string> fenced;
    for (const plan::Action& action : plan) {
        const auto* fence = std::get_if<plan::Fence>(&action);
        if (fence != nullptr && plan::is_kind(fence->uuid, plan::kFrontendKind)) {
            fenced.insert(owners->of(action));
        }
    }
    if (fenced.empty()) {
        return;
    }
    for (const auto& [name, volume] : cluster.volumes) {
        for (const v1::Volume* leg : model::legs_of(cluster, volume)) {
            if (fenced.contains(model::leg_set_of(*leg))) {
                stand_on_fenced.emplace(model::leg_set_of(*leg), volume.uuid());
            }
        }
    }
}

void Agent::Round::refuse(const std::string& owner, const plan::Checked& checked) {
    const bool was_well = may_go_on(owner);
    fail(owner, checked.verdict.error());
    if (!was_well || checked.urgent == 0) {
        return;
    }
    urgent.insert(owner);
    std::vector<plan::Action> kept;
    std::size_t steps = 0;
    for (plan::Action& action : plan) {
        if (owners->of(action) != owner || steps++ < checked.urgent) {
            kept.push_back(std::move(action));
        }
    }
    plan = std::move(kept);
}

void Agent::Round::note_receipt(const std::string& gate, const v1::Receipt& said) {
    for (plan::Action& action : plan) {
        auto* record = std::get_if<plan::RecordReceipt>(&action);
        if (record != nullptr && plan::kGateKind.dm_uuid(record->member_uuid) == gate) {
            record->said = said;
        }
    }
}

/// Other nodes wait for these steps, so they come first: fencing the members that an owner has
/// released, and exporting them to the next owner. Connects can be slow and are deferred.
bool Agent::Round::is_for_later(const plan::Action& action) const {
    const bool connects = std::holds_alternative<plan::Connect>(action) ||
                          std::holds_alternative<plan::Disconnect>(action);
    return !is_store_action(action) && (is_release_settled || (has_given_receipt && connects));
}

bool Agent::Round::has_room(std::size_t number) {
    const plan::DmDevice* old = plan::slice_in_the_way(plan[number], actual);
    if (old != nullptr) {
        in_the_way.insert(old->uuid);
        fail(owners->of(plan[number]),
             {Code::conflict,
              fmt::format("{}: {} still uses that part of the disk, and may write to it",
                          plan::describe(plan[number]), old->name)});
    }
    return old == nullptr;
}

bool Agent::Round::has_made_room() const {
    return std::ranges::any_of(done, [this](std::size_t number) {
        const auto* removal = std::get_if<plan::RemoveDm>(&plan[number]);
        return removal != nullptr && in_the_way.contains(removal->uuid);
    });
}

void Agent::Round::finish(std::size_t number) {
    const std::string sentence = plan::describe(plan[number]);
    spdlog::info("{}", sentence);
    ++outcome.done;
    done.push_back(number);
    outcome.goes_on |= opens_the_way(plan[number], cluster, actual);
    outcome.has_served |= std::holds_alternative<plan::RecordServed>(plan[number]);
    is_release_settled |= std::holds_alternative<plan::RecordRelease>(plan[number]);
    has_given_receipt |= std::holds_alternative<plan::RecordReceipt>(plan[number]);
    if (progress != nullptr && *progress) {
        (*progress)(outcome.done, plan.size(), sentence);
    }
}

Status Agent::apply(Round& round) {
    members_.note(round.decisions);
    if (round.plan.empty()) {
        return {};
    }
    const FailureScopes& owners = *round.owners;
    const plan::Batches batches(round.plan, round.actual);
    for (std::size_t i = 0; i < round.plan.size();) {
        if (round.is_for_later(round.plan[i])) {
            break;
        }
        if (const plan::Batch batch = batches.from(i); !batch.empty()) {
            take(round, owners, i, batch);
            i += batch.size();
            continue;
        }
        const std::string owner = owners.of(round.plan[i]);
        if (!round.may_take(owner, round.plan[i])) {
            ++i;
        } else if (is_store_action(round.plan[i])) {
            i += write(round, owners, i);
        } else if (std::holds_alternative<plan::Fence>(round.plan[i])) {
            i += fence(round, owners, i);
        } else {
            take_alone(round, owner, i++);
        }
    }
    round.outcome.goes_on |= round.has_made_room();
    note_failed_snapshots(round);
    return {};
}

/// Ends the pauses of failed snapshots at once. The next run discards these snapshots, but the
/// paused I/O must not wait for that run or for the store.
void Agent::note_failed_snapshots(Round& round) {
    for (const plan::Action& action : round.plan) {
        const auto* unpause = std::get_if<plan::Unpause>(&action);
        if (unpause != nullptr &&
            (round.outcome.failed.contains(round.owners->of(action)) ||
             std::ranges::count(round.done,
                                static_cast<std::size_t>(&action - round.plan.data())) == 0)) {
            stale_pauses_.insert(unpause->uuid);
            round.outcome.goes_on |= !unpause->group.empty();
        }
    }
    end_stale_pauses();
}

void Agent::end_stale_pauses() {
    std::erase_if(stale_pauses_, [this](const std::string& frontend) {
        return kernel_.run(plan::Unpause{.uuid = frontend}).has_value();
    });
}

void Agent::take_alone(Round& round, const std::string& owner, std::size_t number) {
    const plan::Action& action = round.plan[number];
    const auto* connect = std::get_if<plan::Connect>(&action);
    if (const Status ran = kernel_.run(action); ran) {
        note_access(round, action);
        round.finish(number);
    } else if (connect != nullptr && connect->is_preconnect) {
        spdlog::debug("{}", ran.error().message());
    } else {
        round.fail(owner, for_caller(ran.error()));
        note_lost_thin(round, action, ran.error());
        if (const auto* load = std::get_if<plan::LoadModule>(&action)) {
            round.missing_modules.emplace(load->module, for_caller(ran.error()));
        }
    }
}

/// Starts no further action of a volume after one has failed. Actions in progress complete.
class Agent::StepObserver final : public sys::BatchObserver {
  public:
    StepObserver(Agent& agent, Round& round, const FailureScopes& owners, std::size_t first)
        : agent_(agent), round_(round), owners_(owners), first_(first) {}

    bool may_take(std::size_t step) override {
        return round_.may_take(owner_of(step), round_.plan[first_ + step]) &&
               round_.has_room(first_ + step);
    }
    void took(std::size_t step, const Status& done) override {
        const plan::Action& action = round_.plan[first_ + step];
        if (done) {
            agent_.note_resumption(round_, action);
            agent_.note_access(round_, action);
            round_.finish(first_ + step);
        } else if (const auto* connect = std::get_if<plan::Connect>(&action)) {
            // The volume waits instead of failing: the other node may not be ready yet.
            round_.refused.insert(connect->new_volume);
            round_.fail(connect->connection.nqn, for_caller(done.error()));
        } else {
            round_.fail(owner_of(step), for_caller(done.error()));
            agent_.note_lost_thin(round_, action, done.error());
        }
    }

  private:
    [[nodiscard]] std::string owner_of(std::size_t step) const {
        return owners_.of(round_.plan[first_ + step]);
    }

    Agent& agent_;
    Round& round_;
    const FailureScopes& owners_;
    const std::size_t first_;
};

/// Runs the actions of @p batch, which starts at plan index @p first.
void Agent::take(Round& round, const FailureScopes& owners, std::size_t first,
                 const plan::Batch& batch) {
    StepObserver observer(*this, round, owners, first);
    kernel_.run_batch(std::span(round.plan).subspan(first, batch.size()), batch, observer);
}

/// Runs the consecutive fences from @p first on in parallel. Frontends and gates are not fenced
/// together, because a frontend may wait for I/O that has yet to pass a gate. Returns the number of
/// fences that were tried.
std::size_t Agent::fence(Round& round, const FailureScopes& owners, std::size_t first) {
    const auto kind_of = [](const plan::Fence& fence) {
        return plan::parse_dm_uuid(fence.uuid)->kind;
    };
    std::vector<plan::Fence> fences;
    for (std::size_t i = first; i < round.plan.size(); ++i) {
        const auto* fence = std::get_if<plan::Fence>(&round.plan[i]);
        if (fence == nullptr || !round.may_go_on(owners.of(*fence)) ||
            (i > first && kind_of(*fence) != kind_of(fences.front()))) {
            break;
        }
        fences.push_back(*fence);
    }
    v1::Receipt said;
    said.set_fenced_unix_ms(unix_now_ms());
    const auto began = clock_();
    const auto results = kernel_.fence_all(fences);
    said.set_fence_us(
        static_cast<std::uint64_t>((clock_() - began) / std::chrono::microseconds(1)));
    for (std::size_t i = 0; i < fences.size(); ++i) {
        if (results[i]) {
            said.set_idle_ms(results[i]->idle_ms);
            said.set_in_flight(results[i]->in_flight);
            round.note_receipt(fences[i].uuid, said);
            round.finish(first + i);
        } else {
            const Status why = pass(results[i].error(), plan::describe(fences[i]));
            round.fail(owners.of(fences[i]), for_caller(why.error()));
        }
    }
    return fences.size();
}

/// Records the time if @p action gave a frontend the legs of another node.
void Agent::note_resumption(const Round& round, const plan::Action& action) {
    const plan::DmDevice* changed = plan::device_of(action);
    if (changed == nullptr) {
        return;
    }
    const plan::DmDevice& device = *changed;
    const auto before = round.actual.dm.find(device.uuid);
    const bool had_legs =
        before != round.actual.dm.end() && !plan::dm_devices_below(before->second).empty();
    if (had_legs || !plan::is_kind(device.uuid, plan::kFrontendKind) ||
        plan::dm_devices_below(device).empty()) {
        return;
    }
    for (const auto& [name, volume] : round.cluster.volumes) {
        if (volume.has_owner_change() &&
            device.uuid == plan::kFrontendKind.dm_uuid(model::owner_of(volume).uuid())) {
            resumptions_.note(volume, device.uuid, failover_clock_.offset_ms(volume.uuid()));
        }
    }
}

/// Records the time if @p action made a port accessible to its hosts.
void Agent::note_access(const Round& round, const plan::Action& action) {
    const auto* access = std::get_if<plan::SetAccess>(&action);
    if (access == nullptr || access->inaccessible) {
        return;
    }
    for (const std::string& nqn : round.actual.ports.at(access->port).subsystems) {
        const auto subsystem = round.actual.subsystems.find(nqn);
        if (subsystem == round.actual.subsystems.end()) {
            continue;
        }
        for (const auto& [nsid, exported] : subsystem->second.namespaces) {
            resumptions_.note_optimized(exported.device_uuid);
        }
    }
}

/// Runs the consecutive store actions from @p first on, as many as fit into one transaction.
/// Returns the number that were tried.
std::size_t Agent::write(Round& round, const FailureScopes& owners, std::size_t first) {
    std::size_t end = first + 1;
    while (end < round.plan.size() && is_store_action(round.plan[end]) &&
           round.may_go_on(owners.of(round.plan[end]))) {
        ++end;
    }
    for (std::size_t i = first; i < end; ++i) {
        if (auto* record = std::get_if<plan::RecordSnapshot>(&round.plan[i])) {
            measure_pools(kernel_, *record);
        }
    }
    const Recorded recorded =
        run_store_actions(store_, round.records.scope,
                          std::exchange(round.has_written, true) ? nullptr : &round.records,
                          std::span(round.plan).subspan(first, end - first), failover_clock_);
    own_writes_.insert(recorded.revision);
    for (std::size_t i = first; i < first + recorded.count; ++i) {
        round.finish(i);
    }
    if (!recorded.error) {
        return recorded.count;
    }
    const plan::Action& failed = round.plan[first + recorded.count];
    const Status why = pass(*recorded.error, plan::describe(failed));
    round.fail(owners.of(failed), for_caller(why.error()));
    return recorded.count + 1;
}

}  // namespace dnvme::daemon
