// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "dnvme/v1/status.pb.h"

/// The code and severity of a problem that `dnvmectl status` reports. Scripts depend on these
/// values, so they never change. Each check is listed in
/// Documentation/admin-guide/health-checks.md.
///
/// status/cluster_status.cpp runs the checks. Problems that only one node can detect are published
/// in v1::NodeStatus::problems.
namespace dnvme::daemon::health {

struct Check {
    const char* code;
    v1::Problem::Severity severity;
    const char* noun;  ///< the type of object that is checked
};

inline constexpr auto kNotice = v1::Problem::NOTICE;
inline constexpr auto kWarning = v1::Problem::WARNING;
inline constexpr auto kError = v1::Problem::ERROR;

inline constexpr Check kStoreUnreachable{"STORE_UNREACHABLE", kError, "cluster"};
inline constexpr Check kStoreNotRedundant{"STORE_NOT_REDUNDANT", kNotice, "cluster"};
inline constexpr Check kStoreSiteCritical{"STORE_SITE_CRITICAL", kNotice, "cluster"};
inline constexpr Check kStoreNearlyFull{"STORE_NEARLY_FULL", kWarning, "cluster"};
inline constexpr Check kStoreFull{"STORE_FULL", kError, "cluster"};
inline constexpr Check kNoLeader{"NO_LEADER", kWarning, "cluster"};

inline constexpr Check kNodeOffline{"NODE_OFFLINE", kWarning, "node"};
inline constexpr Check kNodeModuleMissing{"NODE_MODULE_MISSING", kWarning, "node"};
inline constexpr Check kNodeModuleOutdated{"NODE_MODULE_OUTDATED", kWarning, "node"};
inline constexpr Check kNodeEtcdUnusable{"NODE_ETCD_UNUSABLE", kWarning, "node"};
inline constexpr Check kCertificateExpiring{"CERTIFICATE_EXPIRING", kWarning, "node"};
inline constexpr Check kNodeStarting{"NODE_STARTING", kWarning, "node"};
inline constexpr Check kNodeMaintenance{"NODE_MAINTENANCE", kNotice, "node"};
inline constexpr Check kNodeDraining{"NODE_DRAINING", kNotice, "node"};
inline constexpr Check kNodeDuplicateId{"NODE_DUPLICATE_ID", kWarning, "node"};
inline constexpr Check kNodeAddressMissing{"NODE_ADDRESS_MISSING", kWarning, "node"};
inline constexpr Check kNodeIdentityMismatch{"NODE_IDENTITY_MISMATCH", kError, "node"};
inline constexpr Check kNodeNameIgnored{"NODE_NAME_IGNORED", kWarning, "node"};
inline constexpr Check kNodePortBusy{"NODE_PORT_BUSY", kWarning, "node"};
inline constexpr Check kNodePortsLow{"NODE_PORTS_LOW", kWarning, "node"};
inline constexpr Check kDiscoveryDown{"DISCOVERY_DOWN", kWarning, "node"};
inline constexpr Check kNodeIsolated{"NODE_ISOLATED", kWarning, "node"};
inline constexpr Check kNodeUnreachable{"NODE_UNREACHABLE", kWarning, "node"};
inline constexpr Check kNodeClockSkew{"NODE_CLOCK_SKEW", kWarning, "node"};
inline constexpr Check kNodeActionFailed{"NODE_ACTION_FAILED", kWarning, "node"};
inline constexpr Check kNodeUnauthenticated{"NODE_UNAUTHENTICATED", kNotice, "node"};
inline constexpr Check kTlsUnavailable{"TLS_UNAVAILABLE", kWarning, "node"};
inline constexpr Check kClusterKeyMissing{"CLUSTER_KEY_MISSING", kError, "node"};
inline constexpr Check kFailoverDisabled{"FAILOVER_DISABLED", kWarning, "node"};

inline constexpr Check kDiskDown{"DISK_DOWN", kWarning, "disk"};
inline constexpr Check kDiskNearlyFull{"DISK_NEARLY_FULL", kWarning, "disk"};
inline constexpr Check kDiskRecordsOutdated{"DISK_RECORDS_OUTDATED", kWarning, "disk"};
inline constexpr Check kDiskDamagedBlocks{"DISK_DAMAGED_BLOCKS", kWarning, "disk"};
inline constexpr Check kDiskFailing{"DISK_FAILING", kWarning, "disk"};
inline constexpr Check kDiskGrown{"DISK_GROWN", kNotice, "disk"};

inline constexpr Check kVolumeDown{"VOLUME_DOWN", kError, "volume"};
inline constexpr Check kVolumeUnknown{"VOLUME_UNKNOWN", kError, "volume"};
inline constexpr Check kVolumeDamaged{"VOLUME_DAMAGED", kError, "volume"};
inline constexpr Check kVolumeMismatch{"VOLUME_MISMATCH", kError, "volume"};
inline constexpr Check kVolumeUnreadable{"VOLUME_UNREADABLE", kError, "volume"};
inline constexpr Check kVolumeDegraded{"VOLUME_DEGRADED", kWarning, "volume"};
inline constexpr Check kVolumeNotConverted{"VOLUME_NOT_CONVERTED", kWarning, "volume"};
inline constexpr Check kVolumeDeleting{"VOLUME_DELETING", kNotice, "volume"};
inline constexpr Check kVolumeNoRedundancy{"VOLUME_NO_REDUNDANCY", kNotice, "volume"};
inline constexpr Check kVolumeNoStandby{"VOLUME_NO_STANDBY", kNotice, "volume"};
inline constexpr Check kMigrationStalled{"MIGRATION_STALLED", kWarning, "volume"};
inline constexpr Check kPoolFull{"POOL_FULL", kError, "volume"};
inline constexpr Check kPoolNearlyFull{"POOL_NEARLY_FULL", kWarning, "volume"};
inline constexpr Check kFailoverBlocked{"FAILOVER_BLOCKED", kWarning, "volume"};
inline constexpr Check kHostNoActivePath{"HOST_NO_ACTIVE_PATH", kError, "volume"};
inline constexpr Check kHostNotConnected{"HOST_NOT_CONNECTED", kWarning, "volume"};
inline constexpr Check kHostDetaching{"HOST_DETACHING", kWarning, "volume"};
inline constexpr Check kHostPathMissing{"HOST_PATH_MISSING", kWarning, "volume"};
inline constexpr Check kHostPortalUnused{"HOST_PORTAL_UNUSED", kNotice, "volume"};

inline constexpr Check kHeadDown{"HEAD_DOWN", kError, "head"};
inline constexpr Check kHeadDegraded{"HEAD_DEGRADED", kWarning, "head"};

inline constexpr Check kCredentialExpiring{"CREDENTIAL_EXPIRING", kWarning, "credential"};
inline constexpr Check kContextOutdated{"CONTEXT_OUTDATED", kNotice, "credential"};

using Problems = std::vector<v1::Problem>;

/// Builds a problem report for the object @p name. @p since_unix_s is 0 if the time is unknown.
v1::Problem problem(const Check& check, const std::string& name, const std::string& message,
                    std::int64_t since_unix_s = 0);

}  // namespace dnvme::daemon::health
