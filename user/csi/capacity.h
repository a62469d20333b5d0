// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "base/result.h"
#include "dnvme/v1/api.pb.h"

namespace dnvme::csi {

/// Estimates the total size, in bytes, of the volumes like @p request that still fit on the healthy
/// disks. Thin volumes count in full. Pure. Errors: invalid (a rule or the redundancy).
Result<std::uint64_t> estimate_capacity(const v1::CreateVolumeRequest& request,
                                        const v1::NodeList& nodes, const v1::DiskList& disks);

}  // namespace dnvme::csi
