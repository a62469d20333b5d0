// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "base/result.h"
#include "keys/key_ring.h"
#include "model/cluster.h"

/// The secrets in the records. These functions use Cluster::key_ring and Cluster::node_keys. See
/// Documentation/internals/keys.md.
namespace dnvme::model {

/// The cluster key with which new secrets are wrapped. Errors: precondition (an online node has not
/// received it yet, so the loss of this node would lose the secret).
Result<std::string> wrapping_key_id(const Cluster& cluster);

/// Generates a secret of @p bytes for the object with the uuid @p bound_to. Errors: those of
/// wrapping_key_id(), internal.
Result<v1::WrappedKey> new_wrapped_key(const Cluster& cluster, std::size_t bytes,
                                       const std::string& bound_to);

/// Errors: not_found (this node lacks the cluster key), invalid (the record is damaged).
Result<keys::Secret> unwrap_key(const Cluster& cluster, const v1::WrappedKey& wrapped,
                                const std::string& bound_to);

/// The DH-HMAC-CHAP secret of @p host, or an empty one if it has none. Errors: as unwrap_key().
Result<keys::Secret> host_secret(const Cluster& cluster, const v1::Host& host);

/// The ids of the cluster keys that wrap a secret in the records.
std::set<std::string> wrapping_key_ids(const Cluster& cluster);

}  // namespace dnvme::model
