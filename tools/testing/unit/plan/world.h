// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>

#include "plan/planner.h"

namespace dnvme::plan {

/// Nodes n1 to n@p nodes, each with a portal; the disks of sample_cluster() dealt out to them in
/// turn.
model::Cluster nodes_with_disks(int nodes);

/// Kernels of several nodes over one store.
class World {
  public:
    explicit World(model::Cluster store) : store(std::move(store)) {}

    /// What @p node finds in its kernel: a connection is live while the other node exports what it
    /// is to.
    [[nodiscard]] KernelState probe(const std::string& node) const;
    [[nodiscard]] Desired desire(const std::string& node) const;
    [[nodiscard]] std::vector<Action> plan(const std::string& node) const;
    /// What it makes of the members of volumes that it serves.
    [[nodiscard]] MemberDecisions decide(const std::string& node,
                                         const MemberHistory& history = {}) const;
    /// Names of the nodes that can write to a member: the one of its disk, if anything stands on
    /// its gate, and the one of a connection that is let in.
    [[nodiscard]] std::set<std::string> clients_of(const v1::LogicalDisk& member) const;
    /// Whether some node lets it in.
    [[nodiscard]] bool is_exported(const Connection& connection) const;
    /// One run of the agent of @p node, which ends after @p steps; what it could not connect to it
    /// leaves out. Every other action must find what it needs. Returns how many were done.
    std::size_t run(const std::string& node, std::size_t steps = SIZE_MAX);
    /// All agents, again and again, until there is nothing left to do.
    void settle();

    /// Nothing is left in its kernel. What that had sent to members on other nodes is on its way
    /// there until the gate goes that lets it in.
    void lose_power(const std::string& node);
    /// Gates of members that somebody uses, and where what a kernel sent that is no more may still
    /// land. There must never be one (L1).
    [[nodiscard]] std::set<std::string> exposed() const;

    model::Cluster store;  ///< each run replaces it: no reference into it outlives one
    std::map<std::string, KernelState> kernels;  ///< by node
    bool confirm_reads = false;                  ///< as in Settings
    bool takes_heads = false;                    ///< as KernelState::takes_heads
    bool tells_boots = true;  ///< whether agents know that their node has restarted

  private:
    /// Null if nobody has that subsystem.
    [[nodiscard]] const NvmetNamespace* exported(const std::string& nqn) const;
    [[nodiscard]] std::uint64_t exported_bytes(const std::string& nqn) const;
    /// Dm uuid of the gate that lets it in, if there is anything behind that; else empty.
    [[nodiscard]] std::string gate_behind(const Connection& connection) const;
    [[nodiscard]] std::string boot_of(const std::string& node) const;

    std::map<std::string, int> restarts_;  ///< by node
    std::set<std::string> late_;           ///< gates before which something is on its way
};

}  // namespace dnvme::plan
