// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "base/result.h"

namespace dnvme::daemon {

/// Makes this process the only living one that holds lock file @p path, and adopts what dead ones
/// still have under way (sys/orphans.h). It holds it until its last thread has ended, which may be
/// long after main(). Of two that ask at the same moment both may be refused.
/// Errors: precondition (another daemon holds it; says which process), internal.
Status take_instance_lock(const std::string& path);

}  // namespace dnvme::daemon
