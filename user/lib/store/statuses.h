// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "dnvme/v1/status.pb.h"
#include "store/store.h"

/// Keys and decoding for the daemon statuses, which are stored next to the records. Pure.
namespace dnvme::store {

inline constexpr const char* kStatusPrefix = "/dnvme/status/";
inline constexpr const char* kOfflineMarkerPrefix = "/dnvme/absent/";
/// Requests between daemons; see dnvmed/cluster/relay.h.
inline constexpr const char* kRequestPrefix = "/dnvme/requests/";
inline constexpr const char* kAnswerPrefix = "/dnvme/answers/";
/// The leader election key; see store/election.h.
inline constexpr const char* kLeaderKey = "/dnvme/leader";

/// The version of v1::NodeStatus and v1::OfflineMarker that this build writes.
inline constexpr std::uint32_t kStatusVersion = 1;

/// The statuses at one revision, keyed by node name.
struct Statuses {
    std::map<std::string, v1::NodeStatus> online;
    std::map<std::string, v1::OfflineMarker> absent;
    std::string leader;  ///< empty: there is no leader
    /// The nodes that report v1::NodeStatus::module_error. They are not in `online`.
    std::map<std::string, v1::NodeStatus> without_modules{};
};

/// Returns false for the keys above.
bool is_record(const std::string& key);

std::string status_key(const std::string& node);
std::string offline_marker_key(const std::string& node);

/// An unreadable status has only the name of its node, which marks that node as online.
v1::NodeStatus parse_status(const Entry& entry);

/// Adds a status or a non-record entry to @p statuses.
void take(v1::NodeStatus status, Statuses& statuses);
void take(const Entry& entry, Statuses& statuses);

}  // namespace dnvme::store
