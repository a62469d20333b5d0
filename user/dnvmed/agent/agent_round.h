// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/agent.h"
#include "agent/failure_scopes.h"

namespace dnvme::daemon {

/// The working state of one run of the pipeline.
struct Agent::Round {
    const Progress* progress = nullptr;  ///< may be null
    Recent recent{};
    bool is_dry_run = false;
    const Proposal* proposal = nullptr;  ///< set while simulate() runs
    /// Set in a partial run. `records` and `actual` then cover only the volumes of that run.
    std::optional<sys::KernelPart> part{};
    bool needs_full_run = false;  ///< the partial run is abandoned before its first action
    NodeInputs inputs{};
    store::Loaded records{};
    model::Cluster& cluster = records.cluster;
    FoundDisks disks{};
    plan::PathDevices paths{};
    plan::MemberDecisions decisions{};
    std::chrono::steady_clock::time_point decided_at{};
    /// The cluster with the decisions recorded. Not set if they change no record.
    std::optional<model::Cluster> later{};
    plan::Desired desired{};  ///< valid until the plan is made
    plan::KernelState actual{};
    std::vector<plan::Action> plan{};
    std::optional<FailureScopes> owners{};  ///< maps actions to failure scopes
    /// Maps the uuid of a leg whose frontend the plan fences to the uuids of the volumes above it.
    /// Their exports are removed only after that frontend has drained. Otherwise the removal would
    /// block in the kernel, and the daemon could not decide about the I/O that is held below.
    std::multimap<std::string, std::string> stand_on_fenced{};
    Outcome outcome{};
    std::set<std::string> connecting{};  ///< volume uuids; see plan::Desired::connecting
    std::set<std::string> refused{};     ///< those volumes for which a connect failed
    std::set<std::string> urgent{};      ///< refused scopes that keep urgent actions; see refuse()
    std::vector<std::size_t> done{};     ///< plan indexes of the completed actions
    std::set<std::string> in_the_way{};  ///< dm uuids; see plan/actions/slices.h
    std::map<std::string, Error> missing_modules{};  ///< load errors, by module
    bool is_release_settled = false;                 ///< this run recorded a release of legs
    bool has_given_receipt = false;                  ///< this run recorded a member's receipt
    bool has_written = false;                        ///< this run has written to the store
    bool awaits_portal_change = false;  ///< a connection still leads to a former portal
    bool has_held_io = false;           ///< a gate held I/O when the kernel was probed
    bool polls_node = false;  ///< Outcome::again has a cause that Agent::unfinished_ does not cover
    plan::SecretProgress secrets = plan::SecretProgress::none;

    [[nodiscard]] const model::Cluster& decided() const { return later ? *later : cluster; }
    void fail(const std::string& owner, const Error& error) {
        outcome.failed.try_emplace(owner, error);
        urgent.erase(owner);
        const auto [first, last] = stand_on_fenced.equal_range(owner);
        for (auto above = first; above != last; ++above) {
            outcome.failed.try_emplace(above->second, error);
            urgent.erase(above->second);
        }
    }
    /// Marks a failure scope as failed before the plan is applied. Its urgent actions stay in the
    /// plan and are executed.
    void refuse(const std::string& owner, const plan::Checked& checked);
    [[nodiscard]] bool may_go_on(const std::string& owner) const {
        return (!outcome.failed.contains(owner) || urgent.contains(owner)) &&
               !refused.contains(owner);
    }
    /// Like may_go_on(), for an action that is about to run. Fails the scope @p owner if the action
    /// needs a module that could not be loaded.
    [[nodiscard]] bool may_take(const std::string& owner, const plan::Action& action);
    /// Fills stand_on_fenced. Requires the plan.
    void note_fenced_legs();
    /// Copies the receipt of a member's gate into the plan's RecordReceipt action for that member.
    void note_receipt(const std::string& gate, const v1::Receipt& said);
    /// Whether @p action is deferred to the next run, so that the follow-up of the completed
    /// actions runs first.
    [[nodiscard]] bool is_for_later(const plan::Action& action) const;
    /// Whether no old logical disk occupies the space that action @p number needs. Otherwise the
    /// action's scope fails.
    bool has_room(std::size_t number);
    /// Whether this run removed such a logical disk, so that another run can make progress.
    [[nodiscard]] bool has_made_room() const;
    /// Logs and reports the completion of action @p number.
    void finish(std::size_t number);
};

}  // namespace dnvme::daemon
