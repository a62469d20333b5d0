// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <linux/dm-dnvme.h>

#include "model/controllers.h"
#include "model/leg_sets.h"
#include "model/owner_change.h"
#include "model/redundancy.h"
#include "plan/desired/absent_thins.h"
#include "plan/layers/gate_table.h"
#include "plan/layers/stack.h"
#include "plan/planner/diff.h"
#include "plan/state/references.h"

namespace dnvme::plan {
namespace {

/// Tries the literal comparison first. It nearly always succeeds, and normalisation is expensive.
bool same_target(const DmTarget& a, const DmTarget& b) {
    return a == b || (a.start_sectors == b.start_sectors && a.length_sectors == b.length_sectors &&
                      a.type == b.type &&
                      normalise_params(a.type, a.params) == normalise_params(b.type, b.params));
}

bool same_table(const std::vector<DmTarget>& a, const std::vector<DmTarget>& b) {
    return std::equal(a.begin(), a.end(), b.begin(), b.end(), same_target);
}

/// The devices that an earlier attempt may have left above the gates of legs that are built anew.
std::set<std::string> half_built(const model::Cluster& cluster, const Desired& desired) {
    std::set<std::string> parts;
    for (const auto& [name, volume] : model::base_volumes(cluster)) {
        for (const v1::Leg& leg : volume.legs()) {
            if (!desired.unformatted.contains(leg.uuid()))
                continue;
            for (std::string& part : leg_parts(leg))
                parts.insert(std::move(part));
        }
    }
    return parts;
}

/// The leg behind a path has moved to another node. Commands left in a connection must not reach
/// the leg if it returns (invariant 6).
bool becomes_standby_gate(const DmDevice& actual, const DmDevice& wanted) {
    return actual.table != wanted.table && is_gate_over_frontend(actual) &&
           dm_devices_below(wanted).empty();
}

/// Whether @p uuid holds the slices of a gate that stays. If a restored record lacks the slices,
/// the smaller gate is then rejected instead of recreated.
bool carries_gate(const Diff& diff, const KernelState& actual, const std::string& uuid) {
    const auto stays = [&](const DmDevice* above) { return diff.wanted.dm.contains(above->uuid); };
    return is_kind(uuid, kSlicesKind) && !diff.wanted.dm.contains(uuid) &&
           (std::ranges::any_of(devices_above(actual, kGateKind, uuid), stays) ||
            std::ranges::any_of(devices_above(actual, kSumsKind, uuid), stays));
}

/// A device with the wrong name is recreated, not renamed. So is a thin device that becomes absent
/// or returns, because the devices above it inherit its queue limits.
bool needs_removal(const Diff& diff, const std::set<std::string>& half_built,
                   const DmDevice& device) {
    const auto wanted = diff.wanted.dm.find(device.uuid);
    return wanted == diff.wanted.dm.end() || wanted->second.name != device.name ||
           half_built.contains(device.uuid) ||
           (is_absent_thin(device) != is_absent_thin(wanted->second) &&
            is_kind(device.uuid, kThinKind)) ||
           becomes_standby_gate(device, wanted->second);
}

using Holders = std::map<std::string, std::set<std::string>>;

/// Dm uuid -> dm uuids of the devices that hold it open.
Holders holders_in(const KernelState& state) {
    Holders holders;
    for (const auto& [uuid, device] : state.dm) {
        for (const std::string& below : dm_devices_below(device))
            holders[below].insert(uuid);
    }
    return holders;
}

/// The frontends that are reloaded, not removed, when the devices below them are removed:
/// - A frontend that leaves its copy device continues to serve.
/// - A frontend whose owner must release the legs is kept without legs. Another volume may be
///   stacked on it, and a reload delays hosts less than a new device. This excludes a frontend over
///   leg volumes, which may never drain.
std::set<std::string> frontends_that_stay(const model::Cluster& cluster, const KernelState& actual,
                                          const KernelState& wanted) {
    std::set<std::string> frontends;
    for (const auto& [uuid, device] : actual.dm) {
        if (is_kind(uuid, kFrontendKind) && stands_on_copy(device) && wanted.dm.contains(uuid) &&
            leaves_copy(device, wanted.dm.at(uuid)))
            frontends.insert(uuid);
    }
    for (const auto& [name, volume] : cluster.volumes) {
        if (model::is_multi_active(volume) || model::is_release_settled(volume))
            continue;
        for (std::string& frontend : frontend_parts(volume))
            frontends.insert(std::move(frontend));
    }
    return frontends;
}

/// Whether @p holder continues without @p uuid. An array and the gate of its leg survive the loss
/// of a member, and a gate that holds errors can be reloaded onto another device.
bool is_releasing(const Diff& diff, const std::set<std::string>& frontends,
                  const std::string& holder, const std::string& uuid) {
    const auto wanted = diff.wanted.dm.find(holder);
    const bool can_stay =
        frontends.contains(holder) || has_property(holder, &DeviceKind::can_drop_base);
    return can_stay && wanted != diff.wanted.dm.end() &&
           !dm_devices_below(wanted->second).contains(uuid);
}

/// Whether I/O to device @p uuid reaches device @p below.
bool leads_to(const Holders& holders, const std::string& uuid, const std::string& below) {
    const auto above = holders.find(below);
    return above != holders.end() &&
           std::ranges::any_of(above->second, [&](const std::string& holder) {
               return holder == uuid || leads_to(holders, uuid, holder);
           });
}

/// A pool continues on the same blocks when the devices of a move between it and a member are
/// removed.
bool bypasses(const Diff& diff, const Holders& holders, const std::string& holder,
              const std::string& uuid) {
    const auto wanted = diff.wanted.dm.find(holder);
    return has_property(holder, &DeviceKind::can_bypass_base) && wanted != diff.wanted.dm.end() &&
           std::ranges::any_of(dm_devices_below(wanted->second), [&](const std::string& base) {
               return leads_to(holders, uuid, base);
           });
}

/// A device is removed only after its holders.
void remove_with_holders(Diff& diff, const Holders& holders, const std::set<std::string>& frontends,
                         const std::string& uuid) {
    if (!diff.remove_dm.insert(uuid).second)
        return;
    if (const auto above = holders.find(uuid); above != holders.end()) {
        for (const std::string& holder : above->second) {
            if (!is_releasing(diff, frontends, holder, uuid) &&
                !bypasses(diff, holders, holder, uuid))
                remove_with_holders(diff, holders, frontends, holder);
        }
    }
}

/// A frontend over leg volumes may be removed because of one leg. The removal of its export would
/// wait for I/O that the gates of the other legs hold, so these gates are failed and removed too.
void remove_gates_of_frontends(Diff& diff, const KernelState& actual) {
    std::set<std::string> gates;
    for (const std::string& uuid : diff.remove_dm) {
        if (is_kind(uuid, kFrontendKind))
            gates.merge(dm_devices_below(actual.dm.at(uuid)));
    }
    for (const std::string& gate : gates) {
        if (is_kind(gate, kRdataKind))
            diff.remove_dm.insert(gate);
    }
}

/// Whether a lease gate was failed for an owner change that was then reverted. A reload revives it.
bool is_dead_lease(const DmDevice& device) {
    return device.leg == DNVME_STATE_DEAD && is_kind(device.uuid, kLegKind);
}

/// Whether a reload leaves a frontend with the same data under the same epoch, such as for a
/// resize.
bool keeps_legs(const DmDevice& actual, const DmDevice& wanted) {
    return actual.table.size() == 1 && wanted.table.size() == 1 &&
           actual.table[0].type == wanted.table[0].type &&
           epoch_word(actual) == epoch_word(wanted) &&
           (dm_devices_below(actual) == dm_devices_below(wanted) || stands_on_copy(wanted) ||
            leaves_copy(actual, wanted));
}

/// For a multi-active volume. Such a gate may hold I/O for a leg that another node now serves, and
/// a releasing owner makes no new connections.
bool waits_for_a_leg(const v1::Volume& volume, const DmDevice& frontend,
                     const KernelState& actual) {
    return model::is_multi_active(volume) &&
           std::ranges::any_of(dm_devices_below(frontend), [&](const std::string& gate) {
               return actual.dm.at(gate).leg == DNVME_STATE_HELD;
           });
}

/// Fences with the volume's current epoch, because the existing frontends have an earlier one.
void fence_frontends(Diff& diff, const v1::Volume& volume, const KernelState& actual) {
    for (const std::string& frontend : frontend_parts(volume)) {
        const auto there = actual.dm.find(frontend);
        const auto wanted = diff.wanted.dm.find(frontend);
        if (there == actual.dm.end() || wanted == diff.wanted.dm.end() ||
            dm_devices_below(there->second).empty())
            continue;
        const bool changes =
            diff.reload_dm.contains(frontend) && !keeps_legs(there->second, wanted->second);
        // The frontend is recreated without legs. After a forced change, no member accepts the old
        // owner's in-flight I/O, so it would never drain and is failed instead. I/O that waits for
        // a leg is failed too: the next owner has the receipts of all legs before it resends that
        // I/O.
        const bool loses = diff.remove_dm.contains(frontend) &&
                           !model::is_release_settled(volume) &&
                           !waits_for_a_leg(volume, there->second, actual);
        if (changes || loses)
            diff.fence[frontend] = volume.epoch();
    }
}

}  // namespace

void diff_dm(Diff& diff, const model::Cluster& cluster, const Desired& desired,
             const KernelState& actual) {
    const std::set<std::string> unformatted = half_built(cluster, desired);
    std::vector<std::string> obsolete;
    for (const auto& [uuid, device] : actual.dm) {
        if ((needs_removal(diff, unformatted, device) && !carries_gate(diff, actual, uuid)) ||
            desired.fence.contains(uuid))
            obsolete.push_back(uuid);
    }
    if (!obsolete.empty()) {
        const Holders holders = holders_in(actual);
        const std::set<std::string> frontends = frontends_that_stay(cluster, actual, diff.wanted);
        for (const std::string& uuid : obsolete)
            remove_with_holders(diff, holders, frontends, uuid);
        remove_gates_of_frontends(diff, actual);
    }
    for (const auto& [uuid, wanted] : diff.wanted.dm) {
        const auto device = actual.dm.find(uuid);
        // A new device would lack the marks of the old one. The next run records that loss.
        if (diff.remove_dm.contains(uuid) && is_tracked_copy(wanted))
            continue;
        if (device == actual.dm.end() || diff.remove_dm.contains(uuid))
            diff.create_dm.insert(uuid);
        else if (!same_table(device->second.table, wanted.table) || is_dead_lease(device->second))
            diff.reload_dm.insert(uuid);
    }
    for (const auto& [name, volume] : cluster.volumes) {
        if (!volume.standbys().empty() || model::is_active_active(volume))
            fence_frontends(diff, volume, actual);
    }
    for (const auto& [uuid, device] : actual.dm) {
        const auto wanted = diff.wanted.dm.find(uuid);
        // A device of a volume that is down keeps its state, even if it is suspended.
        if (device.suspended && (wanted == diff.wanted.dm.end() || !wanted->second.suspended))
            diff.resume_dm.insert(uuid);
    }
}

}  // namespace dnvme::plan
