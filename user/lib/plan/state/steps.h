// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <concepts>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>

#include "dnvme/v1/records.pb.h"
#include "keys/psk.h"
#include "plan/state/kernel_state.h"

namespace dnvme::plan {

// The steps that the agent can execute, as plain data. apply_to() applies an action to a
// KernelState, the executor in sys/ applies it to the machine, and describe() formats it.

struct LoadModule {
    std::string module;
};
struct CreateDm {
    DmDevice device;
    /// dm-thin formats a pool whose superblock is zero. Without this flag, the step fails instead.
    bool may_format = false;
};
/// Replaces the table of a live device: load, flushing suspend, resume. An array is suspended
/// before the load, so that it records which regions its members have missed.
struct ReloadDm {
    DmDevice device;
    /// Indices of members that rejoin the array. Only the regions marked in the write-intent bitmap
    /// are copied to them.
    std::set<int> returning{};
    /// First marks each region in which any member has data, so that a returning member can have
    /// any contents. The members must be sparse.
    bool marks_allocated = false;
};
/// Fences a frontend or a member's gate. Succeeds only with the receipt `drained`, after which no
/// admitted I/O can reach the device below (invariant 1). If the gate is already fenced, the action
/// only waits for the drain.
struct Fence {
    std::string uuid;
    std::uint64_t epoch = 0;
    std::uint32_t drain_ms = 0;
};
/// Fails the I/O that a frontend or a member's gate holds, and all new I/O until the device gets a
/// new table or is exported again. It runs after the export is cut, so no client sees the errors.
struct FailAll {
    std::string uuid;
};
/// Resumes a device that an interrupted reload left suspended. The live table is kept.
struct ResumeDm {
    std::string uuid;
};
struct RemoveDm {
    std::string uuid;
    std::string name;
};
/// Zeroes a range, so that leftover metadata from an earlier use is not mistaken for current
/// metadata.
struct WipeDm {
    std::string uuid;
    std::uint64_t offset_bytes = 0;
    std::uint64_t length_bytes = 0;
};
/// Like WipeDm, for a remote logical disk.
struct WipeRemote {
    std::string logical_disk;  ///< uuid
    std::uint64_t offset_bytes = 0;
    std::uint64_t length_bytes = 0;
};
/// Edits the superblock of a RAID member so that the array resyncs the regions that are dirty in
/// its write-intent bitmap. Without this, dm-raid ignores them after a crash and the copies stay
/// different.
struct ResyncDirty {
    std::string rmeta_uuid;
};
/// Replaces ResyncDirty when a parity array starts degraded, because md refuses to start a degraded
/// array that needs a resync. See model/parity.h.
struct TrustParity {
    std::string rmeta_uuid;
};
/// Fails the held I/O of a gate and all later I/O. It has three uses:
/// - Member gate: dm-raid continues without the member, which the store already records as stale.
/// - Gate of a leg that is being removed: fails I/O that waits for a lease that will not be
///   renewed.
/// - Gate over a frontend without legs: makes the client try another path to the leg.
struct FailMember {
    std::string uuid;
};
/// Resubmits the I/O that a member gate holds.
struct ReleaseMember {
    std::string uuid;
};
/// Switches the gates of a newly assembled array to holding failed I/O, so that dm-raid sees no
/// error before the agent has handled it. Fails if dm-raid has already failed a member.
struct HoldErrors {
    std::string uuid;  ///< dm uuid of the array or, without an array, of the thin volume
    std::vector<std::string> gates;
};
/// Creates thin volume @ref thin_id in a pool. Succeeds if it already exists, unless is_live().
struct CreateThin {
    std::string pool_uuid;
    std::uint32_t thin_id = 0;
    /// The thin volume whose blocks it shares. No write to that one may be in flight.
    std::optional<std::uint32_t> origin_id{};
    /// Set for a snapshot of a volume in use: the uuid of its v1::Snapshot.group.
    std::string group{};

    [[nodiscard]] bool is_live() const { return !group.empty(); }
};

/// Deletes a thin volume that has no dm device, and frees its blocks. Succeeds if it is gone.
struct DeleteThin {
    std::string pool_uuid;
    std::uint32_t thin_id = 0;
};

/// Makes a live frontend hold new I/O, and waits for its in-flight I/O. The pause ends with
/// Unpause, or when the daemon has exited. Afterwards the frontend treats all blocks as shared.
struct Pause {
    std::string uuid;
    std::string group{};               ///< see CreateThin; empty if no snapshot is taken
    std::vector<std::string> pools{};  ///< dm uuids of the pools that get a snapshot
};

/// Ends a pause, or with @ref after_ms makes the kernel end it after that time at the latest. Fails
/// while an abandoned step may still create a snapshot in one of the pause's pools.
struct Unpause {
    std::string uuid;
    /// If set, the step fails if the pause has ended already. See CreateThin.
    std::string group{};
    std::uint32_t after_ms = 0;
};

/// Makes a frontend map the blocks of one leg in the background, from @ref sector to the end. With
/// @ref is_complete, declares instead that all @ref sector sectors of the leg are mapped and
/// unshared, so that no write needs a commit of the pool.
struct Preallocate {
    std::string uuid;  ///< dm uuid of the frontend
    std::uint32_t leg = 0;
    std::uint64_t sector = 0;
    bool is_complete = false;

    bool operator==(const Preallocate&) const = default;
};

/// Starts the background pass of a copy device. All writes must already go through that device.
struct StartCopy {
    std::string uuid;
    std::string how{};  ///< a DNVME_COPY_START_* word; empty if the destination reads as zeroes
};
/// Makes a tracked copy device continue without its destination.
struct DetachCopy {
    std::string uuid;
};

struct CreateNvmetHost {
    std::string nqn;
};
/// Sets the DH-HMAC-CHAP secret of a host, or removes it. Established connections are not affected.
struct SetHostSecret {
    std::string nqn;
    keys::Secret secret;
};
struct RemoveNvmetHost {
    std::string nqn;
};
/// Adds a TLS key to the keyring, for an export or for a connection.
struct AddPsk {
    keys::Psk psk;
};
/// Established connections are not affected.
struct RemovePsk {
    std::string identity;
};
/// Creates a subsystem with its attributes, but without namespaces or hosts.
struct CreateSubsystem {
    std::string nqn;
    std::string serial;
    model::ControllerIds ids{};
    std::uint16_t io_queues = 0;  ///< maximum per connection; 0: kernel default
};
struct RemoveSubsystem {
    std::string nqn;
};
/// Creates a namespace, sets its device and identity, and enables it.
struct CreateNamespace {
    std::string nqn;
    std::uint32_t nsid = 0;
    NvmetNamespace ns;
};
/// Makes nvmet revalidate the size of the device. Hosts are notified if the size has changed.
struct AnnounceSize {
    std::string nqn;
    std::uint32_t nsid = 0;
    std::uint64_t size_bytes = 0;
    bool grows = false;  ///< see NvmetNamespace::grows
    /// Makes hosts rescan even if the size is unchanged. Linux does not use a path whose size
    /// differed from that of the last scanned path until it has scanned that path again.
    bool rescan = false;
};
/// Disables and removes a namespace. Waits for in-flight I/O. Fails while a gate below holds I/O or
/// a disk hangs.
struct RemoveNamespace {
    std::string nqn;
    std::uint32_t nsid = 0;
    std::string device_uuid;  ///< dm uuid of the exported device; empty if it is not a dnvme device
};
/// Sets, changes or removes the view of a host.
struct SetHostView {
    std::string nqn;
    std::string host_nqn;
    HostView view;
    std::vector<std::uint16_t> notified_ports{};  ///< their hosts read the ANA states again
};
struct AllowHost {
    std::string nqn;
    std::string host_nqn;
    /// Fails while an evicted host has commands in flight, which could overwrite newer data.
    bool follows_evictions = false;
};
/// Rejects new connections from a host.
struct DisallowHost {
    std::string nqn;
    std::string host_nqn;
    /// Also withdraws the namespace from the host and closes its connections, without disturbing
    /// other hosts. Otherwise UnlinkSubsystem must have closed all connections before.
    bool evicts = false;
};
struct CreatePort {
    NvmetPort port;  ///< its subsystems are linked by LinkSubsystem
};
struct RemovePort {
    std::uint16_t id = 0;
};
/// Sets the ANA state that a port reports for its namespaces. See NvmetPort.
struct SetAccess {
    std::uint16_t port = 0;
    bool inaccessible = false;
    /// Dm uuid of the frontend behind the port, if the action depends on nothing else. See
    /// plan/actions/batch.h.
    std::string frontend{};
};
struct LinkSubsystem {
    std::uint16_t port = 0;
    std::string nqn;
};
/// Unlinks a subsystem from a port, which breaks all connections through that port. This is called
/// a "cut". Waits up to two seconds for a host that is in the middle of connecting.
struct UnlinkSubsystem {
    std::uint16_t port = 0;
    std::string nqn;
};
/// Connects to a remote logical disk. Its block device appears shortly afterwards.
struct Connect {
    Connection connection;
    /// Uuid of the volume that the same plan builds on this connection, if any. See
    /// Desired::connecting.
    std::string new_volume{};
    /// A pre-connect (see Desired::preconnects). No device appears yet, and a failure is harmless.
    bool is_preconnect = false;
};
/// Closes all connections to a subsystem. The device is unused, or is used only by a gate that
/// holds failed I/O.
struct Disconnect {
    std::string nqn;
    std::string host_nqn;
    bool is_below_gate = false;
};
/// Replaces the secret of a connection, which then authenticates again while I/O continues. The
/// other node must already have that secret, or it ends the connection.
struct Reauthenticate {
    Connection connection;
};
/// Creates a disabled head with its attributes and without paths.
struct CreateHead {
    std::string head;
    std::map<std::string, std::string> attributes;
};
struct SetHead {
    std::string head;
    std::string attribute;
    std::string value;
};
/// Enables a head, which creates its block device. At least one path must be enabled.
struct EnableHead {
    std::string head;
};
/// Removes the block device of a head even if it is open. Fails queued I/O and waits for in-flight
/// I/O.
struct DisableHead {
    std::string head;
};
struct RemoveHead {
    std::string head;
};
/// Creates a path that has no device yet.
struct CreatePath {
    std::string head;
    std::string path;
    std::string identity;
    std::uint32_t priority = 0;
};
struct SetPriority {
    std::string head;
    std::string path;
    std::uint32_t priority = 0;
};
/// Opens the path's device, which must be unused, and verifies that its identity matches the head.
struct EnablePath {
    std::string head;
    std::string path;
    std::string device;
};
/// Disables a path. In-flight I/O on it may complete.
struct DisablePath {
    std::string head;
    std::string path;
};
struct RemovePath {
    std::string head;
    std::string path;
};
/// Store: marks all legs of a volume as formatted. One write covers all legs, because each write
/// wakes every node. Rejected if the owner has changed since @ref epoch, because the next owner may
/// have wiped the legs again.
struct MarkFormatted {
    std::string volume_uuid;
    std::string volume;  ///< name
    std::uint64_t epoch = 0;
};
/// Store: changes the sync state of a member. Rejected if the state is no longer @ref from, if too
/// few members would stay in-sync, if the owner has changed since the volume's @ref epoch, or if
/// the leg has changed owner since @ref leg_epoch.
struct RecordMember {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::uint64_t leg_epoch = 0;
    std::string leg_uuid;
    std::string member_uuid;
    v1::LogicalDisk::Sync from = v1::LogicalDisk::SYNC_UNSPECIFIED;
    v1::LogicalDisk::Sync to = v1::LogicalDisk::SYNC_UNSPECIFIED;
    v1::LogicalDisk::FaultReason fault_reason = v1::LogicalDisk::FAULT_REASON_UNSPECIFIED;
    std::string where;  ///< "disk d2 on node n1"
    /// A striped array is resyncing. md aborts the resync but still clears the dirty bits, and it
    /// kept the bits of a newly grown part only in memory.
    bool interrupts_resync = false;
    /// The member's node, if this change may decide the model::TieBreaker. The change is rejected
    /// if that node's side has won in the meantime.
    std::string rival{};
    /// The disk has returned with older contents, so no bitmap marks what the member lacks.
    bool is_outdated = false;
    /// The member stays REBUILDING, and the bitmap now marks all that it lacks.
    bool is_marked = false;
};
/// Store: records that no write of a previous owner can reach the member any more. Rejected if the
/// owner has changed since the volume's @ref epoch.
struct RecordReceipt {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::string member_uuid;
    std::string where;  ///< "disk d2 on node n1"
    /// The gate's response, filled in after the fence.
    v1::Receipt said{};
};
/// Store: records that this node, a previous owner, has released the volume's legs. Rejected like
/// RecordReceipt.
struct RecordRelease {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::string volume;  ///< name
    std::string node;    ///< name of this node
};
/// Store: records that this node, the new owner, serves the volume. Rejected like RecordReceipt.
struct RecordServed {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::string volume;  ///< name
};
/// Store: records the volume size for which the legs on this node have grown, or that the local
/// frontend exposes. Rejected like RecordReceipt.
struct RecordGrowth {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::optional<std::uint32_t> controller;  ///< nullopt: the legs
    std::uint64_t size_bytes = 0;
    std::string volume;  ///< name
};
/// Store: allocates more disk space to each pool of a thin volume. The next plan extends the
/// devices. Rejected like RecordReceipt, and also if a disk is full. Succeeds without a change if
/// the model::usable_bytes() of the pools are no longer @ref data_bytes.
struct GrowPools {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::uint64_t data_bytes = 0;
    std::string volume;  ///< name
    /// add spare blocks instead (any volume), to replace blocks leaked in crashes
    bool spare = false;
    std::uint64_t used_bytes = 0;  ///< in the fullest pool, without its balloon
};
/// Store: applies model::record_balloon(). Rejected like RecordReceipt. Succeeds without a change
/// if the balloon should no longer have @ref size_bytes.
struct RecordBalloon {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::string leg_uuid;
    std::uint64_t size_bytes = 0;
    bool is_full = false;
    std::string volume;  ///< name
};
/// Store: records that a sparse member on this node is ready for its limit. Succeeds without a
/// change if that is no longer @ref limit_bytes.
struct RecordLimit {
    std::string volume_uuid;
    std::string member_uuid;
    std::uint64_t limit_bytes = 0;
    /// The member uses no space beyond the limit, which is therefore cut from its slices.
    bool has_shrunk = false;
    std::string where;  ///< "disk d2 on node n1"
};
/// Store: records that the pending thin device @ref thin_id of a volume exists.
struct MarkCloned {
    std::string volume_uuid;
    std::uint32_t thin_id = 0;
    std::string volume;  ///< name
};

/// Store: records that these thin devices of a leg set were deleted.
struct ForgetThins {
    std::string volume_uuid;  ///< of the base volume
    std::vector<std::uint32_t> thin_ids;
    std::string volume;  ///< name
};

/// Store: advances the part of a snapshot in one leg set. Rejected if the snapshot is gone, if the
/// state is no longer @ref from, or if the owner has changed since @ref epoch. A part becomes
/// complete only together with the space that its volumes need from then on.
struct RecordSnapshot {
    std::string group;
    std::string snapshot_uuid;
    std::string volume_uuid;  ///< the volume, or the leg of it, whose thin devices are copied
    std::uint64_t epoch = 0;
    v1::Snapshot::Part::State from = v1::Snapshot::Part::PENDING;
    v1::Snapshot::Part::State to = v1::Snapshot::Part::PENDING;
    std::string snapshot;  ///< name
    /// For a complete part: the dm uuids of the pools, and the most that any of them has in use.
    /// The agent measures that after the snapshot.
    std::vector<std::string> pools{};
    std::uint64_t used_data_bytes = UINT64_MAX;
    std::uint64_t used_metadata_bytes = UINT64_MAX;
};

/// Store: erases all snapshots of a group and marks their thin devices for deletion. Does nothing
/// if the part of @ref snapshot_uuid in @ref leg_set is no longer in @ref state.
struct AbortSnapshots {
    std::string group;
    std::string snapshot_uuid;
    std::string leg_set;
    v1::Snapshot::Part::State state = v1::Snapshot::Part::PENDING;
    std::string snapshot;  ///< name
    std::string reason;
    bool no_space = false;       ///< see v1::SnapshotFailure
    bool awaits_member = false;  ///< likewise

    [[nodiscard]] v1::SnapshotFailure failure() const {
        v1::SnapshotFailure failure;
        failure.set_group(group);
        failure.set_reason(reason);
        failure.set_no_space(no_space);
        failure.set_awaits_member(awaits_member);
        return failure;
    }
};

/// Store: advances or ends an attempt to flatten a volume. Does nothing if that attempt has ended.
/// See model/flatten.h.
struct RecordFlatten {
    enum class Step {
        begin,    ///< rejected like RecordReceipt
        synced,   ///< likewise
        resume,   ///< likewise; see model::resume_attempt()
        commit,   ///< for all legs of a multi-active volume
        abandon,  ///< the node of the destination then deletes it
        discard,  ///< like abandon, but erases the destination, whose node is offline
    };
    Step step = Step::begin;
    std::string destination_uuid;
    std::uint64_t epoch = 0;  ///< of the volume
    std::string volume;       ///< name
    std::string reason{};     ///< why the attempt has failed
};

/// Store: a step of the cluster that serves a volume during its migration. Rejected like
/// RecordReceipt. See model/migration.h.
struct RecordMigration {
    enum class Step {
        begin,       ///< the copy device exists, and gets all writes from now on
        reset,       ///< that device is lost
        open_link,   ///< asks the other cluster for a new export
        close_link,  ///< the other copy misses writes from now on
        synced,      ///< the other copy has all data
        release,     ///< the frontend is gone, and the other cluster may serve
    };
    Step step = Step::begin;
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::string volume;         ///< name
    std::string mirror;         ///< the step is rejected unless v1::Migration.mirror is this
    std::string reason{};       ///< for reset and close_link
    bool is_identical = false;  ///< for release: no write has reached one side only
};

/// Store: records that boot @ref boot of this node uses the volume's legs. Rejected like
/// RecordReceipt.
struct RecordBoot {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::string boot;
    /// An earlier boot used the legs. Its writes to remote members must be fenced off first.
    bool restarted = false;
    std::string volume;  ///< name
};
/// Store: removes the record of a deleted volume, host or head. This is the last step of a
/// deletion.
struct ForgetVolume {
    std::string uuid;
    std::string name;
};
struct ForgetHost {
    std::string uuid;
    std::string name;
};
struct ForgetHead {
    std::string uuid;
    std::string name;
};

using Action =
    std::variant<LoadModule, CreateDm, ReloadDm, Fence, FailAll, ResumeDm, RemoveDm, WipeDm,
                 WipeRemote, ResyncDirty, TrustParity, FailMember, ReleaseMember, HoldErrors,
                 CreateThin, DeleteThin, Pause, Unpause, Preallocate, StartCopy, DetachCopy,
                 CreateNvmetHost, SetHostSecret, RemoveNvmetHost, AddPsk, RemovePsk,
                 CreateSubsystem, RemoveSubsystem, CreateNamespace, AnnounceSize, RemoveNamespace,
                 SetHostView, AllowHost, DisallowHost, CreatePort, RemovePort, SetAccess,
                 LinkSubsystem, UnlinkSubsystem, Connect, Disconnect, Reauthenticate, CreateHead,
                 SetHead, EnableHead, DisableHead, RemoveHead, CreatePath, SetPriority, EnablePath,
                 DisablePath, RemovePath, MarkFormatted, RecordMember, RecordReceipt, RecordRelease,
                 RecordServed, RecordGrowth, GrowPools, RecordBalloon, RecordLimit, MarkCloned,
                 ForgetThins, RecordSnapshot, AbortSnapshots, RecordFlatten, RecordMigration,
                 RecordBoot, ForgetVolume, ForgetHost, ForgetHead>;

template <class Step, class... Kinds>
concept OneOf = (std::same_as<Step, Kinds> || ...);

/// The steps that change the store instead of the kernel.
template <class Step>
concept StoreStep = OneOf<Step, MarkFormatted, RecordMember, RecordReceipt, RecordRelease,
                          RecordServed, RecordGrowth, GrowPools, RecordBalloon, RecordLimit,
                          MarkCloned, ForgetThins, RecordSnapshot, AbortSnapshots, RecordFlatten,
                          RecordMigration, RecordBoot, ForgetVolume, ForgetHost, ForgetHead>;

/// Returns the dm device as @p action leaves it. Null unless the action loads a table.
inline const DmDevice* device_of(const Action& action) {
    if (const auto* made = std::get_if<CreateDm>(&action))
        return &made->device;
    const auto* changed = std::get_if<ReloadDm>(&action);
    return changed == nullptr ? nullptr : &changed->device;
}

}  // namespace dnvme::plan
