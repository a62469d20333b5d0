// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent.h"
#include "owners.h"

namespace dnvme::daemon {

/// What one run of the pipeline knows so far.
struct Agent::Round {
    const Progress* progress = nullptr;  ///< null: nobody listens
    Recent recent{};
    store::Loaded records{};
    model::Cluster& cluster = records.cluster;
    FoundDisks disks{};
    plan::PathDevices paths{};
    plan::MemberDecisions decisions{};
    std::chrono::steady_clock::time_point decided_at{};
    /// What the store will hold when the decisions are recorded, if that is anything else.
    std::optional<model::Cluster> later{};
    plan::Desired desired{};  ///< until the plan is made
    plan::KernelState actual{};
    std::vector<plan::Action> plan{};
    std::optional<Owners> owners{};  ///< whose the steps of the plan are
    /// Uuid of a leg whose front the plan fences -> those of the volumes that stand on it. Their
    /// exports end only when that has drained: the kernel would wait for it, and with it the daemon
    /// that has to decide about what is held below.
    std::multimap<std::string, std::string> stand_on_fenced{};
    Outcome outcome{};
    std::set<std::string> connecting{};  ///< uuids of volumes: see plan::Desired::connecting
    std::set<std::string> refused{};     ///< those of them that did not get a connection
    std::set<std::string> urgent{};      ///< have failed the check, and take some steps: refuse()
    std::vector<std::size_t> done{};     ///< numbers of actions in the plan
    std::set<std::string> in_the_way{};  ///< dm uuids: see plan/slices.h
    std::map<std::string, Error> missing_modules{};  ///< those that failed to load, and why
    bool has_let_go = false;                         ///< of a volume's legs
    bool has_given_receipt = false;                  ///< of a member
    bool has_written = false;                        ///< since the records were read
    bool awaits_portal_change = false;  ///< a connection still leads to a former portal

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
    /// Fails an owner before the plan runs. Its urgent steps stay in it, and are taken.
    void refuse(const std::string& owner, const plan::Checked& checked);
    [[nodiscard]] bool may_go_on(const std::string& owner) const {
        return (!outcome.failed.contains(owner) || urgent.contains(owner)) &&
               !refused.contains(owner);
    }
    /// The same for a step of @p owner that is about to be taken. Fails the owner if the step needs
    /// a module that could not be loaded.
    [[nodiscard]] bool may_take(const std::string& owner, const plan::Action& action);
    /// Fills stand_on_fenced, once there is a plan.
    void note_fenced_legs();
    /// What is behind the fence of a member's gate in the plan is to record this.
    void note_receipt(const std::string& gate, const v1::Receipt& said);
    /// Whether a step goes behind what comes of those that were taken, in the next run.
    [[nodiscard]] bool is_for_later(const plan::Action& action) const;
    /// Whether no logical disk is in the way of an action of the plan; else that fails.
    bool has_room(std::size_t number);
    /// Whether one that was is gone, so that another run gets further.
    [[nodiscard]] bool has_made_room() const;
    /// An action of the plan.
    void finish(std::size_t number);
};

}  // namespace dnvme::daemon
