// SPDX-License-Identifier: Apache-2.0
#include "access/token.h"

#include <absl/strings/escaping.h>

#include "dnvme/v1/membership.pb.h"
#include "pki/pki.h"

namespace dnvme::daemon {

namespace {

constexpr std::string_view kTokenPrefix = "dnvme1-";

}  // namespace

Result<std::string> encode_token(const v1::ClientContext& context) {
    v1::JoinToken token;
    *token.mutable_endpoints() = context.endpoints();
    for (const auto& [pem, der] :
         {std::pair(&context.ca_certificate(), token.mutable_ca_certificate()),
          std::pair(&context.certificate(), token.mutable_certificate()),
          std::pair(&context.private_key(), token.mutable_private_key())}) {
        auto converted = pki::to_der(*pem);
        if (!converted) {
            return converted;
        }
        *der = std::move(*converted);
    }
    return std::string(kTokenPrefix) + absl::WebSafeBase64Escape(token.SerializeAsString());
}

Result<v1::ClientContext> decode_token(std::string_view token) {
    std::string bytes;
    v1::JoinToken parsed;
    v1::ClientContext context;
    if (token.starts_with(kTokenPrefix) &&
        absl::WebSafeBase64Unescape(std::string(token.substr(kTokenPrefix.size())), &bytes) &&
        parsed.ParseFromString(bytes)) {
        *context.mutable_endpoints() = parsed.endpoints();
        context.set_ca_certificate(pki::to_pem(pki::Kind::certificate, parsed.ca_certificate()));
        context.set_certificate(pki::to_pem(pki::Kind::certificate, parsed.certificate()));
        context.set_private_key(pki::to_pem(pki::Kind::key, parsed.private_key()));
    }
    if (context.endpoints().empty() || parsed.private_key().empty() ||
        !pki::inspect(context.ca_certificate()) || !pki::inspect(context.certificate())) {
        return fail(Code::invalid,
                    "the token is damaged or incomplete: copy the whole output of 'dnvmectl "
                    "cluster token'");
    }
    return context;
}

}  // namespace dnvme::daemon
