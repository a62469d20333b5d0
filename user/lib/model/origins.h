// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "dnvme/v1/records.pb.h"

namespace dnvme::model {

/// Returns "/dev/sdb on node n1" or "namespace 1 of NQN at 192.0.2.1 port 4420".
std::string describe(const v1::Origin& origin);

}  // namespace dnvme::model
