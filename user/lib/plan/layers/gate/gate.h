// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "plan/layers/layer.h"

/// The three layers of gates (dm-dnvme):
/// - The disk gate maps the slices of a member, on their node. It is where an owner is fenced.
/// - The member gates, below redundancy, hold failed I/O until the member is recorded as stale.
/// - The lease gate, above the thin volume, holds I/O when the read lease has expired.
namespace dnvme::plan {

/// Concatenates the slices of a member. It is omitted if the member has a single slice.
inline constexpr DeviceKind kSlicesKind{.name = "slices", .maps_disks = true};
/// The disk gate.
inline constexpr DeviceKind kGateKind{.name = "gate",
                                      .can_fence = true,
                                      .can_wipe = true,
                                      .can_fail = true,
                                      .can_release = true,
                                      .maps_disks = true};
/// The member gates over the RAID metadata and over the rest.
inline constexpr DeviceKind kRmetaKind{.name = "rmeta",
                                       .can_wipe = true,
                                       .can_fail = true,
                                       .can_release = true,
                                       .holds_io = true,
                                       .has_status = true,
                                       .can_drop_base = true};
inline constexpr DeviceKind kRdataKind{.name = "rdata",
                                       .can_fail = true,
                                       .can_release = true,
                                       .holds_io = true,
                                       .has_status = true,
                                       .can_drop_base = true};
/// The lease gate.
inline constexpr DeviceKind kLegKind{
    .name = "leg", .can_fail = true, .holds_io = true, .has_status = true, .can_drop_base = true};

std::unique_ptr<Layer> make_slices_layer(const Layer* lower);
std::unique_ptr<Layer> make_disk_gate_layer(const Layer* lower);
std::unique_ptr<Layer> make_member_gate_layer(const Layer* lower);
std::unique_ptr<Layer> make_lease_gate_layer(const Layer* lower);

/// A gate has one leg, so any valid chunk size will do.
inline constexpr std::uint64_t kGateChunkSectors = 8;
/// Formats "<#opts> <opt>...", with a block size option unless the sectors have 512 bytes. The
/// device below may have smaller sectors, or may not exist.
std::string with_block_size(std::string options, std::uint32_t sector_bytes);

/// Returns "<device> <offset>" for the next device of @p member above @p devices. A single slice is
/// removed from @p devices, and its place on the disk is returned.
std::string take_base(const v1::LogicalDisk& member, std::vector<DmDevice>& devices);
/// Returns the reference through which a member is accessed: its gate, or its NVMe device if
/// remote.
std::string member_reference(const v1::LogicalDisk& member, const RemoteMembers& remote);
/// The gate of a member that is a leg volume. It is stacked on the frontend with dm uuid @p
/// frontend.
DmDevice gate_over_frontend(const v1::Leg& leg, const v1::LogicalDisk& member,
                            const std::string& frontend, std::uint32_t drain_ms);
/// Like gate_over_frontend(), on a node that does not serve the leg volume. It has no device below.
DmDevice standby_gate(const v1::Leg& leg, const v1::LogicalDisk& member, std::uint32_t drain_ms);

/// Whether @p device is a disk gate over a frontend.
bool is_gate_over_frontend(const DmDevice& device);

inline bool is_member_gate(std::string_view dm_uuid) {
    return is_kind(dm_uuid, kRmetaKind, kRdataKind);
}
/// The two gates of a member below dm-raid: rmeta, rdata.
std::vector<std::string> member_gates(const v1::LogicalDisk& member);
/// The member gate of a leg with a single member: a leg without redundancy, or a leg volume. It
/// holds failed I/O until the member responds again, but passes media errors up. @p below is a
/// reference.
DmDevice only_member_gate(const v1::Volume& volume, const v1::Leg& leg,
                          const v1::LogicalDisk& member, const std::string& below);
/// The dm uuid of origin_gate(). Precondition: the volume has an origin.
std::string origin_gate_uuid(const v1::Volume& volume);
/// The gate over the origin of an imported volume, which is at @p path. It acts like the gate of an
/// only member, but admits no writes.
DmDevice origin_gate(const v1::Volume& volume, const std::string& path);
/// Whether @p device comes from origin_gate(). Its table may have device numbers.
bool is_origin_gate(const DmDevice& device);
/// Returns @p gate configured to pass errors up while an array or pool is assembled on it.
/// Otherwise the assembly would block on held I/O, and the agent would block on the assembly.
DmDevice for_assembly(DmDevice gate);
/// Returns @p gate as configured after the assembly.
DmDevice as_assembled(DmDevice gate);

using Members = std::vector<const v1::LogicalDisk*>;
/// Whether the array of @p leg is stacked on the gates of @p member.
bool is_in_array(const KernelState& state, const v1::Leg& leg, const v1::LogicalDisk& member);
/// The members whose gates the array gets in this plan; all of them if it is created.
Members entering_members(const DevicePlan& plan, const v1::Leg& leg);

/// The gate through which a frontend accesses a leg if the volume has a lease. It is a single-leg
/// dnvme target over the reference @p below that probes all members of the array. With
/// LegSpec::confirm_reads, each read waits for its own probes, so invariant 5 holds even if this
/// node's clock stops.
DmDevice lease_device(const LegSpec& spec, const std::string& below, const LeftOut& left_out);

}  // namespace dnvme::plan
