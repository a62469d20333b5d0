// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>

/// The timers of the failover policy. They decide when an owner changes. Whether a change is safe
/// depends only on fence receipts and the read lease (model/owner_change.h).
///
/// The configurable timers are in dnvmed.toml(5): node.lease_s, member.timeout_s, the liveness
/// probe and failback.
namespace dnvme::timers {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Failure detection.

/// How often the leader evaluates the policy.
inline constexpr milliseconds kLeaderPeriod{1000};
/// The longest interval between NVMe keep-alive commands on a connection between nodes.
inline constexpr seconds kKeepAliveInterval{5};
/// How late a heartbeat may be before the data path of a node counts as dead.
inline constexpr milliseconds kHeartbeatGrace{500};
/// How long a node may leave all TCP segments unacknowledged before it gets a liveness probe. If
/// it is then offline, the connections to its members are closed.
inline constexpr milliseconds kSilentNode{2000};
/// How long a successful reachability probe is valid. I/O takes longer to fail after a disconnect.
inline constexpr seconds kReachableFor{2};
/// How long a failed reachability probe is valid.
inline constexpr seconds kUnreachableFor{8};

// Forced changes while the owner's daemon is online.

/// How long an owner must be stuck or on the losing side of a partition. Within this time, a dead
/// node goes offline and a failing member is recorded stale.
inline constexpr seconds kOwnerStuck{5};
/// How long an owner must be cut off from all remote members. If the whole network is down, each
/// node has reported the loss of its hosts by then.
inline constexpr seconds kOwnerCutOff{15};
/// How long an owner on the losing side waits before it records a member on the winning side as
/// stale. The leader can move the volume meanwhile.
inline constexpr milliseconds kFencingDelay{15000};
/// The same for an owner that reaches no host and no node, and for any remote member.
inline constexpr milliseconds kIsolatedFencingDelay{30000};

// Switchovers that the leader starts.

/// How long a standby must have more hosts than the owner after the owner lost one, or how long a
/// leg must be unreachable. A stock host reconnects after 10 s, and a status can be 10 s old.
inline constexpr seconds kPathLost{30};
/// The same if the owner has lost no host. An operator may be connecting the paths one by one.
inline constexpr seconds kPathNeverConnected{300};
/// How long a leg must be reachable before its outages are forgotten. A connection that passes no
/// data appears live for one I/O timeout (default: 30 s) between its failures.
inline constexpr seconds kPathRecovered{90};
/// How long an owner in the preferred site must be healthy before the volume returns to it.
inline constexpr seconds kSiteFailback{60};
/// The pause after an automatic switchover is this, doubled for each one in a series.
inline constexpr seconds kSwitchoverBackoff{60};

// During an owner change.

/// The longest time that the daemon takes to answer Set Namespace Active. A controller cannot be
/// removed while the command waits. The target module and the hosts wait longer.
inline constexpr milliseconds kActivationAnswer{2000};
/// How long the new owner waits for the receipt of an online node whose members it could do
/// without. That node may have a hundred gates to fence.
inline constexpr milliseconds kReceiptTimeout{10000};
/// How long the winning side waits for a member on the other side before it starts a leg that it
/// received by force.
inline constexpr milliseconds kWinnerTimeout{5000};
/// The least time that a new owner gets to start serving before another standby is tried.
inline constexpr seconds kTimeToServe{60};
/// How long a fenced frontend stays fenced, so that all hosts learn of the fence. Hosts ask once a
/// second.
inline constexpr seconds kReinstateDelay{10};

// During a snapshot.

/// How long a paused frontend waits for its in-flight I/O, and then for the other nodes. Both
/// together stay below the I/O timeout of a host, 30 seconds.
inline constexpr milliseconds kSnapshotPause{10000};

}  // namespace dnvme::timers
