// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include "keys/secret.h"

/// The cryptographic primitives of this component. All functions are thread-safe.
namespace dnvme::keys {

inline constexpr std::size_t kKeyBytes = 32;

inline unsigned char* bytes_of(std::string& text) {
    return reinterpret_cast<unsigned char*>(text.data());
}
inline const unsigned char* bytes_of(std::string_view text) {
    return reinterpret_cast<const unsigned char*>(text.data());
}

/// HMAC-SHA-256 of @p purpose: kKeyBytes that reveal nothing about @p key or other purposes.
Secret derive(const Secret& key, std::string_view purpose);

/// AES-256-GCM with a random nonce. Returns the nonce, the ciphertext and the tag. @p bound_to is
/// authenticated but not included. Errors: internal.
Result<std::string> encrypt(const Secret& key, const Secret& plaintext, std::string_view bound_to);
/// Errors: invalid (another key, another @p bound_to, or damaged).
Result<Secret> decrypt(const Secret& key, std::string_view encrypted, std::string_view bound_to);

/// An X25519 key pair (RFC 7748). A value type.
class ExchangeKey {
  public:
    /// Errors: internal.
    static Result<ExchangeKey> generate();

    [[nodiscard]] const std::string& public_key() const { return public_key_; }
    /// The key that this pair shares with the owner of another one. Errors: invalid.
    [[nodiscard]] Result<Secret> agree(std::string_view other_public_key) const;

  private:
    Secret private_key_;
    std::string public_key_;
};

}  // namespace dnvme::keys
