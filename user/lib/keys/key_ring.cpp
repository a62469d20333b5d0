// SPDX-License-Identifier: Apache-2.0
#include "keys/key_ring.h"

#include <algorithm>
#include <tuple>

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include "dnvme/v1/keys.pb.h"
#include "keys/cipher.h"

namespace dnvme::keys {
namespace {

constexpr std::size_t kIdBytes = 8;

Error missing_key(const std::string& id) {
    return {Code::not_found, fmt::format("this node does not have the cluster key {}", id)};
}

Secret wrapping_key(const ClusterKey& key) {
    return derive(key.key, "wrap");
}

}  // namespace

std::string KeyRing::add(ClusterKey key) {
    std::string id = absl::BytesToHexString(derive(key.key, "id").reveal().substr(0, kIdBytes));
    keys_.emplace(id, std::move(key));
    return id;
}

Result<std::string> KeyRing::generate(const std::string& cluster, std::int64_t now_unix_ms) {
    const ClusterKey* before = find(current(cluster));
    return random_secret(kKeyBytes).map([&](Secret key) {
        return add({.cluster = cluster,
                    .generation = before == nullptr ? 1 : before->generation + 1,
                    .created_unix_ms = now_unix_ms,
                    .key = std::move(key)});
    });
}

Status KeyRing::merge(const Secret& serialized) {
    v1::ClusterKeyList list;
    const auto is_complete = [](const auto& key) { return key.key().size() == kKeyBytes; };
    if (!list.ParseFromString(serialized.reveal()) || list.keys().empty() ||
        !std::ranges::all_of(list.keys(), is_complete))
        return fail(Code::invalid, "it is not a list of cluster keys");
    for (const v1::ClusterKey& key : list.keys())
        add({key.cluster(), key.generation(), key.created_unix_ms(), Secret(key.key())});
    return {};
}

Secret KeyRing::serialize(const std::set<std::string>& ids) const {
    v1::ClusterKeyList list;
    for (const auto& [id, key] : keys_) {
        if (!ids.contains(id))
            continue;
        v1::ClusterKey& entry = *list.add_keys();
        entry.set_cluster(key.cluster);
        entry.set_generation(key.generation);
        entry.set_created_unix_ms(key.created_unix_ms);
        entry.set_key(key.key.reveal());
    }
    return Secret(list.SerializeAsString());
}

std::set<std::string> KeyRing::ids() const {
    std::set<std::string> ids;
    for (const auto& [id, key] : keys_)
        ids.insert(id);
    return ids;
}

const ClusterKey* KeyRing::find(const std::string& id) const {
    const auto key = keys_.find(id);
    return key == keys_.end() ? nullptr : &key->second;
}

std::string KeyRing::current(const std::string& cluster) const {
    std::string best_id;
    const ClusterKey* best = nullptr;
    for (const auto& [id, key] : keys_) {
        if (key.cluster == cluster &&
            (best == nullptr || std::tie(key.generation, best->created_unix_ms) >
                                    std::tie(best->generation, key.created_unix_ms))) {
            best_id = id;
            best = &key;
        }
    }
    return best_id;
}

Result<v1::WrappedKey> KeyRing::wrap(const std::string& id, const Secret& secret,
                                     std::string_view bound_to) const {
    const ClusterKey* key = find(id);
    if (key == nullptr)
        return pass(missing_key(id));
    return encrypt(wrapping_key(*key), secret, bound_to).map([&](std::string ciphertext) {
        v1::WrappedKey wrapped;
        wrapped.set_key_id(id);
        wrapped.set_ciphertext(std::move(ciphertext));
        return wrapped;
    });
}

Result<Secret> KeyRing::unwrap(const v1::WrappedKey& wrapped, std::string_view bound_to) const {
    const ClusterKey* key = find(wrapped.key_id());
    if (key == nullptr)
        return pass(missing_key(wrapped.key_id()));
    return decrypt(wrapping_key(*key), wrapped.ciphertext(), bound_to);
}

std::optional<Secret> KeyRing::node_secret(const std::string& id, const std::string& nqn) const {
    const ClusterKey* key = find(id);
    if (key == nullptr)
        return std::nullopt;
    return dhchap_secret(derive(key->key, "dhchap " + nqn));
}

}  // namespace dnvme::keys
