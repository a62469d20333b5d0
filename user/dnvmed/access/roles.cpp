// SPDX-License-Identifier: Apache-2.0
#include "access/roles.h"

#include <algorithm>
#include <array>

namespace dnvme::daemon {

namespace {

constexpr std::array kQueries{"GetInfo",   "GetCluster", "GetStatus",     "GetMembership",
                              "ListNodes", "ListDisks",  "ListVolumes",   "ListHosts",
                              "ListHeads", "ListJobs",   "ListSnapshots", "WatchEvents",
                              "WaitJob",   "GetMetrics", "GetIoStats",    "GetFeatureLevel"};
constexpr std::array kOperatorChanges{"CreateVolume",    "DeleteVolume",
                                      "AttachVolume",    "DetachVolume",
                                      "ResizeVolume",    "RenameVolume",
                                      "SetVolume",       "RevertVolume",
                                      "FlattenVolume",   "ActivateVolume",
                                      "CreateSnapshot",  "DeleteSnapshot",
                                      "CreateHost",      "DeleteHost",
                                      "ExportSnapshot",  "ImportSnapshot",
                                      "ImportImage",     "ReportTransfer",
                                      "SyncMigration",   "SetHost",
                                      "GetHostSecret",   "GetConnectionProperties",
                                      "ExamineReplicas", "ReportReplicas",
                                      "SetUpHost"};
/// The calls that the role host permits. Their handlers restrict them to the caller's own host.
constexpr std::array kHostCalls{"GetInfo",         "ListHosts",      "ListVolumes", "GetHostSecret",
                                "ExamineReplicas", "ReportReplicas", "SetUpHost"};
constexpr std::array kNotForAdmins{"InitCluster", "JoinCluster", "AdmitNode"};
constexpr std::array kWithoutStore{"GetInfo", "GetStatus", "GetMembership", "GetMetrics",
                                   "GetIoStats"};

template <class Table>
bool lists(const Table& table, std::string_view method) {
    return std::ranges::any_of(table, [&](const char* entry) { return method == entry; });
}

}  // namespace

bool permits(v1::AccessRole role, std::string_view method) {
    switch (role) {
        case v1::ACCESS_ROLE_ADMIN:
            return !lists(kNotForAdmins, method);
        case v1::ACCESS_ROLE_OPERATOR:
            return is_query(method) || lists(kOperatorChanges, method);
        case v1::ACCESS_ROLE_VIEWER:
            return is_query(method);
        case v1::ACCESS_ROLE_HOST:
            return lists(kHostCalls, method);
        case v1::ACCESS_ROLE_JOIN:
            return method == "AdmitNode";
        default:
            return false;
    }
}

bool is_query(std::string_view method) {
    return lists(kQueries, method);
}

bool works_without_store(std::string_view method) {
    return lists(kWithoutStore, method);
}

const char* role_name(v1::AccessRole role) {
    constexpr std::array kNames{"unknown", "admin", "operator", "viewer", "host", "join"};
    return kNames.at(v1::AccessRole_IsValid(role) ? role : 0);
}

std::string_view method_of(std::string_view path) {
    return path.substr(path.rfind('/') + 1);
}

}  // namespace dnvme::daemon
