// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvme/v1/api.pb.h"
#include "dnvmectl/output/exit_code.h"
#include "dnvmectl/output/table.h"

/// Summaries of node and cluster status.
namespace dnvme::ctl {

/// Returns " since 2026-11-27 12:01:56 UTC", or an empty string for 0.
std::string since_words(std::int64_t unix_s);

/// "online", "offline since ...: ...", with the problem if there is one.
std::string registration_words(const v1::NodeView& view);

/// Describes a node that is being evacuated, for example "in maintenance since ...".
std::string evacuation_words(const v1::NodeView& view);

/// The summary of all problems of a cluster.
struct Verdict {
    std::string health;  ///< "ok", "warning" or "error"
    Cell summary;
    ExitCode exit_code;  ///< of `status --check`
};
Verdict verdict(const v1::ClusterStatus& status);

}  // namespace dnvme::ctl
