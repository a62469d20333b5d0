// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <string>

namespace dnvme::sys {

/// Reads a /proc or /sys file and strips trailing whitespace. Returns an empty string on error.
std::string text_of(const std::filesystem::path& file);

/// Returns the value of @p key in an NVMe controller address such as
/// "traddr=192.0.2.1,trsvcid=4420,src_addr=...". Empty if the key is missing.
std::string value_in(const std::string& address, const std::string& key);

}  // namespace dnvme::sys
