// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/result.h"

namespace dnvme::sys {

using Path = std::filesystem::path;

/// The file operations used on configfs. Every error names the path. They are virtual so that tests
/// can emulate the attributes that the kernel creates in a new directory.
class ConfigFs {
  public:
    virtual ~ConfigFs() = default;
    virtual Status make_dir(const Path& dir);
    virtual Status remove_dir(const Path& dir);
    virtual Status link(const Path& target, const Path& link);
    virtual Status unlink(const Path& link);
    virtual Status write(const Path& attribute, const std::string& value);
    /// Like write(), but an error does not quote the value.
    Status write_secret(const Path& attribute, const std::string& value);

    /// Reads an attribute and strips the trailing newline.
    [[nodiscard]] static Result<std::string> read(const Path& attribute);
    /// Returns the sorted names in @p dir. Empty if it does not exist.
    [[nodiscard]] static Result<std::vector<std::string>> list(const Path& dir);
    [[nodiscard]] static bool exists(const Path& path);
};

/// Mounts configfs at /sys/kernel/config unless it is already mounted. Errors: unavailable.
Status mount_configfs();

}  // namespace dnvme::sys
