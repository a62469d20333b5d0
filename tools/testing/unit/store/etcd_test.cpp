// SPDX-License-Identifier: Apache-2.0
// The etcd client with killed, frozen and restarted members, users, TLS and a full database.
#include "store/etcd.h"

#include <atomic>
#include <chrono>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "etcd_server.h"
#include "files.h"
#include "store/codec.h"
#include "watching.h"

namespace dnvme::store {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::AnyOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

/// An endpoint without a listener.
constexpr const char* kNowhere = "http://127.0.0.1:1";

std::unique_ptr<Store> open(const EtcdOptions& options) {
    auto store = open_etcd(options);
    EXPECT_TRUE(store) << store.error().message();
    return std::move(*store);
}

std::int64_t put(Store& store, const std::string& key, const std::string& value) {
    const auto revision = store.transact({}, {{.key = key, .value = value}});
    EXPECT_TRUE(revision) << revision.error().message();
    return revision.value_or(-1);
}

/// Retries the write, for a store whose timeout may be too short on a loaded machine.
void put_at_last(Store& store, const std::string& key, const std::string& value) {
    const auto deadline = std::chrono::steady_clock::now() + kLong;
    while (std::chrono::steady_clock::now() < deadline) {
        if (store.transact({}, {{.key = key, .value = value}})) {
            return;
        }
    }
    ADD_FAILURE() << "nothing could be written in " << kLong.count() << " ms";
}

std::string value_of(Store& store, const std::string& key) {
    const auto snapshot = store.list(key);
    EXPECT_TRUE(snapshot) << snapshot.error().message();
    const auto entries = snapshot.value_or(Snapshot{}).entries;
    return entries.empty() ? "" : entries[0].value;
}

std::vector<std::string> values(const std::vector<Event>& events) {
    std::vector<std::string> values;
    values.reserve(events.size());
    for (const Event& event : events) {
        values.push_back(event.value.value_or("gone"));
    }
    return values;
}

TEST(EtcdOptions, RejectsEndpointsThatAreNotUrls) {
    for (const char* wrong :
         {"", "10.0.0.1:2379", "http://10.0.0.1", "ftp://a:1", "http://a:1/b"}) {
        const auto store = open_etcd({.endpoints = {wrong}, .client = "n1"});
        ASSERT_FALSE(store) << wrong;
        EXPECT_EQ(store.error().code(), Code::invalid);
        EXPECT_THAT(store.error().message(), HasSubstr("https://address:port"));
    }
    EXPECT_FALSE(open_etcd({.endpoints = {}, .client = "n1"}));
}

TEST(EtcdOptions, MissingCertificateIsNamed) {
    const auto store =
        open_etcd({.endpoints = {"https://[::1]:2379"}, .client = "n1", .ca_file = "/no/ca.pem"});
    ASSERT_FALSE(store);
    EXPECT_THAT(store.error().message(), HasSubstr("read /no/ca.pem: No such file or directory"));
}

TEST(EtcdOptions, UnreachableEndpointReturnsUnavailable) {
    const auto store =
        open({.endpoints = {kNowhere}, .client = "n1", .timeout = milliseconds(300)});
    const auto listed = store->list("");
    ASSERT_FALSE(listed);
    EXPECT_EQ(listed.error().code(), Code::unavailable);
    EXPECT_THAT(listed.error().message(), HasSubstr(kNowhere));
    EXPECT_EQ(store->transact({}, {{.key = "a", .value = "1"}}).error().code(), Code::unavailable);
    EXPECT_EQ(store->watch("", 1)->next(milliseconds(300)).error().code(), Code::unavailable);
}

class Etcd : public testing::Test {
  protected:
    void SetUp() override {
        if (!has_etcd()) {
            GTEST_SKIP() << "no etcd: install the package etcd-server";
        }
    }

    TempDir directory_;
};

TEST_F(Etcd, SkipsUnreachableEndpoint) {
    const EtcdServers servers(directory_ / "", 1);
    EtcdOptions options = servers.options("n1");
    options.endpoints.insert(options.endpoints.begin(), kNowhere);
    const auto store = open(options);
    const auto watch = store->watch("", 1);
    put(*store, "a", "1");
    EXPECT_THAT(values(events_of(*watch, 1)), ElementsAre("1"));
}

TEST_F(Etcd, WriteFailsAfterSecondClientUsesSameName) {
    const EtcdServers servers(directory_ / "", 1);
    const auto first = open(servers.options("n1"));
    const auto other = open(servers.options("n2"));
    put(*first, "a", "1");
    put(*other, "a", "2");
    put(*first, "a", "3");
    const auto second = open(servers.options("n1"));
    put(*second, "a", "4");
    const auto written = first->transact({}, {{.key = "a", .value = "5"}});
    ASSERT_FALSE(written);
    EXPECT_EQ(written.error().code(), Code::precondition);
    EXPECT_THAT(written.error().message(), HasSubstr("another daemon writes to the store as 'n1'"));
    EXPECT_EQ(value_of(*first, "a"), "4");
}

TEST_F(Etcd, FullDatabaseRefusesAndChangesNothing) {
    const EtcdServers servers(directory_ / "", 1, {"--quota-backend-bytes", "4194304"});
    const auto store = open(servers.options("n1"));
    const std::string large(512 << 10, 'x');
    put(*store, "first", "1");
    Result<std::int64_t> written = 0;
    std::size_t count = 0;
    while (written && count < 100) {
        written = store->transact({}, {{.key = "k" + std::to_string(count++), .value = large},
                                       {.key = "first", .value = std::to_string(count)}});
    }
    ASSERT_FALSE(written);
    EXPECT_EQ(written.error().code(), Code::no_space);
    EXPECT_THAT(written.error().message(), HasSubstr("etcdctl alarm disarm"));
    EXPECT_EQ(store->list("k")->entries.size(), count - 1);
    EXPECT_EQ(store->transact({}, {{.key = "b", .value = "1"}}).error().code(), Code::no_space);
    EXPECT_EQ(value_of(*store, "b"), "");
}

TEST_F(Etcd, AuthenticatesWithPasswordAndRenewsExpiredToken) {
    EtcdServers servers(directory_ / "", 1, {"--auth-token-ttl", "1", "--bcrypt-cost", "4"});
    servers.set_password("secret");
    EtcdOptions options = servers.options("n1");
    const auto nobody = open(options)->list("");
    ASSERT_FALSE(nobody);
    EXPECT_EQ(nobody.error().code(), Code::precondition);
    EXPECT_THAT(nobody.error().message(), HasSubstr("requires a user"));
    options.user = "root";
    options.password = "wrong";
    EXPECT_THAT(open(options)->list("").error().message(), HasSubstr("password is wrong"));
    options.password = "secret";
    const auto store = open(options);
    const auto watch = store->watch("a", 1);
    put(*store, "a", "1");
    std::this_thread::sleep_for(seconds(3));  // the auth token expires after one second
    put(*store, "a", "2");
    EXPECT_THAT(values(events_of(*watch, 2)), ElementsAre("1", "2"));
    EXPECT_TRUE(store->keep_alive(store->grant(seconds(60)).value()));
}

TEST_F(Etcd, UserIsRefusedIfAuthenticationIsDisabled) {
    const EtcdServers servers(directory_ / "", 1);
    EtcdOptions options = servers.options("n1");
    options.user = "root";
    const auto listed = open(options)->list("");
    ASSERT_FALSE(listed);
    EXPECT_EQ(listed.error().code(), Code::precondition);
    EXPECT_THAT(listed.error().message(), HasSubstr("etcd has no users"));
}

TEST_F(Etcd, MutualTlsWorksOnlyWithClientCertificate) {
    const Pem pem(directory_ / "");
    const EtcdServers servers(directory_ / "", 1, {}, &pem);
    EtcdOptions options = servers.options("n1");
    options.ca_file = pem.ca;
    options.cert_file = pem.cert;
    options.key_file = pem.key;
    const auto store = open(options);
    put(*store, "a", "1");
    EXPECT_EQ(value_of(*store, "a"), "1");

    options.timeout = seconds(2);
    options.cert_file.clear();
    options.key_file.clear();
    EXPECT_EQ(open(options)->list("").error().code(), Code::unavailable) << "without a certificate";
    options.endpoints[0].replace(0, 5, "http");
    EXPECT_EQ(open(options)->list("").error().code(), Code::unavailable) << "without TLS";
}

/// Formats the result of a list call as one string, for comparisons.
std::string words(const Result<Snapshot>& listed) {
    if (!listed) {
        return listed.error().message();
    }
    std::string words = fmt::format("revision {}\n", listed->revision);
    for (const Entry& entry : listed->entries) {
        words += fmt::format("{}={} at {} under {}\n", entry.key, entry.value, entry.mod_revision,
                             entry.lease);
    }
    return words;
}

/// Expects that the cached list of @p store equals the list that a new client reads.
void expect_whole(Store& store, const EtcdServers& servers) {
    EXPECT_EQ(words(store.list(kRoot)), words(open(servers.options("fresh"))->list(kRoot)));
}

/// Returns random writes and deletions of four keys below kRoot.
std::vector<Write> some_writes(std::mt19937& random, int round) {
    std::vector<Write> writes;
    for (const char* name : {"a", "b", "c", "d"}) {
        std::optional<std::string> value = std::to_string(round);
        if (random() % 3 == 0) {
            value.reset();
        }
        if (random() % 3 != 0) {
            writes.push_back({.key = std::string(kRoot) + name, .value = value});
        }
    }
    return writes;
}

TEST_F(Etcd, CachedListIncludesAllChangesSincePreviousList) {
    const EtcdServers servers(directory_ / "", 1);
    const auto store = open(servers.options("n1"));
    const auto other = open(servers.options("n2"));
    expect_whole(*store, servers);
    std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the same each time
    for (int round = 0; round < 60; ++round) {
        ASSERT_TRUE((round % 2 == 0 ? *store : *other).transact({}, some_writes(random, round)));
        if (random() % 2 == 0) {
            expect_whole(*store, servers);
        }
    }
    const auto lease = other->grant(seconds(60));
    ASSERT_TRUE(lease);
    ASSERT_TRUE(
        other->transact({}, {{.key = std::string(kRoot) + "a", .value = "x", .lease = *lease}}));
    expect_whole(*store, servers);
    ASSERT_TRUE(other->revoke(*lease));
    expect_whole(*store, servers);
}

/// Reads from @p watch until it has delivered all changes up to @p revision.
void follow(Watch& watch, std::int64_t revision) {
    while (next_changes(watch).revision < revision && !testing::Test::HasFailure()) {
    }
}

TEST_F(Etcd, ListServesWatchedRevisionsWithoutContactingEtcd) {
    EtcdServers servers(directory_ / "", 1);
    const auto store = open(servers.options("n1"));
    const auto other = open(servers.options("n2"));
    const auto watch = store->watch(kRoot, store->list(kRoot)->revision + 1);
    std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the same each time
    int checked = 0;
    for (int round = 0; round < 30; ++round) {
        ASSERT_TRUE(other->transact({}, some_writes(random, round)));
        if (random() % 3 == 0) {
            expect_whole(*store, servers);  // ahead of the watch
        }
        const std::int64_t revision = put(*other, std::string(kRoot) + "e", "1");
        follow(*watch, revision);
        if (random() % 3 != 0) {
            const std::string whole = words(other->list(kRoot));
            servers.stop(0);
            ASSERT_EQ(words(store->list_at_least(kRoot, revision)), whole);
            servers.resume(0);
            ++checked;
        }
    }
    EXPECT_GT(checked, 0);
}

TEST_F(Etcd, ListFetchesRevisionsThatNoWatchDelivered) {
    const EtcdServers servers(directory_ / "", 1);
    const auto store = open(servers.options("n1"));
    const auto other = open(servers.options("n2"));
    expect_whole(*store, servers);
    const std::int64_t missed = put(*other, std::string(kRoot) + "a", "before the watch");
    const auto watch = store->watch(kRoot, missed + 1);
    for (const char* name : {"b", "c"}) {
        const std::int64_t heard = put(*other, std::string(kRoot) + name, "heard");
        follow(*watch, heard);
        EXPECT_EQ(words(store->list_at_least(kRoot, heard)), words(other->list(kRoot)));
    }
    const std::int64_t silence = put(*other, std::string(kRoot) + "d", "not heard yet");
    EXPECT_EQ(words(store->list_at_least(kRoot, silence)), words(other->list(kRoot)));
}

/// Restores an old copy of etcd's data directory. New writes then raise the revision past its
/// previous value.
TEST_F(Etcd, ListDropsCacheAfterDataDirectoryIsRolledBack) {
    const std::string key = std::string(kRoot) + "a";
    EtcdServers servers(directory_ / "", 1);
    const auto store = open(servers.options("n1"));
    const auto watch = store->watch(kRoot, 1);
    put(*store, key, "old");
    EXPECT_THAT(values(events_of(*watch, 1)), ElementsAre("old"));
    servers.kill(0);
    EXPECT_EQ(watch->next(milliseconds(1000)).error().code(), Code::unavailable);
    const std::string data = directory_ / "0";
    std::filesystem::copy(data, directory_ / "kept", std::filesystem::copy_options::recursive);
    servers.start(0);
    put(*store, key, "new");
    EXPECT_THAT(values(events_of(*watch, 1)), ElementsAre("new"));
    expect_whole(*store, servers);
    servers.kill(0);
    EXPECT_EQ(watch->next(milliseconds(1000)).error().code(), Code::unavailable);
    std::filesystem::remove_all(data);
    std::filesystem::rename(directory_ / "kept", data);
    servers.start(0);
    for (int i = 0; i < 10; ++i) {
        put(*open(servers.options("n2")), std::string(kRoot) + "b", "1");
    }
    EXPECT_THAT(words(store->list_at_least(kRoot, 1)), HasSubstr("a=old"));
    expect_whole(*store, servers);
    EXPECT_EQ(value_of(*store, key), "old");
}

TEST_F(Etcd, WatchResumesAfterMemberRestart) {
    EtcdServers servers(directory_ / "", 1);
    const auto store = open(servers.options("n1"));
    const auto watch = store->watch("a", 1);
    put(*store, "a", "1");
    EXPECT_THAT(values(events_of(*watch, 1)), ElementsAre("1"));
    servers.kill(0);
    EXPECT_EQ(watch->next(milliseconds(1000)).error().code(), Code::unavailable);
    servers.start(0);
    put(*store, "a", "2");
    put(*store, "a", "3");
    EXPECT_THAT(values(events_of(*watch, 2)), ElementsAre("2", "3"));
}

TEST_F(Etcd, WatchDoesNotMissDeletionAtCompactedRevision) {
    EtcdServers servers(directory_ / "", 1);
    const auto store = open(servers.options("n1"));
    put(*store, "a", "1");
    const auto erased = store->transact({}, {{.key = "a", .value = std::nullopt}});
    ASSERT_TRUE(erased);
    put(*store, "b", "1");
    ASSERT_TRUE(store->compact(*erased + 1));
    EXPECT_EQ(first_error(*store->watch("a", *erased)).code(), Code::compacted);
}

TEST_F(Etcd, WatchFailsIfMissedRevisionsWereCompacted) {
    EtcdServers servers(directory_ / "", 1);
    const auto store = open(servers.options("n1"));
    const auto watch = store->watch("a", 1);
    put(*store, "a", "1");
    EXPECT_THAT(values(events_of(*watch, 1)), ElementsAre("1"));
    servers.kill(0);
    servers.start(0);
    for (const char* value : {"2", "3", "4"}) {
        put(*store, "a", value);
    }
    ASSERT_TRUE(store->compact(store->list("")->revision));
    EXPECT_EQ(first_error(*watch).code(), Code::compacted);
    const auto snapshot = store->list("a");
    EXPECT_EQ(snapshot->entries.at(0).value, "4");
    const auto again = store->watch("a", snapshot->revision + 1);
    put(*store, "a", "5");
    EXPECT_THAT(values(events_of(*again, 1)), ElementsAre("5"));
}

/// Increments a counter by compare and swap, and records the acknowledged revisions.
struct Adder {
    explicit Adder(const EtcdOptions& options) : store(open(options)) {}

    void add_until(const std::atomic<bool>& ended) {
        while (!ended) {
            const auto snapshot = store->list("n");
            if (!snapshot || snapshot->entries.size() != 1) {
                continue;
            }
            const Entry& entry = snapshot->entries[0];
            const auto swapped = store->transact(
                {{.key = "n", .mod_revision = entry.mod_revision}},
                {{.key = "n", .value = std::to_string(std::stoi(entry.value) + 1)}});
            if (swapped) {
                revisions.push_back(*swapped);
                ++added;
            } else if (swapped.error().code() != Code::conflict) {
                ADD_FAILURE() << swapped.error().message();
            }
        }
    }

    std::unique_ptr<Store> store;
    std::atomic<std::size_t> added = 0;
    std::vector<std::int64_t> revisions;
};

void wait_for_more(const Adder& adder, std::size_t more) {
    const std::size_t target = adder.added + more;
    const auto deadline = std::chrono::steady_clock::now() + 2 * kLong;
    while (adder.added < target) {
        ASSERT_LT(std::chrono::steady_clock::now(), deadline);
        std::this_thread::sleep_for(milliseconds(10));
    }
}

// Each addition is done once, by one of the racing writers, and none that was acknowledged is lost.
TEST_F(Etcd, LeaderCrashNeitherLosesNorDuplicatesWrites) {
    EtcdServers servers(directory_ / "", 3);
    Adder first(servers.options("n1"));
    Adder second(servers.options("n2"));
    put(*first.store, "n", "0");
    const auto watch = first.store->watch("n", first.store->list("")->revision + 1);
    std::atomic<bool> ended = false;
    std::thread one([&] { first.add_until(ended); });
    std::thread two([&] { second.add_until(ended); });
    wait_for_more(first, 5);
    wait_for_more(second, 5);
    servers.kill(servers.leader());
    wait_for_more(first, 5);
    wait_for_more(second, 5);
    ended = true;
    one.join();
    two.join();
    std::set<std::int64_t> revisions(first.revisions.begin(), first.revisions.end());
    revisions.insert(second.revisions.begin(), second.revisions.end());
    const std::size_t sum = first.added + second.added;
    EXPECT_EQ(revisions.size(), sum) << "two writes were acknowledged with the same revision";
    EXPECT_EQ(value_of(*first.store, "n"), std::to_string(sum));
    const auto events = events_of(*watch, sum);
    ASSERT_EQ(events.size(), sum);
    EXPECT_EQ(events.front().value, "1");
    EXPECT_EQ(events.back().value, std::to_string(sum));
}

// A frozen member must not apply the requests that it has queued when it resumes.
TEST_F(Etcd, FrozenMemberIsSkippedAndAppliesNoLateWrite) {
    EtcdServers servers(directory_ / "", 3);
    EtcdOptions options = servers.options("n1");
    options.attempt_timeout = seconds(2);
    options.keepalive = seconds(6);
    const auto idle = open(options);
    const auto alone = idle->watch("a", 1);
    options.keepalive = seconds(3600);  // the watch fails over with the other requests
    const auto store = open(options);
    const auto watch = store->watch("a", 1);
    put(*store, "a", "1");
    EXPECT_THAT(values(events_of(*watch, 1)), ElementsAre("1"));
    EXPECT_THAT(values(events_of(*alone, 1)), ElementsAre("1"));
    servers.stop(0);
    put(*store, "a", "2");
    EXPECT_THAT(values(events_of(*watch, 1)), ElementsAre("2"));
    EXPECT_THAT(values(events_of(*alone, 1)), ElementsAre("2"));
    servers.resume(0);
    servers.leader();
    put(*store, "a", "3");
    EXPECT_THAT(values(events_of(*watch, 1)), ElementsAre("3"));
    EXPECT_THAT(quiet_changes(*watch).events, IsEmpty());
}

// A minority of the members commits nothing. A pending transaction may commit once the quorum is
// back, but not after the next transaction of the same client.
TEST_F(Etcd, WriteWithoutQuorumReportsUnknownOutcome) {
    EtcdServers servers(directory_ / "", 3);
    EtcdOptions options = servers.options("n1");
    options.timeout = seconds(5);
    options.attempt_timeout = seconds(2);
    const auto store = open(options);
    const auto patient = open(servers.options("n2"));
    put(*patient, "a", "1");
    put(*store, "b", "1");
    servers.kill(0);
    servers.kill(1);
    EXPECT_EQ(store->list("").error().code(), Code::unavailable);
    const auto written = store->transact({}, {{.key = "a", .value = "2"}});
    ASSERT_FALSE(written);
    EXPECT_EQ(written.error().code(), Code::unknown);
    EXPECT_THAT(written.error().message(), HasSubstr("check the state before you try again"));
    EXPECT_EQ(store->transact({}, {{.key = "a", .value = "3"}}).error().code(), Code::unavailable);
    servers.start(0);
    put(*patient, "c", "1");
    put_at_last(*store, "b", "2");
    const std::string settled = value_of(*patient, "a");
    EXPECT_THAT(settled, AnyOf("1", "2"));
    servers.start(1);
    servers.leader();
    put_at_last(*store, "b", "3");
    EXPECT_EQ(value_of(*patient, "a"), settled);
}

}  // namespace
}  // namespace dnvme::store
