// SPDX-License-Identifier: Apache-2.0
#include "model/leg_sets.h"

#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/uuid.h"
#include "model/frontends.h"
#include "model/multi_active.h"

namespace dnvme::model {
namespace {

using google::protobuf::FieldDescriptor;

constexpr std::uint64_t kOtherSize = 4096;

/// Gives each field of @p message, but not those of its submessages, a value other than the
/// default.
void set_all_fields(google::protobuf::Message& message) {
    const auto& access = *message.GetReflection();
    for (int i = 0; i < message.GetDescriptor()->field_count(); i++) {
        const FieldDescriptor* field = message.GetDescriptor()->field(i);
        const auto set = [&](auto single, auto repeated, auto value) {
            (access.*(field->is_repeated() ? repeated : single))(&message, field, value);
        };
        using Access = google::protobuf::Reflection;
        const auto number = static_cast<std::uint32_t>(field->number());
        switch (field->cpp_type()) {
            case FieldDescriptor::CPPTYPE_STRING:
                set(&Access::SetString, &Access::AddString, make_uuid());
                break;
            case FieldDescriptor::CPPTYPE_UINT32:
                set(&Access::SetUInt32, &Access::AddUInt32, number);
                break;
            case FieldDescriptor::CPPTYPE_UINT64:
                set(&Access::SetUInt64, &Access::AddUInt64, number);
                break;
            case FieldDescriptor::CPPTYPE_BOOL:
                set(&Access::SetBool, &Access::AddBool, true);
                break;
            case FieldDescriptor::CPPTYPE_ENUM:
                set(&Access::SetEnumValue, &Access::AddEnumValue, 1);
                break;
            case FieldDescriptor::CPPTYPE_MESSAGE:
                field->is_repeated() ? access.AddMessage(&message, field)
                                     : access.MutableMessage(&message, field);
                break;
            default:
                ADD_FAILURE() << "unsupported type of field " << field->name();
        }
    }
}

/// A clone in which all fields are set that an ordinary volume can have.
v1::Volume full_clone() {
    v1::Volume volume;
    set_all_fields(volume);
    volume.clear_role();
    volume.clear_filled_by();
    volume.clear_unknown();  // see WholeRecordsTest
    set_all_fields(*volume.mutable_legs(0));
    volume.mutable_legs(0)->set_size_bytes(volume.size_bytes());
    set_all_fields(*volume.mutable_standbys(0));
    return volume;
}

v1::Volume round_trip(const v1::Volume& volume) {
    v1::VolumeRecord record;
    add_device(record, volume);
    v1::LegSet leg_set = split_leg_set(volume);
    (*leg_set.mutable_ports())[volume.uuid()] = split_ports(volume);
    return join(record, record.devices(0), leg_set);
}

/// Fails for a new field of v1::Volume that is not stored.
TEST(LegSets, SplitAndJoinKeepEveryField) {
    v1::Volume volume = full_clone();
    EXPECT_EQ(round_trip(volume).DebugString(), volume.DebugString());
    volume.clear_leg_set();
    EXPECT_EQ(round_trip(volume).DebugString(), volume.DebugString());
}

/// Fails for a new role that is not stored.
TEST(LegSets, SplitAndJoinKeepEveryRole) {
    std::vector<v1::Volume> volumes(8, full_clone());
    volumes[0].mutable_copy_of()->set_volume_uuid(make_uuid());
    volumes[1].mutable_retained();
    volumes[2].mutable_attached_snapshot();
    volumes[3].mutable_replica()->set_number(2);
    for (const bool is_export : {false, true}) {
        v1::Volume& transfer = volumes[is_export ? 4 : 5];
        transfer.set_name("transfer:n1:1");
        transfer.mutable_transfer()->set_is_export(is_export);
    }
    volumes[6].clear_source();
    volumes[6].set_filled_by("transfer:n1:1");
    for (const auto make_part : {make_leg_of, make_frontend_of}) {
        v1::Volume part;
        make_part(part, volumes[2], 1);
        EXPECT_TRUE(is_read_only(part));
        volumes.push_back(part);
    }
    std::set<int> roles;
    for (const v1::Volume& volume : volumes) {
        EXPECT_EQ(round_trip(volume).DebugString(), volume.DebugString());
        roles.insert(volume.role_case());
    }
    EXPECT_EQ(roles.size(), v1::Volume::descriptor()->FindOneofByName("role")->field_count() + 1);
}

TEST(LegSets, OneRecordHoldsAllPartsOfAMultiActiveVolume) {
    std::vector<v1::Volume> parts(3);
    for (v1::Volume& part : parts)
        part.set_uuid(make_uuid());
    parts[0].set_name("v");
    parts[0].set_mode(v1::MODE_ACTIVE_ACTIVE);
    parts[0].add_hosts("h");
    make_leg_of(parts[1], parts[0], 12);
    make_frontend_of(parts[2], parts[0], 3);
    parts[2].set_mode(v1::MODE_ACTIVE_ACTIVE);
    for (std::size_t order = 0; order < parts.size(); order++) {
        std::rotate(parts.begin(), parts.begin() + 1, parts.end());
        v1::VolumeRecord record;
        for (const v1::Volume& part : parts)
            add_device(record, part);
        EXPECT_EQ(record.name(), "v");
        int index = 0;
        for (const v1::Volume& part : parts)
            EXPECT_EQ(join(record, record.devices(index++), split_leg_set(part)).DebugString(),
                      part.DebugString());
    }
}

TEST(LegSets, OwnUuidsAreValidDistinctAndReversible) {
    v1::Volume volume;
    volume.set_uuid(make_uuid());
    const std::string shared = make_uuid();
    EXPECT_EQ(own_uuid(volume, shared), shared);
    volume.set_leg_set(volume.uuid());
    std::set<std::string> seen{shared};
    for (int i = 0; i < 100; i++) {
        volume.set_uuid(make_uuid());
        const std::string own = own_uuid(volume, shared);
        EXPECT_TRUE(is_uuid(own)) << own;
        EXPECT_EQ(own[14], '4') << "the version";
        EXPECT_THAT(own[19], testing::AnyOf('8', '9', 'a', 'b')) << "the variant";
        EXPECT_TRUE(seen.insert(own).second);
        EXPECT_EQ(own_uuid(volume, own), shared);
    }
}

TEST(LegSets, PutCopiesTheLegSetToSiblingsAndNothingElse) {
    v1::Volume clone = full_clone();
    v1::VolumeRecord record;
    record.set_name("base");
    v1::VolumeRecord::Device& device = *record.add_devices();
    device.set_uuid(clone.leg_set());
    device.set_leg_set(clone.leg_set());
    device.set_size_bytes(kOtherSize);
    Cluster cluster;
    put(cluster, join(record, device, split_leg_set(clone)));
    cluster.volumes["unrelated"].set_uuid(make_uuid());

    clone.set_epoch(77);
    put(cluster, clone);
    const v1::Volume& base = cluster.volumes.at("base");
    EXPECT_EQ(&base_of(cluster, clone), &base);
    EXPECT_EQ(base.epoch(), 77U);
    EXPECT_EQ(base.legs(0).size_bytes(), kOtherSize);
    EXPECT_EQ(base.thin_id(), 0U);
    EXPECT_THAT(base.hosts(), testing::IsEmpty());
    EXPECT_EQ(own_uuid(clone, base.standbys(0).uuid()), clone.standbys(0).uuid());
    EXPECT_EQ(cluster.volumes.at("unrelated").epoch(), 0U);
}

TEST(LegSets, ThinIdsEndAtTheLimitOfDmThin) {
    v1::Volume volume;
    EXPECT_EQ(allocate_thin_id(volume).value(), 1U);
    volume.set_last_thin_id((1U << 24U) - 3);
    EXPECT_EQ(allocate_thin_id(volume).value(), (1U << 24U) - 2) << "the last id is the balloon's";
    EXPECT_EQ(allocate_thin_id(volume).error().code(), Code::no_space);
}

}  // namespace
}  // namespace dnvme::model
