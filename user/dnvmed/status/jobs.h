// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "agent/agent.h"
#include "dnvme/v1/api.pb.h"

namespace dnvme::daemon {

/// Lists the long-running jobs of the cluster, whether active or waiting. Jobs are not stored: they
/// are derived from the differences between the records and the node statuses. Pure.
v1::JobList list_jobs(const Observation& seen);

}  // namespace dnvme::daemon
