// SPDX-License-Identifier: Apache-2.0
#include "keys/cipher.h"

#include <cstdlib>
#include <memory>

#include <openssl/evp.h>
#include <openssl/hmac.h>

namespace dnvme::keys {
namespace {

constexpr std::size_t kNonceBytes = 12;
constexpr std::size_t kTagBytes = 16;

struct Free {
    void operator()(EVP_CIPHER_CTX* context) const { EVP_CIPHER_CTX_free(context); }
    void operator()(EVP_PKEY_CTX* context) const { EVP_PKEY_CTX_free(context); }
    void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
};
using Cipher = std::unique_ptr<EVP_CIPHER_CTX, Free>;
using Pkey = std::unique_ptr<EVP_PKEY, Free>;

/// Encrypts or decrypts @p text in place. Returns null on failure. The tag is left to the caller.
Cipher run_gcm(const Secret& key, std::string_view nonce, std::string_view bound_to,
               std::string& text, bool encrypts) {
    Cipher cipher(EVP_CIPHER_CTX_new());
    int length = 0;
    const bool done =
        cipher && key.reveal().size() == kKeyBytes &&
        EVP_CipherInit_ex(cipher.get(), EVP_aes_256_gcm(), nullptr, bytes_of(key.reveal()),
                          bytes_of(nonce), encrypts ? 1 : 0) == 1 &&
        EVP_CipherUpdate(cipher.get(), nullptr, &length, bytes_of(bound_to),
                         static_cast<int>(bound_to.size())) == 1 &&
        EVP_CipherUpdate(cipher.get(), bytes_of(text), &length, bytes_of(text),
                         static_cast<int>(text.size())) == 1;
    return done ? std::move(cipher) : nullptr;
}

bool finish_gcm(const Cipher& cipher) {
    std::string unused(EVP_MAX_BLOCK_LENGTH, '\0');
    int length = 0;
    return EVP_CipherFinal_ex(cipher.get(), bytes_of(unused), &length) == 1;
}

Pkey load_private_key(const Secret& key) {
    return Pkey(EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, bytes_of(key.reveal()),
                                             key.reveal().size()));
}

}  // namespace

Secret derive(const Secret& key, std::string_view purpose) {
    std::string derived(kKeyBytes, '\0');
    // This fails only without memory, and a key of zeroes must never be used.
    if (HMAC(EVP_sha256(), key.reveal().data(), static_cast<int>(key.reveal().size()),
             bytes_of(purpose), purpose.size(), bytes_of(derived), nullptr) == nullptr)
        std::abort();
    return Secret(std::move(derived));
}

Result<std::string> encrypt(const Secret& key, const Secret& plaintext, std::string_view bound_to) {
    const auto nonce = random_secret(kNonceBytes);
    if (!nonce)
        return pass(nonce.error());
    std::string text = plaintext.reveal();
    std::string tag(kTagBytes, '\0');
    const Cipher cipher = run_gcm(key, nonce->reveal(), bound_to, text, true);
    if (!cipher || !finish_gcm(cipher) ||
        EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_GET_TAG, kTagBytes, tag.data()) != 1)
        return fail(Code::internal, "OpenSSL cannot encrypt with AES-256-GCM");
    return nonce->reveal() + text + tag;
}

Result<Secret> decrypt(const Secret& key, std::string_view encrypted, std::string_view bound_to) {
    if (encrypted.size() < kNonceBytes + kTagBytes)
        return fail(Code::invalid, "the ciphertext is truncated");
    std::string text(encrypted.substr(kNonceBytes, encrypted.size() - kNonceBytes - kTagBytes));
    std::string tag(encrypted.substr(encrypted.size() - kTagBytes));
    const Cipher cipher = run_gcm(key, encrypted.substr(0, kNonceBytes), bound_to, text, false);
    if (!cipher ||
        EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_SET_TAG, kTagBytes, tag.data()) != 1 ||
        !finish_gcm(cipher))
        return fail(Code::invalid, "the ciphertext is damaged or belongs to another object");
    return Secret(std::move(text));
}

Result<ExchangeKey> ExchangeKey::generate() {
    auto random = random_secret(kKeyBytes);
    if (!random)
        return pass(random.error());
    ExchangeKey pair;
    pair.private_key_ = std::move(*random);
    pair.public_key_.resize(kKeyBytes);
    std::size_t length = kKeyBytes;
    const Pkey key = load_private_key(pair.private_key_);
    if (!key || EVP_PKEY_get_raw_public_key(key.get(), bytes_of(pair.public_key_), &length) != 1)
        return fail(Code::internal, "OpenSSL cannot generate an X25519 key");
    return pair;
}

Result<Secret> ExchangeKey::agree(std::string_view other_public_key) const {
    const Pkey own = load_private_key(private_key_);
    const Pkey other(EVP_PKEY_new_raw_public_key(
        EVP_PKEY_X25519, nullptr, bytes_of(other_public_key), other_public_key.size()));
    const std::unique_ptr<EVP_PKEY_CTX, Free> context(own ? EVP_PKEY_CTX_new(own.get(), nullptr)
                                                          : nullptr);
    std::string shared(kKeyBytes, '\0');
    std::size_t length = kKeyBytes;
    if (!other || !context || EVP_PKEY_derive_init(context.get()) != 1 ||
        EVP_PKEY_derive_set_peer(context.get(), other.get()) != 1 ||
        EVP_PKEY_derive(context.get(), bytes_of(shared), &length) != 1)
        return fail(Code::invalid, "the public key is not a valid X25519 key");
    return derive(Secret(std::move(shared)), "dnvme key exchange");
}

}  // namespace dnvme::keys
