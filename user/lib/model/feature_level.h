// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>

#include <linux/dnvme-features.h>

#include "dnvme/v1/records.pb.h"

/// Feature levels. A record field, disk format or feature is used only from the level that
/// introduced it. See Documentation/internals/compatibility.md. Pure.
namespace dnvme::model {

/// Format 1.
inline constexpr std::uint32_t kFirstLevel = 1;
/// Rotation of the certificate authority, credentials that renew themselves, and etcd voters that
/// are spread over sites and racks.
inline constexpr std::uint32_t kManagedTrustLevel = 2;
/// v1::Host::is_set_up.
inline constexpr std::uint32_t kHostSetupLevel = 2;
/// v1::Attachments, and the host views of nvmet-mpath-ext.
inline constexpr std::uint32_t kHostViewLevel = 2;
/// v1::Disk::acceptances.
inline constexpr std::uint32_t kAcceptedDiskLevel = 2;
/// v1::Flatten::Attempt::resumed_unix_s.
inline constexpr std::uint32_t kResumedFlattenLevel = 2;
/// Members with checksums, v1::SparseLeg, v1::Damage, and the damage fields of v1::Disk.
inline constexpr std::uint32_t kChecksumLevel = 2;
/// v1::Host::digests.
inline constexpr std::uint32_t kHostDigestLevel = 2;

/// The highest level that this build supports.
inline constexpr std::uint32_t kSupportedLevel = DNVME_FEATURE_LEVEL;

inline std::uint32_t feature_level(const v1::Cluster& cluster) {
    return std::max(kFirstLevel, cluster.feature_level());
}

}  // namespace dnvme::model
