// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "operations/intent.h"

namespace dnvme::daemon {

/// Wraps some secrets with the current cluster key. Errors: exists (all secrets are wrapped with
/// it), those of model::wrapping_key_id() and model::unwrap_key().
Result<Intent> rewrap_secrets(const Context& context);

/// Checks that every controller of @p volume can verify the secret of @p host, if it has one.
/// A volume with TLS requires one. Errors: precondition.
Status check_authenticates(const model::Cluster& cluster, const v1::Volume& volume,
                           const v1::Host& host);

}  // namespace dnvme::daemon
