// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace dnvme::daemon {

inline constexpr const char* kConfigPath = "/etc/dnvme/dnvmed.toml";

/// The [store] section. The fields after `path` apply only to etcd.
struct StoreConfig {
    std::string kind = "sqlite";  ///< "sqlite" or "etcd"
    std::string path = "/var/lib/dnvme/store.db";
    std::vector<std::string> endpoints{};
    std::string ca{};
    std::string cert{};
    std::string key{};
    std::string user{};
    std::string password_file{};
    /// Not a setting. It is set if the daemon manages etcd, whose members change at run time.
    std::function<std::vector<std::string>()> current_endpoints{};
    /// Not settings either, and optional. See store::EtcdOptions and StoreHealth.
    std::function<bool()> is_stopping{};
    std::function<std::string()> outage_cause{};

    [[nodiscard]] std::vector<std::string> present_endpoints() const {
        return current_endpoints ? current_endpoints() : endpoints;
    }
};

/// The settings from dnvmed.toml and the command line. See dnvmed.toml(5). A value type.
struct Config {
    std::string node;  ///< if empty, resolve() sets the host name
    std::string socket = "/run/dnvme/dnvmed.sock";
    StoreConfig store;
    std::string etcd_program{};            ///< of the managed store; empty: see find_etcd()
    std::uint32_t store_quota_mib = 2048;  ///< the limit for the database of the managed store
    std::uint32_t lease_s = 5;
    std::uint16_t first_port_id = 1;
    std::uint16_t io_queues = 8;
    std::uint32_t drain_ms = 3000;
    std::uint32_t timeout_s = 30;
    std::uint32_t retry_s = 600;
    std::uint32_t replace_after_s = 1800;   ///< delay of AutoRebuild; 0: never
    bool convert = true;                    ///< older volumes get checksums without a request
    std::uint32_t return_after_s = 60;      ///< delay of SpaceReturner; 0: never
    std::uint32_t discard_after_s = 86400;  ///< delay of DiskTrimmer; 0: never
    std::uint32_t rebalance_after_s = 600;  ///< delay of SpaceMoves; 0: never
    bool automatic = true;                  ///< as leader, change owners automatically
    std::uint32_t failback_s = 0;           ///< delay of automatic failback; 0: never
    std::uint32_t offline_s = 0;            ///< offline time that forces failover; 0: never
    std::uint32_t liveness_probe_ms = 500;  ///< timeout of LivenessProbe; 0: disabled
    std::optional<bool> confirm_reads{};    ///< default: Identity::can_be_paused
    bool copies_records = true;             ///< false only in tests
    bool authenticate_nodes = true;         ///< see plan::Settings::authenticates_nodes
    std::optional<bool> discovery{};        ///< default: true, unless the node is simulated
    std::string log_level = "info";
    std::string metrics_listen{};  ///< ADDRESS:PORT; empty: no Prometheus endpoint
    std::string sim_network{};     ///< not a setting; see the option --sim-network
    // These two are not settings. See runtime/node_name.h.
    std::string name_file{};
    std::string ignored_name{};  ///< a configured name that differs from the one in name_file
};

/// Parses the text of a configuration file. Error messages name @p path and the line.
/// Errors: invalid (bad syntax, unknown key, wrong type, value out of range).
Result<Config> parse_config(std::string_view text, const std::string& path);

/// Reads and parses @p path. A missing file gives the defaults, unless @p required is true.
Result<Config> load_config(const std::string& path, bool required);

/// Uses the host name if no node name is set. Then validates the node name, the socket path, the
/// log level and the store settings, which the command line may have overridden.
Status resolve(Config& config);

}  // namespace dnvme::daemon
