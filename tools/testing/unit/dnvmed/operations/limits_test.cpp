// SPDX-License-Identifier: Apache-2.0
// The largest valid requests, on a store with the transaction size limit of etcd.
#include <set>

#include <gmock/gmock.h>

#include "base/uuid.h"
#include "fixtures/machine.h"
#include "model/controllers.h"
#include "model/layout.h"
#include "model/topology.h"
#include "operations/edit.h"
#include "store/forwarding.h"

namespace dnvme::daemon {
namespace {

using testing::HasSubstr;
using testing::SizeIs;

constexpr std::size_t kMostOperations = 128;

class NarrowStore : public store::ForwardingStore {
  public:
    using ForwardingStore::ForwardingStore;
    /// The etcd client and the check for a migrated store each add one operation.
    Result<std::int64_t> transact(const std::vector<store::Compare>& compares,
                                  const std::vector<store::Write>& writes) override {
        if (std::max(compares.size(), writes.size()) + 2 > kMostOperations) {
            return fail(Code::invalid, "too many operations");
        }
        if (--until_conflict == 0) {
            return fail(Code::conflict, "changed concurrently");
        }
        return ForwardingStore::transact(compares, writes);
    }

    int until_conflict = 0;  ///< the number of the transaction that conflicts; 0: none
};

class LimitsTest : public Machine {
  protected:
    /// Only writes the records. No node builds any devices.
    template <class Request>
    Status record(Result<Intent> (*verb)(const Context&, const Request&), const Request& request) {
        store::Loaded loaded = store::load(*store_).value();
        for (const auto& [name, disk] : loaded.cluster.disks) {
            v1::FoundDisk& found = *loaded.statuses.online[disk.node()].add_disks();
            found.set_uuid(disk.uuid());
            found.set_path(disk.path());
        }
        const std::string node = "n1";
        const auto intent = verb({.cluster = loaded.cluster,
                                  .disks = sim_.disks(),
                                  .heads = sim_.heads(),
                                  .node = node,
                                  .statuses = loaded.statuses},
                                 request);
        if (!intent) {
            return pass(intent.error());
        }
        store::Change change(loaded);
        for (const Edit& edit : intent->edits) {
            apply(change, edit);
        }
        return change.commit(narrow_);
    }
    /// Creates @p count nodes, each with a disk like that of n1.
    void set_up_nodes(std::uint32_t count) {
        ASSERT_DONE(create_node());
        ASSERT_DONE(create_disk("/dev/sim0"));
        v1::Node node = cluster().nodes.at("n1");
        v1::Disk disk = cluster().disks.at("sim0");
        for (std::uint32_t i = 2; i <= count; ++i) {
            node.set_name("n" + std::to_string(i));
            node.set_uuid(make_uuid());
            disk.set_name("d" + std::to_string(i));
            disk.set_uuid(make_uuid());
            disk.set_node(node.name());
            const store::Loaded loaded = store::load(*store_).value();
            ASSERT_DONE(store::Change(loaded).put(node).put(disk).commit(*store_));
        }
    }
    static v1::CreateVolumeRequest largest(v1::Mode mode) {
        v1::CreateVolumeRequest request;
        request.set_name("big");
        request.set_size_bytes(1ULL << 30);
        request.set_redundancy(v1::REDUNDANCY_RAID1);
        request.set_legs(model::kMaxLegs);
        request.set_actives(model::kMaxActives);
        request.set_standbys(model::kMaxStandbys);
        request.set_mode(mode);
        return request;
    }
    /// The nodes that own the legs or, if @p of_legs is false, the frontends.
    std::multiset<std::string> owners(bool of_legs) {
        const model::Cluster all = cluster();
        std::multiset<std::string> nodes;
        for (const auto& [name, volume] : all.volumes) {
            if (!volume.has_leg_of() != of_legs) {
                nodes.insert(model::Topology(all).node_of(volume));
            }
        }
        return nodes;
    }

    NarrowStore narrow_{*store_};
};

TEST_F(LimitsTest, SixteenActivesOwnFourLegsEach) {
    set_up_nodes(model::kMaxActives);
    ASSERT_DONE(record(daemon::create_volume, largest(v1::MODE_ACTIVE_STANDBY)));
    const auto of_legs = owners(true);
    for (const auto& [name, node] : cluster().nodes) {
        EXPECT_EQ(of_legs.count(name), 4U) << name;
    }
    EXPECT_THAT(cluster().volumes.at("big/63").standbys(), SizeIs(model::kMaxStandbys));
    EXPECT_THAT(cluster().volumes.at("big").standbys(), SizeIs(model::kMaxStandbys));
}

TEST_F(LimitsTest, SixteenActivesHaveAFrontendEach) {
    set_up_nodes(model::kMaxActives);
    ASSERT_DONE(record(daemon::create_volume, largest(v1::MODE_ACTIVE_ACTIVE)));
    const auto of_frontends = owners(false);
    ASSERT_EQ(of_frontends.size(), model::kMaxActives);
    for (const auto& [name, node] : cluster().nodes) {
        EXPECT_EQ(of_frontends.count(name), 1U) << name;
    }
}

TEST_F(LimitsTest, SeventeenActivesAreRefused) {
    set_up_nodes(model::kMaxActives + 1);
    v1::CreateVolumeRequest request = largest(v1::MODE_ACTIVE_STANDBY);
    request.set_actives(model::kMaxActives + 1);
    const Status created = record(daemon::create_volume, request);
    ASSERT_FALSE(created);
    EXPECT_THAT(created.error().message(), HasSubstr("expected 1 to 16"));
}

/// The second transaction conflicts and has to be planned again.
TEST_F(LimitsTest, DiskReplaceSpansSeveralTransactions) {
    set_up_node();
    v1::CreateVolumeRequest wanted;
    wanted.set_redundancy(v1::REDUNDANCY_NONE);
    wanted.set_size_bytes(4U << 20);
    wanted.add_pins()->set_disk("sim0");
    for (std::size_t i = 0; i <= kMostOperations; ++i) {
        wanted.set_name("v" + std::to_string(i));
        ASSERT_DONE(record(daemon::create_volume, wanted));
    }
    agent_->reconcile();
    operations_ = std::make_unique<Operations>(narrow_, sim_, *agent_, "n1");
    narrow_.until_conflict = 2;
    v1::ReplaceDiskRequest request;
    request.set_name("sim0");
    request.set_with("sim1");
    ASSERT_DONE(run(replace_disk, request));
    const model::Cluster all = cluster();
    ASSERT_EQ(all.volumes.size(), kMostOperations + 1);
    for (const auto& [name, volume] : all.volumes) {
        EXPECT_EQ(volume.legs(0).members(0).successor().disk_uuid(), all.disks.at("sim1").uuid());
    }
}

}  // namespace
}  // namespace dnvme::daemon
