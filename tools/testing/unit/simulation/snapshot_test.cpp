// SPDX-License-Identifier: Apache-2.0
// Snapshots and clones of each kind of volume in the simulated cluster. Hosts write between any two
// steps of a daemon, and thin_ledger.h checks what the copies contain.
#include <algorithm>
#include <array>
#include <cstdlib>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>
#include <linux/dm-dnvme.h>
#include <spdlog/spdlog.h>

#include "chance.h"
#include "cluster.h"
#include "data_path.h"
#include "model/flatten.h"
#include "model/leg_sets.h"
#include "model/snapshots.h"
#include "model/topology.h"
#include "plan/layers/copy/copy.h"
#include "planner_for.h"
#include "requests.h"
#include "status/view.h"

#define ASSERT_OK(request)                                 \
    do {                                                   \
        const Status status_ = (request);                  \
        ASSERT_TRUE(status_) << status_.error().message(); \
    } while (false)

namespace dnvme::lives {
namespace {

using testing::IsEmpty;

struct Kind {
    const char* name;
    const char* request;
};

void PrintTo(const Kind& kind, std::ostream* out) {
    *out << kind.name;
}

template <class Request>
daemon::Planner from_text(Result<daemon::Intent> (*verb)(const daemon::Context&, const Request&),
                          const std::string& text) {
    Request request;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
    return daemon::planner_for(verb, request);
}

/// Volume v1 is attached and has data. With DNVME_TEST_LOG set, the daemons log.
class Snapshots : public testing::TestWithParam<Kind> {
  protected:
    static void SetUpTestSuite() {
        spdlog::set_level(std::getenv("DNVME_TEST_LOG") != nullptr ? spdlog::level::info
                                                                   : spdlog::level::off);
    }
    static void TearDownTestSuite() { spdlog::set_level(spdlog::level::info); }

    void SetUp() override { begin({}); }
    void TearDown() override { expect_at_rest(); }

    void begin(Protections protections) {
        begin_with(1);
        cluster_.emplace(protections, /*takes_heads=*/false);
        create("v1");
    }
    void create(const std::string& name) {
        ASSERT_OK(
            ask(from_text(daemon::create_volume, fmt::format("name: '{}' size_bytes: 0x40000000 {}",
                                                             name, GetParam().request))));
        ASSERT_OK(ask(attach(name)));
        ASSERT_TRUE(serves(name));
    }

    std::set<std::string> write() {
        std::set<std::string> served;
        for (auto& [name, node] : cluster_->nodes)
            served.merge(cluster_->write(node));
        return served;
    }
    bool serves(const std::string& name) { return write().contains(volume(name).uuid()); }
    /// Calls @p also, if it is set, before each step of a daemon.
    void write_between_steps(const std::function<void(Node&)>& also = {}) {
        for (auto& [name, node] : cluster_->nodes) {
            node.between_steps = [this, also, &node = node] {
                write();
                if (also)
                    also(node);
            };
        }
    }
    bool run_all() {
        bool any = cluster_->lead();
        for (auto& [name, node] : cluster_->nodes) {
            DataPath(cluster_->network).finish_rebuilds(node.machine);
            any |= node.is_free() && node.reconcile().done > 0;
        }
        ledger().check(records());
        return any;
    }
    /// Time passes only when nothing else happens, so a pause expires only if a node is missing.
    void settle() {
        for (int round = 0, quiet = 0; quiet < 3; round++) {
            ASSERT_LT(round, 100) << "the daemons do not converge";
            quiet = run_all() ? 0 : quiet + 1;
            if (quiet > 0)
                cluster_->let_time_pass();
        }
    }
    /// Returns the answer that a client of n4 gets.
    Status ask(const daemon::Planner& planner) {
        Node& node = cluster_->nodes.at("n4");
        cluster_->tell_statuses();
        node.answers = {node.ask(planner)};
        for (int round = 0; round < 20 && node.has_requests(); round++) {
            run_all();
            cluster_->tell_statuses();
            if (node.is_free())
                node.look_at_requests(/*late=*/round == 19);
        }
        for (int round = 0; round < 100 && run_all();)
            round++;
        return node.answers.back();
    }
    void repair() {
        for (auto& [name, node] : cluster_->nodes) {
            node.between_steps = nullptr;
            node.steps_to_live.reset();
            node.reaches_store = true;
            node.machine.is_cut_off = false;
            node.start();
        }
        settle();
    }
    void expect_at_rest() {
        ledger().check_at_rest(records());
        EXPECT_THAT(cluster_->network.ledger.violations(), IsEmpty());
        for (const auto& [name, node] : cluster_->nodes) {
            EXPECT_FALSE(node.machine.has_pause()) << name;
            for (const v1::Failure& failure : node.status.failures())
                ADD_FAILURE() << name << ": " << failure.message();
        }
    }
    void expect_nothing_left() {
        EXPECT_THAT(names(), IsEmpty());
        for (const char* prefix : {"/dnvme/volumes/", "/dnvme/legsets/", "/dnvme/snapshots/"})
            EXPECT_EQ(cluster_->store().list(prefix).value().entries.size(), 0U) << prefix;
        for (const auto& [name, node] : cluster_->nodes) {
            const plan::KernelState& left = node.machine.kernel;
            EXPECT_TRUE(left.dm.empty() && left.subsystems.empty() && left.ports.empty() &&
                        left.connections.empty())
                << name;
        }
    }

    /// Runs @p planner again and again, each time with @p fault one step later, until it completes
    /// without one. @p then is called after each repair, and must restore the previous state.
    void fail_each_step(const daemon::Planner& planner, const std::function<void(Node&)>& fault,
                        const std::function<void(const Status&)>& then) {
        for (int at = 0, steps = 0; steps >= at && !HasFailure(); at++) {
            SCOPED_TRACE(fmt::format("fault at step {}", at));
            steps = 0;
            write_between_steps([&](Node& node) {
                if (steps++ == at)
                    fault(node);
            });
            Status answer = ask(planner);
            if (answer && !cluster_->nodes.at("n4").is_online())
                answer = fail(Code::unavailable, "the daemon has ended");
            repair();
            expect_at_rest();
            EXPECT_TRUE(serves("v1"));
            then(answer);
        }
    }
    static void end_daemon(Node& node) { node.steps_to_live = 0; }
    void expect_whole_or_none(const Status& answer) {
        const bool exists = records().snapshots.contains("v1@s");
        EXPECT_TRUE(exists || !answer);
        if (exists) {
            ASSERT_OK(ask(delete_snapshot("v1@s")));
        }
    }

    ThinLedger& ledger() { return cluster_->network.thin_ledger; }
    model::Cluster records() { return cluster_->records(); }
    v1::Volume volume(const std::string& name) { return records().volumes.at(name); }
    auto contents(const std::string& name) { return ledger().contents_of(records(), name); }
    std::vector<std::string> names() {
        std::vector<std::string> all;
        for (const auto& [name, volume] : records().volumes) {
            if (!model::is_part(volume))
                all.push_back(name);
        }
        return all;
    }
    /// The volume whose leg set holds the first leg of @p name.
    v1::Volume first_part(const std::string& name) {
        const model::Cluster all = records();
        return *model::pooled_parts(all, all.volumes.at(name)).front();
    }
    std::string owner_of(const std::string& name) {
        return model::Topology(records()).node_of(first_part(name));
    }
    /// Snapshot v1@s and its clone c1 are attached.
    void have_family() {
        ASSERT_OK(ask(create_snapshot({"v1"}, "s")));
        ASSERT_OK(ask(clone("c1", "v1@s")));
        ASSERT_OK(ask(attach("c1")));
        ASSERT_OK(ask(attach("v1@s")));
    }
    void expect_family_works(const std::string& source = "v1") {
        for (const std::string& name : {source, std::string("c1"), std::string("v1@s")})
            EXPECT_TRUE(serves(name)) << name;
        ASSERT_OK(ask(create_snapshot({source, "c1"}, "later")));
    }

    std::optional<Cluster> cluster_;
};

TEST_P(Snapshots, AreTakenUnderLoadAndDeleted) {
    write_between_steps();
    ASSERT_OK(ask(create_snapshot({"v1"}, "s")));
    const auto taken = contents("v1@s");
    EXPECT_THAT(taken, testing::Each(testing::Not(IsEmpty())));
    EXPECT_TRUE(serves("v1"));
    EXPECT_NE(contents("v1"), taken);
    expect_at_rest();
    ASSERT_OK(ask(delete_snapshot("v1@s")));
    EXPECT_TRUE(records().snapshots.empty());
}

TEST_P(Snapshots, GroupShowsOnePointInTime) {
    create("v2");
    ASSERT_OK(ask(clone("c1", "v1")));
    ASSERT_OK(ask(attach("c1")));
    write_between_steps();
    ASSERT_OK(ask(create_snapshot({"v1", "v2", "c1"}, "s")));
    EXPECT_EQ(records().snapshots.size(), 3U);
}

TEST_P(Snapshots, WithoutThePauseAGroupHasAGap) {
    begin({.pauses = false});
    create("v2");
    write_between_steps();
    ASSERT_OK(ask(create_snapshot({"v1", "v2"}, "s")));
    EXPECT_THAT(cluster_->network.ledger.violations(),
                testing::Contains(testing::StartsWith("S2")));
    cluster_.emplace(Protections(), false);
}

TEST_P(Snapshots, AreAtomicIfTheDaemonCrashesAtAnyStep) {
    fail_each_step(create_snapshot({"v1"}, "s"), end_daemon,
                   [this](const Status& answer) { expect_whole_or_none(answer); });
}

TEST_P(Snapshots, AreAtomicIfTheStoreIsLostAtAnyStep) {
    fail_each_step(
        create_snapshot({"v1"}, "s"), [](Node& node) { node.reaches_store = false; },
        [this](const Status& answer) { expect_whole_or_none(answer); });
}

TEST_P(Snapshots, AreAtomicIfThePauseEndsEarlyAtAnyStep) {
    fail_each_step(
        create_snapshot({"v1"}, "s"), [](Node& node) { node.machine.end_pauses(); },
        [this](const Status& answer) { expect_whole_or_none(answer); });
}

TEST_P(Snapshots, DeletionSurvivesADaemonCrashAtAnyStep) {
    ASSERT_OK(ask(create_snapshot({"v1"}, "s")));
    fail_each_step(delete_snapshot("v1@s"), end_daemon, [this](const Status& /*answer*/) {
        if (!records().snapshots.contains("v1@s")) {
            ASSERT_OK(ask(create_snapshot({"v1"}, "s")));
        }
    });
}

TEST_P(Snapshots, ClonesStartWithTheContentsOfTheirSource) {
    ASSERT_OK(ask(create_snapshot({"v1"}, "s")));
    EXPECT_TRUE(serves("v1"));
    ASSERT_OK(ask(clone("old", "v1@s")));
    ASSERT_OK(ask(clone("large", "v1", 3ULL << 30)));
    EXPECT_EQ(contents("old"), contents("v1@s"));
    EXPECT_EQ(contents("large"), contents("v1"));
    EXPECT_EQ(volume("large").size_bytes(), 3ULL << 30);
    EXPECT_EQ(records().snapshots.size(), 1U);
    ASSERT_OK(ask(attach("old")));
    ASSERT_OK(ask(attach("large")));
    EXPECT_TRUE(serves("old") && serves("large"));
    EXPECT_NE(contents("old"), contents("v1@s"));
}

TEST_P(Snapshots, SourceSnapshotAndCloneAreDeletedInAnyOrder) {
    std::array<std::string, 3> order{"c1", "v1", "v1@s"};
    do {
        SCOPED_TRACE(testing::PrintToString(order));
        if (names().empty())
            create("v1");
        ASSERT_OK(ask(create_snapshot({"v1"}, "s")));
        ASSERT_OK(ask(clone("c1", "v1@s")));
        ASSERT_OK(ask(detach("v1")));
        const auto taken = contents("c1");
        for (const std::string& name : order) {
            ASSERT_OK(ask(name == "v1@s" ? delete_snapshot(name) : delete_volume(name)));
            expect_at_rest();
            EXPECT_TRUE(!records().volumes.contains("c1") || contents("c1") == taken);
        }
        expect_nothing_left();
    } while (std::ranges::next_permutation(order).found);
}

TEST_P(Snapshots, SnapshotOfADeletedVolumeIsStillUsable) {
    ASSERT_OK(ask(create_snapshot({"v1"}, "s")));
    ASSERT_OK(ask(detach("v1")));
    ASSERT_OK(ask(delete_volume("v1")));
    ASSERT_OK(ask(clone("v1", "v1@s")));
    ASSERT_OK(ask(attach("v1@s")));
    EXPECT_EQ(contents("v1"), contents("v1@s"));
    EXPECT_TRUE(serves("v1@s"));
}

TEST_P(Snapshots, RevertRestoresTheContentsAndKeepsLaterSnapshots) {
    ASSERT_OK(ask(create_snapshot({"v1"}, "first")));
    EXPECT_TRUE(serves("v1"));
    ASSERT_OK(ask(create_snapshot({"v1"}, "second")));
    ASSERT_OK(ask(detach("v1")));
    for (const std::string name : {"v1@first", "v1@second"}) {
        EXPECT_NE(contents("v1"), contents(name));
        ASSERT_OK(ask(revert("v1", name)));
        EXPECT_EQ(contents("v1"), contents(name));
    }
    ASSERT_OK(ask(attach("v1")));
    EXPECT_TRUE(serves("v1"));
    EXPECT_NE(contents("v1"), contents("v1@second"));
}

TEST_P(Snapshots, DetachRemovesTheVolumeOfAnAttachedSnapshot) {
    ASSERT_OK(ask(create_snapshot({"v1"}, "s")));
    const auto taken = contents("v1@s");
    ASSERT_OK(ask(attach("v1@s")));
    EXPECT_TRUE(serves("v1@s"));
    EXPECT_EQ(contents("v1@s"), taken);
    EXPECT_FALSE(ask(delete_snapshot("v1@s")));
    ASSERT_OK(ask(detach("v1@s")));
    EXPECT_THAT(names(), testing::ElementsAre("v1"));
}

class SnapshotsWithStandbys : public Snapshots {};

TEST_P(SnapshotsWithStandbys, SurviveASwitchover) {
    have_family();
    const v1::Volume before = first_part("c1");
    ASSERT_OK(
        ask(from_text(daemon::activate_volume, fmt::format("volume: '{}' controller: {}",
                                                           before.name(), 1 - before.owner()))));
    EXPECT_NE(first_part("v1").owner(), before.owner());
    expect_family_works();
}

TEST_P(Snapshots, SurviveTheLossOfTheirOwner) {
    have_family();
    const std::string lost = owner_of("v1");
    cluster_->nodes.at(lost).lose_power();
    write();
    settle();
    if (model::is_multi_node(first_part("v1"))) {
        EXPECT_NE(owner_of("c1"), lost);
        EXPECT_TRUE(serves("v1") && serves("c1") && serves("v1@s"));
    }
    repair();
    expect_family_works();
}

TEST_P(Snapshots, SurviveAResize) {
    have_family();
    ASSERT_OK(ask(from_text(daemon::resize_volume, "name: 'v1' size_bytes: 0x80000000")));
    ASSERT_OK(ask(from_text(daemon::resize_volume, "name: 'c1' size_bytes: 0x100000000")));
    EXPECT_FALSE(volume("v1").has_growth() || volume("c1").has_growth());
    EXPECT_EQ(volume("v1@s").size_bytes(), 1ULL << 30);
    expect_family_works();
}

TEST_P(SnapshotsWithStandbys, StandbysStayWhileACloneIsResized) {
    ASSERT_OK(ask(clone("c1", "v1")));
    ASSERT_OK(ask(detach("v1")));
    Node& node = cluster_->nodes.at("n4");
    ASSERT_OK(node.ask(from_text(daemon::resize_volume, "name: 'c1' size_bytes: 0x80000000")));
    const auto no_standbys = from_text(daemon::set_volume, "name: 'v1' standbys: 0");
    EXPECT_FALSE(node.ask(no_standbys));
    settle();
    ASSERT_OK(ask(attach("c1")));
    EXPECT_EQ(ask(no_standbys).has_value(), !model::is_multi_active(volume("c1")));
}

TEST_P(Snapshots, SurviveADiskReplacement) {
    have_family();
    const auto disk_of = [this] {
        const model::Cluster all = records();
        return model::Topology(all).disk(first_part("c1").legs(0).members(0).disk_uuid())->name();
    };
    const std::string old = disk_of();
    const std::string other = old.substr(0, 3) + (old.back() == '0' ? "1" : "0");
    ASSERT_OK(
        ask(from_text(daemon::replace_disk, fmt::format("name: '{}' with: '{}'", old, other))));
    settle();
    EXPECT_NE(disk_of(), old);
    expect_family_works();
}

TEST_P(SnapshotsWithStandbys, SurviveADrain) {
    have_family();
    const std::string drained = owner_of("v1");
    ASSERT_OK(ask(from_text(daemon::drain_node, fmt::format("name: '{}'", drained))));
    settle();
    EXPECT_THAT(cluster_->nodes.at(drained).machine.kernel.dm, IsEmpty());
    expect_family_works();
}

TEST_P(Snapshots, FollowARenamedVolume) {
    ASSERT_OK(ask(create_snapshot({"v1"}, "s")));
    ASSERT_OK(ask(clone("c1", "v1@s")));
    ASSERT_OK(ask(from_text(daemon::rename_volume, "name: 'v1' new_name: 'v2'")));
    ASSERT_OK(ask(from_text(daemon::rename_volume, "name: 'c1' new_name: 'v1'")));
    EXPECT_EQ(contents("v2@s"), contents("v1"));
    EXPECT_FALSE(records().snapshots.contains("v1@s"));
    EXPECT_TRUE(serves("v2"));
}

TEST_P(Snapshots, CloneThatAwaitsItsSnapshotIsNotDeletedUnderAnotherName) {
    Node& node = cluster_->nodes.at(owner_of("v1") == "n4" ? "n3" : "n4");
    cluster_->tell_statuses();
    ASSERT_OK(node.ask(clone("c1", "v1")));
    ASSERT_OK(node.ask(from_text(daemon::rename_volume, "name: 'c1' new_name: 'c2'")));
    EXPECT_FALSE(node.ask(delete_volume("c2")));
    settle();
    EXPECT_EQ(contents("c2"), contents("v1"));
}

/// The deletion is planned first and recorded second.
TEST_P(Snapshots, ConcurrentDeletionOfTheVolumeKeepsTheSnapshot) {
    ASSERT_OK(ask(detach("v1")));
    Node& deleter = cluster_->nodes.at("n4");
    bool is_first = true;
    deleter.between_steps = [&] {
        if (!std::exchange(is_first, false))
            return;
        ASSERT_OK(cluster_->nodes.at("n3").ask(create_snapshot({"v1"}, "s")));
    };
    (void)ask(delete_volume("v1"));
    repair();
    EXPECT_TRUE(records().snapshots.contains("v1@s"));
    EXPECT_EQ(names().size(), 1U);
}

TEST_P(Snapshots, VolumeThatIsStillBeingCreatedIsNotCloned) {
    Node& node = cluster_->nodes.at("n4");
    cluster_->tell_statuses();
    ASSERT_OK(node.ask(
        from_text(daemon::create_volume,
                  fmt::format("name: 'v2' size_bytes: 0x40000000 {}", GetParam().request))));
    const Status cloned = node.ask(clone("c1", "v2"));
    EXPECT_THAT(cloned ? "" : cloned.error().message(), testing::HasSubstr("still being created"));
    settle();
}

TEST_P(Snapshots, CreationIsNotRolledBackUnderASnapshot) {
    Node& node = cluster_->nodes.at("n4");
    cluster_->tell_statuses();
    ASSERT_OK(node.ask(
        from_text(daemon::create_volume,
                  fmt::format("name: 'v2' size_bytes: 0x40000000 {}", GetParam().request))));
    settle();
    ASSERT_OK(cluster_->nodes.at("n3").ask(create_snapshot({"v2"}, "s")));
    settle();
    cluster_->nodes.at(owner_of("v2") == "n4" ? "n1" : owner_of("v2")).kill();
    cluster_->tell_statuses();
    node.look_at_requests(/*late=*/true);
    repair();
    EXPECT_TRUE(records().volumes.contains("v2"));
}

/// Clone c1 of v1 is attached.
class Flatten : public Snapshots {
  protected:
    void SetUp() override { begin_with_clone({}); }
    void begin_with_clone(Protections protections) {
        begin(protections);
        have_clone();
    }
    void have_clone() {
        ASSERT_OK(ask(clone("c1", "v1")));
        ASSERT_OK(ask(attach("c1")));
    }
    /// Stops while the pass is running, because only run_all() ends it.
    void begin_copy(v1::Redundancy redundancy = {}) {
        cluster_->tell_statuses();
        ASSERT_OK(cluster_->nodes.at("n4").ask(flatten("c1", redundancy)));
        for (int round = 0; round < 5; round++) {
            for (auto& [name, node] : cluster_->nodes)
                node.reconcile();
        }
        ASSERT_TRUE(model::is_mirroring(first_part("c1")));
        EXPECT_TRUE(serves("c1"));
    }
    /// Runs all daemons, but lets no pass end.
    void run_without_copying() {
        for (int round = 0; round < 12; round++) {
            cluster_->lead();
            for (auto& [name, node] : cluster_->nodes) {
                if (node.is_free())
                    node.reconcile();
            }
            cluster_->let_time_pass();
        }
    }
    /// The first of the new legs.
    std::string new_leg() {
        const model::Cluster all = records();
        return model::destination_of(all, first_part("c1"))->legs(0).uuid();
    }
    void expect_flattened_to(const std::string& leg) {
        expect_flattened();
        EXPECT_EQ(first_part("c1").legs(0).uuid(), leg);
    }
    void expect_flattened() {
        EXPECT_THAT(names(), testing::ElementsAre("c1", "v1"));
        EXPECT_TRUE(model::is_base(first_part("c1")));
        EXPECT_TRUE(serves("c1") && serves("v1"));
        for (const auto& [name, node] : cluster_->nodes) {
            for (const auto& [uuid, device] : node.machine.kernel.dm)
                EXPECT_FALSE(plan::is_kind(uuid, plan::kCopyKind, plan::kStripeKind));
        }
    }
    void flatten_with_fault_at_each_step(const std::function<void(Node&)>& fault) {
        fail_each_step(flatten("c1"), fault, [this](const Status& answer) {
            if (!answer && !model::is_base(first_part("c1")))
                return;
            expect_flattened();
            ASSERT_OK(ask(detach("c1")));
            ASSERT_OK(ask(delete_volume("c1")));
            have_clone();
        });
    }
};

TEST_P(Flatten, KeepsTheHostsServedAndOutlivesTheSource) {
    const v1::Volume before = volume("c1");
    for (auto& [name, node] : cluster_->nodes)
        node.between_steps = [this] { EXPECT_TRUE(serves("c1")); };
    ASSERT_OK(ask(flatten("c1", v1::REDUNDANCY_RAID5)));
    repair();
    expect_flattened();
    EXPECT_EQ(first_part("c1").redundancy(), v1::REDUNDANCY_RAID5);
    EXPECT_EQ(volume("c1").epoch(), before.epoch());
    EXPECT_EQ(volume("c1").port_offset(), before.port_offset());
    ASSERT_OK(ask(detach("v1")));
    ASSERT_OK(ask(delete_volume("v1")));
    EXPECT_THAT(names(), testing::ElementsAre("c1"));
    ASSERT_OK(ask(create_snapshot({"c1"}, "s")));
    ASSERT_OK(ask(from_text(daemon::resize_volume, "name: 'c1' size_bytes: 0x80000000")));
    EXPECT_TRUE(serves("c1"));
}

TEST_P(Flatten, WithoutMirroringAWriteIsLost) {
    begin_with_clone({.mirrors = false});
    write_between_steps();
    ASSERT_OK(ask(flatten("c1")));
    EXPECT_THAT(cluster_->network.ledger.violations(),
                testing::Contains(testing::StartsWith("S5")));
    cluster_.emplace(Protections(), false);
}

TEST_P(Flatten, ReleasesThePoolsOfADeletedSource) {
    ASSERT_OK(ask(detach("v1")));
    ASSERT_OK(ask(delete_volume("v1")));
    ASSERT_OK(ask(flatten("c1")));
    EXPECT_THAT(names(), testing::ElementsAre("c1"));
    EXPECT_TRUE(serves("c1"));
}

TEST_P(Flatten, IndependentCloneHasTheContentsOfItsSource) {
    ASSERT_OK(ask(from_text(daemon::create_volume, "name: 'c2' source: 'v1' independent: true")));
    EXPECT_TRUE(model::is_base(first_part("c2")));
    EXPECT_EQ(contents("c2"), contents("v1"));
}

/// The kinds of volume that are not multi-active.
class FlattenOfOneOwner : public Flatten {};

TEST_P(FlattenOfOneOwner, SurvivesADaemonCrashAtAnyStep) {
    flatten_with_fault_at_each_step(end_daemon);
}

TEST_P(Flatten, KeepsItsNewLegsAfterTheLossOfTheOwner) {
    cluster_->raise_feature_level();
    begin_copy();
    const std::string leg = new_leg();
    write_between_steps();
    cluster_->nodes.at(model::Topology(records()).node_of(first_part("c1"))).lose_power();
    settle();
    if (model::is_multi_node(first_part("v1"))) {
        EXPECT_TRUE(model::is_mirroring(first_part("c1")) || model::is_base(first_part("c1")));
        EXPECT_TRUE(serves("c1"));
    }
    repair();
    expect_flattened_to(leg);
}

/// The new legs of a local volume get higher epochs than the volume, and must still be fenced.
TEST_P(FlattenOfOneOwner, KeepsItsNewLegsOverSeveralReboots) {
    cluster_->raise_feature_level();
    begin_copy(v1::REDUNDANCY_RAID1);
    const std::string leg = new_leg();
    const auto reboot_owner = [this] {
        Node& owner = cluster_->nodes.at(owner_of("c1"));
        owner.lose_power();
        owner.start();
    };
    for (int i = 0; i < 4; i++) {
        reboot_owner();
        run_without_copying();
        EXPECT_TRUE(model::is_mirroring(volume("c1")) && serves("c1"));
    }
    repair();
    expect_flattened_to(leg);
    reboot_owner();
    settle();
    EXPECT_TRUE(serves("c1"));
}

class FlattenOfMirror : public Flatten {};

TEST_P(FlattenOfMirror, NewLegsFollowSwitchovers) {
    cluster_->raise_feature_level();
    begin_copy();
    const std::string leg = new_leg();
    write_between_steps();
    for (const unsigned owner : {1U, 0U, 1U}) {
        cluster_->tell_statuses();
        ASSERT_OK(cluster_->nodes.at("n4").ask(
            from_text(daemon::activate_volume, fmt::format("volume: 'v1' controller: {}", owner))));
        run_without_copying();
        EXPECT_EQ(volume("c1").owner(), owner);
        EXPECT_TRUE(model::is_mirroring(volume("c1")) && serves("c1"));
    }
    repair();
    expect_flattened_to(leg);
}

TEST_P(FlattenOfMirror, ComparesOnlyAfterTheNewArraysHaveResynchronized) {
    cluster_->raise_feature_level();
    begin_copy();
    const std::string array = plan::kRaidKind.dm_uuid(new_leg());
    Node& next = cluster_->nodes.at(model::Topology(records()).node_of(volume("c1"), 1));
    plan::KernelState& kernel = next.machine.kernel;
    next.between_steps = [&] {
        if (kernel.dm.contains(array))
            kernel.dm.at(array).raid->idle = false;
    };
    cluster_->tell_statuses();
    ASSERT_OK(cluster_->nodes.at("n4").ask(
        from_text(daemon::activate_volume, "volume: 'v1' controller: 1")));
    run_without_copying();
    ASSERT_TRUE(model::is_mirroring(volume("c1")));
    EXPECT_EQ(plan::find_copy(kernel, volume("c1"))->copy.state, DNVME_COPY_IDLE);
    repair();
    expect_flattened();
}

TEST_P(FlattenOfMirror, GivesUpNewLegsThatDoNotReturn) {
    cluster_->raise_feature_level();
    cluster_->tell_statuses();
    ASSERT_OK(cluster_->nodes.at("n4").ask(
        from_text(daemon::flatten_volume, "name: 'c1' redundancy: REDUNDANCY_RAID5 members: 4")));
    run_without_copying();
    const std::string leg = new_leg();
    cluster_->nodes.at(owner_of("c1")).lose_power();
    settle();
    EXPECT_TRUE(model::awaits_destination(volume("c1")) && serves("c1"));
    EXPECT_EQ(new_leg(), leg);
    cluster_->age_attempts();
    run_all();
    EXPECT_THAT(volume("c1").flatten().failure(), testing::HasSubstr("did not start"));
    repair();
    expect_flattened();
    EXPECT_NE(volume("c1").legs(0).uuid(), leg);
}

TEST_P(Flatten, StartsAgainAfterTheLossOfTheOwnerAtLevel1) {
    begin_copy();
    const std::string lost = owner_of("c1");
    cluster_->nodes.at(lost).lose_power();
    settle();
    if (model::is_multi_node(first_part("v1")))
        expect_flattened();
    repair();
    expect_flattened();
}

TEST_P(FlattenOfOneOwner, HostsContinueWhenTheNewLegsAreLost) {
    begin_copy(v1::REDUNDANCY_NONE);
    const model::Cluster all = records();
    const v1::Volume& destination = *model::destination_of(all, all.volumes.at("c1"));
    const v1::Disk& disk = *model::Topology(all).disk(destination.legs(0).members(0).disk_uuid());
    cluster_->nodes.at(disk.node()).machine.drives.unplug(disk.path());
    EXPECT_FALSE(serves("c1"));
    run_all();
    EXPECT_EQ(volume("c1").flatten().failures(), 1U);
    EXPECT_TRUE(serves("c1"));
    cluster_->nodes.at(disk.node()).machine.drives.plug(disk.path());
    repair();
    expect_flattened();
}

TEST_P(Flatten, RefusesOtherChangesUntilItIsCancelled) {
    begin_copy();
    Node& node = cluster_->nodes.at("n4");
    for (const daemon::Planner& planner :
         {create_snapshot({"c1"}, "s"), clone("c2", "c1"), flatten("c1"),
          from_text(daemon::resize_volume, "name: 'c1' size_bytes: 0x80000000")}) {
        const Status answer = node.ask(planner);
        EXPECT_THAT(answer ? "" : answer.error().message(), testing::HasSubstr("being flattened"));
    }
    ASSERT_OK(ask(cancel_flatten("c1")));
    EXPECT_THAT(names(), testing::ElementsAre("c1", "v1"));
    EXPECT_FALSE(model::is_base(first_part("c1")));
    EXPECT_TRUE(serves("c1"));
    ASSERT_OK(ask(create_snapshot({"c1"}, "s")));
    EXPECT_FALSE(ask(flatten("c1")));
    EXPECT_FALSE(ask(flatten("v1")));
}

TEST_P(Flatten, IsCancelledByDeletingTheVolume) {
    begin_copy();
    Node& node = cluster_->nodes.at("n4");
    cluster_->tell_statuses();
    ASSERT_OK(node.ask(detach("c1")));
    ASSERT_OK(node.ask(delete_volume("c1")));
    settle();
    EXPECT_THAT(names(), testing::ElementsAre("v1"));
}

constexpr std::array kKinds{
    Kind{"local", "redundancy: REDUNDANCY_NONE legs: 2 node: 'n1' standbys: 0"},
    Kind{"mirror", "redundancy: REDUNDANCY_RAID1 legs: 2 standbys: 1 node: 'n1'"},
    Kind{"multi_active", "redundancy: REDUNDANCY_RAID1 legs: 2 actives: 2 standbys: 1"},
    Kind{"active_active",
         "redundancy: REDUNDANCY_RAID1 legs: 2 actives: 2 standbys: 1 mode: MODE_ACTIVE_ACTIVE"}};

INSTANTIATE_TEST_SUITE_P(Of, Snapshots, testing::ValuesIn(kKinds),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(Of, SnapshotsWithStandbys,
                         testing::ValuesIn(kKinds.begin() + 1, kKinds.end()),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(Of, FlattenOfOneOwner, testing::Values(kKinds[0], kKinds[1]),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(Of, FlattenOfMirror, testing::Values(kKinds[1]),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(Of, Flatten, testing::ValuesIn(kKinds), testing::PrintToStringParamName());

}  // namespace
}  // namespace dnvme::lives
