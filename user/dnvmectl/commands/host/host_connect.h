// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "dnvmectl/cli/session.h"
#include "dnvmectl/commands/host/initiator.h"

namespace dnvme::ctl {

/// An empty list of volumes selects all volumes attached to this host.
struct ConnectArguments {
    std::vector<std::string> volumes;
    bool all = false;
    bool dry_run = false;
    std::string secret_file{};  ///< empty: fetch the secret from the daemon
    bool reconnect = false;     ///< replace live connections that have another secret
};

/// Creates the missing connections of this machine, and gives the existing ones the host's current
/// secret. Continues after a failure and returns the first error.
Status connect_host(Session& session, Initiator& initiator, const ConnectArguments& arguments);
/// Removes this machine's connections to the selected volumes.
Status disconnect_host(Session& session, Initiator& initiator, const ConnectArguments& arguments);

}  // namespace dnvme::ctl
