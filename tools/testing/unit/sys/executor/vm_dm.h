// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <thread>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/uuid.h"
#include "model/names.h"
#include "plan/layers/copy/copy.h"
#include "plan/layers/gate/status.h"
#include "sys/blockdev/disks.h"
#include "sys/dm/dm_client.h"

namespace dnvme::sys {

/// Device-mapper itself, on a slice of the first disk.
class DmOnKernel : public ::testing::Test {
  protected:
    void SetUp() override {
        number = device_number("/dev/vda").value();
        ASSERT_TRUE(dm.create(slice(0)));
    }
    void TearDown() override {
        EXPECT_TRUE(dm.remove(uuid));
        EXPECT_EQ(dm.list().value().size(), 0U);
    }
    /// The default kind is one that DmClient does not treat specially.
    [[nodiscard]] plan::DmDevice device(const std::string& type, const std::string& params,
                                        const plan::DeviceKind& kind = plan::kLinkKind) const {
        return {
            .uuid = kind.dm_uuid(id), .name = kind.dm_name(id), .table = {{0, 2048, type, params}}};
    }
    [[nodiscard]] plan::DmDevice slice(std::uint64_t offset) const {
        return device("linear", fmt::format("{} {}", number, offset));
    }
    /// Creates an additional device.
    DmInfo make(const plan::DeviceKind& kind, const std::string& type, const std::string& params) {
        const plan::DmDevice made = device(type, params, kind);
        EXPECT_TRUE(dm.create(made));
        return dm.info(made.uuid).value();
    }
    void wait_until_held(const std::string& gate) {
        while (plan::parse_dnvme_status(dm.status(gate).value().at(0).params)->held == 0)
            std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    void expect_live(std::uint64_t offset) {
        EXPECT_EQ(dm.table(uuid).value(), slice(offset).table);
        EXPECT_FALSE(dm.info(uuid).value().suspended);
    }

    std::string id = make_uuid();
    std::string uuid = plan::kLinkKind.dm_uuid(id);
    std::string number;
    DmClient dm;
};

}  // namespace dnvme::sys
