// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

#include "base/result.h"
#include "store/batches.h"
#include "store/store.h"

namespace dnvme::store {

/// Copies all records to an empty store, such as from a node's file to etcd or back, and returns
/// them. Keys that are bound to leases are not copied.
///
/// The copy is verified record by record before the cluster record, written last, makes it valid.
/// load() rejects an interrupted copy, and a repeated call resumes it. An identical existing copy
/// counts as success. Errors: precondition (the target has other records, or there is nothing to
/// copy), conflict (the target is written concurrently), those of Store.
Result<Snapshot> copy_records(Store& from, Store& to, Limits limits);

/// Runs the checks of copy_records() without writing. Returns the number of records to copy.
Result<std::size_t> check_copy(Store& from, Store& to);

}  // namespace dnvme::store
