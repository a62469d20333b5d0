// SPDX-License-Identifier: Apache-2.0
// The keys of encrypted legs. A leg is locked while this node cannot unwrap its key. See
// Documentation/internals/encryption.md.
#include <algorithm>

#include <fmt/format.h>

#include "model/cluster_keys.h"
#include "plan/desired/desired_builder.h"
#include "plan/layers/crypt/crypt.h"
#include "plan/layers/thin/pool_layout.h"
#include "plan/layers/thin/thin.h"

namespace dnvme::plan {

/// Empty if the volume has no crypt device for the leg, or if the leg is locked.
keys::Secret DesiredBuilder::key_of(const v1::Volume& volume, const v1::Leg& leg) const {
    if (!leg.has_key() || !model::is_base(volume))
        return {};
    return model::unwrap_key(cluster_, leg.key(), leg.uuid()).value_or(keys::Secret());
}

/// Empty unless the leg is locked.
std::string DesiredBuilder::why_no_key(const v1::Leg& leg) const {
    if (!leg.has_key())
        return "";
    const auto key = model::unwrap_key(cluster_, leg.key(), leg.uuid());
    if (key)
        return "";
    if (key.error().code() != Code::not_found)
        return fmt::format("has a damaged key for leg {}: restore a backup of the store",
                           leg.uuid());
    return fmt::format(
        "waits for cluster key {}, which node {} lacks: start a node that has it, or restore "
        "cluster.key",
        leg.key().key_id(), settings_.node);
}

/// A crypt device that exists has its key, so only a volume that starts needs the cluster key.
std::string DesiredBuilder::why_locked(const v1::Volume& volume) const {
    for (const v1::Leg& leg : volume.legs()) {
        if (!leg.has_key() || sectors_there(kCryptKind.dm_uuid(leg.uuid())) != 0)
            continue;
        if (std::string why = why_no_key(leg); !why.empty())
            return why;
    }
    return "";
}

/// Keeps the pools of locked legs, and the volume, at their present sizes. The reload of a crypt
/// device would fail, and with it all later steps, such as those that export the data.
void DesiredBuilder::hold_locked_pools(v1::Volume& volume) {
    std::uint64_t leg_bytes = UINT64_MAX;
    for (v1::Leg& leg : *volume.mutable_legs()) {
        if (!leg.has_key())
            return;
        const std::uint64_t capacity =
            sectors_there(kCryptKind.dm_uuid(leg.uuid())) * model::kSector;
        if (capacity == 0 || capacity >= leg.pool_metadata_bytes() + leg.pool_data_bytes())
            continue;
        std::string why = why_no_key(leg);
        if (why.empty())
            continue;
        desired_.growing[volume.uuid()] = std::move(why);
        cut_pool(leg, capacity);
        const std::string thin = kThinKind.dm_uuid(thin_uuid(volume, leg));
        if (const std::uint64_t sectors = sectors_there(thin); sectors != 0)
            leg_bytes = std::min({leg_bytes, leg.size_bytes(), sectors * model::kSector});
    }
    if (leg_bytes != UINT64_MAX)
        volume =
            model::with_size(volume, leg_bytes * static_cast<std::uint64_t>(volume.legs_size()));
}

}  // namespace dnvme::plan
