// SPDX-License-Identifier: Apache-2.0
// A record that is loaded and written again loses no field, known or unknown.
#include <gmock/gmock.h>
#include <google/protobuf/util/message_differencer.h>

#include "base/uuid.h"
#include "model/leg_sets.h"
#include "store/codec.h"
#include "store/records.h"
#include "store/restore.h"
#include "unknown_fields.h"

namespace dnvme::store {
namespace {

void fill_every_field(Message& message, std::mt19937& random, int depth = 0);

void fill_field(Message& message, const FieldDescriptor* field, std::mt19937& random, int depth) {
    const auto& reflection = *message.GetReflection();
    const auto number = static_cast<std::int32_t>(1 + random() % 1000);
    const auto put = [&](auto set, auto add, auto value) {
        field->is_repeated() ? (reflection.*add)(&message, field, value)
                             : (reflection.*set)(&message, field, value);
    };
    using Reflection = google::protobuf::Reflection;
    switch (field->cpp_type()) {
        case FieldDescriptor::CPPTYPE_INT64:
            return put(&Reflection::SetInt64, &Reflection::AddInt64, number);
        case FieldDescriptor::CPPTYPE_UINT32:
            return put(&Reflection::SetUInt32, &Reflection::AddUInt32, number);
        case FieldDescriptor::CPPTYPE_UINT64:
            return put(&Reflection::SetUInt64, &Reflection::AddUInt64, number);
        case FieldDescriptor::CPPTYPE_BOOL:
            return put(&Reflection::SetBool, &Reflection::AddBool, true);
        case FieldDescriptor::CPPTYPE_ENUM:
            return put(&Reflection::SetEnumValue, &Reflection::AddEnumValue,
                       1 + number % (field->enum_type()->value_count() - 1));
        case FieldDescriptor::CPPTYPE_STRING: {
            const std::string text =
                derive_uuid("5d1c3a52-0b7e-4f0a-8c55-6f1f6f0c2a11", std::to_string(random()));
            return field->is_repeated() ? reflection.AddString(&message, field, text)
                                        : reflection.SetString(&message, field, text);
        }
        case FieldDescriptor::CPPTYPE_MESSAGE:
            return fill_every_field(field->is_repeated()
                                        ? *reflection.AddMessage(&message, field)
                                        : *reflection.MutableMessage(&message, field),
                                    random, depth + 1);
        default:
            FAIL() << "the test cannot fill " << field->full_name();
    }
}

/// The depth is limited because a LogicalDisk contains its successor.
void fill_every_field(Message& message, std::mt19937& random, int depth) {
    for (int i = 0; depth < 6 && i < message.GetDescriptor()->field_count(); i++) {
        const FieldDescriptor* field = message.GetDescriptor()->field(i);
        if (field->real_containing_oneof() == nullptr || random() % 2 == 0)
            fill_field(message, field, random, depth);
    }
}

class WholeRecordsTest : public testing::TestWithParam<unsigned> {
  protected:
    template <class Body>
    Body filled() {
        Body body;
        fill_every_field(body, random_);
        return body;
    }

    /// Only the fields that tie the records together are not random.
    void SetUp() override {
        auto volume = filled<v1::VolumeRecord>();
        auto leg_set = filled<v1::LegSet>();
        auto snapshot = filled<v1::Snapshot>();
        v1::VolumeRecord::Device& device = *volume.mutable_devices(0);
        device.set_uuid(volume.uuid());
        device.set_leg_set(volume.uuid());
        device.clear_role();
        device.clear_number();
        volume.clear_copy_of();
        volume.clear_retained();
        volume.clear_read_only();
        leg_set.set_uuid(volume.uuid());
        leg_set.mutable_legs(0)->clear_size_bytes();
        leg_set.mutable_legs(0)->clear_preallocate();
        leg_set.mutable_standbys(0)->clear_port_offset();
        v1::LegSet::Ports ports = leg_set.ports().begin()->second;
        ports.clear_standbys();
        (*ports.mutable_standbys())[leg_set.standbys(0).uuid()] = 7;
        leg_set.clear_ports();
        (*leg_set.mutable_ports())[volume.uuid()] = ports;
        snapshot.set_volume_uuid(volume.uuid());
        snapshot.set_name("v@s");
        const auto node = filled<v1::Node>();
        const auto disk = filled<v1::Disk>();
        const auto host = filled<v1::Host>();
        const auto head = filled<v1::Head>();
        auto cluster = filled<v1::Cluster>();
        cluster.set_feature_level(model::kSupportedLevel);
        write(kClusterKey, encode(cluster));
        write(kVolumePrefix + volume.uuid(), encode(volume));
        write(kLegSetPrefix + volume.uuid(), encode(leg_set));
        write(key_of(snapshot), encode(snapshot));
        write(key_of(node), encode(node));
        write(key_of(disk), encode(disk));
        write(key_of(host), encode(host));
        write(key_of(head), encode(head));
    }

    void write(const std::string& key, const std::string& value) {
        v1::Record& record = written_[key];
        ASSERT_TRUE(record.ParseFromString(value));
        add_unknown_fields(record, random_);
        ASSERT_TRUE(store_->transact({}, {{.key = key, .value = record.SerializeAsString()}}));
    }

    static std::string differences(const v1::Record& before, const std::string& value) {
        v1::Record after;
        after.ParseFromString(value);
        std::string report;
        {
            google::protobuf::util::MessageDifferencer differencer;
            differencer.ReportDifferencesToString(&report);
            differencer.Compare(before, after);
        }
        return report;
    }

    std::mt19937 random_{GetParam()};
    const std::unique_ptr<Store> store_ = open_sqlite(":memory:").value();
    std::map<std::string, v1::Record> written_;
};

TEST_P(WholeRecordsTest, RewriteChangesOnlyTheEditedField) {
    const Loaded loaded = load(*store_).value();
    const model::Cluster& cluster = loaded.cluster;
    v1::Volume volume = cluster.volumes.begin()->second;
    volume.set_source("edited");
    written_.at(kVolumePrefix + volume.uuid()).mutable_volume()->set_source("edited");
    Change change(loaded);
    change.put(cluster.self)
        .put(volume)
        .put(cluster.snapshots.begin()->second)
        .put(cluster.nodes.begin()->second)
        .put(cluster.disks.begin()->second)
        .put(cluster.hosts.begin()->second)
        .put(cluster.heads.begin()->second);
    ASSERT_TRUE(change.commit(*store_));
    for (const auto& [key, record] : written_) {
        const Entry entry = store_->list(key).value().entries.at(0);
        EXPECT_EQ(entry.mod_revision, change.revision()) << key;
        EXPECT_EQ(differences(record, entry.value), "") << key;
    }
}

TEST_P(WholeRecordsTest, RestoreThatRaisesEpochsKeepsUnknownFields) {
    const Backup backup = take_backup(store_->list(kRoot).value(), "").value();
    const Restoration restoration = plan_restore({}, backup, {}).value();
    for (auto& [key, record] : written_) {
        if (record.has_volume())  // the restore ends the attempt on purpose
            record.mutable_volume()->mutable_devices(0)->mutable_flatten()->clear_attempt();
    }
    std::size_t compared = 0;
    for (const Step& step : restoration.steps) {
        if (written_.contains(step.write.key)) {
            const std::string report = differences(written_.at(step.write.key), *step.write.value);
            EXPECT_EQ(report.empty(), !step.write.key.starts_with(kLegSetPrefix)) << report;
            EXPECT_THAT(report, testing::Not(testing::ContainsRegex("[. ]900[12](:|\\[)")));
            compared++;
        }
    }
    EXPECT_EQ(compared, written_.size());
}

INSTANTIATE_TEST_SUITE_P(Seeds, WholeRecordsTest, testing::Range(0U, 5U));

}  // namespace
}  // namespace dnvme::store
