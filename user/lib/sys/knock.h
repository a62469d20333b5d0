// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/records.pb.h"

namespace dnvme::sys {

/// Whether somebody accepts TCP connections at @p address, an IP address, and @p port. The error
/// has the errno: ETIMEDOUT if nobody has answered within @p patience.
Status knock(const std::string& address, std::uint16_t port, std::chrono::milliseconds patience);

/// Whether some machine answers at one of @p portals, be it that nobody listens there. Asks all at
/// once, and returns with the first answer, or after @p patience.
bool knock_at_all(const std::vector<v1::Portal>& portals, std::chrono::milliseconds patience);

}  // namespace dnvme::sys
