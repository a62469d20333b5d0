// SPDX-License-Identifier: Apache-2.0
#include "monitoring/metrics.h"

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include "model/roles.h"
#include "monitoring/volume_io.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::daemon {
namespace {

void expect_samples(const std::string& text, std::initializer_list<std::string> samples) {
    for (const std::string& sample : samples) {
        EXPECT_THAT(text, testing::HasSubstr("\ndnvme_" + sample + "\n"));
    }
}

/// A node with hand-made devices, whose uuids end in a digit.
class VolumeIoTest : public testing::Test {
  protected:
    static std::string uuid(char digit) {
        return std::string("00000000-0000-0000-0000-00000000000") + digit;
    }

    v1::Volume& add_volume(const std::string& name, char digit) {
        v1::Volume& volume = seen_.cluster.volumes[name];
        volume.set_name(name);
        volume.set_uuid(uuid(digit));
        return volume;
    }

    /// Returns the dm uuid. Without a reading, the device is not a gate.
    std::string add_device(const plan::DeviceKind& kind, char digit, const std::string& below,
                           const std::optional<GateReading>& reading) {
        std::string id = kind.dm_uuid(uuid(digit));
        seen_.kernel.dm[id] = {
            .uuid = id,
            .name = "",
            .table = {{.type = reading ? "dnvme" : "thin",
                       .params = below.empty() ? "" : plan::dm_reference(below)}}};
        if (reading) {
            gates_[id] = *reading;
        }
        return id;
    }

    std::string metrics() {
        seen_.node = "n1";
        const auto read = [this](const std::string& id) { return std::optional(gates_.at(id)); };
        return metrics_text(make_metrics({.io = read_volume_io(seen_, read)}, std::nullopt));
    }

    const std::string busy_ = " 11 0 8 1500 22 0 16 2500 7 0 0 33 0 24 3500 0 0";
    Observation seen_;
    std::map<std::string, GateReading> gates_;
};

TEST_F(VolumeIoTest, CountsFrontendIoAndHeldIoBelowIt) {
    add_volume("v1", '1');
    add_volume("elsewhere", '2');
    const std::string member = add_device(plan::kRdataKind, '1', "", GateReading{.held = 4});
    const std::string thin = add_device(plan::kThinKind, '1', member, std::nullopt);
    add_device(plan::kFrontendKind, '1', thin, GateReading{.held = 1, .block_stat = busy_});
    const std::string text = metrics();
    const auto of = [](const std::string& operation) {
        return R"({controller="0",node="n1",operation=")" + operation + R"(",volume="v1"} )";
    };
    expect_samples(text, {"volume_io_requests_total" + of("read") + "11",
                          "volume_io_bytes_total" + of("write") + "8192",
                          "volume_io_time_seconds_total" + of("discard") + "3.5",
                          R"(volume_in_flight_requests{controller="0",node="n1",volume="v1"} 7)",
                          R"(volume_held_requests{node="n1",volume="v1"} 5)"});
    EXPECT_THAT(text, testing::Not(testing::HasSubstr("elsewhere")));
}

TEST_F(VolumeIoTest, LegAddsHeldIoButNoTraffic) {
    model::make_leg_of(add_volume("v1/0", '2'), add_volume("v1", '1'), 0);
    const std::string leg =
        add_device(plan::kFrontendKind, '2', "", GateReading{.held = 2, .block_stat = busy_});
    add_device(plan::kFrontendKind, '1', leg, GateReading{.held = 1, .block_stat = busy_});
    expect_samples(metrics(), {R"(volume_held_requests{node="n1",volume="v1"} 3)"});
    const auto read = [this](const std::string& id) { return std::optional(gates_.at(id)); };
    EXPECT_EQ(read_volume_io(seen_, read).volumes(0).controllers_size(), 1);
}

TEST(MetricsTest, ExportsFailoversRebuildsAndProblems) {
    using google::protobuf::TextFormat;
    ClusterReadings cluster{.status = {}};
    ASSERT_TRUE(TextFormat::ParseFromString(
        R"(problems { code: "DISK_DOWN" severity: WARNING noun: "disk" name: "d1" })",
        &cluster.status));
    ASSERT_TRUE(TextFormat::ParseFromString(
        R"(volumes { volume { name: "v1" } legs {
               volume { name: "v1/0" legs { members { sync: REBUILDING } }
                   owner_change { lost_unix_ms: 5000 decided_unix_ms: 5500 served_unix_ms: 7500 } }
               resumption { assembled_unix_ms: 1000 first_io_unix_ms: 1100 } } })",
        &cluster.volumes));
    ASSERT_TRUE(TextFormat::ParseFromString(
        R"(jobs { kind: REBUILD noun: "volume" name: "v1" percent: 75 }
           jobs { kind: REBUILD noun: "volume" name: "v1" percent: 25 }
           jobs { kind: REBUILD noun: "volume" name: "v1" })",
        &cluster.jobs));
    const std::string text = metrics_text(make_metrics({}, cluster));
    expect_samples(
        text, {R"(problems{code="DISK_DOWN",name="d1",noun="disk",severity="warning"} 1)",
               R"(volume_failover_timestamp_seconds{volume="v1/0"} 5)",
               R"(volume_failover_seconds{step="served",volume="v1/0"} 2.5)",
               R"(volume_members{sync="rebuilding",volume="v1"} 1)", R"(jobs{kind="rebuild"} 3)",
               R"(job_progress_ratio{kind="rebuild",name="v1",noun="volume"} 0.25)"});
    EXPECT_THAT(text, testing::Not(testing::HasSubstr("first_io"))) << "stale first I/O time";
}

}  // namespace
}  // namespace dnvme::daemon
