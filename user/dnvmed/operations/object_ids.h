// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include <google/protobuf/message.h>

#include "model/cluster.h"
#include "store/records.h"

/// Requests may refer to a volume, a snapshot or a host by its uuid instead of its name. Pure.
namespace dnvme::daemon {

/// The noun in the name of an RPC, such as "Volume" for "ResizeVolume" and "ListVolumes".
std::string_view noun_of_method(std::string_view method);

/// Replaces the uuids in @p request, a request of the RPC @p method, by the names of their objects.
/// Other values stay as they are.
void resolve_ids(const model::Cluster& cluster, std::string_view method,
                 google::protobuf::Message& request);

/// Like resolve_ids(), for a copy.
template <class Request>
Request with_names(const model::Cluster& cluster, std::string_view method, Request request) {
    resolve_ids(cluster, method, request);
    return request;
}

/// The volumes that a request may concern: all for nodes and disks, and otherwise those that any of
/// its strings names.
store::Scope scope_of_request(std::string_view method, const google::protobuf::Message& request);

}  // namespace dnvme::daemon
