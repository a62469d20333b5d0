// SPDX-License-Identifier: Apache-2.0
#include "agent/agent.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "agent/agent_round.h"
#include "agent/identity_check.h"
#include "base/unix_time.h"
#include "keys/key_ring.h"
#include "model/find_uuid.h"
#include "model/leg_sets.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "model/topology.h"
#include "plan/policy/outdated_disk.h"
#include "plan/policy/preallocation.h"
#include "plan/policy/snapshots.h"
#include "plan/state/portals.h"
#include "store/moved.h"

namespace dnvme::daemon {

namespace {

/// Poll intervals: while a decision about a member is pending, and while a member is missing.
/// Kernel events wake the daemon earlier.
constexpr std::chrono::milliseconds kPollSoon{2000};
constexpr std::chrono::milliseconds kPollLater{60000};
/// The poll interval while a device is busy. No event reports the end of an action that was left
/// running, and a stuck thread does not resume its device.
constexpr std::chrono::milliseconds kPollBusyPorts{10000};

/// The state of a run is reused for this long. Changes without an event are unlikely in that time.
constexpr std::chrono::seconds kStillTrue{1};

/// The limit of consecutive runs. A connect, a step of an owner change or resize, or the growth of
/// a full pool lets the next run make progress. One volume never needs more runs than this. Several
/// volumes may; they continue after the queued requests.
constexpr int kRuns = 8;

/// The failure scope of Outcome::module_error.
constexpr const char* kNodeModules = "modules of the node";

plan::PathDevices find_paths(const model::Cluster& cluster, sys::Heads& kernel) {
    std::vector<v1::Path> paths;
    for (const auto& [name, head] : cluster.heads) {
        paths.insert(paths.end(), head.paths().begin(), head.paths().end());
    }
    auto devices = kernel.find(paths);
    plan::PathDevices found;
    auto next = devices.begin();
    for (const auto& [name, head] : cluster.heads) {
        for (const v1::Path& path : head.paths()) {
            found[{head.uuid(), path.name()}] = std::move(*next++);
        }
    }
    return found;
}

/// See plan::KernelState::origins. Another device under the same name would give wrong data.
std::map<std::string, std::string> find_origins(const model::Cluster& cluster, sys::Disks& disks) {
    std::map<std::string, std::string> paths;
    for (const auto& [name, volume] : cluster.volumes) {
        if (!volume.has_origin()) {
            continue;
        }
        const v1::Origin& origin = volume.origin();
        if (const auto found = disks.find_foreign(origin.source());
            found && found->size_bytes == origin.size_bytes() && found->wwid == origin.wwid()) {
            paths[origin.uuid()] = found->path;
        }
    }
    return paths;
}

/// Whether a path was lost since @p before. Its device may have returned under the same name.
bool has_lost_a_path(const plan::KernelState& before, sys::Heads& kernel) {
    if (before.heads.empty()) {
        return false;
    }
    auto now = kernel.status().value_or(std::map<std::string, sys::HeadStatus>());
    for (const auto& [directory, head] : before.heads) {
        for (const auto& [name, path] : head.paths) {
            const std::string& state = now[directory].paths[name].state;
            if (path.enabled && (state.empty() || state == "off" || state == "gone")) {
                return true;
            }
        }
    }
    return false;
}

/// Whether a head failed because its module is missing or does not support this kernel. The next
/// run then works without heads.
bool has_failed_a_head(const Outcome& outcome) {
    return std::ranges::any_of(outcome.failed, [](const auto& entry) {
        const std::string& owner = entry.first;
        return owner == model::head_module ||
               model::member_of_head(owner.substr(0, owner.find('/')));
    });
}

/// Whether the failure scope belongs to a head that the user created.
bool is_scope_of_head(const std::string& owner) {
    const std::string head = owner.substr(0, owner.find('/'));
    return owner == model::head_module ||
           (model::is_head_dir(head) && !model::member_of_head(head));
}

Error busy_port_error(const std::string& node, const std::string& why) {
    return {Code::precondition,
            fmt::format("{}: stop that software, or run 'dnvmectl node set {} --move-busy-ports'",
                        why, node),
            EADDRINUSE};
}

/// A live connection to the former portal of a node is replaced when that node has closed it. No
/// event reports this.
bool has_outdated_connection(const plan::KernelState& desired, const plan::KernelState& actual) {
    return std::ranges::any_of(desired.connections, [&](const auto& wanted) {
        const auto there = actual.connections.find(wanted.first);
        return there != actual.connections.end() && there->second != wanted.second;
    });
}

/// The volumes on a leg set have the failure scope of their base volume.
void share_failures(const model::Cluster& cluster, Outcome& outcome) {
    for (const auto& [name, volume] : cluster.volumes) {
        if (!model::is_base(volume) && outcome.failed.contains(volume.leg_set())) {
            outcome.failed.emplace(volume.uuid(), outcome.failed.at(volume.leg_set()));
        }
    }
}

void warn_ambiguous(const FoundDisks& found) {
    for (const auto& [uuid, where] : found.ambiguous) {
        spdlog::warn("disk label {} was found on {}: none of them is used", uuid, where);
    }
}

}  // namespace

Status Outcome::of(const std::vector<std::string>& owners) const {
    if (broken) {
        return pass(*broken);
    }
    for (const auto& owner : owners) {
        if (const auto why = failed.find(owner); why != failed.end()) {
            return pass(why->second);
        }
    }
    return {};
}

/// Replaces the records in @p seen. The entries for the local node are kept, because they are more
/// recent than its published status.
Observation with_records(Observation seen, store::Loaded records) {
    model::Cluster& cluster = records.cluster;
    cluster.key_ring = seen.cluster.key_ring;
    const auto keep = [&](auto& to, auto& from) {
        to.erase(seen.node);
        to.insert(from.extract(seen.node));
    };
    keep(cluster.node_keys, seen.cluster.node_keys);
    keep(cluster.busy_port_offsets, seen.cluster.busy_port_offsets);
    keep(cluster.isolated, seen.cluster.isolated);
    seen.cluster = std::move(cluster);
    seen.statuses = std::move(records.statuses);
    seen.revision = records.revision;
    return seen;
}

Status Agent::run_steps(std::initializer_list<Step> steps, Round& round) {
    for (const Step& step : steps) {
        if (auto ran = (this->*step.run)(round); !ran) {
            return pass(ran.error(), step.name);
        }
        if (round.needs_full_run) {
            break;
        }
    }
    return {};
}

Status Agent::work_out(Round& round) {
    return run_steps({{"probe the kernel", &Agent::probe},
                      {"no changes are made", &Agent::check_identity},
                      {"load the modules", &Agent::load_modules},
                      {"compare the inputs", &Agent::check_inputs},
                      {"evaluate member states", &Agent::decide},
                      {"desire", &Agent::desire},
                      {"desire", &Agent::add_shared_objects},
                      {"plan", &Agent::make_plan},
                      {"check the plan", &Agent::check_partial_plan},
                      {"check the plan", &Agent::check}},
                     round);
}

/// Creates @p round and runs all steps before the first action.
Status Agent::prepare(std::shared_ptr<Round>& round, Recent recent, const Proposal* proposal) {
    for (;; recent.is_partial = false) {
        round = std::make_shared<Round>();
        round->recent = recent;
        round->proposal = proposal;
        round->is_dry_run = proposal != nullptr;
        Status ran = run_steps({{"load the store", &Agent::load}}, *round);
        if (ran && matches_dry_run(*round)) {
            dry_run_->records = std::move(round->records);
            round = std::move(dry_run_);
            return {};
        }
        ran = ran.and_then([&] { return work_out(*round); });
        if (!round->needs_full_run) {
            return ran;
        }
    }
}

Outcome Agent::run_pipeline(const Progress& progress, const Recent& recent) {
    end_stale_pauses();
    std::shared_ptr<Round> round;
    Status ran = prepare(round, recent, nullptr);
    round->progress = &progress;
    dry_run_.reset();
    if (ran) {
        ran = run_steps({{"apply the plan", &Agent::apply}, {"record", &Agent::record}}, *round);
    }
    if (!ran) {
        spdlog::log(store::is_moved(ran.error()) ? spdlog::level::debug : spdlog::level::err, "{}",
                    ran.error().message());
        round->outcome.broken = ran.error();
    }
    keep(*round);
    return std::move(round->outcome);
}

/// Whether the plan of the last dry run is still valid, because only its request wrote to the
/// store.
bool Agent::matches_dry_run(const Round& round) const {
    if (!round.recent.simulated_run || dry_run_ == nullptr || dry_run_->part != round.part ||
        must_load_modules(*dry_run_) || !dry_run_->disks.outdated.empty()) {
        return false;
    }
    return std::ranges::all_of(
        store::written_between(dry_run_->records, round.records), [&](const std::string& key) {
            const auto now = round.records.revisions.find(key);
            return now != round.records.revisions.end() && now->second == round.recent.written;
        });
}

Outcome Agent::reconcile(const Progress& progress, const Recent& recent) {
    if (recent.written) {
        own_writes_.insert(*recent.written);
    }
    last_ = run_pipeline(progress, recent);
    for (int run = 1; run < kRuns && last_.goes_on && !last_.has_served; ++run) {
        const Outcome before = last_;  // the next run reads last_
        last_ = run_pipeline(progress, {.revision = 0, .is_partial = true});
        last_.done += before.done;
        last_.planned += before.planned;
        last_.is_partial &= before.is_partial;
        last_.relevance = std::max(last_.relevance, before.relevance);
    }
    if (last_.goes_on) {
        const auto soon = last_.has_served ? std::chrono::milliseconds(0) : kPollSoon;
        last_.again = std::min(last_.again.value_or(soon), soon);
    }
    if (last_.is_partial && poll_due_) {
        const auto left =
            std::max(std::chrono::ceil<std::chrono::milliseconds>(*poll_due_ - clock_()),
                     std::chrono::milliseconds(0));
        last_.again = std::min(last_.again.value_or(left), left);
    }
    if (listener_) {
        listener_(last_);
    }
    return last_;
}

Result<DryRun> Agent::simulate(const Proposal& proposal, const Recent& recent) {
    // Refuse after an identity mismatch. `node create` in the wrong store would make the existing
    // devices look like leftovers.
    if (last_.is_misidentified) {
        return pass(*last_.broken);
    }
    std::shared_ptr<Round> round;
    dry_run_.reset();
    if (auto ran = prepare(round, recent, &proposal); !ran) {
        return pass(ran.error());
    }
    dry_run_ = std::move(round);
    dry_run_->proposal = nullptr;
    share_failures(dry_run_->cluster, dry_run_->outcome);
    DryRun simulated{.plan = {}, .outcome = dry_run_->outcome};
    std::ranges::transform(dry_run_->plan, std::back_inserter(simulated.plan), plan::describe);
    return simulated;
}

Result<Observation> Agent::observe(const Recent& recent) {
    Round round{.recent = recent};
    if (auto loaded = run_steps({{"load the store", &Agent::load}}, round); !loaded) {
        return pass(loaded.error());
    }
    return observe_round(round);
}

bool Agent::has_fresh_state() const {
    return !last_.broken && clock_() - seen_at_ <= kStillTrue;
}

Result<Observation> Agent::observe_outcome(store::Loaded records) {
    if (!has_fresh_state()) {
        return observe({.revision = records.revision}).map([&](Observation seen) {
            return with_records(std::move(seen), std::move(records));
        });
    }
    Round round;
    round.records = std::move(records);
    sys::KernelPart part;
    for (auto& [uuid, ids] : claims_of(round.cluster, settings_)) {
        part.merge(ids);
        index_.add_claims(uuid, part);
    }
    round.disks = seen_.disks;
    round.paths = seen_.paths;
    round.actual = sys::select_part(seen_.kernel, part);
    kernel_.ask_members(round.actual);
    isolation_.poll(records_, round.actual);
    isolation_.note(round.cluster);
    note_busy_ports(round.cluster, seen_.kernel);
    note_keys(round.cluster);
    round.outcome = last_;
    return show(round);
}

std::optional<Observation> Agent::observe_unreported() {
    if (!unreported_ || !has_fresh_state()) {
        return std::nullopt;
    }
    auto seen =
        store::load(store_, {.names = *unreported_}, known_revision())
            .and_then([this](store::Loaded own) { return observe_outcome(std::move(own)); });
    return seen ? std::optional(*std::move(seen)) : std::nullopt;
}

Result<Observation> Agent::observe_with(store::Loaded records) {
    Round round;
    round.records = std::move(records);
    return observe_round(round);
}

Result<Observation> Agent::observe_round(Round& round) {
    round.decisions.leased = last_.leased;
    if (auto ran =
            run_steps({{"probe the kernel", &Agent::probe}, {"desire", &Agent::desire}}, round);
        !ran) {
        return pass(ran.error());
    }
    // Skip the space measurement while I/O is held, and during or right after an owner change, so
    // that it does not delay a failover.
    const bool has_just_served = last_.has_served && clock_() - seen_at_ <= kStillTrue;
    if (!has_just_served && !plan::holds_io(round.actual) &&
        !is_in_owner_change(settings_.node, round.cluster, unix_now_ms())) {
        space_.refresh(round.actual);
    }
    return show(round);
}

Result<Observation> Agent::show(Round& round) {
    auto heads = kernel_.heads().status();
    if (!heads) {
        return pass(heads.error(), "read the state of the heads");
    }
    SnapshotUsage snapshots = snapshot_usage_ ? snapshot_usage_(round.cluster) : SnapshotUsage();
    std::map<std::string, v1::PoolSpace> space;
    for (const auto& [uuid, device] : round.actual.dm) {
        if (const auto reading = space_.all().find(uuid); reading != space_.all().end()) {
            space.insert(space.end(), *reading);
        }
    }
    std::map<std::string, v1::Resumption> resumptions;
    for (const auto& [name, volume] : round.cluster.volumes) {
        if (const auto one = resumptions_.all().find(volume.uuid());
            one != resumptions_.all().end()) {
            resumptions.insert(*one);
        }
    }
    return Observation{.node = settings_.node,
                       .cluster = std::move(round.cluster),
                       .statuses = std::move(round.records.statuses),
                       .disks = std::move(round.disks),
                       .kernel = std::move(round.actual),
                       .paths = std::move(round.paths),
                       .heads = std::move(*heads),
                       .down = std::move(round.outcome.down),
                       .growing = std::move(round.outcome.growing),
                       .resumptions = std::move(resumptions),
                       .lapsed = members_.lapsed(),
                       .spared = members_.spared(),
                       .space = std::move(space),
                       .snapshots = std::move(snapshots),
                       .last = last_,
                       .revision = round.records.revision,
                       .secrets = round.secrets,
                       .key_failure = key_failure_};
}

/// The newest revision that the agent has read or written.
std::int64_t Agent::known_revision() const {
    return std::max(records_.revision, own_writes_.empty() ? 0 : *own_writes_.rbegin());
}

Status Agent::load(Round& round) {
    const Recent& recent = round.recent;
    const std::int64_t revision =
        recent.revision ? std::max(*recent.revision, known_revision()) : store::kNewest;
    Status loaded = may_run_partially(round) ? load_part(round, revision) : Status();
    if (loaded && !round.part) {
        loaded = load_all(round, revision);
    }
    if (!loaded || round.is_dry_run) {
        return loaded;
    }
    failover_clock_.observe(round.cluster, unix_now_ms(), round.part.has_value());
    return stamps_.load();
}

Status Agent::load_all(Round& round, std::int64_t revision) {
    if (const store::Loaded* recent = round.recent.records;
        recent != nullptr && recent->revision >= known_revision()) {
        round.records = *recent;
        return {};
    }
    // With the scope of the dry run, matches_dry_run() can compare the records.
    store::Scope scope = scope_;
    if (round.proposal != nullptr) {
        scope.add({.names = round.proposal->uuids});
    } else if (round.recent.simulated_run && dry_run_) {
        scope.add(dry_run_->records.scope);
    }
    return store::load(store_, scope, revision).map([&](store::Loaded loaded) {
        round.records = std::move(loaded);
        if (round.proposal != nullptr) {
            round.proposal->edit(round.cluster);
        }
    });
}

/// Saves the state for the next run to compare with. A broken run is not saved, because its records
/// were not applied.
void Agent::keep(Round& round) {
    if (round.outcome.broken) {
        needs_full_run_ = true;
        unreported_.reset();
        return;
    }
    round.outcome.revision = round.records.revision;
    update_scope(round);
    // The plan does not know which devices the new connections got, so probe them. Other
    // connections keep their old state, so that changes to them are still detected.
    const auto now = round.connecting.empty()
                         ? plan::KernelState()
                         : kernel_.probe_connections().value_or(plan::KernelState());
    for (const std::size_t number : round.done) {
        plan::apply_to(round.actual, round.plan[number]);
        const auto* connect = std::get_if<plan::Connect>(&round.plan[number]);
        if (connect != nullptr && now.connections.contains(connect->connection.nqn)) {
            round.actual.connections[connect->connection.nqn] =
                now.connections.at(connect->connection.nqn);
        }
    }
    note_unfinished(round);
    if (round.part) {
        keep_part(round);
    } else {
        round.outcome.relevance =
            daemon::relevance_of(settings_.node, records_, round.records, own_writes_);
        resumptions_.keep(round.cluster);
        unreported_.reset();
        seen_ = {.disks = std::move(round.disks),
                 .paths = std::move(round.paths),
                 .kernel = std::move(round.actual)};
        records_ = std::move(round.records);
    }
    seen_at_ = clock_();
    std::erase_if(own_writes_, [&](auto revision) { return revision <= records_.revision; });
}

/// Keeps a volume that has left this node in the scope until a full run completes without failures.
/// With its record, the devices of the volume can be removed in a better order.
void Agent::update_scope(const Round& round) {
    if (!round.part && round.outcome.failed.empty() && !round.outcome.goes_on) {
        scope_.names.clear();
    }
    const model::Topology topology(round.cluster);
    for (const auto& [name, volume] : model::base_volumes(round.cluster)) {
        if (topology.takes_part(volume, settings_.node) ||
            model::must_release(volume, settings_.node)) {
            scope_.names.insert(volume.uuid());
        }
    }
}

bool Agent::knows(std::int64_t revision) const {
    return revision <= records_.revision || own_writes_.contains(revision);
}

bool Agent::sees_members_change() {
    poll_members();
    return std::exchange(has_member_change_, false);
}

/// Reads the status of all members, and adds the volumes with a change to the next run. Returns
/// whether there is a change.
bool Agent::poll_members() {
    const plan::MemberSigns before = plan::member_signs(seen_.kernel);
    kernel_.ask_members(seen_.kernel);
    members_.note_leases(seen_.kernel);
    std::vector<std::pair<std::string, std::string>> changed;
    std::ranges::set_symmetric_difference(before, plan::member_signs(seen_.kernel),
                                          std::back_inserter(changed));
    for (const auto& [uuid, sign] : changed) {
        needs_full_run_ |= !mark_unfinished(uuid);
    }
    needs_full_run_ |= plan::holds_io(seen_.kernel);
    has_member_change_ |= !changed.empty();
    return !changed.empty();
}

bool Agent::sees_devices_change() {
    const auto labelled = kernel_.disks().labelled();
    const auto actual = kernel_.probe_connections();
    const auto has_same_device = [](const auto& before, const auto& now) {
        return before.first == now.first && before.second.live == now.second.live &&
               before.second.device == now.second.device &&
               before.second.size_bytes == now.second.size_bytes;
    };
    return !labelled || !actual || find_disks(*labelled, records_.cluster) != seen_.disks ||
           find_paths(records_.cluster, kernel_.heads()) != seen_.paths ||
           !std::ranges::equal(seen_.kernel.connections, actual->connections, has_same_device) ||
           has_lost_a_path(seen_.kernel, kernel_.heads());
}

bool Agent::has_portals() const {
    const auto self = records_.cluster.nodes.find(settings_.node);
    return self != records_.cluster.nodes.end() && self->second.portals_size() > 1;
}

bool Agent::sees_hosts_move() {
    const auto exports = kernel_.probe_exports();
    return exports &&
           (plan::has_better_portal(*exports) || exports->addresses != seen_.kernel.addresses);
}

FoundDisks Agent::find_disks(const std::vector<sys::BlockDevice>& labelled,
                             const model::Cluster& cluster) {
    FoundDisks found = sort_found(labelled, cluster);
    stamps_.screen(found, cluster);
    return found;
}

Status Agent::probe(Round& round) {
    auto labelled = kernel_.disks().labelled();
    if (!labelled) {
        return pass(labelled.error());
    }
    round.disks = find_disks(*labelled, round.cluster);
    round.paths = find_paths(round.cluster, kernel_.heads());
    // Include the disks of other clusters, so that check_identity() sees their slices.
    std::vector<sys::BlockDevice> named = round.disks.usable;
    std::ranges::copy_if(round.disks.foreign, std::back_inserter(named), [&](const auto& disk) {
        return model::find_uuid(round.cluster.disks, disk.label_uuid) == nullptr;
    });
    auto actual = round.part ? kernel_.probe_part(named, *round.part) : kernel_.probe(named);
    if (!actual) {
        return pass(actual.error());
    }
    round.actual = std::move(*actual);
    round.actual.takes_heads &= !has_failed_a_head(last_);
    round.actual.origins = find_origins(round.cluster, kernel_.disks());
    round.has_held_io = plan::holds_io(round.actual);
    members_.note_leases(round.actual, round.part);
    isolation_.poll(round.part ? records_ : round.records, round.actual);
    isolation_.note(round.cluster);
    note_busy_ports(round.cluster, round.actual);
    note_keys(round.cluster);
    return {};
}

void Agent::note_keys(model::Cluster& cluster) const {
    if (!key_ring_) {
        return;
    }
    cluster.key_ring = key_ring_;
    model::NodeKeys& own = cluster.node_keys[settings_.node];
    own.key_ids = key_ring_->ids();
    own.lacks_dhchap = cluster.nodes.contains(settings_.node) && kernel_.has_dhchap() == false;
    own.no_authentication = own.lacks_dhchap ? "its kernel has no DH-HMAC-CHAP" : "";
    if (!settings_.authenticates_nodes) {
        own.no_authentication = "security.authenticate_nodes is false";
    }
    own.no_tls = own.no_authentication.empty() ? kernel_.why_no_tls() : own.no_authentication;
}

void Agent::note_busy_ports(model::Cluster& cluster, const plan::KernelState& kernel) const {
    if (const auto self = cluster.nodes.find(settings_.node); self != cluster.nodes.end()) {
        cluster.busy_port_offsets[settings_.node] =
            plan::busy_port_offsets(self->second, settings_.port_id, kernel);
    }
}

bool Agent::has_drifted(const Observation& seen) const {
    const auto name = [](const auto& entry) -> const std::string& { return entry.first; };
    return plan::needs_preallocation_steps(seen.kernel) ||
           seen.kernel.ports != seen_.kernel.ports ||
           seen.kernel.host_secrets != seen_.kernel.host_secrets ||
           seen.kernel.psks != seen_.kernel.psks ||
           seen.kernel.subsystems != seen_.kernel.subsystems ||
           !std::ranges::equal(seen.kernel.dm, seen_.kernel.dm, {}, name, name);
}

Status Agent::check_identity(Round& round) {
    const auto mismatch_with = [&](const model::Cluster& cluster) {
        return identity_mismatch(cluster, settings_.node, round.disks, round.actual, was_member_);
    };
    std::string why = mismatch_with(round.cluster);
    if (!why.empty() && !round.cluster.nodes.contains(settings_.node)) {
        // Check again with all records, because the leftover devices of a deleted node belong to
        // volumes outside its scope.
        if (const auto all = store::load(store_, {.is_everything = true}, round.records.revision)) {
            why = mismatch_with(all->cluster);
        }
    }
    round.outcome.is_misidentified = !why.empty();
    if (!why.empty()) {
        return fail(Code::precondition, std::move(why));
    }
    was_member_ = was_member_ || round.cluster.nodes.contains(settings_.node);
    return {};
}

/// Whether a run requires the modules. A node that has devices continues without them, because it
/// must stay online to fence those devices and to decide about their members.
bool Agent::must_load_modules(const Round& round) const {
    return !has_modules_ && round.actual.dm.empty() && (!round.part || seen_.kernel.dm.empty()) &&
           round.cluster.nodes.contains(settings_.node);
}

Status Agent::load_modules(Round& round) {
    if (!must_load_modules(round)) {
        return {};
    }
    if (round.is_dry_run) {
        round.outcome.module_error = last_.module_error;
        return {};
    }
    const Status loaded = kernel_.load_node_modules();
    has_modules_ = loaded.has_value();
    note_keys(round.cluster);
    if (!loaded) {
        round.outcome.module_error = Error(Code::precondition, loaded.error().message());
        round.fail(kNodeModules, *round.outcome.module_error);
    }
    return {};
}

Status Agent::decide(Round& round) {
    if (round.outcome.module_error) {
        return {};  // otherwise, the timeouts of members would run without an attempt to reach them
    }
    const std::set<std::string> disks = round.disks.uuids();
    const plan::Reach reach(round.cluster, disks, settings_.node, round.actual,
                            store::offline_nodes(round.records.cluster, round.records.statuses));
    round.decided_at = clock_();
    plan::MemberHistory history = members_.history();
    for (const auto& [node, status] : round.records.statuses.online) {
        history.online.insert(node);
    }
    history.rested_unix_s = unix_now() - settings_.retry.count();
    history.implausible_unix_s = unix_now() + settings_.retry.count();
    round.decisions = plan::decide_members(round.cluster, settings_.node, reach, history);
    decide_outdated_disks(round);
    if (!round.decisions.records.empty()) {
        round.later = plan::with_records(round.cluster, round.decisions.records, unix_now());
    }
    return {};
}

/// Drops the members on outdated disks. A disk is trusted again only by a later run, which finds
/// these changes in the store.
void Agent::decide_outdated_disks(Round& round) {
    for (const auto& [uuid, path] : round.disks.outdated) {
        const plan::OutdatedMembers members = plan::drop_outdated(round.cluster, uuid);
        for (const plan::RecordMember& change : members.records) {
            std::erase_if(round.decisions.records, [&](const plan::RecordMember& other) {
                return other.member_uuid == change.member_uuid;
            });
            round.decisions.records.push_back(change);
            round.outcome.goes_on = true;
        }
        const v1::Disk& disk = *model::find_uuid(round.cluster.disks, uuid);
        if (!round.is_dry_run && members.records.empty() &&
            (!members.has_needed || stamps_.is_accepted(disk))) {
            spdlog::warn("disk {} is used again", disk.name());
            stamps_.trust(uuid);
            round.outcome.goes_on = true;
        }
    }
}

Status Agent::desire(Round& round) {
    round.desired =
        plan::build_desired(round.decided(), round.disks.uuids(), settings_, round.paths,
                            round.actual, round.decisions.leased,
                            store::offline_nodes(round.records.cluster, round.records.statuses));
    withdraw_absent_thins(round);
    fail_writes_to_full_pools(round);
    round.outcome.awaited = round.desired.awaited;
    round.outcome.down = round.desired.down;
    for (const auto& [uuid, why] : round.desired.connecting) {
        round.connecting.insert(uuid);
        round.outcome.down[uuid] = why;
    }
    round.outcome.leased = round.decisions.leased;
    round.outcome.growing = round.desired.growing;
    round.outcome.lacking = round.desired.lacking;
    for (const auto& [nqn, why] : round.desired.busy_ports) {
        round.fail(FailureScopes::of_busy_port(nqn), busy_port_error(settings_.node, why));
    }
    round.secrets = plan::secret_progress(round.desired.kernel, round.actual);
    round.awaits_portal_change = has_outdated_connection(round.desired.kernel, round.actual);
    return {};
}

Status Agent::make_plan(Round& round) {
    round.outcome.is_partial = round.part.has_value();
    round.outcome.planned = round.cluster.volumes.size();
    round.owners.emplace(round.cluster, round.desired.kernel, round.actual);
    round.plan =
        plan::make_plan(round.decided(), std::move(round.desired), round.actual, round.decisions);
    round.note_fenced_legs();
    for (plan::Action& action : round.plan) {
        auto* abort = std::get_if<plan::AbortSnapshots>(&action);
        if (abort != nullptr && last_.failed.contains(abort->group)) {
            const Error& error = last_.failed.at(abort->group);
            abort->awaits_member = error.sys_errno() == EHOSTDOWN;
            abort->reason = abort->awaits_member ? "a member does not answer" : error.message();
            abort->no_space = error.code() == Code::no_space;
        }
    }
    return {};
}

/// Checks each failure scope separately, so that a refused scope does not block the others.
Status Agent::check(Round& round) {
    if (round.plan.empty()) {
        return {};
    }
    kernel_.count_opens(round.actual, plan::must_be_free(round.plan));
    std::map<std::string, std::size_t> numbers;
    std::vector<std::vector<plan::Action>> parts;
    for (const plan::Action& action : round.plan) {
        const auto [part, is_new] = numbers.emplace(round.owners->of(action), parts.size());
        if (is_new) {
            parts.emplace_back();
        }
        parts[part->second].push_back(action);
    }
    const std::vector<plan::Checked> checked = plan::check_parts(parts, round.actual);
    for (const auto& [owner, number] : numbers) {
        if (round.outcome.module_error && !is_scope_of_head(owner)) {
            round.fail(owner, *round.outcome.module_error);
        } else if (!checked[number].verdict) {
            round.refuse(owner, checked[number]);
        }
    }
    return {};
}

/// Polls soon after a run with actions, because a rebuild that the run started may finish before
/// any probe has seen it begin.
std::optional<std::chrono::milliseconds> Agent::next_poll(const Round& round) const {
    const bool is_busy =
        std::ranges::any_of(round.actual.dm, [](const auto& one) { return one.second.is_busy; });
    if (!round.decisions.pending() && !round.decisions.degraded) {
        return is_busy ? std::optional(kPollBusyPorts) : std::nullopt;
    }
    const auto later =
        std::min<std::chrono::milliseconds>(is_busy ? kPollBusyPorts : kPollLater, settings_.retry);
    const auto latest = round.decisions.pending() || !round.done.empty() ? kPollSoon : later;
    return std::min(latest, members_.due(round.decided_at).value_or(latest));
}

Status Agent::record(Round& round) {
    round.outcome.again = next_poll(round);
    const bool takes_snapshot = plan::has_snapshot_in_progress(round.cluster, settings_.node);
    // Run again, because a snapshot is taken only by a run that leaves the devices of its volume
    // unchanged.
    round.outcome.goes_on |= takes_snapshot && !round.done.empty();
    if (round.awaits_portal_change || takes_snapshot) {
        round.outcome.again = std::min(round.outcome.again.value_or(kPollSoon), kPollSoon);
    }
    round.polls_node = round.awaits_portal_change || takes_snapshot || round.decisions.degraded ||
                       round.decisions.holds;
    round.outcome.goes_on |= round.actual.takes_heads && has_failed_a_head(round.outcome);
    for (const std::string& uuid : round.connecting) {
        if (!round.refused.contains(uuid)) {
            round.outcome.down.erase(uuid);
            round.outcome.lacking.erase(uuid);
        }
    }
    warn_ambiguous(round.disks);
    if (round.outcome.module_error) {
        spdlog::error("this node counts as offline: {}", round.outcome.module_error->message());
        share_failures(round.cluster, round.outcome);
        return {};
    }
    for (const auto& [owner, error] : round.outcome.failed) {
        const bool may_pass = error.code() == Code::conflict;
        spdlog::log(may_pass ? spdlog::level::warn : spdlog::level::err, "{}", error.message());
    }
    share_failures(round.cluster, round.outcome);
    for (const auto& [name, volume] : model::base_volumes(round.cluster)) {
        if (const auto why = round.outcome.down.find(volume.uuid());
            why != round.outcome.down.end()) {
            spdlog::warn("volume {}: {}", name, why->second);
        }
    }
    return {};
}

}  // namespace dnvme::daemon
