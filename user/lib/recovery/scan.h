// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dnvme/v1/backup.pb.h"
#include "sys/backend/backend.h"

namespace dnvme::recovery {

/// Reads the copy of the records and the superblocks of the members. @p disk gives access to @p
/// device. An error is reported in v1::DiskScan::failure.
v1::DiskScan scan_disk(const sys::BlockDevice& device, sys::RawDisk& disk);

}  // namespace dnvme::recovery
