// SPDX-License-Identifier: Apache-2.0
#include "agent/failure_scopes.h"

#include <algorithm>
#include <concepts>
#include <variant>

#include <fmt/format.h>

#include "model/controllers.h"
#include "model/moves.h"
#include "model/multi_active.h"
#include "model/names.h"
#include "model/owner_change.h"
#include "model/sparse.h"
#include "model/topology.h"
#include "plan/layers/stack.h"
#include "plan/state/references.h"

namespace dnvme::daemon {

namespace {

using plan::OneOf;

template <class A>
concept OnDevice = OneOf<A, plan::CreateDm, plan::ReloadDm>;
template <class A>
concept OnDmUuid = OneOf<A, plan::ResumeDm, plan::RemoveDm, plan::WipeDm, plan::Fence,
                         plan::FailAll, plan::FailMember, plan::ReleaseMember, plan::HoldErrors,
                         plan::Preallocate, plan::StartCopy, plan::DetachCopy>;
template <class A>
concept OnSubsystem =
    OneOf<A, plan::CreateSubsystem, plan::RemoveSubsystem, plan::CreateNamespace,
          plan::AnnounceSize, plan::RemoveNamespace, plan::SetHostView, plan::AllowHost,
          plan::DisallowHost, plan::LinkSubsystem, plan::UnlinkSubsystem>;
template <class A>
concept OnPath = requires(const A& a) {
    a.head;
    a.path;
};
template <class A>
concept OnHead = requires(const A& a) {
    a.head;
}
&&!OnPath<A>;
template <class A>
concept OnHost = OneOf<A, plan::CreateNvmetHost, plan::SetHostSecret, plan::RemoveNvmetHost>;

std::uint16_t port_id(const plan::CreatePort& action) {
    return action.port.id;
}

std::uint16_t port_id(const plan::RemovePort& action) {
    return action.id;
}

std::uint16_t port_id(const plan::SetAccess& action) {
    return action.port;
}

/// A balloon that cannot be built must not keep its volume from serving.
std::string of_balloon(const std::string& leg_set) {
    return "balloon of " + leg_set;
}

/// Whether the member is stale, has no receipt, and has no local device above it. The volume need
/// not wait for such a member to drain.
bool is_set_aside(const v1::Volume& volume, const v1::LogicalDisk& member,
                  const plan::KernelState& actual) {
    return member.sync() == v1::LogicalDisk::STALE && !volume.deleting() &&
           model::is_release_settled(volume) && !model::is_fenced_off(volume, member) &&
           std::ranges::none_of(plan::member_gates(member),
                                [&](const std::string& gate) { return actual.dm.contains(gate); });
}

/// The uuids of the members whose gates are below @p frontend.
std::vector<std::string> members_below(const plan::KernelState& state,
                                       const std::string& frontend) {
    std::vector<std::string> members;
    const auto device = state.dm.find(frontend);
    if (device == state.dm.end()) {
        return members;
    }
    for (const std::string& below : plan::dm_devices_below(device->second)) {
        if (const auto gate = plan::parse_dm_uuid(below); gate && gate->kind == plan::kRdataKind) {
            members.push_back(gate->uuid);
        }
    }
    return members;
}

}  // namespace

FailureScopes::FailureScopes(const model::Cluster& cluster, const plan::KernelState& desired,
                             const plan::KernelState& actual) {
    for (const auto& [name, volume] : cluster.volumes) {
        add(volume, actual);
    }
    add_paths(cluster);
    // A failed pre-connect (plan::Desired) must not keep an owner from releasing its legs.
    for (const auto& [nqn, subsystem] : desired.subsystems) {
        if (subsystem.namespaces.empty() && !actual.subsystems.contains(nqn)) {
            volumes_.erase(nqn);
        }
    }
    for (const plan::KernelState* state : {&actual, &desired}) {
        add_exports(*state);
        add_ports(*state);
    }
}

/// Several frontends on different nodes can export the same namespace. The export gets the scope of
/// the local frontend, because its hosts must be disconnected before that frontend changes.
///
/// A standby or frontend that is no longer in any record likewise shares the scope of its export.
/// The I/O that its gates hold is failed only after the hosts are disconnected (invariant 7).
void FailureScopes::add_exports(const plan::KernelState& state) {
    for (const auto& [nqn, subsystem] : state.subsystems) {
        for (const auto& [nsid, ns] : subsystem.namespaces) {
            const auto frontend = plan::parse_dm_uuid(ns.device_uuid);
            if (frontend && volumes_.contains(frontend->uuid)) {
                volumes_[nqn] = volumes_.at(frontend->uuid);
            } else if (frontend) {
                volumes_[frontend->uuid] = volume_of(nqn);
                for (const std::string& member : members_below(state, ns.device_uuid)) {
                    volumes_.try_emplace(member, volume_of(nqn));
                }
            }
        }
    }
}

/// All volumes on a leg set share one failure scope, because the legs are released only after all
/// these volumes have drained.
void FailureScopes::add(const v1::Volume& volume, const plan::KernelState& actual) {
    if (volume.has_migration()) {
        volumes_[volume.migration().mirror()] = model::leg_set_of(volume);
    }
    if (!model::is_base(volume)) {
        for (const auto& controller : model::controllers_of(volume)) {
            volumes_[controller.uuid()] = volume.leg_set();
            if (!volume.has_leg_of()) {
                volumes_[model::exported_nqn(volume, controller)] = volume.leg_set();
            }
        }
        for (const auto& leg : volume.legs()) {
            volumes_[plan::thin_uuid(volume, leg)] = volume.leg_set();
        }
        return;
    }
    for (const auto& controller : model::controllers_of(volume)) {
        volumes_[controller.uuid()] = volume.uuid();
        // All frontends of a volume export the namespace of that volume.
        volumes_[model::exported_nqn(volume, controller)] = model::namespace_of(volume);
    }
    if (volume.has_origin()) {
        volumes_[volume.origin().uuid()] = volume.uuid();
    }
    for (const auto& leg : volume.legs()) {
        volumes_[leg.uuid()] = volume.uuid();
        for (const auto& member : model::LogicalDisks(leg)) {
            volumes_[member.uuid()] = volumes_[model::logical_disk_nqn(member.uuid())] =
                is_set_aside(volume, member, actual) ? member.uuid() : volume.uuid();
            if (!member.gate_uuid().empty()) {
                volumes_[member.gate_uuid()] = volumes_.at(member.uuid());
            }
        }
    }
}

void FailureScopes::add_paths(const model::Cluster& cluster) {
    const model::Topology topology(cluster);
    for (const auto& [name, volume] : cluster.volumes) {
        for (const v1::Leg& above : volume.legs()) {
            const v1::Volume* leg = topology.below(above);
            if (leg == nullptr) {
                continue;
            }
            for (const std::string& node : topology.controller_nodes(*leg)) {
                const std::string uuid = model::path_uuid(above, node);
                volumes_[uuid] = volumes_[model::logical_disk_nqn(uuid)] = volume.uuid();
            }
        }
    }
}

void FailureScopes::add_ports(const plan::KernelState& state) {
    for (const auto& [id, port] : state.ports) {
        if (!port.subsystems.empty()) {
            ports_[id] = volume_of(*port.subsystems.begin());
        }
    }
}

std::string FailureScopes::volume_of(const std::string& identity) const {
    const auto volume = volumes_.find(identity);
    return volume == volumes_.end() ? identity : volume->second;
}

std::string FailureScopes::device(const std::string& dm_uuid) const {
    const auto identity = plan::parse_dm_uuid(dm_uuid);
    return identity ? volume_of(identity->uuid) : dm_uuid;
}

std::string FailureScopes::port(std::uint16_t id) const {
    const auto volume = ports_.find(id);
    return volume == ports_.end() ? fmt::format("port {}", id) : volume->second;
}

/// A head above a leg shares the scope of the volume, because it may change only after its gate has
/// stopped using it.
std::string FailureScopes::head(const std::string& dir) const {
    const auto member = model::member_of_head(dir);
    return member ? volume_of(*member) : dir;
}

std::string FailureScopes::of_path(const std::string& head_dir, const std::string& path) {
    return head_dir + "/" + path;
}

std::string FailureScopes::of_busy_port(const std::string& nqn) {
    return "port of " + nqn;
}

std::string FailureScopes::of_pool_growth(const std::string& leg_set) {
    return "growth of " + leg_set;
}

template <class A>
std::string FailureScopes::of_thin_step(const A& a) const {
    if constexpr (std::same_as<A, plan::CreateThin>) {
        if (a.thin_id == model::kBalloonThinId) {
            return of_balloon(device(a.pool_uuid));
        }
        return a.is_live() ? a.group : device(a.pool_uuid);
    } else if constexpr (std::same_as<A, plan::DeleteThin>) {
        return device(a.pool_uuid);
    } else if constexpr (std::same_as<A, plan::Pause>) {
        return a.group.empty() ? device(a.uuid) : a.group;
    } else {
        // A separate scope keeps a failed Unpause from blocking the member decision that it depends
        // on.
        return a.group.empty() ? "pause of " + a.uuid : a.group;
    }
}

template <class A>
std::string FailureScopes::of_store_step(const A& a) const {
    if constexpr (OneOf<A, plan::RecordSnapshot, plan::AbortSnapshots>) {
        return a.group;
    } else if constexpr (std::same_as<A, plan::RecordReceipt>) {
        return volume_of(a.member_uuid);
    } else if constexpr (std::same_as<A, plan::RecordFlatten>) {
        return "copy to " + a.destination_uuid;
    } else if constexpr (std::same_as<A, plan::GrowPools>) {
        return of_pool_growth(volume_of(a.volume_uuid));
    } else if constexpr (OneOf<A, plan::RecordBalloon, plan::RecordLimit>) {
        return "space of " + volume_of(a.volume_uuid);
    } else if constexpr (OneOf<A, plan::ForgetVolume, plan::ForgetHost>) {
        return volume_of(a.uuid);
    } else if constexpr (std::same_as<A, plan::ForgetHead>) {
        return model::head_dir(a.uuid);
    } else {
        return volume_of(a.volume_uuid);
    }
}

template <class A>
std::string FailureScopes::of_connection_step(const A& a) const {
    if constexpr (std::same_as<A, plan::Connect>) {
        // A refused connect is not a failure: the other node may not be ready yet.
        return a.new_volume.empty() ? a.connection.nqn : a.new_volume;
    } else if constexpr (std::same_as<A, plan::AddPsk>) {
        return a.psk.identity;
    } else if constexpr (std::same_as<A, plan::RemovePsk>) {
        return a.identity;
    } else if constexpr (std::same_as<A, plan::Reauthenticate>) {
        return a.connection.nqn;
    } else {
        return volume_of(model::uuid_in_nqn(a.nqn).value_or(a.nqn));
    }
}

std::string FailureScopes::of(const plan::Action& action) const {
    return std::visit(
        [this]<class A>(const A& a) -> std::string {
            if constexpr (OnDevice<A>) {
                const std::string& uuid = a.device.uuid;
                return plan::is_kind(uuid, plan::kBalloonThinKind, plan::kBalloonKind)
                           ? of_balloon(device(uuid))
                           : device(uuid);
            } else if constexpr (OnDmUuid<A>) {
                return device(a.uuid);
            } else if constexpr (OnSubsystem<A>) {
                return volume_of(a.nqn);
            } else if constexpr (OnHost<A>) {
                return a.nqn;
            } else if constexpr (OneOf<A, plan::CreateThin, plan::DeleteThin, plan::Pause,
                                       plan::Unpause>) {
                return of_thin_step(a);
            } else if constexpr (plan::StoreStep<A>) {
                return of_store_step(a);
            } else if constexpr (std::same_as<A, plan::ResyncDirty> ||
                                 std::same_as<A, plan::TrustParity>) {
                return device(a.rmeta_uuid);
            } else if constexpr (OneOf<A, plan::CreatePort, plan::RemovePort, plan::SetAccess>) {
                return port(port_id(a));
            } else if constexpr (std::same_as<A, plan::WipeRemote>) {
                return volume_of(a.logical_disk);
            } else if constexpr (OneOf<A, plan::Connect, plan::Disconnect, plan::Reauthenticate,
                                       plan::AddPsk, plan::RemovePsk>) {
                return of_connection_step(a);
            } else if constexpr (OnPath<A>) {
                // A refused path does not block the other paths.
                const bool is_alone =
                    std::same_as<A, plan::EnablePath> || !model::member_of_head(a.head);
                return is_alone ? of_path(a.head, a.path) : head(a.head);
            } else if constexpr (OnHead<A>) {
                return head(a.head);
            } else {
                static_assert(std::same_as<A, plan::LoadModule>);
                return a.module;
            }
        },
        action);
}

}  // namespace dnvme::daemon
