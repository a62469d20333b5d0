// SPDX-License-Identifier: Apache-2.0
#include "store/catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dnvme::store {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::Key;

/// Nodes n1 and n2, each with a disk of its name, and host h1. Volume a is on n1, and b on n2.
class CatalogScopes : public testing::Test {
  protected:
    void SetUp() override {
        auto opened = open_sqlite(":memory:");
        ASSERT_TRUE(opened);
        sqlite_ = std::move(*opened);
        store_ = std::make_unique<CatalogStore>(*sqlite_);
        store_->catalog()->listen([this](const Catalog::Update& update) { last_ = update; });
        const Loaded empty = in({});
        Change change(empty);
        for (const char* name : {"n1", "n2"}) {
            v1::Node node;
            node.set_name(name);
            v1::Disk disk;
            disk.set_name(name);
            disk.set_uuid(name);
            disk.set_node(name);
            change.put(node).put(disk);
        }
        v1::Host host;
        host.set_name("h1");
        host.set_nqn("nqn.h1");
        ASSERT_TRUE(change.put(host).commit(*store_));
        ASSERT_TRUE(Change(in({})).put(volume("a", "n1")).put(volume("b", "n2")).commit(*store_));
    }

    static v1::Volume volume(const std::string& name, const std::string& disk) {
        v1::Volume volume;
        volume.set_uuid("u-" + name);
        volume.set_name(name);
        volume.set_redundancy(v1::REDUNDANCY_NONE);
        v1::LogicalDisk& member = *volume.add_legs()->add_members();
        member.set_uuid("m-" + name);
        member.set_disk_uuid(disk);
        member.set_offset_bytes(1 << 20);
        member.set_size_bytes(1 << 20);
        return volume;
    }

    Loaded in(const Scope& scope) { return load(*store_, scope).value_or(Loaded()); }

    std::unique_ptr<Store> sqlite_;
    std::unique_ptr<CatalogStore> store_;
    Catalog::Update last_;
};

TEST_F(CatalogScopes, SelectsByNameUuidAndNode) {
    EXPECT_THAT(in({}).cluster.volumes, IsEmpty());
    EXPECT_THAT(in({.names = {"a", "unknown"}}).cluster.volumes, ElementsAre(Key("a")));
    EXPECT_THAT(in({.names = {"u-b"}}).cluster.volumes, ElementsAre(Key("b")));
    EXPECT_THAT(in({.nodes = {"n2"}}).cluster.volumes, ElementsAre(Key("b")));
    EXPECT_THAT(in({.is_everything = true}).cluster.volumes, ElementsAre(Key("a"), Key("b")));
}

TEST_F(CatalogScopes, SelectionFollowsUpdatedAndErasedVolumes) {
    v1::Volume moved = volume("a", "n2");
    moved.add_hosts("h1");
    ASSERT_TRUE(Change(in({.names = {"a"}})).put(moved).commit(*store_));
    EXPECT_THAT(in({.nodes = {"n1"}}).cluster.volumes, IsEmpty());
    EXPECT_THAT(in({.hosts = {"nqn.h1"}}).cluster.volumes, ElementsAre(Key("a")));
    ASSERT_TRUE(Change(in({.names = {"a"}})).erase(moved).commit(*store_));
    EXPECT_THAT(in({.nodes = {"n2"}, .hosts = {"h1"}}).cluster.volumes, ElementsAre(Key("b")));
}

TEST_F(CatalogScopes, ReportsTheResourcesOfOmittedVolumes) {
    const auto omitted = in({.names = {"a"}}).cluster.omitted;
    EXPECT_TRUE(omitted->has_port("n2", 0));
    ASSERT_THAT(omitted->extents, Contains(Key("n2")));
    EXPECT_EQ(omitted->extents.at("n2").at(0).end, 2U << 20);
}

TEST_F(CatalogScopes, UpdateHasOnlyTheChangedVolume) {
    v1::Volume changed = volume("a", "n1");
    changed.set_epoch(2);
    ASSERT_TRUE(Change(in({.names = {"a"}})).put(changed).commit(*store_));
    in({});
    ASSERT_THAT(last_.before.cluster.volumes, ElementsAre(Key("a")));
    ASSERT_THAT(last_.after.cluster.volumes, ElementsAre(Key("a")));
    EXPECT_EQ(last_.before.cluster.volumes.at("a").epoch(), 0U);
    EXPECT_EQ(last_.after.cluster.volumes.at("a").epoch(), 2U);
}

TEST_F(CatalogScopes, UpdateHasTheDiskThatAMemberHasLeft) {
    ASSERT_TRUE(Change(in({.names = {"a"}})).put(volume("a", "n2")).commit(*store_));
    in({});
    EXPECT_THAT(last_.before.cluster.disks, Contains(Key("n1")));
}

TEST_F(CatalogScopes, AllocationsConflictOnlyOnTheSameNode) {
    const Loaded stale = in({});
    ASSERT_TRUE(Change(stale).put(volume("c", "n1")).commit(*store_));
    EXPECT_FALSE(Change(stale).put(volume("d", "n1")).commit(*store_));
    EXPECT_TRUE(Change(stale).put(volume("d", "n2")).commit(*store_));
}

TEST_F(CatalogScopes, ChangesOmitUnchangedVolumesAndThoseOfOtherNodes) {
    const Loaded known = in({.nodes = {"n1"}});
    ASSERT_TRUE(Change(in({})).put(volume("c", "n1")).put(volume("d", "n2")).commit(*store_));
    in({});
    const auto changes = store_->catalog()->load_changes(known, "n1", {}).value();
    ASSERT_TRUE(changes);
    EXPECT_THAT(changes->cluster.volumes, ElementsAre(Key("c")));
    EXPECT_THAT(changes->scope.names, ElementsAre("u-c"));
}

TEST_F(CatalogScopes, RefreshAppliesNewRenamedAndErasedVolumes) {
    Loaded known = in({.nodes = {"n1"}});
    const auto expect_refreshed = [&] {
        const Loaded now = in({.nodes = {"n1"}});
        ASSERT_TRUE(store_->catalog()->refresh(known, "n1"));
        EXPECT_EQ(known.revision, now.revision);
        EXPECT_EQ(known.revisions, now.revisions);
    };
    v1::Volume renamed = volume("a", "n1");
    renamed.set_name("z");
    ASSERT_TRUE(Change(in({.names = {"a"}})).put(renamed).put(volume("c", "n1")).commit(*store_));
    expect_refreshed();
    EXPECT_THAT(known.cluster.volumes, ElementsAre(Key("c"), Key("z")));
    ASSERT_TRUE(Change(in({.names = {"z"}})).erase(renamed).commit(*store_));
    expect_refreshed();
    EXPECT_THAT(known.cluster.volumes, ElementsAre(Key("c")));
}

TEST_F(CatalogScopes, RefreshIsRefusedAfterAHostHasChanged) {
    Loaded known = in({.nodes = {"n1"}});
    v1::Host host;
    host.set_name("h2");
    ASSERT_TRUE(Change(in({})).put(host).commit(*store_));
    in({});
    EXPECT_FALSE(store_->catalog()->refresh(known, "n1"));
}

}  // namespace
}  // namespace dnvme::store
