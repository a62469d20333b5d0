// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "agent/agent.h"
#include "keys/cipher.h"
#include "keys/key_ring.h"
#include "store/records.h"

namespace dnvme::daemon {

/// Keeps the cluster keys of this node in a file, and exchanges them with the other nodes through
/// v1::NodeStatus::keys. State thread only. See Documentation/internals/keys.md.
class KeyKeeper {
  public:
    /// What the daemon must do after update().
    struct News {
        bool changes_plan = false;
        bool changes_status = false;
    };

    /// Loads @p file if it exists. If @p file is empty, the keys are kept in memory only. A file
    /// that is damaged is renamed. See failure().
    KeyKeeper(std::string node, std::string file);

    /// Never null. A change replaces the object.
    [[nodiscard]] const std::shared_ptr<const keys::KeyRing>& ring() const { return ring_; }
    /// Takes the keys that other nodes offer. Creates the first key of a cluster, and a new one
    /// after a node was deleted.
    News update(const store::Loaded& records, std::int64_t now_unix_ms);
    /// Creates a new current key, and returns its id. Errors: no_space, internal.
    Result<std::string> rotate(const std::string& cluster_uuid, std::int64_t now_unix_ms);
    /// Returns the value for the next status of this node.
    const v1::NodeKeys& report(const Observation& seen);
    /// Why the file cannot be read or written. Normally empty.
    [[nodiscard]] const std::string& failure() const { return failure_; }
    /// Whether all online nodes used the current key at the last update().
    [[nodiscard]] bool is_settled() const { return is_settled_; }

  private:
    Status load();
    Status adopt(keys::KeyRing ring);
    void receive(const store::Statuses& statuses);
    void note_deleted_nodes(const model::Cluster& cluster);
    [[nodiscard]] bool must_create_key(const store::Loaded& records) const;
    News note_other_nodes(const store::Loaded& records);
    [[nodiscard]] std::set<std::string> ids_to_share(const model::Cluster& cluster) const;
    void offer(const Observation& seen, const std::set<std::string>& ids, v1::NodeKeys& keys);
    void announce(const Observation& seen, v1::NodeKeys& keys);

    const std::string node_;
    const std::string file_;
    keys::ExchangeKey pair_;
    std::shared_ptr<const keys::KeyRing> ring_;
    std::string failure_;
    bool is_unreadable_ = false;  ///< the file exists and must not be replaced
    bool is_settled_ = true;
    std::set<std::string> node_uuids_;            ///< at the last update()
    std::string exposed_key_id_;                  ///< the last key that a deleted node had
    std::map<std::string, v1::NodeKeys> others_;  ///< the last report of each node
    v1::NodeKeys reported_;
};

/// The names of the online nodes that do not use the cluster key @p id for all connections yet.
std::set<std::string> nodes_behind(const store::Loaded& records, const std::string& id);

}  // namespace dnvme::daemon
