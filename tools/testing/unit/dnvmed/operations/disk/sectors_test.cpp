// SPDX-License-Identifier: Apache-2.0
// Disks with sectors of 512 and of 4096 bytes in one cluster.
#include "model/sectors.h"

#include <gmock/gmock.h>

#include "fixtures/machine.h"
#include "fixtures/mirror.h"
#include "plan/layers/frontend/frontend.h"
#include "plan/layers/gate/gate.h"
#include "rebalance/drain.h"
#include "rebalance/node_rebalance.h"
#include "store/records.h"

namespace dnvme::daemon {
namespace {

using testing::ElementsAre;
using testing::EndsWith;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

/// Disks sim0 to sim3, and sim4k, which has large sectors.
class SectorsTest : public Machine {
  protected:
    void SetUp() override {
        set_up_node();
        ASSERT_DONE(create_disk("/dev/sim4k"));
    }
    Status create(std::uint32_t sector_bytes, const std::string& disk = "",
                  const std::string& rule = "") {
        v1::CreateVolumeRequest request;
        request.set_redundancy(v1::REDUNDANCY_NONE);
        request.set_name("v1");
        request.set_size_bytes(1ULL << 30);
        request.set_standbys(1);
        request.set_sector_bytes(sector_bytes);
        if (!disk.empty()) {
            request.add_pins()->set_disk(disk);
        }
        if (!rule.empty()) {
            request.mutable_placement()->add_rules(rule);
        }
        return run(daemon::create_volume, request);
    }
    Status replace(const std::string& name, const std::string& with) {
        v1::ReplaceDiskRequest request;
        request.set_name(name);
        request.set_with(with);
        return run(daemon::replace_disk, request);
    }
    v1::Volume volume() { return cluster().volumes.at("v1"); }
    std::vector<std::string> tables_of(const plan::DeviceKind& kind) {
        std::vector<std::string> tables;
        const plan::KernelState kernel = sim_.state();
        for (const auto& [uuid, device] : kernel.dm) {
            if (plan::is_kind(uuid, kind)) {
                tables.push_back(device.table.at(0).params);
            }
        }
        return tables;
    }
};

TEST_F(SectorsTest, VolumeDefaultsToLargestSectorSizeInCluster) {
    ASSERT_DONE(create(0, "sim0"));
    EXPECT_EQ(model::sector_of(volume()), 4096U);
    const auto large = EndsWith(" block_size 4096");
    EXPECT_THAT(tables_of(plan::kFrontendKind), ElementsAre(large, large));
    EXPECT_THAT(tables_of(plan::kGateKind), ElementsAre(large));
    ASSERT_DONE(replace("sim0", "sim4k"));
}

TEST_F(SectorsTest, VolumeDefaultsTo512WithoutA4kDisk) {
    ASSERT_DONE(delete_disk("sim4k"));
    ASSERT_DONE(create(0));
    EXPECT_EQ(model::sector_of(volume()), 512U);
}

TEST_F(SectorsTest, VolumeWith512ByteSectorsAvoids4kDisk) {
    EXPECT_REFUSED(create(512, "sim4k"), Code::invalid, "does not match sector!=4096");
    EXPECT_REFUSED(create(512, "", "sector=4096"), Code::precondition, "sector!=4096");
    ASSERT_DONE(create(512, "sim0"));
    EXPECT_REFUSED(replace("sim0", "sim4k"), Code::invalid,
                   "its sectors have 512 bytes, but those of disk 'sim4k' have 4096");
}

TEST_F(SectorsTest, PlacementRulesMatchSectorSize) {
    ASSERT_DONE(create(0, "", "sector=4096"));
    EXPECT_EQ(volume().legs(0).members(0).disk_uuid(), cluster().disks.at("sim4k").uuid());
    v1::SetLabelsRequest request;
    request.set_name("sim0");
    (*request.mutable_labels())["sector"] = "4096";
    EXPECT_REFUSED(run(set_disk, request), Code::invalid, "label 'sector' cannot be set");
}

TEST_F(SectorsTest, OtherSizesAreRefused) {
    EXPECT_REFUSED(create(1024), Code::invalid, "expected 512 or 4096");
}

/// The only free disk, on n3, has 4096-byte sectors.
struct MovesAndSectors : Mirror {
    MovesAndSectors() {
        cluster.disks.at("d-n3").set_sector_bytes(4096);
        volume().clear_standbys();
    }
};

TEST_F(MovesAndSectors, DrainNeedsDiskWithCompatibleSectorSize) {
    cluster.nodes.at("n2").mutable_evacuation()->set_kind(v1::Evacuation::DRAIN);
    EXPECT_THAT(obstacles(cluster, statuses, "n2"), ElementsAre(HasSubstr("sector!=4096")));
    volume().mutable_legs(0)->set_sector_bytes(4096);
    EXPECT_THAT(next_steps(cluster, statuses), SizeIs(1));
}

TEST_F(MovesAndSectors, RebalanceNeedsDiskWithCompatibleSectorSize) {
    cluster.disks.at("d-n3").set_size_bytes(1 << 30);
    cluster.nodes.at("n3").set_rebalance_since_unix_s(1);
    EXPECT_THAT(rebalance_nodes(cluster, statuses).steps, IsEmpty());
    volume().mutable_legs(0)->set_sector_bytes(4096);
    EXPECT_THAT(rebalance_nodes(cluster, statuses).steps, SizeIs(1));
}

}  // namespace
}  // namespace dnvme::daemon
