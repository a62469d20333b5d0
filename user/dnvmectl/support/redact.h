// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

/// Removes secrets from sources that should have none, but may have them by mistake. Pure.
namespace dnvme::ctl {

/// Removes NVMe secrets, join tokens, private keys in PEM, and the user and password of URLs.
std::string redact(std::string text);

/// Removes comments from the text of dnvmed.toml, and all values except those of known keys that
/// cannot be secret.
std::string redact_config(const std::string& text);

}  // namespace dnvme::ctl
