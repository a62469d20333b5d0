// SPDX-License-Identifier: Apache-2.0
// A daemon with the wrong name or the wrong store does not change the kernel state.
#include <cstdlib>
#include <filesystem>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/whole_file.h"
#include "fixtures/three_nodes.h"
#include "runtime/node_name.h"
#include "store/codec.h"

namespace dnvme::daemon {
namespace {

class NodeIdentity : public Machine {
  protected:
    void SetUp() override { set_up_volume(0); }

    /// Runs another agent on the same machine, which must refuse with @p words.
    void expect_untouched(store::Store& store, const std::string& name, const std::string& words) {
        const plan::KernelState before = sim_.state();
        ASSERT_FALSE(before.dm.empty());
        Agent agent(store, sim_, {.node = name});
        const Outcome outcome = agent.reconcile();
        EXPECT_TRUE(sim_.state() == before);
        ASSERT_TRUE(outcome.is_misidentified);
        EXPECT_THAT(outcome.broken->message(), testing::HasSubstr(words));
    }
    static void add_node(store::Store& store, const std::string& name) {
        v1::Node node;
        node.set_name(name);
        node.set_uuid("00000000-0000-4000-8000-000000000001");
        ASSERT_DONE(store::Change(store::load(store).value()).put(node).commit(store));
    }

    std::unique_ptr<store::Store> other_ = std::move(store::open_sqlite(":memory:").value());
};

TEST_F(NodeIdentity, UnknownNameLeavesKernelUnchanged) {
    expect_untouched(*store_, "renamed", "belong to node 'n1'");
}

TEST_F(NodeIdentity, NameOfAnotherNodeLeavesKernelUnchanged) {
    add_node(*store_, "n2");
    expect_untouched(*store_, "n2", "belong to node 'n1'");
}

TEST_F(NodeIdentity, EmptyStoreLeavesKernelUnchanged) {
    expect_untouched(*other_, "n1", "belong to cluster " + cluster().self.uuid());
}

TEST_F(NodeIdentity, ForeignStoreWithSameNodeNameLeavesKernelUnchanged) {
    add_node(*other_, "n1");
    expect_untouched(*other_, "n1", "belong to cluster " + cluster().self.uuid());
}

TEST_F(NodeIdentity, EmptyStoreLeavesKernelOfDisklessNodeUnchanged) {
    for (const char* path : {"/dev/sim0", "/dev/sim1", "/dev/sim2", "/dev/sim3"}) {
        sim_.unplug(path);
    }
    expect_untouched(*other_, "n1", "the store has no node 'n1'");
    store_.swap(other_);
    restart_daemon();
    EXPECT_REFUSED(create_node(), Code::precondition, "the store has no node 'n1'");
}

TEST_F(NodeIdentity, DeletedNodeWithoutDisksRecognizesVolumesThatHaveMoved) {
    for (const char* path : {"/dev/sim0", "/dev/sim1", "/dev/sim2", "/dev/sim3"}) {
        sim_.unplug(path);
    }
    add_node(*store_, "n2");
    const store::Loaded records = store::load(*store_).value();
    store::Change change(records);
    for (auto [name, disk] : records.cluster.disks) {
        disk.set_node("n2");
        change.put(disk);
    }
    ASSERT_DONE(change.erase(store::key_of(records.cluster.nodes.at("n1"))).commit(*store_));
    const Outcome outcome = Agent(*store_, sim_, {.node = "n1"}).reconcile();
    EXPECT_FALSE(outcome.is_misidentified) << outcome.broken->message();
}

TEST_F(NodeIdentity, MissingNodeRecordBlocksAgentUntilRestored) {
    const v1::Node record = cluster().nodes.at("n1");
    ASSERT_DONE(
        store::Change(store::load(*store_).value()).erase(store::key_of(record)).commit(*store_));
    expect_untouched(*store_, "n1", "the store has no node 'n1'");
    EXPECT_TRUE(agent_->reconcile().is_misidentified);
    ASSERT_DONE(store::Change(store::load(*store_).value()).put(record).commit(*store_));
    const Outcome outcome = agent_->reconcile();
    EXPECT_TRUE(outcome.settled());
    EXPECT_EQ(outcome.done, 0U);
}

class NodeChanges : public ThreeNodes {
  protected:
    bool reports(const std::string& code, const std::string& name) {
        const v1::ClusterStatus status = node("n3").status();
        return std::ranges::any_of(status.problems(), [&](const v1::Problem& problem) {
            return problem.code() == code && problem.name() == name;
        });
    }
};

TEST_F(NodeChanges, WrongNameIsReportedOnOtherNodes) {
    const plan::KernelState before = node("n2").kernel();
    nodes_.erase("n2");
    machines_["renamed"] = machines_.at("n2");
    start("renamed");
    EXPECT_TRUE(eventually([&] { return reports("NODE_IDENTITY_MISMATCH", "renamed"); }));
    EXPECT_FALSE(node("n1").create_node("renamed"));
    EXPECT_TRUE(node("renamed").kernel() == before);
}

TEST_F(NodeChanges, GrownDiskIsUsedAndShrunkDiskIsReported) {
    node("n2").inject([](sys::Simulator& sim) { sim.resize_disk("/dev/sim0", 2ULL << 40); });
    node("n3").inject([](sys::Simulator& sim) { sim.resize_disk("/dev/sim0", 1ULL << 39); });
    node("n2").look_around();
    node("n3").look_around();
    EXPECT_TRUE(
        eventually([&] { return loaded().cluster.disks.at("d2").size_bytes() == 2ULL << 40; }));
    EXPECT_TRUE(eventually([&] { return !reports("DISK_GROWN", "d2"); }));
    EXPECT_TRUE(eventually([&] { return reports("DISK_DOWN", "d3"); }));
    EXPECT_FALSE(reports("DISK_DOWN", "d2"));
}

TEST_F(NodeIdentity, ClearedNvmetIsNoticed) {
    const plan::KernelState before = sim_.state();
    EXPECT_FALSE(agent_->has_drifted(observe()));
    sim_.clear_nvmet();
    EXPECT_TRUE(agent_->has_drifted(observe()));
    EXPECT_TRUE(agent_->reconcile().settled());
    EXPECT_FALSE(agent_->has_drifted(observe()));
    EXPECT_TRUE(sim_.state() == before);
}

class NodeName : public testing::Test {
  protected:
    void SetUp() override {
        ASSERT_NE(mkdtemp(directory_.data()), nullptr);
        cluster_.self.set_uuid("c1");
        cluster_.nodes["n1"];
    }
    void TearDown() override { std::filesystem::remove_all(directory_); }
    Config configured(const std::string& name) {
        Config config;
        config.node = name;
        config.name_file = directory_ + "/node-name";
        return config;
    }
    Config recalled(const std::string& name) {
        Config config = configured(name);
        EXPECT_TRUE(recall_node_name(config));
        return config;
    }

    std::string directory_ = testing::TempDir() + "node-name-XXXXXX";
    model::Cluster cluster_;
};

TEST_F(NodeName, IsNotStoredBeforeNodeIsCreated) {
    ASSERT_DONE(remember_node_name(configured("localhost"), cluster_));
    EXPECT_EQ(recalled("n1").node, "n1");
    EXPECT_EQ(recalled("").node, "");
}

TEST_F(NodeName, StoredNameOverridesHostNameAndConfiguration) {
    ASSERT_DONE(remember_node_name(configured("n1"), cluster_));
    EXPECT_EQ(recalled("").node, "n1");
    EXPECT_EQ(recalled("").ignored_name, "");
    EXPECT_EQ(recalled("n1").ignored_name, "");
    EXPECT_EQ(recalled("n2").node, "n1");
    EXPECT_EQ(recalled("n2").ignored_name, "n2");
}

TEST_F(NodeName, IsKeptByAHostThatHasOnlyHeads) {
    cluster_.heads["h"].set_node("host1");
    ASSERT_DONE(remember_node_name(configured("host1"), cluster_));
    EXPECT_EQ(recalled("renamed").node, "host1");
    cluster_.heads.clear();
    ASSERT_DONE(remember_node_name(configured("host1"), cluster_));
    EXPECT_EQ(recalled("renamed").node, "renamed");
}

TEST_F(NodeName, IsReleasedOnlyByItsOwnCluster) {
    ASSERT_DONE(remember_node_name(configured("n1"), cluster_));
    ASSERT_DONE(remember_node_name(configured("n1"), model::Cluster()));
    EXPECT_EQ(recalled("n2").node, "n1");
    cluster_.nodes.clear();
    ASSERT_DONE(remember_node_name(configured("n1"), cluster_));
    EXPECT_EQ(recalled("n2").node, "n2");
}

TEST_F(NodeName, DamagedFileIsRefused) {
    Config config = configured("");
    ASSERT_DONE(write_whole(config.name_file, "", IfThere::replace));
    EXPECT_FALSE(recall_node_name(config));
}

}  // namespace
}  // namespace dnvme::daemon
