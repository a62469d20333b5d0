// SPDX-License-Identifier: Apache-2.0
// A host connects once to each attached volume, and one failure does not block other connections.
#include <cerrno>
#include <fstream>
#include <map>
#include <set>
#include <sstream>

#include <gmock/gmock.h>

#include "dnvmectl/output/hosts.h"
#include "fake_daemon.h"
#include "host/connect.h"
#include "views.h"

namespace dnvme::ctl {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

const host::ConnectArguments all_volumes{.volumes = {}, .all = true};

/// A fake of the kernel's NVMe host.
class FakeInitiator : public host::Initiator {
  public:
    Result<std::string> host_nqn() override { return nqn; }
    Result<std::vector<host::Connection>> connections() override { return present; }
    Status connect(const host::Connection& connection, const keys::Secret& secret) override {
        if (!required_secret.empty() && secret.reveal() != required_secret) {
            return host::initiator_error(EKEYREJECTED, "connect");
        }
        if (broken.contains(connection.address)) {
            return fail(Code::internal, "no route to " + connection.address);
        }
        if (twins.contains(connection.address) &&
            std::ranges::count(present, twins.at(connection.address), &host::Connection::address) !=
                0) {
            return fail(Code::internal, "duplicate cntlid");
        }
        present.push_back(connection);
        present.back().host_nqn = nqn;
        secrets[connection.address] = secret.reveal();
        return {};
    }
    bool is_in_use(const std::string& /*subsystem_nqn*/) override { return false; }
    Result<keys::Secret> secret_of(const host::Connection& existing) override {
        return keys::Secret(secrets[existing.address]);
    }
    Status set_secret(const host::Connection& existing, const keys::Secret& secret) override {
        EXPECT_NE(secrets[existing.address], "") << "the kernel cannot add a secret later";
        secrets[existing.address] = secret.reveal();
        changes.push_back("set " + existing.address);
        return {};
    }
    Status replace(const host::Connection& existing, const keys::Secret& secret) override {
        if (secret.reveal() != required_secret) {
            return host::initiator_error(EKEYREJECTED, "reconnect");
        }
        secrets[existing.address] = secret.reveal();
        changes.push_back("replace " + existing.address);
        return {};
    }
    void scan_if_empty(const host::Connection& existing) override {
        scanned.push_back(existing.address);
    }
    Status disconnect(const host::Connection& connection) override {
        std::erase_if(
            present, [&](const host::Connection& c) { return host::same_endpoint(c, connection); });
        has_lost_device |= present.empty();
        return {};
    }

    std::string nqn = "nqn.h1";
    std::vector<host::Connection> present;
    std::vector<std::string> scanned;  ///< addresses
    std::set<std::string> broken;
    std::map<std::string, std::string>
        twins;  ///< the previous address of a controller, by its current one
    bool has_lost_device = false;
    std::string required_secret;
    std::map<std::string, std::string> secrets;  ///< by address
    std::vector<std::string> changes;            ///< calls of set_secret() and replace()
};

class HostConnectTest : public testing::Test {
  protected:
    HostConnectTest() {
        daemon.volume = make_volume_view();
        *daemon.hosts.add_hosts() = make_host_view();
        daemon.hosts.mutable_hosts(0)->add_volumes("v1");
        options.socket = daemon.socket();
    }

    template <class Verb>
    Status run(Verb verb, const host::ConnectArguments& arguments) {
        out.str("");
        std::istringstream in;
        std::ostringstream err;
        const Streams streams{.in = in, .out = out, .err = err};
        auto client = Client::connect(options.socket, options.timeout);
        EXPECT_TRUE(client);
        return verb(*client, initiator, arguments).and_then([&](const host::ConnectReport& report) {
            print_connections(Printer(options, streams), report, arguments.dry_run);
            return report.result;
        });
    }

    void expect_refused(const host::ConnectArguments& arguments, Code code,
                        const std::string& words) {
        const Status done = run(host::connect_host, arguments);
        ASSERT_FALSE(done);
        EXPECT_EQ(done.error().code(), code);
        EXPECT_THAT(done.error().message(), HasSubstr(words));
        EXPECT_THAT(initiator.present, IsEmpty());
    }

    FakeDaemon daemon;
    GlobalOptions options;
    FakeInitiator initiator;
    std::ostringstream out;
};

TEST_F(HostConnectTest, EveryPortalIsConnectedOnce) {
    ASSERT_TRUE(run(host::connect_host, {.volumes = {"v1"}}));
    EXPECT_EQ(out.str(),
              "192.0.2.1:4420, controller 0 of volume v1: connected\n"
              "[2001:db8::1]:4420, controller 0 of volume v1: connected\n");
    ASSERT_THAT(initiator.present, SizeIs(2));
    EXPECT_EQ(initiator.present[0].subsystem_nqn, "nqn.v1");
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    EXPECT_THAT(out.str(), HasSubstr("volume v1: already connected\n"));
    EXPECT_THAT(initiator.present, SizeIs(2));
}

TEST_F(HostConnectTest, NewConnectionsHaveTheDigestSettingOfTheHost) {
    for (const bool digests : {false, true}) {
        initiator.present.clear();
        daemon.hosts.mutable_hosts(0)->mutable_host()->set_digests(digests);
        ASSERT_TRUE(run(host::connect_host, all_volumes));
        EXPECT_EQ(std::ranges::count(initiator.present, digests, &host::Connection::digests), 2);
    }
}

TEST_F(HostConnectTest, ConnectsAndDisconnectsASnapshot) {
    daemon.snapshot = make_volume_view();
    daemon.snapshot.mutable_volume()->set_name("v1@s1");
    daemon.snapshot.mutable_controllers(0)->set_subsystem_nqn("nqn.s1");
    daemon.hosts.mutable_hosts(0)->add_volumes("v1@s1");
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    EXPECT_THAT(initiator.present, SizeIs(4));
    ASSERT_TRUE(run(host::disconnect_host, {.volumes = {"v1@s1"}}));
    EXPECT_THAT(initiator.present,
                testing::AllOf(SizeIs(2), testing::Each(testing::Field(
                                              &host::Connection::subsystem_nqn, "nqn.v1"))));
}

TEST_F(HostConnectTest, ScansExistingLiveConnectionForItsNamespace) {
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    initiator.present.at(0).live = true;
    initiator.present.at(1).live = false;
    initiator.scanned.clear();
    ASSERT_TRUE(run(host::connect_host, {.volumes = {"v1"}, .dry_run = true}));
    EXPECT_THAT(initiator.scanned, IsEmpty());
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    EXPECT_THAT(initiator.scanned, testing::ElementsAre(initiator.present.at(0).address));
}

TEST_F(HostConnectTest, AnotherSpellingOfAnAddressIsTheSamePath) {
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    initiator.present.at(1).address = "2001:DB8:0::0001";
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    ASSERT_THAT(initiator.present, SizeIs(2));
    EXPECT_EQ(initiator.present[1].address, "2001:DB8:0::0001");
}

TEST_F(HostConnectTest, FailedConnectionDoesNotBlockOtherPortals) {
    initiator.broken = {"192.0.2.1"};
    const Status done = run(host::connect_host, all_volumes);
    ASSERT_FALSE(done);
    EXPECT_EQ(done.error().message(), "no route to 192.0.2.1");
    EXPECT_THAT(initiator.present, SizeIs(1));
    EXPECT_EQ(out.str(), "[2001:db8::1]:4420, controller 0 of volume v1: connected\n");
}

TEST_F(HostConnectTest, DisconnectKeepsConnectionsToOtherSubsystems) {
    initiator.present.push_back(
        {.volume = "", .address = "192.0.2.1", .port = 4420, .subsystem_nqn = "nqn.x"});
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    ASSERT_TRUE(run(host::disconnect_host, {.volumes = {"v1"}}));
    EXPECT_THAT(out.str(), HasSubstr("volume v1: disconnected\n"));
    ASSERT_THAT(initiator.present, SizeIs(1)) << "the connection to nqn.x must remain";
    ASSERT_TRUE(run(host::disconnect_host, {.volumes = {"v1"}}));
    EXPECT_THAT(out.str(), HasSubstr("volume v1: not connected\n"));
}

TEST_F(HostConnectTest, RemovesDeadConnectionToFormerController) {
    const host::Connection old{
        .volume = "", .address = "192.0.2.9", .port = 4420, .subsystem_nqn = "nqn.v1"};
    initiator.present = {old, old};
    initiator.present[1].address = "192.0.2.8";
    initiator.present[1].live = false;
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    EXPECT_THAT(out.str(),
                HasSubstr("192.0.2.8:4420, a former controller of volume v1: disconnected: the "
                          "controller was moved or removed\n"));
    ASSERT_THAT(initiator.present, SizeIs(3));
    EXPECT_EQ(initiator.present[0].address, "192.0.2.9") << "a live connection must be kept";
}

host::Connection dead(const std::string& address, std::uint32_t port) {
    return {
        .volume = "", .address = address, .port = port, .subsystem_nqn = "nqn.v1", .live = false};
}

/// Removing the last connection would remove the device and fail queued I/O.
TEST_F(HostConnectTest, TheVolumeIsNeverWithoutAConnection) {
    initiator.present = {dead("192.0.2.8", 4420), dead("192.0.2.9", 4429)};
    initiator.twins = {{"192.0.2.1", "192.0.2.8"}, {"2001:db8::1", "192.0.2.9"}};
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    EXPECT_THAT(
        initiator.present,
        testing::AllOf(SizeIs(2), testing::Each(testing::Field(&host::Connection::live, true))));
    EXPECT_FALSE(initiator.has_lost_device);
}

TEST_F(HostConnectTest, TheLastConnectionIsKeptIfNoOtherCanBeMade) {
    initiator.present = {dead("192.0.2.8", 4420)};
    initiator.broken = {"192.0.2.1", "2001:db8::1"};
    ASSERT_FALSE(run(host::connect_host, all_volumes));
    EXPECT_THAT(out.str(), HasSubstr("192.0.2.8:4420, a former controller of volume v1: kept"));
    EXPECT_FALSE(initiator.has_lost_device);
}

TEST_F(HostConnectTest, DisconnectAlsoRemovesConnectionsToFormerPortals) {
    initiator.present = {
        {.volume = "", .address = "192.0.2.9", .port = 4429, .subsystem_nqn = "nqn.v1"}};
    ASSERT_TRUE(run(host::disconnect_host, {.volumes = {"v1"}}));
    EXPECT_THAT(initiator.present, IsEmpty());
}

TEST_F(HostConnectTest, DisconnectsVolumeThatIsAlreadyDetached) {
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    const auto connected = initiator.present;
    daemon.hosts.mutable_hosts(0)->clear_volumes();
    for (const host::ConnectArguments& arguments :
         {all_volumes, host::ConnectArguments{.volumes = {"v1"}}}) {
        initiator.present = connected;
        ASSERT_TRUE(run(host::disconnect_host, arguments));
        EXPECT_THAT(initiator.present, IsEmpty());
    }
    const Status gone = run(host::disconnect_host, {.volumes = {"v2"}});
    ASSERT_FALSE(gone);
    EXPECT_THAT(gone.error().message(), HasSubstr("'nvme disconnect -n NQN'"));
}

/// The host record may have been deleted while the host was connected.
TEST_F(HostConnectTest, UnknownHostCanDisconnectAndThenGetsNotFound) {
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    daemon.hosts.clear_hosts();
    ASSERT_TRUE(run(host::disconnect_host, all_volumes));
    EXPECT_THAT(initiator.present, IsEmpty());
    const Status again = run(host::disconnect_host, all_volumes);
    ASSERT_FALSE(again);
    EXPECT_EQ(again.error().code(), Code::not_found);
}

TEST_F(HostConnectTest, DryRunConnectsNothing) {
    ASSERT_TRUE(run(host::connect_host, {.volumes = {}, .all = true, .dry_run = true}));
    EXPECT_THAT(out.str(), HasSubstr("connect to 192.0.2.1:4420, controller 0 of volume v1\n"));
    EXPECT_THAT(out.str(), HasSubstr("2 actions; nothing was changed\n"));
    EXPECT_THAT(initiator.present, IsEmpty());
}

TEST_F(HostConnectTest, JsonOutputHasStateAndPortOfConnections) {
    options.output = OutputFormat::json;
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    EXPECT_THAT(out.str(), HasSubstr("\"state\": \"connected\""));
    EXPECT_THAT(out.str(), HasSubstr("\"port\": 4420"));
}

TEST_F(HostConnectTest, RefusesUnattachedVolumeAndUnknownHost) {
    expect_refused({.volumes = {"v2"}}, Code::precondition, "'dnvmectl volume attach v2 h1'");
    initiator.nqn = "nqn.h2";
    expect_refused(all_volumes, Code::not_found, "no host has the NQN of this machine, nqn.h2");
}

constexpr auto kFirstSecret = "DHHC-1:00:first:";
constexpr auto kSecondSecret = "DHHC-1:00:second:";

class HostSecretTest : public HostConnectTest {
  protected:
    ~HostSecretTest() override { std::remove(file.c_str()); }

    void require(const std::string& secret) {
        daemon.hosts.mutable_hosts(0)->mutable_host()->set_authenticates(true);
        daemon.host_secret.set_dhchap_secret(secret);
        initiator.required_secret = secret;
    }
    void connect_and_rotate() {
        require(kFirstSecret);
        ASSERT_TRUE(run(host::connect_host, all_volumes));
        require(kSecondSecret);
    }
    host::ConnectArguments from_file(const std::string& text) {
        std::ofstream(file) << text;
        return {.volumes = {}, .all = true, .secret_file = file};
    }
    void expect_secrets(const std::string& secret) {
        EXPECT_THAT(initiator.secrets,
                    testing::AllOf(SizeIs(2), testing::Each(testing::Pair(testing::_, secret))));
        EXPECT_THAT(out.str(), testing::Not(HasSubstr("DHHC")));
    }

    const std::string file = daemon.socket() + ".secret";
};

TEST_F(HostSecretTest, NewConnectionsUseTheFetchedSecret) {
    require(kFirstSecret);
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    expect_secrets(kFirstSecret);
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    EXPECT_THAT(initiator.changes, IsEmpty());
}

TEST_F(HostSecretTest, ARotatedSecretIsWrittenToTheExistingConnections) {
    connect_and_rotate();
    ASSERT_TRUE(run(host::connect_host, {.volumes = {}, .all = true, .dry_run = true}));
    EXPECT_THAT(out.str(), HasSubstr("update the secret of 192.0.2.1:4420"));
    expect_secrets(kFirstSecret);
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    EXPECT_EQ(out.str(),
              "192.0.2.1:4420, controller 0 of volume v1: secret updated\n"
              "[2001:db8::1]:4420, controller 0 of volume v1: secret updated\n");
    EXPECT_THAT(initiator.changes, testing::ElementsAre("set 192.0.2.1", "set 2001:db8::1"));
    expect_secrets(kSecondSecret);
}

TEST_F(HostSecretTest, ConnectionsWithoutASecretAreReplaced) {
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    require(kFirstSecret);
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    EXPECT_THAT(initiator.changes,
                testing::ElementsAre("replace 192.0.2.1", "replace 2001:db8::1"));
    expect_secrets(kFirstSecret);
}

TEST_F(HostSecretTest, ReconnectReauthenticatesNoLiveConnection) {
    connect_and_rotate();
    initiator.present[0].live = false;
    ASSERT_TRUE(run(host::connect_host, {.volumes = {}, .all = true, .reconnect = true}));
    EXPECT_THAT(initiator.changes, testing::ElementsAre("replace 2001:db8::1", "set 192.0.2.1"));
}

TEST_F(HostSecretTest, ConnectionsOfAnotherHostNqnAreLeftAlone) {
    connect_and_rotate();
    initiator.present[0].host_nqn = "nqn.node";
    ASSERT_TRUE(run(host::connect_host, all_volumes));
    EXPECT_THAT(initiator.changes, testing::ElementsAre("set 2001:db8::1"));
}

TEST_F(HostSecretTest, AWrongSecretFileChangesNoConnection) {
    connect_and_rotate();
    initiator.present[0].live = false;
    const Status done = run(host::connect_host, from_file("DHHC-1:00:wrong:\n"));
    ASSERT_FALSE(done);
    EXPECT_THAT(done.error().message(), HasSubstr("the node rejected the secret of this host"));
    expect_secrets(kFirstSecret);
    ASSERT_TRUE(run(host::connect_host, from_file(kSecondSecret)));
    expect_secrets(kSecondSecret);
}

TEST_F(HostSecretTest, ASecretFileNeedsNoAccessToTheSecret) {
    require(kFirstSecret);
    daemon.host_secret.Clear();
    expect_refused(all_volumes, Code::precondition, "--secret-file");
    for (const char* malformed : {"", "DHHC-1:", "password:", "DHHC-1:00:a,tos=1:"}) {
        expect_refused(from_file(malformed), Code::invalid, "does not contain a DH-HMAC-CHAP");
    }
    ASSERT_TRUE(run(host::connect_host, from_file(std::string(kFirstSecret) + "\n")));
    expect_secrets(kFirstSecret);
}

TEST_F(HostSecretTest, AHostThatDoesNotAuthenticateIgnoresTheFile) {
    ASSERT_TRUE(run(host::connect_host, from_file(kFirstSecret)));
    expect_secrets("");
}

}  // namespace
}  // namespace dnvme::ctl
