// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "model/controllers.h"

namespace dnvme::plan {

/// One line of a device-mapper table. Sectors are 512 bytes.
///
/// In `params` a device stands as a reference, not as a number, so that a table can be written
/// down before its devices exist: `{dm:<dm uuid>}` is a device-mapper device, `{disk:<disk uuid>}`
/// a disk found by its label, `{nvme:<logical disk uuid>}` a logical disk of another node or a
/// path to a leg there, `{head:<member uuid>}` the head over all such paths. The
/// doors (sys) translate references to major:minor and back; a device that is none of these stays
/// "major:minor".
struct DmTarget {
    std::uint64_t start_sectors = 0;
    std::uint64_t length_sectors = 0;
    std::string type;
    std::string params;  ///< words separated by one space, none at the ends

    bool operator==(const DmTarget&) const = default;
};

/// What dm-raid says of an array.
struct RaidHealth {
    static constexpr char kInSync = 'A';
    static constexpr char kNotInSync = 'a';
    static constexpr char kFailed = 'D';
    static constexpr char kLeftOut = '-';  ///< of the table

    std::string letters;  ///< one of these for each member
    bool idle = false;    ///< nothing is being synchronised
    std::uint64_t synced_sectors = 0;
    std::uint64_t total_sectors = 0;
    bool resyncs = false;  ///< what is being synchronised is the array itself, and no member
};

/// A device-mapper device of ours, known by its uuid "DNVME-<kind>-<uuid>".
struct DmDevice {
    std::string uuid;
    std::string name;
    std::vector<DmTarget> table;
    bool suspended = false;  ///< actual state only; never desired
    // Actual state only, not compared:
    std::int32_t opens = 0;            ///< open count
    bool is_busy = false;              ///< a step that changes it was left alone, and goes on
    char leg = 0;                      ///< of a dnvme target with one leg: L, H, F, E or D
    bool has_erred = false;            ///< that leg, since the device has this table
    std::optional<RaidHealth> raid{};  ///< of an array
    bool is_low = false;        ///< of a pool: no more is free than the low-water mark of its table
    bool is_exhausted = false;  ///< of a pool: a write has found no block
    bool is_damaged = false;    ///< of a pool: it has failed, or takes no new blocks after an error

    [[nodiscard]] std::uint64_t sectors() const {
        return table.empty() ? 0 : table.back().start_sectors + table.back().length_sectors;
    }
    bool operator==(const DmDevice& other) const {
        return uuid == other.uuid && name == other.name && table == other.table &&
               suspended == other.suspended;
    }
};

struct NvmetNamespace {
    std::string device_uuid;  ///< dm uuid of the front; empty if the kernel's path is not ours
    std::string uuid;         ///< namespace UUID, hyphenated
    std::string nguid;        ///< hyphenated as configfs shows it
    bool enabled = false;
    // These are not compared.
    std::uint64_t size_bytes = 0;  ///< what hosts were told; 0: not known, or not to be told yet
    bool grows = false;            ///< other controllers might show another size then
    bool needs_rescan = false;     ///< desired only: as AnnounceSize::rescan

    bool operator==(const NvmetNamespace& other) const {
        return device_uuid == other.device_uuid && uuid == other.uuid && nguid == other.nguid &&
               enabled == other.enabled;
    }
};

/// A subsystem of ours: attr_model is "dnvme".
struct NvmetSubsystem {
    std::string nqn;
    std::string serial;                                  ///< at most 20 characters
    std::map<std::uint32_t, NvmetNamespace> namespaces;  ///< by NSID
    std::set<std::string> allowed_hosts;                 ///< host NQNs
    model::ControllerIds ids{};                          ///< what its connections are numbered by

    bool operator==(const NvmetSubsystem&) const = default;
};

struct NvmetPort {
    std::uint16_t id = 0;
    std::string address;
    std::uint16_t service = 0;         ///< TCP port
    std::set<std::string> subsystems;  ///< NQNs linked: what hosts can reach
    /// ANA state of its group 1: optimized, or inaccessible, where I/O is refused at once. Else a
    /// host that connects to a standby would wait for ever for the first block that it reads.
    bool inaccessible = false;

    bool operator==(const NvmetPort&) const = default;
};

struct HeadPath {
    std::string device;    ///< canonical path; empty: none was ever named
    std::string identity;  ///< stated; may be empty
    std::uint32_t priority = 0;
    bool enabled = false;

    bool operator==(const HeadPath&) const = default;
};

/// A head of nvme-mpath-ext of ours, by the name of its directory: see model::is_head_dir().
struct Head {
    std::map<std::string, std::string> attributes;  ///< of configfs, as they are read
    std::map<std::string, HeadPath> paths;          ///< by name
    bool enabled = false;
    std::uint64_t size_bytes = 0;  ///< actual state only, not compared: of its disk

    bool operator==(const Head& other) const {
        return attributes == other.attributes && paths == other.paths && enabled == other.enabled;
    }
};

/// The NVMe/TCP connection of this node, as a host, to a logical disk of another one.
struct Connection {
    std::string nqn;               ///< of the logical disk's subsystem
    std::string address;           ///< of a portal of the other node
    std::uint16_t service = 0;     ///< TCP port
    std::string host_nqn;          ///< as whom
    bool live = false;             ///< actual state only; one that broke is mended by the kernel
    std::string device;            ///< actual state only: its path; empty: not there (yet)
    std::uint64_t size_bytes = 0;  ///< actual state only: of its device

    bool operator==(const Connection& other) const {
        return nqn == other.nqn && address == other.address && service == other.service &&
               host_nqn == other.host_nqn;
    }
};

/// Where this machine listens.
struct Endpoint {
    std::string address;  ///< as model::canonical_address() writes it
    std::uint16_t service = 0;

    auto operator<=>(const Endpoint&) const = default;
};

/// Addresses from where TCP connections are established, and for how long nothing has come from
/// there; no endpoint without any.
using Peers = std::map<Endpoint, std::map<std::string, std::chrono::milliseconds>>;

/// The NQNs of the connected hosts, once for each connection, by subsystem NQN. A subsystem without
/// connections has no entry.
using HostsBySubsystem = std::map<std::string, std::multiset<std::string>>;

/// Everything in one kernel that belongs to dnvme, actual or desired. A value: diff() compares two.
struct KernelState {
    std::map<std::string, DmDevice> dm;                ///< by dm uuid
    std::map<std::string, NvmetSubsystem> subsystems;  ///< by NQN
    std::map<std::uint16_t, NvmetPort> ports;          ///< by port id
    std::set<std::string> hosts;                       ///< NQNs under nvmet/hosts
    std::map<std::string, Head> heads;                 ///< by directory
    std::map<std::string, Connection> connections;     ///< by NQN, of whatever host NQN
    std::set<std::string> modules;                     ///< loaded (actual) or needed (desired)
    /// Actual state only: who is connected to the ports; nothing: not known.
    std::optional<Peers> peers{};
    /// Actual state only: IP addresses of all interfaces that are up; nothing: not known.
    std::optional<std::set<std::string>> addresses{};
    /// Actual state only: where other software listens for TCP connections. A wildcard socket is
    /// listed as "0.0.0.0", "::" or both.
    std::set<Endpoint> foreign_listeners{};
    /// Actual state only: the nvmet ports of other software, by port id.
    std::map<std::uint16_t, NvmetPort> foreign_ports{};
    /// Actual state only: a head that asks its targets can be made here.
    bool takes_heads = false;
    /// Actual state only. Not set if nvmet-mpath-ext is unavailable; then hosts can be neither
    /// listed nor evicted.
    std::optional<HostsBySubsystem> connected_hosts{};

    bool operator==(const KernelState&) const = default;
};

}  // namespace dnvme::plan
