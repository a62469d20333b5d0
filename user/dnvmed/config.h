// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace dnvme::daemon {

inline constexpr const char* kConfigPath = "/etc/dnvme/dnvmed.toml";

/// Where the store is; the rest is for kind "etcd" only.
struct StoreConfig {
    std::string kind = "sqlite";  ///< or "etcd"
    std::string path = "/var/lib/dnvme/store.db";
    std::vector<std::string> endpoints{};
    std::string ca{};
    std::string cert{};
    std::string key{};
    std::string user{};
    std::string password_file{};
};

/// What dnvmed.toml and the command line say; documented in dnvmed.toml(5). A value.
struct Config {
    std::string node;  ///< empty until resolve_node(): the host's name
    std::string socket = "/run/dnvme/dnvmed.sock";
    StoreConfig store;
    std::uint32_t lease_s = 5;
    std::uint16_t first_port_id = 1;
    std::uint16_t io_queues = 8;
    std::uint32_t drain_ms = 3000;
    std::uint32_t patience_s = 30;
    std::uint32_t retry_s = 600;
    std::uint32_t replace_after_s = 1800;  ///< delay of AutoRebuild; 0: never
    bool automatic = true;                 ///< as leader, give volumes another owner by itself
    std::uint32_t failback_s = 0;          ///< the same for volumes that can go home; 0: never
    std::uint32_t offline_s = 0;           ///< and for owners that are only offline; 0: never
    std::uint32_t roll_call_ms = 500;      ///< patience of a RollCall; 0: nobody is called
    std::optional<bool> confirm_reads{};   ///< none: where the machine can be paused
    std::string log_level = "info";
    // Not settings: see node_name.h.
    std::string name_file{};
    std::string ignored_name{};  ///< a configured name that differs from the one in that file
};

/// Parses the text of a configuration file. Unknown keys, wrong types and values out of range are
/// errors (invalid) that name @p path and the line.
Result<Config> parse_config(std::string_view text, const std::string& path);

/// Reads @p path. A missing file means the defaults, unless @p required.
Result<Config> load_config(const std::string& path, bool required);

/// Fills in the host's name where no node name was given, and checks what the command line may
/// have overridden: node name, length of the socket's path, log level, what the store needs.
Status resolve(Config& config);

}  // namespace dnvme::daemon
