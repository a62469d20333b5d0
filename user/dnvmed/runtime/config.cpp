// SPDX-License-Identifier: Apache-2.0
#include "runtime/config.h"

#include <algorithm>
#include <array>
#include <climits>
#include <functional>
#include <optional>
#include <vector>

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/un.h>
#include <toml++/toml.h>
#include <unistd.h>

#include "base/number.h"
#include "base/whole_file.h"
#include "model/names.h"
#include "store/etcd.h"

namespace dnvme::daemon {

namespace {

constexpr std::array kLogLevels = {"debug", "info", "warning", "error"};
constexpr std::array kStoreKinds = {"sqlite", "etcd"};
// A node has up to three portals with 16384 ids each, all below 65536. See plan::Settings::port_id.
constexpr std::int64_t kMaxFirstPortId = 16384;
// Linux's NVMET_NR_QUEUES.
constexpr std::int64_t kMaxIoQueues = 128;
constexpr std::int64_t kMaxDrainMs = 60000;
// Each attempt briefly pauses the I/O of the leg.
constexpr std::int64_t kMinRetry = 10;
// A shorter lease would expire during any brief pause of the machine or of etcd.
constexpr std::int64_t kMinLease = 2;
constexpr std::int64_t kMaxLease = 600;
constexpr std::int64_t kMaxMemberTimeout = 86400;
constexpr std::int64_t kDayS = 86400;
constexpr std::int64_t kMaxLivenessProbeMs = 60000;
constexpr std::int64_t kMinQuotaMib = 16;
// The largest quota that etcd recommends.
constexpr std::int64_t kMaxQuotaMib = 8192;
// toml++ recurses once for each part of a dotted key, without a limit.
constexpr std::ptrdiff_t kMaxDots = 2000;

/// Stores one value in the configuration. If the value is invalid, returns what was expected.
using Take = std::function<std::optional<std::string>(const toml::node& value, Config& config)>;

struct Key {
    std::string_view table;
    std::string_view name;
    Take take;
};

std::optional<std::string> take_text(const toml::node& value, std::string& text) {
    const auto words = value.value_exact<std::string>();
    if (!words || words->empty()) {
        return "a non-empty string";
    }
    text = *words;
    return std::nullopt;
}

Take text(std::string Config::*member) {
    return [member](const toml::node& value, Config& config) {
        return take_text(value, config.*member);
    };
}

Take text(std::string StoreConfig::*member) {
    return [member](const toml::node& value, Config& config) {
        return take_text(value, config.store.*member);
    };
}

std::optional<std::string> take_endpoints(const toml::node& value, Config& config) {
    constexpr const char* expected = "an array of non-empty strings";
    config.store.endpoints.clear();
    if (!value.is_array() || value.as_array()->empty()) {
        return expected;
    }
    for (const toml::node& element : *value.as_array()) {
        if (take_text(element, config.store.endpoints.emplace_back())) {
            return expected;
        }
    }
    return std::nullopt;
}

std::optional<std::string> take_etcd_program(const toml::node& value, Config& config) {
    if (take_text(value, config.etcd_program) || !config.etcd_program.starts_with('/')) {
        return "an absolute path";
    }
    return std::nullopt;
}

/// Debian builds the HTTP server of prometheus-cpp without IPv6.
std::optional<std::string> take_metrics_listen(const toml::node& value, Config& config) {
    const std::string text = value.value_exact<std::string>().value_or("");
    const std::size_t colon = text.find(':');
    const auto port = to_number<std::uint16_t>(text.substr(colon + 1));
    if (!model::check_portal(text.substr(0, colon), port.value_or(0))) {
        return R"(an IPv4 address and a port, such as "192.0.2.10:4416")";
    }
    config.metrics_listen = text;
    return std::nullopt;
}

template <class Number>
Take number(Number Config::*member, std::int64_t least, std::int64_t most) {
    return [=](const toml::node& value, Config& config) -> std::optional<std::string> {
        const auto found = value.value_exact<std::int64_t>();
        if (!found || *found < least || *found > most) {
            return fmt::format("a number from {} to {}", least, most);
        }
        config.*member = static_cast<Number>(*found);
        return std::nullopt;
    };
}

template <class Flag>
Take yes_or_no(Flag Config::*member) {
    return [member](const toml::node& value, Config& config) -> std::optional<std::string> {
        const auto found = value.value_exact<bool>();
        if (!found) {
            return "true or false";
        }
        config.*member = *found;
        return std::nullopt;
    };
}

const std::vector<Key>& keys() {
    static const std::vector<Key> all = {
        {"node", "name", text(&Config::node)},
        {"node", "lease_s", number(&Config::lease_s, kMinLease, kMaxLease)},
        {"api", "socket", text(&Config::socket)},
        {"store", "kind", text(&StoreConfig::kind)},
        {"store", "path", text(&StoreConfig::path)},
        {"store", "endpoints", take_endpoints},
        {"store", "ca", text(&StoreConfig::ca)},
        {"store", "cert", text(&StoreConfig::cert)},
        {"store", "key", text(&StoreConfig::key)},
        {"store", "user", text(&StoreConfig::user)},
        {"store", "password_file", text(&StoreConfig::password_file)},
        {"store", "etcd_program", take_etcd_program},
        {"store", "quota_mib", number(&Config::store_quota_mib, kMinQuotaMib, kMaxQuotaMib)},
        {"export", "first_port_id", number(&Config::first_port_id, 1, kMaxFirstPortId)},
        {"export", "io_queues", number(&Config::io_queues, 1, kMaxIoQueues)},
        {"export", "discovery", yes_or_no(&Config::discovery)},
        {"gate", "drain_ms", number(&Config::drain_ms, 1, kMaxDrainMs)},
        {"gate", "confirm_reads", yes_or_no(&Config::confirm_reads)},
        {"member", "timeout_s", number(&Config::timeout_s, 0, kMaxMemberTimeout)},
        {"member", "retry_s", number(&Config::retry_s, kMinRetry, kMaxMemberTimeout)},
        {"member", "replace_after_s", number(&Config::replace_after_s, 0, 30 * kDayS)},
        {"member", "convert", yes_or_no(&Config::convert)},
        {"space", "return_after_s", number(&Config::return_after_s, 0, 30 * kDayS)},
        {"space", "discard_after_s", number(&Config::discard_after_s, 0, 30 * kDayS)},
        {"space", "rebalance_after_s", number(&Config::rebalance_after_s, 0, 30 * kDayS)},
        {"failover", "automatic", yes_or_no(&Config::automatic)},
        {"failover", "failback_s", number(&Config::failback_s, 0, kDayS)},
        {"failover", "offline_s", number(&Config::offline_s, 0, kDayS)},
        {"failover", "liveness_probe_ms",
         number(&Config::liveness_probe_ms, 0, kMaxLivenessProbeMs)},
        {"metrics", "listen", take_metrics_listen},
        {"security", "authenticate_nodes", yes_or_no(&Config::authenticate_nodes)},
        {"log", "level", text(&Config::log_level)},
    };
    return all;
}

tl::unexpected<Error> refuse(const std::string& path, const toml::source_region& where,
                             const std::string& why) {
    return fail(Code::invalid, fmt::format("{}:{}: {}", path, where.begin.line, why));
}

Status take_key(std::string_view table, const toml::key& name, const toml::node& value,
                const std::string& path, Config& config) {
    const auto key = std::ranges::find_if(
        keys(), [&](const Key& k) { return k.table == table && k.name == name.str(); });
    if (key == keys().end()) {
        return refuse(path, name.source(),
                      fmt::format("unknown key '{}.{}': see dnvmed.toml(5) for the valid keys",
                                  table, name.str()));
    }
    if (const auto expected = key->take(value, config)) {
        return refuse(path, value.source(),
                      fmt::format("{}.{} must be {}", table, name.str(), *expected));
    }
    return {};
}

bool is_table_of_ours(std::string_view name) {
    return std::ranges::any_of(keys(), [&](const Key& key) { return key.table == name; });
}

Status take_table(const toml::key& name, const toml::node& value, const std::string& path,
                  Config& config) {
    if (!is_table_of_ours(name.str()) || !value.is_table()) {
        return refuse(
            path, name.source(),
            fmt::format("unknown section or key '{}': see dnvmed.toml(5) for the valid ones",
                        name.str()));
    }
    for (const auto& [key, entry] : *value.as_table()) {
        if (auto taken = take_key(name.str(), key, entry, path, config); !taken) {
            return taken;
        }
    }
    return {};
}

Result<std::string> host_name() {
    std::array<char, HOST_NAME_MAX + 1> buffer{};
    if (gethostname(buffer.data(), buffer.size() - 1) != 0) {
        return fail_errno(errno, "read the hostname");
    }
    std::string name = absl::AsciiStrToLower(buffer.data());
    if (!model::check_name("node", name)) {
        return fail(Code::invalid, fmt::format("the hostname '{}' is not a valid node name: set "
                                               "node.name in dnvmed.toml or use --node",
                                               name));
    }
    return name;
}

Status check_socket(const std::string& path) {
    constexpr std::size_t most = sizeof(sockaddr_un::sun_path) - 1;
    if (!path.starts_with('/') || path.size() > most) {
        return fail(Code::invalid,
                    fmt::format("api.socket '{}' must be an absolute path of at most {} bytes",
                                path, most));
    }
    return {};
}

bool has_etcd_keys(const StoreConfig& store) {
    return !store.endpoints.empty() ||
           std::ranges::any_of(
               std::array{store.ca, store.cert, store.key, store.user, store.password_file},
               [](const std::string& value) { return !value.empty(); });
}

Status check_store(const StoreConfig& store) {
    if (std::ranges::find(kStoreKinds, store.kind) == kStoreKinds.end()) {
        return fail(Code::invalid, fmt::format("store.kind '{}' must be one of {}", store.kind,
                                               fmt::join(kStoreKinds, ", ")));
    }
    if (store.kind == "sqlite") {
        return has_etcd_keys(store) ? fail(Code::invalid,
                                           "store.kind is 'sqlite', which uses only store.path: "
                                           "set it to 'etcd', or remove the other keys")
                                    : Status();
    }
    if (store.endpoints.empty()) {
        return fail(Code::invalid, "store.kind is 'etcd': name its members in store.endpoints");
    }
    if (store.cert.empty() != store.key.empty()) {
        return fail(Code::invalid, "store.cert and store.key are needed together");
    }
    if (store.user.empty() != store.password_file.empty()) {
        return fail(Code::invalid, "store.user and store.password_file are needed together");
    }
    for (const std::string& url : store.endpoints) {
        if (auto usable = store::check_endpoint(url, !store.ca.empty() || !store.cert.empty());
            !usable) {
            return pass(usable.error(), "store.endpoints");
        }
    }
    return {};
}

}  // namespace

Result<Config> parse_config(std::string_view content, const std::string& path) try {
    if (std::ranges::count(content, '.') > kMaxDots) {
        return fail(Code::invalid, fmt::format("{} has more than {} dots: check that it is a "
                                               "dnvmed.toml, or shorten its comments",
                                               path, kMaxDots));
    }
    Config config;
    for (const auto& [name, value] : toml::parse(content, path)) {
        if (auto taken = take_table(name, value, path, config); !taken) {
            return pass(taken.error());
        }
    }
    return config;
} catch (const toml::parse_error& error) {
    return refuse(path, error.source(), std::string(error.description()));
}

Result<Config> load_config(const std::string& path, bool required) {
    const auto content = read_whole(path, kMostSettingsBytes);
    if (!content && content.error().code() == Code::not_found && !required) {
        return Config{};
    }
    return content ? parse_config(*content, path) : pass(content.error());
}

Status resolve(Config& config) {
    if (config.node.empty()) {
        auto name = host_name();
        if (!name) {
            return pass(name.error());
        }
        config.node = *name;
    }
    if (auto named = model::check_name("node", config.node); !named) {
        return named;
    }
    if (std::ranges::find(kLogLevels, config.log_level) == kLogLevels.end()) {
        return fail(Code::invalid, fmt::format("log.level '{}' must be one of {}", config.log_level,
                                               fmt::join(kLogLevels, ", ")));
    }
    if (auto usable = check_store(config.store); !usable) {
        return usable;
    }
    return check_socket(config.socket);
}

}  // namespace dnvme::daemon
