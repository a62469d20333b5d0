// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "model/names.h"
#include "plan/layers/stack.h"
#include "plan/planner/diff.h"
#include "plan/planner/planner.h"
#include "plan/policy/snapshots.h"

namespace dnvme::plan {

/// Turns a Diff into actions in a valid order. Pure. The referenced arguments must outlive this
/// object.
class Orderer {
  public:
    Orderer(const model::Cluster& cluster, const Desired& desired, const KernelState& actual,
            const MemberDecisions& decisions, Diff diff)
        : cluster_(cluster),
          desired_(desired),
          actual_(actual),
          decisions_(decisions),
          diff_(std::move(diff)) {}

    std::vector<Action> run() {
        SnapshotSteps snapshots = plan_snapshots();
        std::ranges::move(snapshots.first, std::back_inserter(plan_));
        record();
        load_modules();
        release();
        resume();
        drop_members();
        fence_unserved();
        relocate();
        add_psks();
        preconnect();
        fence();
        evict();
        cut(/*of_undrained=*/false);
        fail_removed_gates();
        leave_copies();
        expire_head_queues();
        fail_all();
        bare_frontends();
        remove_exports();
        remove_devices();
        begin_owner_change();
        build();
        create_exports();
        open();
        change_heads();
        disconnect();
        connect();
        remove_psks();
        preallocate();
        start_copies();
        std::ranges::move(snapshots.last, std::back_inserter(plan_));
        delete_thins();
        forget();
        return std::move(plan_);
    }

  private:
    void record();
    void load_modules();
    void resume();
    void release();
    void drop_members();
    void fence_unserved();
    void relocate();
    void preconnect();
    void preconnect(const std::string& nqn, const std::set<std::uint16_t>& ports);
    void fence();
    void evict();
    [[nodiscard]] bool is_removed_undrained(const std::string& uuid) const;
    void cut(bool of_undrained);
    void fail_all();
    void fail_removed_gates();
    void leave_copies();
    void expire_head_queues();
    void bare_frontends();
    void remove_exports();
    void remove_devices();
    void begin_owner_change();
    void build();
    void disconnect();
    void create_exports();
    void open();
    void set_access(bool behind_another);
    [[nodiscard]] bool opens_behind_another(const NvmetPort& port) const;
    void find_waiting_ports();
    void open_early(const std::string& frontend);
    void change_heads();
    void connect();
    void add_psks();
    void remove_psks();
    void preallocate();
    void start_copies();
    [[nodiscard]] SnapshotSteps plan_snapshots() const;
    [[nodiscard]] SnapshotReadiness readiness_of(const v1::Volume& volume) const;
    void finish_thins(const v1::Volume& volume);
    void delete_thins();
    void forget();

    Connection new_connection(const std::string& nqn);
    void connect_and_build(const v1::Volume& volume);
    void create_subsystem(const std::string& nqn);
    void create_namespace(const std::string& nqn, std::uint32_t nsid);
    void set_view(const std::string& nqn, const std::string& host);
    [[nodiscard]] std::set<std::string> nqns_of_connecting() const;
    void remove(const std::string& uuid);
    void build(const v1::Volume& volume);
    void follow_disk(const v1::Volume& volume, const v1::Leg& leg, const v1::LogicalDisk& member);
    void release(const std::string& gate);
    [[nodiscard]] bool leads_to_a_standby(const std::string& uuid) const;
    [[nodiscard]] bool is_left_below(const std::string& nqn) const;
    void fail_late();
    void fence_above(const std::string& frontend);
    [[nodiscard]] LegSpec spec_of(const v1::Volume& volume, const v1::Leg& leg) const;
    void forget_volumes();
    void forget_hosts();
    [[nodiscard]] bool is_listed(const std::string& host) const;
    [[nodiscard]] std::set<std::string> gates_of_previous_owner() const;
    [[nodiscard]] std::set<std::string> abandoned_devices() const;
    [[nodiscard]] std::set<std::string> gates_that_hold() const;
    [[nodiscard]] std::set<std::string> gates_beside(const std::set<std::string>& gates) const;
    [[nodiscard]] bool is_unformatted(const v1::Leg& leg) const {
        return desired_.unformatted.contains(leg.uuid());
    }
    template <class A>
    void add(A action) {
        plan_.emplace_back(std::move(action));
    }

    const model::Cluster& cluster_;
    const Desired& desired_;
    const KernelState& actual_;
    const MemberDecisions& decisions_;
    std::map<std::string, int> connections_to_;  ///< existing and planned, by address
    Diff diff_;  ///< without the entries that preconnect() has handled
    std::map<std::string, std::set<std::string>> holders_;  ///< of devices still to remove
    /// Dm uuid of a frontend -> the port to open when the frontend has its legs.
    std::map<std::string, std::uint16_t> waiting_ports_;
    std::set<std::uint16_t> opened_;  ///< the waiting ports that were opened so far
    std::vector<Action> plan_;
    DevicePlan devices_{{.actual = actual_,
                         .wanted = diff_.wanted,
                         .create = diff_.create_dm,
                         .reload = diff_.reload_dm,
                         .remove = diff_.remove_dm},
                        plan_};
};

}  // namespace dnvme::plan
