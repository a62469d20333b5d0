// SPDX-License-Identifier: Apache-2.0
#include "sys/transport/reachability.h"

#include <cerrno>
#include <future>
#include <memory>
#include <mutex>

#include <fmt/format.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/fd.h"
#include "sys/os/kernel_error.h"
#include "sys/os/thread_pool.h"

namespace dnvme::sys {
namespace {

using Addresses = std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)>;

Addresses numeric(const std::string& address, std::uint16_t port) {
    addrinfo hints{};
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &found) != 0)
        found = nullptr;
    return {found, &::freeaddrinfo};
}

/// 0, or an errno.
int try_to_connect(const addrinfo& to, std::chrono::milliseconds timeout) {
    const Fd socket(::socket(to.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!socket.valid())
        return errno;
    if (::connect(socket.get(), to.ai_addr, to.ai_addrlen) == 0)
        return 0;
    if (errno != EINPROGRESS)
        return errno;
    pollfd answer{.fd = socket.get(), .events = POLLOUT, .revents = 0};
    if (::poll(&answer, 1, static_cast<int>(timeout.count())) != 1)
        return ETIMEDOUT;
    int error = 0;
    socklen_t size = sizeof(error);
    ::getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &error, &size);
    return error;
}

}  // namespace

Status probe_portal(const std::string& address, std::uint16_t port,
                    std::chrono::milliseconds timeout) {
    const Addresses to = numeric(address, port);
    const int error = to ? try_to_connect(*to, timeout) : EINVAL;
    if (error == 0)
        return {};
    return refused(error, fmt::format("{} port {}", address, port));
}

bool probe_portals(const std::vector<v1::Portal>& portals, std::chrono::milliseconds timeout) {
    struct Answer {
        std::once_flag first;
        std::promise<void> has_come;
    };
    const auto answer = std::make_shared<Answer>();
    const std::future<void> answered = answer->has_come.get_future();
    for (const v1::Portal& portal : portals) {
        const auto port = static_cast<std::uint16_t>(portal.port());
        start_in_pool([answer, address = portal.address(), port, timeout] {
            const Status answered = probe_portal(address, port, timeout);
            if (answered || answered.error().sys_errno() == ECONNREFUSED)
                std::call_once(answer->first, [&] { answer->has_come.set_value(); });
        });
    }
    return answered.wait_for(timeout) == std::future_status::ready;
}

}  // namespace dnvme::sys
