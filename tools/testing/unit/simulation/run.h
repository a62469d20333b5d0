// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "machine.h"

namespace dnvme::lives {

/// What came of a life.
struct Verdict {
    std::vector<std::string> violations;  ///< the first ones: a life ends with them
    std::string story;                    ///< all that happened, and what the daemons logged
    std::size_t writes = 0;               ///< acknowledged while there were faults
};

/// A cluster gets a volume. Then hosts write, people ask for things and faults come, in an order
/// that follows from @p seed, also between two steps of a daemon. Then all is well again: every
/// volume has to serve and become whole, and nothing may be left when they are deleted.
Verdict live(unsigned seed, Protections protections = {});

}  // namespace dnvme::lives
