// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/api.pb.h"
#include "model/cluster.h"

namespace dnvme::daemon {

/// The volume of a request for several active controllers, and its legs, each a volume with an
/// owner and @p standbys of its own: see model/spread.h. @p whole has the legs, and no controllers
/// yet; the first one is to be on node @p home. Its further fronts, if several controllers are to
/// serve it (model/fronts.h), come behind it. Errors: precondition (too few nodes; a leg of this
/// name is still being deleted, or would have no controller in the preferred site).
Result<std::vector<v1::Volume>> design_spread(const model::Cluster& cluster,
                                              const v1::CreateVolumeRequest& request,
                                              v1::Volume whole, const std::string& home,
                                              std::uint32_t standbys);

}  // namespace dnvme::daemon
