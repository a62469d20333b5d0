// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "dnvme/v1/access.pb.h"

/// A join token is a client context in one word. See v1::JoinToken. Pure.
namespace dnvme::daemon {

/// Errors: invalid (a field of @p context is not PEM).
Result<std::string> encode_token(const v1::ClientContext& context);
/// Errors: invalid. The message does not contain the token.
Result<v1::ClientContext> decode_token(std::string_view token);

}  // namespace dnvme::daemon
