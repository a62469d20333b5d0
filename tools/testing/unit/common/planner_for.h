// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <type_traits>

#include "operations/object_ids.h"
#include "operations/runner.h"

namespace dnvme::daemon {

/// Binds @p verb to @p request, with the scope that the API gives such a request.
template <class Request>
Planner planner_for(Result<Intent> (*verb)(const Context&, const Request&),
                    const Request& request) {
    std::string method = Request::descriptor()->name();
    method.erase(method.rfind("Request"));
    if constexpr (std::is_same_v<Request, v1::DeleteRequest>) {
        method += verb == delete_host   ? "Host"
                  : verb == delete_node ? "Node"
                  : verb == delete_disk ? "Disk"
                                        : "Volume";
    } else if constexpr (std::is_same_v<Request, v1::SetLabelsRequest>) {
        method = "SetDisk";
    }
    return {.plan = [verb, request](const Context& context) { return verb(context, request); },
            .scope = scope_of_request(method, request)};
}

}  // namespace dnvme::daemon
