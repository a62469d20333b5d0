// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <utility>

#include <grpcpp/support/status.h>

#include "base/result.h"
#include "dnvme/v1/relay.pb.h"

namespace dnvme::daemon {

/// Converts an error to a gRPC status. See api.proto for the codes.
grpc::Status to_grpc(const Error& error);
/// Converts an error to the answer to a relayed request.
v1::RelayedAnswer to_relayed(const Error& error);

/// Moves a successful @p result to @p out, and returns the gRPC status.
template <class T>
grpc::Status answer(Result<T> result, T& out) {
    if (!result) {
        return to_grpc(result.error());
    }
    out = std::move(*result);
    return grpc::Status::OK;
}

}  // namespace dnvme::daemon
