// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "keys/secret.h"
#include "model/controllers.h"

namespace dnvme::plan {

/// One line of a device-mapper table. Sectors are 512 bytes.
///
/// `params` names devices by reference instead of by number, so that a table can be built before
/// its devices exist:
/// - `{dm:<dm uuid>}`: a device-mapper device
/// - `{disk:<disk uuid>}`: a disk, found by its label
/// - `{nvme:<logical disk uuid>}`: a remote logical disk, or a path to a remote leg
/// - `{head:<member uuid>}`: the head over all paths to a remote leg
/// - `{dev:<canonical path>}`: the origin of an imported volume
///
/// The backend (sys) translates between references and major:minor. Other devices stay
/// "major:minor".
struct DmTarget {
    std::uint64_t start_sectors = 0;
    std::uint64_t length_sectors = 0;
    std::string type;
    std::string params;  ///< words separated by single spaces, trimmed

    bool operator==(const DmTarget&) const = default;
};

/// The status of an array as reported by dm-raid.
struct RaidHealth {
    static constexpr char kInSync = 'A';
    static constexpr char kNotInSync = 'a';
    static constexpr char kFailed = 'D';
    static constexpr char kLeftOut = '-';  ///< not in the table

    std::string letters;  ///< one of the letters above for each member
    bool idle = false;    ///< no sync action is running
    std::uint64_t synced_sectors = 0;
    std::uint64_t total_sectors = 0;
    bool resyncs = false;  ///< the whole array is resyncing, as opposed to a member rebuild
};

/// The status of a dnvme-copy target.
struct CopyStatus {
    char state = 0;  ///< a DNVME_COPY_* letter
    std::uint64_t copied_sectors = 0;
    int sys_errno = 0;               ///< of the first failure
    bool has_source_failed = false;  ///< that failure was not one of the destination
};

/// A dnvme device-mapper device, identified by its uuid "DNVME-<kind>-<uuid>".
struct DmDevice {
    std::string uuid;
    std::string name;
    std::vector<DmTarget> table;
    bool suspended = false;  ///< actual state only; never desired
    // The following fields exist only in the actual state and are not compared.
    std::int32_t opens = 0;  ///< open count
    bool is_busy = false;    ///< a slow step on the device is still running in the background
    char leg = 0;            ///< leg state of a single-leg dnvme target: L, H, F, E or D
    bool has_erred = false;  ///< that leg has had an error since the table was loaded
    std::optional<RaidHealth> raid{};  ///< arrays only
    CopyStatus copy{};                 ///< copy devices only
    bool is_low = false;               ///< pools: free space is at or below the low-water mark
    std::uint64_t used_bytes = 0;      ///< pools: the data blocks in use, if the status was read
    bool is_exhausted = false;         ///< pools: a write found no free block
    bool is_damaged = false;           ///< pools: failed, or unable to allocate after an error
    bool is_paused = false;            ///< frontends: a Pause of this daemon still lasts
    /// Frontends with the option preallocate: one DNVME_PREALLOCATION_* letter for each leg.
    std::string preallocation{};
    /// Thin devices whose preallocation is not complete. nullopt: not read, or no response.
    std::optional<std::uint64_t> mapped_sectors{};
    /// Status values of a layer that has no field of its own here, by names that the layer defines.
    std::map<std::string, std::uint64_t> counters{};
    /// Desired state only, and not compared: the key that the table of a crypt device names. Empty
    /// if this node cannot unwrap it.
    keys::Secret key{};

    [[nodiscard]] std::uint64_t sectors() const {
        return table.empty() ? 0 : table.back().start_sectors + table.back().length_sectors;
    }
    bool operator==(const DmDevice& other) const {
        return uuid == other.uuid && name == other.name && table == other.table &&
               suspended == other.suspended;
    }
};

struct NvmetNamespace {
    std::string device_uuid;  ///< dm uuid of the frontend; empty if it is not a dnvme device
    std::string uuid;         ///< namespace UUID, hyphenated
    std::string nguid;        ///< hyphenated, as in configfs
    bool enabled = false;
    // The following fields are not compared.
    /// size announced to hosts; 0: unknown or not to be announced yet
    std::uint64_t size_bytes = 0;
    bool grows = false;         ///< other controllers may expose a different size during the change
    bool needs_rescan = false;  ///< desired state only; see AnnounceSize::rescan

    bool operator==(const NvmetNamespace& other) const {
        return device_uuid == other.device_uuid && uuid == other.uuid && nguid == other.nguid &&
               enabled == other.enabled;
    }
};

/// How nvmet-mpath-ext changes a subsystem for one host. See "Host views" in
/// Documentation/reference/nvme-mpath-ext.rst. The default changes nothing.
struct HostView {
    /// The host sees the namespace `nsid` as `shown_nsid`. Both are 0 if they would be the same.
    std::uint32_t nsid = 0;
    std::uint32_t shown_nsid = 0;
    bool passive = false;    ///< a host that follows ANA states sees the path as inaccessible
    bool read_only = false;  ///< the namespace is write-protected
    bool guarded = false;    ///< each new connection needs the permission of the daemon

    bool operator==(const HostView&) const = default;
};

/// A dnvme subsystem, identified by the attr_model "dnvme".
struct NvmetSubsystem {
    std::string nqn;
    std::string serial;                                  ///< at most 20 characters
    std::map<std::uint32_t, NvmetNamespace> namespaces;  ///< by NSID
    std::set<std::string> allowed_hosts;                 ///< host NQNs
    model::ControllerIds ids{};               ///< controller ID range for its connections
    std::map<std::string, HostView> views{};  ///< by host NQN; without those that are the default

    [[nodiscard]] HostView view_of(const std::string& host_nqn) const {
        const auto found = views.find(host_nqn);
        return found == views.end() ? HostView() : found->second;
    }
    bool operator==(const NvmetSubsystem&) const = default;
};

struct NvmetPort {
    std::uint16_t id = 0;
    std::string address;
    std::uint16_t service = 0;         ///< TCP port
    std::set<std::string> subsystems;  ///< NQNs of the linked subsystems
    /// ANA state of group 1: inaccessible (I/O is rejected immediately) or optimized. Without this,
    /// a host that connects to a standby would wait forever for its first read.
    bool inaccessible = false;
    bool tls = false;  ///< accepts only connections with TLS

    bool operator==(const NvmetPort&) const = default;
};

struct HeadPath {
    std::string device;    ///< canonical path; empty if never set
    std::string identity;  ///< configured identity; may be empty
    std::uint32_t priority = 0;
    bool enabled = false;

    bool operator==(const HeadPath&) const = default;
};

/// A head of nvme-mpath-ext that dnvme manages, identified by its directory name. See
/// model::is_head_dir().
struct Head {
    std::map<std::string, std::string> attributes;  ///< configfs attributes, as read back
    std::map<std::string, HeadPath> paths;          ///< by name
    bool enabled = false;
    std::uint64_t size_bytes = 0;  ///< block device size; actual state only, not compared

    bool operator==(const Head& other) const {
        return attributes == other.attributes && paths == other.paths && enabled == other.enabled;
    }
};

/// An NVMe/TCP connection from this node to a remote logical disk.
struct Connection {
    std::string nqn;               ///< subsystem NQN of the logical disk
    std::string address;           ///< portal address of the remote node
    std::uint16_t service = 0;     ///< TCP port
    std::string host_nqn;          ///< host NQN used for the connection
    bool live = false;             ///< actual state only; false while the kernel reconnects
    std::string device;            ///< actual state only: device path; empty if there is none (yet)
    std::uint64_t size_bytes = 0;  ///< actual state only: device size
    keys::Secret secret{};         ///< for DH-HMAC-CHAP; may be empty; not compared
    bool tls = false;              ///< not compared: it never changes for a subsystem
    std::uint16_t io_queues = 0;   ///< to ask for; 0: one for each CPU; not compared
    bool digests = false;          ///< of headers and data, unless it has TLS; not compared

    bool operator==(const Connection& other) const {
        return nqn == other.nqn && address == other.address && service == other.service &&
               host_nqn == other.host_nqn;
    }
};

/// The connection of a node with @p host_nqn to the subsystem of @p source.
inline Connection foreign_connection(const v1::ForeignSource& source, const std::string& host_nqn) {
    return {.nqn = source.subsystem_nqn(),
            .address = source.portal().address(),
            .service = static_cast<std::uint16_t>(source.portal().port()),
            .host_nqn = host_nqn,
            .device = ""};
}

/// A local address and TCP port.
struct Endpoint {
    std::string address;  ///< in the form of model::canonical_address()
    std::uint16_t service = 0;

    auto operator<=>(const Endpoint&) const = default;
};

/// For each local endpoint, the peer addresses with established TCP connections and the time since
/// the last data from each. Endpoints without peers are omitted.
using Peers = std::map<Endpoint, std::map<std::string, std::chrono::milliseconds>>;

/// The NQNs of the connected hosts, once for each connection, by subsystem NQN. A subsystem without
/// connections has no entry.
using HostsBySubsystem = std::map<std::string, std::multiset<std::string>>;

/// All kernel objects of dnvme on one node, actual or desired. A value type; diff() compares two.
struct KernelState {
    std::map<std::string, DmDevice> dm;                ///< by dm uuid
    std::map<std::string, NvmetSubsystem> subsystems;  ///< by NQN
    std::map<std::uint16_t, NvmetPort> ports;          ///< by port id
    std::set<std::string> hosts;                       ///< NQNs under nvmet/hosts
    std::map<std::string, Head> heads;                 ///< by directory
    std::map<std::string, Connection> connections;     ///< by subsystem NQN, for any host NQN
    std::set<std::string> modules;                     ///< loaded (actual) or needed (desired)
    /// The DH-HMAC-CHAP secrets of those `hosts` that must authenticate.
    std::map<std::string, keys::Secret> host_secrets{};
    /// The identities of the TLS keys. The desired ones follow from the ports and connections; see
    /// plan/desired/psks.h.
    std::set<std::string> psks{};
    /// Actual state only: the peers that are connected to the ports. nullopt if unknown.
    std::optional<Peers> peers{};
    /// Actual state only: the IP addresses of all interfaces that are up. nullopt if unknown.
    std::optional<std::set<std::string>> addresses{};
    /// Actual state only: where other software listens for TCP connections. A wildcard socket is
    /// listed as "0.0.0.0", "::" or both.
    std::set<Endpoint> foreign_listeners{};
    /// Actual state only: the nvmet ports of other software, by port id.
    std::map<std::uint16_t, NvmetPort> foreign_ports{};
    /// Actual state only: the canonical paths of the origins that are usable, by v1::Origin.uuid.
    std::map<std::string, std::string> origins{};
    /// Actual state only: native NVMe multipath is off, so heads can use individual controllers.
    bool takes_heads = false;
    /// Actual state only. Not set if nvmet-mpath-ext is unavailable; then hosts can be neither
    /// listed nor evicted.
    std::optional<HostsBySubsystem> connected_hosts{};

    bool operator==(const KernelState&) const = default;
};

}  // namespace dnvme::plan
