// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "dnvme/v1/records.pb.h"

/// A change of owner between nodes, step by step: v1::Handover. Pure. All changes are to be written
/// by compare-and-swap.
///
/// The node of the owner before lets go; then the gates of all members are fenced, each by the node
/// of its disk, which records the receipt; the node of the new owner builds upon members that have
/// theirs, and starts when all that are in-sync do (L1, L3).
///
/// A node that restarts does not know what it had sent to members on other nodes, nor has it landed
/// yet. So it takes its volumes over from itself: see restart().
namespace dnvme::model {

/// What a leg gets, and has on record, unless somebody says otherwise.
inline constexpr std::uint32_t kUsualLeaseMs = 1000;
/// Of a leg whose record says none. Older daemons build their gates with it: it cannot change (L5).
inline constexpr std::uint32_t kUnrecordedLeaseMs = 2000;
inline constexpr std::uint32_t kMinLeaseMs = 500;
inline constexpr std::uint32_t kMaxLeaseMs = 10000;

/// After which the gate of a leg holds all I/O while some member of the array does not answer (L5).
std::chrono::milliseconds lease_of(const v1::Leg& leg);
/// How long the next owner waits: the lease, and a quarter of it for clocks that do not run alike.
std::chrono::milliseconds lease_over(const v1::Leg& leg);
/// Whether its legs have such gates: its owner may be replaced by one on another node, and could go
/// on reading from a copy, or answering that a block was never written, which dm-thin knows by
/// heart.
bool has_lease(const v1::Volume& volume);
/// Whether all that its last handover still waits for is receipts of members that are not in-sync.
bool may_gain_lease(const v1::Volume& volume);
/// Its owner is to build these gates under a front that had none: the epoch rises, and it says when
/// it serves again. Receipts that are owed stay so. Precondition: may_gain_lease().
void gain_lease(v1::Volume& volume, std::int64_t now_unix_ms);
/// Whether it has yet to say so. Who took its place would wait for a lease that may not run.
bool lacks_lease(const v1::Volume& volume);
/// What people type to give it a first one, in quotes.
std::string how_to_get_a_standby(const v1::Volume& volume);
/// What people type to take it from an owner without a lease, in words for a message.
std::string how_to_rescue(const v1::Volume& volume);

/// Whether the owner before has let go or is not waited for. True where there was no handover.
bool has_let_go(const v1::Volume& volume);
/// Whether nothing that an owner before wrote can reach the member any more. True of one that was
/// made later.
bool is_fenced_off(const v1::Volume& volume, const v1::LogicalDisk& member);
/// Whether the legs are the owner's: all members that are in-sync are fenced off.
bool is_handed_over(const v1::Volume& volume);
/// Whether nothing depends on the record of the last handover any more: all owners before have let
/// go, and all members are fenced off.
bool is_over(const v1::Volume& volume);

/// Whether the owner after a handover can start the leg while only the members with true in @p
/// there have receipts, or can give any. Parity needs all that are in-sync: see parity.h.
bool is_enough(const v1::Volume& volume, const v1::Leg& leg, const std::vector<bool>& there);

/// Whether the owner before has let go in fact, or is waited for until it does.
bool is_released(const v1::Volume& volume);
/// Whether @p node has owned the volume, and has yet to say that it has nothing of its legs.
bool has_to_let_go(const v1::Volume& volume, const std::string& node);
/// Whether controller @p owner may become the owner. One that was not waited for has to let go
/// first: it may still have what it built, and would take that for its own. Nobody else may while
/// the volume lacks_lease().
bool may_hand_over(const v1::Volume& volume, std::uint32_t owner);
/// Before the handover is replaced, or the controller of the owner before gets another node: what
/// its node has yet to do goes to Volume.unreleased. Precondition: has_let_go().
void note_unreleased(v1::Volume& volume);

/// For change_owner(), before the owner changes to @p owner. Where an owner before has yet to let
/// go, it is still that one which has to; if it is to be the owner again, it keeps what it has. One
/// that still waited for receipts has nothing to let go of, nor to get back without them.
void hand_over(v1::Volume& volume, std::uint32_t owner);
/// The kernel @p boot has the legs from here on, under the epochs that they have.
void record_boot(v1::Volume& volume, const std::string& boot);
/// The same where another kernel of the owner's node had them, and is no more: the members are
/// fenced off under higher epochs first, as if the owner had let go of them. Whoever had to let go
/// before that still has to. Precondition: has_let_go().
void restart(v1::Volume& volume, const std::string& boot, std::int64_t now_unix_ms = 0);
/// One of several fronts (fronts.h) lets go of its legs, as for another owner, and stays without.
/// Precondition: it is not shut.
void shut(v1::Volume& volume);
/// Whether nothing that a front had in flight when it was shut can land any more.
bool is_shut_off(const v1::Volume& volume);
/// Whether a front that is shut may serve again: its node has let go, too.
bool may_reopen(const v1::Volume& volume);
/// Precondition: may_reopen().
void reopen(v1::Volume& volume);
/// Notes when a handover that has just begun, if one has, was decided, and since when the node was
/// lost that is the reason; 0: none is. Times as in v1::Handover, here and below.
void record_decision(v1::Volume& volume, std::int64_t now_unix_ms, std::int64_t lost_unix_ms = 0);
/// The owner before has let go: from here on the legs are another one's, under another epoch.
/// Precondition: there is a handover.
void record_let_go(v1::Volume& volume, std::int64_t now_unix_ms = 0);
/// The same of any @p node for which has_to_let_go().
void record_let_go_of(v1::Volume& volume, const std::string& node, std::int64_t now_unix_ms = 0);
/// The owner before is not waited for. Nothing changes if there is none: the change was taken back.
void force_handover(v1::Volume& volume);
/// @p said: by the gate, when it was fenced. Nothing changes where there is no handover any more:
/// its record goes with a standby, under the same epoch.
void record_receipt(v1::Volume& volume, const std::string& member_uuid,
                    std::int64_t now_unix_ms = 0, const v1::Receipt& said = {});
/// What was left of lease_over(), at most, by the receipts of the members that are in-sync.
std::chrono::milliseconds lease_left(const v1::Volume& volume, const v1::Leg& leg);
/// The new owner serves. Without a handover as record_receipt().
void record_served(v1::Volume& volume, std::int64_t now_unix_ms);
/// Whether that has yet to be recorded.
bool lacks_served(const v1::Volume& volume);
/// Whether the owner has served since it became that: no change is under way.
bool has_served(const v1::Volume& volume);

}  // namespace dnvme::model
