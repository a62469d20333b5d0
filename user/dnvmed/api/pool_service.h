// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/server_context.h>

#include "core/daemon.h"

/// Calls that wait for the owners of pools. They block one of gRPC's threads, and end early if the
/// call of @p context is cancelled.
namespace dnvme::daemon {

/// Repeats @p query until the current owner of the leg set has answered it.
Result<v1::PoolAnswer> query_owner(Daemon& daemon, const grpc::ServerContext& context,
                                   const v1::PoolQuery& query);

/// Implements the call CheckPools.
Status check_pools(Daemon& daemon, const grpc::ServerContext& context,
                   const v1::CheckPoolsRequest& request, const Listener& listener);

}  // namespace dnvme::daemon
