// SPDX-License-Identifier: Apache-2.0
// The options of a volume survive every operation that builds new legs.
#include "operations/volume/spec.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>

#include "fixtures/machine.h"

namespace dnvme::daemon {
namespace {

class VolumeSpecTest : public Machine {
  protected:
    template <class Request>
    static Request parsed(const std::string& text) {
        Request request;
        EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
        return request;
    }
    Status create(const std::string& text) {
        return run(daemon::create_volume, parsed<v1::CreateVolumeRequest>(text));
    }
    v1::VolumeSpec spec(const std::string& name) { return spec_of(cluster().volumes.at(name)); }

    const std::string options_ = R"(
        size_bytes: 1073741824 sector_bytes: 4096 legs: 2 chunk_bytes: 131072
        redundancy: REDUNDANCY_RAID1 members: 3 encrypt: false rebuild_bytes_per_s: 7340032
        placement { rules: "node=n1" anti_affinity: "db" })";
};

TEST(VolumeSpecFields, AreThoseOfTheCreateRequest) {
    const auto names = [](const google::protobuf::Descriptor& type) {
        std::set<std::string> all;
        for (int i = 0; i < type.field_count(); i++) {
            all.insert(type.field(i)->name());
        }
        return all;
    };
    std::set<std::string> expected = names(*v1::VolumeSpec::descriptor());
    for (const std::string& name : expected) {
        EXPECT_EQ(v1::VolumeSpec::descriptor()->FindFieldByName(name)->type(),
                  v1::CreateVolumeRequest::descriptor()->FindFieldByName(name)->type());
    }
    expected.insert({"name", "source", "independent", "dry_run", "request_id"});
    EXPECT_EQ(names(*v1::CreateVolumeRequest::descriptor()), expected);
}

TEST_F(VolumeSpecTest, RecordsHaveTheOptionsOfTheRequest) {
    set_up_node();
    for (const std::string name : {"thin", "preallocate"}) {
        const std::string text = options_ + name + R"(: true labels { key: "a" value: "b" })";
        ASSERT_DONE(create(fmt::format("{} name: '{}'", text, name)));
        EXPECT_EQ(spec(name).DebugString(), parsed<v1::VolumeSpec>(text).DebugString());
    }
}

TEST_F(VolumeSpecTest, LayoutChangeKeepsEveryOtherOption) {
    set_up_node();
    ASSERT_DONE(create(options_ + "name: 'v1' preallocate: true"));
    v1::VolumeSpec expected = spec("v1");
    ASSERT_DONE(run(flatten_volume, parsed<v1::FlattenVolumeRequest>("name: 'v1' legs: 4")));
    expected.set_legs(4);  // the simulator copies at once
    EXPECT_EQ(spec("v1").DebugString(), expected.DebugString());
}

TEST_F(VolumeSpecTest, IndependentCloneKeepsEveryOtherOption) {
    set_up_node();
    ASSERT_DONE(create(options_ + "name: 'v1' thin: true"));
    ASSERT_DONE(create("name: 'v2' source: 'v1' independent: true preallocate: true"));
    v1::VolumeSpec expected = spec("v1");
    expected.clear_thin();
    expected.set_preallocate(true);
    EXPECT_EQ(spec("v2").DebugString(), expected.DebugString());
}

TEST_F(VolumeSpecTest, ChangeResetsTheOptionsThatDependOnIt) {
    const auto changed = [](const char* spec, const char* changes) {
        return with_changes(parsed<v1::VolumeSpec>(spec), parsed<v1::VolumeSpec>(changes))
            .ShortDebugString();
    };
    EXPECT_EQ(changed("redundancy: REDUNDANCY_RAID1 members: 3", "redundancy: REDUNDANCY_RAID6"),
              "redundancy: REDUNDANCY_RAID6 placement { }");
    EXPECT_EQ(changed("preallocate: true", "thin: true"), "thin: true placement { }");
    EXPECT_EQ(changed("thin: true", "thin: false"), "thin: false placement { }");
    EXPECT_EQ(
        changed("placement { rules: 'a=b' anti_affinity: 'k' }", "placement { rules: 'c=d' }"),
        R"(placement { rules: "c=d" anti_affinity: "k" })");
}

}  // namespace
}  // namespace dnvme::daemon
