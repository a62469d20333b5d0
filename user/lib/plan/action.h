// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>

#include "dnvme/v1/records.pb.h"
#include "plan/kernel_state.h"

namespace dnvme::plan {

// One step each that the agent can take. Plain data: what a step does to a KernelState is said by
// apply_to(), what it does to the machine by sys::Executor, and both are told in describe()'s
// words.

struct LoadModule {
    std::string module;
};
struct CreateDm {
    DmDevice device;
};
/// Loads another table into a live device: load, suspend (noflush false), resume. An array is
/// suspended first, so that it has written down what its members have missed.
struct ReloadDm {
    DmDevice device;
    /// Members that an array gets back: of these only what the write-intent bitmap marks is copied.
    std::set<int> returning{};
};
/// Fences a front, or the gate of a member, and succeeds only with its receipt `drained`: nothing
/// that it admitted reaches what is below it any more (L1). One that is fenced already is only
/// waited for.
struct Fence {
    std::string uuid;
    std::uint64_t epoch = 0;
    std::uint32_t drain_ms = 0;
};
/// Fails what a front or the gate of a member holds, and what still comes until it gets another
/// table or is exported again. Behind a cut: the answers go nowhere.
struct FailAll {
    std::string uuid;
};
/// Resumes a device that an interrupted reload left suspended. Its table stays.
struct ResumeDm {
    std::string uuid;
};
struct RemoveDm {
    std::string uuid;
    std::string name;
};
/// Writes zeroes, so that metadata of an earlier use is not taken for this one's.
struct WipeDm {
    std::string uuid;
    std::uint64_t offset_bytes = 0;
    std::uint64_t length_bytes = 0;
};
/// The same on a logical disk of another node.
struct WipeRemote {
    std::string logical_disk;  ///< uuid
    std::uint64_t offset_bytes = 0;
    std::uint64_t length_bytes = 0;
};
/// Marks the superblock of a raid member, so that the array resyncs the regions that its
/// write-intent bitmap calls dirty: dm-raid by itself forgets them after a crash and the halves
/// stay different.
struct ResyncDirty {
    std::string rmeta_uuid;
};
/// In its place, where an array with parity starts without a member: md refuses one that has
/// anything to resync. See model/parity.h.
struct TrustParity {
    std::string rmeta_uuid;
};
/// Fails what a member gate holds and whatever it gets from then on: dm-raid goes on without that
/// member, which the store has as stale by then. Of the gate of a leg that goes: whatever waits for
/// a lease that nobody will get any more. Of the gate over a front that has no legs any more: its
/// client is to look for the leg elsewhere.
struct FailMember {
    std::string uuid;
};
/// Sends what a member gate holds once more.
struct ReleaseMember {
    std::string uuid;
};
/// Gates on which an array was assembled hold what fails from here on: dm-raid hears of no error
/// before the agent has decided what it means. Succeeds only if it has failed no member until then.
struct HoldErrors {
    std::string uuid;  ///< of the array; without one, of the thin volume
    std::vector<std::string> gates;
};
/// Makes thin volume @ref thin_id in a pool; one that is there already is success.
struct CreateThin {
    std::string pool_uuid;
    std::uint32_t thin_id = 0;
};
struct CreateNvmetHost {
    std::string nqn;
};
struct RemoveNvmetHost {
    std::string nqn;
};
/// Subsystem with attributes, no namespace and no host yet.
struct CreateSubsystem {
    std::string nqn;
    std::string serial;
    model::ControllerIds ids{};
    std::uint16_t io_queues = 0;  ///< that a connection gets at most; 0: as the kernel likes
};
struct RemoveSubsystem {
    std::string nqn;
};
/// Namespace with device and identity, then enabled.
struct CreateNamespace {
    std::string nqn;
    std::uint32_t nsid = 0;
    NvmetNamespace ns;
};
/// Has the kernel look how large the device is by now; hosts hear of it if that has changed.
struct AnnounceSize {
    std::string nqn;
    std::uint32_t nsid = 0;
    std::uint64_t size_bytes = 0;
    bool grows = false;  ///< as NvmetNamespace::grows
    /// Hosts look at it even if not. Linux uses no path that had another size than the one that it
    /// looked at last, until it has looked at that path again.
    bool rescan = false;
};
/// Disabled, then removed. Waits for I/O in flight below; refused while a gate there holds some,
/// or a disk hangs.
struct RemoveNamespace {
    std::string nqn;
    std::uint32_t nsid = 0;
    std::string device_uuid;  ///< of the dm device that it exports; empty if that is none of ours
};
struct AllowHost {
    std::string nqn;
    std::string host_nqn;
};
/// Refuses new connections of a host.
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
/// What a port tells hosts of the namespaces behind it: see NvmetPort.
struct SetAccess {
    std::uint16_t port = 0;
    bool inaccessible = false;
    /// Dm uuid of the front behind it, where it waits for nothing else: see plan/batch.h.
    std::string front{};
};
struct LinkSubsystem {
    std::uint16_t port = 0;
    std::string nqn;
};
/// Unlinks a subsystem from a port: every connection through it breaks (the cut). It waits, for two
/// seconds at most, while a host is just connecting.
struct UnlinkSubsystem {
    std::uint16_t port = 0;
    std::string nqn;
};
/// Connects. The device of the logical disk appears a moment later.
struct Connect {
    Connection connection;
    /// Uuid of the volume that the same plan builds upon it, if any: see Desired::connecting.
    std::string new_volume{};
    /// See Desired::invitations: no device appears yet, and nothing has failed if this does.
    bool is_invited = false;
};
/// Ends what connections there are. Nothing stands on the device any more, or only a gate that
/// holds what comes back with an error.
struct Disconnect {
    std::string nqn;
    std::string host_nqn;
    bool is_below_gate = false;
};
/// A head with its attributes, no path yet, not enabled.
struct CreateHead {
    std::string head;
    std::map<std::string, std::string> attributes;
};
struct SetHead {
    std::string head;
    std::string attribute;
    std::string value;
};
/// Makes the disk. One path at least is enabled.
struct EnableHead {
    std::string head;
};
/// Takes the disk away, open or not; what is queued fails, what is in flight is waited for.
struct DisableHead {
    std::string head;
};
struct RemoveHead {
    std::string head;
};
/// A path without a device yet.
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
/// Opens the device, which must be free, and checks that it is what the head is about.
struct EnablePath {
    std::string head;
    std::string path;
    std::string device;
};
/// What is in flight on it may finish.
struct DisablePath {
    std::string head;
    std::string path;
};
struct RemovePath {
    std::string head;
    std::string path;
};
/// Store: all legs of a volume are formatted from here on. One record for all of them, since each
/// makes every node look. Refused if the owner has changed since @ref epoch: the next one may have
/// wiped them again.
struct MarkFormatted {
    std::string volume_uuid;
    std::string volume;  ///< its name
    std::uint64_t epoch = 0;
};
/// Store: a member has another state of sync from here on. Refused if it is not @ref from any more,
/// if too few members would be left in-sync, if the owner has changed since @ref epoch of the
/// volume, or if another one has got the leg since @ref leg_epoch.
struct RecordMember {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::uint64_t leg_epoch = 0;
    std::string leg_uuid;
    std::string member_uuid;
    v1::LogicalDisk::Sync from = v1::LogicalDisk::SYNC_UNSPECIFIED;
    v1::LogicalDisk::Sync to = v1::LogicalDisk::SYNC_UNSPECIFIED;
    v1::LogicalDisk::Trouble trouble = v1::LogicalDisk::TROUBLE_UNSPECIFIED;
    std::string where;  ///< "disk d2 on node n1"
    /// An array with stripes is being synchronised. md gives that up and clears marks all the same;
    /// those of a part that has grown it had in its memory only.
    bool interrupts_resync = false;
    /// The member's node, if this may decide the model::WinningSide. Refused if that node's side
    /// has won meanwhile.
    std::string rival{};
};
/// Store: nothing that an owner before wrote can reach the member any more. Refused if the owner
/// has changed since @ref epoch of the volume.
struct RecordReceipt {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::string member_uuid;
    std::string where;  ///< "disk d2 on node n1"
    /// What the gate has said, once it is fenced.
    v1::Receipt said{};
};
/// Store: this node, whose controller owned the volume before, has nothing of its legs any more.
/// Refused as RecordReceipt.
struct RecordLetGo {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::string volume;  ///< name
    std::string node;    ///< name of this one
};
/// Store: this node, whose controller is the new owner of the volume, serves it. Refused as
/// RecordReceipt.
struct RecordServed {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::string volume;  ///< name
};
/// Store: all legs of the volume, which this node serves, have taken so many resizes, or the front
/// of its controller here shows them. Refused as RecordReceipt.
struct RecordGrowth {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::optional<std::uint32_t> controller;  ///< none: the legs
    int resizes = 0;
    std::string volume;  ///< name
};
/// Store: each pool of a thin volume gets one more share of the disks; what it has from then on is
/// for the next plan. Refused as RecordReceipt, and while a member is not in sync or a disk has no
/// room. Success if it was resized since it had @ref resizes.
struct GrowPools {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    int resizes = 0;
    std::string volume;  ///< name
    bool spare = false;  ///< instead, of any volume: spare blocks, for those that crashes have cost
};
/// Store: the kernel @ref boot of this node has the volume's legs from here on. Refused as
/// RecordReceipt.
struct RecordBoot {
    std::string volume_uuid;
    std::uint64_t epoch = 0;
    std::string boot;
    /// Another kernel had them: what it sent to members on other nodes has to be fenced off first.
    bool restarted = false;
    std::string volume;  ///< name
};
/// Store: the record of a deleted volume or host goes, last of all.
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
                 CreateThin, CreateNvmetHost, RemoveNvmetHost, CreateSubsystem, RemoveSubsystem,
                 CreateNamespace, AnnounceSize, RemoveNamespace, AllowHost, DisallowHost,
                 CreatePort, RemovePort, SetAccess, LinkSubsystem, UnlinkSubsystem, Connect,
                 Disconnect, CreateHead, SetHead, EnableHead, DisableHead, RemoveHead, CreatePath,
                 SetPriority, EnablePath, DisablePath, RemovePath, MarkFormatted, RecordMember,
                 RecordReceipt, RecordLetGo, RecordServed, RecordGrowth, GrowPools, RecordBoot,
                 ForgetVolume, ForgetHost, ForgetHead>;

/// The dm device as @p action leaves it; null unless it gives one a table.
inline const DmDevice* device_of(const Action& action) {
    if (const auto* made = std::get_if<CreateDm>(&action))
        return &made->device;
    const auto* changed = std::get_if<ReloadDm>(&action);
    return changed == nullptr ? nullptr : &changed->device;
}

/// One sentence in the imperative, the same for --dry-run, progress and the log:
/// "create dm device dnvme-gate-...: 0 2097152 dnvme 1 8 1 {dm:...} 0 2 drain_ms 3000".
std::string describe(const Action& action);

/// What the action does to a kernel that obeys. Pure; apply_to() over a whole plan turns the
/// actual state into the desired one (a property test holds it to that).
void apply_to(KernelState& state, const Action& action);
/// Gives @p state back what the action may have changed of @p before.
void take_back(KernelState& state, const KernelState& before, const Action& action);

}  // namespace dnvme::plan
