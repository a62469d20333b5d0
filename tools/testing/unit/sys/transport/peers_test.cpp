// SPDX-License-Identifier: Apache-2.0
// Asks the kernel of the machine that runs the tests.
#include "sys/transport/peers.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include "base/fd.h"
#include "sys/transport/addresses.h"

namespace dnvme::sys {
namespace {

using testing::_;
using testing::Contains;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

/// A TCP connection from 127.0.0.1 to a port of this machine.
class Connection {
  public:
    Connection() {
        sockaddr_in address{};
        address.sin_family = AF_INET;
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        socklen_t length = sizeof address;
        auto* generic = reinterpret_cast<sockaddr*>(&address);
        EXPECT_EQ(bind(server_.get(), generic, length), 0);
        EXPECT_EQ(listen(server_.get(), 1), 0);
        EXPECT_EQ(getsockname(server_.get(), generic, &length), 0);
        port_ = ntohs(address.sin_port);
        EXPECT_EQ(connect(client_.get(), generic, length), 0);
    }
    [[nodiscard]] std::uint16_t port() const { return port_; }
    /// They are there when it returns.
    void send(std::size_t bytes) {
        if (!accepted_.valid()) {
            accepted_ = Fd(accept4(server_.get(), nullptr, nullptr, SOCK_CLOEXEC));
        }
        std::string data(bytes, 'x');
        EXPECT_EQ(::send(client_.get(), data.data(), bytes, 0), std::ssize(data));
        EXPECT_EQ(recv(accepted_.get(), data.data(), bytes, MSG_WAITALL), std::ssize(data));
    }
    /// After send().
    void answer(std::size_t bytes) {
        std::string data(bytes, 'x');
        EXPECT_EQ(::send(accepted_.get(), data.data(), bytes, 0), std::ssize(data));
        EXPECT_EQ(recv(client_.get(), data.data(), bytes, MSG_WAITALL), std::ssize(data));
    }

  private:
    const Fd server_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    const Fd client_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    Fd accepted_;
    std::uint16_t port_ = 0;
};

TEST(Peers, AreThoseOfTheGivenPorts) {
    const Connection connection;
    const auto found = connected_peers({connection.port()});
    if (!found) {
        GTEST_SKIP() << found.error().message();
    }
    EXPECT_THAT(*found, ElementsAre(Pair(plan::Endpoint{"127.0.0.1", connection.port()},
                                         ElementsAre(Pair("127.0.0.1", _)))));
    EXPECT_THAT(connected_peers({}).value(), IsEmpty());
}

TEST(Peers, AreGoneWithTheirConnections) {
    std::uint16_t port = 0;
    {
        const Connection connection;
        port = connection.port();
    }
    const auto found = connected_peers({port});
    if (!found) {
        GTEST_SKIP() << found.error().message();
    }
    EXPECT_THAT(*found, IsEmpty());
}

TEST(Peers, HostIsConnectingUntilAQueueHasItsFirstCommand) {
    constexpr std::chrono::milliseconds kLong = std::chrono::hours(1);
    Connection connection;
    const Connection to_another_port;
    const auto seen = [&] {
        return hosts_connecting().map([&](auto ports) { return ports[connection.port()]; });
    };
    if (!seen()) {
        GTEST_SKIP() << seen().error().message();
    }
    EXPECT_LT(seen()->idle_time, kLong);
    connection.send(128);
    connection.answer(128);
    EXPECT_FALSE(seen()->is_unanswered) << "it has asked nothing";
    connection.send(72 + 1024);
    EXPECT_TRUE(seen()->is_unanswered);
    connection.answer(24);
    EXPECT_FALSE(seen()->is_unanswered);
    EXPECT_LT(seen()->idle_time, kLong);
    connection.send(72);
    EXPECT_GT(seen()->idle_time, kLong);
}

TEST(Addresses, AreThoseOfThisMachine) {
    EXPECT_THAT(own_addresses().value(), Contains("127.0.0.1"));
}

}  // namespace
}  // namespace dnvme::sys
