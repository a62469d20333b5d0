// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "base/result.h"
#include "sys/backend/backend.h"

/// The block devices and NVMe namespaces from which volumes are imported.
namespace dnvme::sys {

/// See Disks::find_foreign().
Result<ForeignDevice> find_foreign_device(const v1::ForeignSource& source);
/// See Disks::inspect_namespace().
Result<ForeignDevice> inspect_foreign_namespace(const v1::ForeignSource& source,
                                                const std::string& host_nqn);
/// Returns ForeignDevice::path for "major:minor". Empty if that device has been removed.
std::string path_of_number(const std::string& number);

}  // namespace dnvme::sys
