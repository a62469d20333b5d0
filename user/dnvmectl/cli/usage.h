// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <CLI/App.hpp>

#include "dnvmectl/output/streams.h"

namespace dnvme::ctl {

/// Prints the usage error, help text or version that ended parsing. Returns the exit code.
int report_parse_stop(const CLI::App& app, const CLI::ParseError& stop, const Streams& streams);

}  // namespace dnvme::ctl
