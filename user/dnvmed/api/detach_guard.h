// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

#include "core/daemon.h"

namespace dnvme::daemon {

/// Checks that the host of a detach request is disconnected, unless the request is forced. Node
/// statuses can be seconds old, so each online node with a controller is queried directly. Stops
/// waiting when @p client_waits returns false. Invalid names pass; detach_volume() reports them.
///
/// Any thread except the state thread. Errors: precondition (the host is connected), and those of
/// Relay::ask() and of the store.
Status check_host_disconnected(Daemon& daemon, const v1::AttachRequest& request,
                               const std::function<bool()>& client_waits);

}  // namespace dnvme::daemon
