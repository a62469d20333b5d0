// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvme/v1/api.pb.h"
#include "dnvmectl/output/table.h"

/// The output of `dnvmectl migration`. Every volume that these functions get has a migration.
namespace dnvme::ctl {

/// Such as "copying", "ready" or "cut over".
std::string migration_state(const v1::MigrationView& migration);
Table migration_table(const v1::VolumeList& volumes);
Table migration_properties(const v1::VolumeView& view);

}  // namespace dnvme::ctl
