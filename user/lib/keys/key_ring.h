// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "dnvme/v1/records.pb.h"
#include "keys/secret.h"

namespace dnvme::keys {

/// See v1::ClusterKey.
struct ClusterKey {
    std::string cluster;
    std::uint64_t generation = 0;
    std::int64_t created_unix_ms = 0;
    Secret key{};
};

/// The cluster keys that one node has, by id. A value type. See Documentation/internals/keys.md.
class KeyRing {
  public:
    /// Adds a random key that supersedes all present keys of @p cluster. Returns its id. Errors:
    /// internal.
    Result<std::string> generate(const std::string& cluster, std::int64_t now_unix_ms);
    /// Adds the keys in a result of serialize(). Errors: invalid; then nothing is added.
    Status merge(const Secret& serialized);
    /// A v1::ClusterKeyList with those of the keys @p ids that are present.
    [[nodiscard]] Secret serialize(const std::set<std::string>& ids) const;

    [[nodiscard]] std::set<std::string> ids() const;
    /// Null if the key is missing.
    [[nodiscard]] const ClusterKey* find(const std::string& id) const;
    /// The id of the current key of @p cluster, or empty. That is the oldest key of the highest
    /// generation, so the key with which a new node starts does not replace that of the cluster.
    [[nodiscard]] std::string current(const std::string& cluster) const;

    /// Encrypts @p secret. Only the same @p bound_to unwraps it. Errors: not_found (the key is
    /// missing), internal.
    [[nodiscard]] Result<v1::WrappedKey> wrap(const std::string& id, const Secret& secret,
                                              std::string_view bound_to) const;
    /// Errors: not_found (the key is missing), invalid.
    [[nodiscard]] Result<Secret> unwrap(const v1::WrappedKey& wrapped,
                                        std::string_view bound_to) const;
    /// The DH-HMAC-CHAP secret of the node with the host NQN @p nqn. nullopt if the key is missing.
    [[nodiscard]] std::optional<Secret> node_secret(const std::string& id,
                                                    const std::string& nqn) const;

  private:
    std::string add(ClusterKey key);

    std::map<std::string, ClusterKey> keys_;
};

}  // namespace dnvme::keys
