// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "model/places.h"
#include "store/statuses.h"

/// Which of several standbys gets a volume that has to leave its owner. By what the nodes say,
/// which may be some seconds old. Pure.
namespace dnvme::daemon {

/// How many are connected to the controller of @p volume on @p node; nothing if that does not tell.
std::optional<int> count_hosts(const store::Statuses& statuses, const std::string& node,
                               const v1::Volume& volume);

/// Of the controllers @p able, by their numbers; nothing only if there is none. What counts, in
/// this order: its node could serve it (why_unfit()); most hosts are connected to it; it is in the
/// preferred site; its node has no member that is stale, as one has that is cut off; it comes
/// first.
std::optional<std::uint32_t> best_standby(const model::Places& places,
                                          const store::Statuses& statuses, const v1::Volume& volume,
                                          const std::vector<std::uint32_t>& able);

}  // namespace dnvme::daemon
