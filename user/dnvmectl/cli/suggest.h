// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace dnvme::ctl {

/// Returns the candidate that @p typed most likely misspells or abbreviates, or nullopt if none is
/// close. The earlier candidate wins a tie.
std::optional<std::string> nearest_name(const std::string& typed,
                                        const std::vector<std::string>& candidates);

}  // namespace dnvme::ctl
