// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "dnvme/v1/api.pb.h"

namespace dnvme::ctl {

/// The output of `volume check-pool`.
std::vector<std::string> pool_report_lines(const v1::PoolReport& report, bool is_repair);

}  // namespace dnvme::ctl
