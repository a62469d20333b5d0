// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace dnvme::fuzz {

using Random = std::minstd_rand;

/// Each file in targets/ defines the following three functions.

/// Valid inputs, from which the search starts.
std::vector<std::string> seeds();
/// Returns a variation of @p input.
std::string mutate(std::string input, Random& random);
/// Passes one input to the code under test. It must not crash, hang or fail a require().
void run(std::string_view input);

/// Applies the byte-level mutations of libFuzzer.
std::string mutate_bytes(std::string bytes);

/// Aborts unless @p holds, so that libFuzzer saves the input.
void require(bool holds, std::string_view message);

}  // namespace dnvme::fuzz
