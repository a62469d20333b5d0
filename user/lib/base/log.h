// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string_view>

#include "base/result.h"

namespace spdlog {
class formatter;
}  // namespace spdlog

/// Configures spdlog's default logger. All code logs through spdlog::info() and related functions.
namespace dnvme {

enum class LogStyle {
    plain,    ///< with time and level, for a terminal or a file
    systemd,  ///< with priority prefixes such as "<6>", for the journal
};

/// Returns systemd if standard error is connected to the journal, and plain otherwise.
LogStyle detect_log_style();

/// Starts logging to standard error from a background thread, so that a slow reader blocks no
/// caller. A line may be delayed by 0.1 s. @p level is "debug", "info", "warning" or "error". Call
/// this before other threads log. Errors: invalid (unknown level).
Status set_up_log(LogStyle style, std::string_view level);

/// Flushes the log and makes later logging synchronous. Call this when no other thread logs any
/// more.
void end_log();

/// Returns the formatter for a log style.
std::unique_ptr<spdlog::formatter> make_log_formatter(LogStyle style);

}  // namespace dnvme
