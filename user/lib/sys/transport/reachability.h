// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/records.pb.h"

namespace dnvme::sys {

/// Checks that a TCP connection to IP @p address and @p port is accepted. The error carries the
/// errno, which is ETIMEDOUT if there was no response within @p timeout.
Status probe_portal(const std::string& address, std::uint16_t port,
                    std::chrono::milliseconds timeout);

/// Whether any machine responds at one of @p portals, even by refusing the connection. Probes all
/// portals concurrently and returns at the first response or after @p timeout.
bool probe_portals(const std::vector<v1::Portal>& portals, std::chrono::milliseconds timeout);

}  // namespace dnvme::sys
