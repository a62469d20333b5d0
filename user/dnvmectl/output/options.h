// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "client/client.h"

namespace dnvme::ctl {

using api::Client;
using api::default_socket;
using api::kAskTimeout;
using api::kChangeTimeout;

enum class OutputFormat { table, json };

/// The global options.
struct GlobalOptions {
    std::string socket = default_socket;
    /// Path of a context file. If it is set, the socket is not used.
    std::string context = {};
    OutputFormat output = OutputFormat::table;
    bool no_headers = false;
    bool quiet = false;
    bool verbose = false;
    /// How long to wait for the daemon; unset: kAskTimeout or kChangeTimeout.
    std::optional<std::chrono::seconds> timeout = std::nullopt;
    /// Makes the change idempotent. May be empty.
    std::string request_id = {};
};

}  // namespace dnvme::ctl
