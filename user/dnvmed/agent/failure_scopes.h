// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "model/cluster.h"
#include "plan/actions/action.h"
#include "plan/state/kernel_state.h"

namespace dnvme::daemon {

/// Assigns each action to a failure scope, so that a volume that cannot be built or removed does
/// not block other volumes. A scope (`owner` in the code) is named by one of:
/// - the uuid of a volume, or of a stale member that is being fenced;
/// - the directory of a head, optionally followed by the name of a path;
/// - the NQN of a host, or of a connection to be made;
/// - the identity of a leftover object that has no record;
/// - the name of a kernel module;
/// - kShared, for a failure of the whole run.
class FailureScopes {
  public:
    static inline const std::string kShared;

    /// @p desired and @p actual map exports and ports to their volumes.
    FailureScopes(const model::Cluster& cluster, const plan::KernelState& desired,
                  const plan::KernelState& actual);

    [[nodiscard]] std::string of(const plan::Action& action) const;
    /// The scope of one path. A path that fails does not block the other paths of its head.
    [[nodiscard]] static std::string of_path(const std::string& head_dir, const std::string& path);
    /// The scope of a busy TCP port of subsystem @p nqn. The port does not block the rest of the
    /// volume.
    [[nodiscard]] static std::string of_busy_port(const std::string& nqn);
    /// The scope of the growth of the pools in @p leg_set. A full disk must not block the deletions
    /// that free space in these pools, or any other change of their volumes.
    [[nodiscard]] static std::string of_pool_growth(const std::string& leg_set);

  private:
    void add(const v1::Volume& volume, const plan::KernelState& actual);
    void add_exports(const plan::KernelState& state);
    void add_paths(const model::Cluster& cluster);
    void add_ports(const plan::KernelState& state);
    [[nodiscard]] std::string volume_of(const std::string& identity) const;
    [[nodiscard]] std::string device(const std::string& dm_uuid) const;
    [[nodiscard]] std::string head(const std::string& dir) const;
    [[nodiscard]] std::string port(std::uint16_t id) const;
    template <class A>
    [[nodiscard]] std::string of_thin_step(const A& a) const;
    template <class A>
    [[nodiscard]] std::string of_store_step(const A& a) const;
    template <class A>
    [[nodiscard]] std::string of_connection_step(const A& a) const;

    std::map<std::string, std::string> volumes_;  ///< part uuid or NQN -> volume uuid
    std::map<std::uint16_t, std::string> ports_;  ///< port id -> volume uuid
};

}  // namespace dnvme::daemon
