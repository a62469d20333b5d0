// SPDX-License-Identifier: Apache-2.0
#include "repair/xts.h"

#include <array>
#include <memory>

#include <endian.h>
#include <openssl/evp.h>

#include "keys/cipher.h"
#include "model/encryption.h"

namespace dnvme::repair {

Status crypt_sectors(Direction direction, const keys::Secret& key, std::uint32_t sector_bytes,
                     std::uint64_t offset, std::string& bytes) {
    const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context(
        EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
    bool is_good =
        context && key.reveal().size() == model::kPoolKeyBytes &&
        EVP_CipherInit_ex(context.get(), EVP_aes_256_xts(), nullptr, keys::bytes_of(key.reveal()),
                          nullptr, direction == Direction::encrypt ? 1 : 0) == 1;
    for (std::size_t at = 0; is_good && at + sector_bytes <= bytes.size(); at += sector_bytes) {
        const std::array<std::uint64_t, 2> tweak{htole64((offset + at) / sector_bytes), 0};
        unsigned char* sector = keys::bytes_of(bytes) + at;
        int length = 0;
        is_good =
            EVP_CipherInit_ex(context.get(), nullptr, nullptr, nullptr,
                              reinterpret_cast<const unsigned char*>(tweak.data()), -1) == 1 &&
            EVP_CipherUpdate(context.get(), sector, &length, sector,
                             static_cast<int>(sector_bytes)) == 1;
    }
    return is_good ? Status() : fail(Code::internal, "cannot use the key of the pool");
}

}  // namespace dnvme::repair
