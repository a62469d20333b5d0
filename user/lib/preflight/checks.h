// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "preflight/facts.h"

/// Evaluates the facts about a machine. Pure.
namespace dnvme::preflight {

enum class Level { ok, warning, failed };

struct Finding {
    std::string check;  ///< stable name; see Documentation/admin-guide/node-check.md
    Level level = Level::ok;
    std::string message;
    std::string fix{};  ///< empty only if the level is ok
};

/// Runs the checks of @p role on @p facts, which gather() returned for that role. An empty address
/// in @p portals stands for all addresses. The machine can take the role if no check has failed.
std::vector<Finding> evaluate(Role role, const Facts& facts, const std::vector<Endpoint>& portals);

}  // namespace dnvme::preflight
