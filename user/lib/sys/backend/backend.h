// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "plan/actions/action.h"
#include "plan/actions/batch.h"
#include "plan/state/kernel_state.h"
#include "sys/backend/kernel_part.h"
#include "sys/backend/run_parallel.h"
#include "sys/dm/fence_all.h"
#include "sys/nvmet/command_device.h"

/// The interfaces to the machine. Each has a Linux implementation and a simulated one (sim/sim.h).
/// Only the daemon's state thread may use them.
namespace dnvme::sys {

/// A block device, with the properties that the disk commands need.
struct BlockDevice {
    std::string path;  ///< canonical, such as /dev/nvme0n1
    std::uint64_t size_bytes = 0;
    std::uint32_t sector_bytes = 512;  ///< logical block size
    std::string label_uuid;            ///< disk uuid in the dnvme label; empty if there is no label
    std::string label_cluster;         ///< cluster uuid in the dnvme label
    /// Set only by labelled(), if the disk hangs (kDiskHangs) or returns errors. Otherwise empty.
    std::string fault_reason;
    /// Set only by labelled(): a read neither completes nor fails. fault_reason is set, too.
    bool is_unresponsive = false;
    // The following fields are set only by inspect().
    std::string in_use;     ///< current user, such as "mounted on /srv" or "held by md0"; or empty
    std::string signature;  ///< type found by libblkid, such as "ext4" or "LVM2_member"; or empty
    /// Set by both. It changes when a disk is plugged in again, even under the same path.
    std::uint64_t instance = 0;

    bool operator==(const BlockDevice&) const = default;
};

/// The source of an import.
struct ForeignDevice {
    std::string path;  ///< canonical, such as /dev/nvme3n1
    std::uint64_t size_bytes = 0;
    std::uint32_t sector_bytes = 512;  ///< logical block size
    std::string wwid{};                ///< a persistent identifier of any form; may be empty
    // The following fields are set only by inspect_namespace().
    v1::NamespaceIdentity identity{};
    std::uint32_t controller_id = 0;  ///< of the connection that was made
    /// Why nvmet cannot present `identity` as further paths, such as "it has an EUI-64"; or empty.
    std::string why_not_stretchable{};
};

/// Direct access to one labelled disk. Offsets and lengths are in bytes, and are multiples of
/// kBlockBytes. Calls block for as long as the disk does. Any thread may make them, also after the
/// backend has been destroyed. Errors: precondition (the device no longer has that label), and
/// those of the disk.
class RawDisk {
  public:
    static constexpr std::size_t kBlockBytes = 4096;

    virtual ~RawDisk() = default;
    virtual Result<std::string> read(std::uint64_t offset, std::size_t length) = 0;
    /// The data is durable when this returns.
    virtual Status write(std::uint64_t offset, std::string_view data) = 0;
    /// Keeps the device open from the next write on. Each close after a write makes udev scan it.
    /// The object must then be used by one thread at a time.
    virtual void stay_open() {}
    /// The amount that anyone has written to the device. Does not block. nullopt: it is unknown.
    virtual std::optional<std::uint64_t> written_bytes() { return std::nullopt; }
};

class Disks {
  public:
    virtual ~Disks() = default;
    /// Inspects the device at @p path, following symbolic links. Errors: not_found, invalid (not a
    /// block device, or a device that dnvme serves).
    virtual Result<BlockDevice> inspect(const std::string& path) = 0;
    /// Returns all block devices that have a dnvme label.
    virtual Result<std::vector<BlockDevice>> labelled() = 0;
    /// Opens the device exclusively and writes the label. Errors: precondition (the device is in
    /// use).
    virtual Status write_label(const std::string& path, const std::string& disk_uuid,
                               const std::string& cluster_uuid) = 0;
    /// Removes the label and the copy of the records, if the label contains @p disk_uuid.
    virtual Status clear_label(const std::string& path, const std::string& disk_uuid) = 0;
    /// @p disk is from labelled(). Performs no I/O.
    virtual std::shared_ptr<RawDisk> raw(const BlockDevice& disk) = 0;
    /// Returns the work that discards a range of @p disk, in bytes. No table may map the range now,
    /// and none that does is loaded until that work has run or is destroyed. It blocks, and any
    /// thread may run it once. It succeeds on a disk that does not support discards.
    virtual Result<std::function<Status()>> prepare_discard(const BlockDevice& disk,
                                                            std::uint64_t offset,
                                                            std::uint64_t length) = 0;
    /// Finds a device, or a namespace to which this node is connected, without any I/O to it.
    /// Errors: not_found.
    virtual Result<ForeignDevice> find_foreign(const v1::ForeignSource& source) = 0;
    /// Identifies a namespace. Connects with @p host_nqn for that, unless this node is connected.
    /// Errors: not_found, invalid (it cannot be imported), precondition (the node is a host of that
    /// subsystem), and those of a connect.
    virtual Result<ForeignDevice> inspect_namespace(const v1::ForeignSource& source,
                                                    const std::string& host_nqn) = 0;
};

/// The kernel's status of one path of a head.
struct PathStatus {
    std::string state;     ///< off, ready, asked, active, failed, gone
    std::string identity;  ///< identity read from the device, or "none"
    std::uint64_t errors = 0;
};

/// The kernel's status of one head.
struct HeadStatus {
    std::string disk;         ///< such as "nvmemp0"; empty while the head is disabled
    std::string state;        ///< up, switching, fence-pending, down; empty while disabled
    std::string active_path;  ///< path names, or "none"
    std::uint64_t queued = 0;
    std::uint64_t failovers = 0;
    std::uint64_t epoch = 0;
    std::map<std::string, PathStatus> paths;  ///< by name
};

/// Operations on nvme-mpath-ext heads that are not part of reconciliation.
class Heads {
  public:
    virtual ~Heads() = default;
    /// Returns the canonical block device of each path, or an empty string if it is missing. If a
    /// subsystem has several controllers, the first live one is used.
    virtual std::vector<std::string> find(const std::vector<v1::Path>& paths) = 0;
    /// Returns the status of all dnvme heads, keyed by directory name.
    virtual Result<std::map<std::string, HeadStatus>> status() = 0;
    /// Starts a planned switch to a path and does not wait for it. An error includes the kernel's
    /// message.
    virtual Status activate(const std::string& head, const std::string& path) = 0;
};

/// The kernel objects that the agent reconciles.
class Kernel {
  public:
    Kernel() = default;
    Kernel(const Kernel&) = delete;
    Kernel& operator=(const Kernel&) = delete;
    virtual ~Kernel() = default;
    virtual Disks& disks() = 0;
    virtual Heads& heads() = 0;
    /// Reads the state of all dnvme objects. @p labelled, from Disks::labelled(), gives the disk
    /// paths.
    virtual Result<plan::KernelState> probe(const std::vector<BlockDevice>& labelled) = 0;
    /// Like probe(), but returns only the objects of @p part and the node-wide state.
    virtual Result<plan::KernelState> probe_part(const std::vector<BlockDevice>& labelled,
                                                 const KernelPart& part) {
        return probe(labelled).map([&](const auto& state) { return select_part(state, part); });
    }
    /// Refreshes the open counts of the devices @p uuids in @p state. probe() may return cached
    /// counts.
    virtual void count_opens(plan::KernelState& /*state*/, const std::set<std::string>& /*uuids*/) {
    }
    /// Refreshes the status of the arrays, member gates and pools in @p state.
    virtual void ask_members(plan::KernelState& state) = 0;
    /// A cheaper probe() for frequent polling. Reads only the exports and their connected peers.
    virtual Result<plan::KernelState> probe_exports() = 0;
    /// Like probe_exports(), but may omit everything that plan::busy_port_offsets() does not read.
    virtual Result<plan::KernelState> probe_busy_ports() { return probe_exports(); }
    /// Reads only the outgoing NVMe connections.
    virtual Result<plan::KernelState> probe_connections() = 0;
    /// Whether any machine responds at one of @p portals. Takes 1.5 seconds if none does.
    virtual bool reaches_any(const std::vector<v1::Portal>& /*portals*/) { return true; }
    /// Loads the modules without which a node can serve no volume. Errors: those of load_module().
    virtual Status load_node_modules() { return {}; }
    /// Whether nvmet supports DH-HMAC-CHAP. nullopt until load_node_modules() has succeeded.
    virtual std::optional<bool> has_dhchap() { return true; }
    /// Why NVMe/TCP cannot use TLS now; empty if it can. Call load_node_modules() first.
    virtual std::string why_no_tls() { return ""; }
    /// Executes one action. It does not accept fences (use fence_all()) or store actions
    /// (MarkFormatted, Record*, Forget*). A failed action undoes its partial changes. The error
    /// includes the kernel's message.
    virtual Status run(const plan::Action& action) = 0;
    /// Calls run() for each step of a batch that @p observer permits. The Linux backend runs steps
    /// in parallel; this default runs them sequentially.
    virtual void run_batch(std::span<const plan::Action> steps, const plan::Batch& /*batch*/,
                           BatchObserver& observer) {
        for (std::size_t i = 0; i < steps.size(); i++) {
            if (observer.may_take(i))
                observer.took(i, run(steps[i]));
        }
    }
    /// Fences all gates concurrently; see sys/dm/fence_all.h. Returns one result per fence, in
    /// order.
    virtual std::vector<FenceResult> fence_all(const std::vector<plan::Fence>& fences) = 0;
    /// Returns the number of I/Os that the device has completed since its creation; 0 if it is
    /// missing.
    virtual std::uint64_t ios_done(const std::string& dm_uuid) = 0;
    /// Returns the space in use in a thin pool, or the data that a thin device has mapped. Errors:
    /// not_found, unavailable (the pool has failed, or did not respond within a second).
    virtual Result<v1::PoolSpace> space_used(const std::string& dm_uuid) = 0;
    /// Opens the device that delivers host commands. See sys/nvmet/command_device.h.
    virtual Result<CommandDevice> open_commands() = 0;
};

/// Opens the Linux backend (device-mapper, configfs, libkmod and block devices). Requires root.
/// Errors: unavailable (no device-mapper, or configfs cannot be mounted), precondition (not root).
Result<std::unique_ptr<Kernel>> open_kernel();

}  // namespace dnvme::sys
