// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <string>

namespace dnvme::sys {

/// Why the kernel cannot have a TLS handshake performed now, such as "tlshd is not running". Empty
/// if it can. @p proc is /proc except in tests.
std::string why_no_tlshd(const std::filesystem::path& proc = "/proc");

/// Like why_no_tlshd(), but first checks the kernel, whose NVMe modules must be loaded.
std::string why_no_tls();

}  // namespace dnvme::sys
