// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

#include "core/daemon.h"

namespace dnvme::daemon {

/// Prepares a detach that is not forced. If the host is connected, withdraws the volume from its
/// discovery log and waits for it to disconnect; a dry run only checks. Node statuses can be
/// seconds old, so each online node with a controller is queried directly. Stops waiting when @p
/// client_waits returns false. Invalid names pass; detach_volume() reports them.
///
/// Any thread except the state thread. Errors: precondition (the host is connected), and those of
/// Relay::ask() and of the store.
Status disconnect_host(Daemon& daemon, const v1::AttachRequest& request,
                       const std::function<bool()>& client_waits);

}  // namespace dnvme::daemon
