// SPDX-License-Identifier: Apache-2.0
#include "store/codec.h"

#include <fmt/format.h>

#include "model/controllers.h"
#include "model/growth.h"
#include "model/moves.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "model/sectors.h"
#include "store/records.h"

namespace dnvme::store {

namespace {

/// What every reader understands.
constexpr std::uint32_t kFirstVersion = 1;
/// Volumes with standbys, and heads.
constexpr std::uint32_t kSecondVersion = 2;
/// Volumes that say how many members a leg has, and those on more than one node.
constexpr std::uint32_t kThirdVersion = 3;
/// Volumes that were resized.
constexpr std::uint32_t kFourthVersion = 4;
/// Volumes with controllers on several nodes, and those that some kernel has through the network.
constexpr std::uint32_t kFifthVersion = 5;
/// Volumes with controllers on several nodes that are being resized.
constexpr std::uint32_t kSixthVersion = 6;
/// Volumes whose legs have owners of their own, and these legs.
constexpr std::uint32_t kSeventhVersion = 7;
/// Volumes that several controllers serve, and each of their frontends.
constexpr std::uint32_t kEighthVersion = 8;
/// Thin volumes.
constexpr std::uint32_t kNinthVersion = 9;
/// Volumes whose legs say how long their lease is.
constexpr std::uint32_t kTenthVersion = 10;
/// Volumes with pending releases from earlier owner changes.
constexpr std::uint32_t kEleventhVersion = 11;
/// Volumes whose owner has yet to build the gates with a lease.
constexpr std::uint32_t kTwelfthVersion = 12;
/// Volumes with a leg that moves.
constexpr std::uint32_t kThirteenthVersion = 13;
/// Disks and volumes with large sectors.
constexpr std::uint32_t kFourteenthVersion = 14;
/// Volumes whose pools have spare blocks.
constexpr std::uint32_t kFifteenthVersion = 15;
/// Frontends that retire.
constexpr std::uint32_t kSixteenthVersion = 16;

v1::Record empty_record(std::uint32_t version = kFirstVersion) {
    v1::Record record;
    record.set_schema_version(version);
    return record;
}

/// A member with a port is on another node than its volume, which then says where that is.
std::uint32_t version_of(const v1::Volume& volume) {
    if (volume.retires()) {
        return kSixteenthVersion;
    }
    if (!volume.legs().empty() && volume.legs(0).pool_spare_bytes() != 0) {
        return kFifteenthVersion;
    }
    if (model::sector_of(volume) != model::kSmallSector) {
        return kFourteenthVersion;
    }
    if (std::ranges::any_of(volume.legs(),
                            [&](const v1::Leg& leg) { return model::is_moving(volume, leg); })) {
        return kThirteenthVersion;
    }
    if (model::lacks_lease(volume)) {
        return kTwelfthVersion;
    }
    if (!volume.unreleased().empty()) {
        return kEleventhVersion;
    }
    if (!volume.legs().empty() && volume.legs(0).has_lease_ms()) {
        return kTenthVersion;
    }
    if (!volume.legs().empty() && model::is_thin(volume)) {
        return kNinthVersion;
    }
    if (model::is_active_active(volume)) {
        return kEighthVersion;
    }
    if (model::is_multi_active(volume) || !volume.leg_of().empty()) {
        return kSeventhVersion;
    }
    if (volume.has_growth()) {
        return kSixthVersion;
    }
    if (model::is_multi_node(volume) || volume.has_owner_change() || !volume.boot().empty()) {
        return kFifthVersion;
    }
    if (!volume.legs().empty() && !volume.legs(0).earlier().empty()) {
        return kFourthVersion;
    }
    if (volume.members() != 0 || !volume.node().empty()) {
        return kThirdVersion;
    }
    return volume.standbys().empty() ? kFirstVersion : kSecondVersion;
}

/// The key that a record belongs behind; empty for a record without a body.
std::string key_of(const v1::Record& record) {
    switch (record.body_case()) {
        case v1::Record::kCluster:
            return kClusterKey;
        case v1::Record::kNode:
            return store::key_of(record.node());
        case v1::Record::kDisk:
            return store::key_of(record.disk());
        case v1::Record::kVolume:
            return store::key_of(record.volume());
        case v1::Record::kHost:
            return store::key_of(record.host());
        case v1::Record::kHead:
            return store::key_of(record.head());
        case v1::Record::BODY_NOT_SET:
            return {};
    }
    return {};
}

tl::unexpected<Error> refuse(const Entry& entry, const std::string& why) {
    return fail(Code::precondition, fmt::format("store key '{}': {}", entry.key, why));
}

/// A restore changes no record that is there.
tl::unexpected<Error> refuse_as_lost(const Entry& entry, const std::string& why) {
    return refuse(entry, why + ": restore the last backup into an empty store");
}

}  // namespace

std::string key_of(const v1::Node& node) {
    return kNodePrefix + node.name();
}

std::string key_of(const v1::Disk& disk) {
    return kDiskPrefix + disk.name();
}

std::string key_of(const v1::Volume& volume) {
    return kVolumePrefix + volume.name();
}

std::string key_of(const v1::Host& host) {
    return fmt::format("{}hosts/{}", kRoot, host.name());
}

std::string key_of(const v1::Head& head) {
    return fmt::format("{}heads/{}", kRoot, head.name());
}

std::string encode(const v1::Cluster& cluster) {
    v1::Record record = empty_record();
    *record.mutable_cluster() = cluster;
    return record.SerializeAsString();
}

std::string encode(const v1::Node& node) {
    v1::Record record = empty_record();
    *record.mutable_node() = node;
    return record.SerializeAsString();
}

std::string encode(const v1::Disk& disk) {
    const bool is_small = model::sector_of(disk) == model::kSmallSector;
    v1::Record record = empty_record(is_small ? kFirstVersion : kFourteenthVersion);
    *record.mutable_disk() = disk;
    return record.SerializeAsString();
}

std::string encode(const v1::Volume& volume) {
    v1::Record record = empty_record(version_of(volume));
    *record.mutable_volume() = volume;
    return record.SerializeAsString();
}

std::string encode(const v1::Host& host) {
    v1::Record record = empty_record();
    *record.mutable_host() = host;
    return record.SerializeAsString();
}

std::string encode(const v1::Head& head) {
    v1::Record record = empty_record(kSecondVersion);
    *record.mutable_head() = head;
    return record.SerializeAsString();
}

Result<v1::Record> decode(const Entry& entry) {
    v1::Record record;
    if (!record.ParseFromString(entry.value)) {
        return refuse_as_lost(entry, "the record is damaged");
    }
    if (record.schema_version() > kSchemaVersion) {
        return refuse(entry, fmt::format("the record has schema {}, but this dnvmed supports {}: "
                                         "it was written by a newer dnvmed, install that version",
                                         record.schema_version(), kSchemaVersion));
    }
    const std::string expected = key_of(record);
    if (record.schema_version() == 0 || expected.empty()) {
        return refuse_as_lost(entry, "the record is empty");
    }
    if (expected != entry.key) {
        return refuse_as_lost(entry,
                              fmt::format("the record under this key belongs to '{}'", expected));
    }
    return record;
}

}  // namespace dnvme::store
