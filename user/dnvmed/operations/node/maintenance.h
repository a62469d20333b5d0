// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "operations/intent.h"

namespace dnvme::daemon {

/// The names of the volumes that the leader moves away if maintenance of @p node begins now.
std::vector<std::string> volumes_that_leave(const Context& context, const std::string& node);

/// An Intent::finish that returns the view of @p node when other nodes serve all of @p volumes.
decltype(Intent::finish) show_left(const v1::Node& node, std::vector<std::string> volumes);

}  // namespace dnvme::daemon
