// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "base/result.h"

/// The one door to libkmod. Modules are called as the kernel does: "dm_thin_pool", "nvmet_tcp".
namespace dnvme::sys {

/// Loads @p module and what it needs; one that is loaded or built in is success.
/// Errors: not_found (says which package has it), those of check_target_version(), internal.
Status load_module(const std::string& module);

/// Loaded and built in modules.
Result<std::set<std::string>> loaded_modules();

/// Whether a dm-dnvme of this @p version ("1.7.0"; empty: none is loaded) knows all that this build
/// may ask of it. Else that would show only in a failover. Pure. Error: precondition.
Status check_target_version(const std::string& version);

/// The kernel says dm_mod where the file is called dm-mod.ko. Pure.
std::string module_name(std::string_view name);
/// "kernel/drivers/md/dm-mod.ko" lines of modules.builtin to names. Pure.
std::set<std::string> parse_builtin(std::string_view text);

}  // namespace dnvme::sys
