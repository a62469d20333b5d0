// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "model/names.h"
#include "sys/os/config_fs.h"

namespace dnvme::sys {

inline Path ns_dir(const Path& subsystem, std::uint32_t nsid) {
    return subsystem / "namespaces" / std::to_string(nsid);
}

/// Returns the path of the referral that marks a port as managed by dnvme.
inline Path port_mark(const Path& port_dir) {
    return port_dir / "referrals" / "dnvme";
}

/// Returns the path of a port's ANA state attribute. All dnvme namespaces are in ANA group 1.
inline Path port_access(const Path& port_dir) {
    return port_dir / "ana_groups" / "1" / "ana_state";
}
/// NSID of the temporary namespace that is added and removed to trigger a host rescan. It is
/// otherwise ignored.
inline constexpr std::uint32_t kPassingNsid = model::kMaxNsid + 1;
inline constexpr const char* kOptimized = "optimized";
inline constexpr const char* kInaccessible = "inaccessible";
/// The attribute of a port that selects TLS, and its value for that.
inline constexpr const char* kSecurityAttribute = "addr_tsas";
inline constexpr const char* kTls = "tls1.3";

}  // namespace dnvme::sys
