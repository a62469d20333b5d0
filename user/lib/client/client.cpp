// SPDX-License-Identifier: Apache-2.0
#include "client/client.h"

#include <cerrno>
#include <cstring>
#include <limits>

#include <fmt/format.h>
#include <grpcpp/create_channel.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace dnvme::api {

namespace {

Error unreachable(const std::string& socket, int error) {
    const char* advice = error == EACCES || error == EPERM
                             ? "run as root or as a member of the socket's group"
                             : "is dnvmed running? See 'systemctl status dnvmed'";
    return {
        Code::unavailable,
        fmt::format("cannot connect to dnvmed on {}: {}: {}", socket, std::strerror(error), advice),
        error};
}

int try_connect(const sockaddr_un& address) {
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return errno;
    }
    const auto* generic = reinterpret_cast<const sockaddr*>(&address);
    const int error = ::connect(fd, generic, sizeof(address)) == 0 ? 0 : errno;
    close(fd);
    return error;
}

/// Tests the socket directly, because gRPC does not report why a connection failed.
Status probe(const std::string& socket) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    if (socket.empty() || socket.size() >= sizeof(address.sun_path)) {
        return fail(Code::invalid,
                    fmt::format("'{}' is not a valid socket path: use 1 to {} characters", socket,
                                sizeof(address.sun_path) - 1));
    }
    std::memcpy(address.sun_path, socket.c_str(), socket.size());
    if (const int error = try_connect(address); error != 0) {
        return tl::unexpected(unreachable(socket, error));
    }
    return {};
}

std::shared_ptr<grpc::Channel> open_channel(const std::string& socket) {
    grpc::ChannelArguments arguments;
    arguments.SetMaxReceiveMessageSize(std::numeric_limits<int>::max());
    return grpc::CreateCustomChannel("unix:" + socket, grpc::InsecureChannelCredentials(),
                                     arguments);
}

Code code_of(grpc::StatusCode code) {
    switch (code) {
        case grpc::StatusCode::INVALID_ARGUMENT:
            return Code::invalid;
        case grpc::StatusCode::NOT_FOUND:
            return Code::not_found;
        case grpc::StatusCode::ALREADY_EXISTS:
            return Code::exists;
        case grpc::StatusCode::FAILED_PRECONDITION:
            return Code::precondition;
        case grpc::StatusCode::RESOURCE_EXHAUSTED:
            return Code::no_space;
        case grpc::StatusCode::ABORTED:
        case grpc::StatusCode::DEADLINE_EXCEEDED:
            return Code::conflict;
        case grpc::StatusCode::UNAVAILABLE:
            return Code::unavailable;
        default:
            return Code::internal;
    }
}

/// Replaces gRPC's internal messages with messages for the user.
std::string message_of(const grpc::Status& status, const std::string& socket) {
    switch (status.error_code()) {
        case grpc::StatusCode::UNAVAILABLE:
            return fmt::format(
                "lost the connection to dnvmed on {} ({}): the result of the request is unknown; "
                "see 'systemctl status dnvmed'",
                socket, status.error_message());
        case grpc::StatusCode::DEADLINE_EXCEEDED:
            return fmt::format(
                "dnvmed on {} did not answer in time: a change that has started continues; check "
                "its result before you retry, or increase --timeout",
                socket);
        case grpc::StatusCode::UNIMPLEMENTED:
            return fmt::format("dnvmed on {} does not support this request: update dnvmed", socket);
        default:
            return status.error_message().empty()
                       ? "dnvmed could not parse the request: check that all text is valid UTF-8"
                       : status.error_message();
    }
}

}  // namespace

Client::Client(const std::string& socket, std::optional<std::chrono::seconds> timeout)
    : socket_(socket),
      timeout_(timeout),
      channel_(open_channel(socket)),
      stub_(v1::Dnvme::NewStub(channel_)) {}

Result<Client> Client::connect(const std::string& socket,
                               std::optional<std::chrono::seconds> timeout) {
    if (auto reached = probe(socket); !reached) {
        return tl::unexpected(reached.error());
    }
    return Client(socket, timeout);
}

Error Client::error_of(const grpc::Status& status) const {
    return {code_of(status.error_code()), message_of(status, socket_)};
}

}  // namespace dnvme::api
