// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "base/unix_time.h"
#include "machine.h"
#include "nodes.h"
#include "store/records.h"
#include "store/statuses.h"
#include "view.h"

namespace dnvme::daemon {

/// Two mirrors of which each has an owner and a standby of its own.
inline v1::CreateVolumeRequest with_two_actives(const std::string& name,
                                                v1::Mode mode = v1::MODE_UNSPECIFIED) {
    v1::CreateVolumeRequest request;
    request.set_name(name);
    request.set_size_bytes(1ULL << 30);
    request.set_redundancy(v1::REDUNDANCY_RAID1);
    request.set_legs(2);
    request.set_actives(2);
    request.set_standbys(1);
    request.set_mode(mode);
    return request;
}

/// Three daemons on one store, whose machines reach each other.
class ThreeNodes : public testing::Test {
  protected:
    /// It does not run out, however busy the machine is. A daemon that ends gives it up.
    static constexpr std::uint32_t kLeaseS = 60;

    /// Each node has a disk. Volume v1, a mirror, is on n1 and n2, and owned by n1.
    void SetUp() override {
        for (const char* name : {"n1", "n2", "n3"}) {
            start(name);
        }
        create_nodes();
        create_volume();
    }
    void create_nodes() {
        for (const char* name : {"n1", "n2", "n3"}) {
            ASSERT_DONE(node("n1").create_node(name));
        }
        ASSERT_DONE(node("n1").create_disk("/dev/sim0", "d1"));
        ASSERT_DONE(node("n2").create_disk("/dev/sim0", "d2"));
        ASSERT_TRUE(eventually([&] { return has_found_disk("n2"); }));
    }
    void create_volume() {
        ASSERT_DONE(
            wires_.during([&] { return node("n1").create_volume("v1", 1, v1::REDUNDANCY_RAID1); }));
        ASSERT_TRUE(wires_.eventually([&] { return is_served_by("n1"); })) << view().problem();
        ASSERT_DONE(node("n3").create_disk("/dev/sim0", "d3"));
        ASSERT_TRUE(eventually([&] { return has_found_disk("n3"); }));
    }
    void start(const std::string& name, int steps_to_live = kForever) {
        machines_.try_emplace(name, std::make_shared<sys::Simulator>());
        nodes_[name] =
            std::make_unique<TestNode>(name, std::make_unique<Line>(store_, steps_to_live),
                                       machines_.at(name), std::nullopt, kLeaseS);
    }
    TestNode& node(const std::string& name) { return *nodes_.at(name); }
    store::Loaded loaded() { return store::load(*store_).value(); }
    bool has_found_disk(const std::string& name) {
        return loaded().statuses.online[name].disks_size() == 1;
    }
    v1::Volume volume() { return loaded().cluster.volumes.at("v1"); }
    v1::VolumeView view() {
        const Observation seen = node("n3").observe();
        return view_volume(seen, seen.cluster.volumes.at("v1"));
    }
    v1::NodeView view_of(const std::string& name) {
        const Observation seen = node("n3").observe();
        return view_node(seen, seen.cluster.nodes.at(name));
    }
    bool is_served_by(const std::string& name) {
        const v1::VolumeView seen = view();
        return seen.health() == v1::HEALTH_OK && volume().legs(0).formatted() &&
               seen.controllers(static_cast<int>(seen.volume().owner())).node() == name;
    }

    /// Records the member of v1 on disk d2 as stale. Returns its uuid.
    std::string make_stale(v1::LogicalDisk::Trouble trouble,
                           std::int64_t since_unix_s = unix_now()) {
        std::string uuid;
        EXPECT_TRUE(eventually([&] {
            const store::Loaded now = loaded();
            v1::Volume changed = now.cluster.volumes.at("v1");
            v1::LogicalDisk& member =
                *std::ranges::find(*changed.mutable_legs(0)->mutable_members(),
                                   now.cluster.disks.at("d2").uuid(), &v1::LogicalDisk::disk_uuid);
            member.set_sync(v1::LogicalDisk::STALE);
            member.set_trouble(trouble);
            member.set_sync_since_unix_s(since_unix_s);
            uuid = member.uuid();
            return store::Change(now).put(changed).commit(*store_).has_value();
        }));
        return uuid;
    }

    /// Once each node has all of its connections.
    bool grow_soon(const std::string& volume, std::uint64_t bytes) {
        v1::ResizeVolumeRequest wanted;
        wanted.set_name(volume);
        wanted.set_add_bytes(bytes);
        return wires_.eventually([&] {
            const Status grown =
                wires_.during([&] { return node("n2").run(resize_volume, wanted); });
            return grown || grown.error().code() != Code::precondition;
        });
    }

    std::shared_ptr<store::Store> store_ = std::move(store::open_sqlite(":memory:").value());
    std::map<std::string, Sim> machines_;
    TestNodes nodes_;
    Wires wires_{nodes_};
};

}  // namespace dnvme::daemon
