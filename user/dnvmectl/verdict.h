// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvme/v1/api.pb.h"
#include "dnvmectl/exit_code.h"
#include "dnvmectl/table.h"

/// What a status comes to. Pure.
namespace dnvme::ctl {

/// " since 2026-11-27 12:01:56 UTC"; nothing for 0.
std::string since_words(std::int64_t unix_s);

/// "online", "offline since ...: ...", with the problem if there is one.
std::string presence_words(const v1::NodeView& view);

/// "in maintenance since ..." of a node that takes its leave.
std::string leave_words(const v1::NodeView& view);

/// The summary of all problems of a cluster.
struct Verdict {
    std::string health;  ///< "ok", "warning" or "error"
    Cell summary;
    ExitCode exit_code;  ///< of `status --check`
};
Verdict verdict(const v1::ClusterStatus& status);

}  // namespace dnvme::ctl
