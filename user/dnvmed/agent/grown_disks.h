// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "agent/found_disks.h"
#include "store/records.h"

namespace dnvme::daemon {

/// Records the new size of each of the @p found disks whose device has grown. Errors: those of
/// store::Change::commit().
Status record_grown_disks(store::Store& store, const store::Loaded& records,
                          const FoundDisks& found);

}  // namespace dnvme::daemon
