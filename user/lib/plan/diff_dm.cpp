// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <linux/dm-dnvme.h>

#include "model/controllers.h"
#include "model/handover.h"
#include "model/names.h"
#include "model/redundancy.h"
#include "plan/diff.h"
#include "plan/normalise.h"
#include "plan/parts.h"
#include "plan/references.h"

namespace dnvme::plan {
namespace {

/// Nearly always word by word, of all devices: only what is not is looked at closely.
bool same_target(const DmTarget& a, const DmTarget& b) {
    return a == b || (a.start_sectors == b.start_sectors && a.length_sectors == b.length_sectors &&
                      a.type == b.type &&
                      normalise_params(a.type, a.params) == normalise_params(b.type, b.params));
}

bool same_table(const std::vector<DmTarget>& a, const std::vector<DmTarget>& b) {
    return std::equal(a.begin(), a.end(), b.begin(), b.end(), same_target);
}

/// What stands above the gates of legs that are built anew: whatever an earlier attempt left.
std::set<std::string> half_built(const model::Cluster& cluster, const Desired& desired) {
    std::set<std::string> parts;
    for (const auto& [name, volume] : cluster.volumes) {
        for (const v1::Leg& leg : volume.legs()) {
            if (!desired.unformatted.contains(leg.uuid()))
                continue;
            for (const auto& some : {pool_parts(leg), top_parts(leg)})
                parts.insert(some.begin(), some.end());
        }
    }
    return parts;
}

/// The leg of a path has gone elsewhere. What is left in a connection must not reach it when it is
/// back (L6).
bool becomes_standby_gate(const DmDevice& actual, const DmDevice& wanted) {
    return model::is_kind(actual.uuid, {model::DmKind::gate}) && actual.table != wanted.table &&
           dm_devices_below(wanted).empty() && !dm_devices_below(actual).empty();
}

/// A device whose name is not ours any more cannot be renamed: it is made anew.
bool must_go(const Diff& diff, const std::set<std::string>& half_built, const DmDevice& device) {
    const auto wanted = diff.wanted.dm.find(device.uuid);
    return wanted == diff.wanted.dm.end() || wanted->second.name != device.name ||
           half_built.contains(device.uuid) || becomes_standby_gate(device, wanted->second);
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

/// Fronts whose owner is to let go: they stay, without legs. Another volume may stand on them, and
/// a new table takes less of the time that hosts wait than a new device. One over legs that are
/// volumes may never drain.
std::set<std::string> fronts_that_stay(const model::Cluster& cluster) {
    std::set<std::string> fronts;
    for (const auto& [name, volume] : cluster.volumes) {
        if (model::is_spread(volume) || model::has_let_go(volume))
            continue;
        for (std::string& front : front_parts(volume))
            fronts.insert(std::move(front));
    }
    return fronts;
}

/// An array goes on without a member that it loses, and so does the gate of its leg. A gate that
/// holds errors may stand on something else.
bool lets_go(const Diff& diff, const std::set<std::string>& fronts, const std::string& holder,
             const std::string& uuid) {
    const auto wanted = diff.wanted.dm.find(holder);
    const bool goes_on =
        fronts.contains(holder) ||
        model::is_kind(holder, {model::DmKind::raid, model::DmKind::leg, model::DmKind::rdata});
    return goes_on && wanted != diff.wanted.dm.end() &&
           !dm_devices_below(wanted->second).contains(uuid);
}

/// Whether I/O to device @p uuid comes to device @p below.
bool leads_to(const Holders& holders, const std::string& uuid, const std::string& below) {
    const auto above = holders.find(below);
    return above != holders.end() &&
           std::ranges::any_of(above->second, [&](const std::string& holder) {
               return holder == uuid || leads_to(holders, uuid, holder);
           });
}

/// A pool goes on with the same blocks when what a move had put between it and a member goes.
bool steps_down(const Diff& diff, const Holders& holders, const std::string& holder,
                const std::string& uuid) {
    const auto wanted = diff.wanted.dm.find(holder);
    return model::is_kind(holder, {model::DmKind::tmeta, model::DmKind::tdata}) &&
           wanted != diff.wanted.dm.end() &&
           std::ranges::any_of(dm_devices_below(wanted->second), [&](const std::string& base) {
               return leads_to(holders, uuid, base);
           });
}

/// A device goes only after whoever holds it.
void remove_with_holders(Diff& diff, const Holders& holders, const std::set<std::string>& fronts,
                         const std::string& uuid) {
    if (!diff.remove_dm.insert(uuid).second)
        return;
    if (const auto above = holders.find(uuid); above != holders.end()) {
        for (const std::string& holder : above->second) {
            if (!lets_go(diff, fronts, holder, uuid) && !steps_down(diff, holders, holder, uuid))
                remove_with_holders(diff, holders, fronts, holder);
        }
    }
}

/// A front over legs that are volumes may go for one of them. The end of its export would wait for
/// what the gates of the others hold: so these go too, and fail it.
void remove_gates_of_fronts(Diff& diff, const KernelState& actual) {
    std::set<std::string> gates;
    for (const std::string& uuid : diff.remove_dm) {
        if (model::is_kind(uuid, {model::DmKind::front}))
            gates.merge(dm_devices_below(actual.dm.at(uuid)));
    }
    for (const std::string& gate : gates) {
        if (model::is_kind(gate, {model::DmKind::rdata}))
            diff.remove_dm.insert(gate);
    }
}

/// It was failed for a change of owner that was taken back. With a new table it begins anew.
bool is_dead_lease(const DmDevice& device) {
    return device.leg == DNVME_STATE_DEAD && model::is_kind(device.uuid, {model::DmKind::leg});
}

/// The same legs under the same epoch.
bool only_grows(const DmDevice& actual, const DmDevice& wanted) {
    return actual.table.size() == 1 && wanted.table.size() == 1 &&
           actual.table[0].length_sectors < wanted.table[0].length_sectors &&
           actual.table[0].type == wanted.table[0].type &&
           actual.table[0].params == wanted.table[0].params;
}

/// Of a volume on legs that are volumes. What such a gate holds may be for a leg that is served
/// elsewhere by now, and who is to let go connects to nothing any more.
bool waits_for_a_leg(const v1::Volume& volume, const DmDevice& front, const KernelState& actual) {
    return model::is_spread(volume) &&
           std::ranges::any_of(dm_devices_below(front), [&](const std::string& gate) {
               return actual.dm.at(gate).leg == DNVME_STATE_HELD;
           });
}

/// With the volume's epoch: what is there is of an earlier one.
void fence_fronts(Diff& diff, const v1::Volume& volume, const KernelState& actual) {
    for (const std::string& front : front_parts(volume)) {
        const auto there = actual.dm.find(front);
        const auto wanted = diff.wanted.dm.find(front);
        if (there == actual.dm.end() || wanted == diff.wanted.dm.end() ||
            dm_devices_below(there->second).empty())
            continue;
        const bool changes =
            diff.reload_dm.contains(front) && !only_grows(there->second, wanted->second);
        // Its legs go, and it is made anew without any. What an owner has in flight for whom nobody
        // waits no member may take any more: it would never drain, and is failed. So is what waits
        // for a leg: the next owner has the receipts of all legs before it sends that again.
        const bool loses = diff.remove_dm.contains(front) && !model::has_let_go(volume) &&
                           !waits_for_a_leg(volume, there->second, actual);
        if (changes || loses)
            diff.fence[front] = volume.epoch();
    }
}

}  // namespace

void diff_dm(Diff& diff, const model::Cluster& cluster, const Desired& desired,
             const KernelState& actual) {
    const std::set<std::string> anew = half_built(cluster, desired);
    std::vector<std::string> goes;
    for (const auto& [uuid, device] : actual.dm) {
        if (must_go(diff, anew, device) || desired.fence.contains(uuid))
            goes.push_back(uuid);
    }
    if (!goes.empty()) {
        const Holders holders = holders_in(actual);
        const std::set<std::string> fronts = fronts_that_stay(cluster);
        for (const std::string& uuid : goes)
            remove_with_holders(diff, holders, fronts, uuid);
        remove_gates_of_fronts(diff, actual);
    }
    for (const auto& [uuid, wanted] : diff.wanted.dm) {
        const auto device = actual.dm.find(uuid);
        if (device == actual.dm.end() || diff.remove_dm.contains(uuid))
            diff.create_dm.insert(uuid);
        else if (!same_table(device->second.table, wanted.table) || is_dead_lease(device->second))
            diff.reload_dm.insert(uuid);
    }
    for (const auto& [name, volume] : cluster.volumes) {
        if (!volume.standbys().empty() || model::is_active_active(volume))
            fence_fronts(diff, volume, actual);
    }
    for (const auto& [uuid, device] : actual.dm) {
        const auto wanted = diff.wanted.dm.find(uuid);
        // One of a volume that is down is wanted as it is.
        if (device.suspended && (wanted == diff.wanted.dm.end() || !wanted->second.suspended))
            diff.resume_dm.insert(uuid);
    }
}

}  // namespace dnvme::plan
