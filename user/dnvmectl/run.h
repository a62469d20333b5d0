// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dnvmectl/output/streams.h"

namespace dnvme::ctl {

/// Parses the command line, runs the command and reports errors. Returns the exit code.
int run_command(int argc, const char* const* argv, const Streams& streams);

}  // namespace dnvme::ctl
