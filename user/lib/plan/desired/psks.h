// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "keys/psk.h"
#include "plan/state/kernel_state.h"

namespace dnvme::plan {

/// Returns the TLS keys that the ports and connections of @p state need, by identity. Each is
/// derived from the DH-HMAC-CHAP secret of the connecting side, and so changes with it. Pure.
std::map<std::string, keys::Psk> psks_for(const KernelState& state);

}  // namespace dnvme::plan
