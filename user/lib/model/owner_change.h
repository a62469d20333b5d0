// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "dnvme/v1/records.pb.h"

/// The steps of an owner change between nodes (v1::OwnerChange). Pure. The caller must write every
/// change by compare-and-swap.
///
/// 1. The previous owner releases the legs.
/// 2. The node of each member's disk fences the member's gate and records the receipt.
/// 3. The new owner uses only members that have a receipt, and starts when all in-sync members have
///    one (invariants 1 and 3).
///
/// After a reboot, writes that a node sent to remote members may still be in flight. The node
/// therefore takes its volumes over from itself; see restart().
namespace dnvme::model {

/// The lease that is recorded for a leg unless the user specifies another.
inline constexpr std::uint32_t kDefaultLeaseMs = 1000;
inline constexpr std::uint32_t kMinLeaseMs = 500;
inline constexpr std::uint32_t kMaxLeaseMs = 10000;

/// Returns the lease: the leg's gate holds all I/O if a member has not responded for this long
/// (invariant 5).
std::chrono::milliseconds lease_of(const v1::Leg& leg);
/// Returns how long the next owner waits: the lease plus 25% for clock drift.
std::chrono::milliseconds lease_over(const v1::Leg& leg);
/// Whether the legs need gates with a lease. They do if an owner on another node can take over. The
/// previous owner could otherwise keep reading from a stale copy, or report a block as unwritten
/// from dm-thin's cached metadata.
bool has_lease(const v1::Volume& volume);
/// Whether the last owner change is complete, except for receipts of members that are not in-sync.
bool may_gain_lease(const v1::Volume& volume);
/// Requests that the owner insert lease gates below its frontend. Increases the epoch; the owner
/// records when it serves again. Pending receipts stay pending. Precondition: may_gain_lease().
void gain_lease(v1::Volume& volume, std::int64_t now_unix_ms);
/// Whether the owner has not confirmed gain_lease() yet. A new owner would wait for a lease that
/// may not be enforced.
bool lacks_lease(const v1::Volume& volume);
/// Returns the quoted command that adds the first standby to the volume.
std::string how_to_get_a_standby(const v1::Volume& volume);
/// Returns a hint for messages on how to take the volume from an owner that has no lease.
std::string how_to_rescue(const v1::Volume& volume);

/// Whether the previous owner has released the legs or the change is forced. True if there is no
/// owner change.
bool is_release_settled(const v1::Volume& volume);
/// Whether no write of a previous owner can reach the member any more. True for a member that was
/// created after the change.
bool is_fenced_off(const v1::Volume& volume, const v1::LogicalDisk& member);
/// Whether the owner may use the legs, because all in-sync members are fenced off.
bool is_taken_over(const v1::Volume& volume);
/// Whether the record of the last owner change is no longer needed: all previous owners have
/// released the legs and all members are fenced off.
bool is_over(const v1::Volume& volume);

/// Whether the new owner can start the leg if only the members marked in @p there have a receipt or
/// can provide one. Parity requires all in-sync members; see parity.h.
bool is_enough(const v1::Volume& volume, const v1::Leg& leg, const std::vector<bool>& there);

/// Whether the previous owner has actually released the legs, or the change waits until it does.
bool is_released(const v1::Volume& volume);
/// Whether @p node is a previous owner that has not yet confirmed that it released the legs.
bool must_release(const v1::Volume& volume, const std::string& node);
/// False if the volume is being imported from a block device of another node.
bool can_reach_origin(const v1::Volume& volume, std::uint32_t controller);
/// Whether controller @p owner may become the owner. A controller that was replaced by force must
/// release the legs first, because it would mistake its leftover devices for current ones. No other
/// controller may become the owner while lacks_lease().
bool may_change_owner(const v1::Volume& volume, std::uint32_t owner);
/// Moves a pending release to Volume.unreleased. Call this before the owner change record is
/// replaced, or before the previous owner's controller moves to another node. Precondition:
/// is_release_settled().
void note_unreleased(v1::Volume& volume);

/// Called by change_owner() before it sets the owner to @p owner. A pending release stays with the
/// same previous owner; if that controller becomes the owner again, it keeps its devices. An owner
/// that was still waiting for receipts has nothing to release, and cannot get the legs back without
/// these receipts.
void begin_owner_change(v1::Volume& volume, std::uint32_t owner);
/// Records that the kernel with boot id @p boot uses the legs under their current epochs.
void record_boot(v1::Volume& volume, const std::string& boot);
/// Like record_boot(), after a reboot of the owner's node. The members are first fenced off under
/// higher epochs, as if the owner had released them. Pending releases stay pending. Precondition:
/// is_release_settled().
void restart(v1::Volume& volume, const std::string& boot, std::int64_t now_unix_ms = 0);
/// Fences one frontend of an active-active volume (model/frontends.h). It releases its legs as in
/// an owner change and does not get them back. Precondition: the frontend is not fenced.
void fence(v1::Volume& volume);
/// Whether no in-flight write of a fenced frontend can reach the disks any more.
bool is_fence_complete(const v1::Volume& volume);
/// Whether a fenced frontend may serve again. Its node must also have released the legs.
bool may_reinstate(const v1::Volume& volume);
/// Lets a fenced frontend serve again. Precondition: may_reinstate().
void reinstate(v1::Volume& volume);
/// Begins a forced owner change of a volume without standbys, whose only controller leaves the node
/// @p from. The caller then places that controller on a node for which must_release() is false.
void take_from(v1::Volume& volume, const std::string& from);
/// Records the decision time of an owner change that has just begun, if any. @p lost_unix_ms is
/// when the node that caused it was lost, or 0. All times in this file are as in v1::OwnerChange.
void record_decision(v1::Volume& volume, std::int64_t now_unix_ms, std::int64_t lost_unix_ms = 0);
/// Records that the previous owner has released the legs, which now belong to the new owner under a
/// new epoch. Precondition: there is an owner change.
void record_release(v1::Volume& volume, std::int64_t now_unix_ms = 0);
/// Like record_release(), for any @p node for which must_release() is true.
void record_release_of(v1::Volume& volume, const std::string& node, std::int64_t now_unix_ms = 0);
/// Stops waiting for the previous owner. Does nothing if the change has been reverted.
void force_owner_change(v1::Volume& volume);
/// Records the receipt of a member. @p said is the gate's response to the fence. Does nothing if
/// the owner change record is gone, which happens under the same epoch when a standby is removed.
void record_receipt(v1::Volume& volume, const std::string& member_uuid,
                    std::int64_t now_unix_ms = 0, const v1::Receipt& said = {});
/// Returns an upper bound for the remainder of lease_over(), based on the receipts of the in-sync
/// members.
std::chrono::milliseconds lease_left(const v1::Volume& volume, const v1::Leg& leg);
/// Records that the new owner is serving. Does nothing if there is no owner change record.
void record_served(v1::Volume& volume, std::int64_t now_unix_ms);
/// Whether record_served() is still pending.
bool lacks_served(const v1::Volume& volume);
/// Whether the current owner has served the volume, so that no owner change is in progress.
bool has_served(const v1::Volume& volume);

}  // namespace dnvme::model
