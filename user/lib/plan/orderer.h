// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "model/names.h"
#include "plan/diff.h"
#include "plan/planner.h"
#include "plan/tables.h"

namespace dnvme::plan {

/// Puts what has to change in the order in which it can. Pure; refers to what it is made of.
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
        record();
        load_modules();
        release();
        resume();
        let_go();
        shut_unserved();
        relocate();
        invite();
        fence();
        evict();
        cut(/*of_undrained=*/false);
        fail_what_goes();
        hurry_heads();
        fail_all();
        bare_fronts();
        take_export_down();
        take_devices_down();
        hand_over();
        build();
        put_export_up();
        open();
        change_heads();
        disconnect();
        connect();
        forget();
        return std::move(plan_);
    }

  private:
    using Members = std::vector<const v1::LogicalDisk*>;

    void record();
    void load_modules();
    void resume();
    void release();
    void let_go();
    void shut_unserved();
    void relocate();
    void invite();
    void invite(const std::string& nqn, const std::set<std::uint16_t>& ports);
    void fence();
    void evict();
    [[nodiscard]] bool goes_undrained(const std::string& uuid) const;
    void cut(bool of_undrained);
    void fail_all();
    void fail_what_goes();
    void hurry_heads();
    void bare_fronts();
    void take_export_down();
    void take_devices_down();
    void hand_over();
    void build();
    void disconnect();
    void put_export_up();
    void open();
    void set_access(bool behind_another);
    [[nodiscard]] bool opens_behind_another(const NvmetPort& port) const;
    void find_waiting_ports();
    void open_early(const std::string& front);
    void change_heads();
    void connect();
    void forget();

    void connect_and_build(const v1::Volume& volume);
    void create_subsystem(const std::string& nqn);
    void create_namespace(const std::string& nqn, std::uint32_t nsid);
    [[nodiscard]] std::set<std::string> nqns_of_connecting() const;
    void remove(const std::string& uuid);
    void build(const v1::Volume& volume);
    void build(const v1::Volume& volume, const v1::Leg& leg);
    [[nodiscard]] bool grows(const DmDevice& wanted) const;
    void let_go(const v1::Volume& volume, const v1::Leg& leg);
    void reload_without_leaving(const v1::Leg& leg);
    void fail_stale(const v1::Leg& leg);
    void fail_member(const std::string& gate);
    void fail_dropped(const v1::Volume& volume, const v1::Leg& leg);
    void end_copy(const v1::Leg& leg);
    void step_off(const std::string& uuid);
    [[nodiscard]] bool loses_base(const std::string& uuid) const;
    void stop_probing(const v1::Volume& volume, const v1::Leg& leg);
    void release(const v1::LogicalDisk& member);
    [[nodiscard]] bool leads_to_a_standby(const std::string& uuid) const;
    [[nodiscard]] bool is_left_below(const std::string& nqn) const;
    void fail_late();
    void shut_above(const std::string& front);
    void revive(const v1::LogicalDisk& member);
    void build_pool(const v1::Volume& volume, const v1::Leg& leg);
    void build_array(const v1::Volume& volume, const v1::Leg& leg);
    void assemble(const v1::Volume& volume, const v1::Leg& leg, const Members& members);
    void take_in(const v1::Leg& leg, const Members& members);
    void hold_errors(const v1::Leg& leg, const Members& members);
    [[nodiscard]] std::optional<std::string> gate_below_new_pool(const v1::Volume& volume,
                                                                 const v1::Leg& leg) const;
    [[nodiscard]] bool has_passed_errors(const v1::Leg& leg) const;
    void set(const DmDevice& device);
    [[nodiscard]] Members entering(const v1::Leg& leg) const;
    [[nodiscard]] std::vector<std::string> leaving(const v1::Leg& leg) const;
    [[nodiscard]] static bool is_below(const KernelState& state, const v1::Leg& leg,
                                       const v1::LogicalDisk& member);
    void build(const std::string& uuid);
    void wipe(const v1::Volume& volume, const v1::Leg& leg);
    void forget_volumes();
    void forget_hosts();
    [[nodiscard]] bool is_listed(const std::string& host) const;
    [[nodiscard]] std::set<std::string> gates_taken() const;
    [[nodiscard]] std::set<std::string> devices_given_up() const;
    [[nodiscard]] std::set<std::string> gates_that_hold() const;
    [[nodiscard]] std::set<std::string> gates_beside(const std::set<std::string>& gates) const;
    [[nodiscard]] bool is_unformatted(const v1::Leg& leg) const {
        return desired_.unformatted.contains(leg.uuid());
    }
    [[nodiscard]] bool is_remote(const v1::LogicalDisk& member) const {
        return diff_.wanted.connections.contains(model::logical_disk_nqn(member.uuid()));
    }
    template <class A>
    void add(A action) {
        plan_.emplace_back(std::move(action));
    }

    const model::Cluster& cluster_;
    const Desired& desired_;
    const KernelState& actual_;
    const MemberDecisions& decisions_;
    Diff diff_;                                             ///< but for what invite() has taken out
    std::map<std::string, std::set<std::string>> holders_;  ///< of what is still to be removed
    std::set<std::string> moved_;    ///< those that have their new table already
    std::set<std::string> shut_;     ///< gates over fronts that were fenced, or have no legs
    std::set<std::string> decided_;  ///< gates of members that were released or failed
    /// By the dm uuid of a front: the port that opens when that has its legs.
    std::map<std::string, std::uint16_t> waiting_ports_;
    std::set<std::uint16_t> opened_;  ///< of these, so far
    std::vector<Action> plan_;
};

}  // namespace dnvme::plan
