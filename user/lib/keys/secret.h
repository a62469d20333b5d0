// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <utility>

#include "base/result.h"

namespace dnvme::keys {

/// Secret bytes. The type cannot be formatted, so it does not reach a log or a plan by accident.
class Secret {
  public:
    Secret() = default;
    explicit Secret(std::string bytes) : bytes_(std::move(bytes)) {}

    [[nodiscard]] const std::string& reveal() const { return bytes_; }
    [[nodiscard]] bool empty() const { return bytes_.empty(); }
    /// Not in constant time.
    bool operator==(const Secret&) const = default;

  private:
    std::string bytes_;
};

/// Errors: internal.
Result<Secret> random_secret(std::size_t bytes);

/// Returns "PREFIX:BASE64:", the form in which NVMe exchanges @p key with its CRC-32.
Secret printable_key(const std::string& prefix, const Secret& key);

/// The size of the key in a DH-HMAC-CHAP secret.
inline constexpr std::size_t kDhchapKeyBytes = 32;

/// Returns "DHHC-1:00:...:" for a @p key of kDhchapKeyBytes. See the NVMe base specification 2.0,
/// "Secret Representation".
Secret dhchap_secret(const Secret& key);

}  // namespace dnvme::keys
