// SPDX-License-Identifier: Apache-2.0
#include "plan/desired/psks.h"

#include <algorithm>
#include <set>

#include "plan/layers/frontend/frontend.h"

namespace dnvme::plan {
namespace {

std::set<std::string> subsystems_with_tls(const KernelState& state) {
    std::set<std::string> nqns;
    for (const auto& [id, port] : state.ports) {
        if (port.tls)
            nqns.insert(port.subsystems.begin(), port.subsystems.end());
    }
    return nqns;
}

bool serves_hosts(const NvmetSubsystem& subsystem) {
    return std::ranges::any_of(subsystem.namespaces, [](const auto& ns) {
        return is_kind(ns.second.device_uuid, kFrontendKind);
    });
}

}  // namespace

std::map<std::string, keys::Psk> psks_for(const KernelState& state) {
    std::map<std::string, keys::Psk> psks;
    const auto add = [&psks](const keys::Psk& psk) { psks.try_emplace(psk.identity, psk); };
    for (const std::string& nqn : subsystems_with_tls(state)) {
        const NvmetSubsystem& subsystem = state.subsystems.at(nqn);
        for (const std::string& host : subsystem.allowed_hosts) {
            const auto secret = state.host_secrets.find(host);
            if (secret == state.host_secrets.end())
                continue;
            add(keys::derive_psk(secret->second, host, nqn));
            if (serves_hosts(subsystem))
                add(keys::derive_psk(secret->second, host, nqn, keys::PskLabels::old_libnvme));
        }
    }
    for (const auto& [nqn, connection] : state.connections) {
        if (connection.tls && !connection.secret.empty())
            add(keys::derive_psk(connection.secret, connection.host_nqn, nqn));
    }
    return psks;
}

}  // namespace dnvme::plan
