// SPDX-License-Identifier: Apache-2.0
#include "operations/runner.h"

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <span>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include "base/unix_time.h"
#include "model/find_uuid.h"
#include "model/multi_active.h"
#include "model/ports.h"
#include "operations/remote_nodes.h"
#include "operations/request_ids.h"
#include "operations/tls.h"
#include "store/batches.h"
#include "store/notes.h"

namespace dnvme::daemon {

namespace {

/// The limits of consecutive attempts. Each conflict means that another write succeeded.
constexpr int kMostAttempts = 3;
constexpr int kMostUndoAttempts = 20;

constexpr const char* kResultUnreadable = "the change was applied, but its result cannot be read";

/// Whether the agent need plan only the volumes and snapshots that @p intent changes.
bool is_partial(const Intent& intent) {
    return !intent.edits.empty() && intent.pre_commit_steps.empty() &&
           std::ranges::all_of(intent.edits, [](const Edit& edit) {
               return std::holds_alternative<v1::Volume>(edit) ||
                      std::holds_alternative<Erase<v1::Volume>>(edit) ||
                      std::holds_alternative<v1::Snapshot>(edit) ||
                      std::holds_alternative<Erase<v1::Snapshot>>(edit);
           });
}

/// Adds the TCP ports to the volumes in @p edits, and an edit for each other volume that needs one.
Status assign_ports(const model::Cluster& recorded, std::vector<Edit>& edits) {
    const auto is_volume = [](const Edit& edit) {
        return std::holds_alternative<v1::Volume>(edit);
    };
    if (std::ranges::none_of(edits, is_volume)) {
        return {};
    }
    model::Cluster cluster = recorded;
    for (const Edit& edit : edits) {
        apply(cluster, edit);
    }
    auto changed = model::assign_ports(recorded, cluster);
    if (!changed || changed->empty()) {
        return changed.map([](const auto& /*volumes*/) {});
    }
    for (Edit& edit : edits) {
        auto* volume = std::get_if<v1::Volume>(&edit);
        if (const auto now =
                volume == nullptr ? nullptr : model::find_uuid(cluster.volumes, volume->uuid())) {
            *volume = *now;
            std::erase_if(*changed, [&](const auto& other) { return other.uuid() == now->uuid(); });
        }
    }
    edits.insert(edits.end(), changed->begin(), changed->end());
    return {};
}

store::Scope scope_of(const std::vector<Edit>& edits) {
    store::Scope scope;
    for (const Edit& edit : edits) {
        std::visit(
            [&]<class Record>(const Record& record) {
                if constexpr (requires { record.uuid(); }) {
                    scope.names.insert(record.uuid());
                } else {
                    scope.names.insert(record.record.uuid());
                }
            },
            edit);
    }
    return scope;
}

/// Returns the revision of the store. The condition of @p note makes the transaction conflict with
/// a concurrent repeat of the request.
Result<std::int64_t> commit(store::Store& store, const store::Loaded& loaded,
                            std::span<const Edit> edits, const std::optional<store::Step>& note,
                            std::span<const store::Write> tasks = {},
                            std::optional<std::int64_t> all_locked_since = std::nullopt) {
    store::Change change(loaded);
    if (all_locked_since) {
        change.lock_all(*all_locked_since);
    }
    if (note) {
        change.put_note(note->write);
        change.require({.key = note->write.key, .mod_revision = note->mod_revision});
    }
    for (const store::Write& task : tasks) {
        change.put_note(task);
    }
    for (const Edit& edit : edits) {
        apply(change, edit);
    }
    if (auto written = change.commit(store); !written) {
        return pass(written.error());
    }
    return change.revision();
}

/// Writes @p volumes in several transactions. An error does not undo the earlier transactions.
/// After a conflict, the caller replans the remaining edits.
Result<std::int64_t> commit_in_pieces(store::Store& store, const store::Loaded& loaded,
                                      std::span<const Edit> volumes,
                                      const std::optional<store::Step>& note,
                                      std::span<const store::Write> tasks) {
    for (std::int64_t since = loaded.revision;;) {
        const std::size_t count = store::count_fitting(
            volumes,
            [](const Edit& edit) -> const v1::Volume& { return std::get<v1::Volume>(edit); });
        auto written = count == volumes.size()
                           ? commit(store, loaded, volumes, note, tasks, since)
                           : commit(store, loaded, volumes.first(count), std::nullopt, {}, since);
        volumes = volumes.subspan(count);
        if (!written || volumes.empty()) {
            return written;
        }
        since = *written;
    }
}

std::optional<store::Step> creation_of_note(const Intent& intent) {
    return intent.request_note ? std::optional(store::Step{.write = *intent.request_note})
                               : std::nullopt;
}

/// Errors: precondition (a repeat has confirmed the note), and those of Store.
Result<std::optional<store::Step>> deletion_of_note(store::Store& store, const Intent& intent) {
    if (!intent.request_note) {
        return std::nullopt;
    }
    const std::string& key = intent.request_note->key;
    const auto now = store.list(key);
    if (!now) {
        return pass(now.error());
    }
    if (const store::Entry* entry = store::find_entry(*now, key);
        entry != nullptr && entry->value != intent.request_note->value) {
        return fail(Code::precondition, "a repeat of the request has succeeded");
    }
    return store::Step{.write = {.key = key, .value = std::nullopt},
                       .mod_revision = store::revision_in(*now, key)};
}

Status check_there(const Intent& intent, const std::map<std::string, std::string>& missing) {
    if (const auto waits = missing.find(intent.needs); waits != missing.end()) {
        return fail(Code::precondition,
                    fmt::format("the volume {}: try again when that is resolved", waits->second));
    }
    return {};
}

Status check(const Intent& intent, const Outcome& simulated_run) {
    if (auto there = check_there(intent, simulated_run.down); !there) {
        return there;
    }
    if (auto whole = check_there(intent, simulated_run.lacking); intent.needs_members && !whole) {
        return whole;
    }
    return simulated_run.of(intent.owners);
}

v1::Event plan_event(const Intent& intent, const std::vector<std::string>& sentences) {
    v1::Event event;
    event.mutable_plan()->mutable_notes()->Assign(intent.notes.begin(), intent.notes.end());
    event.mutable_plan()->mutable_warnings()->Assign(intent.warnings.begin(),
                                                     intent.warnings.end());
    event.mutable_plan()->mutable_actions()->Assign(sentences.begin(), sentences.end());
    event.mutable_plan()->add_summary(intent.what);
    for (const PreCommitStep& pre_commit_step : intent.pre_commit_steps) {
        event.mutable_plan()->add_summary(pre_commit_step.sentence);
    }
    return event;
}

v1::Event step_event(std::size_t done, std::size_t total, const std::string& sentence) {
    v1::Event event;
    event.mutable_step()->set_done(static_cast<std::uint32_t>(done));
    event.mutable_step()->set_total(static_cast<std::uint32_t>(total));
    event.mutable_step()->add_actions(sentence);
    return event;
}

std::string others_sentence(const std::string& node) {
    return fmt::format("node {} applies the change", node);
}

/// A repeated request does not wait for offline nodes, because a node failure is often the reason
/// for the repeat. Intent::finish decides whether the request is complete without those nodes.
std::set<std::string> awaited_nodes(const Pending& pending, const store::Statuses& statuses) {
    std::set<std::string> nodes = pending.nodes;
    if (pending.intent.resumes) {
        std::erase_if(nodes, [&](const auto& node) { return !statuses.online.contains(node); });
    }
    return nodes;
}

/// Reports the steps of the other nodes, which are the last ones of the plan.
void report_steps(const Pending& pending, EventSink& events) {
    std::size_t done = pending.steps - pending.nodes.size();
    for (const std::string& node : pending.nodes) {
        events.push(step_event(++done, pending.steps, others_sentence(node)));
    }
}

}  // namespace

bool is_overtaken(const Error& error) {
    return error.code() == Code::conflict && error.sys_errno() == ESTALE;
}

bool was_held_up(const Error& error) {
    return (error.code() == Code::conflict || error.code() == Code::precondition) &&
           error.sys_errno() == EHOSTDOWN;
}

/// Plans the request again if a concurrent write causes a conflict.
Result<std::optional<Pending>> Operations::begin(const Planner& planner, bool dry_run,
                                                 EventSink& events) {
    for (int tries = 1;; ++tries) {
        auto prepared = prepare(planner);
        if (!prepared) {
            return pass(prepared.error());
        }
        events.push(plan_event(prepared->intent, prepared->sentences));
        if (dry_run) {
            return std::nullopt;
        }
        if (prepared->intent.resumes) {
            return resume(std::move(prepared->intent), std::move(prepared->scope));
        }
        if (prepared->intent.request_note) {
            forget_old_requests();
        }
        const auto written = record(*prepared, events);
        if (written) {
            return carry_out(planner, std::move(*prepared), *written, events);
        }
        if (written.error().code() != Code::conflict) {
            return pass(written.error(), prepared->intent.what);
        }
        if (tries == kMostAttempts) {
            return pass(Error(Code::conflict, written.error().message(), ESTALE),
                        prepared->intent.what);
        }
    }
}

Result<std::optional<Pending>> Operations::resume(Intent intent, store::Scope scope) {
    if (auto reconciled = agent_.reconcile().of(intent.owners); !reconciled) {
        return pass(undo(intent, scope, {}, reconciled.error()), intent.what);
    }
    const Intent::Recorded recorded = intent.resumes.value_or(Intent::Recorded());
    return Pending{.intent = std::move(intent),
                   .scope = std::move(scope),
                   .nodes = recorded.nodes,
                   .revision = recorded.revision,
                   .steps = 0,
                   .is_applied = true};
}

/// Releases the request id, so that the client can repeat a request whose effect a later decision
/// has reverted.
void Operations::forget_request(const Intent& intent) {
    const auto deleted = deletion_of_note(store_, intent).and_then([&](const auto& deletion) {
        return deletion ? store::write_steps(store_, {*deletion}, store::kEtcdLimits) : Status();
    });
    if (!deleted) {
        spdlog::warn("cannot release a request id: {}", deleted.error().message());
    }
}

/// Deletes expired request ids. Errors are ignored, because a later request retries.
void Operations::forget_old_requests() {
    const auto now = std::chrono::steady_clock::now();
    if (now >= next_forgetting_ && !forget_expired_requests(store_, unix_now()).value_or(false)) {
        next_forgetting_ = now + std::chrono::minutes(1);
    }
}

Result<Operations::Prepared> Operations::prepare(const Planner& planner) {
    store::Scope scope = planner.scope;
    if (planner.find_names) {
        scope.names.merge(planner.find_names(store_));
    }
    auto loaded = store::load(store_, scope);
    if (!loaded) {
        return pass(loaded.error());
    }
    agent_.note_keys(loaded->cluster);
    // Only requests about nodes examine the exports, and they load all volumes.
    const auto exports = scope.is_everything ? kernel_.probe_exports() : kernel_.probe_busy_ports();
    if (exports) {
        agent_.note_busy_ports(loaded->cluster, *exports);
    }
    auto intent = planner.plan({.cluster = loaded->cluster,
                                .disks = kernel_.disks(),
                                .heads = kernel_.heads(),
                                .node = node_,
                                .statuses = loaded->statuses,
                                .exports = exports && scope.is_everything ? &*exports : nullptr,
                                .store = &store_});
    if (!intent) {
        return pass(intent.error());
    }
    if (intent->resumes) {
        return Prepared{.loaded = {},
                        .intent = std::move(*intent),
                        .scope = std::move(scope),
                        .others = {},
                        .sentences = {}};
    }
    if (auto assigned = assign_ports(loaded->cluster, intent->edits); !assigned) {
        return pass(assigned.error(), intent->what);
    }
    scope.add(scope_of(intent->edits));
    auto others = others_of(loaded->cluster, intent->edits, loaded->statuses, node_);
    std::erase_if(others, [&](const auto& node) { return intent->without.contains(node); });
    Prepared prepared{.loaded = std::move(*loaded),
                      .intent = std::move(*intent),
                      .scope = std::move(scope),
                      .others = std::move(others),
                      .sentences = {}};
    if (auto simulated_run = simulate(prepared); !simulated_run) {
        return pass(simulated_run.error(), prepared.intent.what);
    }
    return prepared;
}

/// Does a dry run, so that a refused plan ends the request before anything has changed.
Status Operations::simulate(Prepared& prepared) {
    const store::Loaded& loaded = prepared.loaded;
    const Intent& intent = prepared.intent;
    if (auto online = check_online(prepared.others, loaded.statuses); !online) {
        return online;
    }
    if (auto whole = check_needs(prepared.others, loaded.statuses, intent.needs); !whole) {
        return whole;
    }
    if (auto able = check_tls_nodes(loaded.cluster, intent.edits); !able) {
        return able;
    }
    const auto edit = [&](model::Cluster& cluster) {
        for (const Edit& one : intent.edits) {
            apply(cluster, one);
        }
        model::end_parts(cluster);
    };
    auto simulated =
        agent_.simulate({.uuids = scope_of(intent.edits).names, .edit = edit},
                        {.revision = loaded.revision, .is_partial = is_partial(intent)});
    if (!simulated) {
        return pass(simulated.error());
    }
    if (auto possible = check(intent, simulated->outcome); !possible) {
        return possible;
    }
    for (const PreCommitStep& pre_commit_step : intent.pre_commit_steps) {
        prepared.sentences.push_back(pre_commit_step.sentence);
    }
    std::ranges::move(simulated->plan, std::back_inserter(prepared.sentences));
    for (const std::string& node : prepared.others) {
        prepared.sentences.push_back(others_sentence(node));
    }
    return {};
}

/// Runs the pre-commit steps and writes the records. Returns the revision of the store.
Result<std::int64_t> Operations::record(const Prepared& prepared, EventSink& events) {
    spdlog::info("{}", prepared.intent.what);
    if (auto ran = run_pre_commit_steps(prepared.intent, prepared.sentences.size(), events); !ran) {
        return pass(ran.error());
    }
    return write(prepared.intent, prepared.loaded);
}

decltype(Pending::spared) Operations::spared_nodes(const Planner& planner, store::Loaded loaded) {
    if (!planner.is_pure) {
        return nullptr;
    }
    const auto cluster = std::make_shared<const model::Cluster>(std::move(loaded.cluster));
    return [this, plan = planner.plan, cluster](const store::Statuses& statuses) {
        const auto intent = plan({.cluster = *cluster,
                                  .disks = kernel_.disks(),
                                  .heads = kernel_.heads(),
                                  .node = node_,
                                  .statuses = statuses});
        return intent ? intent->without : std::set<std::string>();
    };
}

Result<std::optional<Pending>> Operations::carry_out(const Planner& planner, Prepared prepared,
                                                     std::int64_t revision, EventSink& events) {
    Intent& intent = prepared.intent;
    const Status reconciled = reconcile(intent, revision, events);
    if (!reconciled && reconciled.error().sys_errno() != EHOSTDOWN) {
        return pass(undo(intent, prepared.scope, prepared.others, reconciled.error()), intent.what);
    }
    if (!reconciled || !prepared.others.empty() || intent.is_awaited || intent.is_recorded) {
        return Pending{.intent = std::move(intent),
                       .scope = std::move(prepared.scope),
                       .nodes = std::move(prepared.others),
                       .revision = revision,
                       .steps = prepared.sentences.size(),
                       .spared = spared_nodes(planner, std::move(prepared.loaded)),
                       .awaits_member = !reconciled};
    }
    if (!intent.finish) {
        return std::nullopt;
    }
    const Status finished =
        store::load(store_, prepared.scope)
            .map_error([](Error error) { return std::move(error).in(kResultUnreadable); })
            .and_then([&](const auto& now) { return finish(intent, now, events); });
    if (!finished) {
        return pass(finished.error(), intent.what);
    }
    return std::nullopt;
}

/// Like result_of_nodes(), but also for this node. A node that dies during the request is treated
/// as if it had been offline before.
std::optional<Status> Operations::check_nodes(Pending& pending,
                                              const store::Statuses& statuses) const {
    const auto is_offline = [&](const auto& node) { return !statuses.online.contains(node); };
    if (pending.spared && std::ranges::any_of(pending.nodes, is_offline)) {
        const std::set<std::string> spared = pending.spared(statuses);
        pending.steps -= std::erase_if(pending.nodes, [&](const std::string& node) {
            return is_offline(node) && spared.contains(node);
        });
    }
    if (pending.awaits_member) {
        if (Status own = agent_.last().of(pending.intent.owners); !own) {
            return own.error().sys_errno() == EHOSTDOWN ? std::nullopt
                                                        : std::optional(std::move(own));
        }
        pending.awaits_member = false;
    }
    return result_of_nodes(awaited_nodes(pending, statuses), statuses, pending.revision,
                           pending.intent.owners);
}

/// An unreachable store or a failing Intent::finish leaves the request pending until it times out.
std::optional<Status> Operations::poll(Pending& pending, bool late, EventSink& events,
                                       const store::Loaded* recent) {
    const Intent& intent = pending.intent;
    // Records that were read for a status change may predate the request. A node that has come
    // online since would then count as offline.
    const bool is_outdated = recent != nullptr && recent->revision < pending.revision;
    if (is_outdated && !late) {
        return std::nullopt;
    }
    std::optional<store::Loaded> read;
    if (recent == nullptr || is_outdated) {
        auto loaded = store::load(store_, pending.scope);
        if (!loaded) {
            return late ? std::optional<Status>(
                              pass(undo(intent, pending.scope, pending.nodes, loaded.error()),
                                   intent.what))
                        : std::nullopt;
        }
        recent = &read.emplace(std::move(*loaded));
    }
    if (intent.check_stands) {
        if (auto stands = intent.check_stands(recent->cluster); !stands) {
            forget_request(intent);
            return pass(stands.error(), intent.what);
        }
    }
    auto applied = check_nodes(pending, recent->statuses);
    if (applied && *applied && intent.is_recorded && !intent.is_recorded(recent->cluster)) {
        applied.reset();
    }
    if (!applied && late) {
        applied = tl::unexpected(overdue(pending.nodes, recent->statuses, pending.revision));
    }
    if (!applied) {
        return std::nullopt;
    }
    if (!*applied) {
        return pass(undo(intent, pending.scope, pending.nodes, applied->error()), intent.what);
    }
    if (!std::exchange(pending.is_applied, true)) {
        report_steps(pending, events);
    }
    const Status finished = finish(intent, *recent, events);
    if (!finished) {
        return late ? std::optional<Status>(pass(finished.error(), intent.what)) : std::nullopt;
    }
    return Status();
}

Status Operations::run_pre_commit_steps(const Intent& intent, std::size_t total,
                                        EventSink& events) {
    std::size_t done = 0;
    for (const PreCommitStep& pre_commit_step : intent.pre_commit_steps) {
        if (auto ran = pre_commit_step.run(); !ran) {
            return pass(ran.error(), pre_commit_step.sentence);
        }
        spdlog::info("{}", pre_commit_step.sentence);
        events.push(step_event(++done, total, pre_commit_step.sentence));
    }
    return {};
}

Result<std::int64_t> Operations::write(const Intent& intent, const store::Loaded& loaded) {
    const auto note = creation_of_note(intent);
    auto written = intent.is_divisible
                       ? commit_in_pieces(store_, loaded, intent.edits, note, intent.tasks)
                       : commit(store_, loaded, intent.edits, note, intent.tasks);
    if (written) {
        return written;
    }
    for (const PreCommitStep& pre_commit_step : intent.pre_commit_steps) {
        if (!pre_commit_step.undo) {
            continue;
        }
        if (auto undone = pre_commit_step.undo(written.error().code()); !undone) {
            spdlog::error("cannot roll back '{}': {}", pre_commit_step.sentence,
                          undone.error().message());
        }
    }
    return written;
}

/// The plan of the dry run is still valid, unless pre-commit steps have changed the machine.
Status Operations::reconcile(const Intent& intent, std::int64_t revision, EventSink& events) {
    const std::size_t before = intent.pre_commit_steps.size();
    const Outcome outcome = agent_.reconcile(
        [&](std::size_t done, std::size_t total, const std::string& sentence) {
            events.push(step_event(before + done, before + total, sentence));
        },
        {.written = revision, .simulated_run = before == 0, .is_partial = is_partial(intent)});
    return outcome.of(intent.owners);
}

Error Operations::undo(const Intent& intent, const store::Scope& scope,
                       const std::set<std::string>& others, Error error) {
    // A change that stays recorded must not look like a refusal. See to_grpc().
    const int unfinished = error.code() == Code::precondition || error.code() == Code::no_space ||
                                   error.code() == Code::not_found ||
                                   error.code() == Code::exists || error.code() == Code::invalid
                               ? EINPROGRESS
                               : error.sys_errno();
    if (!intent.undo) {
        return {error.code(), error.message() + " (dnvmed keeps retrying)", unfinished};
    }
    if (auto written = revert_records(intent, scope); !written) {
        return {
            error.code(),
            fmt::format("{}; the change was not rolled back: {} (dnvmed keeps trying to apply it)",
                        error.message(), written.error().message()),
            unfinished};
    }
    if (auto undone = agent_.reconcile().of(intent.owners); !undone) {
        return {error.code(),
                fmt::format("{}; the rollback also failed: {} (dnvmed keeps retrying)",
                            error.message(), undone.error().message()),
                error.sys_errno()};
    }
    const std::string undone =
        others.empty()
            ? "all changes were rolled back"
            : fmt::format("the change was rolled back; the rollback continues on node {}",
                          fmt::join(others, ", "));
    return {error.code(), fmt::format("{} ({})", error.message(), undone), error.sys_errno()};
}

/// Reverts the records. Retries after conflicts, because agents write the same records.
Status Operations::revert_records(const Intent& intent, const store::Scope& scope) {
    for (int tries = 1;; ++tries) {
        const auto written = store::load(store_, scope).and_then([&](const store::Loaded& loaded) {
            return intent.undo(loaded.cluster).and_then([&](std::vector<Edit> edits) {
                return assign_ports(loaded.cluster, edits)
                    .and_then([&] { return deletion_of_note(store_, intent); })
                    .and_then([&](const auto& deletion) {
                        return commit(store_, loaded, edits, deletion);
                    });
            });
        });
        if (written) {
            return {};
        }
        if (written.error().code() != Code::conflict || tries == kMostUndoAttempts) {
            return pass(written.error());
        }
    }
}

Status Operations::finish(const Intent& intent, const store::Loaded& records, EventSink& events) {
    if (!intent.finish) {
        return {};
    }
    const auto seen = agent_.observe_outcome(records);
    if (!seen) {
        return pass(seen.error(), kResultUnreadable);
    }
    return intent.finish(*seen).map([&](const std::optional<v1::Event>& last) {
        if (last) {
            events.push(*last);
        }
    });
}

}  // namespace dnvme::daemon
