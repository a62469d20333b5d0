// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

#include "daemon.h"

namespace dnvme::daemon {

/// Checks that the host of a detach request is disconnected, unless the request is forced. Node
/// statuses are seconds old, so each online node with a controller is asked directly. Gives up when
/// @p client_waits returns false. Invalid names pass; detach_volume() reports them.
///
/// Any thread but the state thread. Errors: precondition (the host is connected), and those of
/// Relay::ask() and of the store.
Status check_host_disconnected(Daemon& daemon, const v1::AttachRequest& request,
                               const std::function<bool()>& client_waits);

}  // namespace dnvme::daemon
