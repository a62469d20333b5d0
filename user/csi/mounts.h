// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "base/result.h"

/// The mounts of this process's namespace, through libmount. Errors: internal.
namespace dnvme::csi {

struct Mount {
    std::string target;
    /// The device of the file system, or the device whose node is bound. 0: that node was removed.
    dev_t device = 0;
    bool is_raw = false;  ///< a device node is bound to the target
    std::string type{};
    bool is_read_only = false;
};

Result<std::vector<Mount>> list_mounts();
/// Returns the topmost mount on @p path. It does not access the mounted file system, which may
/// hang.
Result<std::optional<Mount>> find_mount(const std::string& path);

/// The error does not quote @p options.
Status add_mount(const std::string& source, const std::string& target, const std::string& type,
                 const std::vector<std::string>& options);
/// Binds @p source to @p target in one step, so that a read-only mount is never writable.
Status bind_mount(const std::string& source, const std::string& target, bool read_only);
/// Removes all mounts on @p path.
Status remove_mounts(const std::string& path);

}  // namespace dnvme::csi
