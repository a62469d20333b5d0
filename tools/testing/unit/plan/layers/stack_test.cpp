// SPDX-License-Identifier: Apache-2.0
#include "plan/layers/stack.h"

#include <cerrno>
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/word_reader.h"
#include "fixtures/sample.h"
#include "fixtures/world.h"
#include "plan/state/references.h"
#include "sim/sim.h"

namespace dnvme::plan::stack_test {
namespace {

using testing::ElementsAre;

const std::string kUuid = "0b5bf8a4-6a2c-4a45-9d1e-8d3ae02a4c11";

/// Daemons of other versions find their devices by these names, and resume them in this order.
TEST(DmNames, AreStableAndOrderedBottomUp) {
    std::vector<std::string_view> names;
    for (const DeviceKind& kind : all_kinds())
        names.push_back(kind.name);
    EXPECT_THAT(names, ElementsAre("slices", "sums", "gate", "rmeta", "rdata", "raid", "crypt",
                                   "tmeta", "tdata", "pool", "bthin", "balloon", "thin", "leg",
                                   "stripe", "link", "copy", "frontend"));
}

TEST(DmNames, ContainKindAndUuid) {
    EXPECT_EQ(kGateKind.dm_uuid(kUuid), "DNVME-gate-" + kUuid);
    EXPECT_EQ(kFrontendKind.dm_name(kUuid), "dnvme-frontend-" + kUuid);
}

TEST(DmNames, ParseBackToKindAndUuid) {
    std::set<std::string> seen;
    for (const DeviceKind& kind : all_kinds()) {
        const std::string uuid = kind.dm_uuid(kUuid);
        EXPECT_TRUE(seen.insert(uuid).second) << uuid;
        const auto identity = parse_dm_uuid(uuid);
        ASSERT_TRUE(identity) << uuid;
        EXPECT_EQ(identity->kind, kind);
        EXPECT_EQ(identity->uuid, kUuid);
        // The kernel limits both names and uuids to 128 bytes, including the terminating NUL.
        EXPECT_LT(uuid.size(), 128U);
    }
}

TEST(DmNames, ForeignAndMalformedUuidsAreRejected) {
    for (const std::string& uuid :
         {std::string(), std::string("DNVME-"), std::string("DNVME-gate"),
          std::string("DNVME-gate-"), "LVM-" + kUuid, "DNVME-disk-" + kUuid, "dnvme-gate-" + kUuid,
          "DNVME-gate-" + kUuid + "x", "xDNVME-gate-" + kUuid, "DNVME--" + kUuid,
          "DNVME-gate-real-" + kUuid})
        EXPECT_FALSE(parse_dm_uuid(uuid)) << uuid;
}

constexpr DeviceKind kExtraKind{.name = "extra", .has_status = true, .metadata = &kSlicesKind};
constexpr std::uint64_t kExtraBytes = 8 * model::kMiB;

/// A layer that no other code knows. It has a device for each member below the disk gate, with its
/// own space, format step, module, status and simulation.
class ExtraLayer : public Layer {
  public:
    explicit ExtraLayer(const Layer* lower) : Layer(lower, Scope::disk, {kExtraKind}) {}

    void add_member_devices(const LegSpec& /*spec*/, const v1::LogicalDisk& member,
                            std::vector<DmDevice>& devices) const override {
        const DmDevice& below = devices.back();
        devices.push_back(make_device(kExtraKind, member.uuid(),
                                      below.sectors() * model::kSector - kExtraBytes, "extra",
                                      dm_reference(below.uuid)));
    }
    [[nodiscard]] std::vector<const char*> modules(const v1::Volume& /*volume*/) const override {
        return {"dm_extra"};
    }
    [[nodiscard]] std::uint64_t bytes_below(const model::Shape& /*shape*/,
                                            std::uint64_t bytes) const override {
        return bytes + kExtraBytes;
    }
    [[nodiscard]] std::uint64_t bytes_above(const model::Shape& /*shape*/,
                                            std::uint64_t bytes) const override {
        return bytes - kExtraBytes;
    }
    void build_member(DevicePlan& plan, const LegSpec& spec,
                      const v1::LogicalDisk& member) const override {
        const std::string uuid = kExtraKind.dm_uuid(member.uuid());
        if (!spec.leg.formatted() && plan.create.contains(uuid))
            plan.add(CreateDm{.device = plan.wanted.dm.at(uuid), .may_format = true});
        else
            plan.build(uuid);
    }
    [[nodiscard]] LayerHealth health(const KernelState& actual, const v1::Volume& volume,
                                     const std::string& /*node*/) const override {
        const DmDevice* device = kExtraKind.find(actual, volume.legs(0).members(0).uuid());
        return device->counters.at("mismatches") == 0
                   ? LayerHealth()
                   : LayerHealth{v1::HEALTH_DEGRADED, "mismatches"};
    }
    Status read_status(const DmTarget& status, DmDevice& device) const override {
        if (status.type == "extra")
            device.counters["mismatches"] = WordReader(status.params).number<std::uint64_t>();
        return {};
    }
    void reset_status(DmDevice& device) const override {
        if (is_kind(device.uuid, kExtraKind))
            device.counters["mismatches"] = 0;
    }
    Status simulate(const SimulatedNode& node, const Action& action) const override {
        const DmDevice* device = device_of(action);
        if (device != nullptr && is_kind(device->uuid, kExtraKind) &&
            !node.kernel.modules.contains("dm_extra"))
            return fail_errno(ENODEV, "unknown target type");
        return {};
    }
};

class ExtraLayerTest : public testing::Test {
  protected:
    void SetUp() override {
        std::vector<LayerFactory> stack = standard_stack();
        stack.insert(std::ranges::find(stack, &make_disk_gate_layer),
                     [](const Layer* lower) -> std::unique_ptr<Layer> {
                         return std::make_unique<ExtraLayer>(lower);
                     });
        replace_stack(stack);
        for (int i = 0; i < 4; i++)
            ASSERT_TRUE(sim_.disks().write_label("/dev/sim" + std::to_string(i),
                                                 sample_uuid("dd", i), "cluster"));
        add_volume(cluster_, "v0", 1, v1::REDUNDANCY_RAID1);
    }
    void TearDown() override { replace_stack(standard_stack()); }

    /// Runs one plan, which must leave nothing to do. Returns the number of format steps.
    int converge() {
        const auto steps = make_plan(cluster_, desire(cluster_, sim_.state()), sim_.state());
        EXPECT_TRUE(check_plan(steps, sim_.state()));
        int formats = 0;
        for (const Action& step : steps) {
            if (std::visit([]<class Step>(const Step&) { return StoreStep<Step>; }, step))
                continue;
            const Status done = sim_.run(step);
            EXPECT_TRUE(done) << done.error().message();
            const auto* creation = std::get_if<CreateDm>(&step);
            formats += creation != nullptr && creation->may_format &&
                               is_kind(creation->device.uuid, kExtraKind)
                           ? 1
                           : 0;
        }
        format_all(cluster_);
        std::erase_if(cluster_.volumes, [](const auto& entry) { return entry.second.deleting(); });
        EXPECT_THAT(plan_for(cluster_, sim_.state()), testing::IsEmpty());
        return formats;
    }
    v1::Volume& volume() { return cluster_.volumes.at("v0"); }
    const v1::LogicalDisk& member() { return volume().legs(0).members(0); }
    std::uint64_t bytes_of(const DeviceKind& kind, const std::string& uuid) {
        return sim_.state().dm.at(kind.dm_uuid(uuid)).sectors() * model::kSector;
    }

    model::Cluster cluster_ = sample_cluster();
    sys::Simulator sim_;
};

TEST_F(ExtraLayerTest, IsFormattedOnceAndGrowsAndIsRemovedWithItsVolume) {
    EXPECT_EQ(converge(), 2);
    sim_.reboot();
    EXPECT_EQ(converge(), 0);
    grow(cluster_, "v0", model::kGiB);
    EXPECT_EQ(converge(), 0);
    EXPECT_EQ(bytes_of(kGateKind, member().uuid()), member().size_bytes() - kExtraBytes);
    EXPECT_EQ(bytes_of(kFrontendKind, volume().uuid()), 11 * model::kGiB);
    volume().set_deleting(true);
    converge();
    EXPECT_THAT(sim_.state().dm, testing::IsEmpty());
}

TEST_F(ExtraLayerTest, RunsOnTheNodeOfARemoteMember) {
    World world(nodes_with_disks(2));
    v1::Volume& remote = add_volume(world.store, "v0", 1, v1::REDUNDANCY_RAID1);
    place(world.store, remote, "n1");
    world.settle();
    grow(world.store, "v0", model::kGiB);
    world.settle();
    EXPECT_TRUE(world.kernels.at("n2").modules.contains("dm_extra"));
    EXPECT_EQ(kExtraKind.all_in(world.kernels.at("n2")).size(), 1U);
    EXPECT_EQ(kFrontendKind.all_in(world.kernels.at("n1")).at(0)->sectors(),
              11 * model::kGiB / model::kSector);
}

TEST_F(ExtraLayerTest, ItsStatusDecidesTheHealth) {
    converge();
    KernelState state = sim_.state();
    EXPECT_EQ(health_of_layers(state, volume(), "n1").health, v1::HEALTH_OK);
    DmDevice& device = state.dm.at(kExtraKind.dm_uuid(member().uuid()));
    ASSERT_TRUE(needs_status(device, false));
    ASSERT_TRUE(read_status({.type = "extra", .params = "3"}, device));
    EXPECT_EQ(health_of_layers(state, volume(), "n1").health, v1::HEALTH_DEGRADED);
}

TEST_F(ExtraLayerTest, TheSimulatorAppliesItsRules) {
    converge();
    sim_.unload_module("dm_extra");
    const Status done =
        sim_.run(ReloadDm{.device = sim_.state().dm.at(kExtraKind.dm_uuid(member().uuid()))});
    ASSERT_FALSE(done);
    EXPECT_EQ(done.error().sys_errno(), ENODEV);
    EXPECT_EQ(done.error().code(), Code::not_found);
}

}  // namespace
}  // namespace dnvme::plan::stack_test
