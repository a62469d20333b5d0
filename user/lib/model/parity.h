// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "dnvme/v1/records.pb.h"

/// When legs start without some of their members. Pure.
///
/// Parity gives what a missing member had only in stripes that were not being written when the leg
/// stopped, and nobody knows which these are (the write hole). So a leg with parity starts with all
/// its members, unless somebody has said that it is to start all the same: v1::Handover.
namespace dnvme::model {

/// Whether that was said, and the volume has not served since.
bool trusts_parity(const v1::Volume& volume);
/// Whether a leg that was in use starts with some of its members, if these have all its data.
bool may_start_degraded(const v1::Volume& volume);
/// Whether another controller could serve it, if all members that are in-sync were there. One on
/// the same node takes the legs as they run.
bool outlives_its_owner(const v1::Volume& volume);

/// A member that a leg is to start without.
struct Gap {
    int leg = 0;
    v1::LogicalDisk member;
};

/// All that are not in sync on one of the @p disks (uuids). Errors: precondition (some leg
/// was never made, or its other members do not have all its data; there is none).
Result<std::vector<Gap>> find_gaps(const v1::Volume& volume, const std::set<std::string>& disks);
/// For the start that follows its handover, and for no later one: its legs are then judged as
/// mirrors are. Whoever is missing then gets everything when it is back. Precondition: there is a
/// handover.
void trust_parity(v1::Volume& volume);
/// What people type for that, in words for a message. @p controller: the one that is to own it.
std::string how_to_trust_parity(const v1::Volume& volume, const std::string& controller);

}  // namespace dnvme::model
