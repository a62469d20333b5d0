// SPDX-License-Identifier: Apache-2.0
// Connections to members on other nodes, and the new volumes that are built while they are made.
#include <algorithm>

#include "model/controllers.h"
#include "model/names.h"
#include "plan/orderer.h"

namespace dnvme::plan {
namespace {

/// Of its members, leg by leg, and of its controllers.
std::vector<std::string> nqns_of(const v1::Volume& volume) {
    std::vector<std::string> nqns;
    for (const v1::Leg& leg : volume.legs()) {
        for (const v1::LogicalDisk& member : leg.members())
            nqns.push_back(model::logical_disk_nqn(member.uuid()));
    }
    for (const v1::Controller& controller : model::controllers_of(volume))
        nqns.push_back(model::exported_nqn(volume, controller));
    return nqns;
}

}  // namespace

std::set<std::string> Orderer::nqns_of_connecting() const {
    std::set<std::string> nqns;
    for (const auto& [name, volume] : cluster_.volumes) {
        if (!desired_.connecting.contains(volume.uuid()))
            continue;
        for (std::string& nqn : nqns_of(volume))
            nqns.insert(std::move(nqn));
    }
    return nqns;
}

/// Late: a node that does not answer takes its time, and may itself wait for an export of this one.
/// Only new volumes stand on them in this plan; for the others the run after it finds them.
void Orderer::connect() {
    const std::set<std::string> later = nqns_of_connecting();
    for (const std::string& nqn : diff_.connect) {
        if (!later.contains(nqn))
            add(Connect{.connection = diff_.wanted.connections.at(nqn)});
    }
    for (const auto& [name, volume] : cluster_.volumes) {
        if (desired_.connecting.contains(volume.uuid()))
            connect_and_build(volume);
    }
}

/// Connections and legs are one batch (plan/batch.h), in which each leg waits for its own only.
void Orderer::connect_and_build(const v1::Volume& volume) {
    const std::vector<std::string> nqns = nqns_of(volume);
    for (const std::string& nqn : nqns) {
        if (diff_.connect.contains(nqn))
            add(Connect{.connection = diff_.wanted.connections.at(nqn),
                        .new_volume = volume.uuid()});
    }
    build(volume);
    for (const auto& [nqn, nsid] : diff_.create_namespaces) {
        if (std::ranges::find(nqns, nqn) != nqns.end())
            create_namespace(nqn, nsid);
    }
}

}  // namespace dnvme::plan
