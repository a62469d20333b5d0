// SPDX-License-Identifier: Apache-2.0
#include "operations/volume/spec.h"

#include "model/encryption.h"
#include "model/owner_change.h"
#include "model/sectors.h"
#include "model/tls.h"

namespace dnvme::daemon {

v1::VolumeSpec spec_of(const v1::Volume& volume) {
    v1::VolumeSpec spec = spec_in(volume.legs(0));
    model::merge_fields(volume, spec);
    spec.set_legs(static_cast<std::uint32_t>(volume.legs_size()));
    spec.set_sector_bytes(model::sector_of(volume));
    spec.set_encrypt(model::is_encrypted(volume));
    if (model::has_tls_between_nodes(volume)) {
        spec.set_tls(volume.tls_hosts() ? v1::TLS_ALL : v1::TLS_NODES);
    } else {
        spec.set_tls(volume.tls_hosts() ? v1::TLS_HOSTS : v1::TLS_NONE);
    }
    if (spec.lease_ms() == model::kDefaultLeaseMs || !model::has_lease(volume)) {
        spec.clear_lease_ms();
    }
    spec.clear_node();
    spec.mutable_placement()->clear_pinned();
    return spec;
}

v1::VolumeSpec with_changes(v1::VolumeSpec spec, v1::VolumeSpec changes) {
    if (changes.redundancy() != v1::REDUNDANCY_UNSPECIFIED) {
        spec.clear_members();
    }
    if (changes.thin() || changes.preallocate()) {
        spec.clear_thin();
        spec.clear_preallocate();
    }
    if (!changes.pins().empty()) {
        spec.mutable_placement()->clear_rules();
    }
    model::merge_fields(changes.placement(), *spec.mutable_placement());
    changes.clear_placement();
    model::merge_fields(changes, spec);
    return spec;
}

}  // namespace dnvme::daemon
