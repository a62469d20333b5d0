// SPDX-License-Identifier: Apache-2.0
// Another daemon writes while a request is in progress. It allocates the same space, or it changes
// the record that the request uses.
#include <functional>
#include <utility>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/uuid.h"
#include "fixtures/machine.h"
#include "model/growth.h"
#include "model/slices.h"
#include "model/topology.h"
#include "store/codec.h"
#include "store/forwarding.h"
#include "store/records.h"

namespace dnvme::daemon {
namespace {

/// Runs a competing write just before a volume is written.
class OvertakenStore : public store::ForwardingStore {
  public:
    using Rival = std::function<void(const v1::Volume& volume)>;

    OvertakenStore(store::Store& below, Rival rival)
        : ForwardingStore(below), rival_(std::move(rival)) {}

    Result<std::int64_t> transact(const std::vector<store::Compare>& compares,
                                  const std::vector<store::Write>& writes) override {
        store::Snapshot records;
        for (const store::Write& write : writes) {
            if (write.value && (write.key.starts_with(store::kVolumePrefix) ||
                                write.key.starts_with(store::kLegSetPrefix))) {
                records.entries.push_back({.key = write.key, .value = *write.value});
            }
        }
        if (const auto volumes = store::decode_all(records).value().cluster.volumes;
            !volumes.empty() && rival_) {
            std::exchange(rival_, nullptr)(volumes.begin()->second);
        }
        if (before_next) {
            std::exchange(before_next, nullptr)();
        }
        auto written = ForwardingStore::transact(compares, writes);
        if (std::exchange(loses_next_answer, false)) {
            return fail(Code::unknown, "the answer was lost");
        }
        return written;
    }

    /// Runs before the next transaction of any kind.
    std::function<void()> before_next;
    bool loses_next_answer = false;

  private:
    Rival rival_;
};

class Rivals : public Machine {
  protected:
    void meet(OvertakenStore::Rival rival) {
        overtaken_ = std::make_unique<OvertakenStore>(*store_, std::move(rival));
        operations_.reset();
        agent_ = std::make_unique<Agent>(*overtaken_, sim_, plan::Settings{.node = "n1"});
        operations_ = std::make_unique<Operations>(*overtaken_, sim_, *agent_, "n1");
    }
    ~Rivals() override { operations_.reset(); }

    /// Writes a copy of @p volume, as another daemon would that had allocated the same space.
    void write_twin(v1::Volume volume) {
        volume.set_uuid(make_uuid());
        volume.set_name("twin");
        for (v1::Leg& leg : *volume.mutable_legs()) {
            leg.set_uuid(make_uuid());
            for (v1::LogicalDisk& member : *leg.mutable_members()) {
                member.set_uuid(make_uuid());
            }
        }
        const auto loaded = store::load(*store_);
        ASSERT_DONE(store::Change(*loaded).put(volume).commit(*store_));
    }
    /// Runs @p change once, after the agent has reconciled for the request.
    void meanwhile(std::function<void()> change) {
        agent_->on_outcome([change = std::move(change)](const Outcome& /*outcome*/) mutable {
            if (change) {
                std::exchange(change, nullptr)();
            }
        });
    }
    void change_volume(const std::string& name, const std::function<void(v1::Volume&)>& change) {
        const auto loaded = store::load(*store_);
        v1::Volume volume = loaded->cluster.volumes.at(name);
        change(volume);
        ASSERT_DONE(store::Change(*loaded).put(volume).commit(*store_));
    }
    std::string error_of_create(const std::string& name) {
        sim_.fail_matching("create dm device dnvme-frontend-", EIO);
        const Status created = create_volume(name);
        return created ? "" : created.error().message();
    }
    bool has_label(const v1::Disk& disk) {
        return sim_.disks().inspect(disk.path()).value().label_uuid == disk.uuid();
    }
    void expect_apart(const v1::Volume& one, const v1::Volume& other) {
        EXPECT_NE(one.port_offset(), other.port_offset());
        const v1::LogicalDisk& mine = one.legs(0).members(0);
        const v1::LogicalDisk& theirs = other.legs(0).members(0);
        for (const model::DiskSlice& piece : model::slices_of(mine)) {
            EXPECT_TRUE(piece.disk_uuid != theirs.disk_uuid() ||
                        piece.offset >= theirs.offset_bytes() + theirs.size_bytes() ||
                        theirs.offset_bytes() >= piece.offset + piece.size)
                << "the members overlap on a disk";
        }
    }

    std::unique_ptr<OvertakenStore> overtaken_;
};

TEST_F(Rivals, ConcurrentCreatesDoNotOverlap) {
    set_up_node();
    meet([this](const v1::Volume& volume) { write_twin(volume); });
    ASSERT_DONE(create_volume("v1"));
    const auto volumes = cluster().volumes;
    ASSERT_TRUE(volumes.contains("twin"));
    expect_apart(volumes.at("v1"), volumes.at("twin"));
}

TEST_F(Rivals, ResizeDoesNotOverlapConcurrentlyCreatedVolume) {
    set_up_volume(0);
    meet([this](v1::Volume grown) {
        v1::LogicalDisk& member = *grown.mutable_legs(0)->mutable_members(0);
        const v1::LogicalDisk before = cluster().volumes.at("v1").legs(0).members(0);
        member.set_offset_bytes(before.offset_bytes() + before.size_bytes());
        member.set_size_bytes(member.size_bytes() - before.size_bytes());
        grown.clear_hosts();
        grown.clear_earlier_sizes();
        grown.set_port_offset(77);
        write_twin(grown);
    });
    v1::ResizeVolumeRequest request;
    request.set_name("v1");
    request.set_add_bytes(1ULL << 30);
    ASSERT_DONE(run(resize_volume, request));
    const auto volumes = cluster().volumes;
    ASSERT_TRUE(volumes.contains("twin"));
    expect_apart(volumes.at("v1"), volumes.at("twin"));
}

TEST_F(Rivals, CreateAvoidsConcurrentlyDeletedDisk) {
    set_up_node();
    meet([this](const v1::Volume& volume) {
        const auto loaded = store::load(*store_);
        const v1::Disk disk =
            *model::Topology(loaded->cluster).disk(volume.legs(0).members(0).disk_uuid());
        ASSERT_DONE(store::Change(*loaded).erase(store::key_of(disk)).commit(*store_));
    });
    ASSERT_DONE(create_volume("v1"));
    const model::Cluster now = cluster();
    EXPECT_NE(model::Topology(now).disk(now.volumes.at("v1").legs(0).members(0).disk_uuid()),
              nullptr);
}

/// The plan of a request does not cover records that were written after it was made.
TEST_F(Rivals, ReconcileOfRequestAppliesConcurrentWrites) {
    set_up_volume(0);
    meet([this](const v1::Volume& /*created*/) {
        const auto loaded = store::load(*store_);
        v1::Volume other = loaded->cluster.volumes.at("v1");
        other.set_deleting(true);
        ASSERT_DONE(store::Change(*loaded).put(other).commit(*store_));
    });
    ASSERT_DONE(create_volume("v2"));
    EXPECT_FALSE(cluster().volumes.contains("v1"));
}

/// A volume that is attached to a deleted host could be neither detached nor deleted.
TEST_F(Rivals, AttachFailsIfHostIsDeletedConcurrently) {
    set_up_node();
    ASSERT_DONE(create_volume("v1"));
    meet([this](const v1::Volume& /*attached*/) {
        const auto loaded = store::load(*store_);
        v1::Host host = loaded->cluster.hosts.at("h1");
        host.set_deleting(true);
        ASSERT_DONE(store::Change(*loaded).put(host).commit(*store_));
    });
    const Status attached = attach("v1", "h1");
    ASSERT_FALSE(attached);
    EXPECT_THAT(attached.error().message(), testing::HasSubstr("is being deleted"));
    EXPECT_THAT(cluster().volumes.at("v1").hosts(), testing::IsEmpty());
}

TEST_F(Rivals, RollbackSparesOtherVolumeThatTookTheName) {
    set_up_node();
    ASSERT_DONE(create_volume("old"));
    const std::string old = cluster().volumes.at("old").uuid();
    meanwhile([this] {
        change_volume("v1", [](v1::Volume& made) { made.set_name("other"); });
        change_volume("old", [](v1::Volume& kept) { kept.set_name("v1"); });
    });
    EXPECT_THAT(error_of_create("v1"), testing::HasSubstr("all changes were rolled back"));
    ASSERT_THAT(cluster().volumes, testing::ElementsAre(testing::Key("v1")));
    EXPECT_EQ(cluster().volumes.at("v1").uuid(), old);
}

TEST_F(Rivals, RollbackKeepsConcurrentlyAttachedVolume) {
    set_up_node();
    meanwhile([this] { change_volume("v1", [](v1::Volume& made) { made.add_hosts("h1"); }); });
    EXPECT_THAT(error_of_create("v1"),
                testing::HasSubstr(
                    "the change was not rolled back: it was attached to h1 during the operation"));
    ASSERT_TRUE(cluster().volumes.contains("v1"));
    EXPECT_FALSE(cluster().volumes.at("v1").deleting());
}

TEST_F(Rivals, RollbackIsRetriedAfterConflict) {
    set_up_node();
    meet(nullptr);
    meanwhile([this] {
        overtaken_->before_next = [this] {
            change_volume("v1", [](v1::Volume& made) { made.set_port_offset(77); });
        };
    });
    EXPECT_THAT(error_of_create("v1"), testing::HasSubstr("all changes were rolled back"));
    EXPECT_THAT(cluster().volumes, testing::IsEmpty());
}

TEST_F(Rivals, CreateFailsIfObjectIsDeletedBeforeReply) {
    set_up_node();
    meanwhile([this] {
        const auto loaded = store::load(*store_);
        const std::string key = store::key_of(loaded->cluster.hosts.at("h2"));
        ASSERT_DONE(store::Change(*loaded).erase(key).commit(*store_));
    });
    const Status created = create_host("h2", kOtherNqn);
    ASSERT_FALSE(created);
    EXPECT_THAT(created.error().message(),
                testing::HasSubstr("host 'h2' was deleted during the operation"));
}

TEST_F(Rivals, DiskDeleteKeepsLabelIfVolumeIsCreatedConcurrently) {
    set_up_node();
    ASSERT_DONE(create_volume("v1"));
    const model::Cluster before = cluster();
    const v1::Volume volume = before.volumes.at("v1");
    const v1::Disk disk = *model::Topology(before).disk(volume.legs(0).members(0).disk_uuid());
    ASSERT_DONE(delete_volume("v1"));
    meet(nullptr);
    overtaken_->before_next = [&] { write_twin(volume); };
    const Status deleted = delete_disk(disk.name());
    ASSERT_FALSE(deleted);
    EXPECT_THAT(deleted.error().message(), testing::HasSubstr("holds members of volumes (twin)"));
    EXPECT_TRUE(has_label(disk));
}

TEST_F(Rivals, DiskCreateKeepsLabelIfCommitOutcomeIsUnknown) {
    ASSERT_DONE(create_node());
    meet(nullptr);
    overtaken_->loses_next_answer = true;
    ASSERT_FALSE(create_disk("/dev/sim0", false, "d1"));
    EXPECT_TRUE(has_label(cluster().disks.at("d1")));
}

}  // namespace
}  // namespace dnvme::daemon
