// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <grpcpp/support/status.h>

#include "base/result.h"

namespace dnvme::store {

/// What a non-OK gRPC status implies about the request.
enum class Verdict {
    refused,  ///< not applied and never will be; the error gives the reason
    expired,  ///< not applied: the authentication token has expired
    unknown,  ///< may have been applied, or may still be; another member may know
};

/// Classifies a status by its code and, where a code is ambiguous, by etcd's message text.
Verdict verdict_on(const grpc::Status& status);

/// Translates a refused request into a store error. Any other status becomes unavailable.
Error to_error(const grpc::Status& status);

}  // namespace dnvme::store
