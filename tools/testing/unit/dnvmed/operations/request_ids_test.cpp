// SPDX-License-Identifier: Apache-2.0
// Request ids in orders of events that a test with real daemons cannot force.
#include "operations/request_ids.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/unix_time.h"
#include "fixtures/machine.h"

namespace dnvme::daemon {
namespace {

class RequestIdTest : public Machine {
  protected:
    RequestIdTest() {
        set_up_node();
        create_.set_name("v1");
        create_.set_size_bytes(1ULL << 30);
        create_.set_redundancy(v1::REDUNDANCY_NONE);
        create_.set_request_id("one");
    }

    Status complete(const Planner& planner) {
        auto pending = operations_->begin(planner, false, last_);
        if (!pending) {
            return pass(pending.error());
        }
        return *pending ? operations_->poll(**pending, true, last_).value() : Status();
    }
    Planner creation() { return client_request("CreateVolume", daemon::create_volume, create_); }
    Pending begin_creation() {
        return operations_->begin(creation(), false, last_).value().value();
    }
    /// Ends a request as if one of its nodes had gone offline.
    Status lose_node(Pending& pending) {
        pending.nodes.insert("lost");
        return operations_->poll(pending, false, last_).value();
    }
    Status set_label(const std::string& id) {
        v1::SetLabelsRequest request;
        request.set_name("sim0");
        (*request.mutable_labels())["id"] = id;
        request.set_request_id(id);
        return complete(client_request("SetDisk", set_disk, request));
    }
    std::string label() { return cluster().disks.at("sim0").labels().at("id"); }

    v1::CreateVolumeRequest create_;
};

TEST_F(RequestIdTest, RollbackReleasesTheId) {
    Pending first = begin_creation();
    ASSERT_FALSE(lose_node(first));
    ASSERT_TRUE(cluster().volumes.empty());
    ASSERT_DONE(complete(creation()));
    EXPECT_TRUE(cluster().volumes.contains("v1"));
}

TEST_F(RequestIdTest, WaitingRepeatReportsTheRollback) {
    Pending first = begin_creation();
    Pending repeat = begin_creation();
    ASSERT_FALSE(lose_node(first));
    const Status repeated = operations_->poll(repeat, false, last_).value();
    ASSERT_FALSE(repeated);
    EXPECT_EQ(repeated.error().code(), Code::conflict);
}

TEST_F(RequestIdTest, SuccessOfARepeatPreventsTheRollback) {
    Pending first = begin_creation();
    Pending waiting = begin_creation();
    ASSERT_DONE(complete(creation()));
    const Status failed = lose_node(first);
    ASSERT_FALSE(failed);
    EXPECT_THAT(failed.error().message(), testing::HasSubstr("was not rolled back"));
    ASSERT_TRUE(cluster().volumes.contains("v1"));
    ASSERT_DONE(operations_->poll(waiting, false, last_).value());
}

TEST_F(RequestIdTest, RepeatDoesNotFailWithAnOfflineNode) {
    begin_creation();
    restart_daemon();
    Pending repeat = begin_creation();
    ASSERT_DONE(lose_node(repeat));
}

TEST_F(RequestIdTest, IdExpiresAfterItsLifetime) {
    const std::int64_t before = unix_now();
    ASSERT_DONE(set_label("a"));
    ASSERT_DONE(set_label("b"));
    EXPECT_FALSE(forget_expired_requests(*store_, before + kRequestIdLifetimeS).value());
    ASSERT_DONE(set_label("a"));
    EXPECT_EQ(label(), "b");
    EXPECT_FALSE(forget_expired_requests(*store_, unix_now() + kRequestIdLifetimeS + 1).value());
    ASSERT_DONE(set_label("a"));
    EXPECT_EQ(label(), "a");
}

TEST_F(RequestIdTest, ManyIdsExpireInSeveralTransactions) {
    for (int i = 0; i < 130; ++i) {
        ASSERT_DONE(set_label(std::to_string(i)));
    }
    const std::int64_t later = unix_now() + kRequestIdLifetimeS + 1;
    EXPECT_TRUE(forget_expired_requests(*store_, later).value());
    EXPECT_FALSE(forget_expired_requests(*store_, later).value());
    EXPECT_THAT(store_->list("/dnvme/.request_ids/").value().entries, testing::IsEmpty());
    EXPECT_EQ(label(), "129");
}

}  // namespace
}  // namespace dnvme::daemon
