// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <tl/expected.hpp>

namespace dnvme {

/// The category of a failure. Each maps to one gRPC status code and one exit code of dnvmectl.
enum class Code {
    invalid,       ///< the request is malformed
    not_found,     ///< the object does not exist
    exists,        ///< the name or resource is already in use
    precondition,  ///< not possible in the current state; the message says what to do first
    no_space,      ///< not enough space
    conflict,      ///< concurrent modification; retry
    unavailable,   ///< the peer is unreachable
    unknown,       ///< the outcome is unknown; check the state before retrying
    compacted,     ///< the requested history is gone; read the current state
    internal,      ///< the kernel, the store or a library failed
};

/// An error whose message says what failed, where, and what to do. A value type.
class Error {
  public:
    Error(Code code, std::string message, int sys_errno = 0)
        : code_(code), errno_(sys_errno), message_(std::move(message)) {}

    [[nodiscard]] Code code() const { return code_; }
    /// errno of the failed system call; 0 if there was none.
    [[nodiscard]] int sys_errno() const { return errno_; }
    /// The full message, outermost context first: "create volume v1: load table: ...".
    [[nodiscard]] const std::string& message() const { return message_; }

    /// Prefixes the message with @p context, the operation that was in progress.
    [[nodiscard]] Error in(std::string_view context) && {
        message_.insert(0, ": ").insert(0, context);
        return std::move(*this);
    }

  private:
    Code code_;
    int errno_;
    std::string message_;
};

/// Either a value or an Error. Exceptions are used only at start-up and for bugs.
template <class T>
using Result = tl::expected<T, Error>;
using Status = Result<void>;

/// Creates an error result: `return fail(Code::not_found, "volume 'v1' does not exist");`
inline tl::unexpected<Error> fail(Code code, std::string message) {
    return tl::unexpected<Error>(Error(code, std::move(message)));
}

/// Like fail(), with the description of @p sys_errno appended.
tl::unexpected<Error> fail_errno(int sys_errno, std::string message);

/// Propagates an error, prefixed with @p context.
inline tl::unexpected<Error> pass(Error error, std::string_view context) {
    return tl::unexpected<Error>(std::move(error).in(context));
}
inline tl::unexpected<Error> pass(Error error) {
    return tl::unexpected<Error>(std::move(error));
}

}  // namespace dnvme
