// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace dnvme::csi {

/// Parses the command line and serves until SIGTERM or SIGINT. Returns the exit code of an error.
int run_server(int argc, char** argv);

}  // namespace dnvme::csi
