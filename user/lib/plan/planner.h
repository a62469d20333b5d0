// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "plan/action.h"
#include "plan/heads.h"
#include "plan/kernel_state.h"
#include "plan/members.h"

namespace dnvme::plan {

/// Knobs of the daemon that shape what it builds.
struct Settings {
    std::string node;               ///< name of this node
    std::string boot{};             ///< id of this life of its kernel
    std::uint16_t port_id = 1;      ///< first nvmet port id to use, see model::nvmet_port_id()
    std::uint16_t io_queues = 0;    ///< of exports that are made from now on, see CreateSubsystem
    std::uint32_t drain_ms = 3000;  ///< bound of a gate's drain
    bool confirm_reads = false;     ///< gates with a lease trust no clock, see lease_device()
    /// How long a leg that does not run waits for a member before it starts without it, if its
    /// redundancy allows that.
    std::chrono::milliseconds patience{30000};
    /// After how long a member that answered with errors is tried once more; one that flaps, at
    /// the latest.
    std::chrono::seconds retry{600};
};

/// What the store wants of this node's kernel, plus what is only done on the way there.
struct Desired {
    KernelState kernel;
    /// Legs that must be wiped and built anew: leg uuid -> volume uuid.
    std::map<std::string, std::string> unformatted;
    /// Uuid -> why this volume cannot be built now, e.g. "waits for disk d2 on node n1", or goes on
    /// only when a member that holds I/O has answered. Nothing
    /// of it is desired but connections to its members on other nodes and exports of those that are
    /// here; what else is there of it is left alone (it may come back at any moment, or serve
    /// degraded) except that hosts no longer attached lose it.
    std::map<std::string, std::string> down;
    /// The same for new volumes that lack nothing but connections which are yet to be made. All of
    /// them is desired: the kernel makes one connection after the other, and a leg is built as soon
    /// as it has its own. The plan of such a volume ends where one is refused.
    std::map<std::string, std::string> connecting;
    /// Volume uuid -> what keeps it from having all of its size, e.g. "waits until its members have
    /// grown: disk d2 on node n2". It serves, as a rule with the size that it had before.
    std::map<std::string, std::string> growing;
    /// Volume uuid -> what it lacks of members that are recorded in-sync, e.g. "waits for disk d2
    /// on node n1". It may serve all the same.
    std::map<std::string, std::string> lacking;
    /// Members on this node's disks, by the dm uuid of their gates, that an owner before may still
    /// write to: nothing of them is desired but the slice, and when gate and export are gone behind
    /// the receipt, that is recorded.
    std::map<std::string, RecordReceipt> fence;
    /// Volumes whose owner was a controller of this node: when nothing of their legs is left here,
    /// that is recorded.
    std::vector<RecordLetGo> let_go;
    /// Members of those on this node's disks. Nobody else has used their gates, which go with the
    /// legs and need no fence.
    std::vector<RecordReceipt> own_receipts;
    /// NQNs of those that are in-sync, here and at the next owner. Their subsystems let that one in
    /// already, and have no namespace before the receipt: it connects while the legs go down.
    std::set<std::string> invitations;
    /// Volumes that this node serves since the owner changed, which is yet to be recorded.
    std::vector<RecordServed> served;
    /// How far volumes that are being resized have come on this node, which is yet to be recorded.
    std::vector<RecordGrowth> grown;
    /// Thin volumes of this node whose pools run full.
    std::vector<GrowPools> filling;
    /// Volumes that this node serves through the network, and that this boot of it is not recorded
    /// to have.
    std::vector<RecordBoot> boots;
    /// Uuids of volumes and heads being deleted whose records go once this node has nothing of them
    /// any more: those of its own controllers. Logical disks stay exported until then.
    std::set<std::string> forget;
    /// Names of nodes that are offline, and to which there would be connections if they were not.
    std::set<std::string> awaited;
    /// Subsystem NQN -> why it cannot listen on one of its portals; see why_busy(). That port is
    /// not desired, so that the rest of the volume is built.
    std::map<std::string, std::string> busy_ports;
    std::string node_nqn;         ///< as whom this node connects; empty: the store does not know it
    std::uint32_t drain_ms = 0;   ///< as in Settings
    bool confirm_reads = false;   ///< the same
    std::uint16_t io_queues = 0;  ///< the same
};

/// Pure. This node's part only: the whole of the volumes whose owner it has, but for members on
/// other nodes, to which it connects; of other volumes the members on its disks, which it exports
/// to the owner's node, and the standbys that it has.
/// @p disks: uuids of the disks whose label was found on this node. @p paths: devices of the paths
/// of heads. @p actual: as it is; whose members are to be used depends on what can be reached and
/// on which legs run. @p leased: as in MemberDecisions. @p offline: names of nodes.
Desired build_desired(const model::Cluster& cluster, const std::set<std::string>& disks,
                      const Settings& settings, const PathDevices& paths = {},
                      const KernelState& actual = {}, const std::set<std::string>& leased = {},
                      const std::set<std::string>& offline = {});

/// Pure: the whole pipeline diff -> order. The actions in an order in which each finds what it
/// needs: cut before remove, holders before what they hold, wipe before assembly, export last.
/// @p decisions: what @p cluster has beyond what the store holds; its records come first of all.
std::vector<Action> make_plan(const model::Cluster& cluster, Desired desired,
                              const KernelState& actual, const MemberDecisions& decisions = {});

/// Dm uuids of the devices that nobody else may have open when this plan is checked.
std::set<std::string> must_be_free(const std::vector<Action>& plan);
/// Pure: refuses a plan that would hurt, e.g. removes a device that somebody outside the plan has
/// open, or touches a device that is not ours.
Status check_plan(const std::vector<Action>& plan, const KernelState& actual);

/// What came of the check of one part of a plan.
struct Checked {
    Status verdict;
    /// So many of its first steps are taken though it is refused: up to the last decision about a
    /// member, or FailAll of a gate, before the step at fault, and the tables right behind that.
    /// Held I/O waits for them, and whoever has a device open may wait for that I/O.
    std::size_t urgent = 0;
};

/// As check_plan(), for parts that have nothing to do with each other, each on its own. One result
/// per part, in order.
std::vector<Checked> check_parts(const std::vector<std::vector<Action>>& parts,
                                 const KernelState& actual);

}  // namespace dnvme::plan
