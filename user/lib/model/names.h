// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

/// Builds and parses the names that dnvme gives to kernel objects other than dm devices. Pure.
namespace dnvme::model {

/// "nqn.2014-08.org.nvmexpress:uuid:<controller uuid>" (NVMe base specification 2.0, 4.5).
std::string subsystem_nqn(std::string_view controller_uuid);
/// Returns the NQN of the subsystem that exports a logical disk to another node. It has the same
/// format as subsystem_nqn().
std::string logical_disk_nqn(std::string_view logical_disk_uuid);
/// Returns "nqn.2014-08.org.nvmexpress:uuid:<node uuid>", the host NQN with which a node connects
/// to remote logical disks. The host ID is the node's uuid.
std::string node_nqn(std::string_view node_uuid);
/// Inverse of the three functions above. Returns nullopt if the NQN contains no uuid.
std::optional<std::string> uuid_in_nqn(std::string_view nqn);
/// Returns the subsystem serial number: 20 hex digits of the volume's uuid. A host uses it to
/// recognize controllers of one volume whose namespaces differ.
std::string subsystem_serial(std::string_view uuid);
/// Like subsystem_serial(), for a logical disk. The prefix "ld" makes udev skip probing the device
/// (see dist/udev).
std::string logical_disk_serial(std::string_view uuid);
/// NSID of the only namespace of each subsystem, unless its volume has v1::Volume.identity.
inline constexpr std::uint32_t exported_nsid = 1;
/// The highest NSID that such an identity may have.
inline constexpr std::uint32_t kMaxNsid = 999;
/// The value for a namespace without an NGUID. Only the namespace of controller 0 has an NGUID,
/// which is the volume's uuid.
inline constexpr std::string_view no_nguid = "00000000-0000-0000-0000-000000000000";
/// The module that lets hosts request an owner change.
inline constexpr const char* command_module = "nvmet_mpath_ext";
/// The module needed to list the TCP connections to this node.
inline constexpr const char* sock_diag_module = "tcp_diag";
/// The module needed to connect to remote logical disks.
inline constexpr const char* initiator_module = "nvme_tcp";
/// The module that implements heads, and the configfs directory name "dnvme-<head uuid>" that marks
/// a head as managed by dnvme.
inline constexpr const char* head_module = "nvme_mpath_ext";
std::string head_dir(std::string_view head_uuid);
/// Returns "dnvme-leg-<member uuid>", the directory of a head over the paths to a leg. This name
/// makes udev skip probing the device (see dist/udev).
std::string leg_head_dir(std::string_view member_uuid);
/// Inverse of leg_head_dir(). Returns nullopt for any other name.
std::optional<std::string> member_of_head(std::string_view name);
/// Whether @p name comes from head_dir() or leg_head_dir().
bool is_head_dir(std::string_view name);
/// Validates the path identity of a head: a lower-case UUID or 16 hex digits.
Status check_identity(std::string_view identity);

/// The attr_model value that marks a subsystem as managed by dnvme.
inline constexpr std::string_view subsystem_model = "dnvme";

/// Maximum number of portals per node and highest Volume.port_offset. Together they must fit in the
/// 16-bit nvmet port id.
inline constexpr std::uint32_t kMaxPortals = 3;
inline constexpr std::uint32_t kMaxPortOffset = 16383;
inline constexpr std::uint32_t kMaxTcpPort = 65535;
/// Returns the id of a controller's nvmet port on a portal (zero-based index) of its node.
std::uint16_t nvmet_port_id(std::uint16_t first, std::uint32_t portal, std::uint32_t port_offset);

/// Validates a name: 1-63 characters from a-z 0-9 - _ . that start with a letter or digit. @p what
/// is the object type for the error message.
Status check_name(std::string_view what, std::string_view name);
/// Validates an NQN: "nqn.yyyy-mm.reverse.domain:..." or the uuid form, at most 223 bytes (NVMe
/// base specification 2.0, 4.5).
Status check_nqn(std::string_view nqn);
/// Returns an IPv6 address in the canonical form of inet_ntop(3). Other input is returned
/// unchanged.
std::string canonical_address(const std::string& address);
/// Validates a portal: a numeric IPv4 or IPv6 address and a port of 1-65535.
Status check_portal(const std::string& address, std::uint32_t port);

}  // namespace dnvme::model
