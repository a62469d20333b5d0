// SPDX-License-Identifier: Apache-2.0
// The discovery server, on loopback addresses.
#include <arpa/inet.h>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <sys/socket.h>

#include "discovery/server.h"
#include "host_pdus.h"

namespace dnvme::daemon::discovery {
namespace {

using namespace std::chrono_literals;

constexpr std::uint16_t kTestPort = 8009;

sockaddr_in socket_address(const std::string& address, std::uint16_t port) {
    sockaddr_in result{};
    result.sin_family = AF_INET;
    result.sin_port = htons(port);
    inet_pton(AF_INET, address.c_str(), &result.sin_addr);
    return result;
}

/// A blocking client.
class DiscoveryClient {
  public:
    DiscoveryClient(const std::string& from, const std::string& to)
        : socket_(socket(AF_INET, SOCK_STREAM, 0)) {
        const sockaddr_in local = socket_address(from, 0);
        const sockaddr_in remote = socket_address(to, kTestPort);
        const timeval limit{.tv_sec = 120, .tv_usec = 0};
        setsockopt(socket_.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
        EXPECT_EQ(bind(socket_.get(), reinterpret_cast<const sockaddr*>(&local), sizeof(local)), 0);
        EXPECT_EQ(
            connect(socket_.get(), reinterpret_cast<const sockaddr*>(&remote), sizeof(remote)), 0);
    }

    /// Returns false if the server has closed the connection.
    bool start(const std::string& nqn) {
        for (const std::string& pdu :
             {host::initialise(), host::connect(nqn), host::enable(), host::enable_notices()}) {
            if (ask(pdu).empty()) {
                return false;
            }
        }
        return true;
    }
    bool is_open() { return !ask(host::keep_alive()).empty(); }
    bool wait_for_notice() { return !ask(host::request_event()).empty(); }
    std::uint64_t path_count() {
        const std::string data = ask(host::get_log(0, 16));
        receive_pdu();
        return get<std::uint64_t>(data, 24 + 8);
    }

  private:
    std::string ask(const std::string& pdu) {
        send(socket_.get(), pdu.data(), pdu.size(), MSG_NOSIGNAL);
        return receive_pdu();
    }
    std::string receive(std::size_t count) {
        std::string bytes(count, '\0');
        return recv(socket_.get(), bytes.data(), count, MSG_WAITALL) == std::ssize(bytes) ? bytes
                                                                                          : "";
    }
    std::string receive_pdu() {
        const std::string header = receive(8);
        return header.empty() ? "" : header + receive(get<std::uint32_t>(header, 4) - 8);
    }

    Fd socket_;
};

class DiscoveryServer : public testing::Test {
  protected:
    void start(Server::Limits limits) {
        server_.emplace(
            [this](const std::set<std::string>& /*nqns*/) {
                MutexLock lock(mutex_);
                return listings_;
            },
            limits);
        server_->listen_on({address_}, kTestPort);
        ASSERT_TRUE(server_->listening());
    }
    void list(Result<Listings> listings) {
        MutexLock lock(mutex_);
        listings_ = std::move(listings);
    }
    DiscoveryClient client(int source = 1) const {
        return {fmt::format("127.0.0.{}", source), address_};
    }

    const Path path_{"nqn.v1", "192.0.2.1", 4420};
    /// Tests run in parallel.
    const std::string address_ =
        fmt::format("127.{}.{}.{}", 1 + (getpid() >> 16), (getpid() >> 8) & 255, getpid() & 255);
    Mutex mutex_;
    Result<Listings> listings_ DNVME_GUARDED_BY(mutex_) = Listings{{"nqn.h1", {}}};
    std::optional<Server> server_;
};

TEST_F(DiscoveryServer, NotifiesAHostOfItsOwnChange) {
    start({.first_check = 1h, .longest_check = 1h});
    DiscoveryClient first = client();
    DiscoveryClient second = client();
    ASSERT_TRUE(first.start("nqn.h1") && second.start("nqn.h2"));
    list(Listings{{"nqn.h1", {.paths = {path_}}}});
    server_->refresh({.nqns = {"nqn.h1", "nqn.h2"}});
    ASSERT_TRUE(first.wait_for_notice());
    EXPECT_EQ(first.path_count(), 1U);
    EXPECT_EQ(second.path_count(), 0U);
}

TEST_F(DiscoveryServer, RepeatsTheNoticeWhileAPathIsMissing) {
    list(Listings{{"nqn.h1", {.paths = {path_}, .lacks_path = true}}});
    start({.first_check = 1ms, .longest_check = 2ms});
    DiscoveryClient host = client();
    ASSERT_TRUE(host.start("nqn.h1"));
    for (int i = 0; i < 3; ++i) {
        EXPECT_TRUE(host.wait_for_notice());
    }
}

TEST_F(DiscoveryServer, KeepsTheLogWhenTheRecordsAreUnreadable) {
    list(Listings{{"nqn.h1", {.paths = {path_}}}});
    start({});
    DiscoveryClient host = client();
    ASSERT_TRUE(host.start("nqn.h1"));
    list(fail(Code::precondition, "damaged"));
    server_->refresh({.all = true});
    EXPECT_TRUE(host.is_open());
    EXPECT_EQ(host.path_count(), 1U);
}

TEST_F(DiscoveryServer, StrangersCannotCrowdOutAHost) {
    start({.connections = 4});
    DiscoveryClient host = client(1);
    ASSERT_TRUE(host.start("nqn.h1"));
    std::vector<DiscoveryClient> strangers;
    for (int source = 2; source < 12; ++source) {
        ASSERT_TRUE(strangers.emplace_back(client(source)).start("nqn.stranger"));
    }
    EXPECT_EQ(std::ranges::count_if(strangers, &DiscoveryClient::is_open), 3);
    EXPECT_TRUE(host.is_open());
    EXPECT_TRUE(client(20).start("nqn.h1"));
}

TEST_F(DiscoveryServer, CopiedNqnGetsOnlyTheShareOfItsAddress) {
    start({.connections = 4, .connections_per_address = 2});
    DiscoveryClient host = client(1);
    ASSERT_TRUE(host.start("nqn.h1"));
    std::vector<DiscoveryClient> copies;
    for (int i = 0; i < 10; ++i) {
        ASSERT_TRUE(copies.emplace_back(client(2)).start("nqn.h1"));
    }
    EXPECT_EQ(std::ranges::count_if(copies, &DiscoveryClient::is_open), 2);
    EXPECT_TRUE(host.is_open());
}

TEST_F(DiscoveryServer, RefusesAConnectionWhenAllBelongToHosts) {
    start({.connections = 1});
    DiscoveryClient host = client(1);
    ASSERT_TRUE(host.start("nqn.h1"));
    EXPECT_FALSE(client(2).start("nqn.h1"));
    EXPECT_TRUE(host.is_open());
}

TEST_F(DiscoveryServer, ReportsABusyPort) {
    start({});
    Server second([](const auto& /*nqns*/) { return Listings(); }, {});
    second.listen_on({address_}, kTestPort);
    EXPECT_EQ(second.listening().error().sys_errno(), EADDRINUSE);
    server_.reset();
    second.listen_on({address_}, kTestPort);
    EXPECT_TRUE(second.listening());
}

}  // namespace
}  // namespace dnvme::daemon::discovery
