// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

/// Helpers for whitespace-separated text.
namespace dnvme {

/// Splits at runs of spaces, tabs and newlines. Returns no empty words.
std::vector<std::string> split_words(std::string_view text);

/// Joins words with single spaces.
std::string join_words(const std::vector<std::string>& words);

/// Concatenates strings efficiently. Used for device names, which are built thousands of times when
/// there are many volumes.
std::string concat(std::initializer_list<std::string_view> parts);

}  // namespace dnvme
