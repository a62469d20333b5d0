// SPDX-License-Identifier: Apache-2.0
#include "model/old_copies.h"

#include <algorithm>

#include <fmt/format.h>

#include "model/redundancy.h"
#include "model/slices.h"
#include "model/sparse.h"

namespace dnvme::model {
namespace {

using v1::LogicalDisk;
using Members = std::vector<LogicalDisk*>;

/// Groups the members of a leg that are copies of the same data.
std::vector<Members> copies_of(v1::Redundancy redundancy, v1::Leg& leg) {
    const int each = redundancy == v1::REDUNDANCY_RAID10 ? 2 : leg.members_size();
    std::vector<Members> groups;
    for (int i = 0; i < leg.members_size(); i++) {
        if (i % each == 0)
            groups.emplace_back();
        groups.back().push_back(leg.mutable_members(i));
    }
    return groups;
}

/// Returns the copy that was in-sync most recently; null if none is complete.
LogicalDisk* newest(const Members& copies, const std::set<std::string>& disks) {
    LogicalDisk* found = nullptr;
    for (LogicalDisk* copy : copies) {
        const bool usable =
            copy->sync() == LogicalDisk::STALE && !copy->partial() && is_within(*copy, disks);
        if (usable && (found == nullptr || copy->sync_since_unix_s() > found->sync_since_unix_s()))
            found = copy;
    }
    return found;
}

void set_sync(LogicalDisk& member, LogicalDisk::Sync sync, std::int64_t now_unix_s) {
    member.set_sync(sync);
    member.set_fault_reason(sync == LogicalDisk::STALE ? LogicalDisk::ABSENT
                                                       : LogicalDisk::FAULT_REASON_UNSPECIFIED);
    member.set_sync_since_unix_s(now_unix_s);
}

}  // namespace

Result<std::vector<OldCopy>> take_old_copies(v1::Volume& volume, const std::set<std::string>& disks,
                                             std::int64_t now_unix_s) {
    if (!has_raid(volume.redundancy()) || has_parity(volume.redundancy()))
        return fail(
            Code::precondition,
            "its redundancy has no copies to start from: only raid1 and raid10 have copies");
    std::vector<OldCopy> taken;
    for (int leg = 0; leg < volume.legs_size(); leg++) {
        const std::size_t before = taken.size();
        for (const Members& copies : copies_of(volume.redundancy(), *volume.mutable_legs(leg))) {
            const bool is_there =
                std::any_of(copies.begin(), copies.end(), [&](const LogicalDisk* copy) {
                    return copy->sync() == LogicalDisk::IN_SYNC && is_within(*copy, disks);
                });
            if (is_there)
                continue;
            LogicalDisk* const old = newest(copies, disks);
            if (old == nullptr)
                return fail(
                    Code::precondition,
                    fmt::format("there is no complete copy of leg {}, not even a stale one", leg));
            taken.push_back({.leg = leg, .member = *old});
            for (LogicalDisk* copy : copies) {
                if (copy->sync() == LogicalDisk::IN_SYNC)
                    set_sync(*copy, LogicalDisk::STALE, now_unix_s);
            }
            set_sync(*old, LogicalDisk::IN_SYNC, now_unix_s);
        }
        // The bitmap of an old copy does not record the later writes, which other members may have.
        if (taken.size() > before) {
            forget_bitmaps(*volume.mutable_legs(leg));
            distrust_balloon(volume, *volume.mutable_legs(leg));
        }
    }
    if (taken.empty())
        return fail(Code::precondition,
                    "nothing is missing: the available members have all its data");
    return taken;
}

}  // namespace dnvme::model
