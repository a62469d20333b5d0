// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include <CLI/App.hpp>

#include "base/result.h"
#include "dnvmectl/cli/session.h"
#include "dnvmectl/output/options.h"

namespace dnvme::ctl {

/// The result of parsing the command line.
struct CommandLine {
    GlobalOptions options;
    std::string command;  ///< "volume create", for error messages
    std::function<Status(Session&)> run;
    /// If set, the command needs no daemon, and this replaces `run`.
    std::function<ExitCode(const GlobalOptions&, const Streams&)> run_locally;
};

}  // namespace dnvme::ctl
