// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "machine.h"

namespace dnvme::lives {

/// The result of a simulation run.
struct Verdict {
    std::vector<std::string> violations;  ///< the first ones, which end the run
    std::string story;                    ///< all events and the logs of the daemons
    std::size_t writes = 0;               ///< acknowledged while there were faults
    std::size_t compared_plans = 0;       ///< see Network::compared_plans
};

/// Creates a cluster with a volume. Host writes, requests and faults then occur in an order that
/// @p seed determines, also between two steps of a daemon. After all faults are repaired, every
/// volume must serve and regain its redundancy, and deleting the volumes must leave nothing behind.
Verdict live(unsigned seed, Protections protections = {});

}  // namespace dnvme::lives
