// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/records.pb.h"
#include "store/store.h"

/// Decides which records are copied to a disk. Pure.
///
/// Every disk gets the *common* records: the cluster, and all nodes, disks, hosts and heads. It
/// also gets each leg set that has a slice on it, and all records that are connected to such a leg
/// set through links.
namespace dnvme::recovery {

/// Whether the record with this key is copied to all disks.
bool is_common(const std::string& key);
/// The uuids that tie @p record to others: of leg sets, of a host-mirrored volume, and of the
/// destination of a flatten.
std::set<std::string> links_of(const v1::Record& record);
/// The uuids of the disks on which the leg set has slices.
std::set<std::string> disks_of(const v1::LegSet& leg_set);

/// Returns the entries of @p records that belong on each of @p disks, by uuid. Entries that are no
/// records are kept for all. Errors: those of store::decode().
Result<std::map<std::string, store::Snapshot>> records_by_disk(const store::Snapshot& records,
                                                               const std::set<std::string>& disks);

}  // namespace dnvme::recovery
