// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "model/cluster.h"
#include "store/statuses.h"

namespace dnvme::daemon {

/// A mirror over n1 and n2, owned by n1, with standbys on n2 and n3; all nodes are online.
struct Mirror : testing::Test {
    Mirror() {
        for (const char* node : {"n1", "n2", "n3"}) {
            cluster.nodes[node].set_name(node);
            v1::Disk& disk = cluster.disks[std::string("d-") + node];
            disk.set_uuid(std::string("uuid-") + node);
            disk.set_name(std::string("d-") + node);
            disk.set_node(node);
            disk.set_data_offset_bytes(1 << 20);
            disk.set_size_bytes(8 << 20);
            statuses.online[node].set_node(node);
            v1::FoundDisk& found = *statuses.online[node].add_disks();
            found.set_uuid(disk.uuid());
            found.set_path("/dev/sim0");
        }
        v1::Volume& added = cluster.volumes["v"];
        added.set_name("v");
        added.set_uuid("uuid-v");
        added.set_node("n1");
        added.set_redundancy(v1::REDUNDANCY_RAID1);
        for (const char* node : {"n2", "n3"}) {
            added.add_standbys()->set_node(node);
        }
        v1::Leg& leg = *added.add_legs();
        leg.set_formatted(true);
        leg.set_pool_block_bytes(64 << 10);
        for (const char* node : {"n1", "n2"}) {
            v1::LogicalDisk& member = *leg.add_members();
            member.set_uuid(std::string("member-") + node);
            member.set_disk_uuid(std::string("uuid-") + node);
            member.set_offset_bytes(1 << 20);
            member.set_size_bytes(1 << 20);
            member.set_sync(v1::LogicalDisk::IN_SYNC);
        }
    }
    v1::Volume& volume() { return cluster.volumes.at("v"); }
    v1::LogicalDisk& member(int number) {
        return *volume().mutable_legs(0)->mutable_members(number);
    }
    /// The daemon of @p node is gone; @p witnesses have no connection from there.
    void lose(const std::string& node, const std::vector<std::string>& witnesses) {
        statuses.online.erase(node);
        statuses.absent[node].set_node(node);
        for (const std::string& witness : witnesses) {
            statuses.online[witness].add_silent(node);
        }
    }
    /// @p node says that so many are connected to its controller.
    void connect(const std::string& node, int hosts) {
        statuses.online.at(node).clear_connected();
        v1::ConnectedHosts& told = *statuses.online.at(node).add_connected();
        told.add_volumes(volume().uuid());
        for (int host = 0; host < hosts; ++host) {
            told.add_addresses("192.0.2." + std::to_string(100 + host));
        }
    }
    /// The owner reports this health.
    void report_health(v1::Health health) {
        statuses.online.at("n1").clear_volumes();
        v1::VolumeStatus& reported = *statuses.online.at("n1").add_volumes();
        reported.set_uuid(volume().uuid());
        reported.set_health(health);
    }

    model::Cluster cluster;
    store::Statuses statuses;
};

}  // namespace dnvme::daemon
