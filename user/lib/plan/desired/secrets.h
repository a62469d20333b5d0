// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>

#include "model/cluster.h"
#include "plan/state/kernel_state.h"

namespace dnvme::plan {

/// Chooses the DH-HMAC-CHAP secrets of one node. A node without an entry in Cluster::node_keys for
/// itself uses none with other nodes. The constructor arguments must outlive this object. See
/// Documentation/internals/keys.md.
class Secrets {
  public:
    Secrets(const model::Cluster& cluster, const std::string& node, const KernelState& actual);

    /// The secret that the exports require of the host or node with @p nqn; empty if they require
    /// none. nullopt: it must authenticate, which this node cannot verify, so it is not admitted.
    const std::optional<keys::Secret>& of_host(const std::string& nqn);
    /// The secret for the connection to the subsystem @p nqn on the node @p target.
    [[nodiscard]] keys::Secret for_connection(const std::string& target,
                                              const std::string& nqn) const;
    /// The secret of the links of @p migration, for both ends. nullopt: as for of_host().
    [[nodiscard]] std::optional<keys::Secret> of_links(const v1::Migration& migration) const;
    /// Makes of_host() return of_links() for @p nqn.
    void add_link(const std::string& nqn, const v1::Migration& migration) {
        chosen_[nqn] = of_links(migration);
    }
    /// Sets the secrets of the desired hosts, and of the existing ones, which may have to stay.
    void add_to(KernelState& desired);

  private:
    [[nodiscard]] std::optional<keys::Secret> of_record(const v1::Host& host) const;
    [[nodiscard]] std::optional<keys::Secret> of_node(const std::string& name,
                                                      const std::string& nqn) const;
    [[nodiscard]] std::optional<keys::Secret> present(const std::string& nqn) const;

    const model::Cluster& cluster_;
    const std::string& node_;
    const KernelState& actual_;
    bool lacks_dhchap_ = false;
    bool authenticates_nodes_ = false;
    std::string key_id_;                                  ///< the current cluster key
    std::string own_nqn_;                                 ///< the host NQN of this node
    std::map<std::string, const v1::Host*> with_secret_;  ///< by NQN
    std::map<std::string, std::string> node_names_;       ///< by NQN
    std::map<std::string, std::optional<keys::Secret>> chosen_;
};

/// The entry of KernelState::host_secrets, or an empty secret.
keys::Secret secret_of_host(const KernelState& state, const std::string& nqn);

/// The kernel cannot add a secret to a connection or remove it; such a connection stays as it is.
bool must_reauthenticate(const Connection& wanted, const Connection& actual);

/// How far a kernel has adopted the desired secrets.
enum class SecretProgress { none, exports, all };
SecretProgress secret_progress(const KernelState& desired, const KernelState& actual);

}  // namespace dnvme::plan
