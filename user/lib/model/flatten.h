// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/cluster.h"

/// The records of a volume that moves to new legs of its own (v1::Flatten). Pure. See
/// Documentation/internals/flatten.md.
///
/// A *part* is a volume with pools: the volume itself, or one of its legs if it is multi-active.
namespace dnvme::model {

/// Returns "flatten:ID", which cannot collide with a user-chosen name.
std::string destination_name(const std::string& uuid);

/// Whether any part of @p volume is being flattened.
bool is_flattening(const Cluster& cluster, const v1::Volume& volume);

/// Returns the destination of the current attempt of @p part, or null.
const v1::Volume* destination_of(const Cluster& cluster, const v1::Volume& part);
/// Returns all destinations of @p part, including those that are being deleted.
std::vector<const v1::Volume*> destinations_of(const Cluster& cluster, const v1::Volume& part);

/// Whether the current attempt of @p part has begun and requires that all writes be mirrored.
bool is_mirroring(const v1::Volume& part);

/// Whether the destination of @p part may hold any data, so that the copy must compare both sides.
bool is_resumed(const v1::Volume& part);

/// Returns why the records alone stop the attempt that copies @p part to @p destination. Empty if
/// it can continue.
std::string why_attempt_stops(const Cluster& cluster, const v1::Volume& part,
                              const v1::Volume& destination);

/// Whether the attempt that copies @p part to @p destination outlasts an owner change or a reboot.
/// False if it has copied nothing yet.
bool is_resumable(const Cluster& cluster, const v1::Volume& part, const v1::Volume& destination);

/// Lets the attempt of @p part begin again with the data that @p destination has, and moves
/// @p destination to the owner's node. The caller assigns the ports. Preconditions: is_resumable(),
/// has_served() for @p part, and the owner's node does not have to release @p destination.
void resume_attempt(const Cluster& cluster, v1::Volume& part, v1::Volume& destination,
                    std::int64_t now_unix_s);

/// Whether the attempt of @p part was resumed, and its destination has not started yet.
bool awaits_destination(const v1::Volume& part);
/// Whether that has lasted for ten minutes, after which the attempt is given up.
bool is_destination_overdue(const v1::Volume& part, std::int64_t now_unix_s);

/// Ends the current attempt of @p part, if any, and counts a failure.
void fail_attempt(v1::Volume& part, const std::string& reason, std::int64_t now_unix_s);

/// Whether the next attempt of @p part may be created. The delay after a failure doubles each time,
/// from two seconds to about four minutes.
bool is_attempt_due(const Cluster& cluster, const v1::Volume& part, std::int64_t now_unix_s);

/// Returns @p part and the other parts of its volume.
std::vector<const v1::Volume*> sibling_parts(const Cluster& cluster, const v1::Volume& part);

/// Returns why @p part cannot switch to its destination yet. Empty if it can.
std::string why_not_switchable(const Cluster& cluster, const v1::Volume& part);

/// Returns @p part as the base volume of the legs of its destination. It keeps its controllers and
/// its epoch, so hosts notice nothing. The caller erases the destination and writes
/// former_legs() in the same transaction. Precondition: why_not_switchable() is empty.
v1::Volume on_own_legs(const Cluster& cluster, const v1::Volume& part);

/// Returns the record that frees what @p part occupies before on_own_legs(): the changed base
/// volume of a clone, or else a new record that has its legs and is being deleted.
v1::Volume former_legs(const Cluster& cluster, const v1::Volume& part);

/// Describes the move of @p part, to follow its name: "is being flattened", "is changing its
/// layout" or "is being imported".
const char* flatten_words(const v1::Volume& part);

/// Marks the destinations of ended attempts for deletion.
void end_destinations(Cluster& cluster);

}  // namespace dnvme::model
