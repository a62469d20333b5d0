// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "agent/agent.h"
#include "dnvme/v1/api.pb.h"

namespace dnvme::daemon {

/// Returns a v1::Job::id. @p part may be empty.
std::string job_id(v1::Job::Kind kind, const std::string& object, const std::string& part);

/// The fields of a v1::Job::id. Missing ones are empty, and an unknown kind is unspecified.
struct JobId {
    explicit JobId(const std::string& id);

    v1::Job::Kind kind = v1::Job::KIND_UNSPECIFIED;
    std::string object;
    std::string part;
};

/// The unfinished work in the records and the statuses, with its present progress. See
/// tasks/listing.h for the jobs that the API shows. Pure.
v1::JobList list_jobs(const Observation& seen);

}  // namespace dnvme::daemon
