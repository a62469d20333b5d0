// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include <grpcpp/support/status.h>

#include "core/daemon.h"
#include "dnvme/v1/relay.pb.h"
#include "store/records.h"

/// Requests that must run on a specific node.
namespace dnvme::daemon {

/// The node that must execute @p request, if that node is online and is not @p self. Otherwise
/// returns an empty string, and the local daemon executes or rejects the request. Pure.
std::string node_for(const store::Loaded& records, const std::string& self,
                     const v1::RelayedRequest& request);

/// Executes @p request on the responsible node, and waits while @p waits returns true. Events from
/// another node arrive together at the end. Any thread except the state thread.
grpc::Status carry_out_there(Daemon& daemon, const v1::RelayedRequest& request,
                             const std::function<bool()>& waits, const Listener& listener);

/// Executes a request that another daemon has relayed. Any thread except the state thread.
v1::RelayedAnswer answer_relayed(Daemon& daemon, const v1::RelayedRequest& request);

}  // namespace dnvme::daemon
