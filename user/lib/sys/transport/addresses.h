// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <string>

namespace dnvme::sys {

/// Returns the IP addresses of the local interfaces that are up, in inet_ntop(3) form. Returns
/// nullopt if the kernel cannot report them.
std::optional<std::set<std::string>> own_addresses();

}  // namespace dnvme::sys
