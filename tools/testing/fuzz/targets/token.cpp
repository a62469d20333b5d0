// SPDX-License-Identifier: Apache-2.0
// Join tokens and the certificates in them. The input is used as a token, and as the bytes that a
// token encodes.
#include "access/token.h"

#include <absl/strings/escaping.h>

#include "pki/pki.h"
#include "target.h"

namespace dnvme::fuzz {

namespace {

constexpr std::string_view kPrefix = "dnvme1-";

void decode(std::string_view token) {
    const auto context = daemon::decode_token(token);
    if (!context) {
        require(context.error().code() == Code::invalid, context.error().message());
        return;
    }
    if (const auto encoded = daemon::encode_token(*context)) {
        const auto again = daemon::decode_token(*encoded);
        require(again && again->SerializeAsString() == context->SerializeAsString(),
                "the token changes when it is encoded again");
    }
}

}  // namespace

std::vector<std::string> seeds() {
    const auto authority = pki::issue({}, {.name = "ca", .usage = pki::Usage::authority}).value();
    const auto client = pki::issue(authority, {.name = "token"}).value();
    v1::ClientContext context;
    context.add_endpoints("192.0.2.1:4419");
    context.set_ca_certificate(authority.certificate);
    context.set_certificate(client.certificate);
    context.set_private_key(client.key);
    const std::string token = daemon::encode_token(context).value();
    std::string bytes;
    require(absl::WebSafeBase64Unescape(token.substr(kPrefix.size()), &bytes), token);
    return {token, bytes};
}

std::string mutate(std::string input, Random& /*random*/) {
    return mutate_bytes(std::move(input));
}

void run(std::string_view input) {
    decode(input);
    decode(std::string(kPrefix) + absl::WebSafeBase64Escape(std::string(input)));
}

}  // namespace dnvme::fuzz
