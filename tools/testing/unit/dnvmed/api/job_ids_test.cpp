// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>

#include "fixtures/mirror.h"
#include "status/jobs.h"
#include "tasks/listing.h"

namespace dnvme::daemon {
namespace {

using JobIds = Mirror;

TEST_F(JobIds, EachRebuildHasItsOwnIdAndVolumeIdSelectsAll) {
    auto& members = *volume().mutable_legs(0)->mutable_members();
    for (int i = 0; i < members.size(); i++) {
        members[i].mutable_successor()->set_disk_uuid("uuid-n3");
        members[i].mutable_successor()->set_uuid("successor-" + std::to_string(i));
        members[i].mutable_successor()->set_sync(v1::LogicalDisk::REBUILDING);
    }
    Observation seen;
    seen.cluster = cluster;
    seen.statuses = statuses;
    const v1::JobList all = find_jobs(seen, {}, "rebuild:" + volume().uuid()).value();
    ASSERT_EQ(all.jobs_size(), members.size());
    ASSERT_GE(all.jobs_size(), 2);
    for (const v1::Job& job : all.jobs()) {
        const v1::JobList one = find_jobs(seen, {}, job.id()).value();
        ASSERT_EQ(one.jobs_size(), 1) << job.id();
        EXPECT_EQ(one.jobs(0).what(), job.what());
    }
}

}  // namespace
}  // namespace dnvme::daemon
