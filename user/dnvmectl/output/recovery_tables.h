// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dnvme/v1/backup.pb.h"
#include "dnvmectl/output/table.h"

/// The output of `dnvmectl cluster recover`.
namespace dnvme::ctl {

Table recovered_disks_table(const v1::RecoveryReport& report);
Table recovered_volumes_table(const v1::RecoveryReport& report);

}  // namespace dnvme::ctl
