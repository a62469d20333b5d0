// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"

/// ECDSA P-256 keys and X.509 certificates (RFC 5280), as PEM text. Thread-safe. Errors: invalid
/// (malformed input), internal.
namespace dnvme::pki {

inline constexpr std::int64_t kDayS = 86400;

/// A certificate with its private key.
struct Identity {
    std::string certificate{};
    std::string key{};
};

enum class Usage { authority, server, client, server_and_client };

struct Subject {
    std::string name;  ///< the common name, at most 64 characters
    Usage usage = Usage::client;
    std::int64_t expires_unix_s = 0;
    std::string dns_name{};  ///< alternative name; may be empty
    std::string address{};   ///< alternative name, an IP address; may be empty
};

struct Details {
    std::string name;
    std::string fingerprint;  ///< SHA-256, in lower-case hexadecimal
    std::int64_t expires_unix_s = 0;
};

Result<std::string> make_key();

/// Returns a certificate for @p key. It is valid from a day ago, to allow for clock differences.
/// If @p issuer has no certificate, the result is self-signed.
Result<std::string> sign(const Identity& issuer, const Subject& subject, const std::string& key);

/// Like sign(), with a new key.
Result<Identity> issue(const Identity& issuer, const Subject& subject);

/// Reads the first certificate in @p certificate. Does not verify it.
Result<Details> inspect(const std::string& certificate);

enum class Kind { certificate, key };
/// Converts the first PEM block of @p pem.
Result<std::string> to_der(const std::string& pem);
/// Does not validate @p der.
std::string to_pem(Kind kind, const std::string& der);

}  // namespace dnvme::pki
