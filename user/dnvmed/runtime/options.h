// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "runtime/config.h"

namespace dnvme::daemon {

/// The command-line options. See dnvmed(8).
struct Options {
    std::optional<std::string> config;
    std::optional<std::string> socket;
    std::optional<std::string> store;
    std::optional<std::string> node;
    std::optional<std::string> log_level;
    std::string sim_network;
    bool simulate = false;
    bool simulate_on_configured_store = false;
    bool no_record_copies = false;
    bool check_config = false;
    bool halt = false;
};

/// Parses @p argv into @p options. Returns an exit status if the program must exit at once: after
/// --help, --version or an error, which has been printed.
std::optional<int> parse_options(int argc, char** argv, Options& options);

/// Loads the configuration file and applies the command-line overrides.
Result<Config> effective_config(const Options& options);

}  // namespace dnvme::daemon
