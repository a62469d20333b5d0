// SPDX-License-Identifier: Apache-2.0
#include <regex>
#include <set>
#include <sstream>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "format0/backup.h"
#include "format0/wire.h"
#include "model/controllers.h"
#include "model/find_uuid.h"
#include "model/frontends.h"
#include "model/growth.h"
#include "model/multi_active.h"
#include "model/validity.h"
#include "samples.h"
#include "store/codec.h"
#include "store/records.h"

namespace dnvme::format0 {
namespace {

using model::kGiB;
using model::kMiB;
using model::kSector;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;

/// Expects that @p now has the value of every field of @p old under the same name.
void expect_fields_kept(const google::protobuf::Message& old, const google::protobuf::Message& now,
                        const std::set<std::string>& except) {
    const auto only = [](const google::protobuf::Message& message, const std::string& name) {
        const std::unique_ptr<google::protobuf::Message> copy(message.New());
        copy->CopyFrom(message);
        for (int i = 0; i < copy->GetDescriptor()->field_count(); i++) {
            if (const auto* field = copy->GetDescriptor()->field(i); field->name() != name) {
                copy->GetReflection()->ClearField(copy.get(), field);
            }
        }
        return serialize_sorted(*copy);
    };
    for (int i = 0; i < old.GetDescriptor()->field_count(); i++) {
        const std::string& name = old.GetDescriptor()->field(i)->name();
        EXPECT_TRUE(except.contains(name) || only(old, name) == only(now, name)) << name;
    }
}

void expect_volume_kept(const v0::Volume& old, const v1::Volume& now) {
    SCOPED_TRACE(old.name());
    expect_fields_kept(old, now,
                       {"name", "legs", "standbys", "leg_of", "frontend_of", "frontend_number"});
    EXPECT_EQ(now.leg_of().volume_uuid(), old.leg_of());
    EXPECT_EQ(now.frontend_of().volume_uuid(), old.frontend_of());
    EXPECT_EQ(now.frontend_of().number(), old.frontend_number());
    ASSERT_EQ(now.legs_size(), old.legs_size());
    for (int i = 0; i < old.legs_size(); i++) {
        expect_fields_kept(old.legs(i), now.legs(i), {"earlier", "pool_data_bytes"});
    }
    ASSERT_EQ(now.standbys_size(), old.standbys_size());
    for (int i = 0; i < old.standbys_size(); i++) {
        expect_fields_kept(old.standbys(i), now.standbys(i), {});
    }
}

TEST(Format0, KeepsAllRecordsAndTheirFields) {
    for (const char* name : kSampleBackups) {
        const model::Cluster cluster = restored(sample(name)).value();
        const store::Backup old = unpacked(name);
        EXPECT_EQ(cluster.self.uuid(), old.header.cluster_uuid());
        EXPECT_EQ(1 + cluster.nodes.size() + cluster.disks.size() + cluster.hosts.size() +
                      cluster.heads.size() + cluster.volumes.size(),
                  old.records.size());
        for (const store::Entry& entry : old.records) {
            v0::Record record;
            ASSERT_TRUE(record.ParseFromString(entry.value));
            if (record.has_volume()) {
                const v1::Volume* now = model::find_uuid(cluster.volumes, record.volume().uuid());
                ASSERT_NE(now, nullptr) << entry.key;
                expect_volume_kept(record.volume(), *now);
                EXPECT_TRUE(model::check_valid(cluster, *now)) << entry.key;
            } else if (record.has_node()) {
                expect_fields_kept(record.node(), cluster.nodes.at(record.node().name()), {});
            } else if (record.has_disk()) {
                expect_fields_kept(record.disk(), cluster.disks.at(record.disk().name()), {});
            } else if (record.has_host()) {
                expect_fields_kept(record.host(), cluster.hosts.at(record.host().name()), {});
            } else if (record.has_head()) {
                expect_fields_kept(record.head(), cluster.heads.at(record.head().name()), {});
            }
        }
    }
}

TEST(Format0, KeepsUnfinishedOwnerChangeAndDeletion) {
    v0::Volume old;
    const std::string file = with_volume(unpacked("cluster.backup"), "mirror", [&](auto& volume) {
        volume.mutable_owner_change()->clear_released();
        volume.add_unreleased("store2");
        volume.add_past_failovers()->set_epoch(1);
        volume.mutable_own_moves()->set_count(2);
        volume.set_preferred_owner(0);
        volume.set_fenced(true);
        volume.set_retires(true);
        volume.set_deleting(true);
        volume.mutable_legs(0)->clear_formatted();
        old = volume;
    });
    expect_volume_kept(old, restored(file).value().volumes.at("mirror"));
}

/// The lines that `dmsetup table` shows for the pool of @p leg, without device numbers.
std::vector<std::string> area_tables(const v1::Leg& leg) {
    std::vector<std::string> lines;
    const model::PoolAreas areas = model::pool_areas(leg);
    for (const auto& [kind, pieces] : {std::pair("tmeta", areas.metadata), {"tdata", areas.data}}) {
        std::uint64_t start = 0;
        for (const model::Piece& piece : pieces) {
            lines.push_back(fmt::format("dnvme-{}-{}: {} {} linear - {}", kind, leg.uuid(),
                                        start / kSector, piece.size / kSector,
                                        piece.offset / kSector));
            start += piece.size;
        }
    }
    return lines;
}

TEST(Format0, PoolsAndBitmapsMatchTheTablesOfTheOldKernel) {
    std::vector<std::string> old_areas;
    std::vector<std::string> old_regions;
    std::istringstream tables(sample("cluster.tables"));
    const std::regex array("dnvme-raid-(.*): .* region_size (\\d+) .*");
    for (std::string line; std::getline(tables, line);) {
        if (std::smatch match; std::regex_match(line, match, array)) {
            old_regions.push_back(match.str(1) + " " + match.str(2));
        } else if (line.starts_with("dnvme-tmeta") || line.starts_with("dnvme-tdata")) {
            old_areas.push_back(line);
        }
    }
    ASSERT_FALSE(old_areas.empty());
    ASSERT_FALSE(old_regions.empty());
    std::vector<std::string> areas;
    std::vector<std::string> regions;
    const model::Cluster cluster = restored(sample("cluster.backup")).value();
    for (const auto& [name, volume] : cluster.volumes) {
        for (const v1::Leg& leg : volume.legs()) {
            std::ranges::move(area_tables(leg), std::back_inserter(areas));
            if (model::has_raid(volume.redundancy())) {
                regions.push_back(fmt::format("{} {}", leg.uuid(), leg.region_bytes() / kSector));
            }
        }
    }
    EXPECT_THAT(areas, testing::UnorderedElementsAreArray(old_areas));
    EXPECT_THAT(regions, testing::UnorderedElementsAreArray(old_regions));
}

TEST(Format0, RegionSizeFollowsTheOldFormula) {
    EXPECT_EQ(restored(sample("schema1.backup"))->volumes.at("mirror").legs(0).region_bytes(),
              4 * kMiB);
    EXPECT_EQ(restored(sample("node.backup"))->volumes.at("huge").legs(0).region_bytes(),
              16 * kMiB);
}

TEST(Format0, ThinPoolCanStillGrowToTheSizeOfItsLeg) {
    const model::Cluster cluster = restored(sample("node.backup")).value();
    const v1::Leg& thin = cluster.volumes.at("thin").legs(0);
    EXPECT_TRUE(thin.thin());
    EXPECT_EQ(thin.pool_data_bytes(), 50 * kGiB / 8);
    EXPECT_EQ(thin.pool_demand_bytes(), 50 * kGiB);
    const v1::Leg& full = cluster.volumes.at("grown").legs(0);
    EXPECT_FALSE(full.thin());
    EXPECT_EQ(full.pool_data_bytes(), 20 * kGiB);
}

TEST(Format0, SpareBlocksBecomePartOfTheDataArea) {
    const std::string file = with_volume(unpacked("schema1.backup"), "plain", [](auto& volume) {
        v0::Leg& leg = *volume.mutable_legs(0);
        v0::LegSizes& before = *leg.add_earlier();
        before.set_size_bytes(leg.size_bytes());
        before.set_pool_metadata_bytes(leg.pool_metadata_bytes());
        before.set_member_bytes(leg.members(0).size_bytes());
        leg.set_pool_spare_bytes(16 * kMiB);
        leg.mutable_members(0)->set_size_bytes(before.member_bytes() + 16 * kMiB);
    });
    const v1::Volume volume = restored(file).value().volumes.at("plain");
    EXPECT_EQ(volume.legs(0).pool_spare_bytes(), 16 * kMiB);
    EXPECT_THAT(model::pool_areas(volume.legs(0)).data,
                ElementsAre(model::Piece{5 * kMiB, kGiB + 16 * kMiB}));
    EXPECT_FALSE(model::was_resized(volume));
}

TEST(Format0, KeepsAllPoolExtentsButOnlyTheLatestSizes) {
    const v1::Volume volume = restored(sample("node.backup")).value().volumes.at("grown");
    EXPECT_EQ(model::pool_areas(volume.legs(0)).data.size(), 20);
    ASSERT_EQ(volume.earlier_sizes_size(), 16);
    EXPECT_EQ(volume.earlier_sizes(15).size_bytes(), 19 * kGiB);
    EXPECT_EQ(volume.earlier_sizes(15).until_member_bytes(),
              volume.legs(0).members(0).size_bytes());
}

v1::Volume mirror_with_growth(std::uint32_t first, std::uint32_t second) {
    const std::string file = with_volume(unpacked("cluster.backup"), "mirror", [&](auto& volume) {
        volume.mutable_growth()->set_legs(1);
        volume.mutable_growth()->add_frontends(first);
        volume.mutable_growth()->add_frontends(second);
    });
    return restored(file).value().volumes.at("mirror");
}

TEST(Format0, UnfinishedResizeCountsBytes) {
    const v1::Growth growth = mirror_with_growth(1, 0).growth();
    EXPECT_EQ(growth.legs_bytes(), 16 * kMiB);
    EXPECT_THAT(growth.frontends_bytes(), ElementsAre(16 * kMiB, 8 * kMiB));
    EXPECT_FALSE(mirror_with_growth(1, 1).has_growth());
}

TEST(Format0, ControllersOfOneVolumeGetDistinctIds) {
    const model::Cluster cluster = restored(sample("cluster.backup")).value();
    EXPECT_THAT(cluster.volumes, Contains(testing::Key("active/frontend1")));
    for (const auto& [name, volume] : cluster.volumes) {
        std::set<std::uint16_t> firsts;
        for (const v1::Volume* frontend : model::frontends_of(cluster, volume)) {
            for (std::uint32_t number = 0; model::has_controller(*frontend, number); number++) {
                EXPECT_TRUE(firsts.insert(model::controller_ids(*frontend, number).first).second)
                    << name;
            }
        }
    }
}

TEST(Format0, PortRangeGrowsOnlyOnTheNodeThatNeedsIt) {
    for (const auto& [offset, count] : {std::pair(999U, 0U), {1000U, 2000U}, {16383U, 16384U}}) {
        const std::string file =
            with_volume(unpacked("cluster.backup"), "plain",
                        [port = offset](v0::Volume& volume) { volume.set_port_offset(port); });
        const model::Cluster cluster = restored(file).value();
        EXPECT_EQ(cluster.volumes.at("plain").port_offset(), offset);
        EXPECT_EQ(cluster.nodes.at("store1").port_count(), count);
        EXPECT_EQ(cluster.nodes.at("store2").port_count(), 0);
    }
}

TEST(Format0, LegsOfADeletedVolumeAreStillDeleted) {
    store::Backup backup = unpacked("cluster.backup");
    std::erase_if(backup.records,
                  [](const auto& one) { return one.key == "/dnvme/volumes/multi"; });
    const model::Cluster cluster = restored(store::encode(backup)).value();
    EXPECT_TRUE(cluster.volumes.at("multi/0").deleting());
    EXPECT_TRUE(cluster.volumes.at("multi/1").deleting());
}

TEST(Format0, ConversionIsRepeatableAndLeavesFormat1Unchanged) {
    for (const char* name : kSampleBackups) {
        const std::string converted = store::encode(read_backup(sample(name)).value());
        EXPECT_TRUE(store::decode_backup(converted));
        EXPECT_EQ(store::encode(read_backup(converted).value()), converted);
        for (int i = 0; i < 10; i++) {
            EXPECT_EQ(store::encode(read_backup(sample(name)).value()), converted);
        }
    }
}

TEST(Format0, NoVolumeOrHeadIsReadWithoutConversion) {
    int checked = 0;
    for (const char* name : kSampleBackups) {
        for (const store::Entry& entry : unpacked(name).records) {
            if (entry.key.starts_with(store::kVolumePrefix) ||
                entry.key.starts_with(store::kHeadPrefix)) {
                const auto record = store::decode(entry);
                ASSERT_FALSE(record) << entry.key;
                EXPECT_THAT(record.error().message(), HasSubstr("the store has format 0"));
                checked++;
            }
        }
    }
    EXPECT_GT(checked, 0);
}

}  // namespace
}  // namespace dnvme::format0
