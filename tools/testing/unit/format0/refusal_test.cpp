// SPDX-License-Identifier: Apache-2.0
// DNVME_TEST_SEED selects the first seed of the random tests.
#include <cstdlib>
#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "format0/backup.h"
#include "model/growth.h"
#include "model/validity.h"
#include "plan/layers/raid/raid.h"
#include "samples.h"

namespace dnvme::format0 {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

std::string refusal_of(const std::string& file) {
    const auto backup = read_backup(file);
    return backup ? "accepted" : backup.error().message();
}

void expect_refused(const std::string& volume, const std::function<void(v0::Volume&)>& edit,
                    const std::string& words) {
    EXPECT_THAT(refusal_of(with_volume(unpacked("cluster.backup"), volume, edit)),
                testing::HasSubstr(words));
}

TEST(Format0Refusal, MoveInProgress) {
    const auto add_successor = [](v0::Volume& volume) {
        v0::LogicalDisk successor = volume.legs(0).members(0);
        successor.set_sync(v0::LogicalDisk::REBUILDING);
        *volume.mutable_legs(0)->add_members() = successor;
    };
    expect_refused("plain", add_successor, "'plain' of format 0 is moving to another disk: run");
}

TEST(Format0Refusal, FieldOfALaterBuild) {
    const auto add_field = [](v0::Volume& volume) {
        v0::Leg::GetReflection()->MutableUnknownFields(volume.mutable_legs(0))->AddVarint(250, 1);
    };
    expect_refused("plain", add_field, "has fields that format 0 (commit 2296b896) lacks");
}

TEST(Format0Refusal, InconsistentGeometry) {
    expect_refused(
        "striped", [](auto& volume) { volume.mutable_legs()->RemoveLast(); }, "do not match");
    expect_refused(
        "raid6", [](auto& volume) { volume.mutable_legs(0)->mutable_members()->RemoveLast(); },
        "wrong number of members");
    expect_refused(
        "plain", [](auto& volume) { volume.mutable_legs(0)->set_pool_spare_bytes(model::kGiB); },
        "does not fit");
    expect_refused(
        "plain", [](auto& volume) { volume.mutable_legs(0)->clear_pool_block_bytes(); },
        "block size");
    expect_refused(
        "mirror", [](auto& volume) { volume.mutable_growth()->set_legs(2); }, "has not happened");
}

TEST(Format0Refusal, MissingLegOfMultiActiveVolume) {
    store::Backup backup = unpacked("cluster.backup");
    std::erase_if(backup.records, [](const auto& one) { return one.key.ends_with("/multi/1"); });
    EXPECT_THAT(refusal_of(store::encode(backup)), testing::HasSubstr("legs is missing"));
}

TEST(Format0Refusal, MixtureOfBothFormats) {
    store::Backup mixture = read_backup(sample("cluster.backup")).value();
    const store::Backup old = unpacked("cluster.backup");
    mixture.records.insert(mixture.records.begin(), old.records.end()[-2]);
    EXPECT_NE(refusal_of(store::encode(mixture)), "accepted");
}

/// Calls @p test with a sample and a generator, for each of @p count seeds.
void for_each_seed(unsigned count, const std::function<void(const char*, std::mt19937_64&)>& test) {
    const char* given = std::getenv("DNVME_TEST_SEED");
    const auto first = given == nullptr ? 0 : std::stoul(given);
    for (auto seed = first; seed < first + count; seed++) {
        SCOPED_TRACE(testing::Message() << "seed " << seed);
        std::mt19937_64 random(seed);
        test(kSampleBackups[random() % std::size(kSampleBackups)], random);
    }
}

void damage_bytes(std::string& bytes, std::mt19937_64& random) {
    const std::size_t at = random() % bytes.size();
    if (random() % 4 == 0) {
        bytes.resize(at);
    } else {
        bytes[at] = static_cast<char>(bytes[at] ^ (1U << (random() % 8)));
    }
}

/// Clears one field somewhere in @p message, or gives it an extreme value.
void damage_field(Message& message, std::mt19937_64& random) {
    const auto& reflection = *message.GetReflection();
    const auto& type = *message.GetDescriptor();
    const FieldDescriptor* field = type.field(static_cast<int>(random() % type.field_count()));
    const std::uint64_t number = (1ULL << (random() % 64)) - random() % 3;
    if (field->message_type() != nullptr && !field->is_map() && random() % 8 != 0) {
        const int size = field->is_repeated() ? reflection.FieldSize(message, field) : 0;
        const auto index = static_cast<int>(random() % (size + 1));
        damage_field(!field->is_repeated() ? *reflection.MutableMessage(&message, field)
                     : index == size       ? *reflection.AddMessage(&message, field)
                                     : *reflection.MutableRepeatedMessage(&message, field, index),
                     random);
    } else if (!field->is_repeated() && field->type() == FieldDescriptor::TYPE_UINT64) {
        reflection.SetUInt64(&message, field, number);
    } else if (!field->is_repeated() && field->type() == FieldDescriptor::TYPE_UINT32) {
        reflection.SetUInt32(&message, field, static_cast<std::uint32_t>(number));
    } else if (!field->is_repeated() && field->type() == FieldDescriptor::TYPE_ENUM) {
        reflection.SetEnumValue(&message, field, static_cast<int>(random() % 8));
    } else {
        reflection.ClearField(&message, field);
    }
}

void damage_record(store::Backup& backup, std::mt19937_64& random) {
    auto& records = backup.records;
    const auto entry = records.begin() + static_cast<std::ptrdiff_t>(random() % records.size());
    v0::Record record;
    if (random() % 10 == 0) {
        records.erase(entry);
    } else if (random() % 10 == 0) {
        records.insert(records.begin(), store::Entry(*entry));
    } else if (entry->value.empty()) {
        return;
    } else if (random() % 3 == 0 || !record.ParseFromString(entry->value) || !record.has_volume()) {
        damage_bytes(entry->value, random);
    } else {
        v0::Volume& volume = *record.mutable_volume();
        const bool in_leg = random() % 2 == 0 && !volume.legs().empty();
        damage_field(in_leg ? static_cast<Message&>(*volume.mutable_legs(0)) : volume, random);
        entry->value = record.SerializeAsString();
    }
}

void expect_pools_on_members(const v1::Volume& volume) {
    for (const v1::Leg& leg : volume.legs()) {
        const std::uint64_t member = leg.members(0).size_bytes();
        const std::uint64_t capacity = model::has_raid(volume.redundancy())
                                           ? plan::raid_bytes(member, *model::shape_of(volume))
                                           : member;
        for (const model::Piece& piece : model::pool_areas(leg).data) {
            EXPECT_LE(piece.size, capacity);
            EXPECT_LE(piece.offset + piece.size, capacity);
        }
    }
}

TEST(Format0Refusal, RandomlyDamagedFile) {
    const google::protobuf::LogSilencer silencer;
    for_each_seed(1000, [](const char* name, std::mt19937_64& random) {
        std::string file = sample(name);
        damage_bytes(file, random);
        EXPECT_NE(refusal_of(file), "accepted");
    });
}

/// The checksum is correct here, so some changes are indistinguishable from real records.
TEST(Format0Refusal, RandomlyDamagedRecordsAreRefusedOrRestoreToValidVolumes) {
    const google::protobuf::LogSilencer silencer;
    int refused = 0;
    int accepted = 0;
    for_each_seed(3000, [&](const char* name, std::mt19937_64& random) {
        store::Backup backup = unpacked(name);
        for (auto count = 1 + random() % 3; count != 0; count--) {
            damage_record(backup, random);
        }
        const auto cluster = restored(store::encode(backup));
        if (!cluster) {
            refused++;
            return;
        }
        accepted++;
        const model::Topology topology(*cluster);
        for (const auto& [key, volume] : cluster->volumes) {
            ASSERT_EQ(model::why_invalid(topology, volume), "");
            expect_pools_on_members(volume);
        }
    });
    EXPECT_GT(refused, 1000);
    EXPECT_GT(accepted, 100);
}

}  // namespace
}  // namespace dnvme::format0
