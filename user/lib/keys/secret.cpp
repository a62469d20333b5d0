// SPDX-License-Identifier: Apache-2.0
#include "keys/secret.h"

#include <absl/strings/escaping.h>
#include <openssl/rand.h>
#include <zlib.h>

#include "keys/cipher.h"

namespace dnvme::keys {

Result<Secret> random_secret(std::size_t bytes) {
    std::string random(bytes, '\0');
    if (RAND_priv_bytes(bytes_of(random), static_cast<int>(bytes)) != 1)
        return fail(Code::internal, "OpenSSL cannot generate random bytes");
    return Secret(std::move(random));
}

Secret printable_key(const std::string& prefix, const Secret& key) {
    std::string bytes = key.reveal();
    const auto checksum = crc32_z(0, bytes_of(key.reveal()), bytes.size());
    for (const unsigned shift : {0U, 8U, 16U, 24U})
        bytes.push_back(static_cast<char>(checksum >> shift));
    return Secret(prefix + ":" + absl::Base64Escape(bytes) + ":");
}

Secret dhchap_secret(const Secret& key) {
    return printable_key("DHHC-1:00", key);
}

}  // namespace dnvme::keys
