// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "operations/intent.h"

/// Helpers shared by the operations on heads and paths.
namespace dnvme::daemon {

/// Checks the ranges that the kernel module accepts, and the settings that @p activation requires.
/// Errors: invalid.
Status check_settings(v1::Activation activation, const v1::HeadSettings& settings);
Status check_priority(std::uint32_t priority);

/// Finds a head that may be changed. Errors: not_found, precondition (it is being deleted).
Result<v1::Head> find_head(const Context& context, const std::string& name);
Status check_has_path(const v1::Head& head, const std::string& path);

}  // namespace dnvme::daemon
