// SPDX-License-Identifier: Apache-2.0
// Records, statuses and requests with one corrupted field. All daemons read the same records, so a
// record that crashes one daemon crashes all and prevents every failover. The tests try a sample of
// the corruptions, or all if DNVME_TEST_SOAK is set.
#include <array>
#include <csignal>
#include <cstdlib>
#include <iostream>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>
#include <sys/wait.h>
#include <unistd.h>

#include "api/inventory.h"
#include "cluster.h"
#include "corrupt.h"
#include "data_path.h"
#include "ha/failover.h"
#include "ha/owner_choice.h"
#include "model/leg_sets.h"
#include "model/topology.h"
#include "planner_for.h"
#include "rebalance/node_rebalance.h"
#include "requests.h"
#include "status/cluster_events.h"
#include "status/cluster_status.h"
#include "status/jobs.h"
#include "status/view.h"
#include "store/codec.h"

namespace dnvme::lives {
namespace {

/// The sample contains one in this many corruptions of a message.
constexpr unsigned kSampled = 47;
/// The sample always contains these corruptions, which have caused failures before.
constexpr std::array kOnceHarmful{
    "legs is missing",    "legs has its last twice", "legs.members is missing", "owner = 3",
    "devices is missing", "parts is missing",        "redundancy = 6",          "uuid = ''"};
constexpr unsigned kSecondsOfOne = 120;
constexpr int kRoundsToSettle = 12;

template <class Request>
using Verb = Result<daemon::Intent> (*)(const daemon::Context&, const Request&);

template <class Message>
Message parsed(const std::string& text) {
    Message message;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
    return message;
}

/// Whether @p work terminates without a failure. It runs in a child process, so it changes no
/// state.
bool ends_well(const std::function<void()>& work) {
    const auto& result = *testing::UnitTest::GetInstance()->current_test_info()->result();
    const int failures = result.total_part_count();
    const pid_t child = fork();
    if (child == 0) {
        alarm(kSecondsOfOne);
        EXPECT_NO_THROW(work());
        _exit(result.total_part_count() == failures ? EXIT_SUCCESS : EXIT_FAILURE);
    }
    int status = 0;
    return waitpid(child, &status, 0) == child && status == 0;
}

struct Design {
    const char* name;
    const char* request;
};

void PrintTo(const Design& design, std::ostream* out) {
    *out << design.name;
}

/// Volume v1 has grown once and serves; n1 has a head.
class BadInput : public testing::TestWithParam<Design> {
  protected:
    static void SetUpTestSuite() { spdlog::set_level(spdlog::level::off); }
    static void TearDownTestSuite() { spdlog::set_level(spdlog::level::info); }

    void SetUp() override {
        have(daemon::create_volume, volume("v1"));
        ASSERT_TRUE(ask(attach("v1")));
        have(daemon::resize_volume, "name: 'v1' add_bytes: 0x40000000");
        have(daemon::create_head, "name: 'head' node: 'n1' activation: ACTIVATION_NONE");
        have(daemon::create_path, "head: 'head' path { name: 'a' device: '/dev/sim2' }");
        before_ = store::load(cluster_.store()).value();
        words_ = {"n2", "v1", before_.cluster.volumes.at("v1").uuid(),
                  before_.cluster.volumes.rbegin()->second.legs(0).members(0).disk_uuid()};
    }
    void TearDown() override { std::cout << tried_ << " inputs\n"; }

    static std::string volume(const std::string& name) {
        return fmt::format("name: '{}' size_bytes: 0x40000000 {}", name, GetParam().request);
    }

    /// Returns whether anything was done.
    bool run_all() {
        cluster_.let_time_pass();
        bool any = cluster_.lead();
        for (auto& [name, node] : cluster_.nodes) {
            DataPath(cluster_.network).finish_rebuilds(node.machine);
            any |= node.is_free() && node.reconcile().done > 0;
        }
        return any;
    }
    void settle() {
        for (int round = 0, quiet = 0; round < kRoundsToSettle && quiet < 2; round++) {
            quiet = run_all() ? 0 : quiet + 1;
            asked().look_at_requests(false);
        }
    }
    Node& asked() { return cluster_.nodes.at("n1"); }
    Status ask(const daemon::Planner& planner) {
        cluster_.tell_statuses();
        Status begun = asked().ask(planner);
        settle();
        return begun;
    }
    template <class Request>
    Status ask(Verb<Request> verb, const Request& request) {
        return ask(daemon::planner_for(verb, request));
    }
    template <class Request>
    void have(Verb<Request> verb, const std::string& request) {
        const Status done = ask(verb, parsed<Request>(request));
        EXPECT_TRUE(done) << done.error().message();
    }

    /// Computes all listings for users and all decisions of the leader.
    void look_at_all() {
        const daemon::Observation seen = asked().observe();
        const auto all = parsed<v1::ListRequest>("with_parts: true");
        EXPECT_TRUE(daemon::list_nodes(seen, all) && daemon::list_disks(seen, all) &&
                    daemon::list_volumes(seen, all) && daemon::list_heads(seen, all) &&
                    daemon::list_snapshots(seen, all));
        v1::ClusterStatus status;
        daemon::add_seen(seen, true, status);
        daemon::list_jobs(seen);
        daemon::cluster_events(before_, store::load(cluster_.store()).value(), 1);
        daemon::takeovers(seen.cluster, seen.statuses);
        daemon::rebalance_nodes(seen.cluster, seen.statuses);
        daemon::OwnerChoice choice(std::chrono::seconds(1));
        for (const int hours : {1, 2})
            choice.moves(seen.cluster, seen.statuses,
                         daemon::OwnerChoice::Time(std::chrono::hours(hours)), 1);
    }

    void for_each_corrupted(google::protobuf::Message& message, const std::string& what,
                            const std::function<void()>& work) {
        unsigned made = 0;
        corrupt(message, words_, [&](const std::string& how) {
            const bool is_sampled =
                made++ % kSampled == 0 || std::ranges::count(kOnceHarmful, how) > 0;
            if (!is_sampled && std::getenv("DNVME_TEST_SOAK") == nullptr)
                return;
            tried_++;
            EXPECT_TRUE(ends_well(work)) << what << ": " << how;
        });
        EXPECT_GT(made, 0U) << what;
    }

    /// Stores the value and returns whether the daemons load it. A load error must name the key.
    bool is_taken(const std::string& key, const std::string& value) {
        cluster_.store().transact({}, {{.key = key, .value = value}}).value();
        if (const auto loaded = store::load(cluster_.store()); !loaded) {
            EXPECT_NE(loaded.error().message().find(key), std::string::npos);
            return false;
        }
        look_at_all();
        asked().reconcile();
        run_all();
        return true;
    }
    bool is_taken(const v1::Volume& volume) {
        const store::Loaded loaded = store::load(cluster_.store()).value();
        EXPECT_TRUE(store::Change(loaded).put(volume).commit(cluster_.store()));
        const std::string key = store::key_of(volume);
        return is_taken(key, store::encode(model::split_leg_set(volume)));
    }
    /// The records under @p prefix, as they are stored.
    std::vector<v1::Record> stored(const std::string& prefix) {
        std::vector<v1::Record> records;
        const store::Snapshot listed = cluster_.store().list(prefix).value();
        for (const store::Entry& entry : listed.entries)
            records.push_back(store::decode(entry).value());
        return records;
    }
    void lose_n2() {
        cluster_.nodes.at("n2").lose_power();
        settle();
        look_at_all();
    }
    /// Plans many requests without recording them, and ignores the results.
    void simulate_requests() {
        simulate(daemon::create_volume, volume("v2"));
        simulate(daemon::resize_volume, "name: 'v1' add_bytes: 0x40000000");
        simulate(daemon::set_volume, "name: 'v1' standbys: 2");
        simulate(daemon::set_volume, "name: 'v1' controllers: 3");
        simulate(daemon::rename_volume, "name: 'v1' new_name: 'v2'");
        simulate(daemon::activate_volume, "volume: 'v1' controller: 1 force_stale: true");
        simulate(daemon::activate_volume, "volume: 'v1' any_standby: true");
        simulate(daemon::create_snapshot, "volumes: 'v1' name: 't'");
        simulate(daemon::create_volume, "name: 'v2' source: 'v1'");
        simulate(daemon::create_volume, "name: 'v2' source: 'v1@s'");
        simulate(daemon::attach_volume, "volume: 'v1@s' host: 'h1'");
        simulate(daemon::revert_volume, "volume: 'v1' snapshot: 's'");
        simulate(daemon::delete_snapshot, "name: 'v1@s'");
        simulate(daemon::replace_disk, "name: 'n1d0' with: 'n1d1'");
        simulate(daemon::drain_node, "name: 'n2'");
        simulate(daemon::set_maintenance, "name: 'n2' on: true");
    }
    template <class Request>
    void simulate(Verb<Request> verb, const std::string& text) {
        (void)asked().ask({[&](const daemon::Context& context) -> Result<daemon::Intent> {
            (void)verb(context, parsed<Request>(text));
            return fail(Code::precondition, "enough");
        }});
    }
    template <class Record>
    void corrupt_record(const Record& record) {
        corrupt_record(store::key_of(record), record, [] {});
    }
    template <class Record>
    void corrupt_record(const std::string& key, Record record,
                        const std::function<void()>& afterwards) {
        for_each_corrupted(record, key, [&] {
            if (!is_taken(key, store::encode(record)))
                return;
            simulate_requests();
            lose_n2();
            afterwards();
        });
    }

    /// Each corrupted request must be refused without a change, or be carried out without a
    /// failure.
    template <class Request>
    void corrupt_request(Verb<Request> verb, const std::string& text) {
        auto request = parsed<Request>(text);
        for_each_corrupted(request, request.GetTypeName(), [&] {
            const Status begun = ask(verb, request);
            const store::Loaded now = store::load(cluster_.store()).value();
            EXPECT_TRUE(begun || store::written_between(before_, now).empty())
                << begun.error().message();
            for (const auto& [name, node] : cluster_.nodes)
                EXPECT_TRUE(node.status.failures().empty()) << node.status.failures(0).message();
            look_at_all();
        });
    }

    Cluster cluster_{{}, /*takes_heads=*/true, /*encrypts=*/true};
    store::Loaded before_;

  private:
    std::vector<std::string> words_;
    unsigned tried_ = 0;
};

TEST_P(BadInput, CorruptVolumeRecordDoesNotBlockOtherFailovers) {
    const auto volumes = stored(store::kVolumePrefix);
    const auto leg_sets = stored(store::kLegSetPrefix);
    ASSERT_FALSE(volumes.empty());
    ASSERT_FALSE(leg_sets.empty());
    have(daemon::create_volume,
         "name: 'sound' size_bytes: 1 redundancy: REDUNDANCY_RAID1 node: 'n2' standby_nodes: 'n3'");
    ASSERT_TRUE(ask(attach("sound")));
    const std::string sound = cluster_.records().volumes.at("sound").uuid();
    const auto afterwards = [&] {
        EXPECT_TRUE(cluster_.write(cluster_.nodes.at("n3")).contains(sound))
            << "another volume does not fail over";
        (void)ask(detach("v1"));
        (void)ask(delete_volume("v1"));
    };
    for (const v1::Record& record : volumes)
        corrupt_record(store::kVolumePrefix + record.volume().uuid(), record.volume(), afterwards);
    for (const v1::Record& record : leg_sets)
        corrupt_record(store::kLegSetPrefix + record.leg_set().uuid(), record.leg_set(),
                       afterwards);
}

TEST_P(BadInput, InvalidVolumeIsReportedAndUnchangedUntilDeleted) {
    v1::Volume record = before_.cluster.volumes.at("v1");
    record.mutable_growth()->set_legs_bytes(~0ULL);
    const plan::KernelState built = asked().machine.kernel;
    ASSERT_TRUE(is_taken(record));
    settle();
    EXPECT_TRUE(asked().machine.kernel == built);

    const auto says_why = testing::HasSubstr("inconsistent sizes");
    EXPECT_THAT(daemon::view_volume(asked().observe(), record).problem(), says_why);
    const auto renaming = parsed<v1::RenameVolumeRequest>("name: 'v1' new_name: 'v2'");
    for (const Status& changed :
         {ask(set_rebuild_rate("v1")), ask(daemon::rename_volume, renaming)})
        EXPECT_THAT(changed ? "" : changed.error().message(), says_why);

    EXPECT_TRUE(ask(detach("v1")) && ask(delete_volume("v1")));
    EXPECT_TRUE(cluster_.records().volumes.empty());
    for (const auto& [name, node] : cluster_.nodes)
        EXPECT_TRUE(node.machine.kernel.dm.empty()) << name;
}

TEST_P(BadInput, LeaderDoesNotMoveAnInvalidVolume) {
    v1::Volume record = before_.cluster.volumes.at("v1");
    const std::string owner = model::Topology(before_.cluster).node_of(record);
    record.mutable_growth()->set_legs_bytes(~0ULL);
    ASSERT_TRUE(is_taken(record));

    v1::Node node = before_.cluster.nodes.at(owner);
    node.mutable_evacuation()->set_kind(v1::Evacuation::DRAIN);
    ASSERT_TRUE(is_taken(store::key_of(node), store::encode(node)));
    EXPECT_EQ(cluster_.records().volumes.at("v1").epoch(), record.epoch());

    cluster_.nodes.at(owner).lose_power();
    run_all();
    EXPECT_EQ(cluster_.records().volumes.at("v1").epoch(), record.epoch());
}

TEST(BadInputCheck, DetectsACrashAndAFailedAssertion) {
    EXPECT_FALSE(ends_well([] { kill(getpid(), SIGKILL); }));
    EXPECT_FALSE(ends_well([] { ADD_FAILURE() << "as intended"; }));
}

TEST_P(BadInput, CorruptNodeDiskHostOrHeadRecordCrashesNoDaemon) {
    corrupt_record(before_.cluster.nodes.at("n1"));
    corrupt_record(before_.cluster.disks.at("n1d0"));
    corrupt_record(before_.cluster.hosts.at("h1"));
    corrupt_record(before_.cluster.heads.at("head"));
}

TEST_P(BadInput, CorruptSnapshotRecordCrashesNoDaemon) {
    have(daemon::create_snapshot, "volumes: 'v1' name: 's'");
    ASSERT_TRUE(ask(detach("v1")));
    corrupt_record(cluster_.records().snapshots.at("v1@s"));
}

TEST_P(BadInput, CorruptSnapshotRequestIsRefusedOrCarriedOut) {
    have(daemon::create_snapshot, "volumes: 'v1' name: 's'");
    ASSERT_TRUE(ask(detach("v1")));
    before_ = store::load(cluster_.store()).value();
    corrupt_request(daemon::create_snapshot, "volumes: 'v1' name: 't'");
    corrupt_request(daemon::create_volume, "name: 'v2' source: 'v1@s'");
    corrupt_request(daemon::revert_volume, "volume: 'v1' snapshot: 's'");
    corrupt_request(daemon::delete_snapshot, "name: 'v1@s'");
}

TEST_P(BadInput, CorruptNodeStatusIsTolerated) {
    const std::string key = store::status_key("n2");
    v1::NodeStatus status = before_.statuses.online.at("n2");
    for_each_corrupted(status, key,
                       [&] { EXPECT_TRUE(is_taken(key, status.SerializeAsString())); });
}

TEST_P(BadInput, CorruptVolumeRequestIsRefusedOrCarriedOut) {
    corrupt_request(daemon::create_volume, volume("v2"));
    corrupt_request(daemon::set_volume, "name: 'v1'");
    corrupt_request(daemon::rename_volume, "name: 'v1' new_name: 'v2'");
    corrupt_request(daemon::resize_volume, "name: 'v1'");
    corrupt_request(daemon::activate_volume, "volume: 'v1' controller: 1");
    corrupt_request(daemon::attach_volume, "volume: 'v1' host: 'h1'");
    corrupt_request(daemon::detach_volume, "volume: 'v1' host: 'h1'");
    corrupt_request(daemon::delete_volume, "name: 'v1'");
}

TEST_P(BadInput, CorruptNonVolumeRequestIsRefusedOrCarriedOut) {
    corrupt_request(daemon::create_node, "name: 'n5' portals { address: '192.0.2.5' port: 4420 }");
    corrupt_request(daemon::set_node, "name: 'n1' labels { key: 'site' value: 'a' }");
    corrupt_request(daemon::set_maintenance, "name: 'n1' on: true");
    corrupt_request(daemon::drain_node, "name: 'n1'");
    corrupt_request(daemon::rebalance_node, "name: 'n1'");
    corrupt_request(daemon::delete_node, "name: 'n4'");
    corrupt_request(daemon::create_disk, "name: 'd' path: '/dev/sim3'");
    corrupt_request(daemon::set_disk, "name: 'n1d0' labels { key: 'class' value: 'a' }");
    corrupt_request(daemon::replace_disk, "name: 'n1d0' with: 'n1d1'");
    corrupt_request(daemon::delete_disk, "name: 'n1d1'");
    corrupt_request(daemon::create_host, "name: 'h2' nqn: 'nqn.2026-01.org.example:other'");
    corrupt_request(daemon::delete_host, "name: 'h1'");
    corrupt_request(daemon::create_head, "name: 'other' node: 'n1'");
    corrupt_request(daemon::set_head, "name: 'head'");
    corrupt_request(daemon::delete_head, "name: 'head'");
    corrupt_request(daemon::create_path, "head: 'head' path { name: 'b' device: '/dev/sim3' }");
    corrupt_request(daemon::set_path, "head: 'head' path: 'a'");
    corrupt_request(daemon::activate_path, "head: 'head' path: 'a'");
    corrupt_request(daemon::delete_path, "head: 'head' path: 'a'");
}

INSTANTIATE_TEST_SUITE_P(
    Of, BadInput,
    testing::Values(Design{"mirror", "redundancy: REDUNDANCY_RAID1 standbys: 1 node: 'n2'"},
                    Design{"plain", "redundancy: REDUNDANCY_NONE legs: 2"},
                    Design{"parity", "redundancy: REDUNDANCY_RAID5 standbys: 1 thin: true"},
                    Design{"frontends",
                           "redundancy: REDUNDANCY_RAID1 legs: 2 actives: 2 standbys: 1 "
                           "mode: MODE_ACTIVE_ACTIVE"}),
    testing::PrintToStringParamName());

}  // namespace
}  // namespace dnvme::lives
