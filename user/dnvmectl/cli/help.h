// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include <CLI/App.hpp>

namespace dnvme::ctl {

/// Returns the formatter for --help. It wraps option descriptions at 80 columns and prints footers
/// unchanged. tools/docs/cli-reference parses this output to generate the manual.
std::shared_ptr<CLI::FormatterBase> make_help_formatter();

}  // namespace dnvme::ctl
