// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "store/records.h"

/// The discovery controller. See Documentation/internals/discovery.md.
namespace dnvme::daemon::discovery {

/// One portal of one controller of a volume.
struct Path {
    std::string subsystem_nqn;
    std::string address;  ///< IPv4 or IPv6
    std::uint32_t port = 0;
    bool tls = false;

    bool operator==(const Path&) const = default;
};

/// What a host should be connected to.
struct Listing {
    /// Paths to offline nodes come last, because nvme-cli tries one path at a time.
    std::vector<Path> paths{};
    /// An online node does not report that the host uses its paths.
    bool lacks_path = false;
    /// Changes when the host service has work that the paths do not show: a new secret, or a change
    /// of the replicas.
    std::string service_state{};
};

/// By host NQN. It has no entry for an NQN that is not registered.
using Listings = std::map<std::string, Listing>;

/// Lists the paths of the hosts with these NQNs. Omits the volumes from which a host is being
/// detached. @p records must have the volumes of these hosts. Pure.
Listings list_paths(const store::Loaded& records, const std::set<std::string>& host_nqns);

/// The hosts whose listings a change may affect.
struct AffectedHosts {
    bool all = false;
    std::set<std::string> nqns{};
};
/// Takes the two states of a store::Catalog::Update. Pure.
AffectedHosts affected_hosts(const store::Loaded& before, const store::Loaded& after);

}  // namespace dnvme::daemon::discovery
