// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "agent/agent.h"
#include "dnvme/v1/api.pb.h"
#include "store/catalog.h"

/// The list calls of the API. An empty list of names selects all objects. Pure.
/// Errors: not_found (unknown name).
namespace dnvme::daemon {

Result<v1::NodeList> list_nodes(const Observation& seen, const v1::ListRequest& request);
Result<v1::DiskList> list_disks(const Observation& seen, const v1::ListRequest& request);
Result<v1::VolumeList> list_volumes(const Observation& seen, const v1::ListRequest& request);
Result<v1::SnapshotList> list_snapshots(const Observation& seen, const v1::ListRequest& request);
Result<v1::HeadList> list_heads(const Observation& seen, const v1::ListRequest& request);
Result<v1::HostList> list_hosts(const model::Cluster& cluster, const v1::ListRequest& request);

/// The records that list_volumes() and list_snapshots() need for a request. Errors: invalid.
Result<store::Scope> scope_of_volumes(const store::Catalog& catalog,
                                      const v1::ListRequest& request);
Result<store::Scope> scope_of_snapshots(const store::Catalog& catalog,
                                        const v1::ListRequest& request);

}  // namespace dnvme::daemon
