// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "base/result.h"

namespace dnvme::daemon {

/// Makes this process the only live holder of the lock file @p path, and adopts the stuck threads
/// of dead holders (sys/os/stuck_threads.h). The lock is held until the last thread exits, which
/// may be long after main() returns. Two processes that start at the same moment may both fail.
/// Errors: precondition (another daemon holds the lock; the message has its pid), internal.
Status take_instance_lock(const std::string& path);

}  // namespace dnvme::daemon
