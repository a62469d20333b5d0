// SPDX-License-Identifier: Apache-2.0
#include "cluster/open_store.h"

#include <filesystem>
#include <fstream>

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "store/codec.h"
#include "store/moved.h"
#include "store/notes.h"

namespace dnvme::daemon {

namespace {

/// Returns the first line of the file.
Result<std::string> read_password(const std::string& path) {
    std::ifstream file(path);
    std::string password;
    if (!file || !std::getline(file, password) || password.empty()) {
        return fail(Code::invalid,
                    fmt::format("store.password_file {} cannot be read, or its first line, which "
                                "is the password, is empty",
                                path));
    }
    return password;
}

/// Whether the store has no cluster record. The daemon must start in that case, because a restore
/// goes through it.
bool awaits_restore(store::GuardedStore& store) {
    const auto present = store.poll();
    return present && store::find_entry(*present, store::kClusterKey) == nullptr;
}

/// Checks the store at start-up, where an error is most visible.
Status poll(store::GuardedStore& store) {
    const auto listed = store.list(store::kRoot);
    if (listed) {
        return {};
    }
    if (listed.error().code() == Code::unavailable || awaits_restore(store)) {
        spdlog::warn("{}", listed.error().message());
        return {};
    }
    return pass(listed.error(), "store");
}

}  // namespace

Result<store::EtcdOptions> etcd_options_of(const Config& config) {
    store::EtcdOptions options{.endpoints = config.store.endpoints,
                               .current_endpoints = config.store.current_endpoints,
                               .is_stopping = config.store.is_stopping,
                               .client = config.node,
                               .ca_file = config.store.ca,
                               .cert_file = config.store.cert,
                               .key_file = config.store.key,
                               .user = config.store.user};
    if (!options.user.empty()) {
        auto password = read_password(config.store.password_file);
        if (!password) {
            return pass(password.error());
        }
        options.password = std::move(*password);
    }
    return options;
}

std::string rollback_guard_path(const StoreConfig& store) {
    if (store.kind == "etcd") {
        return std::filesystem::path(store.path).parent_path() / "etcd.seen";
    }
    return store.path == ":memory:" ? "" : store.path + ".seen";
}

Result<std::unique_ptr<store::Store>> open_bare_store(const Config& config) {
    if (config.store.kind == "etcd") {
        return etcd_options_of(config).and_then(store::open_etcd);
    }
    auto store = store::open_sqlite(config.store.path);
    if (!store) {
        return store;
    }
    return store::with_moved_check(std::move(*store));
}

Result<std::unique_ptr<store::GuardedStore>> open_store(const Config& config) {
    auto store = open_bare_store(config);
    if (!store) {
        return pass(store.error());
    }
    auto guarded =
        std::make_unique<store::GuardedStore>(std::move(*store), rollback_guard_path(config.store));
    if (auto looked = poll(*guarded); !looked) {
        return pass(looked.error());
    }
    return guarded;
}

}  // namespace dnvme::daemon
