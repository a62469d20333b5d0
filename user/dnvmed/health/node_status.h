// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "agent/agent.h"
#include "store/statuses.h"

/// Builds the status that a daemon publishes, and interprets the statuses of other nodes. Pure.
namespace dnvme::daemon {

/// A message that says that @p node is offline, and why or since when if that is known.
std::string offline_words(const std::string& node, const store::Statuses& statuses);

/// Builds the status of the observed node, except for the `silent` field
/// (monitors/heartbeat_monitor.h). @p before is the previous status, which provides the start times
/// of unchanged conditions.
v1::NodeStatus make_status(const Observation& seen, const v1::NodeStatus& before,
                           std::int64_t now_unix_s);

/// Completes a @p status that was built from an observation of only the volumes @p observed. The
/// other volumes, the problems and the connections of hosts stay as they are in @p before.
void add_unobserved(const v1::NodeStatus& before, const std::set<std::string>& observed,
                    v1::NodeStatus& status);

/// The status of @p node when its state cannot be probed. Marks the volumes in @p before as
/// unknown, so that other nodes do not rely on outdated information.
v1::NodeStatus blind_status(v1::NodeStatus before, const std::string& node, const Error& why,
                            std::int64_t now_unix_s);

/// The earliest Unix time, in seconds, since which a member is recorded as not in-sync. 0 if there
/// is none.
std::int64_t degraded_since(const v1::Volume& volume);

/// The report of the disk's node about @p disk. Null if @p disk is null, or if the node is offline
/// or has not reported the disk.
const v1::FoundDisk* find_disk(const store::Statuses& statuses, const v1::Disk* disk);
/// Whether the disk is present, has a unique label and has no fault.
bool is_sound(const v1::FoundDisk& disk);
/// Whether the disk is present but has a fault.
bool is_faulty(const v1::FoundDisk& disk);
/// Whether the disk's node reports @p disk as missing, duplicated or faulty.
bool is_unsound(const store::Statuses& statuses, const v1::Disk* disk);
/// A message about the unusable disk at @p where. @p fault_reason is empty if the disk is missing.
std::string lack_words(const std::string& where, const std::string& fault_reason);

/// Whether the two statuses differ in anything but their revision.
bool reports_changes(const v1::NodeStatus& status, v1::NodeStatus before);
/// Whether all fields are equal.
bool is_same_status(const v1::NodeStatus& one, const v1::NodeStatus& other);

/// Whether @p status reports a failed action or a waiting volume. Other nodes may be waiting for
/// that condition to clear.
bool reports_shortage(const v1::NodeStatus& status);
/// Whether any owner reports an unreachable member.
bool report_unreached(const store::Statuses& statuses);

/// Whether a node other than @p self has come online or reconciled a newer revision since @p
/// before.
bool has_gone_further(const store::Statuses& before, const store::Statuses& now,
                      const std::string& self);

/// The entry of a volume in @p status, or null.
const v1::VolumeStatus* find_volume(const v1::NodeStatus& status, const std::string& uuid);
/// The entry of a volume in the status of @p node. Null if there is none or the node is offline.
const v1::VolumeStatus* find_volume(const store::Statuses& statuses, const std::string& node,
                                    const std::string& uuid);

/// Whether the daemon has stopped making changes because of identity_mismatch().
bool has_identity_mismatch(const v1::NodeStatus& status);

}  // namespace dnvme::daemon
