// SPDX-License-Identifier: Apache-2.0
// Encrypted volumes: their keys, their crypt devices, and nodes that lack the cluster key.
#include "model/encryption.h"

#include <gmock/gmock.h>

#include "agent/scrubber.h"
#include "fixtures/machine.h"
#include "fixtures/three_nodes.h"
#include "ha/stuck_owner.h"
#include "model/cluster_keys.h"
#include "model/multi_active.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"
#include "status/view.h"
#include "transfer/transfer_steps.h"

namespace dnvme::daemon {
namespace {

class EncryptionTest : public Machine {
  protected:
    void SetUp() override {
        set_up_node();
        ASSERT_TRUE(ring_->generate(cluster().self.uuid(), 0));
        agent_->use_keys(ring_);
    }
    void lose_cluster_key() { agent_->use_keys(std::make_shared<keys::KeyRing>()); }
    Status create_encrypted(const std::string& name, v1::Redundancy redundancy,
                            std::uint32_t legs = 1) {
        v1::CreateVolumeRequest request;
        request.set_name(name);
        request.set_size_bytes(1ULL << 30);
        request.set_redundancy(redundancy);
        request.set_legs(legs);
        request.set_encrypt(true);
        return run(daemon::create_volume, request);
    }
    Status clone(const std::string& name, const std::string& source, bool independent) {
        v1::CreateVolumeRequest request;
        request.set_name(name);
        request.set_source(source);
        request.set_independent(independent);
        request.set_encrypt(!independent);
        return run(daemon::create_volume, request);
    }
    Status resize() {
        v1::ResizeVolumeRequest request;
        request.set_name("v1");
        request.set_add_bytes(1ULL << 30);
        return run(resize_volume, request);
    }
    void settle() {
        for (int round = 0; round < 12; ++round) {
            now_ += std::chrono::seconds(2);
            agent_->reconcile();
            sim_.finish_rebuilds();
        }
    }
    v1::Leg leg(const std::string& volume = "v1", int index = 0) {
        return cluster().volumes.at(volume).legs(index);
    }
    std::string key_of(const v1::Leg& of) {
        return ring_->unwrap(of.key(), of.uuid()).value().reveal();
    }
    std::string part(const plan::DeviceKind& kind) { return kind.dm_uuid(leg().uuid()); }
    plan::DmDevice device(const plan::DeviceKind& kind) { return sim_.state().dm.at(part(kind)); }
    v1::VolumeView shown() { return view_volume(observe(), cluster().volumes.at("v1")); }
    std::ptrdiff_t steps_with(const std::string& text) {
        return std::ranges::count_if(sim_.history(), [&](const std::string& step) {
            return step.find(text) != std::string::npos;
        });
    }
    /// Whether any entry of the store contains these bytes.
    bool is_stored(const std::string& bytes) {
        const auto all = store_->list("").value();
        return std::ranges::any_of(all.entries, [&](const store::Entry& entry) {
            return entry.value.find(bytes) != std::string::npos;
        });
    }

    std::shared_ptr<keys::KeyRing> ring_ = std::make_shared<keys::KeyRing>();
};

TEST_F(EncryptionTest, CryptDeviceIsBetweenArrayAndPool) {
    ASSERT_DONE(create_encrypted("v1", v1::REDUNDANCY_RAID1));
    EXPECT_EQ(device(plan::kCryptKind).table[0].params,
              "aes-xts-plain64 :64:logon:dnvme:" + leg().uuid() + " 0 " +
                  plan::dm_reference(part(plan::kRaidKind)) + " 0 1 submit_from_crypt_cpus");
    EXPECT_EQ(device(plan::kCryptKind).key.reveal(), key_of(leg()));
    for (const plan::DeviceKind& kind : {plan::kTmetaKind, plan::kTdataKind}) {
        EXPECT_EQ(plan::dm_devices_below(device(kind)), std::set{part(plan::kCryptKind)});
    }
    EXPECT_EQ(agent_->reconcile().done, 0U);
}

TEST_F(EncryptionTest, SuperblockIsWipedThroughTheCryptDeviceOnlyOnce) {
    ASSERT_DONE(create_encrypted("v1", v1::REDUNDANCY_RAID5));
    EXPECT_EQ(steps_with("wipe dm device dnvme-crypt-"), 1);
    reboot();
    agent_->use_keys(ring_);
    settle();
    EXPECT_EQ(steps_with("create dm device dnvme-crypt-"), 2);
    EXPECT_EQ(steps_with("wipe dm device dnvme-crypt-"), 1);
}

TEST_F(EncryptionTest, EachLegHasItsOwnKeyThatOnlyTheKernelGets) {
    ASSERT_DONE(create_encrypted("v1", v1::REDUNDANCY_NONE, 2));
    const std::string key = key_of(leg());
    EXPECT_EQ(key.size(), model::kPoolKeyBytes);
    EXPECT_NE(key, key_of(leg("v1", 1)));
    EXPECT_FALSE(ring_->unwrap(leg().key(), leg("v1", 1).uuid()));
    EXPECT_FALSE(is_stored(key));
    EXPECT_EQ(steps_with(key), 0);
    const v1::LegInfo listed = shown().volume().legs(0);
    EXPECT_EQ(listed.cluster_key_id(), leg().key().key_id());
    EXPECT_TRUE(listed.encrypted());
}

TEST_F(EncryptionTest, KeyIsDeletedWithTheLastUserOfThePool) {
    ASSERT_DONE(create_encrypted("v1", v1::REDUNDANCY_NONE));
    const std::string wrapped = leg().key().ciphertext();
    ASSERT_DONE(clone("c1", "v1", false));
    v1::CreateSnapshotRequest snapshot;
    snapshot.add_volumes("c1");
    snapshot.set_name("s");
    ASSERT_DONE(run(create_snapshot, snapshot));
    for (const char* name : {"v1", "c1"}) {
        ASSERT_DONE(delete_volume(name));
        EXPECT_TRUE(is_stored(wrapped));
    }
    v1::DeleteRequest deletion;
    deletion.set_name("c1@s");
    ASSERT_DONE(run(delete_snapshot, deletion));
    settle();
    EXPECT_FALSE(is_stored(wrapped));
    EXPECT_TRUE(sim_.state().dm.empty());
}

TEST_F(EncryptionTest, FlattenedCloneGetsANewKey) {
    ASSERT_DONE(create_encrypted("v1", v1::REDUNDANCY_NONE));
    ASSERT_DONE(clone("c1", "v1", true));
    settle();
    ASSERT_NE(leg("c1").uuid(), leg().uuid());
    ASSERT_TRUE(leg("c1").has_key());
    EXPECT_NE(key_of(leg("c1")), key_of(leg()));
}

TEST_F(EncryptionTest, RejectsEncryptedCloneOrImportOfUnencryptedVolume) {
    ASSERT_DONE(create_volume("v1"));
    EXPECT_REFUSED(clone("c1", "v1", false), Code::invalid, "'v1' is not", "import --encrypt");
    Transfer transfer = make_transfer("n1");
    transfer.header.set_identity(leg().uuid());
    transfer.header.set_name("source@s");
    transfer.header.set_sector_bytes(512);
    transfer.encrypt = true;
    const auto import = [&](const Context& context) {
        return begin_import(context, "v1", transfer);
    };
    EXPECT_REFUSED(operations_->begin({import}, false, last_).map([](const auto& /*pending*/) {}),
                   Code::precondition, "is not encrypted");
}

TEST_F(EncryptionTest, LegMovesBelowItsCryptDevice) {
    ASSERT_DONE(create_encrypted("v1", v1::REDUNDANCY_NONE));
    const std::string old = leg().members(0).disk_uuid();
    v1::ReplaceDiskRequest request;
    for (const auto& [name, disk] : cluster().disks) {
        *(disk.uuid() == old ? request.mutable_name() : request.mutable_with()) = name;
    }
    ASSERT_DONE(run(replace_disk, request));
    settle();
    ASSERT_EQ(leg().members_size(), 1);
    EXPECT_NE(leg().members(0).disk_uuid(), old);
    EXPECT_EQ(plan::dm_devices_below(device(plan::kCryptKind)),
              std::set{plan::kGateKind.dm_uuid(leg().members(0).uuid())});
    EXPECT_EQ(steps_with("remove dm device dnvme-crypt-"), 0);
}

TEST_F(EncryptionTest, RunningVolumeSurvivesTheLossOfTheClusterKey) {
    ASSERT_DONE(create_encrypted("v1", v1::REDUNDANCY_RAID1));
    const std::uint64_t sectors = device(plan::kCryptKind).sectors();
    lose_cluster_key();
    EXPECT_EQ(agent_->reconcile().done, 0U);
    EXPECT_EQ(shown().health(), v1::HEALTH_OK);
    EXPECT_REFUSED(create_encrypted("v2", v1::REDUNDANCY_NONE), Code::precondition,
                   "no cluster key");

    EXPECT_FALSE(resize());
    EXPECT_EQ(shown().health(), v1::HEALTH_DEGRADED);
    EXPECT_THAT(shown().problem(),
                testing::HasSubstr("has only 1 GiB of its 2 GiB so far: it waits for cluster key"));
    ASSERT_DONE(create_host("h2", kOtherNqn));
    ASSERT_DONE(attach("v1", "h2"));
    EXPECT_TRUE(agent_->reconcile().failed.empty());
    agent_->use_keys(ring_);
    settle();
    EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
    EXPECT_GT(device(plan::kCryptKind).sectors(), sectors);
}

TEST_F(EncryptionTest, StoppedVolumeWaitsForTheClusterKey) {
    ASSERT_DONE(create_encrypted("v1", v1::REDUNDANCY_RAID1));
    reboot();
    EXPECT_EQ(shown().health(), v1::HEALTH_DOWN);
    EXPECT_THAT(shown().problem(),
                testing::HasSubstr("waits for cluster key " + leg().key().key_id()));
    agent_->use_keys(ring_);
    settle();
    EXPECT_EQ(shown().health(), v1::HEALTH_OK) << shown().problem();
}

TEST_F(EncryptionTest, NodeWithoutClusterKeyCannotTakeOver) {
    ASSERT_DONE(create_encrypted("v1", v1::REDUNDANCY_NONE));
    const model::Cluster records = cluster();
    store::Statuses statuses;
    v1::NodeKeys& reported = *statuses.online["n1"].mutable_keys();
    const auto why = [&] {
        return why_unfit(model::Topology(records), statuses, records.volumes.at("v1"), "n1");
    };
    EXPECT_EQ(why(), "it lacks cluster key " + leg().key().key_id());
    reported.add_key_ids(leg().key().key_id());
    EXPECT_EQ(why(), std::nullopt);
}

TEST_F(EncryptionTest, CreateReportsMissingDmCrypt) {
    sim_.fail_matching("load module dm_crypt", ENOENT);
    const Status created = create_encrypted("v1", v1::REDUNDANCY_NONE);
    ASSERT_FALSE(created);
    EXPECT_THAT(created.error().message(), testing::HasSubstr("dm_crypt"));
    EXPECT_EQ(steps_with("create dm device dnvme-pool-"), 0);
}

TEST_F(EncryptionTest, ScrubWaitsForTheKey) {
    ASSERT_DONE(create_encrypted("v1", v1::REDUNDANCY_RAID1));
    v1::ScrubVolumeRequest request;
    request.set_name("v1");
    ASSERT_DONE(run(scrub_volume, request));
    std::vector<std::string> given;
    Scrubber scrubber(*store_, "n1", [&](const scrub::Step& step) {
        given.push_back(step.key.reveal());
        return std::future<Result<scrub::Progress>>();
    });
    for (const bool has_key : {false, true}) {
        model::Cluster records = cluster();
        records.key_ring = has_key ? ring_ : nullptr;
        scrubber.update(records, agent_->disks(), agent_->kernel());
        scrubber.run(now_ += std::chrono::seconds(20), 0);
    }
    EXPECT_EQ(given, std::vector{key_of(leg())});
}

using EncryptionOnThreeNodes = ThreeNodes;

TEST_F(EncryptionOnThreeNodes, OwnersOfTheLegsOfAMultiActiveVolumeEncrypt) {
    v1::CreateVolumeRequest request = with_two_actives("big");
    request.set_encrypt(true);
    ASSERT_TRUE(wires_.eventually([&] {
        return wires_.during([&] { return node("n3").run(daemon::create_volume, request); })
            .has_value();
    }));
    const model::Cluster records = loaded().cluster;
    const v1::Volume& top = records.volumes.at("big");
    EXPECT_FALSE(model::is_encrypted(top));
    ASSERT_FALSE(model::legs_of(records, top).empty());
    for (const v1::Volume* leg : model::legs_of(records, top)) {
        const std::string crypt = plan::kCryptKind.dm_uuid(leg->legs(0).uuid());
        for (const auto& [name, one] : nodes_) {
            EXPECT_EQ(one->kernel().dm.contains(crypt),
                      name == model::Topology(records).node_of(*leg));
        }
    }
    const v1::VolumeView listed = view_volume(node("n3").observe(), top);
    EXPECT_NE(listed.legs(1).volume().legs(0).cluster_key_id(), "");
    EXPECT_TRUE(listed.legs(1).volume().legs(0).encrypted());
}

}  // namespace
}  // namespace dnvme::daemon
