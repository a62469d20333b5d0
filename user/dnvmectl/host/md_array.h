// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

/// Reads md arrays from sysfs, and changes them with mdadm. Errors: those of thin::run_tool().
namespace dnvme::ctl {

enum class MemberState { in_sync, rebuilding, faulty };

struct MdArray {
    std::filesystem::path device;  ///< such as /dev/md127
    bool is_running = false;       ///< false while it is only partly assembled
    std::uint64_t size_bytes = 0;
    std::map<std::filesystem::path, MemberState> members{};  ///< by device, such as /dev/nvme0n1
};

/// Returns the array to which @p member belongs.
std::optional<MdArray> find_array(const std::filesystem::path& member);

/// Errors: precondition (mdadm is not installed).
Status check_mdadm();

/// Creates a RAID1 array on devices that contain only zeroes, with the options of os-brick.
Status create_array(const std::string& name, const std::vector<std::string>& members);
/// Starts the array, even if it lacks members.
Status assemble_array(const std::string& name, const std::vector<std::string>& members);
/// Runs "mdadm ARRAY ARGUMENTS...".
Status change_array(const MdArray& array, std::vector<std::string> arguments);
Status stop_array(const MdArray& array);
/// Makes the array as large as its members allow.
Status grow_array(const MdArray& array);

}  // namespace dnvme::ctl
