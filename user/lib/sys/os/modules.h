// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/result.h"

/// The only interface to libkmod. Module names use the kernel's spelling: "dm_thin_pool",
/// "nvmet_tcp".
namespace dnvme::sys {

/// The release of the running kernel, as `uname -r` prints it.
std::string kernel_release();

/// Loads @p module and its dependencies. Succeeds if it is already loaded or built in. Errors:
/// not_found (names the package that has the module), those of check_target_version(), internal.
Status load_module(const std::string& module);

/// Returns the loaded and built-in modules.
Result<std::set<std::string>> loaded_modules();

/// A module as depmod(8) lists it for one kernel.
struct ModuleFile {
    std::string version{};  ///< empty if it declares none
    std::string release{};  ///< of the kernel that it was built for; empty if it is built in
    bool is_builtin = false;
    bool is_signed = false;
    std::set<std::string> parameters{};
    std::string options{};          ///< from modprobe.d and the kernel's command line
    std::string install_command{};  ///< what modprobe.d runs instead of loading the module
};
/// Finds @p module among those of the kernel whose modules are in @p directory, such as
/// /lib/modules/RELEASE. Loads nothing. Returns nullopt if it is not installed.
std::optional<ModuleFile> find_module(const std::string& directory, const std::string& module);

/// Returns the DKMS package of one of dnvme's modules, or an empty string for any other. Pure.
std::string dkms_package(std::string_view module);

/// Checks that dm-dnvme @p version (such as "1.7.0"; empty if not loaded) supports everything that
/// this build uses. A mismatch would otherwise show only during a failover. Pure. Errors:
/// precondition.
Status check_target_version(const std::string& version);

/// Converts a name to the kernel's spelling, such as dm_mod for the file dm-mod.ko. Pure.
std::string module_name(std::string_view name);
/// Converts the lines of modules.builtin, such as "kernel/drivers/md/dm-mod.ko", to module names.
/// Pure.
std::set<std::string> parse_builtin(std::string_view text);

}  // namespace dnvme::sys
