// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include <CLI/App.hpp>

#include "dnvme/v1/api.pb.h"

namespace dnvme::ctl {

/// Adds an option for each head setting, which stores its value in @p settings. The daemon checks
/// the ranges.
std::vector<CLI::Option*> add_head_settings(CLI::App& verb, v1::HeadSettings& settings);

}  // namespace dnvme::ctl
