// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"
#include "plan/actions/action.h"
#include "plan/actions/heads.h"
#include "plan/policy/members.h"
#include "plan/state/kernel_state.h"

namespace dnvme::plan {

/// Daemon settings that affect the desired state.
struct Settings {
    std::string node;               ///< name of this node
    std::string boot{};             ///< boot id of the running kernel
    std::uint16_t port_id = 1;      ///< first nvmet port id to use, see model::nvmet_port_id()
    std::uint16_t io_queues = 0;    ///< for new exports, see CreateSubsystem
    std::uint32_t drain_ms = 3000;  ///< drain timeout of a gate
    bool confirm_reads = false;     ///< lease gates do not rely on the clock, see lease_device()
    /// How long a stopped leg waits for a missing member before it starts degraded, if its
    /// redundancy allows that.
    std::chrono::milliseconds timeout{30000};
    /// Delay before a member that returned errors is retried. Also the maximum delay for a member
    /// that flaps.
    std::chrono::seconds retry{600};
    bool authenticates_nodes = true;  ///< use DH-HMAC-CHAP with other nodes, if the kernel has it
};

/// The kernel state that the records require on this node, plus the transitional work to reach it.
struct Desired {
    KernelState kernel;
    /// Legs that must be wiped and formatted: leg uuid -> volume uuid.
    std::map<std::string, std::string> unformatted;
    /// Volume uuid -> why the volume cannot be built now (such as "waits for disk d2 on node n1"),
    /// or why it holds I/O until a member responds.
    ///
    /// Only the connections to its remote members and the exports of its local members are desired.
    /// Its other existing objects are left unchanged, because it may recover at any moment or serve
    /// degraded. Detached hosts still lose access.
    std::map<std::string, std::string> down;
    /// Like `down`, for new volumes that only lack connections. These volumes are fully desired:
    /// the kernel connects sequentially, and each leg is built as soon as its own connections
    /// exist. The plan for such a volume stops at the first connection that fails.
    std::map<std::string, std::string> connecting;
    /// Volume uuid -> why the volume does not have its full size yet, such as a member that has not
    /// grown. The volume keeps serving, normally with its previous size.
    std::map<std::string, std::string> growing;
    /// Volume uuid -> which in-sync members are missing, such as "waits for disk d2 on node n1".
    /// The volume may still be serving.
    std::map<std::string, std::string> lacking;
    /// Local members to which a previous owner may still write, keyed by the dm uuid of their
    /// gates. Only their slices are desired. The receipt is recorded after the gate is fenced and
    /// both gate and export are removed.
    std::map<std::string, RecordReceipt> fence;
    /// Volumes that this node owned before. The release is recorded when no device of their legs is
    /// left.
    std::vector<RecordRelease> releases;
    /// The local members of the volumes in `releases`. No other node has used their gates, so the
    /// gates are removed with the legs and need no fence.
    std::vector<RecordReceipt> own_receipts;
    /// NQNs of those members that are in-sync, on the previous and on the next owner. Their
    /// subsystems already admit the next owner but have no namespace before the receipt. The next
    /// owner can therefore connect while the legs are being stopped.
    std::set<std::string> preconnects;
    /// Volumes that this node serves after an owner change, where this is not recorded yet.
    std::vector<RecordServed> served;
    /// Resize progress on this node that is not recorded yet.
    std::vector<RecordGrowth> grown;
    /// Thin volumes on this node whose pools are running out of space.
    std::vector<GrowPools> filling;
    /// Progress of the balloons and of the sparse members on this node that is not recorded yet.
    std::vector<RecordBalloon> balloons;
    std::vector<RecordLimit> limits;
    /// Progress of the volumes that are being flattened, which is not recorded yet.
    std::vector<RecordFlatten> flattening;
    /// The steps of migrations that precede all others, in order. Hosts may be waiting for them.
    std::vector<Action> migrating;
    /// Copy devices that are in the path of all writes and have not been started.
    std::vector<StartCopy> copies;
    /// Uuids of the volumes whose thin devices are desired on this node.
    std::set<std::string> built;
    /// Volumes that this node serves with remote members, and whose record lacks the current boot
    /// id.
    std::vector<RecordBoot> boots;
    /// Uuids of the volumes and heads being deleted that this node controls. Their records are
    /// removed when nothing of them is left on this node. Their logical disks stay exported until
    /// then.
    std::set<std::string> forget;
    /// Names of offline nodes to which this node would otherwise connect.
    std::set<std::string> awaited;
    /// Subsystem NQN -> why it cannot listen on one of its portals; see why_busy(). That port is
    /// not desired, so that the rest of the volume can be built.
    std::map<std::string, std::string> busy_ports;
    std::string node;             ///< see Settings
    std::string node_nqn;         ///< host NQN of this node; empty if the node has no record
    std::uint32_t drain_ms = 0;   ///< see Settings
    bool confirm_reads = false;   ///< see Settings
    std::uint16_t io_queues = 0;  ///< see Settings
};

/// Computes the desired state of this node. Pure.
///
/// For a volume that the node owns, this is the whole device stack, with connections to the remote
/// members. For other volumes, it is the local standbys and the local members, which are exported
/// to the owner's node.
///
/// @param disks uuids of the disks whose label was found on this node
/// @param paths current devices of the paths of heads
/// @param actual the observed state, which shows the reachable members and the running legs
/// @param leased see MemberDecisions::leased
/// @param offline names of the offline nodes
Desired build_desired(const model::Cluster& cluster, const std::set<std::string>& disks,
                      const Settings& settings, const PathDevices& paths = {},
                      const KernelState& actual = {}, const std::set<std::string>& leased = {},
                      const std::set<std::string>& offline = {});

}  // namespace dnvme::plan
