// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "base/result.h"
#include "model/cluster.h"
#include "scheduler/allocator.h"

/// Replaces a member of a leg. The new member is copied from the old one (model/moves.h) or, if
/// that is not usable, rebuilt from the other members. Pure, except that it generates uuids.
namespace dnvme::plan {

/// Whether the leg keeps all its data without its members on disk @p disk_uuid. Only members for
/// all of whose disk uuids @p is_there returns true are counted. A lost member stays in-sync in the
/// record until an owner notices, and the owner may be lost too.
bool can_do_without(const v1::Volume& volume, const v1::Leg& leg, const std::string& disk_uuid,
                    const std::function<bool(const std::string&)>& is_there);

/// Whether a scrub has found an unresolved problem. Any member may then be the last good copy, so
/// none is replaced unless the operator names it.
bool has_scrub_findings(const v1::Volume& volume);

/// Creates an empty, stale member with the format of @p old. It has a new uuid, so the data of the
/// old member is ignored if that member returns (invariant 4).
v1::LogicalDisk new_member(const v1::LogicalDisk& old, const v1::Disk& disk,
                           std::uint64_t offset_bytes, std::uint64_t size_bytes,
                           std::int64_t now_unix_s);

/// Identifies a member by its indices within a volume.
struct MemberNumber {
    int leg = 0;
    int member = 0;
};

/// Replaces the member @p number by @p member immediately, and drops its successor.
void replace_member(v1::Volume& volume, MemberNumber number, v1::LogicalDisk member);
/// Makes @p successor the successor of the member @p number, in place of any other.
void move_member(v1::Volume& volume, MemberNumber number, v1::LogicalDisk successor);

/// Creates a replacement for the member @p number, placed according to the volume's rules and the
/// failure domains. It gets several slices if no free extent is large enough. @p cluster must
/// contain the volume. @p absent names disks that must not be used, in addition to the
/// failing ones. Errors: as
/// placement::place_one().
Result<v1::LogicalDisk> place_member(const model::Cluster& cluster, const v1::Volume& volume,
                                     MemberNumber number, const std::set<std::string>& absent,
                                     std::int64_t now_unix_s);

}  // namespace dnvme::plan
