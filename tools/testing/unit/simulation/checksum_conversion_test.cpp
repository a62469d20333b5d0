// SPDX-License-Identifier: Apache-2.0
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include "cluster.h"
#include "data_path.h"
#include "model/checksums.h"
#include "planner_for.h"
#include "requests.h"

namespace dnvme::lives {
namespace {

constexpr int kRounds = 40;

void settle(Cluster& cluster) {
    for (int round = 0; round < kRounds; round++) {
        cluster.let_time_pass();
        cluster.lead();
        for (auto& [name, node] : cluster.nodes) {
            DataPath(cluster.network).finish_rebuilds(node.machine);
            node.reconcile();
            node.look_at_requests(false);
        }
    }
}

TEST(ChecksumConversion, CoversHostMirroredAndMultiActiveVolumes) {
    spdlog::set_level(spdlog::level::off);
    for (const char* design : {"replicas: 2", "legs: 2 actives: 2 redundancy: REDUNDANCY_RAID1"}) {
        SCOPED_TRACE(design);
        Cluster cluster({}, /*takes_heads=*/true);
        cluster.does_upkeep = true;
        v1::CreateVolumeRequest request;
        ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(design, &request));
        request.set_name("v1");
        request.set_size_bytes(64 << 20);
        cluster.tell_statuses();
        ASSERT_TRUE(
            cluster.nodes.at("n1").ask(daemon::planner_for(daemon::create_volume, request)));
        const auto unconverted = [&] {
            const model::Cluster records = cluster.records();
            return std::ranges::count_if(records.volumes, [](const auto& entry) {
                return model::awaits_checksums(entry.second);
            });
        };
        settle(cluster);
        EXPECT_EQ(unconverted(), 2);
        cluster.raise_feature_level();
        settle(cluster);
        EXPECT_EQ(unconverted(), 0);
    }
}

}  // namespace
}  // namespace dnvme::lives
