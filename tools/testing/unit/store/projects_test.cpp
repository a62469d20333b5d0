// SPDX-License-Identifier: Apache-2.0
// Names that are qualified by a project are distinct in every key, lock and index of the store.
#include <gmock/gmock.h>

#include "base/uuid.h"
#include "model/names.h"
#include "model/roles.h"
#include "store/records.h"

namespace dnvme::store {
namespace {

TEST(QualifiedNames, EqualNamesOfTwoProjectsCoexist) {
    const std::unique_ptr<Store> store = open_sqlite(":memory:").value();
    for (const std::string project : {"", "a+", "b+"}) {
        EXPECT_EQ(model::check_name("volume", project + "v").has_value(), project.empty());
        v1::Host host;
        host.set_uuid(make_uuid());
        host.set_name(project + "h");
        v1::Volume volume;
        volume.set_uuid(make_uuid());
        volume.set_name(project + "v");
        volume.add_hosts(host.name());
        v1::Volume leg;
        leg.set_uuid(make_uuid());
        model::make_leg_of(leg, volume, 0);
        v1::Snapshot snapshot;
        snapshot.set_uuid(make_uuid());
        snapshot.set_name("s");
        snapshot.set_volume_uuid(volume.uuid());
        const Loaded before = load(*store).value();
        ASSERT_TRUE(Change(before).put(host).put(volume).put(leg).put(snapshot).commit(*store));
    }
    using testing::ElementsAre;
    using testing::Key;
    for (const Scope& scope : {Scope{.names = {"a+v@s"}}, Scope{.hosts = {"a+h"}}}) {
        const model::Cluster found = load(*store, scope).value().cluster;
        EXPECT_THAT(found.volumes, ElementsAre(Key("a+v"), Key("a+v/0")));
        EXPECT_THAT(found.snapshots, ElementsAre(Key("a+v@s")));
        EXPECT_EQ(found.hosts.size(), 3U);
    }
}

}  // namespace
}  // namespace dnvme::store
