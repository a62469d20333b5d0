// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <unordered_map>

#include "model/cluster.h"
#include "plan/desired/desired.h"
#include "sys/backend/kernel_part.h"

namespace dnvme::daemon {

/// By the uuid of a volume or snapshot: the ids that its record *claims* on one node. These name
/// the kernel objects that it may have there, and its failure scopes.
using Claims = std::map<std::string, sys::KernelPart>;

/// A volume on the leg set of another one does not claim the shared devices. Pure.
Claims claims_of(const model::Cluster& cluster, const plan::Settings& settings);

/// The claims of the volumes of a node, searchable in both directions. Several volumes may claim
/// one id, such as the NQN of an origin.
class VolumeIndex {
  public:
    /// Precondition: none of the volumes is in the index.
    void insert(Claims claims);
    void erase(const std::string& uuid);

    [[nodiscard]] bool is_claimed(const std::string& id) const { return claimants_.contains(id); }
    /// Adds the ids that the volume @p uuid claims to @p ids.
    void add_claims(const std::string& uuid, sys::KernelPart& ids) const;
    /// Adds the volumes that claim @p id to @p uuids. Returns whether there is one.
    bool add_claimants(const std::string& id, std::set<std::string>& uuids) const;

  private:
    Claims claims_;
    std::unordered_multimap<std::string, std::string> claimants_;  ///< id -> uuid
};

}  // namespace dnvme::daemon
