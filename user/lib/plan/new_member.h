// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "base/result.h"
#include "model/cluster.h"

/// Another member in the place of one that a leg gives up: it is rebuilt from the others while
/// hosts use the volume, or, where there are none, copied from that one (model/moves.h). Pure but
/// for the uuids that it makes.
namespace dnvme::plan {

/// Whether the others have all data of the leg, which gives up its members on disk @p disk_uuid.
/// Only those count whose disk @p is_there, asked by uuid: one that is lost stays in-sync on record
/// until an owner has missed it, and the owner may be lost, too.
bool can_do_without(const v1::Volume& volume, const v1::Leg& leg, const std::string& disk_uuid,
                    const std::function<bool(const std::string&)>& is_there);

/// Whether a scrub has found a problem that is not resolved. Any member may then be the last good
/// copy, so none is given up unless the operator names it.
bool has_scrub_findings(const v1::Volume& volume);

/// Stale, since it has nothing yet. It is another one than before: what the old member holds counts
/// for nothing should it come back (L4).
v1::LogicalDisk new_member(const v1::Disk& disk, std::uint64_t offset_bytes,
                           std::uint64_t size_bytes, std::int64_t now_unix_s);

/// By index, in a volume.
struct MemberNumber {
    int leg = 0;
    int member = 0;
};

/// Whether that member has to stay until another one has its data.
bool is_only_copy(const v1::Volume& volume, MemberNumber number);
/// Whether the only copy of @p leg can get a successor now. Errors: conflict, in words that follow
/// the name of the leg.
Status check_may_move(const v1::Volume& volume, const v1::Leg& leg);
/// @p member takes the place of that one at once, or becomes the successor of an only copy.
void replace_member(v1::Volume& volume, MemberNumber number, v1::LogicalDisk member);

/// One in the place of that member, where the rules of the volume and the failure domains want it.
/// @p cluster has the volume; @p absent: names of disks that are not to be used. Errors: as
/// placement::place_one().
Result<v1::LogicalDisk> place_member(const model::Cluster& cluster, const v1::Volume& volume,
                                     MemberNumber number, const std::set<std::string>& absent,
                                     std::int64_t now_unix_s);

}  // namespace dnvme::plan
