// SPDX-License-Identifier: Apache-2.0
// Volumes on sparse members take space as they need it, and give it back.
#include <cstdlib>
#include <random>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include "cluster.h"
#include "data_path.h"
#include "model/leg_sets.h"
#include "model/moves.h"
#include "model/redundancy.h"
#include "model/sparse.h"
#include "model/topology.h"
#include "plan/layers/stack.h"
#include "plan/layers/thin/pool_layout.h"
#include "planner_for.h"
#include "requests.h"
#include "scheduler/grow_legs.h"

namespace dnvme::lives {
namespace {

using model::kGiB;
using model::kMiB;
using testing::IsEmpty;

class Space : public testing::Test {
  protected:
    Space() {
        spdlog::set_level(std::getenv("DNVME_TEST_LOG") != nullptr ? spdlog::level::info
                                                                   : spdlog::level::off);
        cluster_.raise_feature_level();
    }
    void TearDown() override { EXPECT_THAT(cluster_.network.ledger.violations(), IsEmpty()); }

    /// Runs all daemons that are online until none has anything to do.
    void settle(bool ends_rebuilds = true) {
        for (int round = 0, quiet = 0; quiet < 2; round++) {
            ASSERT_LT(round, 200) << "the daemons do not come to an end";
            cluster_.let_time_pass();
            bool has_worked = cluster_.lead();
            for (auto& [name, node] : cluster_.nodes) {
                if (ends_rebuilds)
                    DataPath(cluster_.network).finish_rebuilds(node.machine);
                node.machine.finish_space_work();
                node.machine.measure_pools();
                if (!node.is_free())
                    continue;
                has_worked |= node.reconcile().done > 0;
                node.look_at_requests(false);
                cluster_.check_limits();
            }
            quiet = has_worked ? 0 : quiet + 1;
        }
    }
    void ask(const daemon::Planner& planner, bool ends_rebuilds = true) {
        cluster_.tell_statuses();
        const Status begun = cluster_.nodes.at("n1").ask(planner);
        ASSERT_TRUE(begun) << begun.error().message();
        settle(ends_rebuilds);
    }
    void create(const std::string& name, std::uint64_t size, const std::string& design) {
        v1::CreateVolumeRequest request;
        ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(design, &request));
        request.set_name(name);
        request.set_size_bytes(size);
        ask(daemon::planner_for(daemon::create_volume, request));
    }
    void wait_a_minute() {
        for (auto& [name, node] : cluster_.nodes)
            cluster_.return_space(node);
        settle();
    }

    v1::Volume volume(const std::string& name = "v1") {
        return cluster_.records().volumes.at(name);
    }
    std::uint64_t& data(const std::string& name = "v1") {
        return cluster_.network.pool_data[volume(name).legs(0).uuid()];
    }
    /// The disk space of all members.
    std::uint64_t allocated() {
        const model::Cluster records = cluster_.records();
        std::uint64_t bytes = 0;
        for (const auto& [name, one] : model::base_volumes(records)) {
            for (const v1::Leg& leg : one.legs()) {
                for (const v1::LogicalDisk& member : model::LogicalDisks(leg))
                    bytes += model::is_multi_active(one) ? 0 : member.size_bytes();
            }
        }
        return bytes;
    }
    Node& node_of(int member) {
        const model::Cluster records = cluster_.records();
        return cluster_.nodes.at(
            model::Topology(records).node_of(volume().legs(0).members(member)));
    }
    Node& owner() {
        const model::Cluster records = cluster_.records();
        return cluster_.nodes.at(model::Topology(records).node_of(volume()));
    }
    std::uint64_t pool_bytes() {
        return plan::kPoolKind.find(owner().machine.kernel, volume().legs(0).uuid())->sectors() *
               model::kSector;
    }
    /// The index of a member that is not on the owner's node.
    int far_member() { return &node_of(0) == &owner() ? 1 : 0; }

    Cluster cluster_{{}, /*takes_heads=*/false};
};

constexpr const char* kThinMirror = "thin: true redundancy: REDUNDANCY_RAID1";

TEST_F(Space, IdleThinTerabyteTakesLittle) {
    create("v1", 1024 * kGiB, kThinMirror);
    EXPECT_LE(allocated(), 2 * 256 * kMiB);
}

TEST_F(Space, DeletedClonesAndSnapshotsReturnTheirSpace) {
    create("v1", 10 * kGiB, "redundancy: REDUNDANCY_RAID1");
    const std::uint64_t alone = allocated();
    data() = 4 * kGiB;
    ask(create_snapshot({"v1"}, "s1"));
    for (const char* name : {"c1", "c2"})
        ask(clone(name, "v1@s1"));
    wait_a_minute();
    EXPECT_GE(model::usable_bytes(volume().legs(0)), 34 * kGiB) << "every block can be rewritten";

    for (const char* name : {"c1", "c2"})
        ask(delete_volume(name));
    wait_a_minute();
    EXPECT_EQ(model::usable_bytes(volume().legs(0)), 14 * kGiB);
    ask(delete_snapshot("v1@s1"));
    wait_a_minute();
    EXPECT_EQ(model::usable_bytes(volume().legs(0)), 10 * kGiB);
    EXPECT_LE(allocated(), alone + alone / 100);

    const std::uint64_t pool = pool_bytes();
    ask(clone("c3", "v1"));
    EXPECT_GE(pool_bytes() - cluster_.network.balloons[volume().legs(0).uuid()], 20 * kGiB);
    EXPECT_EQ(pool_bytes(), pool) << "the balloon gives its blocks back first";
}

TEST_F(Space, PoolWaitsUntilEveryMemberHasRoom) {
    create("v1", 100 * kGiB, kThinMirror);
    const std::uint64_t before = pool_bytes();
    Node& far = node_of(far_member());
    far.is_busy = true;
    data() = before;
    settle();
    EXPECT_GT(volume().legs(0).pool_data_bytes(), before);
    EXPECT_EQ(pool_bytes(), before);
    far.is_busy = false;
    settle();
    EXPECT_GT(pool_bytes(), before);
}

TEST_F(Space, NothingIsReturnedWhileAMemberIsStale) {
    create("v1", 100 * kGiB, kThinMirror);
    ask(attach("v1"));
    data() = 10 * kGiB;
    settle();
    const std::uint64_t before = allocated();
    Node& far = node_of(far_member());
    far.lose_power();
    cluster_.write(owner());
    settle();
    ASSERT_FALSE(model::is_in_sync(volume()));
    data() = kGiB;
    wait_a_minute();
    EXPECT_EQ(allocated(), before);
    far.start();
    settle();
    wait_a_minute();
    EXPECT_LT(allocated(), 3 * kGiB);
}

TEST_F(Space, GrowthLeavesARebuildAlone) {
    for (const char* level : {"RAID1", "RAID10", "RAID5", "RAID6"}) {
        SCOPED_TRACE(level);
        create("v1", 100 * kGiB, fmt::format("thin: true redundancy: REDUNDANCY_{}", level));
        ask(attach("v1"));
        const int index = far_member();
        Node& far = node_of(index);
        far.machine.is_cut_off = true;
        cluster_.write(owner());
        settle();
        ASSERT_EQ(volume().legs(0).members(index).sync(), v1::LogicalDisk::STALE);
        data() = kGiB;
        settle();
        EXPECT_GT(pool_bytes(), kGiB) << "while it is degraded";
        EXPECT_TRUE(volume().legs(0).members(index).bitmap_covers());

        far.machine.is_cut_off = false;
        settle(/*ends_rebuilds=*/false);
        const auto array = [this] {
            return *plan::kRaidKind.find(owner().machine.kernel, volume().legs(0).uuid());
        };
        const plan::DmDevice rebuilding = array();
        ASSERT_FALSE(rebuilding.raid->idle);
        data() = 20 * kGiB;
        ask(resize("v1", 50 * kGiB), /*ends_rebuilds=*/false);
        EXPECT_GT(pool_bytes(), 20 * kGiB);
        EXPECT_EQ(array(), rebuilding);
        EXPECT_EQ(volume().legs(0).members(index).sync(), v1::LogicalDisk::REBUILDING);
        settle();
        ask(detach("v1"));
        ask(delete_volume("v1"));
    }
}

TEST_F(Space, MarginLastsAMinuteAtTheWriteRate) {
    constexpr std::uint64_t kPerSecond = 200 * kMiB;
    create("v1", 1024 * kGiB, kThinMirror);
    model::Cluster records = cluster_.records();
    v1::Volume& thin = records.volumes.at("v1");
    for (std::int64_t ms = 100; ms < 600'000; ms += 100) {
        const std::uint64_t used = kPerSecond * static_cast<std::uint64_t>(ms) / 1000;
        if (used + plan::pool_margin(thin.legs(0)) >= model::usable_bytes(thin.legs(0)))
            thin = plan::refill_pools(records, thin, {.used_bytes = used, .unix_ms = ms}).value();
        const std::uint64_t free = model::usable_bytes(thin.legs(0)) - used;
        ASSERT_TRUE(ms < 60'000 || (free >= 60 * kPerSecond && free <= 120 * kPerSecond)) << ms;
    }
}

/// The pools hold what the test says. Each leg set has a number for its volumes together, and one
/// for each of its snapshots and clones, which is freed with that.
TEST_F(Space, ChurnLeavesLittleUnusedSpace) {
    const char* days = std::getenv("DNVME_TEST_DAYS");
    std::mt19937_64 random(98);  // NOLINT(cert-msc*): the run must be reproducible
    std::map<std::string, std::map<std::string, std::uint64_t>> sets;
    const auto any = [&](auto& map) -> auto& {
        return *std::next(map.begin(), static_cast<std::ptrdiff_t>(random() % map.size()));
    };
    const auto remove = [&](const std::string& name) {
        ask(name.find('@') != std::string::npos ? delete_snapshot(name) : delete_volume(name));
    };
    for (int day = 0; day < (days != nullptr ? std::stoi(days) : 30); day++) {
        const std::string fresh = fmt::format("x{}", day);
        const std::uint64_t choice = sets.size() < 3 ? 0 : random() % 16;
        if (choice == 0 && sets.size() < 6) {
            create(fresh, 200 * kGiB, kThinMirror);
            sets[fresh][fresh] = (5 + random() % 20) * kGiB;
        }
        auto& [base, parts] = any(sets);
        auto& [part, bytes] = any(parts);
        if (choice == 1 || choice == 2) {
            ask(create_snapshot({base}, fresh));
            parts[base + "@" + fresh] = std::min(parts[base], random() % 8 * kGiB);
        } else if (choice == 3 || choice == 4) {
            ask(clone(fresh, base));
            parts[fresh] = random() % 8 * kGiB;
        } else if (choice >= 5 && choice < 9 && part != base) {
            remove(part);
            parts.erase(std::string(part));
        } else if (choice >= 9 && choice < 12) {
            bytes -= part.find('@') == std::string::npos ? bytes / 3 : 0;
        } else if (choice >= 12 && choice < 15) {
            parts[base] = std::min(100 * kGiB, parts[base] + random() % 10'000 * kMiB);
        } else if (choice == 15 && parts.size() == 1) {
            remove(base);
            sets.erase(std::string(base));
        }
        for (const auto& [name, all] : sets) {
            std::uint64_t& sum = data(name) = 0;
            for (const auto& [one, size] : all)
                sum += size / kMiB * kMiB;
        }
        settle();
        wait_a_minute();
        ASSERT_FALSE(HasFatalFailure()) << "day " << day;
    }
    wait_a_minute();
    std::uint64_t live = 0;
    for (const auto& [name, all] : sets)
        live += data(name);
    const double ratio = static_cast<double>(allocated()) / static_cast<double>(2 * live);
    RecordProperty("allocated_per_live", fmt::format("{:.3f}", ratio));
    EXPECT_LE(ratio, 1.15);
}

}  // namespace
}  // namespace dnvme::lives
