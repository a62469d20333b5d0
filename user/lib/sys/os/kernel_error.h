// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "base/result.h"

namespace dnvme::sys {

/// Maps an errno to an error code, such as EBUSY to precondition, and ENOENT and ENXIO to
/// not_found. Pure.
Code code_of(int sys_errno);

/// Returns the error "@p message: <description of @p sys_errno>", with the code from code_of().
tl::unexpected<Error> refused(int sys_errno, std::string message);

}  // namespace dnvme::sys
