// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

namespace dnvme {

/// Returns the version of this build, such as "0.1.0". It comes from the top-level VERSION file.
std::string_view version();

}  // namespace dnvme
