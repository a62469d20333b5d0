// SPDX-License-Identifier: Apache-2.0
#include "kernel_rules.h"

#include <algorithm>
#include <concepts>

#include <fmt/format.h>
#include <linux/dm-dnvme.h>

#include "base/words.h"
#include "model/controllers.h"
#include "model/growth.h"
#include "model/handover.h"
#include "model/names.h"
#include "model/parity.h"
#include "model/places.h"
#include "model/redundancy.h"
#include "plan/members.h"
#include "plan/references.h"
#include "size_rules.h"

namespace dnvme::plan {
namespace {

bool refers_to(const DmDevice& device, const std::string& uuid) {
    return std::any_of(device.table.begin(), device.table.end(), [&](const DmTarget& target) {
        return target.params.find("{dm:" + uuid + "}") != std::string::npos;
    });
}

std::vector<std::string> references(const DmTarget& target) {
    std::vector<std::string> uuids;
    const std::string& text = target.params;
    for (std::size_t at = text.find("{dm:"); at != std::string::npos;
         at = text.find("{dm:", at + 1))
        uuids.push_back(text.substr(at + 4, text.find('}', at) - at - 4));
    return uuids;
}

bool has_word(const DmDevice& device, const std::string& word) {
    const auto words = split_words(device.table.at(0).params);
    return std::find(words.begin(), words.end(), word) != words.end();
}

std::string tail_uuid(const std::string& dm_uuid) {
    return dm_uuid.substr(dm_uuid.size() - 36);
}

}  // namespace

/// What must hold before each action; an empty string if it does.
struct Rules {
    StrictMachine& machine;
    KernelState& kernel = machine.kernel_;

    std::string operator()(const LoadModule& a) const {
        return kernel.modules.contains(a.module) ? "is loaded" : "";
    }
    std::string operator()(const CreateDm& a) const {
        if (kernel.dm.contains(a.device.uuid))
            return "is there";
        machine.fenced_.erase(a.device.uuid);
        machine.failing_.erase(a.device.uuid);
        if (std::string why = sizes_fit(kernel, a.device); !why.empty())
            return why;
        if (std::string why = first_sync_is_right(a.device); !why.empty())
            return why;
        return table_loads(a.device);
    }
    std::string operator()(const ReloadDm& a) const {
        if (!kernel.dm.contains(a.device.uuid))
            return "is not there";
        if (std::string why = sizes_fit(kernel, a.device); !why.empty())
            return why;
        if (std::string why = receipt_is_there(a.device); !why.empty())
            return why;
        machine.fenced_.erase(a.device.uuid);
        machine.failing_.erase(a.device.uuid);
        if (std::string why = array_changes_safely(a); !why.empty())
            return why;
        return table_loads(a.device);
    }
    std::string operator()(const FailMember& a) const {
        const v1::LogicalDisk* of = member(tail_uuid(a.uuid));
        if (a.uuid.starts_with("DNVME-gate-"))
            return stands_on_idle_front(a.uuid) ? "" : "FAILS A LEG THAT IS SERVED";
        if (!kernel.dm.contains(a.uuid))
            return "is not there";
        if (of == nullptr || of->sync() != v1::LogicalDisk::IN_SYNC)
            return "";
        if (!is_given_up(a.uuid))
            return "FAILS A MEMBER THAT IS IN-SYNC";
        return lets_array_go_on(a.uuid) ? "THE OTHER MEMBERS GO ON WITHOUT IT" : "";
    }
    std::string operator()(const ReleaseMember& a) const {
        return kernel.dm.contains(a.uuid) ? "" : "is not there";
    }
    std::string operator()(const HoldErrors& a) const {
        return kernel.dm.contains(a.uuid) ? "" : "is not there";
    }
    std::string operator()(const Fence& a) const {
        if (!has_legs(a.uuid) || kernel.dm.at(a.uuid).suspended)
            return "there is nothing to fence, or it would wait for ever";
        machine.fenced_.insert(a.uuid);
        return "";
    }
    std::string operator()(const FailAll& a) const {
        if (!kernel.dm.contains(a.uuid))
            return "is not there";
        if (is_written_to(a.uuid))
            return "the array above would write to it, and wait for that";
        machine.failing_.insert(a.uuid);
        return reached(a.uuid);
    }
    std::string operator()(const ResumeDm& a) const {
        return kernel.dm.contains(a.uuid) && kernel.dm.at(a.uuid).suspended ? "" : "not suspended";
    }
    std::string operator()(const RemoveDm& a) const {
        if (!kernel.dm.contains(a.uuid) || kernel.dm.at(a.uuid).name != a.name)
            return "is not there";
        if (kernel.dm.at(a.uuid).suspended)
            return "is suspended";
        return holder_of(a.uuid);
    }
    std::string operator()(const WipeDm& a) const;
    std::string operator()(const WipeRemote& a) const;
    std::string operator()(const ResyncDirty& a) const;
    std::string operator()(const TrustParity& a) const;
    std::string operator()(const Connect& a) const {
        return kernel.connections.contains(a.connection.nqn) ? "is there"
                                                             : needs_module("nvme_tcp");
    }
    std::string operator()(const Disconnect& a) const {
        if (!kernel.connections.contains(a.nqn))
            return "is not there";
        if (a.is_below_gate)
            return is_exposed(kernel, tail_uuid(a.nqn)) ? "what stands on it passes errors on" : "";
        return holder_of_remote(tail_uuid(a.nqn));
    }
    std::string operator()(const CreateThin& a) const {
        if (!kernel.dm.contains(a.pool_uuid))
            return "pool is not there";
        machine.thins_.insert(a.pool_uuid);
        return "";
    }
    std::string operator()(const CreateNvmetHost& a) const {
        return kernel.hosts.contains(a.nqn) ? "is there" : needs_module("nvmet");
    }
    std::string operator()(const RemoveNvmetHost& a) const;
    std::string operator()(const CreateSubsystem& a) const {
        return kernel.subsystems.contains(a.nqn) ? "is there" : needs_module("nvmet");
    }
    std::string operator()(const RemoveSubsystem& a) const {
        const auto subsystem = kernel.subsystems.find(a.nqn);
        if (subsystem == kernel.subsystems.end())
            return "is not there";
        const bool empty =
            subsystem->second.namespaces.empty() && subsystem->second.allowed_hosts.empty();
        return empty ? linked(a.nqn) : "is not empty";
    }
    std::string operator()(const CreateNamespace& a) const;
    std::string operator()(const AnnounceSize& a) const {
        if (!kernel.subsystems.contains(a.nqn) ||
            !kernel.subsystems.at(a.nqn).namespaces.contains(a.nsid))
            return "is not there";
        return announced_size_is_right(
            kernel, kernel.subsystems.at(a.nqn).namespaces.at(a.nsid).device_uuid, a.size_bytes);
    }
    std::string operator()(const RemoveNamespace& a) const {
        if (!kernel.subsystems.contains(a.nqn) ||
            !kernel.subsystems.at(a.nqn).namespaces.contains(a.nsid))
            return "is not there";
        if (suspended_anywhere())
            return "waits for I/O in a suspended device";
        if (a.device_uuid != kernel.subsystems.at(a.nqn).namespaces.at(a.nsid).device_uuid)
            return "another device would be drained than it exports";
        if (may_hold(a.device_uuid))
            return "waits for I/O that a front may hold";
        return linked(a.nqn);
    }
    std::string operator()(const AllowHost& a) const {
        if (!kernel.hosts.contains(a.host_nqn) || !kernel.subsystems.contains(a.nqn))
            return "host or subsystem is not there";
        return kernel.subsystems.at(a.nqn).allowed_hosts.contains(a.host_nqn) ? "is allowed" : "";
    }
    std::string operator()(const DisallowHost& a) const {
        if (!kernel.subsystems.contains(a.nqn) ||
            !kernel.subsystems.at(a.nqn).allowed_hosts.contains(a.host_nqn))
            return "is not allowed";
        return a.evicts ? "" : linked(a.nqn);
    }
    std::string operator()(const CreatePort& a) const {
        return kernel.ports.contains(a.port.id) ? "is there" : needs_module("nvmet");
    }
    std::string operator()(const RemovePort& a) const {
        if (!kernel.ports.contains(a.id))
            return "is not there";
        return kernel.ports.at(a.id).subsystems.empty() ? "" : "has links";
    }
    std::string operator()(const SetAccess& a) const {
        if (!kernel.ports.contains(a.port))
            return "is not there";
        for (const std::string& nqn : kernel.ports.at(a.port).subsystems) {
            if (std::string why = access_is_right(nqn, a.inaccessible); !why.empty())
                return why;
        }
        return "";
    }
    std::string operator()(const LinkSubsystem& a) const;
    std::string operator()(const UnlinkSubsystem& a) const {
        const auto port = kernel.ports.find(a.port);
        return port != kernel.ports.end() && port->second.subsystems.contains(a.nqn)
                   ? ""
                   : "is not linked";
    }
    std::string operator()(const DisableHead& a) const {
        const std::string member = model::member_of_head(a.head).value_or("");
        const bool is_held = std::ranges::any_of(kernel.dm, [&](const auto& entry) {
            return heads_below(entry.second).contains(member);
        });
        return is_held ? "waits for what its gate has in flight" : "";
    }
    /// For all else of heads see heads_test.cpp.
    template <class A>
    requires requires(const A& a) {
        a.head;
    } || std::same_as<A, ForgetHead> std::string operator()(const A& /*a*/) const {
        return "";
    }
    std::string operator()(const MarkFormatted& a) const;
    std::string operator()(const RecordMember& a) const;
    std::string operator()(const RecordReceipt& a) const;
    std::string operator()(const RecordLetGo& a) const;
    std::string operator()(const RecordServed& a) const;
    std::string operator()(const RecordGrowth& a) const;
    std::string operator()(const GrowPools& /*a*/) const { return "NO POOL RUNS FULL"; }
    std::string operator()(const RecordBoot& a) const;
    std::string operator()(const ForgetVolume& a) const;
    std::string operator()(const ForgetHost& a) const;

  private:
    [[nodiscard]] std::string table_loads(const DmDevice& device) const;
    [[nodiscard]] std::string first_sync_is_right(const DmDevice& device) const;
    [[nodiscard]] std::string array_changes_safely(const ReloadDm& reload) const;
    [[nodiscard]] std::string gates_hold(const DmDevice& front) const;
    [[nodiscard]] v1::LogicalDisk* member(const std::string& uuid) const;
    [[nodiscard]] std::string foundation_is_clean(const std::string& uuid) const;
    [[nodiscard]] bool has_legs(const std::string& uuid) const;
    [[nodiscard]] bool is_written_to(const std::string& gate) const;
    [[nodiscard]] std::string legs_are_free(const DmDevice& front) const;
    [[nodiscard]] std::string receipt_is_there(const DmDevice& front) const;
    [[nodiscard]] std::string reached(const std::string& front) const;
    [[nodiscard]] std::string access_is_right(const std::string& nqn, bool inaccessible) const;
    [[nodiscard]] const v1::Volume* volume_of_front(const std::string& uuid) const;
    [[nodiscard]] std::string holder_of(const std::string& uuid) const;
    [[nodiscard]] std::string holder_of_remote(const std::string& uuid) const;
    [[nodiscard]] std::string remote_is_usable(const DmTarget& target) const;
    [[nodiscard]] std::string linked(const std::string& nqn) const;
    [[nodiscard]] bool is_given_up(const std::string& gate) const;
    [[nodiscard]] bool lets_array_go_on(const std::string& gate) const;
    [[nodiscard]] bool stands_on_idle_front(const std::string& gate) const;
    [[nodiscard]] bool may_hold(const std::string& front) const;
    [[nodiscard]] bool is_invitation(const v1::Volume& volume,
                                     const NvmetSubsystem& subsystem) const;
    [[nodiscard]] bool is_served(const v1::Volume& volume) const;
    [[nodiscard]] bool has_part_of(const v1::Volume& volume) const;
    [[nodiscard]] bool suspended_anywhere() const {
        return std::any_of(kernel.dm.begin(), kernel.dm.end(),
                           [](const auto& entry) { return entry.second.suspended; });
    }
    [[nodiscard]] std::string needs_module(const std::string& module) const {
        return kernel.modules.contains(module) ? "" : "module " + module + " is missing";
    }
    [[nodiscard]] v1::Volume* volume(const std::string& uuid) const;
    [[nodiscard]] v1::Leg* leg(const std::string& uuid) const;
    [[nodiscard]] v1::Leg* leg_of_member(const std::string& uuid) const;
};

/// One that is fenced, or has no legs.
bool Rules::stands_on_idle_front(const std::string& gate) const {
    const auto device = kernel.dm.find(gate);
    return device != kernel.dm.end() &&
           std::ranges::any_of(dm_devices_below(device->second), [&](const std::string& below) {
               return machine.fenced_.contains(below) ||
                      (below.starts_with("DNVME-front-") && !has_legs(below));
           });
}

/// The members are for another owner, or for nobody, and no host is connected that could hear of
/// it.
bool Rules::is_given_up(const std::string& gate) const {
    for (const auto& [name, volume] : machine.cluster_.volumes) {
        for (const v1::Leg& leg : volume.legs()) {
            for (const v1::LogicalDisk& member : leg.members()) {
                if (member.uuid() == tail_uuid(gate))
                    return (model::has_to_let_go(volume, machine.node_) || volume.deleting() ||
                            model::is_spread(volume)) &&
                           !is_served(volume);
            }
        }
    }
    return false;
}

/// Whether an array waits for this gate, and has another one that would take what it writes then.
bool Rules::lets_array_go_on(const std::string& gate) const {
    const auto takes_writes = [&](const std::string& other) {
        const char state = kernel.dm.at(other).leg;
        return other.starts_with("DNVME-rdata-") && state != DNVME_STATE_DEAD &&
               state != DNVME_STATE_HELD;
    };
    return kernel.dm.at(gate).leg == DNVME_STATE_HELD &&
           std::ranges::any_of(kernel.dm, [&](const auto& entry) {
               return entry.first.starts_with("DNVME-raid-") && refers_to(entry.second, gate) &&
                      std::ranges::any_of(dm_devices_below(entry.second), takes_writes);
           });
}

/// Whoever ran before may have fenced it.
bool Rules::may_hold(const std::string& front) const {
    const v1::Volume* volume = volume_of_front(front);
    return volume != nullptr && !machine.failing_.contains(front) &&
           (!volume->standbys().empty() || model::is_active_active(*volume));
}

bool Rules::is_served(const v1::Volume& volume) const {
    const auto controllers = model::controllers_of(volume);
    return !linked(model::subsystem_nqn(volume.uuid())).empty() &&
           std::any_of(controllers.begin(), controllers.end(), [&](const auto& controller) {
               return has_legs("DNVME-front-" + controller.uuid());
           });
}

v1::Volume* Rules::volume(const std::string& uuid) const {
    for (auto& [name, volume] : machine.cluster_.volumes) {
        if (volume.uuid() == uuid)
            return &volume;
    }
    return nullptr;
}

v1::Leg* Rules::leg(const std::string& uuid) const {
    for (auto& [name, volume] : machine.cluster_.volumes) {
        for (v1::Leg& leg : *volume.mutable_legs()) {
            if (leg.uuid() == uuid)
                return &leg;
        }
    }
    return nullptr;
}

v1::LogicalDisk* Rules::member(const std::string& uuid) const {
    v1::Leg* of = leg_of_member(uuid);
    if (of == nullptr)
        return nullptr;
    auto& members = *of->mutable_members();
    return &*std::find_if(members.begin(), members.end(),
                          [&](const auto& one) { return one.uuid() == uuid; });
}

/// L4: what an array gets is wiped and rebuilt, or has missed only what is marked; what it loses is
/// stale by the store, and nothing that is still on its way to it could make dm-raid do that on its
/// own.
std::string Rules::array_changes_safely(const ReloadDm& reload) const {
    const DmDevice& device = reload.device;
    const v1::Leg* of = leg(tail_uuid(device.uuid));
    if (of == nullptr || device.table.at(0).type != "raid")
        return "";
    for (int i = 0; i < of->members_size(); i++) {
        const std::string& uuid = of->members(i).uuid();
        const bool was = refers_to(kernel.dm.at(device.uuid), "DNVME-rdata-" + uuid);
        const bool is = refers_to(device, "DNVME-rdata-" + uuid);
        const std::string rebuild = " rebuild " + std::to_string(i) + " ";
        if (is && !was && reload.returning.contains(i)) {
            if (!of->members(i).bitmap_covers())
                return "TAKES IT FOR BETTER THAN IT IS";
            continue;
        }
        if (is && !was && device.table[0].params.find(rebuild) == std::string::npos)
            return "SERVES STALE DATA";
        const std::string rmeta = "DNVME-rmeta-" + uuid;
        if (is && !was && refers_to(device, rmeta) && machine.wiped_.erase(rmeta) == 0)
            return "finds an old superblock";
        if (was && !is && of->members(i).sync() == v1::LogicalDisk::IN_SYNC)
            return "LOSES A MEMBER THAT IS IN-SYNC";
        if (was && !is && kernel.dm.at("DNVME-rdata-" + uuid).leg != 'D')
            return "a gate may hold what the suspend waits for";
    }
    return "";
}

/// L2: nothing that dm-raid hears of may be acknowledged before the agent knows.
std::string Rules::gates_hold(const DmDevice& front) const {
    for (const std::string& thin : references(front.table.at(0))) {
        const v1::Leg* of = leg(tail_uuid(thin));
        if (of == nullptr)
            continue;
        for (const v1::LogicalDisk& one : of->members()) {
            for (const char* part : {"DNVME-rmeta-", "DNVME-rdata-"}) {
                const auto gate = kernel.dm.find(part + one.uuid());
                if (gate != kernel.dm.end() && !has_word(gate->second, "hold_on_error"))
                    return gate->first + " does not hold";
            }
        }
    }
    return "";
}

v1::Leg* Rules::leg_of_member(const std::string& uuid) const {
    for (auto& [name, volume] : machine.cluster_.volumes) {
        for (v1::Leg& leg : *volume.mutable_legs()) {
            for (const v1::LogicalDisk& member : leg.members()) {
                if (member.uuid() == uuid)
                    return &leg;
            }
        }
    }
    return nullptr;
}

std::string Rules::table_loads(const DmDevice& device) const {
    static const std::map<std::string, std::string> modules = {{"dnvme", "dm_dnvme"},
                                                               {"raid", "dm_raid"},
                                                               {"thin", "dm_thin_pool"},
                                                               {"thin-pool", "dm_thin_pool"}};
    if (std::string why = legs_are_free(device); !why.empty())
        return why;
    if (std::string why = volume_of_front(device.uuid) == nullptr ? "" : gates_hold(device);
        !why.empty())
        return why;
    for (const DmTarget& target : device.table) {
        if (const auto module = modules.find(target.type); module != modules.end()) {
            if (std::string why = needs_module(module->second); !why.empty())
                return why;
        }
        if (std::string why = remote_is_usable(target); !why.empty())
            return why;
        for (const std::string& uuid : references(target)) {
            if (!kernel.dm.contains(uuid))
                return uuid + " is not there";
            if (std::string why = foundation_is_clean(uuid); !why.empty())
                return why;
            if (target.type == "thin" && !machine.thins_.contains(uuid))
                return "the pool has no thin volume";
        }
    }
    return "";
}

/// Nothing is built for the first time on what an earlier use left behind.
std::string Rules::foundation_is_clean(const std::string& uuid) const {
    if (!uuid.starts_with("DNVME-gate-"))
        return "";
    const v1::Leg* of = leg_of_member(tail_uuid(uuid));
    if (of != nullptr && !of->formatted() && !machine.wiped_.contains(uuid))
        return uuid + " is not wiped";
    return "";
}

/// nosync exactly when mirrors were wiped: else stale halves would be taken for equal; and never
/// with parity, which fits to nothing before it was computed.
std::string Rules::first_sync_is_right(const DmDevice& device) const {
    if (device.table.at(0).type != "raid")
        return "";
    const v1::Leg* of = leg(tail_uuid(device.uuid));
    const std::string& params = device.table[0].params;
    const bool nosync = params.find(" nosync ") != std::string::npos;
    const bool parity = params.starts_with("raid5") || params.starts_with("raid6");
    if (of == nullptr || nosync == (of->formatted() || parity))
        return "nosync is wrong";
    const bool needs_parity = parity && params.find(" - -") != std::string::npos;
    const auto trusts = [&](const auto& entry) {
        return model::trusts_parity(entry.second) &&
               std::ranges::any_of(entry.second.legs(),
                                   [&](const v1::Leg& one) { return &one == of; });
    };
    if (needs_parity && std::ranges::none_of(machine.cluster_.volumes, trusts))
        return "STARTS FROM PARITY THAT MAY NOT FIT";
    for (const v1::LogicalDisk& member : of->members()) {
        if (!refers_to(device, "DNVME-rdata-" + member.uuid()))
            continue;
        if (member.sync() != v1::LogicalDisk::IN_SYNC)
            return "STARTS WITH STALE DATA";
        // Each assembly needs it again.
        const std::string rmeta = "DNVME-rmeta-" + member.uuid();
        if (needs_parity && machine.trusted_.erase(rmeta) == 0)
            return "cannot start dirty degraded array";
        if (!needs_parity && machine.resynced_.erase(rmeta) == 0 && of->formatted() &&
            refers_to(device, rmeta))
            return "its halves may stay different";
    }
    return "";
}

/// Through a member gate that does not fail everything yet.
bool Rules::is_written_to(const std::string& gate) const {
    return std::any_of(kernel.dm.begin(), kernel.dm.end(), [&](const auto& entry) {
        return (entry.first.starts_with("DNVME-rmeta-") ||
                entry.first.starts_with("DNVME-rdata-")) &&
               refers_to(entry.second, gate) && entry.second.leg != DNVME_STATE_DEAD;
    });
}

bool Rules::has_legs(const std::string& uuid) const {
    const auto device = kernel.dm.find(uuid);
    return device != kernel.dm.end() && !references(device->second.table.at(0)).empty();
}

/// L3: of all fronts of a volume one at most has the legs.
std::string Rules::legs_are_free(const DmDevice& front) const {
    const v1::Volume* of = volume_of_front(front.uuid);
    if (of == nullptr || references(front.table.at(0)).empty())
        return "";
    std::vector<std::string> others{of->uuid()};
    for (const v1::Controller& standby : of->standbys())
        others.push_back(standby.uuid());
    for (const std::string& other : others) {
        if ("DNVME-front-" + other != front.uuid && has_legs("DNVME-front-" + other))
            return "TWO FRONTS: controller " + other + " has the legs";
    }
    return "";
}

/// L1: whoever loses its legs has drained, and no host hears from it. One that only becomes larger
/// serves on.
std::string Rules::receipt_is_there(const DmDevice& front) const {
    const v1::Volume* of = volume_of_front(front.uuid);
    if (of == nullptr || of->standbys().empty() || !has_legs(front.uuid))
        return "";
    const bool fenced = machine.fenced_.contains(front.uuid);
    if (kernel.dm.at(front.uuid).table.at(0).params == front.table.at(0).params)
        return fenced ? "was fenced for nothing" : "";
    return fenced ? reached(front.uuid) : "NO RECEIPT";
}

/// Linked to a port through a namespace.
std::string Rules::reached(const std::string& front) const {
    for (const auto& [nqn, subsystem] : kernel.subsystems) {
        for (const auto& [nsid, ns] : subsystem.namespaces) {
            if (ns.device_uuid != front)
                continue;
            if (std::string why = linked(nqn); !why.empty())
                return why;
        }
    }
    return "";
}

/// What holds refuses I/O at its port, what serves does not.
std::string Rules::access_is_right(const std::string& nqn, bool inaccessible) const {
    for (const auto& [nsid, ns] : kernel.subsystems.at(nqn).namespaces) {
        if (has_legs(ns.device_uuid) == inaccessible)
            return inaccessible ? "refuses what it serves" : "holds what a host sends";
    }
    return "";
}

const v1::Volume* Rules::volume_of_front(const std::string& uuid) const {
    for (const auto& [name, volume] : machine.cluster_.volumes) {
        if (uuid == "DNVME-front-" + volume.uuid())
            return &volume;
        for (const v1::Controller& standby : volume.standbys()) {
            if (uuid == "DNVME-front-" + standby.uuid())
                return &volume;
        }
    }
    return nullptr;
}

std::string Rules::holder_of(const std::string& uuid) const {
    for (const auto& [other, device] : kernel.dm) {
        if (refers_to(device, uuid))
            return "held by " + other;
    }
    for (const auto& [nqn, subsystem] : kernel.subsystems) {
        for (const auto& [nsid, ns] : subsystem.namespaces) {
            if (ns.device_uuid == uuid)
                return "held by a namespace of " + nqn;
        }
    }
    return "";
}

std::string Rules::holder_of_remote(const std::string& uuid) const {
    for (const auto& [other, device] : kernel.dm) {
        for (const DmTarget& target : device.table) {
            if (target.params.find("{nvme:" + uuid + "}") != std::string::npos)
                return "held by " + other;
        }
    }
    return "";
}

/// Connected, and wiped before anything is built on it for the first time.
std::string Rules::remote_is_usable(const DmTarget& target) const {
    const std::size_t at = target.params.find("{nvme:");
    if (at == std::string::npos)
        return "";
    const std::string uuid = target.params.substr(at + 6, 36);
    if (!kernel.connections.contains("nqn.2014-08.org.nvmexpress:uuid:" + uuid))
        return uuid + " is not connected";
    const v1::Leg* of = leg_of_member(uuid);
    if (of != nullptr && !of->formatted() && !machine.wiped_.contains(uuid))
        return uuid + " is not wiped";
    return "";
}

std::string Rules::linked(const std::string& nqn) const {
    for (const auto& [id, port] : kernel.ports) {
        if (port.subsystems.contains(nqn))
            return "still linked to port " + std::to_string(id);
    }
    return "";
}

std::string Rules::operator()(const WipeDm& a) const {
    const v1::Leg* of = leg_of_member(tail_uuid(a.uuid));
    const bool rebuilds = of != nullptr && a.uuid.starts_with("DNVME-rmeta-") &&
                          kernel.dm.contains("DNVME-raid-" + of->uuid());
    if (of == nullptr || (of->formatted() && !rebuilds))
        return "WIPES DATA";
    if (!kernel.dm.contains(a.uuid))
        return "is not there";
    if (rebuilds) {
        machine.wiped_.insert(a.uuid);
        return holder_of(a.uuid);
    }
    machine.wiped_.insert(a.uuid);
    machine.thins_.erase("DNVME-pool-" + of->uuid());
    return holder_of(a.uuid);
}

std::string Rules::operator()(const WipeRemote& a) const {
    const v1::Leg* of = leg_of_member(a.logical_disk);
    if (of == nullptr || of->formatted())
        return "WIPES DATA";
    machine.wiped_.insert(a.logical_disk);
    machine.thins_.erase("DNVME-pool-" + of->uuid());
    return holder_of_remote(a.logical_disk);
}

std::string Rules::operator()(const ResyncDirty& a) const {
    const v1::Leg* of = leg_of_member(tail_uuid(a.rmeta_uuid));
    if (of == nullptr || !of->formatted())
        return "has no superblock";
    if (!kernel.dm.contains(a.rmeta_uuid))
        return "is not there";
    machine.resynced_.insert(a.rmeta_uuid);
    machine.trusted_.erase(a.rmeta_uuid);
    return holder_of(a.rmeta_uuid);
}

std::string Rules::operator()(const TrustParity& a) const {
    std::string refusal = (*this)(ResyncDirty{a.rmeta_uuid});
    machine.resynced_.erase(a.rmeta_uuid);
    machine.trusted_.insert(a.rmeta_uuid);
    return refusal;
}

std::string Rules::operator()(const RemoveNvmetHost& a) const {
    if (!kernel.hosts.contains(a.nqn))
        return "is not there";
    for (const auto& [nqn, subsystem] : kernel.subsystems) {
        if (subsystem.allowed_hosts.contains(a.nqn))
            return "still allowed by " + nqn;
    }
    return "";
}

std::string Rules::operator()(const CreateNamespace& a) const {
    if (!kernel.subsystems.contains(a.nqn) ||
        kernel.subsystems.at(a.nqn).namespaces.contains(a.nsid))
        return "subsystem is not there, or namespace is";
    if (!kernel.dm.contains(a.ns.device_uuid))
        return "front is not there";
    const bool is_told_later = a.ns.grows && a.ns.size_bytes == 0;
    return is_told_later ? "" : announced_size_is_right(kernel, a.ns.device_uuid, a.ns.size_bytes);
}

/// A port that listens is complete: host allowed and namespace in place. Only that of a member may
/// come later.
std::string Rules::operator()(const LinkSubsystem& a) const {
    const auto subsystem = kernel.subsystems.find(a.nqn);
    if (!kernel.ports.contains(a.port) || subsystem == kernel.subsystems.end())
        return "port or subsystem is not there";
    if (kernel.ports.at(a.port).subsystems.contains(a.nqn))
        return "is linked";
    if (subsystem->second.allowed_hosts.empty() ||
        (subsystem->second.namespaces.empty() && member(tail_uuid(a.nqn)) == nullptr))
        return "is not complete";
    if (std::string why = access_is_right(a.nqn, kernel.ports.at(a.port).inaccessible);
        !why.empty())
        return why;
    return needs_module("nvmet_tcp");
}

std::string Rules::operator()(const MarkFormatted& a) const {
    const auto volume = machine.cluster_.volumes.find(a.volume);
    if (volume == machine.cluster_.volumes.end() || volume->second.uuid() != a.volume_uuid)
        return "no such volume";
    for (v1::Leg& of : *volume->second.mutable_legs()) {
        if (!machine.thins_.contains("DNVME-pool-" + of.uuid()))
            return "a leg has no thin volume";
        of.set_formatted(true);
    }
    return "";
}

std::string Rules::operator()(const RecordMember& a) const {
    v1::LogicalDisk* of = member(a.member_uuid);
    if (of == nullptr || of->sync() != a.from)
        return "no such member, or not as it was";
    const auto gate = kernel.dm.find(model::dm_uuid(model::DmKind::leg, a.leg_uuid));
    if (a.to == v1::LogicalDisk::IN_SYNC && gate != kernel.dm.end() &&
        !dm_devices_below(gate->second)
             .contains(model::dm_uuid(model::DmKind::rdata, a.member_uuid)))
        return "ITS LEG WOULD OUTLIVE IT";
    record_member(*volume(a.volume_uuid), a, of->sync_since_unix_s());
    const auto& members = leg_of_member(a.member_uuid)->members();
    const bool none = std::none_of(members.begin(), members.end(), [](const auto& one) {
        return one.sync() == v1::LogicalDisk::IN_SYNC;
    });
    return none ? "NOBODY IS IN-SYNC" : "";
}

/// Of an owner that has let go in good order: it leads nowhere, and lets in the next one alone.
bool Rules::is_invitation(const v1::Volume& volume, const NvmetSubsystem& subsystem) const {
    const model::Places places(machine.cluster_);
    const v1::Node& next = machine.cluster_.nodes.at(places.node_of(volume));
    return !volume.handover().forced() && volume.handover().from_node() == machine.node_ &&
           subsystem.namespaces.empty() &&
           std::ranges::all_of(subsystem.allowed_hosts, [&](const std::string& host) {
               return host == model::node_nqn(next.uuid());
           });
}

/// L1: whoever could still write to the member is gone, and not only told to stop.
std::string Rules::operator()(const RecordReceipt& a) const {
    v1::Volume* of = volume(a.volume_uuid);
    if (of == nullptr || of->epoch() != a.epoch || !model::has_let_go(*of))
        return "its owner before has not let go";
    const auto exported = kernel.subsystems.find(model::logical_disk_nqn(a.member_uuid));
    if (kernel.dm.contains("DNVME-gate-" + a.member_uuid) ||
        (exported != kernel.subsystems.end() && !is_invitation(*of, exported->second)))
        return "AN OWNER BEFORE STILL REACHES THE MEMBER";
    model::record_receipt(*of, a.member_uuid);
    return "";
}

std::string Rules::operator()(const RecordLetGo& a) const {
    v1::Volume* of = volume(a.volume_uuid);
    if (of == nullptr || of->epoch() != a.epoch || !model::has_to_let_go(*of, a.node))
        return "there is nothing to let go of";
    if (has_part_of(*of))
        return "IT STILL HAS THE LEGS";
    model::record_let_go_of(*of, a.node);
    return "";
}

bool Rules::has_part_of(const v1::Volume& volume) const {
    for (const v1::Leg& leg : volume.legs()) {
        for (const char* part : {"raid", "tmeta", "tdata", "pool", "thin", "leg"}) {
            if (kernel.dm.contains(fmt::format("DNVME-{}-{}", part, leg.uuid())))
                return true;
        }
    }
    return false;
}

/// What serves is never taken from under its hosts.
std::string Rules::operator()(const RecordBoot& a) const {
    v1::Volume* of = volume(a.volume_uuid);
    if (of == nullptr || of->epoch() != a.epoch || !model::has_let_go(*of))
        return "another one has the legs";
    if (a.restarted && has_part_of(*of))
        return "IT FENCES ITSELF OFF";
    if (a.restarted)
        model::restart(*of, a.boot);
    else
        model::record_boot(*of, a.boot);
    return "";
}

std::string Rules::operator()(const RecordServed& a) const {
    v1::Volume* of = volume(a.volume_uuid);
    if (of == nullptr || of->epoch() != a.epoch || !model::lacks_served(*of))
        return "there is nothing to record";
    if (!has_legs(model::dm_uuid(model::DmKind::front, model::owner_of(*of).uuid())))
        return "IT DOES NOT SERVE";
    model::record_served(*of, 1);
    return "";
}

std::string Rules::operator()(const RecordGrowth& a) const {
    v1::Volume* of = volume(a.volume_uuid);
    if (of == nullptr || of->epoch() != a.epoch || !of->has_growth())
        return "there is nothing to record";
    const v1::Volume grown = model::as_of(*of, a.resizes);
    if (!a.controller) {
        for (const v1::Leg& leg : grown.legs()) {
            const auto top =
                kernel.dm.find(model::is_spread(grown)
                                   ? model::dm_uuid(model::DmKind::rdata, leg.members(0).uuid())
                                   : model::dm_uuid(model::DmKind::thin, leg.uuid()));
            if (top == kernel.dm.end() || top->second.sectors() < leg.size_bytes() / model::kSector)
                return "ITS LEGS HAVE NOT GROWN";
        }
        model::record_legs_grown(*of, a.resizes);
        return "";
    }
    const std::string front = model::controllers_of(*of).at(*a.controller).uuid();
    const auto there = kernel.dm.find(model::dm_uuid(model::DmKind::front, front));
    if (there == kernel.dm.end() || there->second.sectors() < grown.size_bytes() / model::kSector)
        return "IT DOES NOT SHOW THAT MUCH";
    model::record_front_grown(*of, *a.controller, a.resizes);
    return "";
}

std::string Rules::operator()(const ForgetVolume& a) const {
    const auto volume = machine.cluster_.volumes.find(a.name);
    if (volume == machine.cluster_.volumes.end() || !volume->second.deleting())
        return "no such volume, or not being deleted";
    for (const v1::Leg& leg : volume->second.legs()) {
        for (const v1::LogicalDisk& member : leg.members()) {
            if (kernel.dm.contains("DNVME-ld-" + member.uuid()))
                return "its slices are in use";
        }
    }
    machine.cluster_.volumes.erase(volume);
    return "";
}

std::string Rules::operator()(const ForgetHost& a) const {
    const auto host = machine.cluster_.hosts.find(a.name);
    if (host == machine.cluster_.hosts.end() || !host->second.deleting())
        return "no such host, or not being deleted";
    if (kernel.hosts.contains(host->second.nqn()))
        return "its entry is still there";
    machine.cluster_.hosts.erase(host);
    return "";
}

StrictMachine::StrictMachine(model::Cluster cluster, KernelState kernel, std::string node)
    : cluster_(std::move(cluster)), kernel_(std::move(kernel)), node_(std::move(node)) {
    for (const auto& [name, volume] : cluster_.volumes) {
        for (const v1::Leg& leg : volume.legs()) {
            if (leg.formatted() || kernel_.dm.contains("DNVME-thin-" + leg.uuid()))
                thins_.insert("DNVME-pool-" + leg.uuid());
        }
    }
}

std::string StrictMachine::run(const Action& action) {
    std::string wrong = std::visit(Rules{*this}, action);
    if (wrong.empty())
        apply_to(kernel_, action);
    return wrong;
}

}  // namespace dnvme::plan
