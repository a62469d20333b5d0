// SPDX-License-Identifier: Apache-2.0
// Partial runs: selects their volumes, decides when the whole node must be planned instead, and
// merges their results. See "Partial runs" in Documentation/internals/agent.md.
#include <algorithm>
#include <utility>

#include "agent/agent_round.h"
#include "base/words.h"
#include "model/names.h"
#include "store/catalog.h"

namespace dnvme::daemon {

namespace {

/// A run is full if the last full run is this old. It reverts manual changes of other volumes.
constexpr std::chrono::seconds kFullRunInterval{60};

std::string own_nqn(const model::Cluster& cluster, const std::string& node) {
    const auto self = cluster.nodes.find(node);
    return self == cluster.nodes.end() ? "" : model::node_nqn(self->second.uuid());
}

/// The volumes of @p outcome and the members of @p decisions that need another run.
std::set<std::string> unfinished_names(const Outcome& outcome,
                                       const plan::MemberDecisions& decisions) {
    std::set<std::string> names;
    const auto add_keys = [&](const auto&... maps) {
        (std::ranges::for_each(maps, [&](const auto& entry) { names.insert(entry.first); }), ...);
    };
    add_keys(outcome.failed, outcome.down, outcome.growing, outcome.lacking,
             decisions.fencing_delays, decisions.unreceipted, decisions.leases);
    for (const auto* set :
         {&decisions.release, &decisions.absent, &decisions.synced, &decisions.leased}) {
        names.insert(set->begin(), set->end());
    }
    return names;
}

}  // namespace

bool Agent::may_run_partially(const Round& round) const {
    const auto now = clock_();
    const bool follows_full_dry_run = round.recent.simulated_run && dry_run_ && !dry_run_->part;
    return round.recent.is_partial && !needs_full_run_ && !follows_full_dry_run &&
           store_.catalog() != nullptr && now < last_full_run_ + kFullRunInterval &&
           (!poll_due_ || now < *poll_due_);
}

/// Loads the changed and the unfinished volumes, and sets Round::part. Leaves that unset if the run
/// must be full.
///
/// The planner removes every object that no loaded record accounts for, and reports a member as
/// fenced if it sees no gate (invariant 1). So the part has all ids that the volumes claim now or
/// claimed in their last run, and every volume that claims one of these ids is loaded.
Status Agent::load_part(Round& round, std::int64_t revision) {
    store::Catalog& catalog = *store_.catalog();
    if (auto updated = catalog.update(store_, revision); !updated) {
        return pass(updated.error());
    }
    std::set<std::string> uuids = unfinished_;
    if (round.proposal != nullptr) {
        uuids.insert(round.proposal->uuids.begin(), round.proposal->uuids.end());
    } else if (round.recent.simulated_run && dry_run_) {
        uuids.insert(dry_run_->records.scope.names.begin(), dry_run_->records.scope.names.end());
    }
    while (!round.part) {
        auto changes = catalog.load_changes(records_, settings_.node, std::move(uuids));
        if (!changes || !*changes) {
            return changes.map([](const auto& /*none*/) {});
        }
        round.records = std::move(**changes);
        if (round.proposal != nullptr) {
            round.proposal->edit(round.cluster);
        }
        std::set<std::string>& loaded = round.records.scope.names;
        sys::KernelPart part = stray_ports_;
        for (auto& [uuid, ids] : claims_of(round.cluster, settings_)) {
            loaded.insert(uuid);
            part.merge(ids);
        }
        for (const std::string& uuid : loaded) {
            index_.add_claims(uuid, part);
        }
        uuids = loaded;
        for (const std::string& id : part) {
            index_.add_claimants(id, uuids);
        }
        if (uuids.size() == loaded.size()) {
            round.part = std::move(part);
        }
    }
    return {};
}

/// Abandons a partial run if the plans of other volumes may have changed too.
Status Agent::check_inputs(Round& round) {
    const model::Cluster& cluster = round.cluster;
    round.inputs = {.offline = store::offline_nodes(cluster, round.records.statuses),
                    .isolated = cluster.isolated,
                    .missing_disks = cluster.missing_disks,
                    .unusable_disks = cluster.unusable_disks,
                    .busy_port_offsets = cluster.busy_port_offsets,
                    .node_keys = cluster.node_keys,
                    .key_ring = cluster.key_ring,
                    .addresses = round.actual.addresses,
                    .takes_heads = round.actual.takes_heads};
    round.needs_full_run =
        round.part &&
        (round.inputs != inputs_ || round.disks != seen_.disks || round.paths != seen_.paths ||
         round.actual.hosts != seen_.kernel.hosts ||
         round.actual.host_secrets != seen_.kernel.host_secrets || round.has_held_io ||
         !std::ranges::includes(*round.part, sys::referenced_ids(round.actual)));
    return {};
}

/// Shows the planner how the volumes outside a partial run use the objects that all volumes share.
Status Agent::add_shared_objects(Round& round) {
    if (!round.part) {
        return {};
    }
    plan::KernelState& desired = round.desired.kernel;
    round.needs_full_run =
        !std::ranges::includes(*round.part, sys::object_ids(desired, round.desired.node_nqn));
    // An nvmet host that another subsystem allows stays as it is.
    std::set<std::string> unused;
    std::ranges::set_difference(round.actual.hosts, desired.hosts,
                                std::inserter(unused, unused.end()));
    for (auto other = seen_.kernel.subsystems.begin();
         !unused.empty() && other != seen_.kernel.subsystems.end(); ++other) {
        for (const std::string& host : other->second.allowed_hosts) {
            if (unused.contains(host) && !round.part->contains(sys::id_of_nqn(other->first))) {
                unused.erase(host);
                desired.hosts.insert(host);
                desired.host_secrets[host] = plan::secret_of_host(round.actual, host);
            }
        }
    }
    // The number of connections to a node limits the queues of the next one. Without a host NQN,
    // the other connections count as those of other software, which no plan changes.
    if (std::ranges::all_of(desired.connections, [&](const auto& wanted) {
            return round.actual.connections.contains(wanted.first);
        })) {
        return {};
    }
    for (const auto& [nqn, connection] : seen_.kernel.connections) {
        if (!round.part->contains(sys::id_of_nqn(nqn))) {
            plan::Connection& foreign = round.actual.connections[nqn];
            foreign.nqn = nqn;
            foreign.address = connection.address;
        }
    }
    return {};
}

/// Undoes add_shared_objects(). The removal of a port blocks while any gate of the node holds I/O,
/// so a plan with that step needs the present state of all gates.
Status Agent::check_partial_plan(Round& round) {
    if (!round.part) {
        return {};
    }
    std::erase_if(round.actual.connections, [&](const auto& entry) {
        return !round.part->contains(sys::id_of_nqn(entry.first));
    });
    const auto removes_port = [](const plan::Action& action) {
        return std::holds_alternative<plan::RemovePort>(action);
    };
    round.needs_full_run = std::ranges::any_of(round.plan, removes_port) && poll_members();
    return {};
}

/// Adds the volumes to which @p name belongs to the next run. It may be an id, a dm uuid, a failure
/// scope or a key of plan::MemberDecisions. Returns false if no volume claims it.
bool Agent::mark_unfinished(const std::string& name) {
    return index_.add_claimants(name, unfinished_) ||
           std::ranges::any_of(split_words(name), [this](const std::string& word) {
               return index_.add_claimants(sys::id_of_nqn(sys::id_of_device(word)), unfinished_);
           });
}

/// Decides what the next run must plan. Requires Round::actual with the completed actions applied.
void Agent::note_unfinished(const Round& round) {
    if (round.part) {
        for (const std::string& uuid : round.records.scope.names) {
            index_.erase(uuid);
        }
    } else {
        index_ = {};
        last_full_run_ = clock_();
        poll_due_.reset();
        needs_full_run_ = false;
        has_member_change_ = false;
    }
    index_.insert(claims_of(round.cluster, settings_));
    inputs_ = round.inputs;

    const Outcome& outcome = round.outcome;
    unfinished_ =
        outcome.goes_on && round.part ? round.records.scope.names : std::set<std::string>();
    for (const std::string& name : unfinished_names(outcome, round.decisions)) {
        needs_full_run_ |= !mark_unfinished(name);
    }
    // A volume is finished only when a run has found nothing to do for it.
    std::set<std::string> scopes;
    for (const plan::Action& action : round.plan) {
        scopes.insert(round.owners->of(action));
    }
    for (const std::string& scope : scopes) {
        mark_unfinished(scope);
    }
    for (const auto& [uuid, device] : round.actual.dm) {
        needs_full_run_ |= device.is_busy && !mark_unfinished(uuid);
    }
    if (round.polls_node && outcome.again && !outcome.goes_on) {
        const auto due = clock_() + *outcome.again;
        poll_due_ = poll_due_ ? std::min(*poll_due_, due) : due;
    }

    stray_ports_.clear();
    for (const auto& [id, port] : round.actual.ports) {
        if (!index_.is_claimed(sys::id_of_port(id))) {
            stray_ports_.insert(sys::id_of_port(id));
        }
    }
    const std::string node_nqn = own_nqn(round.cluster, settings_.node);
    needs_full_run_ |=
        node_nqn.empty() || (outcome.goes_on && !round.part) || round.has_held_io ||
        !round.disks.outdated.empty() ||
        std::ranges::any_of(round.cluster.hosts,
                            [](const auto& host) { return host.second.deleting(); }) ||
        !std::ranges::all_of(sys::object_ids(round.actual, node_nqn),
                             [this](const std::string& id) { return index_.is_claimed(id); });
}

/// Merges a partial run into the state of the node.
void Agent::keep_part(Round& round) {
    if (unreported_) {
        unreported_->insert(round.records.scope.names.begin(), round.records.scope.names.end());
    }
    round.outcome.awaited.insert(last_.awaited.begin(), last_.awaited.end());
    sys::replace_part(seen_.kernel, *round.part, std::move(round.actual));
    const store::Loaded before = store::merge_changes(records_, round.records);
    round.outcome.relevance =
        daemon::relevance_of(settings_.node, before, round.records, own_writes_);
}

}  // namespace dnvme::daemon
