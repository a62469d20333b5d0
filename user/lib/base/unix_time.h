// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

/// Returns the wall-clock time in Unix seconds. It is meant for display, not for decisions.
namespace dnvme {

std::int64_t unix_now();
/// Returns the wall-clock time in Unix milliseconds.
std::int64_t unix_now_ms();

/// Formats a time as "2026-11-27 12:01:56 UTC".
std::string time_words(std::int64_t unix_s);

}  // namespace dnvme
