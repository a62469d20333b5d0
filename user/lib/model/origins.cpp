// SPDX-License-Identifier: Apache-2.0
#include "model/origins.h"

#include <fmt/format.h>

namespace dnvme::model {

std::string describe(const v1::Origin& origin) {
    const v1::ForeignSource& source = origin.source();
    if (!source.device().empty())
        return fmt::format("{} on node {}", source.device(), origin.node());
    return fmt::format("{}{} at {} port {}",
                       source.nsid() == 0 ? "" : fmt::format("namespace {} of ", source.nsid()),
                       source.subsystem_nqn(), source.portal().address(), source.portal().port());
}

}  // namespace dnvme::model
