// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/records.pb.h"

/// Rules for starting a leg with missing members. Pure.
///
/// Parity reconstructs a missing member correctly only in stripes that were not being written when
/// the leg stopped, and these stripes are unknown (the write hole). A leg with parity therefore
/// starts only with all its members, unless the operator overrides this; see v1::OwnerChange.
namespace dnvme::model {

/// Whether the operator has given this override and the volume has not served since.
bool trusts_parity(const v1::Volume& volume);
/// Whether a previously used leg may start with a subset of its members that holds all its data.
bool may_start_degraded(const v1::Volume& volume);
/// Whether another controller could serve the volume if all in-sync members were available. A
/// controller on the same node takes over the running legs.
bool outlives_its_owner(const v1::Volume& volume);

/// A missing member without which a leg is to start.
struct Gap {
    int leg = 0;
    v1::LogicalDisk member;
};

/// Returns all members that are not both in-sync and on one of @p disks (uuids). Errors:
/// precondition (a leg was never formatted; the remaining members of a leg lack data; no member is
/// missing).
Result<std::vector<Gap>> find_gaps(const v1::Volume& volume, const std::set<std::string>& disks);
/// Lets the legs start degraded, like mirrors, only for the start that follows the current owner
/// change. A member that is missing then needs a full rebuild. Precondition: there is an owner
/// change.
void trust_parity(v1::Volume& volume);
/// Returns a hint for messages on how to give this override. @p controller is the intended owner.
std::string how_to_trust_parity(const v1::Volume& volume, const std::string& controller);

}  // namespace dnvme::model
