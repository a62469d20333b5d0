// SPDX-License-Identifier: Apache-2.0
#include "pki/pki.h"

#include <array>
#include <memory>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/unix_time.h"

namespace dnvme::pki {
namespace {

constexpr int kSerialBits = 127;

struct Free {
    void operator()(BIO* object) const { BIO_free(object); }
    void operator()(BIGNUM* object) const { BN_free(object); }
    void operator()(EVP_PKEY* object) const { EVP_PKEY_free(object); }
    void operator()(X509* object) const { X509_free(object); }
    void operator()(X509_EXTENSION* object) const { X509_EXTENSION_free(object); }
    void operator()(unsigned char* memory) const { OPENSSL_free(memory); }
    void operator()(char* memory) const { OPENSSL_free(memory); }
};
template <class T>
using Owned = std::unique_ptr<T, Free>;

/// Clears the error queue of this thread, which gRPC also reads.
tl::unexpected<Error> failure(Code code, const char* what) {
    const char* reason = ERR_reason_error_string(ERR_peek_last_error());
    ERR_clear_error();
    return fail(code, fmt::format("{}: {}", what, reason == nullptr ? "malformed data" : reason));
}

Owned<BIO> reader(const std::string& text) {
    return Owned<BIO>(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

/// Returns what @p write has written, or an empty string if it fails.
template <class Write>
std::string written(const Write& write) {
    const Owned<BIO> memory(BIO_new(BIO_s_mem()));
    char* data = nullptr;
    if (!memory || write(memory.get()) <= 0) {
        return "";
    }
    const auto size = BIO_get_mem_data(memory.get(), &data);
    return {data, static_cast<std::size_t>(size)};
}

/// Without this callback, OpenSSL asks the terminal for the password of an encrypted block.
int no_password(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*data*/) {
    return -1;
}

Owned<X509> read_certificate(const std::string& pem) {
    return Owned<X509>(PEM_read_bio_X509(reader(pem).get(), nullptr, no_password, nullptr));
}

Owned<EVP_PKEY> read_key(const std::string& pem) {
    return Owned<EVP_PKEY>(
        PEM_read_bio_PrivateKey(reader(pem).get(), nullptr, no_password, nullptr));
}

bool add_extensions(X509* certificate, X509* issuer, const Subject& subject) {
    X509V3_CTX context{};
    X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
    const auto add = [&](int id, const std::string& value) {
        const Owned<X509_EXTENSION> one(X509V3_EXT_conf_nid(nullptr, &context, id, value.c_str()));
        return one && X509_add_ext(certificate, one.get(), -1) == 1;
    };
    if (subject.usage == Usage::authority) {
        return add(NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
               add(NID_key_usage, "critical,keyCertSign") &&
               add(NID_subject_key_identifier, "hash");
    }
    std::vector<std::string> purposes;
    if (subject.usage != Usage::client) {
        purposes.emplace_back("serverAuth");
    }
    if (subject.usage != Usage::server) {
        purposes.emplace_back("clientAuth");
    }
    std::vector<std::string> names;
    if (!subject.dns_name.empty()) {
        names.push_back("DNS:" + subject.dns_name);
    }
    if (!subject.address.empty()) {
        names.push_back("IP:" + subject.address);
    }
    return add(NID_key_usage, "critical,digitalSignature") &&
           add(NID_authority_key_identifier, "keyid") &&
           add(NID_ext_key_usage, fmt::format("{}", fmt::join(purposes, ","))) &&
           (names.empty() || add(NID_subject_alt_name, fmt::format("{}", fmt::join(names, ","))));
}

bool fill(X509* certificate, X509* issuer, const Subject& subject, EVP_PKEY* key) {
    const Owned<BIGNUM> serial(BN_new());
    const auto* name = reinterpret_cast<const unsigned char*>(subject.name.c_str());
    return serial && BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
           BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate)) != nullptr &&
           X509_set_version(certificate, X509_VERSION_3) == 1 &&
           ASN1_TIME_set(X509_getm_notBefore(certificate), unix_now() - kDayS) != nullptr &&
           ASN1_TIME_set(X509_getm_notAfter(certificate), subject.expires_unix_s) != nullptr &&
           X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_commonName,
                                      MBSTRING_UTF8, name, -1, -1, 0) == 1 &&
           X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1 &&
           X509_set_pubkey(certificate, key) == 1 && add_extensions(certificate, issuer, subject);
}

}  // namespace

Result<std::string> make_key() {
    const Owned<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
    std::string pem = written([&](BIO* out) {
        return key ? PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr)
                   : 0;
    });
    if (pem.empty()) {
        return failure(Code::internal, "generate a key");
    }
    return pem;
}

Result<std::string> sign(const Identity& issuer, const Subject& subject, const std::string& key) {
    const bool is_root = issuer.certificate.empty();
    const Owned<EVP_PKEY> subject_key = read_key(key);
    const Owned<EVP_PKEY> signing_key = read_key(is_root ? key : issuer.key);
    const Owned<X509> parent = is_root ? nullptr : read_certificate(issuer.certificate);
    if (!subject_key || !signing_key || (!is_root && !parent)) {
        return failure(Code::invalid, "read a key or certificate");
    }
    const Owned<X509> made(X509_new());
    if (!made ||
        !fill(made.get(), is_root ? made.get() : parent.get(), subject, subject_key.get()) ||
        X509_sign(made.get(), signing_key.get(), EVP_sha256()) <= 0) {
        return failure(Code::internal, "sign a certificate");
    }
    return written([&](BIO* out) { return PEM_write_bio_X509(out, made.get()); });
}

Result<Identity> issue(const Identity& issuer, const Subject& subject) {
    return make_key().and_then([&](const std::string& key) {
        return sign(issuer, subject, key).map([&](const std::string& certificate) {
            return Identity{.certificate = certificate, .key = key};
        });
    });
}

Result<Details> inspect(const std::string& certificate) {
    constexpr std::size_t kNameBytes = 256;
    constexpr std::size_t kDigestBytes = 32;
    const Owned<X509> read = read_certificate(certificate);
    std::array<char, kNameBytes> name{};
    std::array<unsigned char, kDigestBytes> digest{};
    std::tm expires{};
    if (!read || X509_digest(read.get(), EVP_sha256(), digest.data(), nullptr) != 1 ||
        ASN1_TIME_to_tm(X509_get0_notAfter(read.get()), &expires) != 1 ||
        X509_NAME_get_text_by_NID(X509_get_subject_name(read.get()), NID_commonName, name.data(),
                                  name.size()) < 0) {
        return failure(Code::invalid, "read a certificate");
    }
    return Details{.name = name.data(),
                   .fingerprint = fmt::format("{:02x}", fmt::join(digest, "")),
                   .expires_unix_s = timegm(&expires)};
}

Result<std::string> to_der(const std::string& pem) {
    char* label = nullptr;
    char* header = nullptr;
    unsigned char* data = nullptr;
    long size = 0;
    if (PEM_read_bio(reader(pem).get(), &label, &header, &data, &size) != 1) {
        return failure(Code::invalid, "read PEM text");
    }
    const Owned<char> own_label(label);
    const Owned<char> own_header(header);
    const Owned<unsigned char> own_data(data);
    return std::string(reinterpret_cast<const char*>(data), static_cast<std::size_t>(size));
}

std::string to_pem(Kind kind, const std::string& der) {
    return written([&](BIO* out) {
        return PEM_write_bio(out, kind == Kind::key ? PEM_STRING_PKCS8INF : PEM_STRING_X509, "",
                             reinterpret_cast<const unsigned char*>(der.data()),
                             static_cast<long>(der.size()));
    });
}

}  // namespace dnvme::pki
